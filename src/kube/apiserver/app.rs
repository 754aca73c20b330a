//! State shared by all requests: configuration, storage, caches, access control.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use kube_api::resources::Resource;
use kube_api::storage::{self, MediaType};
use net::tls::{ClientConfig, KeyPair};
use serde_json::Value;

use crate::audit::Auditor;
use crate::authn::Authenticator;
use crate::authz::Authorizer;
use crate::cache::Cache;
use crate::caches::Caches;
use crate::etcd::{Etcd, EtcdError, WriteResult};
use crate::kinds::Kinds;
use crate::reloading::Reloading;
use crate::status::Failure;
use crate::webhook::Webhook;

/// Settings that come from flags.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// `--advertise-address`.
    pub advertise: Ipv4Addr,
    /// `--secure-port`.
    pub port: u16,
    /// `--service-cluster-ip-range` as network and prefix length.
    pub service_network: ipnet::Ipv4Net,
    /// `--service-node-port-range`, inclusive.
    pub node_ports: (u16, u16),
    /// `--request-timeout`. Clients can only shorten it.
    pub request_timeout: Duration,
    /// `--storage-media-type`.
    pub storage: MediaType,
    /// `--event-ttl` in seconds.
    pub event_ttl: i64,
    /// `--kubelet-preferred-address-types`.
    pub address_types: Vec<String>,
    /// `--service-account-max-token-expiration` in seconds; 0 is no limit.
    pub max_token_seconds: i64,
}

/// The kinds of each CustomResourceDefinition by its name, with what they were built from.
pub(crate) type CustomKinds = std::collections::BTreeMap<String, (Value, Vec<Arc<Resource>>)>;

/// The server's shared parts.
pub(crate) struct App {
    /// Settings.
    pub settings: Settings,
    /// The kinds that are served.
    pub kinds: Kinds,
    /// Held while the definitions are synced.
    pub definitions: tokio::sync::Mutex<CustomKinds>,
    /// Storage.
    pub etcd: Etcd,
    pub caches: Arc<Caches>,
    /// Authenticates requests.
    pub authenticator: Authenticator,
    /// Authorizes requests.
    pub authorizer: Authorizer,
    pub admission: Admission,
    /// `None` without an audit log.
    pub auditor: Option<Arc<Auditor>>,
    /// The TLS configuration for connections to kubelets.
    pub kubelet_tls: Reloading<ClientConfig>,
    pub aggregation: Aggregation,
    /// Whether the bootstrap objects are in place.
    pub bootstrapped: AtomicBool,
    /// Held while a cluster IP or node port is chosen and written.
    pub allocation: tokio::sync::Mutex<()>,
    /// Set when the server should close its connections.
    pub stopping: tokio::sync::watch::Sender<bool>,
}

/// The aggregation layer's settings and state.
pub(crate) struct Aggregation {
    /// `--proxy-client-cert-file` and its key.
    pub identity: Reloading<Option<KeyPair>>,
    /// The headers and prefixes in the `--requestheader-*` flags, in lower case.
    pub identity_headers: Vec<String>,
    /// `--enable-aggregator-routing`.
    pub routes_to_endpoints: bool,
    /// `--aggregator-reject-forwarding-redirect`.
    pub rejects_redirects: bool,
    /// The available APIServices' versions of aggregated discovery, by name.
    pub discovery: parking_lot::Mutex<std::collections::BTreeMap<String, Arc<Value>>>,
}

/// The admission plugins' settings and state.
pub(crate) struct Admission {
    pub enabled: Vec<&'static str>,
    /// The configurations from `--admission-control-config-file`, by plugin.
    pub configs: Value,
    pub image_policy: Option<Webhook>,
    /// How long Pods tolerate a node that isn't ready, by default.
    pub not_ready_seconds: i64,
    /// How long Pods tolerate an unreachable node, by default.
    pub unreachable_seconds: i64,
    /// Held while quotas are charged.
    pub charging: tokio::sync::Mutex<()>,
}

impl From<EtcdError> for Failure {
    fn from(error: EtcdError) -> Failure {
        match error {
            EtcdError::Compacted => {
                Failure::expired("The resourceVersion for the provided list is too old.")
            }
            other => Failure::storage(other.to_string()),
        }
    }
}

impl App {
    /// The cache of a resource.
    pub(crate) fn cache(&self, resource: &Resource) -> Arc<Cache> {
        self.caches.for_resource(resource)
    }

    /// A resource's cache, after briefly waiting for it to catch up with etcd.
    pub(crate) async fn synced_cache(&self, resource: &Resource) -> Result<Arc<Cache>, Failure> {
        self.cache(resource).start();
        let revision = self.etcd.revision(&resource.key_prefix("")).await?;
        self.cache_at(resource, revision).await
    }

    /// A resource's cache, after briefly waiting for it to reach a revision.
    pub(crate) async fn cache_at(
        &self,
        resource: &Resource,
        revision: i64,
    ) -> Result<Arc<Cache>, Failure> {
        let cache = self.cache(resource);
        if cache.wait(revision, Duration::from_secs(3)).await {
            Ok(cache)
        } else {
            Err(Failure::future_version(revision, cache.revision()))
        }
    }

    /// The bytes that an object is stored as, before encryption.
    pub(crate) fn encode(&self, resource: &Resource, object: &Value) -> Vec<u8> {
        storage::encode(resource, object, self.settings.storage)
    }

    /// Stores an object and updates its resource version. False if the stored one is no longer at
    /// `revision` (0: absent).
    pub(crate) async fn write(
        &self,
        resource: &Resource,
        object: &mut Value,
        revision: i64,
    ) -> Result<bool, Failure> {
        use kube_api::object::{name, namespace, remove, set};
        // A client may watch from the version that it gets back, so the history must begin earlier.
        let cache = self.cache(resource);
        if !cache.is_started() {
            cache.wait(0, Duration::from_secs(3)).await;
        }
        let key = resource.key(namespace(object), name(object));
        let lease = if resource.expires {
            self.etcd.lease(self.settings.event_ttl).await?
        } else {
            0
        };
        loop {
            match self
                .etcd
                .put(&key, self.encode(resource, object), revision, lease)
                .await
            {
                Ok(WriteResult::Done(revision)) => {
                    set(
                        object,
                        "metadata.resourceVersion",
                        revision.to_string().into(),
                    );
                    return Ok(true);
                }
                Ok(WriteResult::Conflict) => return Ok(false),
                // As in Kubernetes, the record of owners is given up to make the object fit.
                Err(EtcdError::TooLarge(_))
                    if remove(object, "metadata.managedFields").is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// An object read from etcd, with its modification revision.
    pub(crate) async fn read(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
    ) -> Result<Option<(Value, i64)>, Failure> {
        let (found, _) = self.etcd.get(&resource.key(namespace, name)).await?;
        match found {
            None => Ok(None),
            Some(kv) => match crate::cache::decode(&kv) {
                Some(value) => Ok(Some((value, kv.mod_revision))),
                None => Err(Failure::internal(format!(
                    "unable to decode the object stored at {}: it is neither protobuf nor JSON, or a number is out of range",
                    String::from_utf8_lossy(&kv.key)
                ))),
            },
        }
    }

    /// An object from its cache, or from etcd if the cache does not have it (yet).
    pub(crate) async fn lookup(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Arc<Value>>, Failure> {
        let cache = self.caches.synced(resource).await;
        if let Some(found) = cache.get(&resource.key(namespace, name)) {
            return Ok(Some(found));
        }
        let found = self.read(resource, namespace, name).await?;
        Ok(found.map(|(value, _)| Arc::new(value)))
    }
}
