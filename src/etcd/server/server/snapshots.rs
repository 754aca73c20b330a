//! Raft snapshots: the contents of a `.snap` file, and the db file that is sent with it to a slow
//! follower.

use std::io;

use mvcc::Store;
use wire::raftpb as pb;

use super::Config;
use crate::network::SnapshotSource;

/// A snapshot of the state at this point of the log. Its data is the v2 store; the rest of
/// the state is in the db.
pub(crate) fn snapshot(
    store: &Store,
    index: u64,
    term: u64,
    conf_state: pb::ConfState,
) -> pb::Snapshot {
    pb::Snapshot {
        data: Some(store.v2_save().into()),
        metadata: pb::SnapshotMetadata {
            conf_state,
            index,
            term,
        },
    }
}

/// Restores the v2 store from a snapshot (`assertNoV2StoreContent` gives the warning).
pub(crate) fn recover_v2(
    config: &Config,
    store: &Store,
    snapshot: &pb::Snapshot,
) -> Result<(), String> {
    // A snapshot of a log that was made by hand may have no data.
    if snapshot.data().is_empty() {
        return Ok(());
    }
    store.v2_recover(snapshot.data())?;
    if store.v2_has_custom_content() {
        if let Some(stage) = &config.v2_deprecation {
            let error = format!(
                "detected disallowed custom content in v2store for stage --v2-deprecation={stage}"
            );
            crate::error!("etcdserver/server.go:507", "illegal v2store content", "error" => error);
            return Err(error);
        }
        crate::warn!(
            "etcdserver/server.go:731",
            "detected custom v2store content. Etcd v3.5 is the last version allowing to access it using API v2. Please remove the content."
        );
    }
    Ok(())
}

/// The db as it is sent.
pub(crate) struct DbSource(pub(crate) bolt::ReadTx);

impl SnapshotSource for DbSource {
    fn len(&self) -> u64 {
        self.0.size_bytes()
    }

    fn write_to(self: Box<Self>, out: &mut dyn io::Write) -> io::Result<u64> {
        let bytes = self.0.write_to(out).map_err(io::Error::other)?;
        crate::info!("etcdserver/snapshot_merge.go:66", "sent database snapshot to writer",
            "bytes" => bytes, "size" => go::humanize::bytes(bytes));
        Ok(bytes)
    }
}
