//! Limits the memory that one connection's unread responses can hold.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;

const LIMIT_BYTES: usize = 128 << 20;
/// So many responses are allowed whatever their size.
const MIN_RESPONSES: usize = 64;
/// Smaller responses cost no more than their stream does, and aren't counted.
const SMALL_BYTES: usize = 8 << 10;

/// One connection's budget; clones share it.
#[derive(Clone, Debug)]
pub(super) struct Backlog(Arc<Semaphore>);

impl Default for Backlog {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(LIMIT_BYTES)))
    }
}

impl Backlog {
    /// Makes room for a response until the permit is dropped. The request has been executed by
    /// now, so the error is one on which clients repeat only reads.
    pub(crate) fn reserve(
        &self,
        size_bytes: usize,
    ) -> Result<Option<OwnedSemaphorePermit>, Status> {
        if size_bytes < SMALL_BYTES {
            return Ok(None);
        }
        let cost = size_bytes.min(LIMIT_BYTES / MIN_RESPONSES);
        Arc::clone(&self.0)
            .try_acquire_many_owned(cost as u32)
            .map(Some)
            .map_err(|_| Status::unavailable("etcdserver: too many unread responses"))
    }
}
