//! What a name stands for, by Kubernetes' specification of DNS-based service discovery.

use std::net::IpAddr;

use kube_api::object::{self, list, text};
use serde_json::Value;

use super::{Cluster, PodMode};
use crate::name;

const SERVICE_LABEL: &str = "kubernetes.io/service-name";

/// One address and port behind a name.
pub(crate) struct Target {
    /// Its own name, without the zone.
    pub host: String,
    pub address: IpAddr,
    pub port: Option<i64>,
}

pub(crate) enum Found {
    /// Empty if the name exists only because there are names below it.
    Targets(Vec<Target>),
    /// The target of an ExternalName Service.
    Alias(String),
}

/// The name and protocol of a port; `None` matches all ports.
type PortFilter<'a> = Option<(&'a str, &'a str)>;

/// The numbers of the matching ports. An object without ports counts as having a blank one.
fn ports(all: &[Value], filter: PortFilter<'_>) -> Vec<Option<i64>> {
    let is = |port, field, label: &str| {
        text(port, field).eq_ignore_ascii_case(label.strip_prefix('_').unwrap_or(label))
    };
    let all = if all.is_empty() { &[Value::Null] } else { all };
    let matching = all.iter().filter(|port| {
        filter
            .is_none_or(|(name, protocol)| is(port, "name", name) && is(port, "protocol", protocol))
    });
    matching.map(|port| port["port"].as_i64()).collect()
}

/// Empty for a headless Service.
fn cluster_ips(service: &Value, filter: PortFilter<'_>) -> Vec<Target> {
    let host = format!(
        "{}.{}.svc",
        object::name(service),
        object::namespace(service)
    );
    let mut targets = Vec::new();
    for port in ports(list(service, "spec.ports"), filter) {
        let addresses = object::strings(service, "spec.clusterIPs").flat_map(str::parse);
        targets.extend(addresses.map(|address| Target {
            host: host.clone(),
            address,
            port,
        }));
    }
    targets
}

impl Cluster {
    /// Looks up a normalized name without its zone. `None` if it doesn't exist.
    pub(super) fn find(&self, relative: &str) -> Option<Found> {
        match relative.rsplit_terminator('.').collect::<Vec<_>>()[..] {
            [] | ["svc" | "pod"] => Some(Found::Targets(Vec::new())),
            ["dns", "ns"] => Some(Found::Targets(self.name_servers())),
            [_, namespace, ..]
                if !self.exposes(namespace) || self.namespaces.get(namespace).is_none() =>
            {
                None
            }
            ["pod", ..] if matches!(self.pods, PodMode::Disabled) => None,
            ["svc" | "pod", _] => Some(Found::Targets(Vec::new())),
            ["pod", namespace, label, ref rest @ ..] if rest.len() <= 2 => {
                self.pod(namespace, label)
            }
            ["svc", namespace, service, ref rest @ ..] => self.service(
                &*self.services.get(&format!("{namespace}/{service}"))?,
                rest,
            ),
            _ => None,
        }
    }

    fn exposes(&self, namespace: &str) -> bool {
        self.exposed.is_empty() || self.exposed.iter().any(|one| one == namespace)
    }

    fn pod(&self, namespace: &str, label: &str) -> Option<Found> {
        let address = [".", ":"]
            .iter()
            .find_map(|separator| label.replace('-', separator).parse().ok())?;
        if let PodMode::Verified(pods) = &self.pods {
            pods.in_namespace(namespace).iter().find(|pod| {
                text(pod, "status.podIP").parse() == Ok(address)
                    && !object::is_deleting(pod)
                    && matches!(text(pod, "status.phase"), "Pending" | "Running")
            })?;
        }
        Some(Found::Targets(vec![Target {
            host: format!("{label}.{namespace}.pod"),
            address,
            port: Some(0),
        }]))
    }

    /// `labels` are those before the Service's name, from right to left.
    fn service(&self, service: &Value, labels: &[&str]) -> Option<Found> {
        if text(service, "spec.type") == "ExternalName" {
            let alias = text(service, "spec.externalName");
            return (labels.is_empty() && alias.parse::<IpAddr>().is_err())
                .then(|| Found::Alias(name::absolute(alias)));
        }
        let (hostname, filter) = match *labels {
            [] => (None, None),
            [hostname] => (Some(hostname), None),
            [protocol, port] => (None, Some((port, protocol))),
            _ => return None,
        };
        let mut targets = if hostname.is_some() || text(service, "spec.clusterIP") == "None" {
            self.endpoints(service, filter)
        } else if self.hides_empty_services && self.endpoints(service, None).is_empty() {
            return None;
        } else {
            cluster_ips(service, filter)
        };
        targets.retain(|target| hostname.is_none() || target.host.split('.').next() == hostname);
        (!targets.is_empty()).then_some(Found::Targets(targets))
    }

    fn endpoints(&self, service: &Value, filter: PortFilter<'_>) -> Vec<Target> {
        let slices = self
            .slices
            .iter()
            .flat_map(|slices| slices.in_namespace(object::namespace(service)));
        let own =
            slices.filter(|slice| object::label(slice, SERVICE_LABEL) == object::name(service));
        own.flat_map(|slice| self.ready_endpoints(&slice, filter))
            .collect()
    }

    fn ready_endpoints(&self, slice: &Value, filter: PortFilter<'_>) -> Vec<Target> {
        let (service, namespace) = (
            object::label(slice, SERVICE_LABEL),
            object::namespace(slice),
        );
        let (ports, mut targets) = (ports(list(slice, "ports"), filter), Vec::new());
        for endpoint in list(slice, "endpoints")
            .iter()
            .filter(|one| one["conditions"]["ready"] != false)
        {
            let pod = endpoint["targetRef"]["name"]
                .as_str()
                .filter(|pod| self.uses_pod_names && pod.len() < 64);
            for address in object::strings(endpoint, "addresses").flat_map(str::parse::<IpAddr>) {
                let dashed = address.to_string().replace(['.', ':'], "-");
                let label = endpoint["hostname"].as_str().or(pod).unwrap_or(&dashed);
                let host = format!("{label}.{service}.{namespace}.svc");
                targets.extend(ports.iter().map(|&port| Target {
                    host: host.clone(),
                    address,
                    port,
                }));
            }
        }
        targets
    }

    /// The Service with this address, or else the endpoints with it.
    pub(super) fn find_by_address(&self, address: IpAddr) -> Vec<Target> {
        let is_wanted = |target: &Target| {
            target.address == address
                && target
                    .host
                    .rsplit('.')
                    .nth(1)
                    .is_some_and(|namespace| self.exposes(namespace))
        };
        if let Some(service) = self
            .services
            .all()
            .iter()
            .flat_map(|service| cluster_ips(service, None))
            .find(is_wanted)
        {
            return vec![service];
        }
        let slices = self.slices.iter().flat_map(|slices| slices.all());
        slices
            .flat_map(|slice| self.ready_endpoints(&slice, None))
            .filter(is_wanted)
            .collect()
    }

    /// The Services that lead to this server, or else its own addresses.
    pub(super) fn name_servers(&self) -> Vec<Target> {
        let own = || self.own_addresses.iter().copied().map(IpAddr::V4);
        let mut all = Vec::new();
        for endpoint in own().flat_map(|address| self.find_by_address(address)) {
            if let Some(Found::Targets(targets)) = endpoint
                .host
                .split_once('.')
                .and_then(|(_, service)| self.find(service))
            {
                all.extend(targets);
            }
        }
        if all.is_empty() {
            all.extend(own().map(|address| Target {
                host: "ns.dns".into(),
                address,
                port: None,
            }));
        }
        all
    }
}
