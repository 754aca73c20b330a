//! `iptables-save`: reads kube-proxy's table from the kernel, and shows it as the rules and chains
//! that the mode `iptables` would have.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use sha2::{Digest, Sha256};

use crate::rules::TABLE;

const USAGE: &str = "Usage: iptables-save [-t TABLE]\n\
    kubedrill's iptables-save shows the rules for Services, and has no other options.";
/// Shows the rules that the user has made, if the host has it.
const HOST_PROGRAM: &str = "/usr/sbin/iptables-save";
const REJECT: &str = "REJECT --reject-with icmp-port-unreachable";
const MARK: &str = "KUBE-MARK-MASQ";
const RECENT: &str = "--mask 255.255.255.255 --rsource";

/// The program `iptables-save`.
///
/// # Errors
/// An option is unsupported, or the rules can't be read.
pub fn run(args: &[String]) -> Result<u8, String> {
    let words = Vec::from_iter(args.iter().map(String::as_str));
    let wanted = match words[..] {
        [] => None,
        ["-t" | "--table", name] => Some(name),
        [word] if word.starts_with("--table=") => word.strip_prefix("--table="),
        _ => return Err(USAGE.into()),
    };
    if let Some(listing) = read_table().map_err(|why| format!("iptables-save: {why}"))? {
        for (name, text) in translate(&Listing::parse(&listing)) {
            if wanted.is_none_or(|wanted| wanted == name) {
                println!("# Translated by kubedrill from `nft list table {TABLE}`\n{text}");
            }
        }
    }
    let _ = Command::new(HOST_PROGRAM).args(args).exec();
    Ok(0)
}

/// kube-proxy's table as `nft` lists it, if it exists.
fn read_table() -> Result<Option<String>, String> {
    let exists = network::nft_output("list tables")?.contains(&format!("table ip {TABLE}\n"));
    let list = || network::nft_output(&format!("list table {TABLE}"));
    exists.then(list).transpose()
}

/// What `iptables-save` shows of one table; `None` if there is no such table.
pub(crate) fn saved(table: &str) -> Result<Option<String>, String> {
    let listing = read_table()?.unwrap_or_default();
    let mut tables = translate(&Listing::parse(&listing)).into_iter();
    let translated = tables.find(|(name, _)| *name == table);
    let empty: &[&str] = match table {
        "mangle" => &["PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"],
        "raw" => &["PREROUTING", "OUTPUT"],
        "security" => &["INPUT", "FORWARD", "OUTPUT"],
        _ => return Ok(translated.map(|(_, text)| text)),
    };
    Ok(Some(Rules::default().print(table, empty)))
}

/// The lines of each chain, set and map that `nft` lists.
struct Listing<'a>(BTreeMap<&'a str, Vec<&'a str>>);

/// An element of a map whose key is a port, with or without an address.
struct Route<'a> {
    /// The matches for the address and the protocol, as iptables writes them.
    destination: String,
    protocol: &'a str,
    port: &'a str,
    comment: &'a str,
    /// A chain, or `drop`.
    target: &'a str,
}

impl<'a> Listing<'a> {
    fn parse(text: &'a str) -> Self {
        let (mut objects, mut name) = (BTreeMap::<_, Vec<_>>::new(), "");
        for line in text.lines() {
            match line.strip_prefix("\t\t") {
                Some(line) => objects.entry(name).or_default().push(line.trim()),
                None => name = line.split_whitespace().nth(1).unwrap_or_default(),
            }
        }
        Self(objects)
    }

    fn lines(&self, name: &str) -> &[&'a str] {
        self.0.get(name).map_or(&[], Vec::as_slice)
    }

    /// What follows `text` in the first line of an object that has it.
    fn after(&self, name: &str, text: &str) -> Option<&'a str> {
        let mut lines = self.lines(name).iter();
        lines.find_map(|line| Some(line.split_once(text)?.1))
    }

    /// The elements of `map`, if `chain` uses it.
    fn routes(&self, chain: &str, map: &str) -> Vec<Route<'a>> {
        let route = |line: &&'a str| {
            let element = line.trim_start_matches("elements = { ");
            let (key, verdict) = element
                .trim_end_matches([',', ' ', '}'])
                .split_once(" : ")?;
            let (key, comment) = key.split_once(" comment ").unwrap_or((key, ""));
            let mut parts = key.rsplit(" . ");
            let (port, protocol) = (parts.next()?, parts.next()?);
            let address = parts.next().map(|ip| format!("-d {ip}/32 "));
            Some(Route {
                destination: format!("{}-p {protocol}", address.unwrap_or_default()),
                protocol,
                port,
                comment: comment.trim_matches('"'),
                target: verdict.trim_start_matches("goto "),
            })
        };
        let is_used = self.after(chain, &format!("@{map}")).is_some();
        let lines = self.lines(map).iter();
        let elements = lines.skip_while(|line| !is_used || !line.starts_with("elements"));
        elements.filter_map(route).collect()
    }
}

impl Route<'_> {
    fn matches(&self, comment: &str) -> String {
        let (destination, comment) = (&self.destination, commented(comment));
        format!(
            "{destination} {comment} -m {} --dport {}",
            self.protocol, self.port
        )
    }
}

fn commented(text: &str) -> String {
    format!("-m comment --comment \"{text}\"")
}

/// What a name such as `service-2QRHZV4L-default/kubernetes/tcp/https` says.
struct PortChain<'a> {
    kind: &'a str,
    /// `default/kubernetes:https`
    port: String,
    protocol: &'a str,
}

impl<'a> PortChain<'a> {
    fn parse(name: &'a str) -> Option<Self> {
        let mut parts = name.splitn(3, '-');
        let (kind, _hash, path) = (parts.next()?, parts.next()?, parts.next()?);
        let [namespace, service, protocol, port] = Vec::from_iter(path.split('/'))[..] else {
            return None;
        };
        let port = format!("{namespace}/{service}:{port}");
        Some(Self {
            kind,
            port: port.trim_end_matches(':').into(),
            protocol,
        })
    }

    fn hashed(&self, prefix: &str, endpoint: &str) -> String {
        let hash = Sha256::digest(format!("{}{}{endpoint}", self.port, self.protocol));
        format!(
            "KUBE-{prefix}-{}",
            data_encoding::BASE32.encode(&hash[..10])
        )
    }

    fn name(&self) -> String {
        let prefix = match self.kind {
            "external" => "EXT",
            "firewall" => "FW",
            "local" => "SVL",
            _ => "SVC",
        };
        self.hashed(prefix, "")
    }
}

/// An iptables table.
#[derive(Default)]
struct Rules(BTreeMap<String, Vec<String>>);

impl Rules {
    fn add(&mut self, chain: &str, matches: &str, target: &str) {
        if target.starts_with("KUBE-") {
            self.0.entry(target.into()).or_default();
        }
        let rule = format!("{matches} -j {target}");
        let rules = self.0.entry(chain.into()).or_default();
        rules.push(format!("-A {chain} {}\n", rule.trim_start()));
    }

    fn print(mut self, name: &str, built_in: &[&str]) -> String {
        let (mut chains, mut rules) = (String::new(), String::new());
        for chain in built_in {
            chains += &format!(":{chain} ACCEPT [0:0]\n");
            rules.extend(self.0.remove(*chain).unwrap_or_default());
        }
        for (chain, own) in self.0 {
            chains += &format!(":{chain} - [0:0]\n");
            rules.extend(own);
        }
        format!("*{name}\n{chains}{rules}COMMIT")
    }
}

/// The name and the text of each table.
fn translate(listing: &Listing<'_>) -> [(&'static str, String); 2] {
    let nat_chains = ["PREROUTING", "INPUT", "OUTPUT", "POSTROUTING"];
    [
        (
            "filter",
            filter(listing).print("filter", &["INPUT", "FORWARD", "OUTPUT"]),
        ),
        ("nat", nat(listing).print("nat", &nat_chains)),
    ]
}

fn filter(listing: &Listing<'_>) -> Rules {
    let mut rules = Rules::default();
    let is_new = "-m conntrack --ctstate NEW";
    for (chain, hook, check, target) in [
        (
            "INPUT",
            "filter-prerouting-pre-dnat",
            "firewall-check",
            "KUBE-PROXY-FIREWALL",
        ),
        (
            "INPUT",
            "filter-input",
            "nodeport-endpoints-check",
            "KUBE-EXTERNAL-SERVICES",
        ),
        (
            "FORWARD",
            "filter-prerouting-pre-dnat",
            "firewall-check",
            "KUBE-PROXY-FIREWALL",
        ),
        (
            "FORWARD",
            "filter-forward",
            "service-endpoints-check",
            "KUBE-SERVICES",
        ),
        (
            "OUTPUT",
            "filter-output-pre-dnat",
            "firewall-check",
            "KUBE-PROXY-FIREWALL",
        ),
        (
            "OUTPUT",
            "filter-output",
            "service-endpoints-check",
            "KUBE-SERVICES",
        ),
    ] {
        if listing.after(hook, check).is_some() {
            rules.add(chain, is_new, target);
        }
    }
    for (chain, check, map) in [
        (
            "KUBE-SERVICES",
            "service-endpoints-check",
            "no-endpoint-services",
        ),
        (
            "KUBE-EXTERNAL-SERVICES",
            "nodeport-endpoints-check",
            "no-endpoint-nodeports",
        ),
    ] {
        for route in listing.routes(check, map) {
            let (lack, target) = match route.target {
                "drop" => ("local endpoints", "DROP"),
                _ => ("endpoints", REJECT),
            };
            let comment = format!("{} has no {lack}", route.comment);
            rules.add(chain, &route.matches(&comment), target);
        }
    }
    for route in listing.routes("firewall-check", "firewall-ips") {
        let Some(port) = PortChain::parse(route.target) else {
            continue;
        };
        let matches = route.matches(&format!("{} loadbalancer IP", port.port));
        rules.add("KUBE-PROXY-FIREWALL", &matches, &port.name());
        for line in listing.lines(route.target) {
            for range in line.split(' ').filter(|word| word.contains('.')) {
                rules.add(&port.name(), &format!("-s {range}"), "RETURN");
            }
            rules.add(&port.name(), "", "DROP");
        }
    }
    if let Some(comment) = listing.after("filter-localnet", "comment ") {
        let matches = format!(
            "! -s 127.0.0.0/8 -d 127.0.0.0/8 {} -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT",
            commented(comment.trim_matches('"'))
        );
        rules.add("INPUT", "", "KUBE-FIREWALL");
        rules.add("KUBE-FIREWALL", &matches, "DROP");
    }
    rules
}

fn nat(listing: &Listing<'_>) -> Rules {
    let mut rules = Rules::default();
    for (chain, hook, comment, target) in [
        (
            "PREROUTING",
            "nat-prerouting",
            "service portals",
            "KUBE-SERVICES",
        ),
        ("OUTPUT", "nat-output", "service portals", "KUBE-SERVICES"),
        (
            "POSTROUTING",
            "nat-postrouting",
            "postrouting rules",
            "KUBE-POSTROUTING",
        ),
    ] {
        if listing.after(hook, "jump ").is_some() {
            rules.add(chain, &commented(&format!("kubernetes {comment}")), target);
        }
    }
    if let Some(rest) = listing.after("masquerading", "meta mark & 0x") {
        let mark = rest
            .split(' ')
            .next()
            .unwrap_or_default()
            .trim_start_matches('0');
        let unmarked = format!("-m mark ! --mark 0x{mark}/0x{mark}");
        rules.add(MARK, "", &format!("MARK --set-xmark 0x{mark}/0x{mark}"));
        rules.add("KUBE-POSTROUTING", &unmarked, "RETURN");
        rules.add(
            "KUBE-POSTROUTING",
            "",
            &format!("MARK --set-xmark 0x{mark}/0x0"),
        );
        rules.add("KUBE-POSTROUTING", "", "MASQUERADE --random-fully");
    }
    add_services(listing, &mut rules);
    let mut endpoints = BTreeSet::new();
    for name in listing.0.keys() {
        match PortChain::parse(name) {
            Some(port) if port.kind == "external" => {
                add_external(listing.lines(name), &port, &mut rules)
            }
            Some(port) if port.kind != "firewall" => {
                add_balancer(listing, name, &port, &mut endpoints, &mut rules);
            }
            _ => {}
        }
    }
    rules
}

/// Adds the rules that lead from addresses and node ports to the chains of Services.
fn add_services(listing: &Listing<'_>, rules: &mut Rules) {
    let masqueraded = listing.after("services", "@cluster-ips ").map(|rule| {
        let pods = rule.strip_prefix("ip saddr != ");
        let pods = pods.and_then(|rest| rest.split(' ').next());
        pods.map(|pods| format!("! -s {pods} ")).unwrap_or_default()
    });
    for (chain, map) in [
        ("KUBE-SERVICES", "service-ips"),
        ("KUBE-NODEPORTS", "service-nodeports"),
    ] {
        for route in listing.routes("services", map) {
            let Some(port) = PortChain::parse(route.target) else {
                continue;
            };
            let role = match (chain, port.kind) {
                ("KUBE-NODEPORTS", _) => "",
                (_, "external") => " external IP",
                _ => " cluster IP",
            };
            let matches = route.matches(&format!("{}{role}", port.port));
            rules.add(chain, &matches, &port.name());
            if let Some(sources) = masqueraded.as_ref().filter(|_| port.kind != "external") {
                rules.add(&port.name(), &format!("{sources}{matches}"), MARK);
            }
        }
    }
    let lines = listing.lines("nodeport-ips").iter();
    let words = lines.flat_map(|line| line.split([' ', ',']));
    let is_used = listing.after("services", "@nodeport-ips").is_some();
    for ip in words.filter(|word| is_used && word.contains('.')) {
        let matches = format!("-d {ip}/32 {}", commented("kubernetes service nodeports"));
        rules.add("KUBE-SERVICES", &matches, "KUBE-NODEPORTS");
    }
}

fn add_external(lines: &[&str], port: &PortChain<'_>, rules: &mut Rules) {
    for line in lines {
        let (rule, comment) = line.split_once(" comment ").unwrap_or((line, ""));
        let words = Vec::from_iter(rule.split(' '));
        let source = match words[..] {
            ["ip", "saddr", range, ..] => format!("-s {range} "),
            ["fib", ..] => "-m addrtype --src-type LOCAL ".into(),
            _ => String::new(),
        };
        let comment = format!("{} {}", port.port, comment.trim_matches('"'));
        let next = words.last().and_then(|name| PortChain::parse(name));
        let target = next.map_or(MARK.into(), |next| next.name());
        rules.add(
            &port.name(),
            &(source + &commented(comment.trim_end())),
            &target,
        );
    }
}

/// The endpoints among which the chain `name` chooses, each with the seconds of its session affinity.
fn endpoints(listing: &Listing<'_>, name: &str) -> Vec<(String, Option<u64>)> {
    let endpoint = |target: &str| {
        let Some(suffix) = target.strip_prefix("goto endpoint-") else {
            return Some((target.replace(" . ", ":"), None));
        };
        let timeout = listing.lines(&format!("affinity-{suffix}")).iter();
        let timeout = timeout.filter_map(|line| line.strip_prefix("timeout "));
        let address = suffix.rsplit_once("__")?.1.replace('/', ":");
        Some((address, timeout.map(seconds).next()))
    };
    let targets = listing.lines(name).iter().flat_map(|rule| targets(rule));
    targets.filter_map(endpoint).collect()
}

/// Where a rule sends new clients. On a kernel without `numgen`, each target has a rule of its own.
fn targets(rule: &str) -> Vec<&str> {
    if let Some((_, map)) = rule.split_once('{') {
        let choices = map.trim_end_matches([' ', '}']).split(',');
        return Vec::from_iter(choices.filter_map(|choice| Some(choice.split_once(" : ")?.1)));
    }
    let goto = rule.find("goto ").filter(|_| !rule.contains("@affinity-"));
    let dnat = rule.split_once("dnat to ").map(|(_, target)| target);
    Vec::from_iter(dnat.or(goto.map(|at| &rule[at..])))
}

/// Of a time such as `1h30m`.
fn seconds(time: &str) -> u64 {
    let part = |part: &str| {
        let units = [('d', 86_400), ('h', 3600), ('m', 60), ('s', 1)];
        units.into_iter().find_map(|(unit, seconds)| {
            Some(u64::from(part.strip_suffix(unit)?.parse::<u32>().ok()?) * seconds)
        })
    };
    time.split_inclusive(char::is_alphabetic)
        .filter_map(part)
        .sum()
}

/// `added` has the chains of the endpoints so far, which two balancers can share.
fn add_balancer(
    listing: &Listing<'_>,
    name: &str,
    port: &PortChain<'_>,
    added: &mut BTreeSet<String>,
    rules: &mut Rules,
) {
    let (endpoints, own, protocol) = (endpoints(listing, name), port.name(), port.protocol);
    let to = |address: &str| commented(&format!("{} -> {address}", port.port));
    for (address, affinity) in &endpoints {
        let (chain, comment) = (port.hashed("SEP", address), commented(&port.port));
        let mut remember = String::new();
        if let Some(seconds) = affinity {
            let recent = format!("--rcheck --seconds {seconds} --reap --name {chain} {RECENT}");
            rules.add(&own, &format!("{} -m recent {recent}", to(address)), &chain);
            remember = format!(" -m recent --set --name {chain} {RECENT}");
        }
        if added.insert(chain.clone()) {
            let ip = address.split(':').next().unwrap_or_default();
            rules.add(&chain, &format!("-s {ip}/32 {comment}"), MARK);
            let matches = format!("-p {protocol} {comment}{remember} -m {protocol}");
            rules.add(
                &chain,
                &matches,
                &format!("DNAT --to-destination {address}"),
            );
        }
    }
    for (at, (address, _)) in endpoints.iter().enumerate() {
        let mut matches = to(address);
        if let left @ 2.. = endpoints.len() - at {
            let probability = 1.0 / left as f64;
            matches += &format!(" -m statistic --mode random --probability {probability:.11}");
        }
        rules.add(&own, &matches, &port.hashed("SEP", address));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_without_numgen_have_one_target_each() {
        for (rule, expected) in [
            (
                "meta l4proto tcp meta random < 9 dnat to 10.0.0.1:80",
                &["10.0.0.1:80"][..],
            ),
            ("meta random < 9 goto endpoint-A", &["goto endpoint-A"]),
            ("ip saddr @affinity-A goto endpoint-A", &[]),
        ] {
            assert_eq!(targets(rule), expected);
        }
    }

    #[test]
    fn the_real_nftables_rules_are_translated() {
        let recording = include_str!("../../../fixtures/services/kube-proxy.txt");
        let first = recording
            .split("\n$ ")
            .nth(1)
            .unwrap()
            .replace("\n| ", "\n");
        let [(_, filter), (_, nat)] = translate(&Listing::parse(&first));
        let text = (filter + &nat).replace("-m comment --comment ", "");
        for rule in [
            // The name that every real cluster has.
            r#"-A KUBE-SERVICES -d 10.96.0.1/32 -p tcp "default/kubernetes:https cluster IP" -m tcp --dport 443 -j KUBE-SVC-NPX46M4PTMTKRN6Y"#,
            "-A KUBE-SVC-NPX46M4PTMTKRN6Y ! -s 10.244.0.0/16 -d 10.96.0.1/32 ",
            r#"-p tcp "default/kubernetes:https" -m tcp -j DNAT --to-destination 192.168.10.150:6443"#,
            r#""default/plain -> 10.244.9.1:8080" -m statistic --mode random --probability 0.50000000000 -j KUBE-SEP-"#,
            r#""default/plain -> 10.244.9.2:8080" -j KUBE-SEP-"#,
            r#""default/sticky -> 10.244.9.2:8080" -m recent --rcheck --seconds 10800 "#,
            r#"-A KUBE-NODEPORTS -p udp "default/udp" -m udp --dport 30003 -j KUBE-EXT-"#,
            r#""default/udp masquerade" -j KUBE-MARK-MASQ"#,
            r#""default/balanced" -j KUBE-SVL-"#,
            r#"-d 10.96.1.2/32 -p tcp "default/empty:web has no endpoints" -m tcp --dport 80 -j REJECT"#,
            r#""default/remote has no local endpoints" -m tcp --dport 30007 -j DROP"#,
            "-s 198.51.100.0/25 -j RETURN",
            "-A KUBE-MARK-MASQ -j MARK --set-xmark 0x4000/0x4000",
        ] {
            assert!(text.contains(rule), "{rule}\n{text}");
        }
    }
}
