//! The calls that contain keys.

use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

use bytes::Bytes;
use http::HeaderMap;
use metrics::{Cell, gauge};
use parking_lot::Mutex;
use tonic::Status;
use wire::etcdserverpb as pb;

use super::{
    cache::Cache,
    grpc::{Result, encode},
    namespace::Namespace,
    upstream::Upstream,
};

pub(crate) struct Kv {
    pub upstream: Arc<Upstream>,
    pub namespace: Namespace,
    pub cache: Mutex<Cache>,
    /// The highest revision read so far; `None` without `--experimental-serializable-ordering`.
    newest_revision: Option<AtomicI64>,
    hits: Cell,
    misses: Cell,
}

/// Invalidates ranges when a write ends, even if it failed or its client gave up.
struct WriteGuard<'a>(&'a Kv, Vec<(Bytes, Bytes)>);

impl Drop for WriteGuard<'_> {
    fn drop(&mut self) {
        for (key, end) in &self.1 {
            self.0.cache.lock().invalidate(key, end);
        }
    }
}

/// With the prefix added, the member could no longer tell.
fn require_key(key: &[u8]) -> Result<()> {
    if key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    Ok(())
}

impl Kv {
    pub(crate) fn new(upstream: Arc<Upstream>, namespace: &str, ordered: bool) -> Self {
        Self {
            upstream,
            namespace: Namespace(namespace.to_owned().into()),
            cache: Mutex::default(),
            newest_revision: ordered.then(AtomicI64::default),
            hits: gauge(
                "etcd_grpc_proxy_cache_hits_total",
                "Serializable reads served from the cache.",
                &[],
            ),
            misses: gauge(
                "etcd_grpc_proxy_cache_misses_total",
                "Serializable reads sent to a member.",
                &[],
            ),
        }
    }

    /// Reads from a member. With ordering, tries others if that one is behind an earlier read.
    async fn read(
        &self,
        metadata: &HeaderMap,
        request: &pb::RangeRequest,
    ) -> Result<pb::RangeResponse> {
        let Some(newest) = &self.newest_revision else {
            return self.upstream.call("KV/Range", metadata, request).await;
        };
        let floor = newest.load(Ordering::Relaxed);
        for _ in 0..=5 * self.upstream.connected().len() {
            let response: pb::RangeResponse =
                self.upstream.call("KV/Range", metadata, request).await?;
            let revision = response.header.unwrap_or_default().revision;
            if revision >= floor {
                newest.fetch_max(revision, Ordering::Relaxed);
                return Ok(response);
            }
        }
        Err(Status::unknown(
            "etcdclient: no cluster members have a revision higher than the previously received revision",
        ))
    }

    pub(crate) async fn range(
        &self,
        metadata: &HeaderMap,
        mut request: pb::RangeRequest,
    ) -> Result<Bytes> {
        require_key(&request.key)?;
        self.namespace
            .prefix_range(&mut request.key, &mut request.range_end);
        if request.serializable {
            if let Some(response) = self.cache.lock().get(&request, metadata) {
                self.hits.inc();
                return Ok(response);
            }
            self.misses.inc();
        }
        let generation = self.cache.lock().generation;
        let mut response = self.read(metadata, &request).await?;
        self.namespace.strip_pairs(&mut response.kvs);
        let response = encode(&response);
        self.cache
            .lock()
            .insert(request, metadata, response.clone(), generation);
        Ok(response)
    }

    pub(crate) async fn put(
        &self,
        metadata: &HeaderMap,
        mut request: pb::PutRequest,
    ) -> Result<Bytes> {
        require_key(&request.key)?;
        self.namespace.add_prefix(&mut request.key);
        let _writing = WriteGuard(self, vec![(request.key.clone(), Bytes::new())]);
        let mut response: pb::PutResponse =
            self.upstream.call("KV/Put", metadata, &request).await?;
        self.namespace.strip_pairs(response.prev_kv.as_mut_slice());
        Ok(encode(&response))
    }

    pub(crate) async fn delete(
        &self,
        metadata: &HeaderMap,
        mut request: pb::DeleteRangeRequest,
    ) -> Result<Bytes> {
        require_key(&request.key)?;
        self.namespace
            .prefix_range(&mut request.key, &mut request.range_end);
        let _writing = WriteGuard(self, vec![(request.key.clone(), request.range_end.clone())]);
        let mut response: pb::DeleteRangeResponse = self
            .upstream
            .call("KV/DeleteRange", metadata, &request)
            .await?;
        self.namespace.strip_pairs(&mut response.prev_kvs);
        Ok(encode(&response))
    }

    pub(crate) async fn txn(
        &self,
        metadata: &HeaderMap,
        mut request: pb::TxnRequest,
    ) -> Result<Bytes> {
        let mut writing = WriteGuard(self, Vec::new());
        self.namespace.prefix_txn(&mut request, &mut writing.1);
        let mut response = self.upstream.call("KV/Txn", metadata, &request).await?;
        self.namespace.strip_txn(&mut response);
        Ok(encode(&response))
    }

    pub(crate) async fn compact(
        &self,
        metadata: &HeaderMap,
        request: pb::CompactionRequest,
    ) -> Result<Bytes> {
        let response = self
            .upstream
            .unary("/etcdserverpb.KV/Compact", metadata, encode(&request))
            .await?;
        self.cache.lock().compact(request.revision);
        Ok(response)
    }

    pub(crate) async fn time_to_live(
        &self,
        metadata: &HeaderMap,
        request: pb::LeaseTimeToLiveRequest,
    ) -> Result<Bytes> {
        let mut response: pb::LeaseTimeToLiveResponse = self
            .upstream
            .call("Lease/LeaseTimeToLive", metadata, &request)
            .await?;
        response
            .keys
            .retain_mut(|key| self.namespace.strip_prefix(key));
        Ok(encode(&response))
    }
}
