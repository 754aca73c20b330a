//! The WAL writer thread. Writes that arrive during a sync share the next one (group commit).

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use raft::eraftpb as lib;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use wal::{Snapshotter, Wal};
use wire::{raftpb as pb, walpb};

use super::{convert, events::Done};
use crate::member_metrics::{member_metrics, timed};
use crate::rt;

/// How often old segments and snapshots are removed (`purgeFileInterval`).
const PURGE_INTERVAL: Duration = Duration::from_secs(30);
/// Maximum number of jobs per sync.
const MAX_BATCH: usize = 512;

/// The data that one raft `Ready` needs persisted.
pub(crate) struct Write {
    /// The `Ready` number, reported back once it is durable.
    pub(crate) number: u64,
    pub(crate) hard_state: Option<pb::HardState>,
    pub(crate) entries: Vec<lib::Entry>,
    /// A snapshot from the leader, whose db file is there already.
    pub(crate) snapshot: Option<pb::Snapshot>,
}

pub(crate) enum Job {
    Write(Write),
    /// Save a snapshot of the member's own state, then release what it replaces.
    SaveSnapshot(pb::Snapshot),
    /// Remove old segments and snapshots.
    Purge,
}

/// A hard state in which only the commit index is new. It needs no sync, so it isn't worth waking the
/// thread, which appends it before its next job. It may only be set while no write is pending.
pub(crate) type Deferred = Arc<Mutex<Option<pb::HardState>>>;

/// The files, and how many old ones to keep.
pub(crate) struct Disk {
    pub(crate) wal: Wal,
    pub(crate) snapshotter: Snapshotter,
    pub(crate) keep_segments: usize,
    pub(crate) keep_snapshots: usize,
    pub(crate) deferred: Deferred,
}

/// Asks the thread to purge, now and then regularly.
pub(crate) async fn purge_regularly(jobs: UnboundedSender<Job>) {
    while jobs.send(Job::Purge).is_ok() {
        rt::sleep(PURGE_INTERVAL).await;
    }
}

/// The thread's body. It ends, with the log synced, when all senders are dropped.
pub(crate) async fn run(disk: Disk, jobs: UnboundedReceiver<Job>, done: UnboundedSender<Done>) {
    if let Err(error) = work(disk, jobs, &done).await {
        // The driver stops the member; if it is gone already, so are we.
        let _ = done.send(Done::Failed(format!("the log can't be written: {error}")));
    }
}

async fn work(
    mut disk: Disk,
    mut jobs: UnboundedReceiver<Job>,
    done: &UnboundedSender<Done>,
) -> Result<(), wal::Error> {
    while let Some(first) = jobs.recv().await {
        let mut batch = Batch::default();
        let rest = std::iter::from_fn(|| jobs.try_recv().ok()).take(MAX_BATCH);
        for job in std::iter::once(first).chain(rest) {
            disk.append_deferred();
            match job {
                Job::Write(write) if write.snapshot.is_none() => batch.add(&mut disk.wal, write),
                Job::Write(write) => {
                    batch.settle(&mut disk.wal, done)?;
                    disk.install(write, done)?;
                }
                Job::Purge => disk.purge()?,
                Job::SaveSnapshot(snapshot) => {
                    batch.settle(&mut disk.wal, done)?;
                    disk.save_snapshot(&snapshot)?;
                    let _ = done.send(Done::SnapshotSaved(snapshot.metadata));
                }
            }
        }
        batch.settle(&mut disk.wal, done)?;
    }
    disk.append_deferred();
    disk.wal.close()
}

/// Writes that share a sync.
#[derive(Default)]
struct Batch {
    number: Option<u64>,
    must_sync: bool,
}

impl Batch {
    fn add(&mut self, wal: &mut Wal, write: Write) {
        let entries: Vec<_> = write.entries.into_iter().map(convert::entry_out).collect();
        let state = write.hard_state.unwrap_or_default();
        let waiting = wal.buffered();
        self.must_sync |= timed(&member_metrics().wal_write, || wal.append(&state, &entries));
        member_metrics()
            .wal_write_bytes
            .add((wal.buffered() - waiting) as u64);
        self.number = Some(write.number);
    }

    fn settle(&mut self, wal: &mut Wal, done: &UnboundedSender<Done>) -> Result<(), wal::Error> {
        let Some(number) = self.number.take() else {
            return Ok(());
        };
        #[cfg(test)]
        if crate::testing::Bug::AcknowledgeBeforeSync.is_planted() {
            let _ = done.send(Done::Persisted(number));
        }
        let must_sync = std::mem::take(&mut self.must_sync);
        if must_sync {
            timed(&member_metrics().wal_fsync, || wal.settle(true))?;
        } else {
            wal.settle(false)?;
        }
        let _ = done.send(Done::Persisted(number));
        Ok(())
    }
}

impl Disk {
    fn append_deferred(&mut self) {
        if let Some(state) = self.deferred.lock().take() {
            self.wal.append(&state, &[]);
        }
    }

    /// The file first, then the record in the log: a file without a record is ignored
    /// at the next start, a record without a file would stop it.
    fn save_snapshot(&mut self, snapshot: &pb::Snapshot) -> Result<(), wal::Error> {
        timed(&member_metrics().snap_save, || {
            self.snapshotter.save(snapshot)
        })?;
        let metadata = &snapshot.metadata;
        self.wal.save_snapshot(&walpb::Snapshot {
            index: metadata.index,
            term: metadata.term,
            conf_state: Some(metadata.conf_state.clone()),
        })?;
        self.wal.release_to(metadata.index);
        self.snapshotter.release_dbs(metadata.index)
    }

    fn install(&mut self, write: Write, done: &UnboundedSender<Done>) -> Result<(), wal::Error> {
        if let Some(snapshot) = &write.snapshot {
            self.snapshotter.save(snapshot)?;
            let metadata = &snapshot.metadata;
            self.wal.save_snapshot(&walpb::Snapshot {
                index: metadata.index,
                term: metadata.term,
                conf_state: Some(metadata.conf_state.clone()),
            })?;
        }
        let entries: Vec<_> = write.entries.into_iter().map(convert::entry_out).collect();
        self.wal
            .append(&write.hard_state.unwrap_or_default(), &entries);
        // The hard state must be synced before old segments are released, even if only its commit
        // index changed. Otherwise the member might not be able to restart.
        self.wal.settle(true)?;
        if let Some(snapshot) = &write.snapshot {
            self.wal.release_to(snapshot.metadata.index);
        }
        let _ = done.send(Done::Persisted(write.number));
        Ok(())
    }

    fn purge(&self) -> Result<(), wal::Error> {
        for name in self.wal.purge(self.keep_segments)? {
            crate::info!("fileutil/purge.go:96", "purged", "path" => name);
        }
        for name in self.snapshotter.purge(self.keep_snapshots)? {
            crate::info!("fileutil/purge.go:96", "purged", "path" => name);
        }
        Ok(())
    }
}
