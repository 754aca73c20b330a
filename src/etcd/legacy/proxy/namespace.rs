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
    pub(crate) fn add_prefix(&self, key: &mut Bytes) {
        *key = [&self.0[..], key].concat().into();
    }

    /// An unbounded range ends with the namespace.
    pub(crate) fn prefix_range(&self, key: &mut Bytes, end: &mut Bytes) {
        self.add_prefix(key);
        match end[..] {
            [] => {}
            [0] => *end = prefix_end(&self.0).into(),
            _ => self.add_prefix(end),
        }
    }

    /// Also collects the ranges that the transaction compares or may write.
    pub(crate) fn prefix_txn(&self, txn: &mut TxnRequest, touched: &mut Vec<(Bytes, Bytes)>) {
        for compare in &mut txn.compare {
            self.prefix_range(&mut compare.key, &mut compare.range_end);
            touched.push((compare.key.clone(), compare.range_end.clone()));
        }
        for operation in txn.success.iter_mut().chain(&mut txn.failure) {
            match &mut operation.request {
                Some(Request::RequestRange(range)) => {
                    self.prefix_range(&mut range.key, &mut range.range_end)
                }
                Some(Request::RequestPut(put)) => {
                    self.add_prefix(&mut put.key);
                    touched.push((put.key.clone(), Bytes::new()));
                }
                Some(Request::RequestDeleteRange(delete)) => {
                    self.prefix_range(&mut delete.key, &mut delete.range_end);
                    touched.push((delete.key.clone(), delete.range_end.clone()));
                }
                Some(Request::RequestTxn(txn)) => self.prefix_txn(txn, touched),
                None => {}
            }
        }
    }

    /// Removes the prefix; false if the key is outside the namespace.
    pub(crate) fn strip_prefix(&self, key: &mut Bytes) -> bool {
        let inside = key.starts_with(&self.0);
        if inside {
            *key = key.slice(self.0.len()..);
        }
        inside
    }

    pub(crate) fn strip_pairs(&self, pairs: &mut [KeyValue]) {
        for pair in pairs {
            self.strip_prefix(&mut pair.key);
        }
    }

    pub(crate) fn strip_txn(&self, txn: &mut TxnResponse) {
        for operation in &mut txn.responses {
            match &mut operation.response {
                Some(Response::ResponseRange(range)) => self.strip_pairs(&mut range.kvs),
                Some(Response::ResponsePut(put)) => self.strip_pairs(put.prev_kv.as_mut_slice()),
                Some(Response::ResponseDeleteRange(delete)) => {
                    self.strip_pairs(&mut delete.prev_kvs)
                }
                Some(Response::ResponseTxn(txn)) => self.strip_txn(txn),
                None => {}
            }
        }
    }
}
