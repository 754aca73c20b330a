//! Validation of NetworkPolicies. (`pkg/apis/networking/validation`, 1.37.)

use serde_json::Value;

use super::address::cidr;
use super::field::Field;
use super::format::port_name;
use kube_api::object::{list, text};

/// A NetworkPolicy.
pub(crate) fn policy(policy: &Field<'_>) {
    const TYPES: [&str; 2] = ["Ingress", "Egress"];
    let spec = policy.at("spec");
    let known = spec.old.map(blocks).unwrap_or_default();
    spec.at("podSelector").selector();
    for (rules, peers) in [("ingress", "from"), ("egress", "to")] {
        for rule in spec.items(rules) {
            rule.items("ports").iter().for_each(port);
            for peer in rule.items(peers) {
                self::peer(&peer, &known);
            }
        }
    }
    let types = spec.items("policyTypes");
    if types.len() > TYPES.len() {
        spec.at("policyTypes")
            .invalid("may not specify more than two policyTypes");
        return;
    }
    types.iter().for_each(|kind| kind.required_one_of(&TYPES));
}

/// The CIDR blocks of a stored policy, which stay valid on update.
fn blocks(spec: &Value) -> Vec<&str> {
    let rules = ["ingress", "egress"].iter().flat_map(|r| list(spec, r));
    let peers = rules.flat_map(|rule| list(rule, "from").iter().chain(list(rule, "to")));
    peers
        .flat_map(|peer| {
            let except = list(peer, "ipBlock.except").iter();
            except
                .filter_map(Value::as_str)
                .chain([text(peer, "ipBlock.cidr")])
        })
        .filter(|block| !block.is_empty())
        .collect()
}

fn port(port: &Field<'_>) {
    port.at("protocol").one_of(&["TCP", "UDP", "SCTP"]);
    let (number, end) = (port.at("port"), port.at("endPort"));
    if number.value.is_string() {
        if end.is_set() {
            end.invalid("may not be specified when `port` is non-numeric");
        }
        number.format(port_name);
    } else if number.is_set() {
        number.between(1, 65535);
        if end.is_set() && end.value.as_i64() < number.value.as_i64() {
            end.invalid("must be greater than or equal to `port`");
        }
        end.between(1, 65535);
    } else if end.is_set() {
        end.invalid("may not be specified when `port` is not specified");
    }
}

fn peer(peer: &Field<'_>, known: &[&str]) {
    let [pods, namespaces, block] =
        ["podSelector", "namespaceSelector", "ipBlock"].map(|field| peer.at(field));
    pods.selector();
    namespaces.selector();
    if block.is_set() {
        ip_block(&block, known);
    }
    if !(pods.is_set() || namespaces.is_set() || block.is_set()) {
        peer.missing("must specify a peer");
    } else if block.is_set() && (pods.is_set() || namespaces.is_set()) {
        peer.forbidden("may not specify both ipBlock and another peer");
    }
}

fn ip_block(block: &Field<'_>, known: &[&str]) {
    if !block.at("cidr").declared().required("") {
        return;
    }
    let Some(whole) = cidr(&block.at("cidr"), known) else {
        return;
    };
    for except in block.items("except") {
        if let Some(part) = cidr(&except, known)
            && !super::address::is_strict_subset(part, whole)
        {
            except.invalid("must be a strict subset of `cidr`");
        }
    }
}
