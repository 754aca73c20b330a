//! The objects that every cluster starts with: namespaces, the Service `kubernetes`, RBAC's default
//! roles, the system priority classes.
//!
//! Source: `plugin/pkg/auth/authorizer/rbac/bootstrappolicy/policy.go` and the post-start hooks of
//! 1.37. Existing objects are left as they are, except RBAC's.

use std::net::Ipv4Addr;
use std::sync::Arc;

use component::{now, uuid};
use futures_util::future::join_all;
use kube_api::object::{self, set};
use kube_api::rbac::reconcile;
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};

use crate::app::{App, stored};
use crate::etcd::{EtcdError, Written};

pub mod identity;

/// Adds what the server assigns to a new object.
pub fn complete(resource: &Resource, mut object: Value) -> Value {
    set(&mut object, "apiVersion", json!(resource.api_version()));
    set(&mut object, "kind", json!(resource.kind));
    set(&mut object, "metadata.uid", json!(uuid()));
    set(
        &mut object,
        "metadata.creationTimestamp",
        json!(kube_api::time::rfc3339(now())),
    );
    resource.prepare(&mut object, None, "", &kube_api::time::rfc3339(now()));
    object
}

fn all(app: &App) -> Vec<(Arc<Resource>, Value)> {
    let mut objects: Vec<(Arc<Resource>, Value)> = Vec::new();
    let mut add = |resource: &Arc<Resource>, object: Value| {
        objects.push((Arc::clone(resource), complete(resource, object)));
    };
    for name in ["default", "kube-system", "kube-public", "kube-node-lease"] {
        add(&resources::NAMESPACES, json!({"metadata": {"name": name}}));
    }
    for (name, value, description) in [
        (
            "system-cluster-critical",
            2_000_000_000,
            "Used for system critical pods that must run in the cluster, but can be moved to another node if necessary.",
        ),
        (
            "system-node-critical",
            2_000_001_000,
            "Used for system critical pods that must not be moved from their current node.",
        ),
    ] {
        add(
            &resources::PRIORITY_CLASSES,
            json!({"metadata": {"name": name, "generation": 1},
            "value": value, "description": description}),
        );
    }
    let address = Ipv4Addr::from(u32::from(app.settings.service_network.0) + 1).to_string();
    add(
        &resources::SERVICES,
        json!({"metadata": {"name": "kubernetes", "namespace": "default",
            "labels": {"component": "apiserver", "provider": "kubernetes"}},
        "spec": {"type": "ClusterIP", "clusterIP": address, "clusterIPs": [address],
            "ipFamilies": ["IPv4"], "ipFamilyPolicy": "SingleStack",
            "ports": [{"name": "https", "protocol": "TCP", "port": 443, "targetPort": app.settings.port}]}}),
    );
    for object in crate::authz::policy::all() {
        if let Some(kind) = resources::Registry::builtin().by_kind(
            "rbac.authorization.k8s.io/v1",
            object::text(&object, "kind"),
        ) {
            add(kind, object);
        }
    }
    objects
}

/// Creates what is missing, and repairs default roles and bindings.
pub async fn bootstrap(app: &App) -> Result<(), EtcdError> {
    let objects = all(app);
    let mut writes = Vec::new();
    for (resource, object) in &objects {
        let repair: Repair = if resource.group == "rbac.authorization.k8s.io" {
            reconcile::repaired
        } else {
            |_, _| None
        };
        // After a restart, nearly everything is in place.
        let cached = app
            .cache(resource)
            .get(&resource.key(object::namespace(object), object::name(object)));
        if cached.is_none_or(|current| repair(&current, object).is_some()) {
            writes.push(ensure(app, resource, object, repair));
        }
    }
    for result in join_all(writes).await {
        result?;
    }
    endpoints(app).await
}

/// Given the stored object and the expected one, returns what to write, if anything.
type Repair = fn(&Value, &Value) -> Option<Value>;

/// Creates an object, or repairs the existing one.
pub async fn ensure(
    app: &App,
    resource: &Resource,
    object: &Value,
    repair: Repair,
) -> Result<(), EtcdError> {
    let key = resource.key(object::namespace(object), object::name(object));
    let mut written = app.etcd.put(&key, stored(object), 0, 0).await?;
    while matches!(written, Written::Lost) {
        let (found, _) = app.etcd.get(&key).await?;
        let (new, revision) = match &found {
            None => (Some(object.clone()), 0),
            Some(kv) => {
                let current = crate::cache::decode(kv);
                let new = current.and_then(|current| repair(&current, object));
                (new, kv.mod_revision)
            }
        };
        let Some(new) = new else { break };
        written = app.etcd.put(&key, stored(&new), revision, 0).await?;
    }
    Ok(())
}

/// The endpoints of `kubernetes.default`: this server's address, beside those of
/// other servers.
async fn endpoints(app: &App) -> Result<(), EtcdError> {
    let address = app.settings.advertise.to_string();
    let port = app.settings.port;
    let meta = |label: &str, value: &str| json!({"name": "kubernetes", "namespace": "default", "labels": {label: value}});
    let ports = json!([{"name": "https", "port": port, "protocol": "TCP"}]);
    let endpoints = json!({"metadata": meta("endpointslice.kubernetes.io/skip-mirror", "true"),
        "subsets": [{"addresses": [{"ip": address}], "ports": ports}]});
    let slice = json!({"metadata": meta("kubernetes.io/service-name", "kubernetes"),
        "addressType": "IPv4", "ports": ports,
        "endpoints": [{"addresses": [address], "conditions": {"ready": true}}]});
    for (resource, object) in [
        (&resources::ENDPOINTS, endpoints),
        (&resources::ENDPOINT_SLICES, slice),
    ] {
        let key = resource.key("default", "kubernetes");
        // Other API servers may be starting too, so retry on conflict.
        while !add_to(app, resource, &key, &object, &address).await? {}
    }
    Ok(())
}

/// Adds `address` to the object at `key`, or creates `object`. Returns false on a write conflict.
async fn add_to(
    app: &App,
    resource: &Resource,
    key: &str,
    object: &Value,
    address: &str,
) -> Result<bool, EtcdError> {
    let (found, _) = app.etcd.get(key).await?;
    let (bytes, revision) = match found {
        None => (stored(&complete(resource, object.clone())), 0),
        Some(kv) => {
            let Some(mut current) = crate::cache::decode(&kv) else {
                return Ok(true);
            };
            if !add_address(&mut current, address) {
                return Ok(true);
            }
            (stored(&current), kv.mod_revision)
        }
    };
    let written = app.etcd.put(key, bytes, revision, 0).await?;
    Ok(matches!(written, Written::Done(_)))
}

/// Adds this server's address to an Endpoints or EndpointSlice; false if it is there.
fn add_address(object: &mut Value, address: &str) -> bool {
    if let Some(list) = object.get_mut("endpoints").and_then(Value::as_array_mut) {
        if list
            .iter()
            .any(|e| object::list(e, "addresses").iter().any(|a| a == address))
        {
            return false;
        }
        list.push(json!({"addresses": [address], "conditions": {"ready": true}}));
        return true;
    }
    let Some(list) = object["subsets"][0]["addresses"].as_array_mut() else {
        return false;
    };
    if list.iter().any(|a| a["ip"] == address) {
        return false;
    }
    list.push(json!({"ip": address}));
    true
}
