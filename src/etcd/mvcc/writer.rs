//! A write transaction on the keyspace (`mvcc/kvstore_txn.go`): all its changes
//! have one main revision.

use bytes::Bytes;
use prost::Message;
use wire::mvccpb::{Event, KeyValue, event::EventType};

use crate::counters::Operations;
use crate::index::Span;
use crate::lease::Lessor;
use crate::revision::Rev;
use crate::state::State;
use crate::{Error, Result};

/// An open write transaction.
pub(crate) struct Writer<'a> {
    pub state: &'a mut State,
    pub lessor: &'a mut Lessor,
    begin: i64,
    changes: Vec<Event>,
    pub done: Operations,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(state: &'a mut State, lessor: &'a mut Lessor) -> Writer<'a> {
        Writer {
            begin: state.revision,
            state,
            lessor,
            changes: Vec::new(),
            done: Operations::default(),
        }
    }

    /// The revision that reads in this transaction see.
    pub(crate) fn current(&self) -> i64 {
        self.begin + i64::from(!self.changes.is_empty())
    }

    fn next(&self) -> Rev {
        Rev::new(self.begin + 1, self.changes.len() as i64)
    }

    /// Sets a key and returns the transaction's revision.
    pub(crate) fn put(&mut self, key: &Bytes, value: Bytes, lease: i64) -> Result<i64> {
        self.done.put(key, &value);
        let rev = self.next();
        let seen = self.state.index.put(key, rev);
        let kv = KeyValue {
            key: key.clone(),
            create_revision: seen.created.main,
            mod_revision: rev.main,
            version: seen.version,
            value,
            lease,
        };
        let stored = Bytes::from(kv.encode_to_vec());
        self.state.view.gathering.push(rev, false, stored);
        self.changes.push(event(EventType::Put, kv));
        if !self.lessor.attach(key, lease) {
            return Err(Error::LeaseNotFound);
        }
        Ok(rev.main)
    }

    /// Deletes the keys in a span and returns their number.
    pub(crate) fn delete(&mut self, span: Span<'_>) -> i64 {
        self.done.deletes += 1;
        let mut keys: Vec<Bytes> = Vec::new();
        let current = self.current();
        self.state.index.visit(span, current, |key, _| {
            keys.push(Bytes::copy_from_slice(key));
            true
        });
        for key in &keys {
            let rev = self.next();
            let mut kv = KeyValue {
                key: key.clone(),
                ..Default::default()
            };
            let stored = Bytes::from(kv.encode_to_vec());
            self.state.record_tombstone(key, rev, stored);
            kv.mod_revision = rev.main;
            self.changes.push(event(EventType::Delete, kv));
            self.lessor.attach(key, 0);
        }
        keys.len() as i64
    }

    /// Makes the changes visible, and returns their revision and events.
    pub(crate) fn finish(self) -> (i64, Vec<Event>) {
        let revision = self.current();
        self.state.revision = revision;
        (revision, self.changes)
    }
}

fn event(kind: EventType, kv: KeyValue) -> Event {
    Event {
        r#type: kind.into(),
        kv: Some(kv),
        prev_kv: None,
    }
}
