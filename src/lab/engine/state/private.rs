//! Keeps the other accounts of this machine out of kubedrill's directories.

use std::{
    fs::{self, DirBuilder, Permissions},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt},
    path::Path,
};

use nix::{libc::S_ISVTX, unistd::Uid};

pub(crate) const FILE_MODE: u32 = 0o600;
const DIR_MODE: u32 = 0o700;

/// What kubedrill creates in its home directory.
const HOME_ENTRIES: [&str; 6] = ["damaged", "exams", "grades", IMAGES, "progress", "sessions"];

/// The user's image store.
pub(crate) const IMAGES: &str = "images";

/// Creates `dir` and its missing parents for this user alone.
///
/// # Errors
/// One of them can't be created.
pub fn create_dirs(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(DIR_MODE).create(dir)
}

/// Creates a temporary directory for this user alone.
///
/// # Errors
/// It can't be created.
pub fn temporary_dir() -> io::Result<tempfile::TempDir> {
    tempfile::Builder::new()
        .prefix("kubedrill-")
        .permissions(Permissions::from_mode(DIR_MODE))
        .tempdir()
}

/// Creates `dir` below kubedrill's `home`, or makes it private if it exists. Fails if another account
/// owns a directory on the way, because that account could replace what is in it.
pub(crate) fn create_in_home(home: &Path, dir: &Path) -> io::Result<()> {
    let mut chain = Vec::from_iter(dir.ancestors().take_while(|one| one.starts_with(home)));
    while let Some(one) = chain.pop() {
        create_dirs(one)?;
        let owner = Uid::from_raw(fs::metadata(one)?.uid());
        if owner != Uid::effective() && !(one == home && owner.is_root()) {
            let message = format!("{} belongs to another user", one.display());
            return Err(io::Error::other(message));
        }
        if one != home {
            restrict(one)?;
        }
    }
    Ok(())
}

/// Creates the image store's directory in `home`. It belongs to the user who is root on the nodes,
/// because their runtimes read it.
///
/// # Errors
/// It can't be created.
pub fn create_image_store(home: &Path) -> io::Result<image::Store> {
    let dir = home.join(IMAGES);
    create_in_home(home, home)?;
    // What a link leads to is not kubedrill's to change.
    if dir
        .symlink_metadata()
        .ok()
        .is_none_or(|found| found.is_dir())
    {
        create_dirs(&dir)?;
        restrict(&dir)?;
        sandbox::remove_default_acl(&dir)?;
        sandbox::give_to_lab_root(&dir)?;
    }
    Ok(image::Store::new(dir))
}

/// Closes a home directory that an earlier version left open.
pub fn restrict_home(home: &Path) {
    // A command that writes there reports what is wrong with it.
    if let Err(error) = restrict_entries(home, &|name| HOME_ENTRIES.contains(&name)) {
        tracing::debug!(?home, %error, "could not make the home directory private");
    }
}

/// Makes kubedrill's entries in `dir` private, and `dir` too unless it has other uses: the user may
/// have named `.` or `/tmp`.
pub(crate) fn restrict_entries(dir: &Path, is_ours: &dyn Fn(&str) -> bool) -> io::Result<()> {
    let mut has_other_uses = fs::metadata(dir)?.mode() & S_ISVTX != 0;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        match entry.file_name().to_str().is_some_and(is_ours) {
            true => restrict(&entry.path())?,
            false => has_other_uses = true,
        }
    }
    match has_other_uses {
        true => Ok(()),
        false => restrict(&dir.canonicalize()?),
    }
}

/// Takes all permissions from the group and others, if `path` is this user's and is no link.
fn restrict(path: &Path) -> io::Result<()> {
    let restricted = path.symlink_metadata().and_then(|found| {
        let is_open = found.mode() & 0o077 != 0 && !found.is_symlink();
        match is_open && found.uid() == Uid::effective().as_raw() {
            true => fs::set_permissions(path, Permissions::from_mode(found.mode() & DIR_MODE)),
            false => Ok(()),
        }
    });
    match restricted {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        restricted => restricted,
    }
}
