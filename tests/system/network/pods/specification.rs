//! What the NetworkPolicy API says about a connection. This shares no code with kubedrill, and
//! reads policies as they were written, before the API server adds defaults.

use std::net::Ipv4Addr;

use serde_json::Value;

pub(crate) struct Pod {
    pub name: &'static str,
    pub namespace: &'static str,
    pub labels: Value,
    pub namespace_labels: Value,
    /// The container's `ports`.
    pub ports: Value,
    pub address: Ipv4Addr,
}

pub(crate) struct Connection<'a> {
    pub from: &'a Pod,
    pub to: &'a Pod,
    pub protocol: &'a str,
    pub port: u16,
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// An empty or missing list matches everything.
fn is_empty_or_has(list: &Value, matches: impl Fn(&Value) -> bool) -> bool {
    items(list).is_empty() || items(list).iter().any(matches)
}

impl Connection<'_> {
    pub(crate) fn is_allowed(&self, policies: &[Value]) -> bool {
        let sides = [
            ("Egress", "egress", "to", self.from, self.to),
            ("Ingress", "ingress", "from", self.to, self.from),
        ];
        sides.into_iter().all(|(kind, rules, peers, pod, other)| {
            let mut isolating = policies
                .iter()
                .filter(|policy| isolates(policy, kind, pod))
                .peekable();
            isolating.peek().is_none()
                || isolating
                    .flat_map(|policy| items(&policy["spec"][rules]))
                    .any(|rule| {
                        is_empty_or_has(&rule[peers], |peer| is_peer(peer, pod.namespace, other))
                            && is_empty_or_has(&rule["ports"], |port| self.uses(port))
                    })
        })
    }

    fn uses(&self, port: &Value) -> bool {
        let has_protocol =
            |port: &Value| port["protocol"].as_str().unwrap_or("TCP") == self.protocol;
        has_protocol(port)
            && match &port["port"] {
                Value::Null => true,
                name @ Value::String(_) => items(&self.to.ports).iter().any(|own| {
                    own["name"] == *name && own["containerPort"] == self.port && has_protocol(own)
                }),
                first => (first.as_u64()..=port["endPort"].as_u64().or(first.as_u64()))
                    .contains(&Some(self.port.into())),
            }
    }
}

fn isolates(policy: &Value, kind: &str, pod: &Pod) -> bool {
    let spec = &policy["spec"];
    let has_kind = match items(&spec["policyTypes"]) {
        [] => kind == "Ingress" || !items(&spec["egress"]).is_empty(),
        kinds => kinds.iter().any(|listed| listed == kind),
    };
    has_kind
        && policy["metadata"]["namespace"] == pod.namespace
        && selects(&spec["podSelector"], &pod.labels)
}

fn is_peer(peer: &Value, policy_namespace: &str, pod: &Pod) -> bool {
    if let Some(block) = peer.get("ipBlock") {
        let covers = |cidr: &Value| {
            let (network, length) = cidr
                .as_str()
                .and_then(|cidr| cidr.split_once('/'))
                .expect("a CIDR");
            network.parse().is_ok_and(|network: Ipv4Addr| {
                (network.to_bits() ^ pod.address.to_bits()).leading_zeros()
                    >= length.parse().expect("a length")
            })
        };
        return covers(&block["cidr"]) && !items(&block["except"]).iter().any(covers);
    }
    let is_in_namespace = match peer.get("namespaceSelector") {
        Some(selector) => selects(selector, &pod.namespace_labels),
        None => pod.namespace == policy_namespace,
    };
    is_in_namespace && selects(&peer["podSelector"], &pod.labels)
}

fn selects(selector: &Value, labels: &Value) -> bool {
    let mut required = selector["matchLabels"].as_object().into_iter().flatten();
    required.all(|(key, value)| labels[key] == *value)
        && items(&selector["matchExpressions"])
            .iter()
            .all(|expression| {
                let label = &labels[expression["key"].as_str().expect("a key")];
                match expression["operator"].as_str().expect("an operator") {
                    "In" => items(&expression["values"]).contains(label),
                    "NotIn" => !items(&expression["values"]).contains(label),
                    "Exists" => !label.is_null(),
                    "DoesNotExist" => label.is_null(),
                    other => panic!("unknown operator {other}"),
                }
            })
}
