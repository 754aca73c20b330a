//! The in-memory key index (`mvcc/index.go`), which maps keys to their revisions.

use std::collections::BTreeMap;
use std::ops::Bound;

use crate::key_index::{KeyIndex, KeyRevision};
use crate::revision::Rev;
use crate::revision_set::RevisionSet;

/// A key or range of keys in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span<'a> {
    pub key: &'a [u8],
    pub end: End<'a>,
}

/// Where a [`Span`] ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End<'a> {
    /// A single key.
    One,
    /// Before this key.
    Before(&'a [u8]),
    /// Unbounded.
    Open,
}

impl<'a> Span<'a> {
    /// Interprets a request's `key` and `range_end`. An empty end means a single key, and `\0`
    /// means unbounded.
    pub(crate) fn new(key: &'a [u8], range_end: &'a [u8]) -> Span<'a> {
        let end = match range_end {
            [] => End::One,
            [0] => End::Open,
            end => End::Before(end),
        };
        Span { key, end }
    }

    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        match self.end {
            End::One => key == self.key,
            End::Before(end) => key >= self.key && key < end,
            End::Open => key >= self.key,
        }
    }
}

/// The index.
#[derive(Debug, Default)]
pub(crate) struct Index {
    keys: BTreeMap<Box<[u8]>, KeyIndex>,
    live: usize,
}

impl Index {
    /// Records a put and returns the key's new state.
    pub(crate) fn put(&mut self, key: &[u8], rev: Rev) -> KeyRevision {
        // Copying the key is cheaper than searching a large tree twice.
        let history = self.keys.entry(key.into()).or_default();
        self.live += usize::from(!history.is_live());
        history.put(rev)
    }

    /// How many keys exist at the newest revision.
    pub(crate) fn len(&self) -> usize {
        self.live
    }

    /// False if the key does not exist.
    pub(crate) fn tombstone(&mut self, key: &[u8], rev: Rev) -> bool {
        let existed = self.keys.get_mut(key).is_some_and(|k| k.tombstone(rev));
        self.live -= usize::from(existed);
        existed
    }

    /// Loads a stored put. Must be called in revision order.
    pub(crate) fn restore_put(&mut self, key: &[u8], created: i64, rev: Rev, version: i64) {
        let history = self.keys.entry(key.into()).or_default();
        self.live += usize::from(!history.is_live());
        if history.is_empty() {
            *history = KeyIndex::restored(created, rev, version);
        } else {
            history.put(rev);
        }
    }

    pub(crate) fn get(&self, key: &[u8], at: i64) -> Option<KeyRevision> {
        self.keys.get(key)?.get(at)
    }

    /// Calls `f` for each key of the span that exists at `at`, in order, until it returns false.
    pub(crate) fn visit(
        &self,
        span: Span<'_>,
        at: i64,
        mut f: impl FnMut(&[u8], KeyRevision) -> bool,
    ) {
        let upper = match span.end {
            End::One => {
                if let Some(seen) = self.get(span.key, at) {
                    f(span.key, seen);
                }
                return;
            }
            // An inverted range is empty (and would make BTreeMap panic).
            End::Before(end) if end <= span.key => return,
            End::Before(end) => Bound::Excluded(end),
            End::Open => Bound::Unbounded,
        };
        for (key, history) in self
            .keys
            .range::<[u8], _>((Bound::Included(span.key), upper))
        {
            if let Some(seen) = history.get(at)
                && !f(key, seen)
            {
                return;
            }
        }
    }

    /// Returns up to `limit` (0 for all) of the span's revisions as of `at`, and the total key
    /// count.
    pub(crate) fn revisions(&self, span: Span<'_>, at: i64, limit: usize) -> (Vec<Rev>, i64) {
        let mut revs = Vec::new();
        let mut total = 0;
        self.visit(span, at, |_, seen| {
            if limit == 0 || revs.len() < limit {
                revs.push(seen.modified);
            }
            total += 1;
            true
        });
        (revs, total)
    }

    pub(crate) fn count(&self, span: Span<'_>, at: i64) -> i64 {
        let mut total = 0;
        self.visit(span, at, |_, _| {
            total += 1;
            true
        });
        total
    }

    /// Compacts up to `limit` keys starting at `from`. Returns the key to resume at.
    pub(crate) fn compact_part(
        &mut self,
        at: i64,
        from: &[u8],
        limit: usize,
        keep: &mut RevisionSet,
    ) -> Option<Box<[u8]>> {
        let mut gone: Vec<Box<[u8]>> = Vec::new();
        let mut next = None;
        let range = self
            .keys
            .range_mut::<[u8], _>((Bound::Included(from), Bound::Unbounded));
        for (n, (key, history)) in range.enumerate() {
            if n == limit {
                next = Some(key.clone());
                break;
            }
            history.compact(at, keep);
            if history.is_empty() {
                gone.push(key.clone());
            }
        }
        for key in gone {
            self.keys.remove(&key);
        }
        next
    }

    /// The revisions up to `at` that a reader at `at` or later can see.
    pub(crate) fn keep(&self, at: i64) -> RevisionSet {
        let mut keep = RevisionSet::default();
        for history in self.keys.values() {
            history.keep(at, &mut keep);
        }
        keep
    }
}
