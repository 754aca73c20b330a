//! A distributed lock, as in `mutex.go`.

use etcd_ctl::client::{Client, Retry, RpcError};
use wire::etcdserverpb as pb;
use wire::request::{self, created_at, first_kv, oldest, put_op, range_op};

use super::{CLEANUP_TIMEOUT, Error, Lease, call, get_key, own_key, txn, wait_for_older};

/// One contender's handle on a lock.
pub(crate) struct Mutex<'a> {
    client: &'a Client,
    prefix: Vec<u8>,
    key: Vec<u8>,
    lease: i64,
}

/// The result of trying to acquire a lock.
enum Attempt {
    /// Acquired at this revision.
    Acquired(i64),
    /// Queued behind others. Holds the create revision of our key.
    Queued(i64),
}

impl<'a> Mutex<'a> {
    /// Creates a handle for the named lock, tied to a lease.
    pub(crate) fn new(client: &'a Client, name: &[u8], lease: &Lease) -> Self {
        let mut prefix = name.to_vec();
        prefix.push(b'/');
        Self {
            client,
            key: own_key(&prefix, lease.id),
            prefix,
            lease: lease.id,
        }
    }

    /// This contender's key.
    pub(crate) fn key(&self) -> &[u8] {
        &self.key
    }

    /// Waits for the lock until `interrupted`. Returns the revision at which it was acquired.
    pub(crate) async fn lock(&self, interrupted: impl Future<Output = ()>) -> Result<i64, Error> {
        let mut interrupted = std::pin::pin!(interrupted);
        let asked = tokio::select! {
            asked = self.try_acquire() => asked.map_err(Error::from)?,
            () = &mut interrupted => return self.abandon(Error::Interrupted).await,
        };
        let waited = match asked {
            Attempt::Acquired(revision) => return Ok(revision),
            Attempt::Queued(mine) => tokio::select! {
                waited = self.wait(mine) => waited,
                () = &mut interrupted => Err(Error::Interrupted),
            },
        };
        match waited {
            Err(error) if error != Error::Expired => self.abandon(error).await,
            other => other,
        }
    }

    /// Deletes our key, so that it doesn't block others, and returns the original error.
    async fn abandon(&self, error: Error) -> Result<i64, Error> {
        let _ = tokio::time::timeout(CLEANUP_TIMEOUT, self.unlock()).await;
        Err(error)
    }

    async fn try_acquire(&self) -> Result<Attempt, RpcError> {
        let own = request::get(&self.key);
        let owner = || range_op(oldest(&self.prefix));
        let request = pb::TxnRequest {
            compare: vec![created_at(&self.key, 0)],
            success: vec![put_op(&self.key, b"", self.lease), owner()],
            failure: vec![range_op(own), owner()],
        };
        let response = txn(self.client, request).await?;
        let now = response.header.map_or(0, |header| header.revision);
        let mine = match response.succeeded {
            true => now,
            false => first_kv(&response.responses, 0).map_or(0, |kv| kv.create_revision),
        };
        let owner = first_kv(&response.responses, 1);
        Ok(match owner.is_none_or(|kv| kv.create_revision == mine) {
            true => Attempt::Acquired(now),
            false => Attempt::Queued(mine),
        })
    }

    /// Waits for all contenders that queued before the revision `mine`.
    async fn wait(&self, mine: i64) -> Result<i64, Error> {
        wait_for_older(self.client, &self.prefix, mine - 1).await?;
        let own = get_key(self.client, &self.key).await?;
        match own.kvs.is_empty() {
            true => Err(Error::Expired),
            false => Ok(own.header.map_or(0, |header| header.revision)),
        }
    }

    /// Releases the lock.
    pub(crate) async fn unlock(&self) -> Result<(), RpcError> {
        let request = pb::DeleteRangeRequest {
            key: self.key.clone().into(),
            ..Default::default()
        };
        let path = "/etcdserverpb.KV/DeleteRange";
        let _: pb::DeleteRangeResponse = call(self.client, path, request, Retry::Once).await?;
        Ok(())
    }
}
