//! A lab is suspended during a learner's break: leaving it switches its nodes off, and resuming it
//! boots them again.
//!
//! On leaving, the grader takes a [`Checkpoint`]. On resuming, it waits until the lab is as it was,
//! and adds what happened meanwhile to [`Suspensions`], so that probes don't blame the learner.

mod checkpoint;
pub(crate) mod workloads;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::SystemTime,
};

use sandbox::NodeProcess;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use checkpoint::Checkpoint;
pub(crate) use checkpoint::Member;

/// What the grader process is asked to do instead of grading.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Step {
    Snapshot,
    Leave,
    Resume {
        /// `None` if kubedrill was killed before it could take one.
        left: Option<Box<Checkpoint>>,
        booted_at: SystemTime,
    },
}

/// The numbers after `left`, up to and including `settled`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Span<T> {
    pub left: T,
    pub settled: T,
}

impl<T: Ord> Span<T> {
    fn contains(&self, number: T) -> bool {
        self.left < number && number <= self.settled
    }
}

/// What happened from leaving a lab until it had settled again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Suspension {
    pub revisions: Span<i64>,
    pub terms: Span<u64>,
    /// By [`workloads::container_key`].
    pub restarts: BTreeMap<String, u64>,
}

/// When the processes that the last resume started had been started originally.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Restarted {
    booted_at: SystemTime,
    settled_at: SystemTime,
    /// By node and name.
    originals: BTreeMap<String, BTreeMap<String, SystemTime>>,
}

/// The effects of all breaks of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspensions {
    /// Oldest first.
    all: Vec<Suspension>,
    restarted: Option<Restarted>,
    /// The terms that began with a handover, each with the member that took over. Restarts remove
    /// the logs that show them.
    pub(crate) handovers: BTreeSet<(u64, u64)>,
    /// Fingerprints of the answers that were right on leaving, about facts that a break changes.
    pub(crate) right_answers: BTreeSet<String>,
}

impl Suspensions {
    /// Adds a break that has just ended.
    pub(crate) fn add(&mut self, one: Suspension, left: Checkpoint, booted_at: SystemTime) {
        self.all.push(one);
        self.restarted = Some(Restarted {
            booted_at,
            settled_at: SystemTime::now(),
            originals: left.processes,
        });
        self.handovers.extend(left.handovers);
        self.right_answers = left.right_answers;
    }

    /// The first raft term after `term` that no break began.
    pub(crate) fn term_after(&self, term: u64) -> u64 {
        let next = term.saturating_add(1);
        self.all
            .iter()
            .fold(next, |next, one| match one.terms.contains(next) {
                true => one.terms.settled.saturating_add(1),
                false => next,
            })
    }

    /// When `process` would have been started if there had been no break.
    pub(crate) fn started_at(&self, node: &str, process: &NodeProcess) -> SystemTime {
        match &self.restarted {
            Some(restarted) if process.started_at <= restarted.settled_at => {
                let originals = restarted.originals.get(node);
                let original = originals.and_then(|all| all.get(process.name()));
                original.copied().unwrap_or(restarted.booted_at)
            }
            _ => process.started_at,
        }
    }

    /// Takes the restarts that breaks caused off a Pod's counts. Other objects have none.
    pub(crate) fn discount_restarts(&self, object: &mut Value) {
        for one in &self.all {
            workloads::discount_restarts(object, &one.restarts);
        }
    }

    /// How often all breaks together restarted each container.
    pub(crate) fn restarts(&self) -> workloads::Counts {
        let mut total = workloads::Counts::new();
        for (container, count) in self.all.iter().flat_map(|one| &one.restarts) {
            *total.entry(container.clone()).or_default() += count;
        }
        total
    }

    /// For reading the versions of one object, newest first.
    pub(crate) fn history(&self) -> History<'_> {
        History {
            suspensions: self,
            newer: None,
        }
    }
}

/// Removes the traces of breaks from the versions of an object.
pub(crate) struct History<'a> {
    suspensions: &'a Suspensions,
    /// The revision and the status of the version that was read last.
    newer: Option<(i64, Value)>,
}

impl History<'_> {
    /// A status that came and went within one break is replaced by the next. Everything else
    /// counts: the rest of the object, and the statuses on leaving and after settling.
    pub(crate) fn without_suspensions(&mut self, revision: i64, mut object: Value) -> Value {
        let suspensions = &self.suspensions.all;
        for earlier in suspensions
            .iter()
            .filter(|one| one.revisions.left < revision)
        {
            workloads::discount_restarts(&mut object, &earlier.restarts);
        }
        if let Some((replaced_at, status)) = self.newer.take()
            && let Some(own) = object.get_mut("status")
            && suspensions
                .iter()
                .any(|one| one.revisions.contains(revision) && one.revisions.contains(replaced_at))
        {
            *own = status;
        }
        self.newer = Some((revision, object["status"].clone()));
        object
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use serde_json::json;

    use super::*;

    fn suspensions(spans: &[(u8, u8)]) -> Suspensions {
        fn span<T: From<u8>>((left, settled): (u8, u8)) -> Span<T> {
            let (left, settled) = (left.into(), settled.into());
            Span { left, settled }
        }
        let all = spans.iter().map(|one| Suspension {
            revisions: span(*one),
            terms: span(*one),
            ..Suspension::default()
        });
        Suspensions {
            all: all.collect(),
            ..Suspensions::default()
        }
    }

    #[test]
    fn only_the_terms_of_breaks_are_skipped() {
        for (spans, first) in [
            (&[][..], 3),
            (&[(2, 5)], 6),
            (&[(2, 5), (5, 7)], 8),
            (&[(2, 5), (6, 9)], 6),
            (&[(3, 5)], 3),
            (&[(0, 0)], 3),
        ] {
            assert_eq!(suspensions(spans).term_after(2), first, "{spans:?}");
        }
    }

    #[test]
    fn a_break_hides_only_a_dip_that_it_contains() {
        let suspensions = suspensions(&[(10, 20)]);
        for (versions, lowest) in [
            (&[(18, 3), (15, 1), (12, 0), (5, 2)][..], 2),
            // It began before leaving.
            (&[(18, 3), (10, 0), (5, 2)], 0),
            // It outlasted the break.
            (&[(21, 3), (15, 1), (12, 0), (5, 2)], 1),
            (&[(15, 1), (5, 2)], 1),
        ] {
            let mut history = suspensions.history();
            let seen = versions.iter().map(|(revision, ready)| {
                let object = json!({"spec": ready, "status": ready});
                let object = history.without_suspensions(*revision, object);
                assert_eq!(object["spec"], *ready);
                object["status"].as_i64()
            });
            assert_eq!(seen.min().flatten(), Some(lowest), "{versions:?}");
        }
    }

    #[test]
    fn a_resumed_process_keeps_its_start_time() {
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        let restarted = Restarted {
            booted_at: at(10),
            settled_at: at(20),
            originals: [("a".into(), [("etcd".into(), at(5))].into())].into(),
        };
        let suspensions = Suspensions {
            restarted: Some(restarted),
            ..Suspensions::default()
        };
        for (node, started, counts_as) in [("a", 15, 5), ("a", 25, 25), ("b", 15, 10)] {
            let process = NodeProcess {
                pid: 2,
                argv: vec!["etcd".into()],
                started_at: at(started),
            };
            assert_eq!(suspensions.started_at(node, &process), at(counts_as));
        }
    }
}
