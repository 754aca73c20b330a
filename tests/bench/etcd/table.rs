//! The rows of the benchmark and their targets.

use nix::sys::signal::Signal::{SIGKILL, SIGTERM};

use crate::work::{Figures, Run};
use Target::{AtLeast, AtMost, Limit, Unset};

#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// For the ratio of our figure to the reference's.
    AtLeast(f64),
    AtMost(f64),
    /// The maximum for our figure itself.
    Limit(f64),
    Unset,
}

type Rows = &'static [(&'static str, Target)];

/// A name for `--only`, a description, the workload, and the rows that it measures.
pub(crate) type Workload = (&'static str, &'static str, fn(&Run<'_>) -> Figures, Rows);

/// What runs by default.
#[rustfmt::skip]
pub(crate) const SHORT: &[Workload] = &[
    ("put", "1 member, synced", |run| run.synced_puts(1), &synced(0.3)),
    ("nosync", "1 member, `--unsafe-no-fsync`", |run| run.unsynced_puts(1), UNSYNCED),
    ("read", "1 member, point reads", |run| run.reads(1), READS),
    ("txn", "an API server's updates, synced", |run| run.transactions(), &[("transactions/s", AtLeast(1.5))]),
    ("lease", "10,000 leases", |run| run.leases(), &[("keep-alives/s", AtLeast(2.0)), ("grants/s", AtLeast(1.5))]),
    ("watch", "1,000 watchers under one writer", |run| run.watches(), WATCHES),
    ("watch-16", "1,000 watchers under 16 writers", |run| run.watches_with_writers(16), BUSY_WATCHES),
    ("sigterm", "the leader gets SIGTERM", |run| run.failover(SIGTERM, 250), GAP),
    ("sigkill", "the leader is killed", |run| run.failover(SIGKILL, 50), GAP),
    ("memory", "100k puts over 1k keys", |run| run.memory(100_000, 1000), MEMORY),
    ("compact", "compaction of 100k revisions", |run| run.compaction(100_000), COMPACTION),
    ("restore", "a database of 100 MB", |run| run.restore(100), RESTORE),
];

/// What `--all` adds.
#[rustfmt::skip]
pub(crate) const LONG: &[Workload] = &[
    ("put-3", "3 members, synced", |run| run.synced_puts(3), &synced(0.7)),
    ("nosync-3", "3 members, `--unsafe-no-fsync`", |run| run.unsynced_puts(3), UNSYNCED),
    ("read-3", "3 members, point reads", |run| run.reads(3), READS),
    ("list", "ranges, 4 connections", |run| run.lists(), LISTS),
    ("memory-keys", "100k keys", |run| run.memory(100_000, 100_000), MEMORY),
    ("memory-1m", "1M puts over 10k keys", |run| run.memory(1_000_000, 10_000), MEMORY),
    ("compact-1m", "compaction of 1M revisions", |run| run.compaction(1_000_000), COMPACTION),
    ("restore-1g", "a database of 1 GB", |run| run.restore(1000), RESTORE),
    ("growth", "server CPU seconds per 100k puts", |run| run.growth(), GROWTH),
];

const fn synced(startup: f64) -> [(&'static str, Target); 5] {
    [
        ("puts/s", AtLeast(1.5)),
        ("put p99, ms", AtMost(0.7)),
        ("put p50 of a single client, ms", AtMost(0.9)),
        ("exec to first read, ms", AtMost(startup)),
        ("idle memory, MiB", AtMost(0.3)),
    ]
}

const UNSYNCED: Rows = &[
    ("puts/s", AtLeast(2.0)),
    ("leader's CPU per 100k puts, s", AtMost(0.5)),
];
const READS: Rows = &[
    ("linearizable reads/s", AtLeast(2.0)),
    ("leader's CPU per 100k of them, s", AtMost(0.5)),
    ("serializable reads/s", AtLeast(2.0)),
    ("requests/s with 20% puts", AtLeast(1.5)),
];
const LISTS: Rows = &[
    ("lists/s of 1,000 keys", AtLeast(2.0)),
    ("lists/s of 10,000 keys in pages of 500", AtLeast(2.0)),
];
const WATCHES: Rows = &[
    ("events/s", AtLeast(2.0)),
    ("puts/s of a single client meanwhile", AtLeast(1.5)),
    ("put to event p99 with 20 ms between puts, ms", AtMost(0.5)),
];
const BUSY_WATCHES: Rows = &[
    ("events/s", AtLeast(2.0)),
    ("puts/s meanwhile", AtLeast(1.5)),
    ("put to event p99, ms", AtMost(0.5)),
];
const GAP: Rows = &[("longest gap between puts, ms", AtMost(0.8))];
const MEMORY: Rows = &[
    ("peak memory, MiB", AtMost(0.4)),
    ("anonymous memory at the end, MiB", AtMost(0.4)),
];
const COMPACTION: Rows = &[
    ("put p99 meanwhile, ms", AtMost(0.5)),
    ("duration, ms", AtMost(0.8)),
];
const RESTORE: Rows = &[
    ("restored and started, ms", AtMost(0.5)),
    ("restore alone, ms", AtMost(0.5)),
    ("restore's peak memory, MiB", AtMost(0.25)),
    ("restart to first read, ms", AtMost(0.4)),
    ("snapshot stream, MB/s", AtLeast(1.2)),
    ("extra memory for the stream, MiB", Limit(32.0)),
];
const GROWTH: Rows = &[
    ("at 10k keys", Unset),
    ("at 100k keys", Unset),
    ("at 1M keys", Unset),
    ("at 5M keys", Unset),
    ("last ÷ first", Limit(1.5)),
];
