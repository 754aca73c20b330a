//! The etcd client: ranges, transactions, leases and watches over gRPC, with fail-over between the
//! endpoints of `--etcd-servers`.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::Uri;
use kube_api::storage::is_protobuf;
use net::Dialer;
use net::http::{Channel, Keepalive};
use net::tls::ClientConfig;
use tokio::sync::{Mutex, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Streaming};
use wire::etcdserverpb as pb;
use wire::mvccpb::KeyValue;

use crate::encryption::Encryption;
use crate::reloading::Reloading;

mod compact;

/// Why an etcd request failed.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum EtcdError {
    /// No endpoint answered, or the cluster has no leader.
    #[error("{0}")]
    Unavailable(String),
    /// The revision asked for was compacted.
    #[error("etcdserver: mvcc: required revision has been compacted")]
    Compacted,
    /// The revision asked for doesn't exist yet.
    #[error("etcdserver: mvcc: required revision is a future revision")]
    FutureRevision,
    /// The request exceeds a limit of etcd or gRPC.
    #[error("{0}")]
    TooLarge(String),
    /// Anything else, with etcd's wording.
    #[error("{0}")]
    Other(String),
}

/// The result of a conditional write.
#[derive(Debug)]
pub(crate) enum WriteResult {
    /// Done, at this revision.
    Done(i64),
    /// The condition did not hold.
    Conflict,
}

/// One page of keys.
#[derive(Debug, Default)]
pub(crate) struct Page {
    /// Keys and values in key order.
    pub items: Vec<KeyValue>,
    /// Whether keys are left after the last one.
    pub more: bool,
    /// How many keys the range holds in all.
    pub count: i64,
    /// The store's revision when it answered.
    pub revision: i64,
}

struct Target {
    /// Host and port.
    address: String,
    channel: Channel,
}

/// The `pods` of `/registry/pods/…`.
fn resource_segment(key: &str) -> &str {
    key.split('/').nth(2).unwrap_or("")
}

/// A handle on the cluster; clones share connections.
#[derive(Clone)]
pub(crate) struct Etcd {
    targets: Arc<Vec<Target>>,
    current: Arc<AtomicUsize>,
    lease: Arc<Mutex<Option<(i64, Instant)>>>,
    timeout: Duration,
    /// Encryption at rest.
    encryption: Arc<Encryption>,
    /// The revision and time of the last write, by [`resource_segment`].
    written: Arc<parking_lot::Mutex<HashMap<String, (i64, Instant)>>>,
}

/// The end of the range of keys that begin with `prefix`.
pub(crate) fn prefix_end(prefix: &str) -> Bytes {
    wire::request::prefix_end(prefix.as_bytes()).into()
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// Gives etcd's errors their types. Several share one gRPC code, so the protocol tells them apart
/// by their messages (`api/v3rpc/rpctypes/error.go`). No other code reads those messages.
fn from_status(status: &tonic::Status, channel: &Channel) -> EtcdError {
    let message = status.message();
    if message.contains("has been compacted") {
        return EtcdError::Compacted;
    }
    let other = match message.ends_with("request is too large")
        || message.contains("message larger than max")
    {
        true => EtcdError::TooLarge,
        false => EtcdError::Other,
    };
    match status.code() {
        _ if message.ends_with("is a future revision") => EtcdError::FutureRevision,
        _ if message.starts_with("etcdserver: ") && status.code() != Code::Unavailable => {
            other(message.to_string())
        }
        Code::Unavailable if message.starts_with("etcdserver: ") => {
            EtcdError::Unavailable(message.to_string())
        }
        Code::Unavailable | Code::Unknown | Code::Internal | Code::Cancelled => {
            let why = channel.grpc_error().unwrap_or_else(|| message.to_string());
            EtcdError::Unavailable(format!("rpc error: code = Unavailable desc = {why}"))
        }
        Code::DeadlineExceeded => EtcdError::Unavailable("context deadline exceeded".to_string()),
        code => other(format!("rpc error: code = {code:?} desc = {message}")),
    }
}

impl Etcd {
    /// Prepares connections to `servers` (URLs); nothing is sent yet. `https` endpoints use the TLS
    /// configuration that is current when they connect.
    pub(crate) fn new(servers: &[String], tls: Reloading<ClientConfig>) -> Result<Etcd, String> {
        let tls = Arc::new(tls);
        let mut targets = Vec::new();
        for server in servers {
            let uri: Uri = server
                .parse()
                .map_err(|e| format!("--etcd-servers: {server}: {e}"))?;
            let host = uri
                .host()
                .ok_or_else(|| format!("--etcd-servers: {server}: missing host"))?
                .to_string();
            let port = uri.port_u16().unwrap_or(2379);
            let config = (uri.scheme_str() == Some("https")).then(|| Arc::clone(&tls));
            let address = format!("{host}:{port}");
            let mut dialer = Dialer::tcp(&address, None);
            dialer.timeout = Duration::from_secs(2);
            let dialer = move || Dialer {
                tls: config.as_ref().map(|config| config.current()),
                ..dialer.clone()
            };
            let channel = Channel::new(Box::new(dialer), Keepalive::default());
            targets.push(Target { address, channel });
        }
        if targets.is_empty() {
            return Err("--etcd-servers must be specified".to_string());
        }
        Ok(Etcd {
            targets: Arc::new(targets),
            current: Arc::new(AtomicUsize::new(0)),
            lease: Arc::new(Mutex::new(None)),
            timeout: Duration::from_secs(5),
            encryption: Arc::default(),
            written: Arc::default(),
        })
    }

    /// Enables encryption at rest.
    pub(crate) fn with_encryption(mut self, encryption: Encryption) -> Etcd {
        self.encryption = Arc::new(encryption);
        self
    }

    /// Decrypts a stored pair.
    ///
    /// # Errors
    /// No configured provider can decrypt it.
    pub(crate) fn decrypt(&self, mut pair: KeyValue) -> Result<KeyValue, EtcdError> {
        if !pair.value.is_empty() {
            let key = String::from_utf8_lossy(&pair.key).into_owned();
            pair.value = self
                .encryption
                .open(&key, pair.value)
                .map_err(|error| EtcdError::Other(error.to_string()))?;
        }
        Ok(pair)
    }

    /// Whether a key's value needs re-encrypting with the current provider and key, or has another
    /// media type than `wanted`, which would replace it.
    pub(crate) async fn is_stale(&self, key: &str, wanted: &[u8]) -> Result<bool, EtcdError> {
        let request = pb::RangeRequest {
            key: bytes(key),
            ..Default::default()
        };
        let page = self.stored_range(request).await?;
        let Some(pair) = page.items.into_iter().next() else {
            return Ok(false);
        };
        Ok(self.encryption.is_stale(key, &pair.value)
            || is_protobuf(&self.decrypt(pair)?.value) != is_protobuf(wanted))
    }

    /// The address and last connection error of each failing endpoint.
    pub(crate) fn endpoint_errors(&self) -> Vec<(&str, String)> {
        let all = self.targets.iter();
        all.filter_map(|target| Some((target.address.as_str(), target.channel.grpc_error()?)))
            .collect()
    }

    fn target(&self) -> &Target {
        &self.targets[self.current.load(Ordering::Relaxed) % self.targets.len()]
    }

    /// Fails over to the next endpoint.
    pub(crate) fn fail_over(&self) {
        self.current.fetch_add(1, Ordering::Relaxed);
    }

    /// Makes one call; while the cluster is unavailable, tries the endpoints in
    /// turn until `within` has passed.
    async fn call<T, F, Fut>(&self, within: Duration, make: F) -> Result<T, EtcdError>
    where
        F: Fn(Channel) -> Fut,
        Fut: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
    {
        let deadline = Instant::now() + within;
        let mut pause = Duration::from_millis(10);
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let target = self.target();
            let result = tokio::time::timeout(left, make(target.channel.clone())).await;
            let error = match result {
                Ok(Ok(response)) => return Ok(response.into_inner()),
                Ok(Err(status)) => from_status(&status, &target.channel),
                Err(_) => {
                    return Err(EtcdError::Unavailable(
                        "context deadline exceeded".to_string(),
                    ));
                }
            };
            if !matches!(error, EtcdError::Unavailable(_)) || Instant::now() + pause >= deadline {
                return Err(error);
            }
            self.fail_over();
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(Duration::from_millis(50));
        }
    }

    async fn range(&self, request: pb::RangeRequest) -> Result<Page, EtcdError> {
        let mut page = self.stored_range(request).await?;
        let items = std::mem::take(&mut page.items);
        page.items = items
            .into_iter()
            .map(|pair| self.decrypt(pair))
            .collect::<Result<_, _>>()?;
        Ok(page)
    }

    async fn stored_range(&self, request: pb::RangeRequest) -> Result<Page, EtcdError> {
        let response = self
            .call(self.timeout, |channel| {
                let request = request.clone();
                async move {
                    pb::kv_client::KvClient::new(channel)
                        .max_decoding_message_size(usize::MAX)
                        .range(request)
                        .await
                }
            })
            .await?;
        Ok(Page {
            more: response.more,
            count: response.count,
            revision: response.header.map_or(0, |h| h.revision),
            items: response.kvs,
        })
    }

    /// One key, read linearizably.
    pub(crate) async fn get(&self, key: &str) -> Result<(Option<KeyValue>, i64), EtcdError> {
        let page = self
            .range(pb::RangeRequest {
                key: bytes(key),
                ..Default::default()
            })
            .await?;
        Ok((page.items.into_iter().next(), page.revision))
    }

    /// Up to `limit` keys (0: all) from `start` on within `prefix`, at `revision`
    /// (0: now).
    pub(crate) async fn list(
        &self,
        prefix: &str,
        start: &str,
        limit: i64,
        revision: i64,
    ) -> Result<Page, EtcdError> {
        self.range(pb::RangeRequest {
            key: bytes(if start.is_empty() { prefix } else { start }),
            range_end: prefix_end(prefix),
            limit,
            revision,
            ..Default::default()
        })
        .await
    }

    /// How many keys begin with `prefix`.
    pub(crate) async fn count(&self, prefix: &str) -> Result<i64, EtcdError> {
        let request = pb::RangeRequest {
            key: bytes(prefix),
            range_end: prefix_end(prefix),
            count_only: true,
            ..Default::default()
        };
        Ok(self.stored_range(request).await?.count)
    }

    /// The store's current revision, read linearizably.
    pub(crate) async fn revision(&self, prefix: &str) -> Result<i64, EtcdError> {
        let request = pb::RangeRequest {
            key: bytes(prefix),
            limit: 1,
            keys_only: true,
            ..Default::default()
        };
        Ok(self.range(request).await?.revision)
    }

    /// A read with a short timeout, for health checks.
    pub(crate) async fn probe(&self, within: Duration) -> Result<(), EtcdError> {
        let request = pb::RangeRequest {
            key: Bytes::from_static(b"/registry/health"),
            ..Default::default()
        };
        self.call(within, |channel| {
            let request = request.clone();
            async move { pb::kv_client::KvClient::new(channel).range(request).await }
        })
        .await
        .map(drop)
    }

    async fn txn(
        &self,
        key: &str,
        expected: i64,
        then: pb::request_op::Request,
    ) -> Result<WriteResult, EtcdError> {
        use pb::compare::{CompareResult, CompareTarget, TargetUnion};
        let request = pb::TxnRequest {
            compare: vec![pb::Compare {
                result: CompareResult::Equal as i32,
                target: CompareTarget::Mod as i32,
                key: bytes(key),
                target_union: Some(TargetUnion::ModRevision(expected)),
                ..Default::default()
            }],
            success: vec![pb::RequestOp {
                request: Some(then),
            }],
            failure: Vec::new(),
        };
        let response = self
            .call(self.timeout, |channel| {
                let request = request.clone();
                async move { pb::kv_client::KvClient::new(channel).txn(request).await }
            })
            .await?;
        if response.succeeded {
            let revision = response.header.map_or(0, |h| h.revision);
            let newest = (revision.max(self.last_write(key)), Instant::now());
            self.written
                .lock()
                .insert(resource_segment(key).to_owned(), newest);
            return Ok(WriteResult::Done(revision));
        }
        Ok(WriteResult::Conflict)
    }

    /// The revision of our last write to this key's resource; 0 unless it was in the last second.
    pub(crate) fn last_write(&self, key: &str) -> i64 {
        let last = self.written.lock().get(resource_segment(key)).copied();
        last.filter(|(_, time)| time.elapsed().as_secs() == 0)
            .map_or(0, |(revision, _)| revision)
    }

    /// Writes `value` if the key's modification revision is `expected` (0: absent).
    pub(crate) async fn put(
        &self,
        key: &str,
        value: Vec<u8>,
        expected: i64,
        lease: i64,
    ) -> Result<WriteResult, EtcdError> {
        let value = self
            .encryption
            .seal(key, value)
            .map_err(|error| EtcdError::Other(error.to_string()))?;
        let put = pb::PutRequest {
            key: bytes(key),
            value: Bytes::from(value),
            lease,
            ..Default::default()
        };
        self.txn(key, expected, pb::request_op::Request::RequestPut(put))
            .await
    }

    /// Deletes the key if its modification revision is `expected`.
    pub(crate) async fn delete(&self, key: &str, expected: i64) -> Result<WriteResult, EtcdError> {
        let delete = pb::DeleteRangeRequest {
            key: bytes(key),
            ..Default::default()
        };
        self.txn(
            key,
            expected,
            pb::request_op::Request::RequestDeleteRange(delete),
        )
        .await
    }

    /// A lease of at least `ttl` seconds. Objects written within a minute share one,
    /// so that etcd is not asked for a lease with every event.
    pub(crate) async fn lease(&self, ttl: i64) -> Result<i64, EtcdError> {
        let mut shared = self.lease.lock().await;
        if let Some((id, since)) = *shared
            && since.elapsed() < Duration::from_secs(60)
        {
            return Ok(id);
        }
        let id = self.grant(ttl + 60).await?;
        *shared = Some((id, Instant::now()));
        Ok(id)
    }

    /// A new lease of `ttl` seconds.
    pub(crate) async fn grant(&self, ttl: i64) -> Result<i64, EtcdError> {
        let response = self
            .call(self.timeout, |channel| async move {
                let request = pb::LeaseGrantRequest { ttl, id: 0 };
                pb::lease_client::LeaseClient::new(channel)
                    .lease_grant(request)
                    .await
            })
            .await?;
        Ok(response.id)
    }

    /// Opens a watch on a prefix from `revision` on, previous values included. What
    /// is sent into the returned sender (progress requests) goes to etcd.
    pub(crate) async fn watch(
        &self,
        prefix: &str,
        revision: i64,
    ) -> Result<(mpsc::Sender<pb::WatchRequest>, Streaming<pb::WatchResponse>), EtcdError> {
        let (sender, receiver) = mpsc::channel(16);
        let create = pb::WatchCreateRequest {
            key: bytes(prefix),
            range_end: prefix_end(prefix),
            start_revision: revision,
            prev_kv: false,
            ..Default::default()
        };
        let request = pb::WatchRequest {
            request_union: Some(pb::watch_request::RequestUnion::CreateRequest(create)),
        };
        // The channel has room for its first message.
        let _ = sender.try_send(request);
        let target = self.target();
        let mut client = pb::watch_client::WatchClient::new(target.channel.clone())
            .max_decoding_message_size(usize::MAX);
        let opened = client.watch(ReceiverStream::new(receiver));
        match tokio::time::timeout(self.timeout, opened).await {
            Ok(Ok(response)) => Ok((sender, response.into_inner())),
            Ok(Err(status)) => {
                self.fail_over();
                Err(from_status(&status, &target.channel))
            }
            Err(_) => {
                self.fail_over();
                Err(EtcdError::Unavailable(
                    "context deadline exceeded".to_string(),
                ))
            }
        }
    }
}

/// A watch progress request.
pub(crate) fn progress_request() -> pb::WatchRequest {
    pb::WatchRequest {
        request_union: Some(pb::watch_request::RequestUnion::ProgressRequest(
            pb::WatchProgressRequest {},
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_end_after_their_last_key() {
        assert_eq!(&prefix_end("/a/")[..], b"/a0");
        assert_eq!(&prefix_end("")[..], &[0]);
    }
}
