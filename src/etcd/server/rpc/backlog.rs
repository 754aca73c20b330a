//! Limits the memory that one connection's unread responses can hold.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;

use super::framing::{Chunk, Reply, Responses};
use crate::server::EtcdError;

const LIMIT_BYTES: usize = 128 << 20;
/// So many responses are allowed whatever their size.
const MIN_RESPONSES: usize = 64;
/// Smaller responses cost no more than their stream does, and aren't counted.
const SMALL_BYTES: usize = 8 << 10;
const MAX_SNAPSHOTS: usize = 32;

/// Room for responses, in bytes.
#[derive(Clone)]
pub(super) struct Budget(Arc<Semaphore>);

impl Budget {
    fn new() -> Self {
        Self(Arc::new(Semaphore::new(LIMIT_BYTES)))
    }

    /// Reserves room for a response that has none yet. If it doesn't fit, returns its cost.
    pub(super) fn charge(&self, mut chunk: Chunk) -> Result<Chunk, u32> {
        if chunk.reservation.is_none() && chunk.size_bytes() >= SMALL_BYTES {
            let cost = chunk.size_bytes().min(LIMIT_BYTES / MIN_RESPONSES) as u32;
            let permit = self.0.clone().try_acquire_many_owned(cost);
            chunk.reservation = Some(permit.map_err(|_| cost)?);
        }
        Ok(chunk)
    }

    pub(super) async fn wait(&self, cost: u32) -> Option<OwnedSemaphorePermit> {
        self.0.clone().acquire_many_owned(cost).await.ok()
    }
}

/// One connection's budgets; clones share them.
#[derive(Clone)]
pub struct Backlog {
    /// Separate, so that large reads never make a write fail.
    pub(super) ranges: Budget,
    others: Budget,
    snapshots: Arc<Semaphore>,
}

impl Default for Backlog {
    fn default() -> Self {
        Self {
            ranges: Budget::new(),
            others: Budget::new(),
            snapshots: Arc::new(Semaphore::new(MAX_SNAPSHOTS)),
        }
    }
}

impl Backlog {
    /// The request has been executed by now, so the error is one on which clients repeat only reads.
    pub(super) fn admit(&self, responses: Responses) -> Reply {
        let Responses::One(Some(chunk)) = responses else {
            return Ok(responses);
        };
        match self.others.charge(chunk) {
            Ok(chunk) => Ok(Responses::One(Some(chunk))),
            Err(_) => Err(Status::unavailable("etcdserver: too many unread responses")),
        }
    }

    /// Fails if the connection is already receiving too many snapshots.
    pub fn reserve_snapshot(&self) -> Result<OwnedSemaphorePermit, Status> {
        let permit = self.snapshots.clone().try_acquire_owned();
        permit.map_err(|_| super::status(&EtcdError::TooManyRequests))
    }
}
