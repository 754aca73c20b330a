//! Events that many watches receive are stored and encoded once.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use prost::encoding::message;
use wire::mvccpb::Event;

/// The number of the field `WatchResponse.events`.
const EVENTS_FIELD: u32 = 11;

/// A list of events that is cheap to clone.
#[derive(Clone, Default)]
pub struct SharedEvents(Arc<(Vec<Event>, OnceLock<Vec<u8>>)>);

impl SharedEvents {
    pub(crate) fn new(events: Vec<Event>) -> Self {
        Self(Arc::new((events, OnceLock::new())))
    }

    /// The encoded field `events` of a `WatchResponse`, which follows all its other fields.
    pub fn encoded(&self) -> &[u8] {
        let (events, encoded) = &*self.0;
        encoded.get_or_init(|| {
            let mut data = Vec::with_capacity(message::encoded_len_repeated(EVENTS_FIELD, events));
            message::encode_repeated(EVENTS_FIELD, events, &mut data);
            data
        })
    }
}

impl Deref for SharedEvents {
    type Target = [Event];

    fn deref(&self) -> &[Event] {
        &self.0.0
    }
}

/// Hands out subsets of some events, and shares a subset that is asked for twice in a row.
pub(crate) struct Subsets<'a> {
    pub all: &'a [Event],
    last_indices: Vec<usize>,
    last: SharedEvents,
}

impl<'a> Subsets<'a> {
    pub(crate) fn new(all: &'a [Event]) -> Self {
        Self {
            all,
            last_indices: Vec::new(),
            last: SharedEvents::default(),
        }
    }

    pub(crate) fn get(&mut self, indices: impl Iterator<Item = usize> + Clone) -> SharedEvents {
        if !indices.clone().eq(self.last_indices.iter().copied()) {
            self.last_indices = indices.collect();
            let events = self.last_indices.iter().map(|at| self.all[*at].clone());
            self.last = SharedEvents::new(events.collect());
        }
        self.last.clone()
    }
}
