//! Restart: recovers a member from its snapshot, log and database.

use std::collections::BTreeSet;

use mvcc::Member;
use prost::Message as _;
use wal::{Snapshotter, Wal};
use wire::{
    etcdserverpb::Metadata,
    raftpb::{self as pb, ConfChange, ConfChangeType, EntryType, HardState},
    walpb,
};

use super::{
    super::{Config, EtcdError, Identity, apply::Applied, cluster_log, snapshots, versions},
    Backend, Bootstrapped, Paths, change_entry, memory_log, storage, wal_options,
};

/// Recovers a member from an existing data directory.
pub(super) fn restart(
    config: &Config,
    paths: &Paths,
    snapshotter: Snapshotter,
) -> Result<Bootstrapped, EtcdError> {
    let known = wal::valid_snapshot_entries(&paths.wal).map_err(storage)?;
    let snapshot = match snapshotter.load_newest_available(&known) {
        Ok(snapshot) => Some(snapshot),
        Err(wal::Error::NoSnapshot) => {
            crate::info!(
                "etcdserver/server.go:532",
                "No snapshot found. Recovering WAL from scratch!"
            );
            None
        }
        Err(error) => return Err(storage(error)),
    };
    let backend = Backend::recover(config, paths, &snapshotter, snapshot.as_ref())?;
    if !config.unsafe_no_fsync {
        // The last process may have been killed between a rename and its sync.
        super::sync_names(&[&paths.db])?;
        // The parent of `--wal-dir` may not be readable.
        let _ = vfs::fs().sync_parent(&paths.wal);
    }

    let from = snapshot
        .as_ref()
        .map_or_else(walpb::Snapshot::default, |snapshot| walpb::Snapshot {
            index: snapshot.metadata.index,
            term: snapshot.metadata.term,
            conf_state: None,
        });
    let (mut wal, contents, repaired) =
        Wal::open_repairing(&paths.wal, &from, wal_options(config)).map_err(storage)?;
    if repaired {
        crate::info!("etcdserver/storage.go:110", "repaired WAL", "error" => "unexpected EOF");
    }
    let metadata = Metadata::decode(contents.metadata).map_err(|error| {
        EtcdError::Storage(format!("the log's metadata can't be read: {error}"))
    })?;
    let identity = Identity {
        cluster_id: metadata.cluster_id,
        member_id: metadata.node_id,
    };
    let mut hard_state = contents.hard_state;
    let mut entries = contents.entries;
    #[cfg(test)]
    if crate::testing::Bug::LoseHardState.is_planted() {
        hard_state.term = entries.last().map_or(from.term, |entry| entry.term);
        hard_state.vote = 0;
    }
    #[cfg(test)]
    if crate::testing::Bug::TrustTornRecord.is_planted() && repaired {
        let next = from.index + entries.len() as u64 + 1;
        let torn = Vec::from_iter(crate::testing::bugs::torn_entry(&paths.wal, next));
        wal.save(&hard_state, &torn).map_err(storage)?;
        entries.extend(torn);
    }
    #[cfg(test)]
    if crate::testing::Bug::ApplyTwice.is_planted() {
        let (index, term) = backend.store.durable_index();
        backend.store.set_position(index.saturating_sub(1), term);
    }
    if config.force_new_cluster {
        // The log's commit index is written late, but what the database has applied is committed.
        let applied = backend.store.durable_index();
        if entries
            .iter()
            .any(|entry| (entry.index, entry.term) == applied)
        {
            hard_state.commit = hard_state.commit.max(applied.0);
        }
        force_new_cluster(
            &mut wal,
            identity.member_id,
            snapshot.as_ref(),
            &mut hard_state,
            &mut entries,
        )?;
    } else {
        crate::info!("etcdserver/raft.go:540", "restarting local member",
            "cluster-id" => format!("{:x}", identity.cluster_id),
            "local-member-id" => format!("{:x}", identity.member_id),
            "commit-index" => hard_state.commit);
    }
    let last = entries.last().map_or(from.index, |entry| entry.index);
    hard_state.commit = hard_state.commit.max(from.index);
    if hard_state.commit > last {
        return Err(EtcdError::log_lost(hard_state.commit, last));
    }
    if let Some(snapshot) = &snapshot {
        snapshots::recover_v2(config, &backend.store, snapshot).map_err(EtcdError::Start)?;
        crate::info!("etcdserver/server.go:511", "recovered v2 store from snapshot",
            "snapshot-index" => snapshot.metadata.index,
            "snapshot-size" => go::humanize::bytes(snapshot.encoded_len() as u64));
    }
    // Membership is rebuilt from the snapshot and all later entries. The database only applies
    // those above its consistent index.
    let mut membership = match &snapshot {
        Some(snapshot) => mvcc::v2::read_membership(snapshot.data()).map_err(EtcdError::Storage)?,
        None => mvcc::Membership::default(),
    };
    let stored = backend.store.membership();
    membership.downgrade = stored.downgrade.clone();
    if etcd_version::since_3_6() {
        membership.version = stored.version.clone();
    }
    cluster_log::recovered(identity, &membership);
    backend.store.set_membership(membership);
    versions::adopt(&backend.store)?;
    let metadata = snapshot.map(|snapshot| snapshot.metadata);
    let at = metadata.clone().unwrap_or_default();
    Ok(Bootstrapped {
        identity,
        backend,
        db_path: paths.db.clone(),
        wal,
        snapshotter,
        log: memory_log(metadata.as_ref(), hard_state, entries),
        applied: Applied {
            index: at.index,
            term: at.term,
            conf_state: at.conf_state,
            snapshot: at.index,
        },
        committed: hard_state.commit,
        restarted: true,
        remotes: Vec::new(),
    })
}

/// `--force-new-cluster`: drops what is not committed and removes everyone else.
fn force_new_cluster(
    wal: &mut Wal,
    own: u64,
    snapshot: Option<&pb::Snapshot>,
    hard_state: &mut HardState,
    entries: &mut Vec<pb::Entry>,
) -> Result<(), EtcdError> {
    entries.retain(|entry| entry.index <= hard_state.commit);
    let mut ids: BTreeSet<u64> = snapshot
        .map(|snapshot| &snapshot.metadata.conf_state)
        .into_iter()
        .flat_map(|state| state.voters.iter().chain(&state.learners).copied())
        .collect();
    for entry in entries
        .iter()
        .filter(|entry| entry.r#type() == EntryType::EntryConfChange)
    {
        let change = ConfChange::decode(entry.data().to_vec().as_slice()).map_err(|error| {
            EtcdError::Storage(format!("log entry {} can't be read: {error}", entry.index))
        })?;
        match change.r#type() {
            ConfChangeType::ConfChangeAddNode | ConfChangeType::ConfChangeAddLearnerNode => {
                ids.insert(change.node_id);
            }
            ConfChangeType::ConfChangeRemoveNode => {
                ids.remove(&change.node_id);
            }
            ConfChangeType::ConfChangeUpdateNode => {}
        }
    }
    let mut added = Vec::new();
    let mut push = |kind, id, context| {
        let index = hard_state.commit + 1 + added.len() as u64;
        added.push(change_entry(hard_state.term, index, kind, id, context));
    };
    // Add this member first, since a cluster needs at least one voter.
    if !ids.contains(&own) {
        let member = Member {
            id: own,
            peer_urls: vec!["http://localhost:2380".into()],
            ..Member::default()
        };
        push(
            ConfChangeType::ConfChangeAddNode,
            own,
            Some(mvcc::member_to_json(&member)),
        );
    }
    for id in ids.into_iter().filter(|id| *id != own) {
        push(ConfChangeType::ConfChangeRemoveNode, id, None);
    }
    wal.save(&HardState::default(), &added).map_err(storage)?;
    entries.extend(added);
    if let Some(last) = entries.last() {
        hard_state.commit = last.index;
    }
    crate::info!("etcdserver/raft.go:618", "forcing restart member",
        "local-member-id" => format!("{own:x}"), "commit-index" => hard_state.commit);
    Ok(())
}
