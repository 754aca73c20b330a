//! Code shared by locks and elections. Each contender creates a leased key under a common prefix,
//! and the oldest key wins (`client/v3/concurrency`).

pub mod election;
pub mod lock;

use std::sync::Arc;

use bytes::Bytes;
use etcd_server::rpc::{Context, Waker};
use mvcc::{Wake, WatchEvents, WatchStream};
use tonic::{Extensions, Request, Response, Status, metadata::MetadataMap};
use wire::{
    etcdserverpb::{
        self as pb, LeaseGrantRequest, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
        WatchCreateRequest, range_request::SortOrder,
    },
    mvccpb::Event,
    request::oldest,
};

/// TTL in seconds of a lease that the server grants implicitly (`defaultSessionTTL`).
const SESSION_TTL: i64 = 60;
/// Responses taken at once from a watch.
const TAKE: usize = 64;

/// A request and the credentials for its reads and writes.
struct Caller {
    context: Context,
    metadata: MetadataMap,
    extensions: Extensions,
}

/// etcd uses an internal client here, whose errors have no status code.
fn without_code(status: Status) -> Status {
    Status::unknown(status.message())
}

impl Caller {
    fn new<T>(context: &Context, request: Request<T>) -> (Self, T) {
        let (metadata, extensions, message) = request.into_parts();
        let caller = Self {
            context: context.clone(),
            metadata,
            extensions,
        };
        (caller, message)
    }

    fn request<T>(&self, message: T) -> Request<T> {
        Request::from_parts(self.metadata.clone(), self.extensions.clone(), message)
    }

    async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        answer(Box::pin(self.context.range(&self.request(request))).await)
    }

    async fn txn(&self, request: TxnRequest) -> Result<TxnResponse, Status> {
        answer(Box::pin(self.context.txn(self.request(request))).await)
    }

    /// The lease of a request; a new one if it names none.
    async fn lease(&self, lease: i64) -> Result<i64, Status> {
        if lease != 0 {
            return Ok(lease);
        }
        let grant = LeaseGrantRequest {
            id: 0,
            ttl: SESSION_TTL,
        };
        let granted = answer(Context::lease_grant(&self.context, self.request(grant)).await)?;
        Ok(granted.id)
    }

    /// Waits until all keys under the prefix created at or before `revision` are deleted.
    async fn wait_deletes(&self, prefix: &Bytes, revision: i64) -> Result<(), Status> {
        loop {
            let newest = RangeRequest {
                sort_order: SortOrder::Descend.into(),
                max_create_revision: revision,
                ..oldest(prefix)
            };
            let found = self.range(newest).await?;
            let Some(kv) = found.kvs.into_iter().next() else {
                return Ok(());
            };
            let since = found.header.unwrap_or_default().revision;
            let mut watch = Watch::new(&self.context, kv.key, Bytes::new(), since)?;
            while !watch.next().await?.events.iter().any(is_delete) {}
        }
    }

    /// Returns a guard that runs `undo`, without credentials, if the request is abandoned.
    fn cleanup(&self, undo: TxnRequest) -> Cleanup {
        Cleanup(Some((self.context.clone(), undo)))
    }
}

fn answer<T>(response: Result<Response<T>, Status>) -> Result<T, Status> {
    response.map(Response::into_inner).map_err(without_code)
}

fn is_delete(event: &Event) -> bool {
    event.r#type() == wire::mvccpb::event::EventType::Delete
}

/// A guard that undoes a request's changes unless it is disarmed. The request's future is dropped
/// whenever the client disconnects.
struct Cleanup(Option<(Context, TxnRequest)>);

impl Cleanup {
    /// Disarms the guard.
    fn forget(mut self) {
        self.0 = None;
    }

    /// Undoes it now.
    async fn now(mut self) {
        if let Some((context, undo)) = self.0.take() {
            // If this fails, the key still expires with its lease.
            let _ = Box::pin(context.txn(Request::new(undo))).await;
        }
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        if let Some((context, undo)) = self.0.take() {
            tokio::spawn(async move { Cleanup(Some((context, undo))).now().await });
        }
    }
}

/// An internal watch.
struct Watch {
    context: Context,
    stream: WatchStream,
    waker: Arc<Waker>,
    ready: std::collections::VecDeque<WatchEvents>,
}

impl Watch {
    fn new(context: &Context, key: Bytes, range_end: Bytes, since: i64) -> Result<Self, Status> {
        let waker = Arc::new(Waker::default());
        let stream = context
            .server
            .watch_stream(Arc::clone(&waker) as Arc<dyn Wake>);
        let request = WatchCreateRequest {
            key,
            range_end,
            start_revision: since,
            ..WatchCreateRequest::default()
        };
        stream
            .create(&request)
            .map_err(|error| Status::unknown(error.to_string()))?;
        Ok(Self {
            context: context.clone(),
            stream,
            waker,
            ready: std::collections::VecDeque::new(),
        })
    }

    /// The next events. An error if they are compacted or the member stops.
    async fn next(&mut self) -> Result<WatchEvents, Status> {
        let stopping = self.context.server.stopping();
        loop {
            if let Some(ready) = self.ready.pop_front() {
                if ready.compact_revision != 0 {
                    let error = mvcc::Error::Compacted;
                    return Err(Status::unknown(error.to_string()));
                }
                return Ok(ready);
            }
            let taken = self
                .stream
                .take(TAKE)
                .map_err(|error| Status::unknown(error.to_string()))?;
            self.ready.extend(taken);
            if self.ready.is_empty() {
                tokio::select! {
                    () = self.waker.notified() => {}
                    () = stopping.cancelled() => {
                        return Err(Status::unknown("lost watcher waiting for delete"));
                    }
                }
            }
        }
    }
}

/// All keys of a lock or an election begin with its name and a slash.
fn prefix(name: &[u8]) -> Bytes {
    [name, b"/"].concat().into()
}

/// The key of a lease; Go writes a negative number with its sign.
fn own_key(prefix: &Bytes, lease: i64) -> Bytes {
    let sign = if lease < 0 { "-" } else { "" };
    let digits = format!("{sign}{:x}", lease.unsigned_abs());
    [prefix, digits.as_bytes()].concat().into()
}

fn revision(header: Option<&pb::ResponseHeader>) -> i64 {
    header.map_or(0, |header| header.revision)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_names_match_upstream() {
        let prefix = prefix(b"lock");
        assert_eq!(prefix, &b"lock/"[..]);
        assert_eq!(wire::request::prefix_end(&prefix), &b"lock0"[..]);
        assert_eq!(own_key(&prefix, 0x39_0d), &b"lock/390d"[..]);
        assert_eq!(own_key(&prefix, -255), &b"lock/-ff"[..]);
        assert_eq!(own_key(&prefix, i64::MIN), &b"lock/-8000000000000000"[..]);
    }
}
