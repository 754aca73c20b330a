//! The standard labs, which are embedded in the program. Paths that start with [`SHELF`] refer to
//! them; all other paths refer to the file system.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::OnceLock,
};

/// The virtual directory of the standard labs.
pub const SHELF: &str = "standard-labs:";

/// Sorted paths, relative to [`SHELF`], with the files' contents.
pub type Files = &'static [(&'static str, &'static str)];

static FILES: OnceLock<Files> = OnceLock::new();

/// Registers the embedded labs. Only the first call has an effect.
pub fn provide(files: Files) {
    let _ = FILES.set(files);
}

fn all() -> Files {
    FILES.get().copied().unwrap_or_default()
}

/// Whether `path` refers to the standard labs.
pub fn holds(path: &Path) -> bool {
    path.starts_with(SHELF)
}

/// Reads a file.
///
/// # Errors
/// There is no such file, or it can't be read.
pub fn read(path: &Path) -> io::Result<String> {
    match path.strip_prefix(SHELF) {
        Ok(below) => all()
            .iter()
            .find(|(name, _)| Path::new(name) == below)
            .map(|(_, text)| (*text).to_owned())
            .ok_or_else(|| io::ErrorKind::NotFound.into()),
        Err(_) => fs::read_to_string(path),
    }
}

/// Like [`read`], but converts Windows line endings, which bash would treat as part of a word.
pub(crate) fn read_unix(path: &Path) -> io::Result<String> {
    Ok(read(path)?.replace("\r\n", "\n"))
}

/// Whether `path` is a file.
pub fn is_file(path: &Path) -> bool {
    match path.strip_prefix(SHELF) {
        Ok(below) => all().iter().any(|(name, _)| Path::new(name) == below),
        Err(_) => path.is_file(),
    }
}

/// Whether `path` is a directory.
pub fn is_dir(path: &Path) -> bool {
    match path.strip_prefix(SHELF) {
        Ok(below) => all()
            .iter()
            .any(|(name, _)| Path::new(name) != below && Path::new(name).starts_with(below)),
        Err(_) => path.is_dir(),
    }
}

/// The entries of `dir`, sorted by name. Empty if it can't be read.
pub fn entries(dir: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = match dir.strip_prefix(SHELF) {
        Ok(below) => all()
            .iter()
            .filter_map(|(name, _)| Path::new(name).strip_prefix(below).ok()?.iter().next())
            .map(|name| dir.join(name))
            .collect(),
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
        provide(&[
            ("a/lab.toml", "of a"),
            ("a/solutions/x.sh", "of x"),
            ("order.toml", "the order"),
        ]);
        let path = |below: &str| Path::new(SHELF).join(below);
        let names = |dir: &str| -> Vec<String> {
            let entries = entries(&path(dir)).into_iter();
            entries
                .map(|entry| entry.file_name().unwrap().to_string_lossy().into_owned())
                .collect()
        };
        assert_eq!(read(&path("a/lab.toml")).unwrap(), "of a");
        let missing = read(&path("a/none")).expect_err("no such file");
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
        assert!(is_dir(Path::new("/")) && !holds(Path::new("/")));
    }
}
