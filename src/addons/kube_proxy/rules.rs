//! The table `kube-proxy`, laid out as by the nftables mode of kube-proxy 1.37.

use std::net::{Ipv4Addr, SocketAddrV4};

use ipnet::Ipv4Net;
use sha2::{Digest, Sha256};

use network::nft::{
    Chain,
    Field::{self, Destination, Source},
    Hook, Set, SetKind,
    Statement::{
        self, InCidr, InSet, IsLocal, Masquerade, New, NotInCidr, Reject, SetMark, VerdictMap,
    },
    Table, Value, Verdict,
};

use super::services::ServicePort;

pub(crate) const TABLE: &str = "kube-proxy";
const SERVICE_KEY: &[Field] = &[Destination, Field::Protocol, Field::Port];
const NODE_PORT_KEY: &[Field] = &[Field::Protocol, Field::Port];
const HAIRPIN_KEY: &[Field] = &[Source, Destination, Field::Protocol, Field::Port];
const REJECT_CHAIN: &str = "reject-chain";
const DNAT_PRIORITY: i32 = -100;
const SNAT_PRIORITY: i32 = 100;

/// What the rules depend on besides the Services.
pub(crate) struct Settings {
    pub node_ip: Ipv4Addr,
    pub node_port_ips: Vec<Ipv4Addr>,
    /// Where Pods' traffic comes from; `None` if that is unknown.
    pub pod_cidr: Option<Ipv4Net>,
    /// The ranges in which traffic to an address without a Service is dropped.
    pub service_cidrs: Vec<Ipv4Net>,
    pub masquerade_all: bool,
    pub masquerade_mark: u32,
}

struct Builder<'a> {
    settings: &'a Settings,
    chains: Vec<Chain>,
    hairpins: Set,
    cluster_ips: Set,
    node_port_ips: Set,
    no_endpoint_services: Set,
    no_endpoint_node_ports: Set,
    firewall_ips: Set,
    service_ips: Set,
    service_node_ports: Set,
    affinity_sets: Vec<Set>,
}

pub(crate) fn table(ports: &[ServicePort], settings: &Settings) -> Table {
    let mut builder = Builder::new(settings);
    builder.add_dispatch_chains();
    for ip in &settings.node_port_ips {
        builder.node_port_ips.insert(&[Value::Address(*ip)]);
    }
    if settings.node_port_ips.contains(&Ipv4Addr::LOCALHOST) {
        builder.chains.push(localnet_filter());
    }
    for port in ports {
        builder.add_service(port);
    }
    let mut sets = vec![
        builder.hairpins,
        builder.cluster_ips,
        builder.node_port_ips,
        builder.no_endpoint_services,
        builder.no_endpoint_node_ports,
        builder.firewall_ips,
        builder.service_ips,
        builder.service_node_ports,
    ];
    sets.extend(builder.affinity_sets);
    Table {
        name: TABLE,
        comment: "rules for kube-proxy",
        sets,
        chains: builder.chains,
    }
}

fn goto(chain: &str) -> Statement {
    Statement::Verdict(Verdict::Goto(chain.to_owned()))
}

fn base_chains() -> Vec<Chain> {
    let jump = |chain: &str| Statement::Verdict(Verdict::Jump(chain.to_owned()));
    let filter = |name, hook, priority, checks: &[&str]| {
        let mut chain = Chain::filter(name, hook, priority);
        checks
            .iter()
            .for_each(|check| chain.rule(vec![New, jump(check)]));
        chain
    };
    let nat = |name, hook, priority, target| {
        let mut chain = Chain::nat(name, hook, priority);
        chain.rule(vec![jump(target)]);
        chain
    };
    let (early, firewall) = (DNAT_PRIORITY - 10, &["firewall-check"]);
    let incoming = &["nodeport-endpoints-check", "service-endpoints-check"];
    let outgoing = &["service-endpoints-check", "cluster-ips-check"];
    vec![
        filter(
            "filter-prerouting-pre-dnat",
            Hook::Prerouting,
            early,
            firewall,
        ),
        filter("filter-output-pre-dnat", Hook::Output, early, firewall),
        filter("filter-input", Hook::Input, 0, incoming),
        filter("filter-forward", Hook::Forward, 0, outgoing),
        filter("filter-output", Hook::Output, 0, outgoing),
        nat(
            "nat-prerouting",
            Hook::Prerouting,
            DNAT_PRIORITY,
            "services",
        ),
        nat("nat-output", Hook::Output, DNAT_PRIORITY, "services"),
        nat(
            "nat-postrouting",
            Hook::Postrouting,
            SNAT_PRIORITY,
            "masquerading",
        ),
    ]
}

/// NodePorts on localhost need `route_localnet`, which would open all of localhost to other machines.
fn localnet_filter() -> Chain {
    let loopback = Ipv4Net::new_assert(Ipv4Addr::new(127, 0, 0, 0), 8);
    let mut chain = Chain::filter("filter-localnet", Hook::Input, 0);
    for is_wanted in [Statement::Established, Statement::WasDnatted] {
        chain.rule(vec![is_wanted, Statement::Verdict(Verdict::Accept)]);
    }
    let rule = vec![
        InCidr(Destination, loopback),
        NotInCidr(Source, loopback),
        Statement::Verdict(Verdict::Drop),
    ];
    chain.commented_rule(rule, "block incoming localnet connections");
    chain
}

/// The common end of the names of a port's chains, or of one of its endpoints:
/// `2QRHZV4L-default/kubernetes/tcp/https`. It starts with 40 bits of a hash, in base 32.
fn suffix(port: &ServicePort, endpoint: Option<SocketAddrV4>) -> String {
    let mut name = format!("{}/{}/{}", port.service, port.protocol.name(), port.name);
    if let Some(endpoint) = endpoint {
        name += &format!("__{}/{}", endpoint.ip(), endpoint.port());
    }
    let hash = data_encoding::BASE32.encode(&Sha256::digest(&name)[..5]);
    format!("{hash}-{name}")
}

fn key(ip: Ipv4Addr, port: &ServicePort) -> [Value; 3] {
    [
        Value::Address(ip),
        Value::Protocol(port.protocol),
        Value::Port(port.port),
    ]
}

impl<'a> Builder<'a> {
    fn new(settings: &'a Settings) -> Self {
        let set = |name, key, comment| Set {
            comment,
            ..Set::new(name, key, SetKind::Plain)
        };
        let map = |name, key, comment| Set {
            comment,
            ..Set::new(name, key, SetKind::VerdictMap)
        };
        Builder {
            settings,
            chains: base_chains(),
            hairpins: set(
                "hairpin-connections",
                HAIRPIN_KEY,
                "service hairpin connections",
            ),
            cluster_ips: set("cluster-ips", &[Destination], "Active ClusterIPs"),
            node_port_ips: set(
                "nodeport-ips",
                &[Destination],
                "IPs that accept NodePort traffic",
            ),
            no_endpoint_services: map(
                "no-endpoint-services",
                SERVICE_KEY,
                "vmap to drop or reject packets to services with no endpoints",
            ),
            no_endpoint_node_ports: map(
                "no-endpoint-nodeports",
                NODE_PORT_KEY,
                "vmap to drop or reject packets to service nodeports with no endpoints",
            ),
            firewall_ips: map(
                "firewall-ips",
                SERVICE_KEY,
                "destinations that are subject to LoadBalancerSourceRanges",
            ),
            service_ips: map(
                "service-ips",
                SERVICE_KEY,
                "ClusterIP, ExternalIP and LoadBalancer IP traffic",
            ),
            service_node_ports: map("service-nodeports", NODE_PORT_KEY, "NodePort traffic"),
            affinity_sets: Vec::new(),
        }
    }

    /// Adds the chains between the hooks and the Services.
    fn add_dispatch_chains(&mut self) {
        let is_in = |set: &Set| InSet(set.key, set.name.clone());
        let look_up = |map: &Set| VerdictMap(map.key, map.name.clone());
        let mark = self.settings.masquerade_mark;

        let mut node_ports = Chain::new("nodeport-endpoints-check");
        node_ports.rule(vec![
            is_in(&self.node_port_ips),
            look_up(&self.no_endpoint_node_ports),
        ]);
        let mut endpoints = Chain::new("service-endpoints-check");
        endpoints.rule(vec![look_up(&self.no_endpoint_services)]);
        let mut firewall = Chain::new("firewall-check");
        firewall.rule(vec![look_up(&self.firewall_ips)]);

        let mut services = Chain::new("services");
        let to_cluster_ip = || is_in(&self.cluster_ips);
        if self.settings.masquerade_all {
            let rule = vec![to_cluster_ip(), SetMark(mark)];
            services.commented_rule(rule, "masquerade all clusterIP traffic");
        } else if let Some(pods) = self.settings.pod_cidr {
            let rule = vec![to_cluster_ip(), NotInCidr(Source, pods), SetMark(mark)];
            services.commented_rule(rule, "masquerade clusterIP traffic from outside cluster");
        }
        services.rule(vec![look_up(&self.service_ips)]);
        services.rule(vec![
            is_in(&self.node_port_ips),
            look_up(&self.service_node_ports),
        ]);

        let mut masquerading = Chain::new("masquerading");
        masquerading.rule(vec![
            Statement::HasMark(mark),
            Statement::ToggleMark(mark),
            Masquerade,
        ]);
        masquerading.rule(vec![
            Statement::WasDnatted,
            is_in(&self.hairpins),
            Masquerade,
        ]);
        let mut ports = Chain::new("cluster-ips-check");
        ports.commented_rule(
            vec![to_cluster_ip(), Reject],
            "Reject traffic to invalid ports of ClusterIPs",
        );
        for range in &self.settings.service_cidrs {
            ports.commented_rule(
                vec![
                    InCidr(Destination, *range),
                    Statement::Verdict(Verdict::Drop),
                ],
                "Drop traffic to unallocated ClusterIPs",
            );
        }
        let mut reject = Chain::new(REJECT_CHAIN);
        reject.comment = "helper for @no-endpoint-services / @no-endpoint-nodeports";
        reject.rule(vec![Reject]);
        self.chains.extend([node_ports, endpoints, firewall]);
        self.chains.extend([services, masquerading, ports, reject]);
    }

    fn add_service(&mut self, port: &ServicePort) {
        let (suffix, outside_ips) = (suffix(port, None), port.external_addresses());
        let is_external = port.node_port.is_some() || !outside_ips.is_empty();
        let (mut cluster, mut local) = (port.cluster_targets(), Vec::new());
        // Traffic is dropped, not rejected, if other nodes could have served it.
        let refusal = match cluster.is_empty() {
            true => Verdict::Goto(REJECT_CHAIN.into()),
            false => Verdict::Drop,
        };
        if port.internal_local && !is_external {
            cluster.clear();
        }
        if port.internal_local || port.external_local && is_external {
            local = port.local_targets();
        }
        self.add_endpoints(port, &[&cluster[..], &local].concat());
        let cluster = self.add_balancer(format!("service-{suffix}"), port, cluster);
        let local = self.add_balancer(format!("local-{suffix}"), port, local);
        let by_policy = |is_local| if is_local { &local } else { &cluster };

        let comment = format!("{}:{}", port.service, port.name);
        let comment = comment.trim_end_matches(':');
        self.cluster_ips.insert(&[Value::Address(port.cluster_ip)]);
        let internal = key(port.cluster_ip, port);
        match by_policy(port.internal_local).clone() {
            Some(chain) => self.service_ips.map(&internal, Verdict::Goto(chain), ""),
            None => self
                .no_endpoint_services
                .map(&internal, refusal.clone(), comment),
        }

        let target = by_policy(port.external_local).as_deref();
        let external = cluster.as_ref().filter(|_| is_external);
        let external = external.map(|cluster| self.add_external(&suffix, port, cluster, target));
        let route = |key: &[Value], routes: &mut Set, refusals: &mut Set| {
            if let Some(verdict) = &external {
                routes.map(key, verdict.clone(), "");
            }
            if target.is_none() {
                refusals.map(key, refusal.clone(), comment);
            }
        };
        for ip in outside_ips {
            route(
                &key(ip, port),
                &mut self.service_ips,
                &mut self.no_endpoint_services,
            );
        }
        if let Some(number) = port.node_port {
            let key = [Value::Protocol(port.protocol), Value::Port(number)];
            route(
                &key,
                &mut self.service_node_ports,
                &mut self.no_endpoint_node_ports,
            );
        }
        self.add_firewall(&suffix, port);
    }

    /// Adds hairpin entries and, for session affinity, a chain and a set of clients per endpoint.
    fn add_endpoints(&mut self, port: &ServicePort, used: &[SocketAddrV4]) {
        for endpoint in &port.endpoints {
            let address = endpoint.address;
            if endpoint.local && used.contains(&address) {
                let (ip, number) = (Value::Address(*address.ip()), Value::Port(address.port()));
                self.hairpins
                    .insert(&[ip, ip, Value::Protocol(port.protocol), number]);
            }
            if let Some(timeout_seconds) = port.affinity_seconds
                && used.contains(&address)
            {
                let suffix = suffix(port, Some(address));
                let kind = SetKind::Dynamic { timeout_seconds };
                let clients = Set::new(&format!("affinity-{suffix}"), &[Source], kind);
                let mut chain = Chain::new(&format!("endpoint-{suffix}"));
                chain.rule(vec![Statement::Update(clients.key, clients.name.clone())]);
                chain.rule(vec![
                    Statement::Protocol(port.protocol),
                    Statement::Dnat(vec![address]),
                ]);
                self.affinity_sets.push(clients);
                self.chains.push(chain);
            }
        }
    }

    /// Adds a chain that picks a target, and returns its name; `None` if there are no targets.
    fn add_balancer(
        &mut self,
        name: String,
        port: &ServicePort,
        targets: Vec<SocketAddrV4>,
    ) -> Option<String> {
        if targets.is_empty() {
            return None;
        }
        let mut chain = Chain::new(&name);
        if port.affinity_seconds.is_some() {
            let mut choices = Vec::new();
            for target in targets {
                let suffix = suffix(port, Some(target));
                let endpoint = format!("endpoint-{suffix}");
                chain.rule(vec![
                    InSet(&[Source], format!("affinity-{suffix}")),
                    goto(&endpoint),
                ]);
                choices.push(Verdict::Goto(endpoint));
            }
            chain.rule(vec![Statement::RandomVerdict(choices)]);
        } else {
            chain.rule(vec![
                Statement::Protocol(port.protocol),
                Statement::Dnat(targets),
            ]);
        }
        self.chains.push(chain);
        Some(name)
    }

    /// Adds the chain for NodePorts, external IPs and load balancers. Clients inside the cluster go
    /// to the chain `cluster`, whatever the policy, and others to `target`.
    fn add_external(
        &mut self,
        suffix: &str,
        port: &ServicePort,
        cluster: &str,
        target: Option<&str>,
    ) -> Verdict {
        let name = format!("external-{suffix}");
        let (mut chain, mark) = (Chain::new(&name), SetMark(self.settings.masquerade_mark));
        if port.external_local {
            if let Some(pods) = self.settings.pod_cidr {
                chain.commented_rule(
                    vec![InCidr(Source, pods), goto(cluster)],
                    "short-circuit pod traffic",
                );
            }
            chain.commented_rule(vec![IsLocal(Source), mark], "masquerade local traffic");
            chain.commented_rule(
                vec![IsLocal(Source), goto(cluster)],
                "short-circuit local traffic",
            );
        } else {
            chain.commented_rule(vec![mark], "masquerade");
        }
        if let Some(target) = target {
            chain.rule(vec![goto(target)]);
        }
        self.chains.push(chain);
        Verdict::Goto(name)
    }

    fn add_firewall(&mut self, suffix: &str, port: &ServicePort) {
        if port.source_ranges.is_empty() || port.load_balancer_ips.is_empty() {
            return;
        }
        let mut chain = Chain::new(&format!("firewall-{suffix}"));
        let allows = |ip| port.source_ranges.iter().any(|range| range.contains(&ip));
        let mut rule = Vec::from_iter(
            port.source_ranges
                .iter()
                .map(|range| NotInCidr(Source, *range)),
        );
        for &ip in &port.load_balancer_ips {
            // A node that holds the load balancer's address uses it as the source, too.
            if allows(self.settings.node_ip) && !allows(ip) {
                rule.push(NotInCidr(Source, ip.into()));
            }
            self.firewall_ips
                .map(&key(ip, port), Verdict::Goto(chain.name.clone()), "");
        }
        rule.push(Statement::Verdict(Verdict::Drop));
        chain.rule(rule);
        self.chains.push(chain);
    }
}
