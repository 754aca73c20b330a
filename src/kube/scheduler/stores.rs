//! The objects that the scheduler watches.

use std::sync::Arc;

use kube_api::{object, resources};
use kube_client::{Informer, Pod};
use serde_json::Value;

/// What the plugins read of the spec of a Pod that has a node.
const BOUND_SPEC_FIELDS: &[&str] = &[
    "affinity",
    "containers",
    "hostNetwork",
    "initContainers",
    "nodeName",
    "overhead",
    "priority",
    "resources",
    "volumes",
];

pub(crate) struct Stores {
    pub pods: Arc<Informer>,
    pub nodes: Arc<Informer>,
    pub namespaces: Arc<Informer>,
    pub claims: Arc<Informer>,
    pub classes: Arc<Informer>,
    pub volumes: Arc<Informer>,
    pub budgets: Arc<Informer>,
    pub services: Arc<Informer>,
    pub controllers: Arc<Informer>,
    pub replica_sets: Arc<Informer>,
    pub stateful_sets: Arc<Informer>,
}

impl Stores {
    pub(crate) fn new() -> Self {
        Self {
            pods: Informer::trimmed(&resources::PODS, "", trim_pod),
            nodes: Informer::trimmed(&resources::NODES, "", trim_node),
            namespaces: Informer::new(&resources::NAMESPACES, ""),
            claims: Informer::new(&resources::PERSISTENT_VOLUME_CLAIMS, ""),
            classes: Informer::new(&resources::STORAGE_CLASSES, ""),
            volumes: Informer::new(&resources::PERSISTENT_VOLUMES, ""),
            budgets: Informer::new(&resources::POD_DISRUPTION_BUDGETS, ""),
            services: Informer::new(&resources::SERVICES, ""),
            controllers: Informer::new(&resources::REPLICATION_CONTROLLERS, ""),
            replica_sets: Informer::new(&resources::REPLICA_SETS, ""),
            stateful_sets: Informer::new(&resources::STATEFUL_SETS, ""),
        }
    }

    pub(crate) fn all(&self) -> [&Arc<Informer>; 11] {
        [
            &self.pods,
            &self.nodes,
            &self.namespaces,
            &self.claims,
            &self.classes,
            &self.volumes,
            &self.budgets,
            &self.services,
            &self.controllers,
            &self.replica_sets,
            &self.stateful_sets,
        ]
    }
}

fn trim_node(node: &mut Value) {
    object::remove(node, "metadata.managedFields");
}

/// Of a Pod that has a node, keeps only what can matter to other Pods. Any other Pod stays whole,
/// because its status is written back.
fn trim_pod(pod: &mut Value) {
    object::remove(pod, "metadata.managedFields");
    if Pod(pod).node_name().is_none() {
        return;
    }
    object::remove(pod, "metadata.annotations");
    object::remove(pod, "metadata.ownerReferences");
    keep_fields(&mut pod["spec"], BOUND_SPEC_FIELDS);
    retain(pod, "/status/conditions", |condition| {
        condition["type"] == "DisruptionTarget" || condition["type"] == "PodResizePending"
    });
    retain(pod, "/spec/volumes", |volume| {
        volume["persistentVolumeClaim"].is_object() || volume["ephemeral"].is_object()
    });
    for path in ["/spec/containers", "/spec/initContainers"] {
        let containers = pod.pointer_mut(path).and_then(Value::as_array_mut);
        for container in containers.into_iter().flatten() {
            keep_fields(container, &["name", "ports", "resources", "restartPolicy"]);
        }
    }
}

fn keep_fields(object: &mut Value, names: &[&str]) {
    if let Value::Object(fields) = object {
        fields.retain(|name, _| names.contains(&name.as_str()));
    }
}

fn retain(object: &mut Value, pointer: &str, keep: fn(&Value) -> bool) {
    if let Some(Value::Array(items)) = object.pointer_mut(pointer) {
        items.retain(keep);
        items.shrink_to_fit();
    }
}
