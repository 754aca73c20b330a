//! The registry of watches and their response queues. This module never reads history.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

use wire::etcdserverpb as pb;
use wire::mvccpb::{Event, event::EventType};

use super::WatchEvents;
use super::group::{Group, Keys, RangeEnd, WatchId};
use super::shared::{SharedEvents, Subsets};
use crate::{Error, Result, Wake};

/// Responses that are queued for a stream before its watches lag (etcd's
/// `chanBufLen`).
const QUEUE: usize = 128;

/// A queued response, and whether it needs `prev_kv`.
pub(crate) struct Item {
    pub response: WatchEvents<SharedEvents>,
    pub prev_kv: bool,
}

struct Stream {
    wake: Arc<dyn Wake>,
    queue: VecDeque<Item>,
    /// Watches by the ids that the client knows.
    watches: BTreeMap<i64, WatchId>,
    next_id: i64,
    lagging: usize,
}

/// One watch.
pub(crate) struct Watch {
    stream: u64,
    id: i64,
    keys: Keys,
    /// The oldest revision that it has not seen.
    pub next: i64,
    no_put: bool,
    no_delete: bool,
    prev_kv: bool,
    synced: bool,
}

impl Watch {
    pub(crate) fn wants(&self, key: &[u8]) -> bool {
        self.keys.contains(key)
    }

    /// Whether `revision` may be reported as its progress. A client that came from a member further
    /// ahead would otherwise resume too early, and get events twice.
    fn is_at(&self, revision: i64) -> bool {
        self.synced && self.next <= revision + 1
    }

    fn passes(&self, event: &Event) -> bool {
        match event.r#type() {
            EventType::Put => !self.no_put,
            EventType::Delete => !self.no_delete,
        }
    }
}

/// All streams and their watches.
#[derive(Default)]
pub(crate) struct Hub {
    streams: HashMap<u64, Stream>,
    watches: HashMap<WatchId, Watch>,
    /// Watches that are up to date.
    synced: Group,
    /// Unsynced watches, ordered by the next revision they need.
    lagging: BTreeSet<(i64, WatchId)>,
    last: u64,
}

impl Hub {
    pub(crate) fn open(&mut self, wake: Arc<dyn Wake>) -> u64 {
        self.last += 1;
        let stream = Stream {
            wake,
            queue: VecDeque::new(),
            watches: BTreeMap::new(),
            next_id: 0,
            lagging: 0,
        };
        self.streams.insert(self.last, stream);
        self.last
    }

    /// Streams, watches, and watches that lag.
    pub(crate) fn counts(&self) -> (usize, usize, usize) {
        (self.streams.len(), self.watches.len(), self.lagging.len())
    }

    pub(crate) fn close(&mut self, stream: u64) {
        if let Some(stream) = self.streams.remove(&stream) {
            for number in stream.watches.into_values() {
                self.remove(number);
            }
        }
    }

    pub(crate) fn create(
        &mut self,
        stream: u64,
        request: &pb::WatchCreateRequest,
        revision: i64,
    ) -> Result<i64> {
        let keys = keys(request)?;
        let id = self.pick_id(stream, request.watch_id)?;
        self.last += 1;
        let number = self.last;
        let start = request.start_revision;
        let synced = start > revision || start == 0;
        use pb::watch_create_request::FilterType;
        let filtered = |kind: FilterType| request.filters.contains(&(kind as i32));
        let watch = Watch {
            stream,
            id,
            keys,
            next: if synced {
                start.max(revision + 1)
            } else {
                start
            },
            no_put: filtered(FilterType::Noput),
            no_delete: filtered(FilterType::Nodelete),
            prev_kv: request.prev_kv,
            synced: true,
        };
        self.synced.add(&watch.keys, number);
        self.watches.insert(number, watch);
        if let Some(stream) = self.streams.get_mut(&stream) {
            stream.watches.insert(id, number);
        }
        if !synced {
            self.mark_unsynced(number, start);
        }
        Ok(id)
    }

    fn pick_id(&mut self, stream: u64, wanted: i64) -> Result<i64> {
        let Some(stream) = self.streams.get_mut(&stream) else {
            return Err(Error::WatchRangeEmpty);
        };
        if wanted != 0 {
            return match stream.watches.contains_key(&wanted) {
                true => Err(Error::WatchIdExists),
                false => Ok(wanted),
            };
        }
        while stream.watches.contains_key(&stream.next_id) {
            stream.next_id += 1;
        }
        stream.next_id += 1;
        Ok(stream.next_id - 1)
    }

    pub(crate) fn cancel(&mut self, stream: u64, id: i64) -> bool {
        let Some(stream) = self.streams.get_mut(&stream) else {
            return false;
        };
        let Some(number) = stream.watches.remove(&id) else {
            return false;
        };
        stream.queue.retain(|item| item.response.watch_id != id);
        self.remove(number);
        true
    }

    /// Removes a watch that is already gone from its stream.
    fn remove(&mut self, number: WatchId) {
        let Some(watch) = self.watches.remove(&number) else {
            return;
        };
        if watch.synced {
            self.synced.remove(&watch.keys, number);
            return;
        }
        self.lagging.remove(&(watch.next, number));
        if let Some(stream) = self.streams.get_mut(&watch.stream) {
            stream.lagging -= 1;
        }
    }

    /// Takes up to `max` responses. The flag is true if the stream has unsynced watches.
    pub(crate) fn take(&mut self, stream: u64, max: usize) -> (Vec<Item>, bool) {
        let Some(stream) = self.streams.get_mut(&stream) else {
            return (Vec::new(), false);
        };
        let n = max.min(stream.queue.len());
        if n > 0 && stream.lagging > 0 {
            // The queue has room for unsynced watches again, so wake the consumer.
            stream.wake.wake();
        }
        (stream.queue.drain(..n).collect(), stream.lagging > 0)
    }

    /// Gives the events of one revision to the watches that want them.
    pub(crate) fn notify(&mut self, revision: i64, events: &[Event]) {
        if self.watches.is_empty() {
            return;
        }
        let mut wanted: Vec<(WatchId, usize)> = Vec::new();
        for (at, event) in events.iter().enumerate() {
            let key = event.kv.as_ref().map_or(&[][..], |kv| &kv.key);
            self.synced.each(key, |number| {
                let watch = &self.watches[&number];
                if watch.next <= revision && watch.passes(event) {
                    wanted.push((number, at));
                }
            });
        }
        wanted.sort_unstable();
        let mut subsets = Subsets::new(events);
        for pairs in wanted.chunk_by(|a, b| a.0 == b.0) {
            let (number, events) = (pairs[0].0, subsets.get(pairs.iter().map(|(_, at)| *at)));
            if self.push(number, events, revision, 0) {
                if let Some(watch) = self.watches.get_mut(&number) {
                    watch.next = revision + 1;
                }
            } else {
                self.mark_unsynced(number, revision);
            }
        }
    }

    /// Queues a response; false if the queue is full.
    fn push(&mut self, number: WatchId, events: SharedEvents, revision: i64, compact: i64) -> bool {
        let Some(watch) = self.watches.get(&number) else {
            return true;
        };
        let response = WatchEvents {
            watch_id: watch.id,
            events,
            revision,
            compact_revision: compact,
        };
        let item = Item {
            response,
            prev_kv: watch.prev_kv,
        };
        match self.streams.get_mut(&watch.stream) {
            Some(stream) => stream.push(item),
            None => true,
        }
    }

    /// Marks a watch as unsynced, starting at revision `next`.
    fn mark_unsynced(&mut self, number: WatchId, next: i64) {
        let Some(watch) = self.watches.get_mut(&number) else {
            return;
        };
        watch.next = next;
        if watch.synced {
            watch.synced = false;
            self.synced.remove(&watch.keys, number);
            if let Some(stream) = self.streams.get_mut(&watch.stream) {
                stream.lagging += 1;
                stream.wake.wake();
            }
        }
        self.lagging.insert((next, number));
    }

    /// Marks all watches as unsynced after the state has been replaced.
    pub(crate) fn unsync_all(&mut self, revision: i64) {
        let synced: Vec<(WatchId, i64)> = self
            .watches
            .iter()
            .filter(|(_, watch)| watch.synced)
            // A synced watch has seen `revision`, even if it had no events.
            .map(|(number, watch)| (*number, watch.next.max(revision + 1)))
            .collect();
        for (number, next) in synced {
            self.mark_unsynced(number, next);
        }
    }

    /// Unsynced watches with room in their queue, oldest first: one stream's, or up to `max`
    /// overall.
    pub(crate) fn ready_to_sync(&self, stream: Option<u64>, max: usize) -> Vec<WatchId> {
        self.lagging
            .iter()
            .map(|(_, number)| *number)
            .filter(|number| {
                let watch = &self.watches[number];
                stream.is_none_or(|stream| stream == watch.stream)
                    && self
                        .streams
                        .get(&watch.stream)
                        .is_some_and(Stream::has_room)
            })
            .take(max)
            .collect()
    }

    pub(crate) fn watch(&self, number: WatchId) -> Option<&Watch> {
        self.watches.get(&number)
    }

    /// Sends a watch the compaction response and removes it. Deferred if its queue is full.
    pub(crate) fn send_compacted(&mut self, number: WatchId, compacted: i64) {
        if !self.push(number, SharedEvents::default(), 0, compacted) {
            return;
        }
        if let Some(watch) = self.watches.get(&number)
            && let Some(stream) = self.streams.get_mut(&watch.stream)
        {
            stream.watches.remove(&watch.id);
        }
        self.remove(number);
    }

    /// Sends an unsynced watch its events before `next`. It becomes synced if `next` is past the
    /// store's revision.
    pub(crate) fn feed(
        &mut self,
        number: WatchId,
        history: &mut Subsets<'_>,
        next: i64,
        revision: i64,
    ) {
        // Another thread may have synced the watch since the history was read.
        let Some(watch) = self.watches.get(&number).filter(|watch| !watch.synced) else {
            return;
        };
        let from = watch.next;
        let all = history.all;
        let events = history.get((0..all.len()).filter(|at| {
            let event = &all[*at];
            let Some(kv) = &event.kv else { return false };
            kv.mod_revision >= from && watch.wants(&kv.key) && watch.passes(event)
        }));
        if !events.is_empty() && !self.push(number, events, revision, 0) {
            return;
        }
        self.lagging.remove(&(from, number));
        let next = next.max(from);
        let Some(watch) = self.watches.get_mut(&number) else {
            return;
        };
        watch.next = next;
        if next <= revision {
            self.lagging.insert((next, number));
            return;
        }
        watch.synced = true;
        self.synced.add(&watch.keys, number);
        if let Some(stream) = self.streams.get_mut(&watch.stream) {
            stream.lagging -= 1;
        }
    }

    pub(crate) fn progress(&mut self, stream: u64, id: i64, revision: i64) {
        let number = self.streams.get(&stream).and_then(|s| s.watches.get(&id));
        if let Some(number) = number.copied()
            && self
                .watches
                .get(&number)
                .is_some_and(|watch| watch.is_at(revision))
        {
            self.push(number, SharedEvents::default(), revision, 0);
        }
    }

    pub(crate) fn progress_all(&mut self, stream: u64, revision: i64) -> bool {
        let Some(stream) = self.streams.get_mut(&stream) else {
            return false;
        };
        if !stream
            .watches
            .values()
            .all(|number| self.watches[number].is_at(revision))
        {
            return false;
        }
        if stream.watches.is_empty() {
            return true;
        }
        let response = WatchEvents {
            watch_id: -1,
            events: SharedEvents::default(),
            revision,
            compact_revision: 0,
        };
        stream.push(Item {
            response,
            prev_kv: false,
        })
    }
}

impl Stream {
    fn has_room(&self) -> bool {
        self.queue.len() < QUEUE
    }

    fn push(&mut self, item: Item) -> bool {
        if !self.has_room() {
            return false;
        }
        self.queue.push_back(item);
        self.wake.wake();
        true
    }
}

fn keys(request: &pb::WatchCreateRequest) -> Result<Keys> {
    let key: &[u8] = match &request.key[..] {
        [] => &[0],
        key => key,
    };
    let end = match &request.range_end[..] {
        [] => RangeEnd::One,
        [0] => RangeEnd::Open,
        end if end <= key => return Err(Error::WatchRangeEmpty),
        end => RangeEnd::Before(end.into()),
    };
    Ok(Keys {
        key: key.into(),
        end,
    })
}
