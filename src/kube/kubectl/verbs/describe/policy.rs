//! NetworkPolicies and PodDisruptionBudgets.

use super::page::{Page, count, joined, local_time, or_none, value_or};
use kube_api::object::{list, strings, text};
use kube_api::selector::selector_text;
use serde_json::Value;

pub(super) fn network(page: &mut Page, object: &Value) {
    let spec = &object["spec"];
    page.name(object);
    let created = text(object, "metadata.creationTimestamp");
    let created = local_time(created, "%Y-%m-%d %H:%M:%S %z %Z");
    page.field("Created on", created.unwrap_or_else(|| "<nil>".to_owned()));
    page.meta(object);
    page.line("Spec:");
    let pods = match selector_text(&spec["podSelector"]).as_str() {
        "" => "<none> (Allowing the specific traffic to all pods in this namespace)".to_owned(),
        some => some.to_owned(),
    };
    page.line(format_args!("  PodSelector:     {pods}"));
    let types = list(spec, "policyTypes");
    for (kind, direction, side, end) in [
        ("Ingress", "ingress", "From", "source"),
        ("Egress", "egress", "To", "destination"),
    ] {
        if types.iter().any(|t| t == kind) {
            page.line(format_args!("  Allowing {direction} traffic:"));
            rules(page, list(spec, direction), direction, side, end);
        } else {
            page.line(format_args!("  Not affecting {direction} traffic"));
        }
    }
    page.line(format_args!("  Policy Types: {}", joined(types, ", ")));
}

fn rules(page: &mut Page, rules: &[Value], direction: &str, side: &str, end: &str) {
    if rules.is_empty() {
        page.line(format_args!(
            "    <none> (Selected pods are isolated for {direction} connectivity)"
        ));
    }
    for (at, rule) in rules.iter().enumerate() {
        if at > 0 {
            page.line("    ----------");
        }
        let ports = list(rule, "ports");
        if ports.is_empty() {
            page.line("    To Port: <any> (traffic allowed to all ports)");
        }
        for port in ports {
            let protocol = value_or(&port["protocol"], "TCP");
            let number = value_or(&port["port"], "<nil>");
            page.line(match port["endPort"].as_i64() {
                None => format!("    To Port: {number}/{protocol}"),
                Some(last) => format!("    To Port Range: {number}-{last}/{protocol}"),
            });
        }
        let peers = list(rule, &side.to_lowercase());
        if peers.is_empty() {
            page.line(format_args!(
                "    {side}: <any> (traffic not restricted by {end})"
            ));
        }
        for peer in peers {
            page.line(format_args!("    {side}:"));
            one_peer(page, peer);
        }
    }
}

fn one_peer(page: &mut Page, peer: &Value) {
    let selectors = [
        ("NamespaceSelector", &peer["namespaceSelector"]),
        ("PodSelector", &peer["podSelector"]),
    ];
    let given = selectors
        .iter()
        .filter(|(_, selector)| selector.is_object());
    if given.clone().next().is_none() && peer["ipBlock"].is_object() {
        let except = strings(peer, "ipBlock.except");
        let except = except.collect::<Vec<_>>().join(", ");
        page.line("      IPBlock:");
        page.line(format_args!("        CIDR: {}", text(peer, "ipBlock.cidr")));
        page.line(format_args!("        Except: {except}"));
    }
    for (title, selector) in given {
        page.line(format_args!(
            "      {title}: {}",
            or_none(selector_text(selector))
        ));
    }
}

pub(super) fn disruption(page: &mut Page, object: &Value) {
    let (spec, status) = (&object["spec"], &object["status"]);
    page.name(object);
    if spec["minAvailable"].is_null() {
        page.optional_field("Max unavailable", &spec["maxUnavailable"]);
    } else {
        page.optional_field("Min available", &spec["minAvailable"]);
    }
    page.field(
        "Selector",
        if spec["selector"].is_null() {
            "<unset>".to_owned()
        } else {
            or_none(selector_text(&spec["selector"]))
        },
    );
    page.line("Status:");
    page.field(
        "    Allowed disruptions",
        count(status, "disruptionsAllowed"),
    );
    page.field("    Current", count(status, "currentHealthy"));
    page.field("    Desired", count(status, "desiredHealthy"));
    page.field("    Total", count(status, "expectedPods"));
}
