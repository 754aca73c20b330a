//! The Pods that need a node: by priority, and then in the order of their arrival.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::cache::PodInfo;

/// What ends a Pod's wait before its timer does.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Wake {
    Never,
    /// A change to nodes or volumes, or a Pod that leaves its node.
    OnChange,
    /// That, or a Pod that gets a node.
    OnPlacement,
}

struct Entry {
    pod: Arc<PodInfo>,
    rank: (Reverse<i64>, u64),
    timer: Option<Instant>,
    errors: u32,
}

/// A Pod stays here until its binding is confirmed. Between `pop` and `wait`, it is in flight.
#[derive(Default)]
pub(crate) struct Queue {
    entries: HashMap<String, Entry>,
    arrivals: u64,
    active: BTreeMap<(Reverse<i64>, u64), String>,
    timers: BTreeSet<(Instant, String)>,
    on_change: BTreeSet<String>,
    on_placement: BTreeSet<String>,
}

impl Queue {
    /// Adds or updates a Pod. A new status is no reason to try again.
    pub(crate) fn put(&mut self, pod: Arc<PodInfo>) {
        let key = pod.key.clone();
        if let Some(entry) = self.entries.get_mut(&key)
            && entry.pod.uid() == pod.uid()
        {
            let old = std::mem::replace(&mut entry.pod, pod);
            if old.json["spec"] == entry.pod.json["spec"] && old.labels() == entry.pod.labels() {
                return;
            }
        } else {
            self.remove(&key);
            self.arrivals += 1;
            let entry = Entry {
                rank: (Reverse(pod.priority), self.arrivals),
                pod,
                timer: None,
                errors: 0,
            };
            self.entries.insert(key.clone(), entry);
        }
        self.activate(key);
    }

    pub(crate) fn remove(&mut self, key: &str) {
        self.unlist(key);
        self.entries.remove(key);
    }

    /// The next Pod to try.
    pub(crate) fn pop(&mut self) -> Option<Arc<PodInfo>> {
        while self.next_timer().is_some_and(|due| due <= Instant::now()) {
            let (_, key) = self.timers.pop_first()?;
            self.activate(key);
        }
        let (_, key) = self.active.pop_first()?;
        self.entries.get(&key).map(|entry| Arc::clone(&entry.pod))
    }

    pub(crate) fn next_timer(&self) -> Option<Instant> {
        self.timers.first().map(|(due, _)| *due)
    }

    /// Makes a Pod wait for at most `delay`.
    pub(crate) fn wait(&mut self, key: &str, delay: Duration, wake: Wake) {
        self.unlist(key);
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        let due = Instant::now() + delay;
        entry.timer = Some(due);
        self.timers.insert((due, key.to_owned()));
        match wake {
            Wake::Never => {}
            Wake::OnChange => _ = self.on_change.insert(key.to_owned()),
            Wake::OnPlacement => _ = self.on_placement.insert(key.to_owned()),
        }
    }

    /// Makes a Pod wait after an error, twice as long as after the previous one.
    pub(crate) fn back_off(&mut self, key: &str, [first, longest]: [Duration; 2]) {
        if let Some(entry) = self.entries.get_mut(key) {
            let delay = first.saturating_mul(1 << entry.errors).min(longest);
            entry.errors = (entry.errors + 1).min(30);
            self.wait(key, delay, Wake::Never);
        }
    }

    pub(crate) fn wake_after_placement(&mut self) {
        while let Some(key) = self.on_placement.pop_first() {
            self.activate(key);
        }
    }

    pub(crate) fn wake_after_change(&mut self) {
        self.wake_after_placement();
        while let Some(key) = self.on_change.pop_first() {
            self.activate(key);
        }
    }

    fn activate(&mut self, key: String) {
        self.unlist(&key);
        if let Some(entry) = self.entries.get(&key) {
            self.active.insert(entry.rank, key);
        }
    }

    fn unlist(&mut self, key: &str) {
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        self.active.remove(&entry.rank);
        if let Some(due) = entry.timer.take() {
            self.timers.remove(&(due, key.to_owned()));
            self.on_change.remove(key);
            self.on_placement.remove(key);
        }
    }
}
