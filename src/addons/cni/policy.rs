//! Compiles NetworkPolicies into one node's nftables table.
//!
//! Each direction has its own base chain, so a connection must be accepted by both. There, a map
//! sends each local Pod's traffic to its chain, which tries the chains of the policies that select
//! it and then drops. Traffic on a Pod's link with an address that isn't in the map is dropped too.
//! What a node itself sends isn't filtered, so the kubelet's probes always get through.

use std::{collections::BTreeMap, net::Ipv4Addr, slice, sync::Arc};

use kube_api::{
    object::{annotation, at, flag, key, list, name, namespace, strings, text, uid},
    selector::LabelSelector,
};
use network::nft::{
    self, Chain, Field, Hook, Protocol, Set, SetKind, Statement, Table, Verdict, parse_cidr,
};
use serde_json::Value;

/// The names of the links to Calico's Pods start with this.
pub(crate) const LINK_PREFIX: &str = "cali";
/// A Pod's address in CIDR notation, set before its containers start.
pub(crate) const ADDRESS_ANNOTATION: &str = "cni.projectcalico.org/podIP";

struct Direction {
    /// As in `policyTypes`.
    policy_type: &'static str,
    /// The field with a policy's rules.
    rules: &'static str,
    /// The field with a rule's peers.
    peers: &'static str,
    /// The address of the Pod that the policy selects.
    own: Field,
    peer: Field,
    hooks: &'static [(&'static str, Hook)],
    on_pod_link: Statement,
}

static DIRECTIONS: [Direction; 2] = [
    Direction {
        policy_type: "Egress",
        rules: "egress",
        peers: "to",
        own: Field::Source,
        peer: Field::Destination,
        hooks: &[("forward", Hook::Forward), ("input", Hook::Input)],
        on_pod_link: Statement::InputInterface(LINK_PREFIX),
    },
    Direction {
        policy_type: "Ingress",
        rules: "ingress",
        peers: "from",
        own: Field::Destination,
        peer: Field::Source,
        hooks: &[("forward", Hook::Forward)],
        on_pod_link: Statement::OutputInterface(LINK_PREFIX),
    },
];

/// The table for the node with this name, from all of the cluster's objects.
pub(crate) fn compile(
    node: &str,
    pods: &[Arc<Value>],
    namespaces: &[Arc<Value>],
    policies: &[Arc<Value>],
) -> Table {
    let mut table = Table {
        name: "calico",
        ..Table::default()
    };
    let pods = pods_by_address(pods);
    for direction in &DIRECTIONS {
        let mut compiler = Compiler {
            direction,
            pods: &pods,
            namespaces,
            table: &mut table,
        };
        let applied = compiler.add_policies(node, policies);
        compiler.add_dispatch(applied);
    }
    table
}

/// The Pods on the Pod network. A status beats an annotation, which may be copied from another Pod.
fn pods_by_address(pods: &[Arc<Value>]) -> BTreeMap<Ipv4Addr, &Value> {
    let mut found = BTreeMap::new();
    for pod in pods {
        if flag(pod, "spec.hostNetwork")
            || matches!(text(pod, "status.phase"), "Succeeded" | "Failed")
        {
            continue;
        }
        if let Ok(address) = text(pod, "status.podIP").parse() {
            found.insert(address, &**pod);
        }
        if let Some(cidr) = parse_cidr(annotation(pod, ADDRESS_ANNOTATION)) {
            found.entry(cidr.network()).or_insert(&**pod);
        }
    }
    found
}

fn labels(object: &Value) -> &Value {
    at(object, "metadata.labels")
}

/// For each local Pod, the jumps to the policies that select it.
type PolicyJumps = BTreeMap<Ipv4Addr, Vec<Statement>>;

struct Compiler<'a> {
    direction: &'static Direction,
    pods: &'a BTreeMap<Ipv4Addr, &'a Value>,
    namespaces: &'a [Arc<Value>],
    table: &'a mut Table,
}

impl Compiler<'_> {
    /// Returns a jump to the chain.
    fn add_chain(&mut self, chain: Chain) -> Statement {
        let jump = Verdict::Jump(chain.name.clone());
        self.table.chains.push(chain);
        Statement::Verdict(jump)
    }

    /// Returns a match against the set.
    fn add_set(&mut self, set: Set) -> Statement {
        let lookup = Statement::InSet(set.key, set.name.clone());
        self.table.sets.push(set);
        lookup
    }

    fn add_policies(&mut self, node: &str, policies: &[Arc<Value>]) -> PolicyJumps {
        let local = self
            .pods
            .iter()
            .filter(|(_, pod)| text(pod, "spec.nodeName") == node);
        let mut applied: PolicyJumps = local.map(|(address, _)| (*address, Vec::new())).collect();
        for policy in policies {
            if strings(policy, "spec.policyTypes").all(|kind| kind != self.direction.policy_type) {
                continue;
            }
            let mut jump = None;
            for address in self.select(&policy["spec"], namespace(policy)) {
                if let Some(jumps) = applied.get_mut(&address) {
                    jumps.push(jump.get_or_insert_with(|| self.add_policy(policy)).clone());
                }
            }
        }
        applied
    }

    fn add_dispatch(&mut self, applied: PolicyJumps) {
        let Direction {
            rules,
            own,
            hooks,
            on_pod_link,
            ..
        } = self.direction;
        let mut map = Set::new(
            &format!("{rules}-pods"),
            slice::from_ref(own),
            SetKind::VerdictMap,
        );
        for (address, jumps) in applied {
            let mut verdict = Verdict::Accept;
            if !jumps.is_empty() {
                let mut chain = Chain::new(&format!("{rules}-pod-{address}"));
                for statement in jumps.into_iter().chain([Statement::Verdict(Verdict::Drop)]) {
                    chain.rule(vec![statement]);
                }
                verdict = Verdict::Goto(chain.name.clone());
                self.table.chains.push(chain);
            }
            map.map(
                &[nft::Value::Address(address)],
                verdict,
                &key(self.pods[&address]),
            );
        }
        for (name, hook) in *hooks {
            let mut chain = Chain::filter(&format!("{rules}-{name}"), *hook, 0);
            chain.rule(vec![
                Statement::Established,
                Statement::Verdict(Verdict::Accept),
            ]);
            chain.rule(vec![
                on_pod_link.clone(),
                Statement::VerdictMap(map.key, map.name.clone()),
            ]);
            chain.rule(vec![on_pod_link.clone(), Statement::Verdict(Verdict::Drop)]);
            self.table.chains.push(chain);
        }
        self.table.sets.push(map);
    }

    /// The Pods that match the `podSelector` and `namespaceSelector` in `selectors`. Without the
    /// latter, they must be in `own_namespace`.
    fn select(&self, selectors: &Value, own_namespace: &str) -> Vec<Ipv4Addr> {
        let selector = |field: &str| {
            selectors
                .get(field)
                .filter(|value| !value.is_null())
                .map(LabelSelector::from_object)
        };
        let namespaces = selector("namespaceSelector").map_or(vec![own_namespace], |selector| {
            let matching = self
                .namespaces
                .iter()
                .filter(|one| selector.matches(labels(one)));
            matching.map(|one| name(one)).collect()
        });
        let selector = selector("podSelector");
        let matching = self.pods.iter().filter(|(_, pod)| {
            namespaces.contains(&namespace(pod))
                && selector
                    .as_ref()
                    .is_none_or(|selector| selector.matches(labels(pod)))
        });
        matching.map(|(address, _)| *address).collect()
    }

    /// Adds a chain that accepts what the policy allows.
    fn add_policy(&mut self, policy: &Value) -> Statement {
        let direction = self.direction;
        // The kernel limits names to 255 bytes.
        let id = Some(key(policy))
            .filter(|key| key.len() < 200)
            .unwrap_or_else(|| uid(policy).into());
        let mut chain = Chain::new(&format!("{}-policy-{id}", direction.rules));
        for (index, rule) in list(&policy["spec"], direction.rules).iter().enumerate() {
            let prefix = format!("{}/{index}", chain.name);
            let allow = self.add_ports(&format!("{prefix}/ports"), list(rule, "ports"));
            let peers = list(rule, direction.peers);
            for (index, peer) in peers.iter().enumerate() {
                let name = format!("{prefix}/{}/{index}", direction.peers);
                if peer["ipBlock"].is_null() {
                    let mut set = Set::new(&name, slice::from_ref(&direction.peer), SetKind::Plain);
                    for address in self.select(peer, namespace(policy)) {
                        set.insert(&[nft::Value::Address(address)]);
                    }
                    chain.rule(vec![self.add_set(set), allow.clone()]);
                } else if let Some(cidr) = parse_cidr(text(peer, "ipBlock.cidr")) {
                    chain.rule(vec![
                        Statement::InCidr(direction.peer, cidr),
                        self.add_exceptions(&name, peer, allow.clone()),
                    ]);
                }
            }
            if peers.is_empty() {
                chain.rule(vec![allow]);
            }
        }
        self.add_chain(chain)
    }

    /// Returns a statement that runs `allow` unless the peer is excepted from its `ipBlock`.
    fn add_exceptions(&mut self, name: &str, peer: &Value, allow: Statement) -> Statement {
        if list(peer, "ipBlock.except").is_empty() {
            return allow;
        }
        let mut chain = Chain::new(name);
        for cidr in strings(peer, "ipBlock.except").filter_map(parse_cidr) {
            chain.rule(vec![
                Statement::InCidr(self.direction.peer, cidr),
                Statement::Verdict(Verdict::Return),
            ]);
        }
        chain.rule(vec![allow]);
        self.add_chain(chain)
    }

    /// Returns a statement that accepts traffic to these ports, or all traffic if there are none.
    fn add_ports(&mut self, name: &str, ports: &[Value]) -> Statement {
        let accept = Statement::Verdict(Verdict::Accept);
        if ports.is_empty() {
            return accept;
        }
        let mut chain = Chain::new(name);
        for (index, port) in ports.iter().enumerate() {
            let protocol = Protocol::from_api(text(port, "protocol"));
            let mut rule = vec![Statement::Protocol(protocol)];
            if let Some(first) = port_number(&port["port"]) {
                rule.push(Statement::Ports(
                    first,
                    port_number(&port["endPort"]).unwrap_or(first),
                ));
            } else if let Some(port_name) = port["port"].as_str() {
                rule.push(self.add_named_port(&format!("{name}/{index}"), port_name, protocol));
            }
            rule.push(accept.clone());
            chain.rule(rule);
        }
        self.add_chain(chain)
    }

    /// Returns a match for a named port, whose number depends on the destination Pod.
    fn add_named_port(&mut self, name: &str, port_name: &str, protocol: Protocol) -> Statement {
        let mut set = Set::new(name, &[Field::Destination, Field::Port], SetKind::Plain);
        for (address, pod) in self.pods {
            let sidecars = list(pod, "spec.initContainers")
                .iter()
                .filter(|container| container["restartPolicy"] == "Always");
            let containers = list(pod, "spec.containers").iter().chain(sidecars);
            for port in containers.flat_map(|container| list(container, "ports")) {
                if port["name"] == port_name
                    && Protocol::from_api(text(port, "protocol")) == protocol
                    && let Some(number) = port_number(&port["containerPort"])
                {
                    set.insert(&[nft::Value::Address(*address), nft::Value::Port(number)]);
                }
            }
        }
        self.add_set(set)
    }
}

fn port_number(value: &Value) -> Option<u16> {
    value.as_u64()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// The rules in the API reference of `NetworkPolicyPeer`.
    #[test]
    fn peers_select_running_pods_by_namespace_and_labels() {
        let pods = [
            (1, "a", "web", "Running"),
            (2, "a", "db", "Running"),
            (3, "b", "web", "Running"),
            (4, "b", "db", "Running"),
            (5, "a", "web", "Succeeded"),
        ];
        let pods = pods.map(|(octet, namespace, app, phase)| {
            Arc::new(
                json!({"metadata": {"namespace": namespace, "labels": {"app": app}},
                "status": {"phase": phase, "podIP": format!("10.0.0.{octet}")}}),
            )
        });
        let namespaces = ["a", "b"]
            .map(|name| Arc::new(json!({"metadata": {"name": name, "labels": {"team": name}}})));
        let compiler = Compiler {
            direction: &DIRECTIONS[0],
            pods: &pods_by_address(&pods),
            namespaces: &namespaces,
            table: &mut Table::default(),
        };
        let web = json!({"matchLabels": {"app": "web"}});
        let team = json!({"matchLabels": {"team": "b"}});
        for (peer, expected) in [
            (json!({"podSelector": {}}), &[1, 2][..]),
            (json!({"podSelector": web}), &[1]),
            (json!({"podSelector": web, "namespaceSelector": null}), &[1]),
            (
                json!({"podSelector": web, "namespaceSelector": {}}),
                &[1, 3],
            ),
            (json!({"podSelector": web, "namespaceSelector": team}), &[3]),
            (json!({"namespaceSelector": team}), &[3, 4]),
            (json!({"namespaceSelector": {}}), &[1, 2, 3, 4]),
        ] {
            let selected = compiler.select(&peer, "a");
            let found: Vec<_> = selected.iter().map(|address| address.octets()[3]).collect();
            assert_eq!(found, expected, "{peer}");
        }
    }
}
