//! Compares what the policies allow with what a lab asks for, cell by cell.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use kube_api::object::{list, name};

use super::{
    Direction,
    endpoints::{self, Endpoint, Objects},
    party::{PROTOCOLS, Party, Port, PortRange},
    policy,
};

// These bound what a hostile cluster costs. An honest one takes milliseconds.
const MAX_POLICY_BYTES: usize = 32 << 10;
const MAX_NAMESPACES: usize = 100;
const TIME_LIMIT: Duration = Duration::from_secs(30);

/// What was found, and what was expected.
pub(crate) type Violation = (String, &'static str);

/// Some connections. An empty list stands for everything.
pub(crate) struct Cells {
    pub from: Vec<Party>,
    pub to: Vec<Party>,
    pub ports: Vec<PortRange>,
}

impl Cells {
    fn joins(
        &self,
        client: &Endpoint<'_>,
        server: &Endpoint<'_>,
        includes: &dyn Fn(&Party, &Endpoint<'_>) -> bool,
    ) -> bool {
        let has = |parties: &[Party], endpoint| {
            parties.is_empty() || parties.iter().any(|party| includes(party, endpoint))
        };
        has(&self.from, client) && has(&self.to, server)
    }

    fn has_port(&self, port: Port) -> bool {
        self.ports.is_empty() || self.ports.iter().any(|range| range.includes(port))
    }
}

/// What a lab asks for.
pub(crate) struct Matrix {
    pub direction: Direction,
    pub of: Vec<Party>,
    pub required: Vec<Cells>,
    pub optional: Vec<Cells>,
}

fn too_large() -> Violation {
    let found = "too many policies, namespaces or Pods to evaluate";
    (found.into(), "a few small policies")
}

impl Matrix {
    /// A required connection that is blocked, or else one that is allowed but shouldn't be.
    pub(crate) fn violation(&self, objects: &Objects) -> Option<Violation> {
        let specs = objects.policies.iter().map(|policy| &policy["spec"]);
        let bytes: usize = specs.map(|spec| spec.to_string().len()).sum();
        if bytes > MAX_POLICY_BYTES || objects.namespaces.len() > MAX_NAMESPACES {
            return Some(too_large());
        }
        let needed = self.of.iter().chain(parties(&self.required));
        let listed: Vec<_> = needed.clone().filter_map(|one| one.pods()?.0).collect();
        let exists = |wanted: &str| objects.namespaces.iter().any(|one| name(one) == wanted);
        if let Some(missing) = listed.iter().find(|one| !exists(one)) {
            return Some((format!("no namespace {missing}"), "it to exist"));
        }
        let new = endpoints::new_namespaces(objects);
        let mut namespaces: Vec<_> = objects.namespaces.iter().chain(&new).collect();
        // Examples from the lab's own namespaces say the most.
        namespaces.sort_by_key(|one| !listed.contains(&name(one)));
        let parties: Vec<_> = needed.chain(parties(&self.optional)).collect();
        self.compare(objects, &endpoints::all(objects, &namespaces, &parties))
    }

    fn compare(&self, objects: &Objects, all: &[Endpoint<'_>]) -> Option<Violation> {
        let ports = self.ports(objects, all);
        let real = &all[..all.partition_point(Endpoint::is_real_pod)];
        // Where real Pods have a party's labels, they are the ones that must connect. An imagined
        // one lacks their other labels and their named ports.
        let must_include = |party: &Party, endpoint: &Endpoint<'_>| {
            party.includes(endpoint)
                && match (party.pods(), endpoint.namespace) {
                    (Some((_, labels)), Some(home)) if !labels.is_empty() => {
                        endpoint.is_real_pod() || !real.iter().any(|p| p.is_instance(home, labels))
                    }
                    _ => true,
                }
        };
        let is_checked = |own: &&Endpoint<'_>| self.of.iter().any(|party| party.includes(own));
        let checked: Vec<_> = all.iter().filter(is_checked).collect();
        let (begun, mut extra) = (Instant::now(), None);
        for (other, &own) in all.iter().flat_map(|a| checked.iter().map(move |b| (a, b))) {
            if begun.elapsed() > TIME_LIMIT {
                return Some(too_large());
            }
            let (client, server) = match self.direction {
                Direction::Ingress => (other, own),
                Direction::Egress => (own, other),
            };
            // No policy keeps a node from its own Pods.
            if client.namespace.is_none() && !client.node.is_empty() && client.node == server.node {
                continue;
            }
            let is_needed = self.of.iter().any(|party| must_include(party, own));
            let required = self.required.iter();
            let required: Vec<_> = required
                .filter(|cells| is_needed && cells.joins(client, server, &must_include))
                .collect();
            let permitted = self.required.iter().chain(&self.optional);
            let permitted: Vec<_> = permitted
                .filter(|cells| cells.joins(client, server, &Party::includes))
                .collect();
            let ends = [Direction::Egress, Direction::Ingress]
                .map(|end| policy::open_ports(&objects.policies, end, client, server));
            for &port in &ports {
                let mut ends = ends.iter().flatten();
                let is_open = ends.all(|open| open.iter().any(|range| range.includes(port)));
                let is_in = |cells: &[&Cells]| cells.iter().any(|cells| cells.has_port(port));
                let describe = |can| {
                    let Port { protocol, number } = port;
                    format!("{client} {can} reach {server} on {protocol} port {number}")
                };
                if !is_open && is_in(&required) {
                    return Some((describe("can't"), "that to be allowed"));
                }
                if is_open && extra.is_none() && !is_in(&permitted) {
                    extra = Some((describe("can"), "that to be blocked"));
                }
            }
        }
        extra
    }

    /// One port from each stretch that the lab and the policies treat alike. Those that the lab or
    /// a container names come first.
    fn ports(&self, objects: &Objects, all: &[Endpoint<'_>]) -> Vec<Port> {
        let cells = self.required.iter().chain(&self.optional);
        let listed = cells.flat_map(|cells| &cells.ports);
        let rules = objects.policies.iter().flat_map(policy::rules);
        let in_policies: Vec<_> = rules
            .flat_map(|rule| list(rule, "ports"))
            .flat_map(|port| policy::resolve(port, None))
            .collect();
        let declared = all.iter().flat_map(|endpoint| &endpoint.ports);
        let bounds =
            |range: &PortRange| (range.protocol, *range.numbers.start(), *range.numbers.end());
        let mut stretches: Vec<_> = listed.map(bounds).collect();
        stretches.extend(declared.map(|(_, port)| (port.protocol, port.number, port.number)));
        stretches.extend(in_policies.iter().map(bounds));
        stretches.extend(PROTOCOLS.map(|protocol| (protocol, 1, u16::MAX)));
        let firsts = stretches.iter().map(|one| (one.0, one.1));
        let following = stretches.iter().map(|one| (one.0, one.2.saturating_add(1)));
        let mut seen = BTreeSet::new();
        firsts
            .chain(following)
            .map(|(protocol, number)| Port { protocol, number })
            .filter(|port| seen.insert(*port))
            .collect()
    }
}

fn parties(all: &[Cells]) -> impl Iterator<Item = &Party> + Clone {
    all.iter().flat_map(|one| one.from.iter().chain(&one.to))
}
