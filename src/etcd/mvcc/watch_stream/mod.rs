//! A client's stream of watches, which reads from the store and the watch hub.

mod sync;

use std::sync::Arc;

use wire::{etcdserverpb as pb, mvccpb};

use crate::{Result, SharedEvents, Store, Wake, WatchEvents};
use sync::sync_step;

impl Store {
    /// Creates a watch stream. `wake` is called when it has responses ready.
    pub fn watch_stream(self: &Arc<Self>, wake: Arc<dyn Wake>) -> WatchStream {
        let id = self.hub.lock().open(wake);
        WatchStream {
            store: self.clone(),
            id,
        }
    }

    /// Sends a bounded amount of history to unsynced watches. Call it every 100 ms, and again
    /// immediately while it returns true.
    pub fn watch_sync_step(&self) -> Result<bool> {
        sync_step(self, None)
    }
}

/// The watches of one client stream. Dropping it cancels them all.
pub struct WatchStream {
    store: Arc<Store>,
    id: u64,
}

impl WatchStream {
    /// Starts a watch. Returns its id and, for the response header, the store's revision. Key and
    /// range end are as the client sent them (an empty key means `\0`, range end `\0` no end; id 0
    /// picks one). `fragment` and `progress_notify` are handled by the server.
    pub fn create(&self, request: &pb::WatchCreateRequest) -> Result<(i64, i64)> {
        let state = self.store.state.read();
        let id = self
            .store
            .hub
            .lock()
            .create(self.id, request, state.revision)?;
        Ok((id, state.revision))
    }

    /// Cancels a watch, which then gets no more responses. Returns false if the ID is unknown.
    pub fn cancel(&self, watch_id: i64) -> bool {
        self.store.hub.lock().cancel(self.id, watch_id)
    }

    /// Takes up to `max` responses. If there are none, [`Wake::wake`] is called when some arrive.
    /// `prev_kv` is filled in if the watch requested it and it hasn't been compacted.
    pub fn take(&self, max: usize) -> Result<Vec<WatchEvents>> {
        let owned = |shared: WatchEvents<SharedEvents>| WatchEvents {
            watch_id: shared.watch_id,
            events: shared.events.to_vec(),
            revision: shared.revision,
            compact_revision: shared.compact_revision,
        };
        Ok(self.take_shared(max)?.into_iter().map(owned).collect())
    }

    /// Like [`WatchStream::take`], but shares the events with the other watches that receive them.
    pub fn take_shared(&self, max: usize) -> Result<Vec<WatchEvents<SharedEvents>>> {
        let (mut taken, lags) = self.store.hub.lock().take(self.id, max);
        if taken.is_empty() && lags {
            sync_step(&self.store, Some(self.id))?;
            (taken, _) = self.store.hub.lock().take(self.id, max);
        }
        let mut ready = Vec::with_capacity(taken.len());
        for item in taken {
            let mut response = item.response;
            if item.prev_kv {
                let mut events = response.events.to_vec();
                self.add_previous(&mut events)?;
                response.events = SharedEvents::new(events);
            }
            ready.push(response);
        }
        Ok(ready)
    }

    fn add_previous(&self, events: &mut [mvccpb::Event]) -> Result<()> {
        for event in events {
            let Some(kv) = &event.kv else { continue };
            if event.r#type() == mvccpb::event::EventType::Put
                && kv.create_revision == kv.mod_revision
            {
                continue;
            }
            let before = kv.mod_revision - 1;
            self.store.counters.range();
            let state = self.store.state.read();
            if before >= state.compacted {
                event.prev_kv = state.get(&kv.key, before)?;
            }
        }
        Ok(())
    }

    /// Queues a progress notification for one watch, if it is synced.
    pub fn progress(&self, watch_id: i64) {
        let state = self.store.state.read();
        let mut hub = self.store.hub.lock();
        hub.progress(self.id, watch_id, state.revision);
    }

    /// Queues a progress response for the whole stream (ID -1). Returns false if any watch is
    /// unsynced; the caller should then retry later.
    pub fn progress_all(&self) -> bool {
        let state = self.store.state.read();
        self.store.hub.lock().progress_all(self.id, state.revision)
    }
}

impl Drop for WatchStream {
    fn drop(&mut self) {
        self.store.hub.lock().close(self.id);
    }
}
