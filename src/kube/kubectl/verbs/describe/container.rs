//! Containers of Pods and of Pod templates.

use super::page::{Page, amount, capitalized_bool, count, date, value_or};
use kube_api::object::{flag, list, strings, text};
use kube_api::quantity::Quantity;
use serde_json::Value;

/// The containers of a Pod, with their states.
pub(super) fn pod_containers(page: &mut Page, pod: &Value) {
    for (title, field, statuses) in [
        ("Init Containers", "initContainers", "initContainerStatuses"),
        ("Containers", "containers", "containerStatuses"),
        (
            "Ephemeral Containers",
            "ephemeralContainers",
            "ephemeralContainerStatuses",
        ),
    ] {
        let containers = list(&pod["spec"], field);
        if field == "containers" || !containers.is_empty() {
            heading(page, title, containers);
        }
        for container in containers {
            let statuses = list(&pod["status"], statuses).iter();
            let status = statuses.clone().find(|s| s["name"] == container["name"]);
            page.line(format_args!("  {}:", text(container, "name")));
            describe_container(page, container, status, Some(pod));
        }
    }
}

/// The containers of a Pod template.
pub(super) fn template_containers(page: &mut Page, spec: &Value) {
    for (title, field) in [
        ("  Init Containers", "initContainers"),
        ("  Containers", "containers"),
    ] {
        let containers = list(spec, field);
        if field == "containers" || !containers.is_empty() {
            heading(page, title, containers);
        }
        for container in containers {
            page.line(format_args!("   {}:", text(container, "name")));
            describe_container(page, container, None, None);
        }
    }
}

fn heading(page: &mut Page, title: &str, containers: &[Value]) {
    let none = if containers.is_empty() { " <none>" } else { "" };
    page.line(format_args!("{title}:{none}"));
}

fn describe_container(
    page: &mut Page,
    container: &Value,
    status: Option<&Value>,
    pod: Option<&Value>,
) {
    if let Some(status) = status {
        page.field("    Container ID", text(status, "containerID"));
    }
    page.field("    Image", text(container, "image"));
    if let Some(status) = status {
        page.field("    Image ID", text(status, "imageID"));
    }
    ports(page, container, "    Port", "containerPort");
    ports(page, container, "    Host Port", "hostPort");
    seccomp(page, "    ", "      ", container);
    for (title, field) in [("Command", "command"), ("Args", "args")] {
        let words = strings(container, field);
        if words.clone().next().is_some() {
            page.line(format_args!("    {title}:"));
        }
        for line in words.flat_map(|word| word.split('\n')) {
            page.line(format_args!("      {line}"));
        }
    }
    if let Some(status) = status {
        state(page, "State", &status["state"]);
        if status["lastState"]["terminated"].is_object() {
            state(page, "Last State", &status["lastState"]);
        }
        page.field("    Ready", capitalized_bool(flag(status, "ready")));
        page.field("    Restart Count", count(status, "restartCount"));
    }
    resources(page, "    ", &container["resources"]);
    for (title, field) in [
        ("    Liveness", "livenessProbe"),
        ("    Readiness", "readinessProbe"),
        ("    Startup", "startupProbe"),
    ] {
        if container[field].is_object() {
            page.field(title, probe(&container[field]));
        }
    }
    environment(page, container, pod);
    mounts(page, container);
}

/// The seccomp profile of a Pod or container.
pub(super) fn seccomp(page: &mut Page, space: &str, inner: &str, holder: &Value) {
    let profile = &holder["securityContext"]["seccompProfile"];
    if profile.is_object() {
        page.field(&format!("{space}SeccompProfile"), text(profile, "type"));
        if text(profile, "type") == "Localhost" {
            let file = text(profile, "localhostProfile");
            page.field(&format!("{inner}LocalhostProfile"), file);
        }
    }
}

fn ports(page: &mut Page, container: &Value, title: &str, field: &str) {
    let ports = list(container, "ports").iter().map(|port| {
        let name = match text(port, "name") {
            "" => String::new(),
            name => format!(" ({name})"),
        };
        format!("{}/{}{name}", count(port, field), text(port, "protocol"))
    });
    match &ports.collect::<Vec<_>>()[..] {
        [] => page.field(title, "<none>"),
        [one] => page.field(title, one),
        many => page.field(&format!("{title}s"), many.join(", ")),
    }
}

fn state(page: &mut Page, title: &str, state: &Value) {
    let title = format!("    {title}");
    if state["running"].is_object() {
        page.field(&title, "Running");
        page.field("      Started", date(text(state, "running.startedAt")));
    } else if state["terminated"].is_object() {
        let ended = &state["terminated"];
        page.field(&title, "Terminated");
        page.optional_field("      Reason", &ended["reason"]);
        page.optional_field("      Message", &ended["message"]);
        page.field("      Exit Code", count(ended, "exitCode"));
        if count(ended, "signal") > 0 {
            page.field("      Signal", count(ended, "signal"));
        }
        page.field("      Started", date(text(ended, "startedAt")));
        page.field("      Finished", date(text(ended, "finishedAt")));
    } else {
        page.field(&title, "Waiting");
        page.optional_field("      Reason", &state["waiting"]["reason"]);
    }
}

/// Limits and requests.
pub(super) fn resources(page: &mut Page, space: &str, resources: &Value) {
    for (title, field) in [("Limits", "limits"), ("Requests", "requests")] {
        let amounts = resources[field].as_object();
        if amounts.is_some_and(|amounts| !amounts.is_empty()) {
            page.line(format_args!("{space}{title}:"));
        }
        for (name, value) in amounts.into_iter().flatten() {
            page.field(&format!("{space}  {name}"), amount(value));
        }
    }
}

fn probe(probe: &Value) -> String {
    let attributes = format!(
        "delay={}s timeout={}s period={}s successThreshold={} failureThreshold={}",
        count(probe, "initialDelaySeconds"),
        count(probe, "timeoutSeconds"),
        count(probe, "periodSeconds"),
        count(probe, "successThreshold"),
        count(probe, "failureThreshold")
    );
    let (exec, get) = (&probe["exec"], &probe["httpGet"]);
    let (socket, grpc) = (&probe["tcpSocket"], &probe["grpc"]);
    if exec.is_object() {
        format!("exec {} {attributes}", value_or(&exec["command"], "[]"))
    } else if get.is_object() {
        format!(
            "http-get {}://{}{} {attributes}",
            text(get, "scheme").to_lowercase(),
            host_port(text(get, "host"), &value_or(&get["port"], "0")),
            path(text(get, "path"))
        )
    } else if socket.is_object() {
        let (host, port) = (text(socket, "host"), value_or(&socket["port"], "0"));
        format!("tcp-socket {host}:{port} {attributes}")
    } else if grpc.is_object() {
        let (port, service) = (count(grpc, "port"), text(grpc, "service"));
        format!("grpc <pod>:{port} {service} {attributes}")
    } else {
        format!("unknown {attributes}")
    }
}

/// An address with a port; IPv6 addresses in brackets.
pub(super) fn host_port(host: &str, port: &str) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

/// A path as Go's URLs write it.
fn path(path: &str) -> String {
    let is_relative = !path.is_empty() && !path.starts_with('/');
    let slash = if is_relative { "/" } else { "" };
    format!("{slash}{}", go::url::escape_path(path))
}

fn environment(page: &mut Page, container: &Value, pod: Option<&Value>) {
    let from = list(container, "envFrom");
    if !from.is_empty() {
        page.line("    Environment Variables from:");
    }
    for source in from {
        let (kind, of) = if source["configMapRef"].is_object() {
            ("ConfigMap", &source["configMapRef"])
        } else {
            ("Secret", &source["secretRef"])
        };
        let prefix = match text(source, "prefix") {
            "" => String::new(),
            prefix => format!(" with prefix '{prefix}'"),
        };
        let (name, optional) = (text(of, "name"), flag(of, "optional"));
        page.line(format_args!(
            "      {name}\t{kind}{prefix}\tOptional: {optional}"
        ));
    }
    let variables = list(container, "env");
    page.line(if variables.is_empty() {
        "    Environment:\t<none>"
    } else {
        "    Environment:"
    });
    for variable in variables {
        let lines = value(variable, container, pod);
        page.rows(&format!("      {}", text(variable, "name")), &lines);
    }
}

/// The lines that describe a variable's value.
fn value(variable: &Value, container: &Value, pod: Option<&Value>) -> Vec<String> {
    let from = &variable["valueFrom"];
    let said = if from["fieldRef"].is_object() {
        // Upstream kubectl knows the values of these two alone.
        let path = text(from, "fieldRef.fieldPath");
        let known = matches!(path, "metadata.name" | "metadata.namespace");
        let value = pod.filter(|_| known).map_or("", |pod| text(pod, path));
        format!("{value} ({}:{path})", text(from, "fieldRef.apiVersion"))
    } else if from["resourceFieldRef"].is_object() {
        let resource = text(from, "resourceFieldRef.resource");
        format!(
            "{} ({resource})",
            resource_value(&from["resourceFieldRef"], container)
        )
    } else if from["secretKeyRef"].is_object() {
        key(&from["secretKeyRef"], "in secret")
    } else if from["configMapKeyRef"].is_object() {
        key(&from["configMapKeyRef"], "of config map")
    } else {
        let lines = text(variable, "value").split('\n');
        return lines.map(str::to_owned).collect();
    };
    vec![said]
}

fn key(of: &Value, place: &str) -> String {
    format!(
        "<set to the key '{}' {place} '{}'>\tOptional: {}",
        text(of, "key"),
        text(of, "name"),
        flag(of, "optional")
    )
}

/// A request or limit of the container, in units of the divisor.
fn resource_value(of: &Value, container: &Value) -> String {
    let resource = text(of, "resource");
    let Some((kind, name)) = resource.split_once('.') else {
        return String::new();
    };
    let parse = |value: &Value| Quantity::parse(&value_or(value, "0")).unwrap_or(Quantity::ZERO);
    let own = parse(&container["resources"][kind][name]);
    let divisor = parse(&of["divisor"]);
    // The divisor defaults to 1, and the result is rounded up.
    let (own, by) = match (name, divisor.milli()) {
        ("cpu", 0) => (own.milli(), 1000),
        ("cpu", milli) => (own.milli(), milli),
        (_, 0) => (own.value(), 1),
        _ => (own.value(), divisor.value()),
    };
    let units = own / by + i64::from(own % by != 0);
    if units == 0 && matches!(resource, "limits.cpu" | "limits.memory") {
        return "node allocatable".to_owned();
    }
    units.to_string()
}

fn mounts(page: &mut Page, container: &Value) {
    let sorted = |field: &str, by: &str| {
        let mut all = list(container, field).to_vec();
        all.sort_by(|a, b| text(a, by).cmp(text(b, by)));
        all
    };
    let mounts = sorted("volumeMounts", "mountPath");
    let none = if mounts.is_empty() { "\t<none>" } else { "" };
    page.line(format_args!("    Mounts:{none}"));
    for mount in &mounts {
        let mut flags = if flag(mount, "readOnly") { "ro" } else { "rw" }.to_owned();
        if !text(mount, "subPath").is_empty() {
            let path = go::quote(text(mount, "subPath"));
            flags.push_str(&format!(",path={path}"));
        }
        let (path, name) = (text(mount, "mountPath"), text(mount, "name"));
        page.line(format_args!("      {path} from {name} ({flags})"));
    }
    let devices = sorted("volumeDevices", "devicePath");
    if !devices.is_empty() {
        page.line(format_args!("    Devices:{none}"));
    }
    for device in &devices {
        let (path, name) = (text(device, "devicePath"), text(device, "name"));
        page.line(format_args!("      {path} from {name}"));
    }
}
