//! The watch caches of all kinds, and the reads that access control makes from them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use kube_api::resources::{EVENTS, NODES, PODS, Registry, Resource};
use net::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;

use crate::cache::{self, Cache};
use crate::etcd::Etcd;

/// The watch caches, created on first use.
pub(crate) struct Caches {
    etcd: Etcd,
    by_prefix: Mutex<HashMap<String, Arc<Cache>>>,
}

impl Caches {
    /// Creates an empty set of caches.
    pub(crate) fn new(etcd: Etcd) -> Arc<Caches> {
        Arc::new(Caches {
            etcd,
            by_prefix: Mutex::new(HashMap::new()),
        })
    }

    /// The cache of a resource's prefix.
    pub(crate) fn for_resource(&self, resource: &Resource) -> Arc<Cache> {
        let prefix = resource.key_prefix("");
        let mut caches = self.by_prefix.lock();
        let cache = caches.entry(prefix).or_insert_with_key(|prefix| {
            let mut packed = [(&PODS, "Pod"), (&NODES, "Node"), (&EVENTS, "Event")].into_iter();
            let packed = packed.find(|(kind, _)| kind.key_prefix("") == *prefix);
            Cache::new(
                prefix.clone(),
                packed.map(|found| found.1),
                self.etcd.clone(),
            )
        });
        Arc::clone(cache)
    }

    /// Stops and drops the caches of kinds that are no longer served.
    pub(crate) fn retain(&self, served: &Registry) {
        self.by_prefix.lock().retain(|prefix, cache| {
            let used = served.iter().any(|kind| kind.key_prefix("") == *prefix);
            if !used {
                cache.stop();
            }
            used
        });
    }

    /// A kind's cache, once it has this server's own writes. That costs no request to etcd, yet a
    /// new role or LimitRange applies to the very next request. Gives up waiting if etcd is down.
    pub(crate) fn synced(&self, kind: &Resource) -> BoxFuture<'static, Arc<Cache>> {
        let (cache, revision) = (
            self.for_resource(kind),
            self.etcd.last_write(&kind.key_prefix("")),
        );
        Box::pin(async move {
            cache.wait(revision, Duration::from_secs(3)).await;
            cache
        })
    }

    /// The objects in a namespace, or everywhere if it is empty; `None` if they couldn't be loaded.
    pub(crate) async fn list(&self, kind: &Resource, namespace: &str) -> Option<Vec<Arc<Value>>> {
        let listed = self.synced(kind).await.list(&kind.key_prefix(namespace));
        (listed.revision > 0).then_some(listed.items)
    }

    /// An object from the cache, or else from etcd; `None` if it is missing or can't be read.
    pub(crate) async fn find(
        &self,
        kind: &Resource,
        namespace: &str,
        name: &str,
    ) -> Option<Arc<Value>> {
        let key = kind.key(namespace, name);
        match self.synced(kind).await.get(&key) {
            None => cache::decode(&Box::pin(self.etcd.get(&key)).await.ok()?.0?).map(Arc::new),
            found => found,
        }
    }
}
