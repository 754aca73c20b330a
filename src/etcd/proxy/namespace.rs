//! `--namespace`: adds a prefix to the keys of requests, and removes it from responses.

use bytes::Bytes;
use wire::{
    etcdserverpb::{TxnRequest, TxnResponse, request_op::Request, response_op::Response},
    mvccpb::KeyValue,
    request::prefix_end,
};

/// The prefix; an empty one changes nothing.
pub(crate) struct Namespace(pub Bytes);

impl Namespace {
    pub(crate) fn enter(&self, key: &mut Bytes) {
        *key = [&self.0[..], key].concat().into();
    }

    /// An unbounded range ends with the namespace.
    pub(crate) fn enter_range(&self, key: &mut Bytes, end: &mut Bytes) {
        self.enter(key);
        match end[..] {
            [] => {}
            [0] => *end = prefix_end(&self.0).into(),
            _ => self.enter(end),
        }
    }

    /// Also collects the ranges that the transaction compares or may write.
    pub(crate) fn enter_txn(&self, txn: &mut TxnRequest, touched: &mut Vec<(Bytes, Bytes)>) {
        for compare in &mut txn.compare {
            self.enter_range(&mut compare.key, &mut compare.range_end);
            touched.push((compare.key.clone(), compare.range_end.clone()));
        }
        for operation in txn.success.iter_mut().chain(&mut txn.failure) {
            match &mut operation.request {
                Some(Request::RequestRange(range)) => {
                    self.enter_range(&mut range.key, &mut range.range_end)
                }
                Some(Request::RequestPut(put)) => {
                    self.enter(&mut put.key);
                    touched.push((put.key.clone(), Bytes::new()));
                }
                Some(Request::RequestDeleteRange(delete)) => {
                    self.enter_range(&mut delete.key, &mut delete.range_end);
                    touched.push((delete.key.clone(), delete.range_end.clone()));
                }
                Some(Request::RequestTxn(txn)) => self.enter_txn(txn, touched),
                None => {}
            }
        }
    }

    /// Removes the prefix; false if the key is outside the namespace.
    pub(crate) fn leave_key(&self, key: &mut Bytes) -> bool {
        let inside = key.starts_with(&self.0);
        if inside {
            *key = key.slice(self.0.len()..);
        }
        inside
    }

    pub(crate) fn leave(&self, pairs: &mut [KeyValue]) {
        for pair in pairs {
            self.leave_key(&mut pair.key);
        }
    }

    pub(crate) fn leave_txn(&self, txn: &mut TxnResponse) {
        for operation in &mut txn.responses {
            match &mut operation.response {
                Some(Response::ResponseRange(range)) => self.leave(&mut range.kvs),
                Some(Response::ResponsePut(put)) => self.leave(put.prev_kv.as_mut_slice()),
                Some(Response::ResponseDeleteRange(delete)) => self.leave(&mut delete.prev_kvs),
                Some(Response::ResponseTxn(txn)) => self.leave_txn(txn),
                None => {}
            }
        }
    }
}
