//! Services and EndpointSlices, reduced to what one node needs to route them.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddrV4},
    sync::Arc,
};

use ipnet::Ipv4Net;
use kube_api::object::{self, at, flag, int, list, strings, text};
use network::nft::{Protocol, parse_cidr};
use serde_json::Value;

/// One port of a Service that has an IPv4 cluster IP.
pub(crate) struct ServicePort {
    /// `namespace/name`.
    pub service: String,
    /// May be empty if it is the only port.
    pub name: String,
    pub protocol: Protocol,
    pub cluster_ip: Ipv4Addr,
    pub port: u16,
    pub node_port: Option<u16>,
    pub health_check_port: Option<u16>,
    pub external_ips: Vec<Ipv4Addr>,
    pub load_balancer_ips: Vec<Ipv4Addr>,
    /// Who may use the load balancer; empty for everyone.
    pub source_ranges: Vec<Ipv4Net>,
    pub affinity_seconds: Option<u32>,
    /// Whether `internalTrafficPolicy` is `Local`.
    pub internal_local: bool,
    pub external_local: bool,
    pub endpoints: Vec<Endpoint>,
}

pub(crate) struct Endpoint {
    pub address: SocketAddrV4,
    pub ready: bool,
    pub serving: bool,
    terminating: bool,
    pub local: bool,
    /// Whether the hints name this node, and its zone; `None` if there are no such hints.
    hints: [Option<bool>; 2],
}

impl ServicePort {
    pub(crate) fn external_addresses(&self) -> Vec<Ipv4Addr> {
        [&self.external_ips[..], &self.load_balancer_ips].concat()
    }

    /// The targets under the traffic policy `Cluster`. Topology hints count only if every ready
    /// endpoint has them, and some point here. (`pkg/proxy/topology.go`, 1.37.)
    pub(crate) fn cluster_targets(&self) -> Vec<SocketAddrV4> {
        let ready = || self.endpoints.iter().filter(|endpoint| endpoint.ready);
        let level = (0..2).find(|&level| {
            ready().all(|endpoint| endpoint.hints[level].is_some())
                && ready().any(|endpoint| endpoint.hints[level] == Some(true))
        });
        self.targets(&|endpoint| level.is_none_or(|level| endpoint.hints[level] == Some(true)))
    }

    /// The targets under the traffic policy `Local`.
    pub(crate) fn local_targets(&self) -> Vec<SocketAddrV4> {
        self.targets(&|endpoint| endpoint.local)
    }

    /// The ready endpoints or, as a last resort, the terminating ones that still serve.
    fn targets(&self, eligible: &dyn Fn(&Endpoint) -> bool) -> Vec<SocketAddrV4> {
        let (mut ready, mut draining) = (Vec::new(), Vec::new());
        for endpoint in self.endpoints.iter().filter(|endpoint| eligible(endpoint)) {
            if endpoint.ready {
                ready.push(endpoint.address);
            } else if endpoint.serving && endpoint.terminating {
                draining.push(endpoint.address);
            }
        }
        if ready.is_empty() { draining } else { ready }
    }
}

pub(crate) fn service_ports(
    services: &[Arc<Value>],
    slices: &[Arc<Value>],
    node: &Value,
) -> Vec<ServicePort> {
    let mut by_service = BTreeMap::<_, Vec<&Value>>::new();
    for slice in slices {
        let name = object::label(slice, "kubernetes.io/service-name");
        by_service
            .entry((name, object::namespace(slice)))
            .or_default()
            .push(slice);
    }
    let mut ports = Vec::new();
    for service in services {
        let slices = by_service
            .remove(&(object::name(service), object::namespace(service)))
            .unwrap_or_default();
        for port in list(service, "spec.ports") {
            ports.extend(service_port(service, port, endpoints(&slices, port, node)));
        }
    }
    ports
}

fn port_at(object: &Value, path: &str) -> Option<u16> {
    int(object, path)?.try_into().ok()
}

fn service_port(service: &Value, port: &Value, endpoints: Vec<Endpoint>) -> Option<ServicePort> {
    let spec = at(service, "spec");
    let ingress = list(service, "status.loadBalancer.ingress").iter();
    Some(ServicePort {
        service: object::key(service),
        name: text(port, "name").to_owned(),
        protocol: Protocol::from_api(text(port, "protocol")),
        cluster_ip: text(spec, "clusterIP").parse().ok()?,
        port: port_at(port, "port")?,
        node_port: port_at(port, "nodePort"),
        health_check_port: port_at(spec, "healthCheckNodePort"),
        external_ips: strings(spec, "externalIPs").flat_map(str::parse).collect(),
        load_balancer_ips: ingress
            .filter(|ingress| text(ingress, "ipMode") != "Proxy")
            .flat_map(|ingress| text(ingress, "ip").parse())
            .collect(),
        source_ranges: strings(spec, "loadBalancerSourceRanges")
            .filter_map(|range| parse_cidr(range.trim()))
            .collect(),
        affinity_seconds: int(spec, "sessionAffinityConfig.clientIP.timeoutSeconds")
            .and_then(|seconds| seconds.try_into().ok()),
        internal_local: text(spec, "internalTrafficPolicy") == "Local",
        external_local: text(spec, "externalTrafficPolicy") == "Local",
        endpoints,
    })
}

/// The endpoints of a Service's port, sorted and without duplicates.
fn endpoints(slices: &[&Value], port: &Value, node: &Value) -> Vec<Endpoint> {
    let node_name = object::name(node);
    let zone = object::label(node, "topology.kubernetes.io/zone");
    let matches = |other: &&Value| {
        text(other, "name") == text(port, "name")
            && text(other, "protocol") == text(port, "protocol")
    };
    let mut found = Vec::new();
    for slice in slices {
        let Some(number) = list(slice, "ports")
            .iter()
            .find(matches)
            .and_then(|port| port_at(port, "port"))
        else {
            continue;
        };
        for endpoint in list(slice, "endpoints") {
            let Some(Ok(ip)) = strings(endpoint, "addresses").next().map(str::parse) else {
                continue;
            };
            let hint = |path, own| match list(endpoint, path) {
                [] => None,
                hints => Some(hints.iter().any(|hint| text(hint, "name") == own)),
            };
            found.push(Endpoint {
                address: SocketAddrV4::new(ip, number),
                ready: at(endpoint, "conditions.ready") != false,
                serving: at(endpoint, "conditions.serving") != false,
                terminating: flag(endpoint, "conditions.terminating"),
                local: text(endpoint, "nodeName") == node_name,
                hints: [
                    hint("hints.forNodes", node_name),
                    hint("hints.forZones", zone),
                ],
            });
        }
    }
    // A new Pod may already have the address of a terminating one.
    found.sort_by_key(|endpoint| (endpoint.address, endpoint.terminating));
    found.dedup_by_key(|endpoint| endpoint.address);
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// An endpoint from the last octet of its address and words for its properties.
    fn endpoint(words: &str) -> Value {
        let mut words = words.split(' ');
        let mut endpoint = json!({"addresses": [format!("10.0.0.{}", words.next().unwrap())]});
        for word in words {
            let (path, value) = match word.split_once('=') {
                Some(("zone", name)) => ("hints.forZones", json!([{"name": name}])),
                Some((_, name)) => ("hints.forNodes", json!([{"name": name}])),
                None if word == "local" => ("nodeName", json!("here")),
                None => (
                    "conditions",
                    json!({"ready": false, "serving": word == "draining", "terminating": true}),
                ),
            };
            object::set(&mut endpoint, path, value);
        }
        endpoint
    }

    /// The rules of `CategorizeEndpoints` in `pkg/proxy/topology.go`.
    #[test]
    fn targets_follow_readiness_hints_and_the_traffic_policy() {
        let node =
            json!({"metadata": {"name": "here", "labels": {"topology.kubernetes.io/zone": "a"}}});
        let services = [Arc::new(json!({"metadata": {"name": "web"},
            "spec": {"clusterIP": "10.96.0.1", "ports": [{"name": "http", "port": 80}]}}))];
        for (endpoints, cluster, local) in [
            ("2, 1 local, 2", &[1, 2][..], &[1][..]),
            ("1 local draining, 2", &[2], &[1]),
            ("1 draining, 2 local stopped", &[1], &[]),
            ("1 zone=a, 2 zone=b local", &[1], &[2]),
            ("1 zone=a, 2", &[1, 2], &[]),
            ("1 zone=b, 2 zone=c", &[1, 2], &[]),
            ("1 zone=a, 2 zone=b, 3 stopped", &[1], &[]),
            ("1 zone=a node=here, 2 zone=a node=there", &[1], &[]),
            ("1 zone=a node=there, 2 zone=b node=there", &[1], &[]),
        ] {
            let slice = json!({"metadata": {"labels": {"kubernetes.io/service-name": "web"}},
                "ports": [{"name": "other", "port": 9}, {"name": "http", "port": 8080}],
                "endpoints": Value::from_iter(endpoints.split(", ").map(endpoint))});
            let ports = service_ports(&services, &[Arc::new(slice)], &node);
            let addresses = |octets: &[u8]| {
                Vec::from_iter(
                    octets
                        .iter()
                        .map(|last| SocketAddrV4::new([10, 0, 0, *last].into(), 8080)),
                )
            };
            assert_eq!(
                ports[0].cluster_targets(),
                addresses(cluster),
                "{endpoints}"
            );
            assert_eq!(ports[0].local_targets(), addresses(local), "{endpoints}");
        }
    }

    #[test]
    fn headless_services_are_not_routed() {
        for (ip, expected) in [("10.96.0.1", 1), ("None", 0), ("", 0)] {
            let service = json!({"spec": {"clusterIP": ip, "ports": [{"port": 80}]}});
            let ports = service_ports(&[Arc::new(service)], &[], &Value::Null);
            assert_eq!(ports.len(), expected, "{ip:?}");
        }
    }
}
