//! Opens or creates a member's database, or recovers it from a leader's snapshot
//! (`etcdserver/backend.go`).

use std::{cell::RefCell, path::Path, sync::Arc, time::Instant};

use mvcc::Store;
use wal::Snapshotter;
use wire::raftpb as pb;

use super::{
    super::{Config, EtcdError, maintenance::defragment},
    Paths, start_error,
};

/// The state machine and the file under it.
pub(crate) struct Backend {
    pub(crate) store: Arc<Store>,
    pub(crate) db: bolt::Db,
    pub(crate) options: bolt::Options,
}

impl Backend {
    /// Opens the database, creating it if it is missing or empty, and defragments it if the flags
    /// ask for that (`maybeDefragBackend`).
    pub(super) fn open(config: &Config, paths: &Paths) -> Result<Self, EtcdError> {
        let mut opened = Self::open_existing(config, paths)?;
        let threshold = config.bootstrap_defrag_threshold_bytes;
        if threshold == 0 {
            return Ok(opened);
        }
        let (size, in_use) = (opened.db.size_bytes(), opened.db.in_use_bytes());
        if size - in_use < threshold {
            crate::info!("etcdserver/server.go:2872", "Skipping defragmentation",
                "current-db-size-bytes" => size,
                "current-db-size" => go::humanize::bytes(size),
                "current-db-size-in-use-bytes" => in_use,
                "current-db-size-in-use" => go::humanize::bytes(in_use),
                "experimental-bootstrap-defrag-threshold-bytes" => threshold,
                "experimental-bootstrap-defrag-threshold" => go::humanize::bytes(threshold));
            return Ok(opened);
        }
        let new = RefCell::new(None);
        defragment(&opened.store, &paths.db, &|path| {
            let db = bolt::Db::open(path, opened.options.clone())?;
            new.replace(Some(db.clone()));
            Ok(db)
        })?;
        if let Some(db) = new.into_inner() {
            opened.db = db;
        }
        Ok(opened)
    }

    fn open_existing(config: &Config, paths: &Paths) -> Result<Self, EtcdError> {
        let begun = Instant::now();
        let mut options = bolt::Options {
            sync: !config.unsafe_no_fsync,
            ..bolt::Options::default()
        };
        let quota = config.quota_backend_bytes;
        if quota > 0 && quota != mvcc::DEFAULT_QUOTA {
            // 10 % more than the quota, so that there is room to disarm the alarm.
            options.initial_map_bytes = (quota + quota / 10) as u64;
        }
        let db = bolt::Db::open(&paths.db, options.clone())
            .map_err(|error| unusable(&paths.db, &error))?;
        if options.sync {
            // If the last commit is only in the page cache, the pages it freed can't be reused yet.
            db.sync().map_err(|error| unusable(&paths.db, &error))?;
        }
        crate::info!("etcdserver/backend.go:81", "opened backend db",
            "path" => paths.db.display().to_string(), "took" => go::duration(begun.elapsed()));
        let ticks = config.election_ms / config.heartbeat_ms.max(1);
        let store = Store::open(
            db.clone(),
            mvcc::Config {
                block: Some(|wait| crate::rt::block_in_place(wait)),
                quota_bytes: quota,
                min_lease_ttl: mvcc::min_lease_ttl(ticks, config.heartbeat_ms),
                batch_limit: config.backend_batch_limit,
                compaction_batch: config.compaction_batch_limit,
                // lease/lessor.go: defaultLeaseCheckpointInterval
                lease_checkpoint_interval: config.lease_checkpoint.then_some(5 * 60 * 1000),
                lease_checkpoint_persist: config.lease_checkpoint_persist,
                max_learners: config.max_learners,
            },
        )?;
        super::super::versions::check_storage(&store)?;
        log_restored(&store);
        Ok(Self {
            store: Arc::new(store),
            db,
            options,
        })
    }

    /// Opens the database on restart. If it is older than the latest raft snapshot, the log can't
    /// bring it up to date. Either the member crashed while installing the leader's snapshot, which
    /// is completed now, or the database isn't this member's, which fails without changing any
    /// file.
    pub(super) fn recover(
        config: &Config,
        paths: &Paths,
        snapshotter: &Snapshotter,
        snapshot: Option<&pb::Snapshot>,
    ) -> Result<Self, EtcdError> {
        let Some(snapshot) = snapshot.map(|snapshot| snapshot.metadata.index) else {
            return Self::open(config, paths);
        };
        if index_of(&paths.db)? < snapshot {
            install_snapshot_db(paths, snapshotter, snapshot)?;
        }
        let opened = Self::open(config, paths)?;
        let (size, in_use) = (opened.db.size_bytes(), opened.db.in_use_bytes());
        crate::info!("etcdserver/server.go:524", "recovered v3 backend from snapshot",
            "backend-size-bytes" => size, "backend-size" => go::humanize::bytes(size),
            "backend-size-in-use-bytes" => in_use,
            "backend-size-in-use" => go::humanize::bytes(in_use));
        Ok(opened)
    }
}

pub(crate) fn log_restored(store: &Store) {
    if store.compact_revision() > 0 {
        crate::info!("mvcc/kvstore.go:346", "restored last compact revision",
            "meta-bucket-name" => "meta", "meta-bucket-name-key" => "finishedCompactRev",
            "restored-compact-revision" => store.compact_revision());
    }
    crate::info!("mvcc/kvstore.go:423", "kvstore restored", "current-rev" => store.revision());
}

/// Replaces the member's database with the one received with a raft snapshot.
fn install_snapshot_db(
    paths: &Paths,
    snapshotter: &Snapshotter,
    snapshot: u64,
) -> Result<(), EtcdError> {
    let lost = |error: String| EtcdError::Panic {
        caller: "etcdserver/server.go:518",
        message: "failed to recover v3 backend from snapshot".into(),
        path: None,
        error: Some(error),
    };
    let came = snapshotter.db_path(snapshot).map_err(|error| {
        let expected = snapshotter.dir().join(format!("{snapshot:016x}.snap.db"));
        crate::warn!("snap/db.go:88", "failed to find [SNAPSHOT-INDEX].snap.db",
            "snapshot-index" => snapshot,
            "snapshot-file-path" => expected.display().to_string(),
            "error" => error.to_string());
        lost(format!("failed to find database snapshot file ({error})"))
    })?;
    let index = index_of(&came)?;
    if index < snapshot {
        return Err(start_error(format!(
            "database file ({} index {index}) does not match with snapshot (index {snapshot})",
            came.display()
        )));
    }
    vfs::fs().rename(&came, &paths.db).map_err(|error| {
        lost(format!(
            "failed to rename database snapshot file ({})",
            go::errno(&error)
        ))
    })
}

/// Reads a database's consistent index without modifying it; 0 if there is none.
fn index_of(path: &Path) -> Result<u64, EtcdError> {
    if !vfs::fs()
        .metadata(path)
        .is_ok_and(|file| file.size_bytes > 0)
    {
        return Ok(0);
    }
    let options = bolt::Options {
        read_only: true,
        ..bolt::Options::default()
    };
    let db = bolt::Db::open(path, options).map_err(|error| unusable(path, &error))?;
    let index = mvcc::consistent_index(&db)?;
    db.close().map_err(|error| unusable(path, &error))?;
    Ok(index)
}

fn unusable(path: &Path, error: &bolt::Error) -> EtcdError {
    EtcdError::Panic {
        caller: "backend/backend.go:201",
        message: "failed to open database".into(),
        path: Some(path.display().to_string()),
        error: Some(match error {
            bolt::Error::Io { source, .. } => {
                format!("open {}: {}", path.display(), go::errno(source))
            }
            _ => error
                .reference_text()
                .map_or_else(|| error.to_string(), str::to_owned),
        }),
    }
}
