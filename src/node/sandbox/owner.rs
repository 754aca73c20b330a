//! Tells this user and the users of their labs from the other accounts of the host.

use std::os::unix::fs::{MetadataExt as _, lchown};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::LazyLock;
use std::{fs, io};

use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
use nix::sys::stat::{Mode, fchmod};
use nix::unistd::geteuid;

use crate::ids::IdMap;

static LAB_IDS: LazyLock<IdMap> = LazyLock::new(IdMap::choose);

/// Who may use a Unix socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Peers {
    /// The user who runs this process.
    Owner,
    /// That user, and the users on their nodes.
    OwnerAndNodes,
}

impl Peers {
    /// Whether the kernel says that one of them has opened the other end of `stream`.
    pub fn admit(self, stream: &UnixStream) -> bool {
        getsockopt(stream, PeerCredentials).is_ok_and(|peer| {
            peer.uid() == geteuid().as_raw()
                || self == Self::OwnerAndNodes && LAB_IDS.contains(peer.uid())
        })
    }
}

/// Makes the host user who is root on the nodes the owner of `path`. Only for root is that another user.
pub fn give_to_lab_root(path: &Path) -> io::Result<()> {
    let (uid, gid) = LAB_IDS.root();
    match fs::symlink_metadata(path)?.uid() == uid {
        true => Ok(()),
        false => lchown(path, Some(uid), Some(gid)),
    }
}

/// A pipe that a node's users can reopen, as `/dev/stderr` for example. It has no name, so other
/// accounts can't.
pub fn pipe_for_node() -> io::Result<(io::PipeReader, io::PipeWriter)> {
    let (reader, writer) = io::pipe()?;
    fchmod(&reader, Mode::from_bits_truncate(0o666))?;
    Ok((reader, writer))
}
