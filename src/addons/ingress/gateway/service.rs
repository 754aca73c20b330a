//! The Service that gives each Gateway its own address.
//!
//! It has no selector, because the controller's Pods are in another namespace. Its EndpointSlice
//! points to them, with a target port that no other Gateway uses. The Services are the only record
//! of those ports, so replicas and restarted Pods agree on them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kube_api::object::{self, at, list, text};
use serde_json::{Value, json};

use super::conditions::{Checked, refuse};
use super::reference::{self, GROUP};
use crate::cluster::{self, Cluster, SERVICE_NAME};
use crate::plan::{Plan, Verb};

/// The API group of NginxProxy.
pub(crate) const NGINX_GROUP: &str = "gateway.nginx.org";
const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
const MANAGER: &str = "nginx-gateway";
/// Above the health port, and below the ephemeral ports.
const TARGET_PORTS: Range<u16> = 10_000..30_000;

pub(crate) struct Services<'a> {
    cluster: &'a Cluster,
    /// The controller's ready Pods, as endpoints.
    pods: Vec<Value>,
    /// The Gateway's UID and the listener's port for each target port in use.
    targets: BTreeMap<u16, (&'a str, u16)>,
}

/// How a Gateway is reached.
#[derive(Default)]
pub(crate) struct Exposure<'a> {
    /// `None` until traffic can flow.
    pub address: Option<&'a str>,
    /// The target port for each listener port.
    pub targets: BTreeMap<u16, u16>,
}

/// The UID of the Gateway for which we created a Service.
fn gateway_uid(service: &Value) -> Option<&str> {
    let owner = object::controller_of(service)?;
    (object::label(service, MANAGED_BY) == MANAGER).then(|| text(owner, "uid"))
}

/// What the NginxProxy of a GatewayClass says about Services; null if there is none.
pub(crate) fn settings<'a>(cluster: &'a Cluster, class: &Value) -> Checked<&'a Value> {
    let parameters = at(class, "spec.parametersRef");
    if parameters.is_null() {
        return Ok(&Value::Null);
    }
    if !reference::refers_to(parameters, NGINX_GROUP, "NginxProxy") {
        return refuse(
            "InvalidParameters",
            "spec.parametersRef must refer to an NginxProxy",
        );
    }
    let key = reference::key(class, parameters);
    match cluster.get("NginxProxy", &key) {
        Some(proxy) => Ok(at(proxy, "spec.kubernetes.service")),
        None => refuse(
            "InvalidParameters",
            &format!("NginxProxy {key:?} does not exist"),
        ),
    }
}

/// The spec of a Gateway's Service. Unless `settings` has a type, the user may change it.
fn spec(settings: &Value, existing: Option<&Value>, mut ports: Vec<Value>) -> Value {
    let current = existing.map_or("LoadBalancer", |service| text(service, "spec.type"));
    let kind = settings["type"].as_str().unwrap_or(current);
    for wanted in list(settings, "nodePorts") {
        let port = (ports.iter_mut()).find(|port| port["port"] == wanted["listenerPort"]);
        if let Some(port) = port.filter(|_| kind != "ClusterIP") {
            port["nodePort"] = wanted["port"].clone();
        }
    }
    json!({"type": kind, "ports": ports})
}

impl<'a> Services<'a> {
    /// Deletes the Services that belong to none of `gateways`. `own_service` is the
    /// `namespace/name` of the Service that selects the controller's Pods.
    pub(crate) fn new(
        cluster: &'a Cluster,
        plan: &mut Plan,
        own_service: &str,
        gateways: &[&Value],
    ) -> Self {
        let mut targets = BTreeMap::new();
        for service in cluster.all("Service") {
            let Some(uid) = gateway_uid(service) else {
                continue;
            };
            if !object::is_deleting(service)
                && gateways.iter().all(|gateway| object::uid(gateway) != uid)
            {
                plan.writes.push((Verb::Delete, "Service", service.clone()));
            }
            for port in list(service, "spec.ports") {
                let target = cluster::port(port, "targetPort")
                    .filter(|target| TARGET_PORTS.contains(target));
                if let Some((target, port)) = target.zip(cluster::port(port, "port")) {
                    targets.insert(target, (uid, port));
                }
            }
        }
        let pods = cluster
            .get("Service", own_service)
            .map(|service| cluster.ready_endpoints(service));
        let pods = pods
            .into_iter()
            .flatten()
            .map(|(pod, _)| pod.clone())
            .collect();
        Self {
            cluster,
            pods,
            targets,
        }
    }

    fn target(&mut self, user: (&'a str, u16)) -> Option<u16> {
        let current = self
            .targets
            .iter()
            .find_map(|(target, other)| (*other == user).then_some(*target));
        let target = current.or_else(|| {
            TARGET_PORTS
                .into_iter()
                .find(|target| !self.targets.contains_key(target))
        })?;
        self.targets.insert(target, user);
        Some(target)
    }

    /// Keeps a Gateway's Service and EndpointSlice up to date. Invalid listeners get a port too, so
    /// that a mistake doesn't change the address or the node ports.
    pub(crate) fn expose(&mut self, plan: &mut Plan, gateway: &'a Value) -> Checked<Exposure<'a>> {
        let mut service = json!({"metadata": metadata(gateway)});
        let key = object::key(&service);
        let existing = self.cluster.get("Service", &key);
        if existing.is_some_and(|service| gateway_uid(service) != Some(object::uid(gateway))) {
            return refuse(
                "NoResources",
                &format!("Service {key:?} exists, but does not belong to this Gateway"),
            );
        }
        let (mut exposure, mut ports, mut slice_ports) =
            (Exposure::default(), Vec::new(), Vec::new());
        let listeners = list(gateway, "spec.listeners").iter();
        for port in BTreeSet::from_iter(listeners.filter_map(|spec| cluster::port(spec, "port"))) {
            let Some(target) = self.target((object::uid(gateway), port)) else {
                return refuse("NoResources", "The controller has run out of ports");
            };
            exposure.targets.insert(port, target);
            let name = format!("port-{port}");
            ports.push(json!({"name": name, "port": port, "targetPort": target}));
            slice_ports.push(json!({"name": name, "port": target}));
        }
        let class = text(gateway, "spec.gatewayClassName");
        let class = self.cluster.get("GatewayClass", class);
        let settings = settings(self.cluster, class.unwrap_or(&Value::Null))?;
        service["spec"] = spec(settings, existing, ports);
        let earlier_writes = plan.writes.len();
        plan.ensure("Service", existing, service);
        let Some(service) = existing else {
            return Ok(exposure);
        };
        let slice = json!({
            "metadata": {
                "name": object::name(service),
                "namespace": object::namespace(service),
                "labels": {SERVICE_NAME: object::name(service), "endpointslice.kubernetes.io/managed-by": MANAGER},
                "ownerReferences": owned_by("v1", "Service", service),
            },
            "addressType": "IPv4",
            "endpoints": self.pods,
            "ports": slice_ports,
        });
        plan.ensure(
            "EndpointSlice",
            self.cluster.get("EndpointSlice", &key),
            slice,
        );
        // A Gateway that has an address keeps it while its Service is updated.
        let is_settled = plan.writes.len() == earlier_writes && !self.pods.is_empty();
        if is_settled || !list(gateway, "status.addresses").is_empty() {
            exposure.address = cluster::address(service);
        }
        Ok(exposure)
    }
}

fn owned_by(api_version: &str, kind: &str, owner: &Value) -> Value {
    let (name, uid) = (object::name(owner), object::uid(owner));
    json!([{"apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "controller": true}])
}

/// The metadata of a Gateway's Service.
fn metadata(gateway: &Value) -> Value {
    let mut name = object::name(gateway).to_owned();
    // The name of a Service must be a DNS label; that of a Gateway needn't be.
    if name.len() > 57 || name.contains('.') || name.starts_with(|c: char| c.is_ascii_digit()) {
        name = format!("gateway-{}", object::uid(gateway));
    }
    let mut metadata = json!({
        "name": format!("{name}-nginx"),
        "namespace": object::namespace(gateway),
        "labels": at(gateway, "spec.infrastructure.labels"),
        "ownerReferences": owned_by(&format!("{GROUP}/v1"), "Gateway", gateway),
    });
    object::copy(
        at(gateway, "spec.infrastructure"),
        &mut metadata,
        "annotations",
    );
    metadata["labels"][MANAGED_BY] = MANAGER.into();
    metadata["labels"][format!("{GROUP}/gateway-name")] = name.into();
    metadata
}
