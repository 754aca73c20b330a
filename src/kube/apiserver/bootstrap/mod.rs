//! The objects that every cluster starts with: namespaces, the Service `kubernetes`, RBAC's default
//! roles, the system priority classes, the APIServices of the built-in groups.
//!
//! Source: `plugin/pkg/auth/authorizer/rbac/bootstrappolicy/policy.go` and the post-start hooks of
//! 1.37. Existing objects are left as they are, except RBAC's and the Service's ports.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use component::{now, uuid};
use futures_util::future::join_all;
use kube_api::object::{self, set};
use kube_api::rbac::reconcile;
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};

use crate::app::App;
use crate::etcd::{EtcdError, WriteResult};

pub(crate) mod addresses;
mod endpoints;
pub(crate) mod identity;

/// How often a running server renews its leases and restores its objects.
const RENEW_INTERVAL: Duration = Duration::from_secs(10);

/// Adds what the server assigns to a new object.
pub(crate) fn with_server_fields(resource: &Resource, mut object: Value) -> Value {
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

/// The objects that come back if they are deleted, without a restart.
fn essential_objects(app: &App) -> Vec<(Arc<Resource>, Value)> {
    let mut objects = Vec::new();
    let mut add = |resource: &Arc<Resource>, object: Value| {
        objects.push((Arc::clone(resource), with_server_fields(resource, object)));
    };
    for name in ["default", "kube-system", "kube-public", "kube-node-lease"] {
        add(&resources::NAMESPACES, json!({"metadata": {"name": name}}));
    }
    let address = Ipv4Addr::from(app.settings.service_network.addr().to_bits() + 1).to_string();
    add(
        &resources::SERVICES,
        json!({"metadata": {"name": "kubernetes", "namespace": "default",
            "labels": {"component": "apiserver", "provider": "kubernetes"}},
        "spec": {"type": "ClusterIP", "clusterIP": address, "clusterIPs": [address],
            "ipFamilies": ["IPv4"], "ipFamilyPolicy": "SingleStack",
            "ports": [{"name": "https", "protocol": "TCP", "port": 443, "targetPort": app.settings.port}]}}),
    );
    let mut range = with_server_fields(
        &resources::SERVICE_CIDRS,
        json!({"metadata": {"name": "kubernetes"}, "spec": {"cidrs": [app.settings.service_network.trunc().to_string()]}}),
    );
    range["status"] = json!({"conditions": [{"type": "Ready", "status": "True", "reason": "",
        "message": "Kubernetes default Service CIDR is ready", "lastTransitionTime": range["metadata"]["creationTimestamp"]}]});
    objects.push((Arc::clone(&resources::SERVICE_CIDRS), range));
    objects
}

fn all(app: &App) -> Vec<(Arc<Resource>, Value)> {
    let mut objects = essential_objects(app);
    let mut add = |resource: &Arc<Resource>, object: Value| {
        objects.push((Arc::clone(resource), with_server_fields(resource, object)));
    };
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
    for service in crate::api_services::builtin() {
        add(&resources::API_SERVICES, service);
    }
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
pub(crate) async fn bootstrap(app: &App) -> Result<(), EtcdError> {
    let objects = all(app);
    let writes = objects.iter().map(|(resource, object)| {
        let repair: Repair = match resource.group.as_str() {
            "rbac.authorization.k8s.io" => reconcile::repaired,
            _ if resource.is(&resources::SERVICES) => {
                |old, new| replace_paths(old, new, &["spec.ports", "spec.type"])
            }
            _ => |_, _| None,
        };
        ensure_cached(app, resource, object, repair)
    });
    let (written, ()) = tokio::join!(join_all(writes), endpoints::reconcile(app));
    written.into_iter().collect()
}

/// Keeps the system namespaces, the Service `kubernetes` and its endpoints in place forever.
pub(crate) async fn maintain(app: Arc<App>) {
    loop {
        tokio::time::sleep(RENEW_INTERVAL).await;
        for (resource, object) in essential_objects(&app) {
            if let Err(error) = ensure_cached(&app, &resource, &object, |_, _| None).await {
                component::log::error(
                    "storage_rbac.go",
                    &format!(
                        "unable to create {} {}: {error}",
                        resource.singular,
                        object::name(&object)
                    ),
                );
            }
        }
        endpoints::reconcile(&app).await;
    }
}

/// Given the stored object and the expected one, returns what to write, if anything.
type Repair = fn(&Value, &Value) -> Option<Value>;

/// A [`Repair`] that takes the values at `paths` from `new`.
fn replace_paths(old: &Value, new: &Value, paths: &[&str]) -> Option<Value> {
    let mut merged = old.clone();
    for path in paths {
        object::copy(new, &mut merged, path);
    }
    (merged != *old).then_some(merged)
}

/// Like [`ensure`], but trusts the cache, which usually saves reading from etcd.
async fn ensure_cached(
    app: &App,
    resource: &Resource,
    object: &Value,
    repair: Repair,
) -> Result<(), EtcdError> {
    let key = resource.key(object::namespace(object), object::name(object));
    let done = match app.cache(resource).get(&key) {
        Some(current) => repair(&current, object).is_none(),
        None => matches!(
            app.etcd
                .put(&key, app.encode(resource, object), 0, 0)
                .await?,
            WriteResult::Done(_)
        ),
    };
    if done {
        return Ok(());
    }
    ensure(app, resource, object, repair).await
}

/// Creates an object, or repairs the existing one.
pub(crate) async fn ensure(
    app: &App,
    resource: &Resource,
    object: &Value,
    repair: Repair,
) -> Result<(), EtcdError> {
    let key = resource.key(object::namespace(object), object::name(object));
    loop {
        let (new, revision) = match app.etcd.get(&key).await?.0 {
            None => (Some(object.clone()), 0),
            Some(kv) => {
                let current = crate::cache::decode(&kv);
                let new = current.and_then(|current| repair(&current, object));
                (new, kv.mod_revision)
            }
        };
        let Some(new) = new else { return Ok(()) };
        if let WriteResult::Done(_) = app
            .etcd
            .put(&key, app.encode(resource, &new), revision, 0)
            .await?
        {
            return Ok(());
        }
    }
}
