//! The program that nodes run: a copy of this one, with zeros in place of the built-in labs.
//!
//! One copy per build serves all of a user's labs, whatever their home directory. It is the file
//! `CACHE/KEY/kubedrill`, beside a link `source` to the original. Whoever uses it holds a shared lock
//! on its directory.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink},
    path::{Path, PathBuf},
    sync::OnceLock,
};

use lab_format::standard;
use sandbox::{HostBind, SandboxSpec};

use crate::{
    Error,
    host::cache::{caches, open_private},
    state::session::Session,
};

/// The running program, even if its file has been replaced.
const ORIGINAL: &str = "/proc/self/exe";

const PROGRAM: &str = "kubedrill";
const SOURCE: &str = "source";
const UNFINISHED: &str = "kubedrill.new";

/// Returns `spec` with the copy as its program, and with the original covered where nodes see it.
///
/// # Errors
/// The copy can't be made.
pub(crate) fn substitute(spec: &SandboxSpec, session: &Session) -> Result<SandboxSpec, Error> {
    static SHARED: OnceLock<Option<(PathBuf, File)>> = OnceLock::new();
    let shared = SHARED.get_or_init(|| {
        caches().find_map(|cache| {
            let copy = copy_in(&cache);
            copy.inspect_err(|error| tracing::debug!(?cache, %error, "unusable"))
                .ok()
        })
    });
    let mut spec = spec.clone();
    spec.program = match shared {
        Some((program, _lock)) => program.clone(),
        // This one is removed with the session.
        None => {
            let cache = session.sandbox_dir().join("program");
            let copy = fs::create_dir_all(session.sandbox_dir()).and_then(|()| copy_in(&cache));
            copy.map_err(Error::io("copy the program to", &cache))?.0
        }
    };
    if let Ok(original) = fs::canonicalize(ORIGINAL)
        && original.starts_with("/usr")
        && original != Path::new(sandbox::guest::INSTALLED_PROGRAM)
    {
        for node in &mut spec.nodes {
            // The node's link of the same name already hides it for good.
            let link = |name: &String| Path::new("/usr/local/bin").join(name);
            if !node.programs.iter().any(|name| link(name) == original) {
                node.binds.push(HostBind {
                    host: spec.program.clone(),
                    node: original.clone(),
                    read_only: true,
                });
            }
        }
    }
    Ok(spec)
}

/// Finds or makes this build's copy in `cache`. Returns its path, and the lock that keeps it.
fn copy_in(cache: &Path) -> io::Result<(PathBuf, File)> {
    let cache_lock = open_private(cache)?;
    let dir = cache.join(key(Path::new(ORIGINAL))?);
    let program = dir.join(PROGRAM);
    let hold = || open_private(&dir).and_then(|dir| dir.lock_shared().map(|()| dir));
    // A copy that exists needn't wait while another build's is being made.
    if let Ok(in_use) = hold()
        && program.is_file()
    {
        return Ok((program, in_use));
    }
    cache_lock.lock()?;
    let in_use = hold()?;
    if !program.is_file() {
        remove_stale(cache);
        write_copy(&dir).inspect_err(|_| remove(&dir))?;
    }
    Ok((program, in_use))
}

/// A name that changes whenever the file does.
fn key(program: &Path) -> io::Result<String> {
    let file = fs::metadata(program)?;
    let (device, inode, size) = (file.dev(), file.ino(), file.len());
    let (seconds, nanoseconds) = (file.mtime(), file.mtime_nsec());
    Ok(format!("{device}-{inode}-{size}-{seconds}.{nanoseconds}"))
}

fn write_copy(dir: &Path) -> io::Result<()> {
    let (source, unfinished) = (dir.join(SOURCE), dir.join(UNFINISHED));
    // A run that was killed may have left them.
    let _ = (fs::remove_file(&source), fs::remove_file(&unfinished));
    symlink(fs::read_link(ORIGINAL)?, source)?;
    let mut original = File::open(ORIGINAL)?;
    let mut copy = File::create_new(&unfinished)?;
    io::copy(&mut original, &mut copy)?;
    let labs = standard::archive().as_bytes();
    if !labs.is_empty() {
        let maps = String::from_utf8_lossy(&fs::read("/proc/self/maps")?).into_owned();
        let mut bytes = vec![0; labs.len()];
        let offset = file_offset(&maps, labs.as_ptr().addr() as u64)
            .filter(|offset| original.read_exact_at(&mut bytes, *offset).is_ok() && bytes == labs)
            .ok_or_else(|| io::Error::other("the built-in labs are not where they should be"))?;
        copy.write_all_at(&vec![0; labs.len()], offset)?;
    }
    copy.set_permissions(fs::Permissions::from_mode(0o555))?;
    copy.sync_all()?;
    // A file that is open for writing can't be executed.
    drop(copy);
    fs::rename(unfinished, dir.join(PROGRAM))
}

/// Where the byte at `address` is in the file that is mapped there, according to `/proc/PID/maps`.
fn file_offset(maps: &str, address: u64) -> Option<u64> {
    let number = |text: &str| u64::from_str_radix(text, 16).ok();
    maps.lines().find_map(|line| {
        let mut fields = line.split(' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let (range, offset) = (number(start)?..number(end)?, number(fields.nth(1)?)?);
        range
            .contains(&address)
            .then(|| address - range.start + offset)
    })
}

/// Removes the copies that nobody uses and whose original has changed or is gone.
fn remove_stale(cache: &Path) {
    for entry in fs::read_dir(cache).into_iter().flatten().flatten() {
        let (dir, source) = (entry.path(), entry.path().join(SOURCE));
        let is_current = key(&source).is_ok_and(|key| entry.file_name() == *key);
        if source.is_symlink()
            && !is_current
            && let Ok(unused) = open_private(&dir)
            && unused.try_lock().is_ok()
        {
            remove(&dir);
        }
    }
}

/// Removes what [`write_copy`] makes, and `dir` if that was all.
fn remove(dir: &Path) {
    for name in [PROGRAM, UNFINISHED, SOURCE] {
        let _ = fs::remove_file(dir.join(name));
    }
    let _ = fs::remove_dir(dir);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_found_in_its_file() {
        let maps = "1000-3000 r--p 00000000 fe:00 7 /a b\n5000-6000 r--p 00002000 fe:00 7 /a b\n";
        assert_eq!(file_offset(maps, 0x1010), Some(0x10));
        assert_eq!(file_offset(maps, 0x5fff), Some(0x2fff));
        assert_eq!(file_offset(maps, 0x3000), None);
    }

    #[test]
    fn only_unused_copies_of_changed_programs_are_removed() {
        let cache = tempfile::tempdir().unwrap();
        let original = cache.path().join("original");
        fs::write(&original, "").unwrap();
        let current = key(&original).unwrap();
        let dirs = [&*current, "used", "stale"].map(|name| {
            let dir = cache.path().join(name);
            let handle = open_private(&dir).unwrap();
            symlink(&original, dir.join(SOURCE)).unwrap();
            fs::write(dir.join(PROGRAM), "").unwrap();
            (dir, handle)
        });
        dirs[1].1.lock_shared().unwrap();
        remove_stale(cache.path());
        assert_eq!(
            dirs.each_ref().map(|dir| dir.0.exists()),
            [true, true, false]
        );
        assert!(original.exists());
    }

    #[test]
    fn a_cache_that_others_could_change_is_refused() {
        let parent = tempfile::tempdir().unwrap();
        let (cache, link) = (parent.path().join("cache"), parent.path().join("link"));
        open_private(&cache).unwrap();
        symlink(&cache, &link).unwrap();
        assert!(open_private(&link).is_err());
        fs::set_permissions(&cache, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(open_private(&cache).is_err());
    }
}
