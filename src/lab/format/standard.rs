//! The standard labs, which are embedded in the program. Paths that start with [`BUILTIN`] refer to
//! them; all other paths refer to the file system.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs, io,
    ops::Bound,
    path::{Path, PathBuf},
    sync::OnceLock,
};

use sha2::{Digest, Sha256};

use crate::state_file;

/// The size limit for each file of a lab or a pack.
pub const MAX_FILE_BYTES: u64 = 256 << 10;

/// The size limit for a file that is copied to a node as it is.
pub const MAX_VERBATIM_BYTES: u64 = 1 << 20;

/// The size limit for all of a lab's image archives together.
pub const MAX_IMAGES_BYTES: u64 = 256 << 20;

/// The virtual directory of the standard labs.
pub const BUILTIN: &str = "standard-labs:";

static ARCHIVE: OnceLock<&'static str> = OnceLock::new();

/// Registers the embedded labs: each file's path, relative to [`BUILTIN`], and its contents, all
/// separated by NUL. They are one piece, so that the program can be copied without them. Only the
/// first call has an effect.
pub fn register(archive: &'static str) {
    let _ = ARCHIVE.set(archive);
}

/// What was given to [`register`]; empty before that.
pub fn archive() -> &'static str {
    ARCHIVE.get().copied().unwrap_or_default()
}

/// The contents of each path.
fn all() -> &'static BTreeMap<&'static Path, &'static str> {
    static FILES: OnceLock<BTreeMap<&Path, &str>> = OnceLock::new();
    static NONE: BTreeMap<&Path, &str> = BTreeMap::new();
    let Some(archive) = ARCHIVE.get() else {
        return &NONE;
    };
    FILES.get_or_init(|| {
        let mut parts = archive.split('\0');
        std::iter::from_fn(|| Some((Path::new(parts.next()?), parts.next()?))).collect()
    })
}

/// The first part of each embedded path below `dir`.
fn names_in(dir: &Path) -> impl Iterator<Item = &'static OsStr> {
    let later = all().range::<Path, _>((Bound::Excluded(dir), Bound::Unbounded));
    later.map_while(move |(path, _)| path.strip_prefix(dir).ok()?.iter().next())
}

/// Whether `path` refers to the standard labs.
pub fn is_builtin(path: &Path) -> bool {
    path.starts_with(BUILTIN)
}

/// Where `path` comes from, for reports: `built-in`, or the absolute path.
pub fn source(path: &Path) -> String {
    if is_builtin(path) {
        return "built-in".into();
    }
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    absolute.display().to_string()
}

/// Whether `path` exists and is in `dir` after resolving links.
pub fn is_inside(dir: &Path, path: &Path) -> bool {
    // Joining turns an empty path into the current directory.
    match (
        fs::canonicalize(Path::new(".").join(dir)),
        fs::canonicalize(path),
    ) {
        _ if is_builtin(dir) => path.starts_with(dir),
        (Ok(dir), Ok(path)) => path.starts_with(dir),
        _ => false,
    }
}

/// Whether `path` is a link that leads out of `dir`, or nowhere.
pub fn leads_out(dir: &Path, path: &Path) -> bool {
    path.is_symlink() && !is_inside(dir, path)
}

/// Reads the file `path`, which belongs to the directory `dir`. Converts Windows line endings,
/// which bash would treat as part of a word.
///
/// # Errors
/// It is missing, unreadable, not UTF-8, not a regular file, larger than [`MAX_FILE_BYTES`], or a
/// link that leads out of `dir`.
pub fn read(dir: &Path, path: &Path) -> io::Result<String> {
    let text = String::from_utf8(read_bytes(dir, path, MAX_FILE_BYTES)?);
    Ok(text
        .map_err(|_| invalid("it is not UTF-8"))?
        .replace("\r\n", "\n"))
}

/// Like [`read`], but returns the bytes as they are.
///
/// # Errors
/// As for [`read`], with `max_bytes` as the limit.
pub fn read_bytes(dir: &Path, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    if let Ok(below) = path.strip_prefix(BUILTIN) {
        let text = all().get(below).ok_or(io::ErrorKind::NotFound)?;
        return Ok(text.as_bytes().to_vec());
    }
    let resolved = fs::canonicalize(path)?;
    if !is_inside(dir, &resolved) {
        return Err(invalid("it is a link that leads out of its directory"));
    }
    state_file::read(&resolved, max_bytes)
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// The SHA-256 of `bytes` in hexadecimal, as `sha256sum` prints it.
pub fn sha256(bytes: &[u8]) -> String {
    format!("{:x}", Sha256::digest(bytes))
}

/// Whether `path` is a file.
pub fn is_file(path: &Path) -> bool {
    match path.strip_prefix(BUILTIN) {
        Ok(below) => all().contains_key(below),
        Err(_) => path.is_file(),
    }
}

/// Whether `path` is a directory.
pub fn is_dir(path: &Path) -> bool {
    match path.strip_prefix(BUILTIN) {
        Ok(below) => names_in(below).next().is_some(),
        Err(_) => path.is_dir(),
    }
}

/// The entries of `dir`, sorted by name. Empty if it can't be read.
pub fn entries(dir: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = match dir.strip_prefix(BUILTIN) {
        Ok(below) => names_in(below).map(|name| dir.join(name)).collect(),
        Err(_) => {
            let entries = fs::read_dir(dir).into_iter().flatten().flatten();
            entries.map(|entry| entry.path()).collect()
        }
    };
    found.sort();
    found.dedup();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standard_labs_are_read_like_files() {
        register("a/lab.toml\0of a\0a/solutions/x.sh\0of x\0order.toml\0the order\0");
        let path = |below: &str| Path::new(BUILTIN).join(below);
        let names = |dir: &str| -> Vec<String> {
            let entries = entries(&path(dir)).into_iter();
            entries
                .map(|entry| entry.file_name().unwrap().to_string_lossy().into_owned())
                .collect()
        };
        assert_eq!(read(&path("a"), &path("a/lab.toml")).unwrap(), "of a");
        let missing = read(&path("a"), &path("a/none")).expect_err("no such file");
        assert_eq!(missing.kind(), io::ErrorKind::NotFound);
        assert_eq!(names(""), ["a", "order.toml"]);
        assert_eq!(names("a/"), ["lab.toml", "solutions"]);
        assert!(names("b").is_empty());
        for (below, file, dir) in [
            ("", false, true),
            ("a", false, true),
            ("a/solutions", false, true),
            ("a/lab.toml", true, false),
            ("lab.toml", false, false),
        ] {
            let path = path(below);
            assert_eq!((is_file(&path), is_dir(&path)), (file, dir), "{below}");
        }
        assert!(is_dir(Path::new("/")) && !is_builtin(Path::new("/")));
    }
}
