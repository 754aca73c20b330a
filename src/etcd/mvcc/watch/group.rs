//! Finds the watches that match a key.

use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A set of keys that is watched.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Keys {
    pub key: Box<[u8]>,
    pub end: RangeEnd,
}

/// Where it ends.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RangeEnd {
    One,
    Before(Box<[u8]>),
    Open,
}

impl Keys {
    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        match &self.end {
            RangeEnd::One => key == &self.key[..],
            RangeEnd::Before(end) => key >= &self.key[..] && key < &end[..],
            RangeEnd::Open => key >= &self.key[..],
        }
    }
}

/// A watch's ID within the hub.
pub(crate) type WatchId = u64;

/// Watches indexed by key or range. Many clients watch the same range, so each is stored once.
#[derive(Debug, Default)]
pub(crate) struct Group {
    keys: HashMap<Box<[u8]>, BTreeSet<WatchId>>,
    ranges: BTreeMap<Keys, BTreeSet<WatchId>>,
}

impl Group {
    pub(crate) fn add(&mut self, keys: &Keys, number: WatchId) {
        let set = match keys.end {
            RangeEnd::One => self.keys.entry(keys.key.clone()).or_default(),
            _ => self.ranges.entry(keys.clone()).or_default(),
        };
        set.insert(number);
    }

    pub(crate) fn remove(&mut self, keys: &Keys, number: WatchId) {
        match keys.end {
            RangeEnd::One => {
                if let Some(set) = self.keys.get_mut(&keys.key) {
                    set.remove(&number);
                    if set.is_empty() {
                        self.keys.remove(&keys.key);
                    }
                }
            }
            _ => {
                if let Some(set) = self.ranges.get_mut(keys) {
                    set.remove(&number);
                    if set.is_empty() {
                        self.ranges.remove(keys);
                    }
                }
            }
        }
    }

    /// Calls `f` for each watch that wants `key`.
    pub(crate) fn each(&self, key: &[u8], mut f: impl FnMut(WatchId)) {
        if let Some(set) = self.keys.get(key) {
            set.iter().copied().for_each(&mut f);
        }
        // Ranges are ordered by where they begin: those after the key don't hold it.
        for (keys, set) in &self.ranges {
            if &keys.key[..] > key {
                break;
            }
            if keys.contains(key) {
                set.iter().copied().for_each(&mut f);
            }
        }
    }
}
