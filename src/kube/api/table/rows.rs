//! Table cells of the kinds that have no module of their own.

use serde_json::{Value, json};

use super::or;
use super::{age, format_labels, format_selector, number, or_none};
use crate::object::{at, condition, entries, flag, int, list, map, strings, text};

/// The row of an Event, of either API group.
pub(crate) fn event(object: &Value, now: i64) -> Vec<Value> {
    let first_of = |paths: &[&str]| {
        paths
            .iter()
            .map(|path| text(object, path))
            .find(|value| !value.is_empty())
            .unwrap_or("")
            .to_string()
    };
    let first = first_of(&["firstTimestamp", "deprecatedFirstTimestamp", "eventTime"]);
    let mut last = first_of(&["lastTimestamp", "deprecatedLastTimestamp"]);
    if last.is_empty() {
        last.clone_from(&first);
    }
    let mut count = int(object, "count")
        .or(int(object, "deprecatedCount"))
        .unwrap_or(1);
    if let Some(series) = map(object, "series") {
        let series = Value::Object(series.clone());
        last = text(&series, "lastObservedTime").to_string();
        count = int(&series, "count").unwrap_or(count);
    }
    let target = if at(object, "regarding").is_object() {
        at(object, "regarding")
    } else {
        at(object, "involvedObject")
    };
    let kind = text(target, "kind").to_lowercase();
    let shown = match text(target, "name") {
        "" => kind,
        name => format!("{kind}/{name}"),
    };
    let component = first_of(&[
        "source.component",
        "deprecatedSource.component",
        "reportingComponent",
        "reportingController",
    ]);
    let host = first_of(&["source.host", "deprecatedSource.host", "reportingInstance"]);
    let source = if host.is_empty() || component.is_empty() {
        component
    } else {
        format!("{component}, {host}")
    };
    let message = first_of(&["message", "note"]);
    vec![
        json!(crate::time::age(&last, now)),
        json!(text(object, "type")),
        json!(text(object, "reason")),
        json!(shown),
        json!(text(target, "fieldPath")),
        json!(source),
        json!(message.trim()),
        json!(crate::time::age(&first, now)),
        json!(count),
        json!(crate::object::name(object)),
    ]
}

/// The row of a Node.
pub(crate) fn node(object: &Value, now: i64) -> Vec<Value> {
    let mut status: Vec<String> = condition(object, "Ready")
        .map(|ready| match text(ready, "status") {
            "True" => "Ready".to_string(),
            _ => "NotReady".to_string(),
        })
        .into_iter()
        .collect();
    if status.is_empty() {
        status.push("Unknown".to_string());
    }
    if flag(object, "spec.unschedulable") {
        status.push("SchedulingDisabled".to_string());
    }
    let mut roles: Vec<&str> = entries(object, "metadata.labels")
        .filter_map(
            |(key, value)| match key.strip_prefix("node-role.kubernetes.io/") {
                Some(role) => (!role.is_empty()).then_some(role),
                None => (key == "kubernetes.io/role").then(|| value.as_str().unwrap_or("")),
            },
        )
        .collect();
    roles.sort_unstable();
    roles.dedup();
    let address = |kind: &str| {
        list(object, "status.addresses")
            .iter()
            .find(|address| text(address, "type") == kind)
            .map_or("", |address| text(address, "address"))
    };
    let unknown = |path: &str| match text(object, path) {
        "" => "<unknown>",
        value => value,
    };
    let kernel = unknown("status.nodeInfo.kernelVersion");
    vec![
        json!(status.join(",")),
        or_none(&roles.join(",")),
        age(object, now),
        json!(text(object, "status.nodeInfo.kubeletVersion")),
        or_none(address("InternalIP")),
        or_none(address("ExternalIP")),
        json!(unknown("status.nodeInfo.osImage")),
        match text(object, "status.nodeInfo.architecture") {
            "" => json!(kernel),
            architecture => json!(format!("{kernel} ({architecture})")),
        },
        json!(unknown("status.nodeInfo.containerRuntimeVersion")),
    ]
}

/// The row of a Service.
pub(crate) fn service(object: &Value, now: i64) -> Vec<Value> {
    let kind = text(object, "spec.type");
    let externals: Vec<&str> = strings(object, "spec.externalIPs").collect();
    let external = match kind {
        "ExternalName" => text(object, "spec.externalName").to_string(),
        "LoadBalancer" => {
            let mut ingress = load_balancer(object);
            ingress.extend(&externals);
            if ingress.is_empty() {
                "<pending>".to_string()
            } else {
                ingress.join(",")
            }
        }
        _ if externals.is_empty() => "<none>".to_string(),
        _ => externals.join(","),
    };
    let ports: Vec<String> = list(object, "spec.ports")
        .iter()
        .map(|port| {
            let number = int(port, "port").unwrap_or(0);
            let protocol = text(port, "protocol");
            match int(port, "nodePort") {
                Some(node) if node > 0 => format!("{number}:{node}/{protocol}"),
                _ => format!("{number}/{protocol}"),
            }
        })
        .collect();
    let address = match list(object, "spec.clusterIPs")
        .first()
        .and_then(Value::as_str)
    {
        Some(ip) => ip,
        None => text(object, "spec.clusterIP"),
    };
    vec![
        json!(kind),
        or_none(address),
        json!(external),
        or_none(&ports.join(",")),
        age(object, now),
        json!(format_labels(at(object, "spec.selector"))),
    ]
}

fn count_entries(object: &Value, paths: &[&str]) -> Value {
    let total: usize = paths
        .iter()
        .map(|path| map(object, path).map_or(0, |m| m.len()))
        .sum();
    json!(total)
}

fn join_limited(items: &[String], limit: usize) -> String {
    if items.len() > limit {
        return format!(
            "{} + {} more...",
            items[..limit].join(","),
            items.len() - limit
        );
    }
    items.join(",")
}

pub(crate) fn endpoints(object: &Value, now: i64) -> Vec<Value> {
    let (mut shown, mut total) = (Vec::new(), 0);
    for subset in list(object, "subsets") {
        let (addresses, ports) = (list(subset, "addresses"), list(subset, "ports"));
        for port in if ports.is_empty() {
            &[Value::Null]
        } else {
            ports
        } {
            total += addresses.len();
            for address in addresses.iter().take(3 - shown.len()) {
                shown.push(match (text(address, "ip"), int(port, "port")) {
                    (ip, None) => ip.to_owned(),
                    (ip, Some(port)) if ip.contains(':') => format!("[{ip}]:{port}"),
                    (ip, Some(port)) => format!("{ip}:{port}"),
                });
            }
        }
    }
    let cell = match total - shown.len() {
        _ if list(object, "subsets").is_empty() => "<none>".to_owned(),
        0 => shown.join(","),
        more => format!("{} + {more} more...", shown.join(",")),
    };
    vec![json!(cell), age(object, now)]
}

pub(crate) fn slice(object: &Value, now: i64) -> Vec<Value> {
    let ports: Vec<String> = list(object, "ports")
        .iter()
        .map(|port| match int(port, "port") {
            Some(number) => number.to_string(),
            None => port["name"].as_str().unwrap_or("*").to_string(),
        })
        .collect();
    let ports = or(&join_limited(&ports, 3), "<unset>");
    let addresses: Vec<String> = list(object, "endpoints")
        .iter()
        .flat_map(|endpoint| list(endpoint, "addresses"))
        .filter_map(Value::as_str)
        .map(str::to_string)
        .collect();
    let addresses = or(&join_limited(&addresses, 3), "<unset>");
    vec![
        at(object, "addressType").clone(),
        json!(ports),
        json!(addresses),
        age(object, now),
    ]
}

/// The sorted addresses of a Service's or an Ingress's load balancer.
fn load_balancer(object: &Value) -> Vec<&str> {
    let address = |entry| match text(entry, "ip") {
        "" => text(entry, "hostname"),
        ip => ip,
    };
    let mut all: Vec<&str> = list(object, "status.loadBalancer.ingress")
        .iter()
        .map(address)
        .collect();
    all.sort_unstable();
    all.dedup();
    all
}

pub(crate) fn binding(object: &Value, now: i64) -> Vec<Value> {
    let role = format!(
        "{}/{}",
        text(object, "roleRef.kind"),
        text(object, "roleRef.name")
    );
    let subjects = |kind: &str| {
        let names: Vec<String> = list(object, "subjects")
            .iter()
            .filter(|s| text(s, "kind") == kind)
            .map(|s| match text(s, "namespace") {
                "" => text(s, "name").to_string(),
                namespace => format!("{namespace}/{}", text(s, "name")),
            })
            .collect();
        json!(names.join(", "))
    };
    vec![
        json!(role),
        age(object, now),
        subjects("User"),
        subjects("Group"),
        subjects("ServiceAccount"),
    ]
}

pub(crate) fn ingress(object: &Value, now: i64) -> Vec<Value> {
    let hosts: Vec<String> = list(object, "spec.rules")
        .iter()
        .map(|rule| text(rule, "host").to_string())
        .filter(|host| !host.is_empty())
        .collect();
    let hosts = or(&join_limited(&hosts, 3), "*");
    let ports = if list(object, "spec.tls").is_empty() {
        "80"
    } else {
        "80, 443"
    };
    vec![
        or_none(text(object, "spec.ingressClassName")),
        json!(hosts),
        json!(load_balancer(object).join(",")),
        json!(ports),
        age(object, now),
    ]
}

pub(crate) fn csr(object: &Value, now: i64) -> Vec<Value> {
    let state = crate::csr::state(object);
    let duration = int(object, "spec.expirationSeconds")
        .map_or("<none>".to_string(), crate::time::human_duration);
    vec![
        age(object, now),
        or_none(text(object, "spec.signerName")),
        json!(text(object, "spec.username")),
        json!(duration),
        json!(state),
    ]
}

pub(crate) fn budget(object: &Value, now: i64) -> Vec<Value> {
    let bound = |path: &str| match at(object, path) {
        Value::Number(n) => n.to_string(),
        Value::String(s) => s.clone(),
        _ => "N/A".to_string(),
    };
    vec![
        json!(bound("spec.minAvailable")),
        json!(bound("spec.maxUnavailable")),
        number(object, "status.disruptionsAllowed"),
        age(object, now),
    ]
}

pub(crate) fn quota(object: &Value, now: i64) -> Vec<Value> {
    let part = |limits: bool| {
        let parts: Vec<String> = entries(object, "status.hard")
            .filter(|(name, _)| name.starts_with("limits.") == limits)
            .map(|(name, hard)| {
                let used = at(object, "status.used")
                    .get(name)
                    .and_then(Value::as_str)
                    .unwrap_or("0");
                format!("{name}: {used}/{}", hard.as_str().unwrap_or(""))
            })
            .collect();
        json!(parts.join(", "))
    };
    vec![part(false), part(true), age(object, now)]
}

pub(crate) fn component(object: &Value, _now: i64) -> Vec<Value> {
    let healthy = list(object, "conditions")
        .iter()
        .find(|c| text(c, "type") == "Healthy");
    let (status, message, error) = healthy.map_or(("Unknown", "", ""), |c| {
        let status = if text(c, "status") == "True" {
            "Healthy"
        } else {
            "Unhealthy"
        };
        (status, text(c, "message"), text(c, "error"))
    });
    vec![json!(status), json!(message), json!(error)]
}

pub(crate) fn config_map(object: &Value, now: i64) -> Vec<Value> {
    vec![
        count_entries(object, &["data", "binaryData"]),
        age(object, now),
    ]
}

pub(crate) fn secret(object: &Value, now: i64) -> Vec<Value> {
    vec![
        at(object, "type").clone(),
        count_entries(object, &["data"]),
        age(object, now),
    ]
}

pub(crate) fn api_service(object: &Value, now: i64) -> Vec<Value> {
    let service = match &object["spec"]["service"] {
        Value::Null => "Local".to_owned(),
        service => format!("{}/{}", text(service, "namespace"), text(service, "name")),
    };
    let found = condition(object, "Available");
    let available = match found.map(|found| (text(found, "status"), text(found, "reason"))) {
        None => "Unknown".to_owned(),
        Some((status @ "True", _) | (status, "")) => status.to_owned(),
        Some((status, reason)) => format!("{status} ({reason})"),
    };
    vec![json!(service), json!(available), age(object, now)]
}

pub(crate) fn lease(object: &Value, now: i64) -> Vec<Value> {
    vec![json!(text(object, "spec.holderIdentity")), age(object, now)]
}

/// The row of a ServiceCIDR.
pub(crate) fn service_cidr(object: &Value, now: i64) -> Vec<Value> {
    let blocks = Vec::from_iter(strings(object, "spec.cidrs"));
    vec![json!(blocks.join(",")), age(object, now)]
}

/// The row of an IPAddress.
pub(crate) fn ip_address(object: &Value, now: i64) -> Vec<Value> {
    let join = |parts: &[&str], separator: &str| {
        let given = parts.iter().filter(|part| !part.is_empty());
        Vec::from_iter(given.copied()).join(separator)
    };
    let [resource, group, namespace, name] = ["resource", "group", "namespace", "name"]
        .map(|field| text(at(object, "spec.parentRef"), field));
    let kind = join(&[resource, group], ".").to_lowercase();
    vec![
        json!(join(&[&kind, namespace, name], "/")),
        age(object, now),
    ]
}

pub(crate) fn ingress_class(object: &Value, now: i64) -> Vec<Value> {
    let parameters = match map(object, "spec.parameters") {
        Some(_) => format!(
            "{}{}/{}",
            text(object, "spec.parameters.kind"),
            at(object, "spec.parameters.apiGroup")
                .as_str()
                .map_or(String::new(), |group| format!(".{group}")),
            text(object, "spec.parameters.name")
        ),
        None => "<none>".to_string(),
    };
    vec![
        at(object, "spec.controller").clone(),
        json!(parameters),
        age(object, now),
    ]
}

pub(crate) fn network_policy(object: &Value, now: i64) -> Vec<Value> {
    vec![
        json!(format_selector(at(object, "spec.podSelector"))),
        age(object, now),
    ]
}

pub(crate) fn priority_class(object: &Value, now: i64) -> Vec<Value> {
    vec![
        number(object, "value"),
        json!(flag(object, "globalDefault")),
        age(object, now),
        at(object, "preemptionPolicy").clone(),
    ]
}

pub(crate) fn webhooks(object: &Value, now: i64) -> Vec<Value> {
    vec![json!(list(object, "webhooks").len()), age(object, now)]
}
