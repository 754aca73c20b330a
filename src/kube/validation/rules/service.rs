//! Validation of Services. (`pkg/apis/core/validation`, 1.37.)

use std::collections::HashSet;

use serde_json::{Value, json};

use super::container::PROTOCOLS;
use super::field::Field;
use super::names::{dns_label, dns_subdomain, qualified_name};
use super::probe::port;
use super::{address, internal};
use kube_api::object::{list, text};

/// A Service.
pub(crate) fn service(service: &Field<'_>) {
    let spec = service.at("spec");
    changes(&spec);
    const HINTS: &str = "service.kubernetes.io/topology-aware-hints";
    let [mode, hints] = ["service.kubernetes.io/topology-mode", HINTS]
        .map(|key| service.at("metadata.annotations").key(key));
    if mode.is_set() && hints.is_set() && mode.value != hints.value {
        mode.invalid(&format!(
            "must match annotations[{HINTS}] when both are specified"
        ));
    }
    let kind = spec.text_at("type");
    let headless = is_headless(spec.value);
    if kind != "ExternalName" && !headless {
        spec.at("ports").required("");
    }
    if headless && matches!(kind, "LoadBalancer" | "NodePort") {
        spec.at("clusterIPs[0]")
            .with_value(&Value::from("None"))
            .invalid(&format!("may not be set to 'None' for {kind} services"));
    }
    if kind == "ExternalName" {
        external_name(&spec);
    }
    ports(&spec);
    spec.at("selector").labels();
    affinity(&spec);
    if kind != "ExternalName" {
        cluster_ips(&spec);
    }
    for ip in spec.items("externalIPs") {
        if let Some(found) = address::ip(&ip) {
            address::require_reachable(&ip, found);
        }
    }
    if spec.at("type").required("") {
        spec.at("type")
            .one_of(&["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"]);
    }
    repeated_ports(&spec);
    load_balancer(service, &spec);
    traffic(&spec);
}

fn is_headless(spec: &Value) -> bool {
    matches!(list(spec, "clusterIPs"), [one] if one == "None")
}

fn external_name(spec: &Field<'_>) {
    for field in ["clusterIPs", "ipFamilies", "ipFamilyPolicy"] {
        if spec.at(field).is_set() {
            spec.at(field)
                .forbidden("may not be set for ExternalName services");
        }
    }
    let name = spec.at("externalName");
    let host = name.text().strip_suffix('.').unwrap_or(name.text());
    if name.with_value(&Value::from(host)).required("") {
        name.with_value(&Value::from(host)).format(dns_subdomain);
    }
}

fn ports(spec: &Field<'_>) {
    let ports = spec.items("ports");
    let mut names = HashSet::new();
    for this in &ports {
        let name = this.at("name");
        if !name.is_empty() {
            name.format(dns_label);
            if !names.insert(name.text()) {
                name.duplicate();
            }
        } else if ports.len() > 1 {
            name.missing("");
        }
        port(&this.at("port"));
        if this.at("protocol").required("") {
            this.at("protocol").one_of(&PROTOCOLS);
        }
        port(&this.at("targetPort"));
        if this.at("appProtocol").is_set() {
            this.at("appProtocol").format(qualified_name);
        }
    }
}

fn affinity(spec: &Field<'_>) {
    const MAX_TIMEOUT_SECONDS: i64 = 86400;
    let (affinity, config) = (spec.at("sessionAffinity"), spec.at("sessionAffinityConfig"));
    if affinity.required("") {
        affinity.one_of(&["ClientIP", "None"]);
    }
    let seconds = config.at("clientIP.timeoutSeconds");
    match affinity.text() {
        "None" if config.is_set() => {
            config.forbidden("must not be set when session affinity is None");
        }
        "ClientIP" if !(1..=MAX_TIMEOUT_SECONDS).contains(&seconds.value.as_i64().unwrap_or(0)) => {
            seconds.invalid(&format!(
                "must be greater than 0 and less than {MAX_TIMEOUT_SECONDS}"
            ));
        }
        _ => {}
    }
}

pub(super) fn cluster_ips(spec: &Field<'_>) {
    let (ip, ips) = (spec.text_at("clusterIP"), spec.at("clusterIPs"));
    let all = spec.items("clusterIPs");
    match all.first() {
        None if !ip.is_empty() => ips.missing(""),
        Some(_) if ip.is_empty() => {
            ips.invalid("must be empty when `clusterIP` is not specified");
        }
        Some(first) if first.text() != ip => ips.invalid("first value must match `clusterIP`"),
        _ => {}
    }
    let mut families = HashSet::new();
    for family in spec.items("ipFamilies") {
        family.one_of(&["IPv4", "IPv6"]);
        if !families.insert(family.text()) {
            family.duplicate();
        }
    }
    spec.at("ipFamilyPolicy")
        .one_of(&["PreferDualStack", "RequireDualStack", "SingleStack"]);
    let errors = ips.error_count();
    let headless = all.first().is_some_and(|first| first.text() == "None");
    if all.len() > 1 && headless {
        ips.invalid("'None' must be the first and only value");
    }
    for ip in &all[usize::from(headless)..] {
        address::ip(ip);
    }
    let sound = ips.error_count() == errors;
    if all.len() > 2 {
        ips.invalid("may only hold up to 2 values");
    }
    if headless || !sound {
        return;
    }
    address::dual_stack(
        &ips,
        "[s",
        &all.iter().take(2).map(Field::text).collect::<Vec<_>>(),
    );
    for (index, (ip, family)) in all.iter().zip(spec.items("ipFamilies")).enumerate() {
        let other = if ip.text().contains(':') {
            "IPv4"
        } else {
            "IPv6"
        };
        if family.text() == other {
            ip.invalid(&format!(
                "expected an {other} value as indicated by `ipFamilies[{index}]`"
            ));
        }
    }
}

/// Ports and node ports must be unique.
fn repeated_ports(spec: &Field<'_>) {
    let ports = spec.items("ports");
    let number = |port: &Field<'_>| Some(port.int_at("nodePort")).filter(|number| *number != 0);
    if spec.text_at("type") == "ClusterIP" {
        for port in ports.iter().filter(|port| number(port).is_some()) {
            port.at("nodePort")
                .forbidden("may not be used when `type` is 'ClusterIP'");
        }
    }
    let mut taken = HashSet::new();
    for port in ports.iter().filter(|port| number(port).is_some()) {
        if !taken.insert((port.text_at("protocol"), number(port))) {
            port.at("nodePort").duplicate();
        }
    }
    let mut taken = HashSet::new();
    for port in &ports {
        let (protocol, number) = (port.text_at("protocol"), port.int_at("port"));
        if !taken.insert((protocol, number)) {
            let shown = json!({"protocol": protocol, "port": number});
            port.duplicate_text(&internal::json("ServicePort", &shown), "");
        }
    }
}

fn load_balancer(service: &Field<'_>, spec: &Field<'_>) {
    const ONLY_FOR_LOAD_BALANCER: &str = "may only be used when `type` is 'LoadBalancer'";
    const RANGES: &str = "service.beta.kubernetes.io/load-balancer-source-ranges";
    let balanced = spec.text_at("type") == "LoadBalancer";
    // The reference writes this path with a capital.
    let ranges = spec.at("LoadBalancerSourceRanges");
    let given = list(spec.value, "loadBalancerSourceRanges");
    let annotation = service.at("metadata.annotations").key(RANGES);
    if !given.is_empty() {
        if !balanced {
            ranges.forbidden(ONLY_FOR_LOAD_BALANCER);
        }
        for (index, range) in given.iter().enumerate() {
            let range = Value::from(range.as_str().unwrap_or("").trim());
            let path = format!("LoadBalancerSourceRanges[{index}]");
            address::cidr(&spec.at(&path).with_value(&range), &[]);
        }
    } else if annotation.is_set() {
        if !balanced {
            annotation.forbidden(ONLY_FOR_LOAD_BALANCER);
        }
        let given = annotation.text().trim();
        for range in given.split(',').filter(|_| !given.is_empty()) {
            address::cidr(&annotation.with_value(&range.trim().into()), &[]);
        }
    }
    if spec.at("allocateLoadBalancerNodePorts").is_set() && !balanced {
        spec.at("allocateLoadBalancerNodePorts")
            .forbidden(ONLY_FOR_LOAD_BALANCER);
    }
    let class = spec.at("loadBalancerClass");
    if class.is_set() && balanced {
        class.format(qualified_name);
    } else if class.is_set() {
        class.forbidden(ONLY_FOR_LOAD_BALANCER);
    }
}

fn traffic(spec: &Field<'_>) {
    const POLICIES: [&str; 2] = ["Cluster", "Local"];
    let kind = spec.text_at("type");
    let outside = matches!(kind, "LoadBalancer" | "NodePort")
        || (kind == "ClusterIP" && !spec.at("externalIPs").is_empty());
    let policy = spec.at("externalTrafficPolicy");
    if !outside && !policy.is_empty() {
        policy.invalid("may only be set for externally-accessible services");
    } else if outside && policy.required("") {
        policy.one_of(&POLICIES);
    }
    let checked = kind == "LoadBalancer" && policy.text() == "Local";
    let health = spec.at("healthCheckNodePort");
    if spec.int_at("healthCheckNodePort") != 0 {
        if checked {
            port(&health);
        } else {
            health.invalid("may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
        }
    }
    spec.at("internalTrafficPolicy").one_of(&POLICIES);
    spec.at("trafficDistribution")
        .one_of(&["PreferClose", "PreferSameZone", "PreferSameNode"]);
}

/// The cluster IP is immutable, unless the type is or was ExternalName.
fn changes(spec: &Field<'_>) {
    let Some(old) = spec.old else { return };
    let kind = |spec: &Value| text(spec, "type").to_string();
    if [old, spec.value]
        .iter()
        .any(|spec| kind(spec) == "ExternalName")
    {
        return;
    }
    let (before, now) = (list(old, "clusterIPs"), list(spec.value, "clusterIPs"));
    let ips = spec.at("clusterIPs");
    if !is_headless(old) || !is_headless(spec.value) {
        let first = spec.at("clusterIPs[0]").with_value(ips.value);
        match (before.first(), now.first()) {
            (Some(_), None) => first.invalid_as(ips.value, "primary clusterIP can not be unset"),
            (Some(a), Some(b)) if a != b => first.invalid("may not change once set"),
            _ => {}
        }
    }
    if kind(old) == "LoadBalancer" && kind(spec.value) == "LoadBalancer" {
        let class = spec.at("loadBalancerClass");
        if class.changed() {
            class.invalid_as(class.value, "may not change once set");
        }
        class.optional(qualified_name);
        let local = [old, spec.value]
            .iter()
            .all(|spec| spec["externalTrafficPolicy"] == "Local");
        if local && spec.at("healthCheckNodePort").changed() {
            spec.at("healthCheckNodePort")
                .forbidden("field is immutable");
        }
    }
}
