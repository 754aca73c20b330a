//! Finds the clients and the addresses that a check names.

use std::{net::SocketAddr, os::unix::net::UnixStream};

use kube_api::object::{at, deleting, int, list, name, namespace, text, uid};
use kube_api::{resources, selector::LabelSelector};
use sandbox::NetworkView;
use serde_json::Value;

use super::keys::{ConnectProbe, Via};
use crate::{
    live::Found,
    probe::{Result, Scene},
    verdict::Outcome,
};

pub struct Source {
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

    pub fn node(scene: &Scene<'_>, name: &str) -> Result<Self> {
        match scene.node.fabric.node_network(name) {
            Ok(network) => Ok(Self::new(name, network)),
            Err(error) => Err(Outcome::could_not_look(name, error.to_string())),
        }
    }

    fn pod(scene: &Scene<'_>, pod: &Value) -> Result<Self> {
        let label = describe(pod);
        let statuses = list(pod, "status.containerStatuses");
        if statuses
            .iter()
            .all(|status| at(status, "state.running").is_null())
        {
            return Err(not_running(pod));
        }
        // The kubelet mounts these files from the Pod's directory into each container.
        let directory = format!("/{}/", uid(pod));
        let has_mount = |source: &str, point: &str| {
            source.contains(&directory) && matches!(point, "/etc/hosts" | "/dev/termination-log")
        };
        match scene
            .node
            .fabric
            .container_network(text(pod, "spec.nodeName"), &has_mount)
        {
            Ok(Some(network)) => Ok(Self::new(&label, network)),
            Ok(None) => Err(Outcome::could_not_look(
                label,
                "its processes were not found",
            )),
            Err(error) => Err(Outcome::could_not_look(label, error.to_string())),
        }
    }
}

#[derive(Default)]
pub struct Target {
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
pub async fn get(scene: &Scene<'_>, path: &str) -> Result<Value> {
    match Box::pin(scene.api.get(path)).await {
        Ok(Found::Object(object)) => Ok(*object),
        Ok(Found::Missing) => Ok(Value::Null),
        Err(reason) => Err(Outcome::could_not_look(path, reason)),
    }
}

/// The matching Pods that are neither finished nor terminating. Fails if there are none.
pub async fn pods(scene: &Scene<'_>, namespace: &str, selector: &str) -> Result<Vec<Value>> {
    let place = format!("namespace {namespace}");
    let parsed = LabelSelector::parse(selector)
        .map_err(|error| Outcome::could_not_look(&place, error.to_string()))?;
    let mut pods = list(
        &get(scene, &resources::PODS.path(namespace, "")).await?,
        "items",
    )
    .to_vec();
    pods.retain(|pod| {
        parsed.matches(at(pod, "metadata.labels"))
            && !deleting(pod)
            && !matches!(text(pod, "status.phase"), "Succeeded" | "Failed")
    });
    if pods.is_empty() {
        return Err(Outcome::failed(
            place,
            format!("no Pod matches {selector}"),
            "a running Pod with these labels",
        ));
    }
    Ok(pods)
}

/// At least one client, for a check without `from_labels`.
pub async fn sources(scene: &Scene<'_>, probe: &ConnectProbe) -> Result<Vec<Source>> {
    let namespace = probe.source_namespace();
    if probe.from_outside {
        Ok(vec![Source::new(
            "outside the cluster",
            NetworkView::default(),
        )])
    } else if probe.from_pods.is_empty() {
        Ok(vec![Source::node(scene, scene.node.name)?])
    } else {
        let pods = pods(scene, namespace, &probe.from_pods).await?;
        pods.iter().map(|pod| Source::pod(scene, pod)).collect()
    }
}

/// At least one target.
pub async fn targets(scene: &Scene<'_>, probe: &ConnectProbe, port: u16) -> Result<Vec<Target>> {
    if !probe.to_service.is_empty() {
        service_targets(scene, probe, port).await
    } else if probe.to_pods.is_empty() {
        Ok(vec![Target::default()])
    } else {
        let target = |pod| {
            Target::new(&describe(pod), text(pod, "status.podIP"), port)
                .ok_or_else(|| not_running(pod))
        };
        let pods = pods(scene, &probe.namespace, &probe.to_pods).await?;
        pods.iter().map(target).collect()
    }
}

async fn service_targets(
    scene: &Scene<'_>,
    probe: &ConnectProbe,
    port: u16,
) -> Result<Vec<Target>> {
    let place = format!("Service {}/{}", probe.namespace, probe.to_service);
    let service = get(
        scene,
        &resources::SERVICES.path(&probe.namespace, &probe.to_service),
    )
    .await?;
    if service.is_null() {
        return Err(Outcome::failed(place, "it does not exist", "it to exist"));
    }
    let ports = list(&service, "spec.ports");
    let Some(entry) = ports.iter().find(|entry| entry["port"] == port) else {
        let ports: Vec<_> = ports
            .iter()
            .map(|entry| entry["port"].to_string())
            .collect();
        return Err(Outcome::failed(
            place,
            format!("the ports [{}]", ports.join(", ")),
            format!("port {port}"),
        ));
    };
    let mut targets = Vec::new();
    let wanted = match probe.via {
        Via::ClusterIp => {
            targets.extend(Target::new(&place, text(&service, "spec.clusterIP"), port));
            "a cluster IP"
        }
        Via::NodePort => {
            let port = int(entry, "nodePort").and_then(|port| u16::try_from(port).ok());
            for node in list(&get(scene, &resources::NODES.path("", "")).await?, "items") {
                if let Some((ip, port)) = scene.addresses.get(name(node)).zip(port) {
                    targets.extend(Target::new(name(node), &ip.to_string(), port));
                }
            }
            "a node port"
        }
        Via::LoadBalancer => {
            for ingress in list(&service, "status.loadBalancer.ingress") {
                targets.extend(Target::new(&place, text(ingress, "ip"), port));
            }
            "an external address"
        }
    };
    if targets.is_empty() {
        let found = format!("type {} without {wanted}", text(&service, "spec.type"));
        return Err(Outcome::failed(place, found, wanted));
    }
    Ok(targets)
}
