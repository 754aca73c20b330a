//! Validation of regular, init and ephemeral containers.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::field::Field;
use super::format::port_name;
use super::names::dns_label;
use super::probe::{lifecycle, probes};
use super::{env, mount, resources, security};
use kube_api::object::{flag, list, text};

/// The Pod context that container rules need.
pub(super) struct Pod<'a> {
    /// The Pod's spec.
    pub(super) spec: &'a Value,
    /// The volumes that can be mounted.
    pub(super) volumes: HashMap<&'a str, &'a Value>,
}

/// Checks all containers of a Pod's spec.
pub(super) fn containers(spec: &Field<'_>, pod: &Pod<'_>) {
    spec.at("containers").required("");
    let containers = spec.items("containers");
    let mut names = HashSet::new();
    for container in &containers {
        common(container, pod);
        if !names.insert(container.text_at("name")) {
            container.at("name").duplicate();
        }
        lifecycle(container, pod);
        probes(container, pod);
        restart_policy(container);
    }
    host_ports(&containers);
    for container in spec.items("initContainers") {
        common(&container, pod);
        let policy = container.at("restartPolicy");
        restart_policy(&container);
        let name = container.text_at("name");
        if !name.is_empty() && !names.insert(name) {
            container.at("name").duplicate();
        }
        // Each is checked alone, and reported as the first.
        host_ports(&[spec.at("initContainers[0]").with_value(container.value)]);
        if policy.text() == "Always" {
            lifecycle(&container, pod);
            probes(&container, pod);
        } else {
            container.forbid_fields(
                &[
                    "lifecycle",
                    "livenessProbe",
                    "readinessProbe",
                    "startupProbe",
                ],
                "may not be set for init containers without restartPolicy=Always",
            );
            for resize in container.items("resizePolicy") {
                if resize.text_at("restartPolicy") == "RestartContainer" {
                    resize.at("restartPolicy").invalid(
                        "must not be set to 'RestartContainer' for non-sidecar initContainers",
                    );
                }
            }
        }
    }
    for container in spec.items("ephemeralContainers") {
        ephemeral_container(&container, pod, &mut names);
    }
}

/// The init, regular and ephemeral containers of a Pod's spec.
pub(super) fn all<'a>(spec: &Field<'a>) -> Vec<Field<'a>> {
    ["initContainers", "containers", "ephemeralContainers"]
        .map(|group| spec.items(group))
        .concat()
}

fn restart_policy(container: &Field<'_>) {
    let (policy, rules) = (
        container.at("restartPolicy"),
        container.at("restartPolicyRules"),
    );
    if rules.is_set() && !policy.is_set() {
        policy.missing("must specify restartPolicy when restart rules are used");
    }
    policy.one_of(&["Always", "Never", "OnFailure"]);
    rules.at_most_items(20);
    for rule in container.items("restartPolicyRules") {
        rule.at("action")
            .required_one_of(&["Restart", "RestartAllContainers"]);
        let codes = rule.at("exitCodes");
        if codes.is_set() {
            codes.at("operator").required_one_of(&["In", "NotIn"]);
            codes.at("values").at_most_items(255);
        } else {
            codes.missing("must be specified");
        }
    }
}

/// The rules for all kinds of container.
fn common(container: &Field<'_>, pod: &Pod<'_>) {
    if container.at("name").required("") {
        container.at("name").format(dns_label);
    }
    container.at("image").required("");
    container
        .at("terminationMessagePolicy")
        .one_of(&["File", "FallbackToLogsOnError"]);
    ports(container);
    env::variables(container);
    mount::mounts(container, pod);
    pull_policy(&container.at("imagePullPolicy"));
    resources::container(&container.at("resources"), pod.spec);
    resize_policy(container, pod);
    security::container(container, pod);
}

/// Checks an image pull policy.
pub(super) fn pull_policy(policy: &Field<'_>) {
    if policy.required("") {
        policy.one_of(&["Always", "IfNotPresent", "Never"]);
    }
}

/// The protocols of ports.
pub(super) const PROTOCOLS: [&str; 3] = ["SCTP", "TCP", "UDP"];

fn ports(container: &Field<'_>) {
    let mut names = HashSet::new();
    for port in container.items("ports") {
        let name = port.at("name");
        if !name.is_empty() {
            let before = name.error_count();
            name.format(port_name);
            if name.error_count() == before && !names.insert(name.text()) {
                name.duplicate();
            }
        }
        let number = port.at("containerPort");
        if port.int_at("containerPort") == 0 {
            number.missing("");
        }
        for number in [number, port.at("hostPort")] {
            if number.value.as_i64() != Some(0) {
                number.between(1, 65535);
            }
        }
        if port.at("protocol").required("") {
            port.at("protocol").one_of(&PROTOCOLS);
        }
    }
}

/// Host ports must be unique across containers.
fn host_ports(containers: &[Field<'_>]) {
    let mut taken = HashSet::new();
    for container in containers {
        for port in container.items("ports") {
            let number = port.int_at("hostPort");
            let key = format!(
                "{}/{}/{number}",
                port.text_at("protocol"),
                port.text_at("hostIP")
            );
            if number != 0 && !taken.insert(key.clone()) {
                port.at("hostPort")
                    .with_value(&Value::from(key))
                    .duplicate();
            }
        }
    }
}

fn resize_policy(container: &Field<'_>, pod: &Pod<'_>) {
    let list = container.at("resizePolicy");
    let mut seen = HashSet::new();
    for policy in container.items("resizePolicy") {
        let (resource, restart) = (policy.at("resourceName"), policy.at("restartPolicy"));
        if !seen.insert(resource.text()) {
            policy.with_value(resource.value).duplicate();
        }
        for (field, allowed) in [
            (&resource, ["cpu", "memory"]),
            (&restart, ["NotRequired", "RestartContainer"]),
        ] {
            let field = list.with_value(field.value);
            if field.required("") {
                field.one_of(&allowed);
            }
        }
        if text(pod.spec, "restartPolicy") == "Never" && restart.text() != "NotRequired" {
            list.with_value(restart.value)
                .invalid("must be 'NotRequired' when pod `restartPolicy` is 'Never'");
        }
    }
}

/// Checks an ephemeral container.
fn ephemeral_container<'a>(container: &Field<'a>, pod: &Pod<'_>, names: &mut HashSet<&'a str>) {
    const NOT_FOR_EPHEMERAL: &str = "cannot be set for an Ephemeral Container";
    common(container, pod);
    untrimmed_image(container);
    let target = container.at("targetContainerName");
    let known = ["containers", "initContainers"]
        .iter()
        .flat_map(|group| list(pod.spec, group))
        .any(|other| text(other, "name") == target.text());
    if !names.insert(container.text_at("name")) {
        container.at("name").duplicate();
    }
    if !target.is_empty() && !known {
        target.not_found("");
    }
    for field in [
        "ports",
        "resources",
        "resizePolicy",
        "restartPolicy",
        "restartPolicyRules",
        "livenessProbe",
        "readinessProbe",
        "startupProbe",
        "lifecycle",
    ] {
        if container.at(field).is_set() && !(field == "resources" && container.at(field).is_empty())
        {
            container.at(field).forbidden(NOT_FOR_EPHEMERAL);
        }
    }
    for mount in container.items("volumeMounts") {
        for field in ["subPath", "subPathExpr"] {
            if !mount.at(field).is_empty() {
                mount.at(field).forbidden(NOT_FOR_EPHEMERAL);
            }
        }
    }
}

/// In a Pod (not in a template) an image may not have spaces around it.
pub(super) fn untrimmed_image(container: &Field<'_>) {
    let image = container.at("image");
    if image.text().trim() != image.text() {
        image.invalid("must not have leading or trailing whitespace");
    }
}

/// With `hostNetwork`, host ports must equal container ports. A template may leave them unset.
pub(super) fn host_network(spec: &Field<'_>, pod: bool) {
    if !flag(spec.value, "hostNetwork") {
        return;
    }
    for container in spec.items("containers") {
        for port in container.items("ports") {
            let host = port.int_at("hostPort");
            if (pod || host != 0) && host != port.int_at("containerPort") {
                port.at("hostPort")
                    .invalid("must match `containerPort` when `hostNetwork` is true");
            }
        }
    }
}
