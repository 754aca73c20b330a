//! What NetworkPolicies mean, according to their API reference.

use ipnet::Ipv4Net;
use kube_api::object::{at, int, list, name, namespace, strings, text};
use kube_api::selector::LabelSelector;
use serde_json::Value;

use super::{
    Direction,
    endpoints::Endpoint,
    party::{PROTOCOLS, Port, PortRange},
};

impl Direction {
    /// The policy type, the field with a policy's rules, and the field with a rule's peers.
    fn fields(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Ingress => ("Ingress", "spec.ingress", "from"),
            Self::Egress => ("Egress", "spec.egress", "to"),
        }
    }
}

/// The ports on which one end lets `client` connect to `server`; `None` means all.
pub(crate) fn open_ports(
    policies: &[Value],
    direction: Direction,
    client: &Endpoint<'_>,
    server: &Endpoint<'_>,
) -> Option<Vec<PortRange>> {
    let (policy_type, rules, peers) = direction.fields();
    let (own, other) = match direction {
        Direction::Ingress => (server, client),
        Direction::Egress => (client, server),
    };
    let mut open = None;
    for policy in policies {
        let home = namespace(policy);
        if !strings(policy, "spec.policyTypes").any(|one| one == policy_type)
            || !selects(&policy["spec"], home, own)
        {
            continue;
        }
        let open = open.get_or_insert_with(Vec::new);
        for rule in list(policy, rules) {
            let (peers, ports) = (list(rule, peers), list(rule, "ports"));
            if peers.is_empty() || peers.iter().any(|peer| selects(peer, home, other)) {
                if ports.is_empty() {
                    return None;
                }
                open.extend(ports.iter().flat_map(|port| resolve(port, Some(server))));
            }
        }
    }
    open
}

/// Whether a peer, or the spec of a policy in the namespace `home`, includes `endpoint`.
fn selects(peer: &Value, home: &str, endpoint: &Endpoint<'_>) -> bool {
    if !peer["ipBlock"].is_null() {
        let has = |cidr: &str| {
            let cidr = cidr.parse::<Ipv4Net>();
            cidr.is_ok_and(|cidr| cidr.contains(&endpoint.address))
        };
        return has(text(peer, "ipBlock.cidr")) && !strings(peer, "ipBlock.except").any(has);
    }
    let Some(namespace) = endpoint.namespace else {
        return false;
    };
    let is_in_namespace = match &peer["namespaceSelector"] {
        Value::Null => name(namespace) == home,
        selector => LabelSelector::from_object(selector).matches(at(namespace, "metadata.labels")),
    };
    let pods = &peer["podSelector"];
    is_in_namespace
        && (pods.is_null() || LabelSelector::from_object(pods).matches(&endpoint.labels))
}

/// The protocol of a policy's or a container's port.
pub(crate) fn protocol(port: &Value) -> &'static str {
    let named = PROTOCOLS.into_iter().find(|one| port["protocol"] == *one);
    named.unwrap_or("TCP")
}

pub(crate) fn number(port: &Value, field: &str) -> Option<u16> {
    int(port, field)?.try_into().ok()
}

/// The numbers behind a rule's port. Those of a name depend on the server.
pub(crate) fn resolve(port: &Value, server: Option<&Endpoint<'_>>) -> Vec<PortRange> {
    let protocol = protocol(port);
    let range = |numbers| PortRange { protocol, numbers };
    match (port["port"].as_str(), number(port, "port")) {
        (Some(wanted), _) => {
            let ports = server.iter().flat_map(|server| &server.ports);
            let named = ports.filter(|(name, port)| *name == wanted && port.protocol == protocol);
            named
                .map(|(_, Port { number, .. })| range(*number..=*number))
                .collect()
        }
        (_, Some(first)) => vec![range(first..=number(port, "endPort").unwrap_or(first))],
        _ => vec![range(1..=u16::MAX)],
    }
}

/// The rules of both directions.
pub(crate) fn rules(policy: &Value) -> impl Iterator<Item = &Value> {
    let ingress = list(policy, "spec.ingress").iter();
    ingress.chain(list(policy, "spec.egress"))
}

/// The peers of all rules.
pub(crate) fn peers(policy: &Value) -> impl Iterator<Item = &Value> {
    rules(policy).flat_map(|rule| list(rule, "from").iter().chain(list(rule, "to")))
}
