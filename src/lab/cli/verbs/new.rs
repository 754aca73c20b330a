//! `new`: creates a small working lab to start from, or a copy of another.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::{OpenOptionsExt as _, symlink},
    path::{Path, PathBuf},
};

use lab_format::{
    Name,
    copy::{self, Entry},
    standard,
};

use crate::{
    args::New,
    error::{Error, status},
    find,
};

const LAB: &str = include_str!("../course/starter.toml");

const SOLUTION: &str = "# task: config
# Students who type `solution` see these commands, and this comment as the reason.
kubectl create configmap owner -n team --from-literal=name=$owner
";

const OTHER_VALUE: &str = "# Uses the wrong name.
kubectl create configmap owner -n team --from-literal=name=someone
";

const OTHER_NAMESPACE: &str = "# Forgets the namespace.
kubectl create configmap owner --from-literal=name=$owner
";

pub(crate) fn run(args: &New) -> Result<u8, Error> {
    let dir = &args.dir;
    let id = Name::from_dir(dir)?;
    let (entries, what) = match &args.from {
        None => (starter(&id), "a working lab".to_owned()),
        Some(wanted) => {
            let lab = grade::load(&find::lab(wanted)?, 0)?;
            let what = format!("a copy of `{}` ({})", lab.id, standard::source(&lab.dir));
            (copy::read(&lab.dir, &id)?, what)
        }
    };
    create(dir, &entries)?;
    // A bare name could mean a built-in lab.
    let shown = match dir.components().count() {
        1 => format!("./{id}"),
        _ => dir.display().to_string(),
    };
    eprintln!(
        "Created {what}.\nEdit {shown}/lab.toml to make it your own.\n\n  \
         kubedrill start {shown}    try it as a student\n  \
         kubedrill lint {shown}     check its files\n  \
         kubedrill verify {shown}   test that it grades correctly"
    );
    Ok(status::DONE)
}

/// The files of a small working lab.
pub(crate) fn starter(id: &str) -> Vec<(PathBuf, Entry)> {
    let files = [
        ("lab.toml", &*LAB.replace("@ID@", id)),
        ("solutions/create.sh", SOLUTION),
        ("wrong/other-namespace.sh", OTHER_NAMESPACE),
        ("wrong/other-value.sh", OTHER_VALUE),
    ];
    Vec::from(files.map(|(path, text)| (path.into(), Entry::text(text))))
}

/// Creates the directory `dir` with all `entries`, or not at all.
///
/// # Errors
/// It exists, or can't be written.
pub(crate) fn create(dir: &Path, entries: &[(PathBuf, Entry)]) -> Result<(), Error> {
    if dir.symlink_metadata().is_ok() {
        return Err(Error::Usage(format!("{} already exists", dir.display())));
    }
    let failed = Error::io("create", dir);
    let target = std::path::absolute(dir).map_err(failed)?;
    let parent = target.parent().unwrap_or(&target);
    fs::create_dir_all(parent).map_err(failed)?;
    // Only its owner can read a temporary directory, so the new one is made inside it.
    let temporary = tempfile::TempDir::with_prefix_in(".new-", parent).map_err(failed)?;
    let staged = temporary.path().join("new");
    for (below, entry) in entries {
        write(&staged.join(below), entry).map_err(Error::io("write", &dir.join(below)))?;
    }
    fs::rename(&staged, &target).map_err(failed)
}

fn write(path: &Path, entry: &Entry) -> io::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    match entry {
        Entry::Directory => fs::create_dir(path),
        Entry::Link(target) => symlink(target, path),
        Entry::File { bytes, mode } => {
            let mut options = fs::File::options();
            let options = options.write(true).create_new(true).mode(*mode);
            options.open(path)?.write_all(bytes)
        }
    }
}
