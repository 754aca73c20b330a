//! The input of a translation: a snapshot of the API objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kube_api::object::{self, at, int, list, text};
use net::tls::{self, KeyPair};
use serde_json::Value;

use crate::table::Endpoint;

/// The label that ties an EndpointSlice to its Service.
pub(crate) const SERVICE_NAME: &str = "kubernetes.io/service-name";

pub(crate) struct Cluster {
    /// The time of the snapshot, in RFC 3339.
    pub now: String,
    kinds: BTreeMap<String, BTreeMap<String, Arc<Value>>>,
}

impl Cluster {
    pub(crate) fn new(now: String) -> Self {
        Self {
            now,
            kinds: BTreeMap::new(),
        }
    }

    pub(crate) fn insert(&mut self, kind: &str, item: Arc<Value>) {
        self.kinds
            .entry(kind.into())
            .or_default()
            .insert(object::key(&item), item);
    }

    /// `key` is `namespace/name`, or the name of a cluster-scoped object.
    pub(crate) fn get(&self, kind: &str, key: &str) -> Option<&Value> {
        Some(self.kinds.get(kind)?.get(key)?)
    }

    /// The objects of a kind, ordered by key.
    pub(crate) fn all(&self, kind: &str) -> impl Iterator<Item = &Value> + use<'_> {
        self.kinds
            .get(kind)
            .into_iter()
            .flatten()
            .map(|(_, item)| &**item)
    }

    /// The objects of a kind, ordered by age and then by key. Both APIs settle conflicts that way.
    pub(crate) fn oldest_first(&self, kind: &str) -> Vec<&Value> {
        let mut all = Vec::from_iter(self.all(kind));
        all.sort_by_key(|item| text(item, "metadata.creationTimestamp"));
        all
    }

    /// The ready IPv4 endpoints of a Service, each with its EndpointSlice.
    pub(crate) fn ready_endpoints(&self, service: &Value) -> Vec<(&Value, &Value)> {
        let mut ready = Vec::new();
        for slice in self.all("EndpointSlice") {
            if object::label(slice, SERVICE_NAME) == object::name(service)
                && object::namespace(slice) == object::namespace(service)
                && slice["addressType"] == "IPv4"
            {
                ready.extend(
                    list(slice, "endpoints")
                        .iter()
                        .map(|endpoint| (endpoint, slice)),
                );
            }
        }
        ready.retain(|(endpoint, _)| at(endpoint, "conditions.ready") != false);
        ready
    }

    /// The ready endpoints behind a TCP port, given by number or name; `None` if the Service has
    /// no such port.
    pub(crate) fn endpoints(&self, service: &Value, wanted: &Value) -> Option<Vec<Endpoint>> {
        let field = if wanted.is_string() { "name" } else { "port" };
        let mut ports = list(service, "spec.ports").iter();
        let port = ports
            .find(|port| port[field] == *wanted && matches!(text(port, "protocol"), "" | "TCP"))?;
        let addresses =
            self.ready_endpoints(service)
                .into_iter()
                .filter_map(|(endpoint, slice)| {
                    let target = list(slice, "ports")
                        .iter()
                        .find(|target| text(target, "name") == text(port, "name"))?;
                    Some(format!(
                        "{}:{}",
                        endpoint["addresses"][0].as_str()?,
                        int(target, "port")?
                    ))
                });
        Some(
            BTreeSet::from_iter(addresses)
                .into_iter()
                .map(Endpoint::new)
                .collect(),
        )
    }

    /// The certificate in the Secret `namespace/name`, or why it can't be used.
    pub(crate) fn certificate(&self, key: &str) -> Result<KeyPair, String> {
        let secret = self
            .get("Secret", key)
            .ok_or_else(|| format!("Secret {key:?} does not exist"))?;
        let read = |name: &str| {
            let bytes = secret["data"][name]
                .as_str()
                .and_then(|data| go::base64::decode(data).ok());
            bytes.ok_or_else(|| format!("Secret {key:?} has no key {name:?}"))
        };
        tls::key_pair(&read("tls.crt")?, &read("tls.key")?)
            .map_err(|error| format!("Secret {key:?} is invalid: {error}"))
    }
}

/// Where clients reach a Service: at its load balancer, or else at its cluster IP.
pub(crate) fn address(service: &Value) -> Option<&str> {
    let external = at(service, "status.loadBalancer.ingress")[0]["ip"].as_str();
    external.or(at(service, "spec.clusterIP")
        .as_str()
        .filter(|ip| *ip != "None"))
}

/// The port number in a field.
pub(crate) fn port(item: &Value, field: &str) -> Option<u16> {
    int(item, field)?.try_into().ok()
}
