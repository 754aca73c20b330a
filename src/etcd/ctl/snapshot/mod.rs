//! Saving, inspecting and restoring snapshots. The offline parts are shared by `etcdctl` and
//! `etcdutl`.

mod cluster;
mod copy;
mod defrag;
mod error;
mod restore;
mod save;
mod status;

pub(crate) use defrag::defragment;
pub(crate) use restore::{RestoreOptions, restore};
pub(crate) use save::save;
pub(crate) use status::status;

/// Bytes of the SHA-256 at the end of a snapshot.
const HASH_LENGTH: u64 = 32;

/// Whether a file of that length ends with a hash: pages are multiples of 512.
fn has_hash(length: u64) -> bool {
    length % 512 == HASH_LENGTH
}
