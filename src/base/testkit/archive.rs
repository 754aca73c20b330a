//! Files made by the reference programs, kept as `fixtures/files/NAME.tar.gz`.

use std::{fs, fs::File, io, path::Path};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use tempfile::TempDir;

use crate::reference::{Mode, fixture, mode, record_command};

/// A temporary directory with files that `make` has the reference programs create. They are
/// made afresh in live mode, and otherwise come from [`archived_directory`].
#[track_caller]
pub fn reference_directory(name: &str, make: &dyn Fn(&Path)) -> TempDir {
    match mode() {
        Mode::Live | Mode::Built => fresh(make),
        Mode::Recorded | Mode::Record => archived_directory(name, make),
    }
}

/// A temporary directory with the contents of an archive, the same in every mode.
///
/// Recording calls `make` only if the archive is missing: such files contain random IDs and
/// times, so they would change with every recording.
///
/// # Panics
/// If the archive is missing or damaged.
#[track_caller]
pub fn archived_directory(name: &str, make: &dyn Fn(&Path)) -> TempDir {
    let path = fixture(&format!("files/{name}.tar.gz"));
    if mode() == Mode::Record && !path.exists() {
        pack(fresh(make).path(), &path).expect("a writable checkout");
    }
    let dir = tempfile::tempdir().expect("a directory");
    let unpack = |file| tar::Archive::new(GzDecoder::new(file)).unpack(dir.path());
    if let Err(error) = File::open(&path).and_then(unpack) {
        panic!(
            "fixtures/files/{name}.tar.gz: {error}\nTo record it, delete it if it exists and run `{}`",
            record_command()
        );
    }
    dir
}

fn fresh(make: &dyn Fn(&Path)) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    make(dir.path());
    dir
}

fn pack(dir: &Path, to: &Path) -> io::Result<()> {
    // Several tests may record the same archive at once.
    let partial = to.with_extension(format!("{:?}", std::thread::current().id()));
    let file = GzEncoder::new(File::create(&partial)?, Compression::best());
    let mut archive = tar::Builder::new(file);
    append(&mut archive, dir, Path::new(""))?;
    archive.into_inner()?.finish()?;
    fs::rename(partial, to)
}

/// Adds the files below `root/dir` without owners and times. Leaves out logs, which name the
/// machine's paths, and the space that etcd preallocates for its write-ahead log.
fn append(archive: &mut tar::Builder<GzEncoder<File>>, root: &Path, dir: &Path) -> io::Result<()> {
    let mut entries = fs::read_dir(root.join(dir))?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let name = dir.join(entry.file_name());
        let extension = name.extension().unwrap_or_default();
        if entry.file_type()?.is_dir() {
            append(archive, root, &name)?;
        } else if extension != "log" && extension != "tmp" {
            let mut bytes = fs::read(entry.path())?;
            if extension == "wal" {
                let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
                // The last record may itself end in zeros.
                bytes.truncate(used.next_multiple_of(4096) + 4096);
            }
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes.len() as u64);
            header.set_mode(0o600);
            archive.append_data(&mut header, &name, bytes.as_slice())?;
        }
    }
    Ok(())
}
