//! Finds the clients and the addresses that a check names.

use std::{net::SocketAddr, os::unix::net::UnixStream};

use kube_api::object::{at, int, is_deleting, list, name, namespace, text};
use kube_api::{resources, selector::LabelSelector};
use sandbox::NetworkView;
use serde_json::Value;

use super::keys::{ConnectProbe, Via};
use crate::{
    live::Found,
    probe::{ProbeContext, Result},
    verdict::Outcome,
};

pub(crate) struct Source {
    pub label: String,
    pub network: NetworkView,
    /// Calico knows a guest for as long as these connections are open.
    pub _registrations: Vec<UnixStream>,
}

impl Source {
    fn new(label: &str, network: NetworkView) -> Self {
        Self {
            label: label.into(),
            network,
            _registrations: Vec::new(),
        }
    }

    pub(crate) fn node(context: &ProbeContext<'_>, name: &str) -> Result<Self> {
        match context.node.sandbox.node_network(name) {
            Ok(network) => Ok(Self::new(name, network)),
            Err(error) => Err(Outcome::sandbox_error(name, &error)),
        }
    }

    fn pod(context: &ProbeContext<'_>, pod: &Value) -> Result<Self> {
        let label = describe(pod);
        let statuses = list(pod, "status.containerStatuses");
        if statuses
            .iter()
            .all(|status| at(status, "state.running").is_null())
        {
            return Err(not_running(pod));
        }
        match context.pod_network(pod) {
            Ok(Some(network)) => Ok(Self::new(&label, network)),
            Ok(None) => Err(Outcome::error(label, "its processes were not found")),
            Err(error) => Err(Outcome::sandbox_error(label, &error)),
        }
    }
}

#[derive(Default)]
pub(crate) struct Target {
    /// What follows the URL in messages.
    pub label: String,
    /// `None` means the URL's host.
    pub address: Option<SocketAddr>,
}

impl Target {
    /// `None` if `ip` isn't an address.
    fn new(what: &str, ip: &str, port: u16) -> Option<Self> {
        let address = SocketAddr::new(ip.parse().ok()?, port);
        Some(Self {
            label: format!(" ({what}, {address})"),
            address: Some(address),
        })
    }
}

fn describe(pod: &Value) -> String {
    format!("Pod {}/{}", namespace(pod), name(pod))
}

fn not_running(pod: &Value) -> Outcome {
    Outcome::failed(describe(pod), "it is not running", "a running Pod")
}

/// Null if there is no such object.
pub(crate) async fn get(context: &ProbeContext<'_>, path: &str) -> Result<Value> {
    match Box::pin(context.api.get(path)).await {
        Ok(Found::Object(object)) => Ok(*object),
        Ok(Found::Missing) => Ok(Value::Null),
        Err(reason) => Err(Outcome::error(path, reason)),
    }
}

/// The matching Pods that are neither finished nor terminating. Fails if there are none.
pub(crate) async fn pods(
    context: &ProbeContext<'_>,
    namespace: &str,
    selector: &str,
) -> Result<Vec<Value>> {
    let location = format!("namespace {namespace}");
    let parsed = LabelSelector::parse(selector)
        .map_err(|error| Outcome::error(&location, error.to_string()))?;
    let mut pods = list(
        &get(context, &resources::PODS.path(namespace, "")).await?,
        "items",
    )
    .to_vec();
    pods.retain(|pod| {
        parsed.matches(at(pod, "metadata.labels"))
            && !is_deleting(pod)
            && !matches!(text(pod, "status.phase"), "Succeeded" | "Failed")
    });
    if pods.is_empty() {
        return Err(Outcome::failed(
            location,
            format!("no Pod matches {selector}"),
            "a running Pod with these labels",
        ));
    }
    Ok(pods)
}

/// At least one client, for a check without `from_labels`.
pub(crate) async fn sources(
    context: &ProbeContext<'_>,
    probe: &ConnectProbe,
) -> Result<Vec<Source>> {
    let namespace = probe.source_namespace();
    if probe.from_outside {
        Ok(vec![Source::new(
            "outside the cluster",
            NetworkView::default(),
        )])
    } else if probe.from_pods.is_empty() {
        Ok(vec![Source::node(context, context.node.name)?])
    } else {
        let pods = pods(context, namespace, &probe.from_pods).await?;
        pods.iter().map(|pod| Source::pod(context, pod)).collect()
    }
}

/// At least one target.
pub(crate) async fn targets(
    context: &ProbeContext<'_>,
    probe: &ConnectProbe,
    port: u16,
) -> Result<Vec<Target>> {
    if !probe.to_service.is_empty() {
        service_targets(context, probe, port).await
    } else if probe.to_pods.is_empty() {
        Ok(vec![Target::default()])
    } else {
        let target = |pod| {
            Target::new(&describe(pod), text(pod, "status.podIP"), port)
                .ok_or_else(|| not_running(pod))
        };
        let pods = pods(context, &probe.namespace, &probe.to_pods).await?;
        pods.iter().map(target).collect()
    }
}

async fn service_targets(
    context: &ProbeContext<'_>,
    probe: &ConnectProbe,
    port: u16,
) -> Result<Vec<Target>> {
    let location = format!("Service {}/{}", probe.namespace, probe.to_service);
    let service = get(
        context,
        &resources::SERVICES.path(&probe.namespace, &probe.to_service),
    )
    .await?;
    if service.is_null() {
        return Err(crate::messages::missing(
            location,
            "Service",
            &probe.to_service,
        ));
    }
    let ports = list(&service, "spec.ports");
    let Some(entry) = ports.iter().find(|entry| entry["port"] == port) else {
        let ports: Vec<_> = ports
            .iter()
            .map(|entry| entry["port"].to_string())
            .collect();
        return Err(Outcome::failed(
            location,
            format!("the ports [{}]", ports.join(", ")),
            format!("port {port}"),
        ));
    };
    let mut targets = Vec::new();
    let wanted = match probe.via {
        Via::ClusterIp => {
            targets.extend(Target::new(
                &location,
                text(&service, "spec.clusterIP"),
                port,
            ));
            "a cluster IP"
        }
        Via::NodePort => {
            let port = int(entry, "nodePort").and_then(|port| u16::try_from(port).ok());
            for node in list(
                &get(context, &resources::NODES.path("", "")).await?,
                "items",
            ) {
                if let Some((ip, port)) = context.addresses.get(name(node)).zip(port) {
                    targets.extend(Target::new(name(node), &ip.to_string(), port));
                }
            }
            "a node port"
        }
        Via::LoadBalancer => {
            for ingress in list(&service, "status.loadBalancer.ingress") {
                targets.extend(Target::new(&location, text(ingress, "ip"), port));
            }
            "an external address"
        }
    };
    if targets.is_empty() {
        let found = format!("type {} without {wanted}", text(&service, "spec.type"));
        return Err(Outcome::failed(location, found, wanted));
    }
    Ok(targets)
}
