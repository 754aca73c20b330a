//! The watch cache: the objects under one etcd prefix and their recent events, fed by a single etcd
//! watch. It serves lists and watches.
//!
//! A cache only moves forward. If etcd is restored to an older revision, the watch waits for a
//! future revision and the cache serves stale data until the process restarts. Kubernetes does the
//! same (etcd client watches resume by revision; `storage/cacher`, 1.37).

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use kube_api::{object, resources::Registry, storage};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{mpsc, watch};
use wire::etcdserverpb as pb;
use wire::mvccpb::KeyValue;

use crate::cached::Cached;
use crate::etcd::{Etcd, EtcdError, progress_request};

/// A change to one object.
#[derive(Clone)]
pub(crate) struct Event {
    /// `None` if the object is new.
    pub before: Option<Cached>,
    /// `None` if it was deleted.
    pub after: Option<Cached>,
    pub revision: i64,
    size_bytes: usize,
}

impl Event {
    /// A Pod's node before and after.
    fn nodes(&self) -> impl Iterator<Item = &str> {
        self.before.iter().chain(&self.after).map(Cached::node)
    }
}

/// The watches of one node's Pods, which other Pods' events neither wake nor expire.
struct NodeWatches {
    changed: watch::Sender<i64>,
    /// The node's events after this revision are all in the history.
    oldest: i64,
}

/// Limits on the recent events that are kept for watches.
const HISTORY_EVENTS: usize = 1024;
const HISTORY_BYTES: usize = 16 << 20;
/// How often a cache without events asks for etcd's revision, to stay ahead of compactions. etcd's
/// own notifications, every 5 s for each cache, would be most of an idle server's traffic.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
struct State {
    objects: BTreeMap<String, Cached>,
    revision: i64,
    /// Events after this revision are all in `history`.
    oldest: i64,
    history: VecDeque<Event>,
    history_bytes: usize,
    by_node: HashMap<String, NodeWatches>,
    ready: bool,
    progress: Option<mpsc::Sender<pb::WatchRequest>>,
}

impl State {
    /// Adds an event to the history, and drops the oldest ones.
    fn record(&mut self, event: Event) {
        for node in event.nodes() {
            if let Some(watches) = self.by_node.get(node) {
                watches.changed.send_replace(event.revision);
            }
        }
        self.history_bytes += event.size_bytes;
        self.history.push_back(event);
        while (self.history.len() > HISTORY_EVENTS || self.history_bytes > HISTORY_BYTES)
            && let Some(gone) = self.history.pop_front()
        {
            self.oldest = gone.revision;
            self.history_bytes -= gone.size_bytes;
            for node in gone.nodes() {
                if let Some(watches) = self.by_node.get_mut(node) {
                    watches.oldest = gone.revision;
                }
            }
        }
    }

    fn subscribe_to_node(&mut self, node: &str) -> watch::Receiver<i64> {
        (self.by_node).retain(|_, watches| !watches.changed.is_closed());
        let watches = self.by_node.entry(node.to_owned());
        let watches = watches.or_insert_with(|| NodeWatches {
            changed: watch::Sender::new(0),
            oldest: self.oldest,
        });
        watches.changed.subscribe()
    }

    fn events_after(&self, since: i64, node: Option<&str>) -> Result<(Vec<Event>, i64), i64> {
        let watches = node.and_then(|node| self.by_node.get(node));
        if since < watches.map_or(self.oldest, |watches| watches.oldest) {
            return Err(self.oldest);
        }
        let first = (self.history).partition_point(|event| event.revision <= since);
        let is_wanted = |event: &&Event| node.is_none_or(|node| event.nodes().any(|on| on == node));
        let events = self.history.range(first..).filter(is_wanted);
        Ok((events.cloned().collect(), self.revision))
    }
}

/// The cache for one prefix. It starts on first use.
pub(crate) struct Cache {
    prefix: String,
    packed_kind: Option<&'static str>,
    etcd: Etcd,
    /// The task that feeds it; `None` if it was stopped before it started.
    feeder: OnceLock<Option<tokio::task::AbortHandle>>,
    state: Mutex<State>,
    reached: watch::Sender<i64>,
}

/// A list at a revision.
pub(crate) struct Listing<T> {
    /// Objects in key order.
    pub items: Vec<T>,
    /// The list's revision.
    pub revision: i64,
}

/// The object of a key, with its revision written into it; `None` if someone put a value there by
/// hand that is neither protobuf nor JSON, or has a number too large for its field.
pub(crate) fn decode(kv: &KeyValue) -> Option<Value> {
    let mut value = storage::decode(&kv.value)?;
    if !storage::is_protobuf(&kv.value) && has_large_number(&value) && !numbers_fit_schema(&value) {
        return None;
    }
    object::set(
        &mut value,
        "metadata.resourceVersion",
        Value::from(kv.mod_revision.to_string()),
    );
    Some(value)
}

/// Whether any number needs more than 32 bits. Few objects have one, so only those are checked.
fn has_large_number(value: &Value) -> bool {
    match value {
        Value::Number(number) => number.as_i64().is_none_or(|n| i32::try_from(n).is_err()),
        Value::Array(items) => items.iter().any(has_large_number),
        Value::Object(fields) => fields.values().any(has_large_number),
        _ => false,
    }
}

/// Clients rely on the ranges of a built-in kind's fields.
fn numbers_fit_schema(value: &Value) -> bool {
    let mut kinds = Registry::builtin().iter();
    let kind =
        kinds.find(|one| value["kind"] == *one.kind && value["apiVersion"] == one.api_version());
    match kind {
        Some(kind) => kind.decode(&mut value.clone()).is_ok(),
        None => value["kind"].is_string() && value["apiVersion"].is_string(),
    }
}

impl Cache {
    /// A cache of the keys that begin with `prefix` (with its trailing slash). Objects of
    /// `packed_kind` are kept as text.
    pub(crate) fn new(prefix: String, packed_kind: Option<&'static str>, etcd: Etcd) -> Arc<Cache> {
        Arc::new(Cache {
            prefix,
            packed_kind,
            etcd,
            feeder: OnceLock::new(),
            state: Mutex::default(),
            reached: watch::channel(0).0,
        })
    }

    /// Starts the feeding task once.
    pub(crate) fn start(self: &Arc<Self>) {
        self.feeder
            .get_or_init(|| Some(tokio::spawn(Arc::clone(self).run()).abort_handle()));
    }

    pub(crate) fn is_started(&self) -> bool {
        self.feeder.get().is_some()
    }

    /// Ends the feeding task and its etcd watch for good.
    pub(crate) fn stop(&self) {
        if let Some(feeder) = self.feeder.get_or_init(|| None) {
            feeder.abort();
        }
    }

    /// The revision the cache has reached; 0 before its first list.
    pub(crate) fn revision(&self) -> i64 {
        self.state.lock().revision
    }

    async fn run(self: Arc<Self>) {
        let mut pause = Duration::from_millis(20);
        loop {
            let ready = self.state.lock().ready;
            if !ready && let Err(error) = self.relist().await {
                component::log::warning(
                    "cacher.go",
                    &format!(
                        "cacher ({}): unexpected ListAndWatch error: {error}; reinitializing...",
                        self.prefix
                            .trim_start_matches("/registry/")
                            .trim_end_matches('/')
                    ),
                );
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(Duration::from_secs(1));
                continue;
            }
            match self.follow_watch().await {
                // The stream ended or broke: go on from where we are.
                Ok(()) => pause = Duration::from_millis(20),
                Err(EtcdError::Compacted) => {
                    self.state.lock().ready = false;
                    continue;
                }
                Err(_) => {}
            }
            self.state.lock().progress = None;
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(Duration::from_millis(500));
        }
    }

    /// Relists all objects. Open watches expire, because the events in between are unknown.
    async fn relist(&self) -> Result<(), EtcdError> {
        let mut objects = BTreeMap::new();
        let mut start = String::new();
        let mut revision = 0;
        loop {
            let page = self.etcd.list(&self.prefix, &start, 500, revision).await?;
            if revision == 0 {
                revision = page.revision;
            }
            for kv in &page.items {
                let key = String::from_utf8_lossy(&kv.key).into_owned();
                start = format!("{key}\0");
                if let Some(value) = decode(kv) {
                    objects.insert(key, Cached::new(value, self.packed_kind));
                }
            }
            if !page.more {
                break;
            }
        }
        let mut state = self.state.lock();
        state.objects = objects;
        state.revision = revision;
        state.oldest = revision;
        state.history.clear();
        state.history_bytes = 0;
        for watches in state.by_node.values_mut() {
            watches.oldest = revision;
            watches.changed.send_replace(revision);
        }
        state.ready = true;
        self.reached.send_replace(revision);
        Ok(())
    }

    async fn follow_watch(&self) -> Result<(), EtcdError> {
        let from = self.state.lock().revision + 1;
        let (sender, mut stream) = self.etcd.watch(&self.prefix, from).await?;
        self.state.lock().progress = Some(sender.clone());
        loop {
            let response = match tokio::time::timeout(PROGRESS_INTERVAL, stream.message()).await {
                Ok(Ok(Some(response))) => response,
                Ok(_) => return Ok(()),
                Err(_) => {
                    let _ = sender.try_send(progress_request());
                    continue;
                }
            };
            if response.compact_revision > 0 {
                return Err(EtcdError::Compacted);
            }
            if response.canceled {
                return Ok(());
            }
            if response.created {
                continue;
            }
            let revision = response.header.as_ref().map_or(0, |h| h.revision);
            self.apply(&response.events, revision);
        }
    }

    fn apply(&self, events: &[wire::mvccpb::Event], revision: i64) {
        let mut state = self.state.lock();
        let mut reached = state.revision;
        for event in events {
            let Some(kv) = &event.kv else { continue };
            reached = reached.max(kv.mod_revision);
            let key = String::from_utf8_lossy(&kv.key).into_owned();
            let deleted = event.r#type == wire::mvccpb::event::EventType::Delete as i32;
            let (before, after) = if deleted {
                (state.objects.remove(&key), None)
            } else {
                // Values that can't be decrypted or decoded are skipped.
                let opened = self.etcd.decrypt(kv.clone()).ok();
                let Some(value) = opened.as_ref().and_then(decode) else {
                    continue;
                };
                let value = Cached::new(value, self.packed_kind);
                (state.objects.insert(key, value.clone()), Some(value))
            };
            state.record(Event {
                before,
                after,
                revision: kv.mod_revision,
                size_bytes: kv.value.len(),
            });
        }
        if events.is_empty() {
            reached = reached.max(revision);
        }
        state.revision = reached;
        self.reached.send_replace(reached);
    }

    /// Waits until the cache has reached `revision` (at least to its first list). False if that did
    /// not happen within `max_wait`.
    pub(crate) async fn wait(self: &Arc<Self>, revision: i64, max_wait: Duration) -> bool {
        self.start();
        let deadline = Instant::now() + max_wait;
        let mut reached = self.reached.subscribe();
        loop {
            let progress = {
                let state = self.state.lock();
                if state.ready && state.revision >= revision {
                    return true;
                }
                if state.ready {
                    state.progress.clone()
                } else {
                    None
                }
            };
            if let Some(progress) = progress {
                let _ = progress.try_send(progress_request());
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return false;
            }
            // A progress request may be lost with its stream, so ask again soon.
            let nap = left.min(Duration::from_millis(100));
            let _ = tokio::time::timeout(nap, reached.changed()).await;
        }
    }

    /// The objects whose keys begin with `prefix`.
    pub(crate) fn list(&self, prefix: &str) -> Listing<Arc<Value>> {
        let Listing { items, revision } = self.list_cached(prefix);
        let items = items.into_iter().map(|item| item.value()).collect();
        Listing { items, revision }
    }

    /// Like [`Cache::list`], without parsing them.
    pub(crate) fn list_cached(&self, prefix: &str) -> Listing<Cached> {
        let state = self.state.lock();
        let items = state
            .objects
            .range(prefix.to_string()..)
            .take_while(|(key, _)| key.starts_with(prefix))
            .map(|(_, value)| value.clone())
            .collect();
        Listing {
            items,
            revision: state.revision,
        }
    }

    /// One object by key.
    pub(crate) fn get(&self, key: &str) -> Option<Arc<Value>> {
        let found = self.state.lock().objects.get(key).cloned();
        found.as_ref().map(Cached::value)
    }

    /// Signals each time the cache makes progress.
    pub(crate) fn subscribe(&self) -> watch::Receiver<i64> {
        self.reached.subscribe()
    }

    /// Signals each time a Pod on this node changes.
    pub(crate) fn subscribe_to_node(&self, node: &str) -> watch::Receiver<i64> {
        self.state.lock().subscribe_to_node(node)
    }

    /// The events after `since`, and the revision up to which they are complete; with a `node`,
    /// only those of its Pods. An error carries the oldest revision that can still be asked for.
    pub(crate) fn events_after(
        &self,
        since: i64,
        node: Option<&str>,
    ) -> Result<(Vec<Event>, i64), i64> {
        self.state.lock().events_after(since, node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add_pods(state: &mut State, node: &str, count: usize) {
        for _ in 0..count {
            state.revision += 1;
            let pod = serde_json::json!({"spec": {"nodeName": node}});
            state.record(Event {
                before: None,
                after: Some(Cached::new(pod, None)),
                revision: state.revision,
                size_bytes: 1,
            });
        }
    }

    #[test]
    fn only_its_own_events_wake_or_expire_the_watch_of_a_node() {
        let mut state = State::default();
        let count = |state: &State, node| state.events_after(0, node).map(|found| found.0.len());
        let signal = state.subscribe_to_node("a");
        add_pods(&mut state, "b", HISTORY_EVENTS + 1);
        assert!(!signal.has_changed().unwrap());
        assert_eq!(count(&state, None), Err(1));
        let _late = state.subscribe_to_node("b");
        assert_eq!(count(&state, Some("b")), Err(1));

        add_pods(&mut state, "a", 1);
        assert!(signal.has_changed().unwrap());
        assert_eq!(count(&state, Some("a")), Ok(1));
        add_pods(&mut state, "b", HISTORY_EVENTS);
        assert!(count(&state, Some("a")).is_err());
    }
}
