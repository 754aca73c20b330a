//! Deterministic simulation of whole clusters (book/src/etcd.md).
//!
//! `KUBEDRILL_SIM_SEEDS` is a range of seeds (`0..10000`), or one seed to replay with a trace.

mod clients;
mod cluster;
mod faults;
mod history;
mod leases;
mod network;
mod scenario;
mod watches;

use std::{collections::BTreeMap, ops::Range};

use crate::testing::{
    bugs::{Bug, PLANTED},
    executor::{self, Report},
};

const DEFAULT_SEEDS: Range<u64> = 0..100;

/// Each bug, and the number of seeds within which it must be caught.
const BUGS: [(Bug, u64); 10] = [
    (Bug::AcknowledgeBeforeSync, 100),
    (Bug::LoseHardState, 100),
    (Bug::ApplyTwice, 100),
    (Bug::ReadWithoutIndex, 100),
    (Bug::SkipTermCheck, 100),
    (Bug::SkipConfChange, 100),
    (Bug::DropLeases, 100),
    (Bug::ReorderEvents, 100),
    (Bug::TruncateWrongSuffix, 100),
    (Bug::TrustTornRecord, 300),
];

/// The faults and states that the default seeds must reach.
const COUNTERS: &[&str] = &[
    "compacted",
    "crash around a new file",
    "crash at a disk operation",
    "crash at any time",
    "crash during startup",
    "crash of all members",
    "defragmented",
    "directory change lost",
    "disk filled",
    "disk full",
    "graceful restart",
    "leader elected",
    "leader transfer",
    "learner added and promoted",
    "lease expired",
    "lease renewed",
    "lease revoked",
    "log purged",
    "log repaired",
    "log rotated",
    "member removed",
    "message delayed",
    "message duplicated",
    "message lost",
    "message reordered",
    "monotonic clock jump",
    "one-way partition",
    "partition",
    "power cut",
    "process killed",
    "process paused",
    "read answered",
    "snapshot installed",
    "snapshot transfer failed",
    "thread stalled",
    "unanswered write took effect",
    "voter added",
    "wall clock jump",
    "watch compacted",
    "watch progress",
    "watch response",
    "watch resumed",
    "write answered",
    "write lost",
    "write torn",
];

fn simulate(seed: u64, bug: Option<Bug>, tracing: bool) -> Report {
    PLANTED.set(bug);
    executor::run(seed, tracing, scenario::run())
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("KUBEDRILL_SIM_SEEDS") else {
        return DEFAULT_SEEDS;
    };
    let number = |text: &str| -> u64 {
        text.parse()
            .expect("KUBEDRILL_SIM_SEEDS must be N or FROM..TO")
    };
    match text.split_once("..") {
        Some((from, to)) => number(from)..number(to),
        None => number(&text)..number(&text) + 1,
    }
}

#[test]
fn guarantees_hold() {
    let count = seeds().count();
    assert!(count > 0, "KUBEDRILL_SIM_SEEDS is an empty range");
    let mut totals: BTreeMap<_, _> = COUNTERS.iter().map(|name| (*name, 0)).collect();
    let mut failed = 0;
    for seed in seeds() {
        let report = simulate(seed, None, count == 1);
        for (name, count) in report.counters {
            *totals.get_mut(name).expect(name) += count;
        }
        if let Some(failure) = report.failure {
            failed += 1;
            println!("seed {seed} failed: {failure}");
            println!(
                "  KUBEDRILL_SIM_SEEDS={seed} cargo test --release --lib sim::guarantees_hold"
            );
        }
    }
    for (name, total) in &totals {
        println!("{total:>10} {name}");
    }
    assert!(failed == 0, "{failed} of {count} seeds failed");
    if count >= DEFAULT_SEEDS.count() {
        totals.retain(|_, total| *total == 0);
        assert!(totals.is_empty(), "never reached: {:?}", totals.keys());
    }
}

#[test]
fn a_seed_determines_its_run() {
    let run = || -> Vec<_> { (0..8).map(|seed| simulate(seed, None, false)).collect() };
    // Another thread has other hash keys and other states in raft's and tokio's generators.
    let (first, second) = (run(), std::thread::spawn(run).join().unwrap());
    assert_eq!(first, second);
    assert!(
        first
            .windows(2)
            .all(|pair| pair[0].digest != pair[1].digest)
    );
}

#[test]
fn planted_bugs_are_caught() {
    let first = seeds().start;
    let mut missed = Vec::new();
    for (bug, limit) in BUGS {
        let caught = (first..first + limit).find_map(|seed| {
            let failure = simulate(seed, Some(bug), false).failure?;
            let passes_without = simulate(seed, None, false).failure.is_none();
            passes_without.then_some((seed, failure))
        });
        match caught {
            Some((seed, failure)) => println!("{bug:?} caught by seed {seed}: {failure:.120}"),
            None => missed.push(bug),
        }
    }
    assert!(missed.is_empty(), "not caught: {missed:?}");
}
