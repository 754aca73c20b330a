//! Bootstrap: recovers or creates a member's identity, log and state machine.

mod backend;
mod initial;
mod restart;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use mvcc::Member;
use prost::Message as _;
use raft::eraftpb::Entry;
use vfs::{Open, fs};
use wal::{Snapshotter, Wal};
use wire::{
    etcdserverpb::Metadata,
    raftpb::{self as pb, ConfChange, ConfChangeType, EntryType, HardState},
    walpb,
};

use super::{ClusterState, Config, EtcdError, Identity, PeerClient, apply::Applied};
use crate::raft::{convert, memory::MemoryLog};
use crate::rt;

pub(crate) use backend::{Backend, log_restored};
use initial::{InitialCluster, cluster_id};
pub(crate) use initial::{attributes_json, parse_members};
use restart::restart;

/// A bootstrapped member that hasn't started yet.
pub(crate) struct Bootstrapped {
    pub(crate) identity: Identity,
    pub(crate) backend: Backend,
    pub(crate) db_path: PathBuf,
    pub(crate) wal: Wal,
    pub(crate) snapshotter: Snapshotter,
    pub(crate) log: MemoryLog,
    pub(crate) applied: Applied,
    /// Commit index of the hard state.
    pub(crate) committed: u64,
    /// Whether the member was recovered from an existing log.
    pub(crate) restarted: bool,
    /// Members of a cluster that this one joins: the log doesn't name them yet.
    pub(crate) remotes: Vec<Member>,
}

fn start_error(text: impl Into<String>) -> EtcdError {
    EtcdError::Start(text.into())
}

/// Opens or creates the data directory.
pub(crate) async fn boot(
    config: &Config,
    peers: &dyn PeerClient,
) -> Result<Bootstrapped, EtcdError> {
    let paths = Paths::from_config(config);
    make_dir(&config.data_dir)
        .map_err(|error| start_error(format!("cannot access data directory: {error}")))?;
    make_dir(&paths.snap).map_err(|error| {
        start_error(format!(
            "failed to create snapshot directory {}: {error}",
            paths.snap.display()
        ))
    })?;
    warn_of_access(&paths.member);
    let sync = !config.unsafe_no_fsync;
    let snapshotter = Snapshotter::with_sync(&paths.snap, sync);
    snapshotter.remove_leftovers().map_err(storage)?;

    if wal::exists(&paths.wal) && !has_empty_log(config, &paths)? {
        let config = config.clone();
        let db = paths.db.clone();
        return open(&db, move || restart(&config, &paths, snapshotter)).await;
    }
    let cluster = InitialCluster::from_config(config)?;
    let (identity, members, remotes) = match config.state {
        ClusterState::New => {
            cluster.check_not_bootstrapped(config, peers).await?;
            let id = cluster_id(&cluster.members);
            (cluster.identity(id), cluster.members.clone(), Vec::new())
        }
        ClusterState::Existing => cluster.join(config, peers).await?,
    };
    let config = config.clone();
    let db = paths.db.clone();
    open(&db, move || {
        fresh(&config, &paths, snapshotter, identity, &members, remotes)
    })
    .await
}

/// Opens the files on a blocking thread. Like etcd, waits indefinitely for the database lock, but
/// logs that it is waiting.
async fn open(
    db: &Path,
    work: impl FnOnce() -> Result<Bootstrapped, EtcdError> + Send + 'static,
) -> Result<Bootstrapped, EtcdError> {
    const LOCK_WARNING_DELAY: Duration = Duration::from_secs(10);
    let mut opening = std::pin::pin!(rt::blocking(work));
    let opened = tokio::select! {
        biased;
        opened = &mut opening => opened,
        () = rt::sleep(LOCK_WARNING_DELAY) => {
            crate::info!("etcdserver/backend.go:85",
                "db file is flocked by another process, or taking too long",
                "path" => db.display().to_string(),
                "took" => format!("{}s", LOCK_WARNING_DELAY.as_secs()));
            opening.await
        }
    };
    opened.map_err(|_| EtcdError::Storage("panic while opening the data directory".into()))?
}

struct Paths {
    member: PathBuf,
    wal: PathBuf,
    snap: PathBuf,
    db: PathBuf,
}

impl Paths {
    fn from_config(config: &Config) -> Self {
        let member = config.data_dir.join("member");
        let snap = member.join("snap");
        Self {
            wal: config.wal_dir.clone().unwrap_or_else(|| member.join("wal")),
            db: snap.join("db"),
            member,
            snap,
        }
    }
}

/// Warns if an existing directory is accessible to other users. Source: `CheckDirPermission`,
/// `client/pkg/fileutil/fileutil.go`, 3.5.16.
fn warn_of_access(path: &Path) {
    const PRIVATE: u32 = 0o700;
    let Ok(found) = fs().metadata(path) else {
        return;
    };
    if found.mode & 0o777 == PRIVATE {
        return;
    }
    let error = format!(
        "directory {:?} exist, but the permission is {:?}. The recommended permission is \
         \"-rwx------\" to prevent possible unprivileged access to the data",
        path.display().to_string(),
        go::directory_mode(found.mode),
    );
    crate::warn!("fileutil/fileutil.go:53", "check file permission", "error" => error);
}

fn make_dir(path: &Path) -> std::io::Result<()> {
    warn_of_access(path);
    fs().create_dir_all(path)?;
    // Like etcd, detect an unwritable directory early.
    let probe = path.join(".touch");
    fs().open(&probe, Open::Truncate(0o600))?;
    fs().remove_file(&probe)
}

/// Makes the names of these files and directories durable.
fn sync_names(paths: &[&Path]) -> Result<(), EtcdError> {
    paths.iter().try_for_each(|path| {
        fs().sync_parent(path).map_err(|error| {
            start_error(format!(
                "cannot sync the directory of {}: {error}",
                path.display()
            ))
        })
    })
}

fn storage(error: wal::Error) -> EtcdError {
    EtcdError::Storage(error.to_string())
}

/// Whether a new member crashed after creating its log but before writing any entries. No peer can
/// have heard from it, so it is safe to bootstrap again.
fn has_empty_log(config: &Config, paths: &Paths) -> Result<bool, EtcdError> {
    if config.state != ClusterState::New || config.force_new_cluster {
        return Ok(false);
    }
    match wal::segments(&paths.wal) {
        Ok(segments) if segments.len() == 1 && segments[0].index == 0 => {}
        _ => return Ok(false),
    }
    // Opened for writing: the log of a member that is just starting is locked.
    let Ok((_, contents)) = Wal::open(&paths.wal, &walpb::Snapshot::default()) else {
        return Ok(false);
    };
    if !contents.entries.is_empty() || contents.hard_state != HardState::default() {
        return Ok(false);
    }
    fs().remove_dir_all(&paths.wal).map_err(|error| {
        start_error(format!(
            "cannot remove the empty log {}: {error}",
            paths.wal.display()
        ))
    })?;
    Ok(true)
}

/// Bootstraps a member that has no log. Records its identity and, for a new cluster, an entry that
/// adds each initial member.
fn fresh(
    config: &Config,
    paths: &Paths,
    snapshotter: Snapshotter,
    identity: Identity,
    members: &[Member],
    remotes: Vec<Member>,
) -> Result<Bootstrapped, EtcdError> {
    let backend = Backend::open(config, paths)?;
    if !config.unsafe_no_fsync {
        // The log is only as durable as the names that lead to it. The data directory's parent may not
        // be readable.
        let _ = fs().sync_parent(&config.data_dir);
        sync_names(&[&paths.member, &paths.db])?;
    }
    // A restored database, or one that lost its log, already lists members. Clear them, so that the
    // new log's configuration changes reach raft.
    backend.store.set_membership(mvcc::Membership::default());
    let metadata = Metadata {
        node_id: identity.member_id,
        cluster_id: identity.cluster_id,
    };
    crate::info!("etcdserver/raft.go:505", "starting local member",
        "local-member-id" => format!("{:x}", identity.member_id),
        "cluster-id" => format!("{:x}", identity.cluster_id));
    let mut members: Vec<_> = if remotes.is_empty() {
        members.to_vec()
    } else {
        Vec::new()
    };
    members.sort_by_key(|member| member.id);
    let entries: Vec<_> = members
        .iter()
        .zip(1..)
        .map(|(member, index)| {
            let kind = ConfChangeType::ConfChangeAddNode;
            change_entry(
                1,
                index,
                kind,
                member.id,
                Some(mvcc::member_to_json(member)),
            )
        })
        .collect();
    let hard_state = match entries.len() as u64 {
        0 => HardState::default(),
        commit => HardState {
            term: 1,
            vote: 0,
            commit,
        },
    };
    let (metadata, options) = (metadata.encode_to_vec().into(), wal_options(config));
    let wal = Wal::create_with_entries(&paths.wal, metadata, options, &hard_state, &entries)
        .map_err(storage)?;
    Ok(Bootstrapped {
        identity,
        backend,
        db_path: paths.db.clone(),
        wal,
        snapshotter,
        log: memory_log(None, hard_state, entries),
        applied: Applied {
            index: 0,
            term: 0,
            conf_state: pb::ConfState::default(),
            snapshot: 0,
        },
        committed: hard_state.commit,
        restarted: false,
        remotes,
    })
}

fn wal_options(config: &Config) -> wal::Options {
    wal::Options {
        sync: !config.unsafe_no_fsync,
        segment_bytes: config.wal_segment_bytes,
    }
}

fn memory_log(
    snapshot: Option<&pb::SnapshotMetadata>,
    hard_state: HardState,
    entries: Vec<pb::Entry>,
) -> MemoryLog {
    let from = snapshot.cloned().unwrap_or_default();
    let entries: Vec<Entry> = entries.into_iter().map(convert::entry_in).collect();
    MemoryLog::recover(
        (
            from.index,
            from.term,
            convert::conf_state_in(from.conf_state),
        ),
        convert::hard_state_in(hard_state),
        entries,
    )
}

fn change_entry(
    term: u64,
    index: u64,
    kind: ConfChangeType,
    node_id: u64,
    context: Option<String>,
) -> pb::Entry {
    let mut change = ConfChange {
        node_id,
        context: context.map(|text| text.into_bytes().into()),
        ..Default::default()
    };
    change.set_type(kind);
    let mut entry = pb::Entry {
        term,
        index,
        data: Some(change.encode_to_vec().into()),
        ..Default::default()
    };
    entry.set_type(EntryType::EntryConfChange);
    entry
}
