//! Waits until Services route as the API says. Otherwise one that was just broken might still answer.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use kube_api::object::{
    at, flag, is_condition_true, is_deleting, list, name, namespace, text, uid,
};
use kube_api::resources::{ENDPOINT_SLICES, PODS, Resource, SERVICES};
use kube_api::selector::LabelSelector;
use serde_json::{Map, Value};

use super::endpoints::get;
use crate::{
    probe::{ProbeContext, Result},
    verdict::Outcome,
};

/// How long to wait for the EndpointSlice controller, and for each kube-proxy.
const TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const KUBE_PROXY_METRICS: (Ipv4Addr, u16) = (Ipv4Addr::LOCALHOST, 10249);

/// Waits once per grading. If a component is down or can't reach the API, the rules stay as they are,
/// and the checks show what that means.
///
/// # Errors
/// A kube-proxy hangs, so that its rules may still change.
pub(crate) async fn await_rules(context: &ProbeContext<'_>) -> Result<()> {
    static RESULT: OnceLock<Result<()>> = OnceLock::new();
    if let Some(result) = RESULT.get() {
        return result.clone();
    }
    let result = sync_all(context).await;
    RESULT.get_or_init(|| result).clone()
}

async fn sync_all(context: &ProbeContext<'_>) -> Result<()> {
    let (mut proxy_nodes, mut has_controller) = (Vec::new(), false);
    for node in context.nodes() {
        let processes = node.sandbox.node_processes(node.name).unwrap_or_default();
        let runs = |program| processes.iter().any(|process| process.name() == program);
        has_controller |= runs("kube-controller-manager");
        if runs("kube-proxy") {
            proxy_nodes.push(node);
        }
    }
    // The controller never sees what `verify --mutate` shows to the grader.
    if has_controller && context.api.substitutes.0.is_empty() {
        let began = Instant::now();
        while has_stale_slices(context).await == Some(true) && began.elapsed() < TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    for node in proxy_nodes {
        let network = node.sandbox.node_network(node.name);
        if let Ok(Err(error)) = network.and_then(|network| network.run(&request_sync))
            && error.kind() == ErrorKind::WouldBlock
        {
            let reason = format!("it didn't answer within {} s", TIMEOUT.as_secs());
            return Err(Outcome::error(
                format!("kube-proxy on {}", node.name),
                reason,
            ));
        }
    }
    Ok(())
}

/// Returns when kube-proxy begins its answer. See `book/src/network.md`.
fn request_sync() -> io::Result<()> {
    let mut stream = TcpStream::connect_timeout(&KUBE_PROXY_METRICS.into(), TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(b"GET /sync HTTP/1.1\r\nHost: localhost\r\n\r\n")?;
    stream.read_exact(&mut [0])
}

/// `None` if the API doesn't answer.
async fn has_stale_slices(context: &ProbeContext<'_>) -> Option<bool> {
    let all = async |kind: &Resource| get(context, &kind.path("", "")).await.ok();
    let services = all(&SERVICES).await?;
    let pods = all(&PODS).await?;
    let slices = all(&ENDPOINT_SLICES).await?;
    Some(list(&slices, "items").iter().any(|slice| {
        let labels = at(slice, "metadata.labels");
        let service = list(&services, "items").iter().find(|service| {
            namespace(service) == namespace(slice)
                && labels["kubernetes.io/service-name"] == name(service)
        });
        labels["endpointslice.kubernetes.io/managed-by"] == "endpointslice-controller.k8s.io"
            && service.is_some_and(|service| is_stale(slice, service, list(&pods, "items")))
    }))
}

/// Whether the controller has yet to withdraw a ready endpoint. One that it has yet to add doesn't
/// count, because a check that fails is repeated anyway.
fn is_stale(slice: &Value, service: &Value, pods: &[Value]) -> bool {
    let labels = at(service, "spec.selector");
    // The controller leaves the slices of such Services alone.
    if labels.as_object().is_none_or(Map::is_empty) || text(service, "spec.type") == "ExternalName"
    {
        return false;
    }
    let selector = LabelSelector::from_map(labels);
    let is_backend = |pod: &Value| {
        let is_ready = is_condition_true(pod, "Ready") && !is_deleting(pod);
        selector.matches(at(pod, "metadata.labels"))
            && (is_ready || flag(service, "spec.publishNotReadyAddresses"))
            && list(slice, "ports")
                .iter()
                .all(|port| is_target(port, service, pod))
    };
    let endpoints = list(slice, "endpoints").iter();
    endpoints
        .filter(|endpoint| flag(endpoint, "conditions.ready"))
        .any(|endpoint| {
            let pod = pods
                .iter()
                .find(|pod| uid(pod) == text(endpoint, "targetRef.uid"));
            !pod.is_some_and(is_backend)
        })
}

/// Whether a slice's port is where the Service's port of that name leads in `pod`.
fn is_target(port: &Value, service: &Value, pod: &Value) -> bool {
    let has_named_port = |wanted: &Value| {
        let containers = ["spec.containers", "spec.initContainers"].map(|path| list(pod, path));
        let mut ports = containers
            .into_iter()
            .flatten()
            .flat_map(|one| list(one, "ports"));
        ports.any(|own| own["name"] == *wanted && own["containerPort"] == port["port"])
    };
    list(service, "spec.ports").iter().any(|own| {
        text(own, "name") == text(port, "name")
            && (own["targetPort"] == port["port"] || has_named_port(&own["targetPort"]))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_slice_is_stale_if_it_leads_where_the_service_no_longer_does() {
        let current = json!({
            "service": {"spec": {"selector": {"app": "a"}, "ports": [{"targetPort": 80}]}},
            "pod": {
                "metadata": {"uid": "1", "labels": {"app": "a"}},
                "spec": {"containers": [{"ports": [{"name": "http", "containerPort": 80}]}]},
                "status": {"conditions": [{"type": "Ready", "status": "True"}]},
            },
            "slice": {
                "ports": [{"name": "", "port": 80}],
                "endpoints": [{"conditions": {"ready": true}, "targetRef": {"uid": "1"}}],
            },
        });
        for (pointer, value, expected) in [
            ("/service/spec/selector/app", json!("a"), false),
            ("/service/spec/selector/app", json!("b"), true),
            ("/service/spec/selector", Value::Null, false),
            ("/service/spec/ports/0/targetPort", json!(8080), true),
            ("/service/spec/ports/0/targetPort", json!("http"), false),
            ("/service/spec/ports/0/targetPort", json!("https"), true),
            ("/pod/metadata/uid", json!("2"), true),
            ("/pod/status/conditions/0/status", json!("False"), true),
            ("/slice/endpoints", Value::Null, false),
        ] {
            let mut all = current.clone();
            *all.pointer_mut(pointer).unwrap() = value.clone();
            let found = is_stale(&all["slice"], &all["service"], &[all["pod"].clone()]);
            assert_eq!(found, expected, "{pointer} = {value}");
        }
    }
}
