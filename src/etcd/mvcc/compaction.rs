//! The queue of scheduled compactions (`mvcc/kvstore_compaction.go`).

use std::collections::VecDeque;

use crate::KvHash;
use crate::kv_hash::KvHasher;
use crate::revision::Rev;
use crate::revision_set::RevisionSet;

/// How many hashes are remembered.
const HASHES: usize = 10;

/// An unfinished compaction.
pub(crate) struct Job {
    pub upto: i64,
    /// Hashes the revisions between the previous compaction and this one.
    pub hasher: KvHasher,
    /// Whether the previous compaction finished, so that the hash is complete.
    pub hash_counts: bool,
    /// Revisions up to `upto` to keep; filled by the first phase.
    pub keep: RevisionSet,
    pub phase: Phase,
}

/// A compaction's progress.
pub(crate) enum Phase {
    /// The index is compacted before this key.
    Index(Box<[u8]>),
    /// The bucket is compacted before this revision.
    Bucket(Rev),
}

/// The unfinished compactions, oldest first.
#[derive(Default)]
pub(crate) struct Compactions {
    jobs: VecDeque<Job>,
    /// The revision of the running compaction, which isn't in `jobs`.
    at_work: Option<i64>,
    scheduled: Option<i64>,
    finished: Option<i64>,
    hashes: VecDeque<KvHash>,
    /// The hash of the last finished job, even if it is incomplete.
    pub last_hash: u32,
}

impl Compactions {
    /// Restores the state from the scheduled and finished revisions in the database.
    pub(crate) fn restore(scheduled: Option<i64>, finished: Option<i64>) -> Compactions {
        let mut compactions = Compactions {
            finished,
            ..Compactions::default()
        };
        let before = finished.unwrap_or(-1);
        if let Some(upto) = scheduled
            && upto > before
        {
            compactions.scheduled = scheduled;
            compactions.schedule(upto, before);
        }
        compactions.scheduled = scheduled;
        compactions
    }

    /// Schedules a compaction at `upto`. `before` is the previous compaction's revision.
    pub(crate) fn schedule(&mut self, upto: i64, before: i64) {
        let hash_counts = self.scheduled == self.finished;
        self.scheduled = Some(upto);
        self.jobs.push_back(Job {
            upto,
            hasher: KvHasher::new(before, upto),
            hash_counts,
            keep: RevisionSet::default(),
            phase: Phase::Index(Box::default()),
        });
    }

    /// The revision of the oldest unfinished compaction.
    pub(crate) fn pending(&self) -> Option<i64> {
        let waiting = || self.jobs.front().map(|job| job.upto);
        self.at_work.or_else(waiting)
    }

    /// Takes the oldest job. Must be followed by [`Compactions::finish`] or
    /// [`Compactions::requeue`].
    pub(crate) fn take(&mut self) -> Option<Job> {
        let job = self.jobs.pop_front();
        self.at_work = job.as_ref().map(|job| job.upto);
        job
    }

    /// Requeues an unfinished job.
    pub(crate) fn requeue(&mut self, job: Job) {
        self.at_work = None;
        self.jobs.push_front(job);
    }

    /// Marks the running job as finished.
    pub(crate) fn finish(&mut self, job: &Job) {
        self.at_work = None;
        self.finished = Some(job.upto);
        let hash = job.hasher.finish();
        self.last_hash = hash.hash;
        if !job.hash_counts {
            return;
        }
        let place = self.hashes.partition_point(|h| h.revision < hash.revision);
        self.hashes.insert(place, hash);
        if self.hashes.len() > HASHES {
            self.hashes.pop_front();
        }
    }

    pub(crate) fn hashes(&self) -> Vec<KvHash> {
        self.hashes.iter().copied().collect()
    }

    /// The hash that was made when `revision` was compacted.
    pub(crate) fn hash_at(&self, revision: i64) -> Option<KvHash> {
        self.hashes.iter().find(|h| h.revision == revision).copied()
    }
}
