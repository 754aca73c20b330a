//! Operation counters that match etcd 3.5.16's (`mvcc/metrics_txn.go`, `etcdserver/apply.go`).
//! Every read counts as a range, including those for compares and previous values. A store
//! transaction with several operations also counts as a txn. One request may use two store
//! transactions, because the reads that precede its writes run separately.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Operation counts for one transaction, or for a store since it was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Operations {
    /// Reads of a key or range.
    pub ranges: u64,
    /// Keys written.
    pub puts: u64,
    /// Total size of the keys and values written.
    pub put_bytes: u64,
    /// Delete operations, whether or not they matched a key.
    pub deletes: u64,
    /// Transactions with more than one operation.
    pub txns: u64,
}

impl Operations {
    pub(crate) fn put(&mut self, key: &[u8], value: &[u8]) {
        self.puts += 1;
        self.put_bytes += (key.len() + value.len()) as u64;
    }
}

/// The running totals.
#[derive(Default)]
pub(crate) struct OperationCounters {
    ranges: AtomicU64,
    puts: AtomicU64,
    put_bytes: AtomicU64,
    deletes: AtomicU64,
    txns: AtomicU64,
}

impl OperationCounters {
    /// Adds what one transaction has done.
    pub(crate) fn end(&self, done: Operations) {
        let all = done.ranges + done.puts + done.deletes;
        self.ranges.fetch_add(done.ranges, Relaxed);
        self.puts.fetch_add(done.puts, Relaxed);
        self.put_bytes.fetch_add(done.put_bytes, Relaxed);
        self.deletes.fetch_add(done.deletes, Relaxed);
        self.txns.fetch_add(u64::from(all > 1), Relaxed);
    }

    /// Adds a range on its own.
    pub(crate) fn range(&self) {
        self.ranges.fetch_add(1, Relaxed);
    }

    pub(crate) fn sums(&self) -> Operations {
        Operations {
            ranges: self.ranges.load(Relaxed),
            puts: self.puts.load(Relaxed),
            put_bytes: self.put_bytes.load(Relaxed),
            deletes: self.deletes.load(Relaxed),
            txns: self.txns.load(Relaxed),
        }
    }
}
