//! Maintains the EndpointSlices of Services that have a selector. (`k8s.io/endpointslice`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::resources::{ENDPOINT_SLICES, NODES, PODS, SERVICES};
use kube_client::{Pod, Queue, Result};
use serde_json::{Value, json};

use super::{
    TRIGGER_TIME, describe_pod, group, inherited_labels, push, selected_pods, service_queue,
    target_port, trigger_time, write,
};
use crate::{Shared, owner};

const SERVICE_LABEL: &str = "kubernetes.io/service-name";
const MANAGED_BY: &str = "endpointslice.kubernetes.io/managed-by";
const MANAGER: Manager = Manager {
    name: "endpointslice-controller.k8s.io",
    max_endpoints: 100,
};

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = service_queue(shared);
    MANAGER.watch(shared, &queue);
    shared.work("endpointslice", &queue, 2, sync);
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    for kind in [&SERVICES, &PODS, &NODES] {
        shared.store(kind).synced().await;
    }
    // The garbage collector removes the slices of a deleted Service.
    let service = shared.store(&SERVICES).get(&key).unwrap_or_default();
    let Some(pods) = selected_pods(&shared, &service) else {
        return Ok(());
    };
    let mut wanted = Slices {
        metadata: json!({
            "labels": inherited_labels(&service),
            "annotations": {TRIGGER_TIME: trigger_time(&service, &pods)},
            "ownerReferences": [owner(&service, &SERVICES)],
        }),
        may_create: !object::is_deleting(&service),
        groups: Vec::new(),
    };
    let nodes = shared.store(&NODES);
    for pod in &pods {
        let node = nodes.get(text(pod, "spec.nodeName")).unwrap_or_default();
        let ports = list(&service, "spec.ports")
            .iter()
            .filter_map(|port| target_port(port, pod));
        let endpoint = endpoint(pod, &service, &node);
        wanted.add(Pod(pod).ip(), ports.collect(), endpoint);
    }
    if pods.is_empty() {
        // A placeholder tells clients that the Service has been processed.
        group(&mut wanted.groups, json!({"addressType": "IPv4"}));
    }
    MANAGER.reconcile(&shared, &key, &wanted).await
}

fn endpoint(pod: &Value, service: &Value, node: &Value) -> Value {
    let (serving, terminating) = (Pod(pod).is_ready(), object::is_deleting(pod));
    let ready = object::flag(service, "spec.publishNotReadyAddresses") || serving && !terminating;
    let mut endpoint = describe_pod(pod, service);
    endpoint["conditions"] =
        json!({"ready": ready, "serving": serving, "terminating": terminating});
    let distribution = text(service, "spec.trafficDistribution");
    let zone = object::label(node, "topology.kubernetes.io/zone");
    if !zone.is_empty() {
        endpoint["zone"] = zone.into();
        if ready && !distribution.is_empty() {
            endpoint["hints"]["forZones"] = json!([{"name": zone}]);
        }
    }
    if ready && distribution == "PreferSameNode" && !node.is_null() {
        endpoint["hints"]["forNodes"] = json!([{"name": object::name(node)}]);
    }
    endpoint
}

/// The slices that a Service should have.
#[derive(Default)]
pub(crate) struct Slices {
    /// Their labels, annotations and owner.
    pub metadata: Value,
    /// False while the owner is being deleted.
    pub may_create: bool,
    /// `addressType` and `ports`, and the `endpoints` that have them.
    pub groups: Vec<(Value, Value)>,
}

impl Slices {
    pub(crate) fn add(&mut self, ip: &str, mut ports: Vec<Value>, mut endpoint: Value) {
        for port in &mut ports {
            object::set_default(port, "name", json!(""));
        }
        endpoint["addresses"] = json!([ip]);
        let family = if ip.contains(':') { "IPv6" } else { "IPv4" };
        let key = json!({"addressType": family, "ports": ports});
        push(group(&mut self.groups, key), "endpoints", endpoint);
    }
}

/// One of the two controllers that write EndpointSlices.
#[derive(Clone, Copy)]
pub(crate) struct Manager {
    pub name: &'static str,
    pub max_endpoints: usize,
}

impl Manager {
    /// Queues a Service whenever one of its slices changes, so that edits are undone.
    pub(crate) fn watch(self, shared: &Shared, queue: &Arc<Queue>) {
        let queue = Arc::clone(queue);
        shared.store(&ENDPOINT_SLICES).on_change(move |old, new| {
            for slice in old.into_iter().chain(new) {
                if object::label(slice, MANAGED_BY) == self.name {
                    let service = object::label(slice, SERVICE_LABEL);
                    queue.add(format!("{}/{service}", object::namespace(slice)));
                }
            }
        });
    }

    /// Writes the slices of the Service `key`, reusing the existing ones where possible.
    pub(crate) async fn reconcile(self, shared: &Shared, key: &str, wanted: &Slices) -> Result<()> {
        let store = shared.store(&ENDPOINT_SLICES);
        store.synced().await;
        let (namespace, name) = key.split_once('/').unwrap_or_default();
        let mut spare = store.in_namespace(namespace);
        spare.retain(|slice| {
            object::label(slice, SERVICE_LABEL) == name
                && object::label(slice, MANAGED_BY) == self.name
                && !object::is_deleting(slice)
        });
        let mut take = |fits: &dyn Fn(&Value) -> bool| {
            Some(spare.remove(spare.iter().position(|old| fits(old))?))
        };
        let mut missing = self.objects(wanted, namespace, name);
        missing.retain(|new| take(&|old| is_up_to_date(old, new)).is_none());
        for mut new in missing {
            let old = take(&|old| is_reusable(old, &new) && old["ports"] == new["ports"])
                .or_else(|| take(&|old| is_reusable(old, &new)));
            match old {
                Some(old) => {
                    for field in ["name", "uid", "resourceVersion", "finalizers"] {
                        object::copy(&old["metadata"], &mut new["metadata"], field);
                    }
                }
                None if wanted.may_create => {}
                None => continue,
            }
            write(shared, &store, &new).await?;
        }
        for old in spare {
            shared.delete(&ENDPOINT_SLICES, &old, "").await?;
        }
        Ok(())
    }

    fn objects(self, wanted: &Slices, namespace: &str, service: &str) -> Vec<Value> {
        let mut metadata = wanted.metadata.clone();
        metadata["generateName"] = format!("{service}-").into();
        metadata["namespace"] = namespace.into();
        metadata["labels"][SERVICE_LABEL] = service.into();
        metadata["labels"][MANAGED_BY] = self.name.into();
        let mut slices = Vec::new();
        for (key, members) in &wanted.groups {
            let endpoints = list(members, "endpoints");
            let placeholder = endpoints.is_empty().then_some(endpoints);
            for chunk in endpoints.chunks(self.max_endpoints).chain(placeholder) {
                slices.push(
                    json!({"metadata": metadata, "addressType": key["addressType"],
                    "ports": list(key, "ports"), "endpoints": chunk}),
                );
            }
        }
        slices
    }
}

fn is_reusable(old: &Value, new: &Value) -> bool {
    ["addressType", "metadata.ownerReferences"]
        .iter()
        .all(|path| at(old, path) == at(new, path))
}

fn is_up_to_date(old: &Value, new: &Value) -> bool {
    let mut annotations = object::map(new, "metadata.annotations")
        .into_iter()
        .flatten();
    is_reusable(old, new)
        && at(old, "metadata.labels") == at(new, "metadata.labels")
        && annotations
            .all(|(key, value)| key == TRIGGER_TIME || value == object::annotation(old, key))
        && ["ports", "endpoints"]
            .iter()
            .all(|path| list(old, path) == list(new, path))
}
