//! Catches unsynced watches up from history.

use wire::mvccpb::{Event, event::EventType};

use crate::state::State;
use crate::view::decode;
use crate::watch::Subsets;
use crate::{Result, Store};

/// Maximum number of watches per step (etcd's `maxWatchersPerSync`).
const WATCHES: usize = 512;
/// Revisions that are read at once (etcd's `watchBatchMaxRevs`).
const REVISIONS: i64 = 1000;
/// Maximum bytes of keys and values per step. The last revision may exceed it.
const BYTES: usize = 1 << 20;

/// Syncs the watches of one stream, or all. Returns true if more work is ready.
///
/// The state's lock is held throughout, so that nothing happens between reading the history and
/// declaring a watch synced. The step limits keep this short.
pub(super) fn sync_step(store: &Store, stream: Option<u64>) -> Result<bool> {
    let state = store.state.read();
    let hungry = {
        let mut hub = store.hub.lock();
        for number in hub.ready_to_sync(stream, WATCHES) {
            if hub.watch(number).is_some_and(|w| w.next < state.compacted) {
                hub.send_compacted(number, state.compacted);
            }
        }
        let mut hungry = hub.ready_to_sync(stream, WATCHES);
        hungry.retain(|number| {
            hub.watch(*number)
                .is_some_and(|w| w.next >= state.compacted)
        });
        hungry
    };
    let from = {
        let hub = store.hub.lock();
        let nexts = hungry.iter().filter_map(|n| hub.watch(*n)).map(|w| w.next);
        match nexts.min() {
            None => return Ok(false),
            Some(from) => from,
        }
    };
    let (events, next) = history(&state, from)?;
    let mut events = Subsets::new(&events);
    let mut hub = store.hub.lock();
    for number in hungry {
        if hub.watch(number).is_some_and(|watch| watch.next < next) || next > state.revision {
            hub.feed(number, &mut events, next, state.revision);
        }
    }
    Ok(!hub.ready_to_sync(stream, 1).is_empty())
}

/// Returns the events of whole revisions starting at `from`, and the revision to resume at.
fn history(state: &State, from: i64) -> Result<(Vec<Event>, i64)> {
    let mut events: Vec<Event> = Vec::new();
    let mut bytes = 0;
    let mut next = state.revision + 1;
    state.view.each_from(from, |rev, tombstone, value| {
        let newest = events.last().and_then(|e| e.kv.as_ref());
        let starts = newest.is_none_or(|kv| kv.mod_revision != rev.main);
        if starts && (rev.main >= from + REVISIONS || bytes >= BYTES) && !events.is_empty() {
            next = rev.main;
            return Ok(false);
        }
        bytes += value.len();
        let mut kv = decode(value.clone())?;
        kv.mod_revision = rev.main;
        let kind = match tombstone {
            true => EventType::Delete,
            false => EventType::Put,
        };
        events.push(Event {
            r#type: kind.into(),
            kv: Some(kv),
            prev_kv: None,
        });
        Ok(true)
    })?;
    Ok((events, next))
}
