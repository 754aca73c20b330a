//! Reads all files of a lab, for a copy under another id.

use std::{
    fs, io,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use crate::{LoadError, Name, read::Document, standard, state_file};

const MAX_ENTRIES: usize = 10_000;
const MAX_BYTES: u64 = 64 << 20;

/// The permissions of a file that has none of its own, before the umask.
const DEFAULT_MODE: u32 = 0o666;

/// Something in a lab's directory.
#[derive(Debug, PartialEq, Eq)]
pub enum Entry {
    /// A directory. Its contents have their own entries.
    Directory,
    /// A regular file.
    File {
        /// The file's contents.
        bytes: Vec<u8>,
        /// The Unix permission bits.
        mode: u32,
    },
    /// A symbolic link. Its target is relative, and inside the lab.
    Link(PathBuf),
}

impl Entry {
    /// A file with ordinary permissions.
    pub fn text(text: &str) -> Self {
        Self::File {
            bytes: text.into(),
            mode: DEFAULT_MODE,
        }
    }
}

/// Everything in the lab `dir` except `.git`, as it should be in a lab named `id`. The paths are
/// relative, and a directory comes before its contents.
///
/// # Errors
/// Something is unreadable, a special file or a link that leads out, or there is too much.
pub fn read(dir: &Path, id: &Name) -> Result<Vec<(PathBuf, Entry)>, LoadError> {
    let failed = |path: &Path, source| LoadError::Missing {
        path: path.to_owned(),
        source,
    };
    let lab_file = dir.join("lab.toml");
    let (mut entries, mut total_bytes) = (Vec::new(), 0);
    let mut pending = children(dir).map_err(|error| failed(dir, error))?;
    while let Some(path) = pending.pop() {
        let below = path.strip_prefix(dir).unwrap_or(&path);
        let entry = if path == lab_file {
            let text = standard::read(dir, &path).map_err(|error| failed(&path, error))?;
            Entry::text(&with_id(&path, &text, id)?)
        } else {
            read_entry(dir, below).map_err(|error| failed(&path, error))?
        };
        match &entry {
            Entry::Directory => {
                pending.extend(children(&path).map_err(|error| failed(&path, error))?);
            }
            Entry::File { bytes, .. } => total_bytes += bytes.len() as u64,
            Entry::Link(_) => {}
        }
        entries.push((below.to_owned(), entry));
        if entries.len() + pending.len() > MAX_ENTRIES || total_bytes > MAX_BYTES {
            let mib = MAX_BYTES >> 20;
            let why = format!("it has more than {MAX_ENTRIES} files or {mib} MiB");
            return Err(failed(dir, io::Error::other(why)));
        }
    }
    Ok(entries)
}

fn children(dir: &Path) -> io::Result<Vec<PathBuf>> {
    if !standard::is_builtin(dir) {
        // `entries` would take an unreadable directory for an empty one.
        fs::read_dir(dir)?;
    }
    let mut paths = standard::entries(dir);
    paths.retain(|path| !path.ends_with(".git"));
    Ok(paths)
}

fn read_entry(dir: &Path, below: &Path) -> io::Result<Entry> {
    let path = dir.join(below);
    if standard::is_builtin(dir) {
        return Ok(match standard::is_dir(&path) {
            true => Entry::Directory,
            false => Entry::text(&standard::read(dir, &path)?),
        });
    }
    let found = path.symlink_metadata()?;
    if found.is_dir() {
        return Ok(Entry::Directory);
    }
    if found.is_symlink() {
        let target = path.canonicalize()?;
        let inside = target
            .strip_prefix(dir.canonicalize()?)
            .map_err(|_| io::Error::other("it is a link that leads out of the lab"))?;
        let up: PathBuf = below.iter().skip(1).map(|_| "..").collect();
        return Ok(Entry::Link(Path::new(".").join(up).join(inside)));
    }
    Ok(Entry::File {
        bytes: state_file::read(&path, MAX_BYTES)?,
        // Without setuid and the like, and editable.
        mode: found.permissions().mode() & 0o777 | 0o600,
    })
}

/// `text`, the contents of the lab file `file`, with nothing changed but the id.
fn with_id(file: &Path, text: &str, id: &Name) -> Result<String, LoadError> {
    let document = Document::parse(&file.to_string_lossy(), text)?;
    let span = document
        .span("lab", "id")
        .ok_or_else(|| LoadError::Missing {
            path: file.to_owned(),
            source: io::Error::other("[lab] has no `id`"),
        })?;
    let mut text = text.to_owned();
    text.replace_range(span, &format!("\"{id}\""));
    Ok(text)
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, os::unix::fs::symlink};

    use super::*;

    fn copy(dir: &Path) -> Result<BTreeMap<PathBuf, Entry>, LoadError> {
        read(dir, &"copy".parse().unwrap()).map(BTreeMap::from_iter)
    }

    #[test]
    fn only_the_id_changes_however_it_is_written() {
        for template in [
            "# id = \"a\"\n[[task]]\nid = \"a\"\n[lab]\nintro = '''\nid = \"a\"'''\nid=@ # é\n",
            "lab.id = @",
            "lab = { title = \"é a\", \"id\" = @ }",
        ] {
            for id in ["\"a\"", "'a'", "'''\na'''"] {
                let text = template.replace('@', id);
                let copied = with_id(Path::new(""), &text, &"b".parse().unwrap());
                assert_eq!(copied.unwrap(), template.replace('@', "\"b\""));
            }
        }
    }

    #[test]
    fn copies_of_the_repositorys_labs_differ_in_one_line() {
        let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
        let mut dirs = standard::entries(&labs);
        dirs.retain(|dir| dir.join("lab.toml").exists());
        assert!(dirs.len() > 40);
        for dir in dirs {
            let old = format!("[lab]\nid = \"{}\"\n", Name::from_dir(&dir).unwrap());
            let text = fs::read_to_string(dir.join("lab.toml")).unwrap();
            assert!(text.contains(&old), "{old}");
            let expected = Entry::text(&text.replacen(&old, "[lab]\nid = \"copy\"\n", 1));
            let copied = copy(&dir).unwrap();
            assert_eq!(copied[Path::new("lab.toml")], expected);
            for script in standard::entries(&dir.join("solutions")) {
                assert!(copied.contains_key(script.strip_prefix(&dir).unwrap()));
            }
        }
    }

    #[test]
    fn modes_and_inner_links_are_kept_and_other_links_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = |below: &str| dir.path().join(below);
        fs::write(path("lab.toml"), "lab.id = 'a'").unwrap();
        fs::create_dir(path(".git")).unwrap();
        fs::create_dir(path("files")).unwrap();
        fs::write(path("tool"), [0xff]).unwrap();
        fs::set_permissions(path("tool"), fs::Permissions::from_mode(0o4550)).unwrap();
        symlink(path("tool"), path("files/link")).unwrap();
        let (bytes, mode) = (vec![0xff], 0o750);
        let expected = [
            ("files".into(), Entry::Directory),
            ("files/link".into(), Entry::Link("./../tool".into())),
            ("lab.toml".into(), Entry::text("lab.id = \"copy\"")),
            ("tool".into(), Entry::File { bytes, mode }),
        ];
        assert_eq!(copy(dir.path()).unwrap(), expected.into());

        symlink("../..", path("files/out")).unwrap();
        let error = copy(dir.path()).unwrap_err().to_string();
        assert!(error.ends_with("out: it is a link that leads out of the lab"));
    }
}
