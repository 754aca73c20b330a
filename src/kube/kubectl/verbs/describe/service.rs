//! Services, Endpoints and EndpointSlices.

use super::container::host_port;
use super::list_matching;
use super::page::{Page, all_pairs, count, joined, value_or};
use crate::cx::Cx;
use crate::error::Outcome;
use kube_api::object::{list, name, namespace, text};
use kube_api::resources;
use serde_json::Value;

pub(super) async fn service(cx: &Cx, page: &mut Page, object: &Value) {
    let spec = &object["spec"];
    page.name(object);
    page.meta(object);
    page.field("Selector", all_pairs(&spec["selector"]));
    page.field("Type", text(spec, "type"));
    page.optional_field("IP Family Policy", &spec["ipFamilyPolicy"]);
    page.field("IP Families", joined(list(spec, "ipFamilies"), ","));
    page.field("IP", text(spec, "clusterIP"));
    page.field("IPs", joined(list(spec, "clusterIPs"), ","));
    if !list(spec, "externalIPs").is_empty() {
        page.field("External IPs", joined(list(spec, "externalIPs"), ","));
    }
    page.optional_field("Desired LoadBalancer IP", &spec["loadBalancerIP"]);
    page.optional_field("External Name", &spec["externalName"]);
    let balancers = list(object, "status.loadBalancer.ingress").iter();
    let balancers: Vec<String> = balancers.map(load_balancer).collect();
    if !balancers.is_empty() {
        page.field("LoadBalancer Ingress", balancers.join(", "));
    }
    let slices = slices(cx, namespace(object), name(object))
        .await
        .unwrap_or_default();
    for port in list(spec, "ports") {
        let title = match text(port, "name") {
            "" => "<unset>",
            name => name,
        };
        let protocol = text(port, "protocol");
        let number = |field: &str| format!("{}/{protocol}", value_or(&port[field], "0"));
        page.field("Port", format_args!("{title}\t{}", number("port")));
        page.field("TargetPort", number("targetPort"));
        page.optional_field("AppProtocol", &port["appProtocol"]);
        if count(port, "nodePort") != 0 {
            page.field("NodePort", format_args!("{title}\t{}", number("nodePort")));
        }
        page.field("Endpoints", ready_addresses(&slices, text(port, "name")));
    }
    page.field("Session Affinity", text(spec, "sessionAffinity"));
    page.optional_field("External Traffic Policy", &spec["externalTrafficPolicy"]);
    page.optional_field("Internal Traffic Policy", &spec["internalTrafficPolicy"]);
    page.optional_field("HealthCheck NodePort", &spec["healthCheckNodePort"]);
    if !list(spec, "loadBalancerSourceRanges").is_empty() {
        let ranges = joined(list(spec, "loadBalancerSourceRanges"), ",");
        page.field("LoadBalancer Source Ranges", ranges);
    }
    page.optional_field("Traffic Distribution", &spec["trafficDistribution"]);
}

fn load_balancer(of: &Value) -> String {
    match (text(of, "ip"), text(of, "ipMode")) {
        ("", _) => text(of, "hostname").to_owned(),
        (ip, "") => ip.to_owned(),
        (ip, mode) => format!("{ip} ({mode})"),
    }
}

/// The EndpointSlices of a Service.
pub(super) async fn slices(cx: &Cx, namespace: &str, service: &str) -> Outcome<Vec<Value>> {
    let path = resources::ENDPOINT_SLICES.path(namespace, "");
    list_matching(
        cx,
        &path,
        "",
        &format!("kubernetes.io/service-name={service}"),
    )
    .await
}

/// At most three ready addresses of a port. Slices of Services without ports have none.
pub(super) fn ready_addresses(slices: &[Value], port: &str) -> String {
    if slices.is_empty() {
        return "<none>".to_owned();
    }
    let mut found = Vec::new();
    for slice in slices {
        let ready = list(slice, "endpoints").iter();
        let ready = ready.filter(|e| e["conditions"]["ready"].as_bool().unwrap_or(true));
        let addresses: Vec<&str> = ready.filter_map(|e| e["addresses"][0].as_str()).collect();
        let ports = list(slice, "ports");
        if ports.is_empty() {
            found.extend(addresses.iter().map(|address| (*address).to_owned()));
        }
        for number in ports.iter().filter(|p| text(p, "name") == port) {
            let number = value_or(&number["port"], "0");
            found.extend(addresses.iter().map(|address| host_port(address, &number)));
        }
    }
    let more = found.len().saturating_sub(3);
    found.truncate(3);
    let shown = found.join(",");
    if more > 0 {
        format!("{shown} + {more} more...")
    } else {
        shown
    }
}

pub(super) fn endpoints(page: &mut Page, object: &Value) {
    page.name(object);
    page.meta(object);
    page.line("Subsets:");
    for subset in list(object, "subsets") {
        for (title, field) in [
            ("  Addresses", "addresses"),
            ("  NotReadyAddresses", "notReadyAddresses"),
        ] {
            let addresses = list(subset, field).iter().map(|a| a["ip"].clone());
            page.field(title, joined(&addresses.collect::<Vec<_>>(), ","));
        }
        ports(page, "  ", list(subset, "ports"));
        page.line("");
    }
}

fn ports(page: &mut Page, space: &str, ports: &[Value]) {
    if !ports.is_empty() {
        page.line(format_args!("{space}Ports:"));
        page.table_header(&format!("{space}  Name\tPort\tProtocol"));
    }
    for port in ports {
        let name = match text(port, "name") {
            "" => "<unset>",
            name => name,
        };
        let (number, protocol) = (value_or(&port["port"], "<unset>"), text(port, "protocol"));
        page.line(format_args!("{space}  {name}\t{number}\t{protocol}"));
    }
}

pub(super) fn slice(page: &mut Page, object: &Value) {
    page.name(object);
    page.meta(object);
    page.field("AddressType", text(object, "addressType"));
    match list(object, "ports") {
        [] => page.line("Ports: <unset>"),
        some => ports(page, "", some),
    }
    let endpoints = list(object, "endpoints");
    page.line(if endpoints.is_empty() {
        "Endpoints: <none>"
    } else {
        "Endpoints:"
    });
    for endpoint in endpoints {
        let unset = |value: &Value| value_or(value, "<unset>");
        page.field("  - Addresses", joined(list(endpoint, "addresses"), ", "));
        page.line("    Conditions:");
        page.field("      Ready", unset(&endpoint["conditions"]["ready"]));
        page.field("    Hostname", unset(&endpoint["hostname"]));
        let target = &endpoint["targetRef"];
        if target.is_object() {
            let (kind, name) = (text(target, "kind"), text(target, "name"));
            page.field("    TargetRef", format_args!("{kind}/{name}"));
        }
        page.field("    NodeName", unset(&endpoint["nodeName"]));
        page.field("    Zone", unset(&endpoint["zone"]));
    }
}
