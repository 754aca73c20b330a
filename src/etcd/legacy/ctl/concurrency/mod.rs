//! Locks and elections built from keys, leases and watches. Each contender puts the key
//! `NAME/LEASE-ID`, and the oldest key under the prefix wins. This is the protocol of
//! `client/v3/concurrency`, so these commands interoperate with programs that use it.

mod election;
mod mutex;

use std::pin::pin;
use std::time::Duration;

use etcd_ctl::client::{self, Client, Retry, RpcError, WatchEvent, Watcher, keep_alive};
use tokio::sync::watch;
use wire::etcdserverpb as pb;
use wire::etcdserverpb::range_request::SortOrder;
use wire::request::{self, oldest};

pub(crate) use election::Election;
pub(crate) use mutex::Mutex;

/// The default session TTL (`session.go`).
pub(crate) const DEFAULT_TTL_SECONDS: i64 = 60;

/// Timeout for cleaning up. After that, the key expires with its lease.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Why acquiring a lock or leadership failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Error {
    /// A call failed.
    #[error(transparent)]
    Call(#[from] RpcError),
    /// Our key disappeared without being released.
    #[error("mutex: session is expired")]
    Expired,
    /// Another candidate is now the leader.
    #[error("election: not leader")]
    NotLeader,
    /// The watch ended without a reason.
    #[error("lost watcher waiting for delete")]
    Lost,
    /// Interrupted by a signal.
    #[error("context canceled")]
    Interrupted,
}

/// A lease that is kept alive while the work runs.
#[derive(Debug, Clone)]
pub(crate) struct Lease {
    /// Its ID.
    pub id: i64,
    gone: watch::Receiver<bool>,
}

impl Lease {
    /// Waits until the lease is no longer being renewed.
    pub(crate) async fn gone(&self) {
        let mut gone = self.gone.clone();
        // The other end lives as long as the work does.
        let _ = gone.wait_for(|gone| *gone).await;
    }
}

/// Runs `work` while keeping a lease of `ttl` seconds alive. Like upstream etcdctl, doesn't revoke
/// the lease afterwards.
pub(crate) async fn with_lease<T>(
    client: &Client,
    ttl: i64,
    work: impl AsyncFnOnce(Lease) -> T,
) -> Result<T, RpcError> {
    let ttl = if ttl > 0 { ttl } else { DEFAULT_TTL_SECONDS };
    let granted: pb::LeaseGrantResponse = call(
        client,
        "/etcdserverpb.Lease/LeaseGrant",
        pb::LeaseGrantRequest { ttl, id: 0 },
        Retry::Repeatable,
    )
    .await?;
    let (tell, gone) = watch::channel(false);
    let mut work = pin!(work(Lease {
        id: granted.id,
        gone,
    }));
    let mut renewing = pin!(keep_alive::forever(client, granted.id, |_| Ok(())));
    loop {
        tokio::select! {
            result = &mut work => return Ok(result),
            _ = &mut renewing, if !*tell.borrow() => {
                // Without a receiver nobody waits for it.
                let _ = tell.send(true);
            }
        }
    }
}

async fn call<Q, R>(
    client: &Client,
    path: &'static str,
    request: Q,
    retry: Retry,
) -> Result<R, RpcError>
where
    Q: prost::Message + Clone + 'static,
    R: prost::Message + Default + 'static,
{
    client::unary(client.any(), path, request, &client.options(retry, None)).await
}

async fn get(client: &Client, request: pb::RangeRequest) -> Result<pb::RangeResponse, RpcError> {
    call(client, "/etcdserverpb.KV/Range", request, Retry::Repeatable).await
}

/// Reads one key.
pub(crate) async fn get_key(client: &Client, key: &[u8]) -> Result<pb::RangeResponse, RpcError> {
    get(client, request::get(key)).await
}

async fn txn(client: &Client, request: pb::TxnRequest) -> Result<pb::TxnResponse, RpcError> {
    call(client, "/etcdserverpb.KV/Txn", request, Retry::Once).await
}

/// `PREFIX` and the lease's ID in hexadecimal.
fn own_key(prefix: &[u8], lease: i64) -> Vec<u8> {
    let mut key = prefix.to_vec();
    key.extend_from_slice(format!("{lease:x}").as_bytes());
    key
}

/// Waits until all keys under the prefix created at or before `revision` are deleted. Only the
/// newest is watched, so each deletion wakes a single waiter.
async fn wait_for_older(client: &Client, prefix: &[u8], revision: i64) -> Result<(), Error> {
    loop {
        let request = pb::RangeRequest {
            sort_order: SortOrder::Descend.into(),
            max_create_revision: revision,
            ..oldest(prefix)
        };
        let response = get(client, request).await?;
        let Some(last) = response.kvs.first() else {
            return Ok(());
        };
        let now = response.header.map_or(0, |header| header.revision);
        wait_for_delete(client, &last.key, now).await?;
    }
}

async fn wait_for_delete(client: &Client, key: &[u8], revision: i64) -> Result<(), Error> {
    let mut watcher = Watcher::new(client);
    watcher.add(pb::WatchCreateRequest {
        key: key.to_vec().into(),
        start_revision: revision,
        ..Default::default()
    });
    while watcher.is_active() {
        let response = match watcher.next().await? {
            WatchEvent::Ended { reason, .. } => return Err(reason.into()),
            WatchEvent::Response { response, .. } => response,
        };
        if response.events.iter().any(is_delete) {
            return Ok(());
        }
    }
    Err(Error::Lost)
}

fn is_delete(event: &wire::mvccpb::Event) -> bool {
    event.r#type() == wire::mvccpb::event::EventType::Delete
}
