//! Maintains the Endpoints of Services that have a selector. (`pkg/controller/endpoint`, 1.37.)

pub(crate) mod mirroring;
pub(crate) mod slices;

use std::sync::Arc;

use kube_api::object::{self, at, int, list, set, text};
use kube_api::resources::{ENDPOINTS, PODS, SERVICES};
use kube_api::selector::LabelSelector;
use kube_client::{Informer, Pod, Queue, Result};
use serde_json::{Value, json};

use super::Shared;

const TRIGGER_TIME: &str = "endpoints.kubernetes.io/last-change-trigger-time";
const LEADER: &str = "control-plane.alpha.kubernetes.io/leader";

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let (queue, endpoints) = (service_queue(shared), shared.store(&ENDPOINTS));
    // Manually created Endpoints are left alone, with or without a Service.
    let wake = Arc::clone(&queue);
    endpoints.on_change(move |old, new| {
        if let (Some(deleted), None) = (old, new) {
            wake.add(object::key(deleted));
        }
    });
    let wake = Arc::clone(&queue);
    tokio::spawn(async move {
        endpoints.synced().await;
        // Their Services may have gone while no controller ran.
        for left in endpoints.all() {
            if object::annotation(&left, LEADER).is_empty() {
                wake.add(object::key(&left));
            }
        }
    });
    shared.work("endpoints", &queue, 2, sync);
}

fn enqueue_changes(store: &Informer, queue: &Arc<Queue>) {
    let queue = Arc::clone(queue);
    store.on_change(move |old, new| {
        if let Some(object) = new.or(old) {
            queue.add(object::key(object));
        }
    });
}

/// A queue of the Services that have changed, or whose Pods have.
fn service_queue(shared: &Shared) -> Arc<Queue> {
    let (queue, services) = (Queue::new(), shared.store(&SERVICES));
    enqueue_changes(&services, &queue);
    let wake = Arc::clone(&queue);
    shared.store(&PODS).on_change(move |old, new| {
        let state = |pod: &Value| {
            let paths = [
                "metadata.labels",
                "metadata.deletionTimestamp",
                "status.podIP",
                "status.phase",
            ];
            (paths.map(|path| at(pod, path).clone()), Pod(pod).is_ready())
        };
        let Some(pod) = new.or(old).filter(|_| old.map(state) != new.map(state)) else {
            return;
        };
        for service in services.in_namespace(object::namespace(pod)) {
            let mut versions = old.into_iter().chain(new);
            if let Some(selector) = selector(&service)
                && versions.any(|pod| selector.matches(at(pod, "metadata.labels")))
            {
                wake.add(object::key(&service));
            }
        }
    });
    queue
}

/// `None` if the Service's endpoints don't come from Pods.
fn selector(service: &Value) -> Option<LabelSelector> {
    let labels = at(service, "spec.selector");
    let applies = !labels.as_object()?.is_empty() && text(service, "spec.type") != "ExternalName";
    applies.then(|| LabelSelector::from_map(labels))
}

/// The selected Pods that have an address, sorted by it; `None` without a [`selector`].
fn selected_pods(shared: &Shared, service: &Value) -> Option<Vec<Arc<Value>>> {
    let selector = selector(service)?;
    let mut pods = shared.store(&PODS).in_namespace(object::namespace(service));
    pods.retain(|pod| {
        selector.matches(at(pod, "metadata.labels"))
            && !Pod(pod).ip().is_empty()
            && !Pod(pod).is_finished()
    });
    pods.sort_by(|a, b| Pod(a).ip().cmp(Pod(b).ip()));
    Some(pods)
}

/// A Service's port as an endpoint's; `None` if the Pod lacks the named target port.
fn target_port(port: &Value, pod: &Value) -> Option<Value> {
    let sidecars = list(pod, "spec.initContainers")
        .iter()
        .filter(|container| text(container, "restartPolicy") == "Always");
    let number = match at(port, "targetPort") {
        Value::String(name) => list(pod, "spec.containers")
            .iter()
            .chain(sidecars)
            .flat_map(|container| list(container, "ports"))
            .find(|p| text(p, "name") == name && text(p, "protocol") == text(port, "protocol"))
            .and_then(|p| int(p, "containerPort")),
        number => number.as_i64(),
    };
    let mut target = json!({"port": number?});
    for field in ["name", "protocol", "appProtocol"] {
        object::copy(port, &mut target, field);
    }
    Some(target)
}

/// The fields that describe a Pod in both Endpoints and EndpointSlices.
fn describe_pod(pod: &Value, service: &Value) -> Value {
    let mut fields = json!({"targetRef": {"kind": "Pod", "namespace": object::namespace(pod),
        "name": object::name(pod), "uid": object::uid(pod)}});
    object::copy(&pod["spec"], &mut fields, "nodeName");
    if text(pod, "spec.subdomain") == object::name(service) {
        object::copy(&pod["spec"], &mut fields, "hostname");
    }
    fields
}

fn inherited_labels(service: &Value) -> Value {
    let mut labels = at(service, "metadata.labels").clone();
    if text(service, "spec.clusterIP") == "None" {
        labels["service.kubernetes.io/headless"] = json!("");
    }
    labels
}

/// When the Service was created or, if that is later, a Pod's readiness last changed.
fn trigger_time<'a>(service: &'a Value, pods: &'a [Arc<Value>]) -> &'a str {
    let conditions = pods
        .iter()
        .filter_map(|pod| object::condition(pod, "Ready"));
    conditions
        .map(|ready| text(ready, "lastTransitionTime"))
        .fold(text(service, "metadata.creationTimestamp"), Ord::max)
}

/// Appends to a list in an object, creating the list if necessary.
fn push(object: &mut Value, field: &str, item: Value) {
    match &mut object[field] {
        Value::Array(items) => items.push(item),
        missing => *missing = json!([item]),
    }
}

/// Creates an object, or updates it if it has a UID.
async fn write(shared: &Shared, store: &Informer, new: &Value) -> Result<()> {
    let (client, kind) = (&shared.client, &store.resource);
    let namespace = object::namespace(new);
    let written = match object::uid(new) {
        "" => client.create(kind, namespace, new.clone()).await,
        _ => client.update(kind, new, "").await,
    };
    match written {
        Err(error) if error.is_terminating() => Ok(()),
        written => written.map(|written| store.observe(&written)),
    }
}

/// Ports that have the same addresses share a subset.
fn subsets(service: &Value, pods: &[Arc<Value>]) -> Vec<Value> {
    let publish = object::flag(service, "spec.publishNotReadyAddresses");
    let mut by_port = Vec::new();
    for pod in pods
        .iter()
        .filter(|pod| publish || !object::is_deleting(pod))
    {
        let mut address = describe_pod(pod, service);
        address["ip"] = at(pod, "status.podIP").clone();
        let is_ready = publish || Pod(pod).is_ready();
        let field = if is_ready {
            "addresses"
        } else {
            "notReadyAddresses"
        };
        let ports = match list(service, "spec.ports") {
            [] => vec![Value::Null],
            ports => ports
                .iter()
                .filter_map(|port| target_port(port, pod))
                .collect(),
        };
        for port in ports {
            push(group(&mut by_port, port), field, address.clone());
        }
    }
    let mut by_addresses = Vec::new();
    for (port, addresses) in by_port {
        let ports = group(&mut by_addresses, addresses);
        if !port.is_null() {
            push(ports, "ports", port);
        }
    }
    let merge = |(mut subset, ports): (Value, Value)| {
        object::copy(&ports, &mut subset, "ports");
        subset
    };
    by_addresses.into_iter().map(merge).collect()
}

/// Finds the group with a key, or adds an empty one.
fn group(groups: &mut Vec<(Value, Value)>, key: Value) -> &mut Value {
    let index = groups
        .iter()
        .position(|group| group.0 == key)
        .unwrap_or_else(|| {
            groups.push((key, json!({})));
            groups.len() - 1
        });
    &mut groups[index].1
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    for kind in [&SERVICES, &PODS, &ENDPOINTS] {
        shared.store(kind).synced().await;
    }
    let store = shared.store(&ENDPOINTS);
    let (service, current) = match (shared.store(&SERVICES).get(&key), store.get(&key)) {
        (Some(service), current) => (service, current),
        (None, Some(left)) => return shared.delete(&ENDPOINTS, &left, "").await,
        (None, None) => return Ok(()),
    };
    let Some(pods) = selected_pods(&shared, &service) else {
        return Ok(());
    };
    let (subsets, mut labels) = (subsets(&service, &pods), inherited_labels(&service));
    labels["endpoints.kubernetes.io/managed-by"] = json!("endpoint-controller");
    let mut new = match current.as_deref() {
        Some(old) if list(old, "subsets") == subsets && *at(old, "metadata.labels") == labels => {
            return Ok(());
        }
        Some(old) => old.clone(),
        None => {
            json!({"metadata": {"name": object::name(&service), "namespace": object::namespace(&service)}})
        }
    };
    set(&mut new, "metadata.labels", labels);
    set(&mut new, "subsets", subsets.into());
    object::set_annotation(&mut new, TRIGGER_TIME, trigger_time(&service, &pods));
    write(&shared, &store, &new).await
}
