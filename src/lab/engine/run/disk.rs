//! Finds and deletes the large files of a lab or an exam. No node has to boot for that, so it works
//! when the disk is full.

use std::{cmp::Reverse, collections::BTreeMap, env, path::PathBuf};

use grade::verdict::escape_controls;
use serde::Serialize;

use crate::{
    Error,
    host::{Home, HostError, PARENT},
    state::session::Session,
};

/// Smaller files and directories are neither listed nor deleted.
const MIN_BYTES: u64 = 1 << 20;

/// A file or a directory on a node.
#[derive(Debug, Clone, Serialize)]
pub struct Usage {
    /// `NODE:PATH`, or `HOST/NODE:PATH` for a host of an exam.
    pub name: String,
    /// The space that it takes on the disk, with its contents.
    pub bytes: u64,
    #[serde(skip)]
    host_path: PathBuf,
}

/// Everything of at least [`MIN_BYTES`] on the nodes of `session`, largest first.
fn measure(session: &Session) -> Result<Vec<Usage>, Error> {
    let (mut all, hosts) = (Vec::new(), session.labs()?);
    let hosts = hosts.iter().map(|host| (host, format!("{}/", host.name)));
    for (session, prefix) in hosts.chain([(session, String::new())]) {
        session.require_no_links()?;
        let nodes = session.sandbox_dir().join("nodes");
        for (path, bytes) in sandbox::large_files(&nodes, MIN_BYTES)? {
            let mut parts = path.strip_prefix(&nodes).unwrap_or(&path).iter();
            let node = parts.next().unwrap_or_default().display();
            for (tree, mount_point) in sandbox::writable_trees() {
                if let Ok(below) = parts.as_path().strip_prefix(tree)
                    && below.file_name().is_some()
                {
                    let name = format!("{prefix}{node}:{}", mount_point.join(below).display());
                    all.push(Usage {
                        name: escape_controls(name),
                        bytes,
                        host_path: path.clone(),
                    });
                }
            }
        }
    }
    all.sort_by_key(|one| Reverse(one.bytes));
    Ok(all)
}

/// What takes the most space in `session`, largest first: large files, and directories that are large
/// because of many small files. Empty if nothing takes 1 MiB.
///
/// # Errors
/// The files can't be measured.
pub fn largest(session: &Session) -> Result<Vec<Usage>, Error> {
    let mut all = measure(session)?;
    let mut listed_bytes = BTreeMap::<PathBuf, u64>::new();
    for one in &all {
        *listed_bytes
            .entry(one.host_path.with_file_name(""))
            .or_default() += one.bytes;
    }
    all.retain(|one| {
        listed_bytes
            .get(&one.host_path)
            .is_none_or(|bytes| *bytes < one.bytes / 2)
    });
    Ok(all)
}

/// Deletes the file or directory with this [`Usage::name`], and returns its size in bytes.
///
/// # Errors
/// The session is running, or has nothing of that name that takes 1 MiB.
pub fn delete(session: &Session, name: &str) -> Result<u64, Error> {
    // A running node could replace a directory on the way with a link that leads out of it.
    let _lock = session.lock()?;
    session.stop_leftover_nodes()?;
    let (all, name) = (measure(session)?, name.trim_end_matches('/'));
    let found = all.iter().find(|one| one.name == name).ok_or_else(|| {
        Error::Usage(format!(
            "`{name}` is not a file or directory of at least 1 MiB; `kubedrill disk {}` lists the \
             largest",
            session.name
        ))
    })?;
    sandbox::remove_as_owner(&found.host_path)?;
    Ok(found.bytes)
}

/// Fails if the disk is full, and then names the largest file of the lab, or of its exam.
pub(crate) fn check_not_full(session: &Session) -> Result<(), Error> {
    let Err(full) = Home::for_sessions()?.check_not_full() else {
        return Ok(());
    };
    let session = session.exam().unwrap_or_else(|| session.clone());
    // The files of a temporary run are gone by the time that anybody reads this.
    let is_kept = env::var_os(PARENT).is_none();
    let found = is_kept.then(|| largest(&session).ok()?.into_iter().next());
    Err(Error::Host(match found.flatten() {
        Some(Usage { name, bytes, .. }) => HostError::Filled {
            full: Box::new(full),
            session: session.name,
            largest: name,
            size_mib: bytes >> 20,
        },
        None => full,
    }))
}
