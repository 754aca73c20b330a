//! What clients asked and saw, and the check that it is linearizable.
//!
//! Revisions claim a total order, so there is no need to search for one. The checker verifies the
//! claim: every revision must be the effect of exactly one request on a sequential model, every
//! answer must match the model at its revision, and the order must respect real time.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use wire::mvccpb::KeyValue;

use crate::testing::executor::{reached, trace};

/// The sequential model.
type State = BTreeMap<Bytes, KeyValue>;

/// Every value is written by one request only.
#[derive(Clone)]
pub(super) enum Request {
    /// Revision 0 is the newest.
    Range {
        prefix: Bytes,
        revision: i64,
        serializable: bool,
    },
    Put {
        key: Bytes,
        value: Bytes,
        lease: i64,
    },
    Delete {
        prefix: Bytes,
    },
    /// Reads the first key, and writes both if it was last modified before `modified_before`.
    Txn {
        keys: [Bytes; 2],
        value: Bytes,
        modified_before: i64,
    },
}

pub(super) struct Answer {
    pub(super) revision: i64,
    pub(super) wrote: bool,
    /// What was read, overwritten or deleted.
    pub(super) found: Vec<KeyValue>,
}

pub(super) struct Operation {
    pub(super) request: Request,
    /// The highest revision that any client had seen when it began.
    pub(super) floor: i64,
    /// Without an answer, it may take effect at any later time, or never.
    pub(super) answer: Option<Answer>,
}

#[derive(Default)]
pub(super) struct History {
    pub(super) operations: Vec<Operation>,
    /// The changes of each revision from 2 on, as first watched. A deletion has version 0.
    pub(super) changes: Vec<Vec<KeyValue>>,
    /// The highest revision that any client has seen.
    pub(super) seen: i64,
    /// The highest revision whose compaction was requested.
    pub(super) compacted: i64,
}

fn tombstone(kv: &KeyValue, mod_revision: i64) -> KeyValue {
    KeyValue {
        key: kv.key.clone(),
        mod_revision,
        ..KeyValue::default()
    }
}

impl Request {
    fn found(&self, state: &State) -> Vec<KeyValue> {
        let (Self::Range { prefix, .. }
        | Self::Delete { prefix }
        | Self::Put { key: prefix, .. }
        | Self::Txn {
            keys: [prefix, _], ..
        }) = self;
        state
            .values()
            .filter(|kv| kv.key.starts_with(prefix))
            .cloned()
            .collect()
    }

    /// The changes that it makes if it becomes `revision`.
    fn effect(&self, state: &State, revision: i64) -> Vec<KeyValue> {
        let put = |key: &Bytes, value: &Bytes, lease| KeyValue {
            key: key.clone(),
            value: value.clone(),
            lease,
            mod_revision: revision,
            create_revision: state.get(key).map_or(revision, |old| old.create_revision),
            version: state.get(key).map_or(1, |old| old.version + 1),
        };
        match self {
            Self::Put { key, value, lease } => vec![put(key, value, *lease)],
            Self::Delete { .. } => self
                .found(state)
                .iter()
                .map(|kv| tombstone(kv, revision))
                .collect(),
            Self::Txn {
                keys,
                value,
                modified_before,
            } if state.get(&keys[0]).map_or(0, |kv| kv.mod_revision) < *modified_before => {
                keys.iter().map(|key| put(key, value, 0)).collect()
            }
            Self::Txn { .. } | Self::Range { .. } => Vec::new(),
        }
    }
}

impl History {
    /// The newest revision whose changes are known.
    pub(super) fn watched(&self) -> i64 {
        self.changes.len() as i64 + 1
    }

    /// A key as it was just before `revision`.
    pub(super) fn before(&self, key: &[u8], revision: i64) -> Option<&KeyValue> {
        let earlier = self.changes[..revision as usize - 2].iter().flatten();
        earlier
            .rev()
            .find(|kv| kv.key == key)
            .filter(|kv| kv.version > 0)
    }

    /// Checks the whole history and returns the final keys.
    pub(super) fn check(&self) -> Vec<KeyValue> {
        assert!(
            self.seen <= self.watched(),
            "durability: revision {} is lost",
            self.seen
        );
        // Answered operations, by the revision that they ran against.
        let mut answered = vec![Vec::new(); self.watched() as usize + 1];
        let mut unanswered = Vec::new();
        for (number, operation) in self.operations.iter().enumerate() {
            match &operation.answer {
                Some(answer) => answered[operation.base(number, answer) as usize].push((
                    number,
                    &operation.request,
                    answer,
                )),
                None => unanswered.push(operation),
            }
        }
        let (mut state, mut ended_leases) = (State::new(), Vec::new());
        let mut matching = Matching::default();
        for base in 1..=self.watched() {
            let changes = self
                .changes
                .get(base as usize - 1)
                .map_or(&[][..], |changes| changes);
            let (revision, mut writers) = (base + 1, 0);
            for (number, request, answer) in &answered[base as usize] {
                let expected = if answer.wrote { changes } else { &[] };
                assert!(
                    answer.found == request.found(&state)
                        && request.effect(&state, revision) == expected,
                    "linearizability: operation {number} doesn't match revision {base}"
                );
                writers += usize::from(answer.wrote);
            }
            assert!(
                writers <= 1,
                "linearizability: revision {revision} was given out twice"
            );
            if writers == 0 && !changes.is_empty() {
                let candidates = (0..unanswered.len()).filter(|at| {
                    unanswered[*at].floor < revision
                        && unanswered[*at].request.effect(&state, revision) == changes
                });
                if matching.add(candidates.collect(), &mut BTreeSet::new()) {
                    reached("unanswered write took effect");
                } else {
                    ended_leases.push(ended_lease(&state, changes));
                }
            }
            for kv in changes {
                assert!(
                    !ended_leases.contains(&kv.lease),
                    "lease: {} was used after its end",
                    kv.lease
                );
                match kv.version {
                    0 => state.remove(&kv.key),
                    _ => state.insert(kv.key.clone(), kv.clone()),
                };
            }
        }
        state.into_values().collect()
    }
}

/// Assigns unanswered operations to revisions, each to at most one. Taking the first that fits isn't
/// enough: the deletion of a prefix may fit two revisions, and that of a key only the earlier one.
/// Maps each assigned operation to all that could explain its revision.
#[derive(Default)]
struct Matching(BTreeMap<usize, Vec<usize>>);

impl Matching {
    /// Adds a revision, reassigning earlier ones if necessary; false if no assignment exists.
    fn add(&mut self, candidates: Vec<usize>, tried: &mut BTreeSet<usize>) -> bool {
        for &operation in &candidates {
            let rival = self.0.get(&operation).cloned();
            if tried.insert(operation) && rival.is_none_or(|rival| self.add(rival, tried)) {
                trace(format_args!(
                    "chose {operation} of the unanswered {candidates:?}"
                ));
                self.0.insert(operation, candidates);
                return true;
            }
        }
        false
    }
}

#[test]
fn an_operation_explains_only_one_revision() {
    let report = crate::testing::executor::run(0, false, async {
        let mut matching = Matching::default();
        let added = [vec![0, 1], vec![0], vec![0, 1], vec![]]
            .map(|candidates| matching.add(candidates, &mut BTreeSet::new()));
        assert_eq!(added, [true, true, false, false]);
    });
    assert_eq!(report.failure, None);
}

/// A revision that no request made must delete exactly the keys of one lease.
fn ended_lease(state: &State, changes: &[KeyValue]) -> i64 {
    let revision = changes[0].mod_revision;
    let lease = state.get(&changes[0].key).map_or(0, |kv| kv.lease);
    let keys = state.values().filter(|kv| kv.lease == lease);
    let expected: Vec<_> = keys.map(|kv| tombstone(kv, revision)).collect();
    assert!(
        lease != 0 && expected == changes,
        "linearizability: no request explains revision {revision}"
    );
    lease
}

impl Operation {
    /// Checks the real-time order, and returns the revision that the operation ran against.
    fn base(&self, number: usize, answer: &Answer) -> i64 {
        let base = answer.revision - i64::from(answer.wrote);
        let floor = match self.request {
            Request::Range {
                serializable: true, ..
            } => 1,
            _ => self.floor.max(1),
        };
        assert!(
            base >= floor,
            "linearizability: operation {number} ran at revision {base} after {floor} was seen"
        );
        match self.request {
            Request::Range {
                revision: past @ 1..,
                ..
            } => past,
            _ => base,
        }
    }
}
