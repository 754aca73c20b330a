//! Pods and Pod templates.

use serde_json::Value;

use super::container::{Pod, all, containers, host_network, untrimmed_image};
use super::field::Field;
use super::names::{dns_label, dns_subdomain, qualified_name, search_domain};
use super::volume::volumes;
use super::{address, annotation, env, metadata, os, pod_update, resources, scheduling, security};
use kube_api::object::{at, flag, list, text};

/// Checks a Pod.
pub(crate) fn pod(pod: &Field<'_>) {
    common_rules(pod);
    if let Some(old) = pod.old {
        return pod_update::update(pod, old);
    }
    let spec = pod.at("spec");
    spec.forbid_fields(&["ephemeralContainers"], "cannot be set on create");
    if spec.at("schedulingGates").is_set() {
        spec.forbid_fields(
            &["nodeName"],
            "cannot be set until all schedulingGates have been cleared",
        );
    }
    annotation::profiles(&pod.at("metadata.annotations"), &spec);
}

/// The rules that hold for both new and changed Pods.
pub(super) fn common_rules(pod: &Field<'_>) {
    let spec = pod.at("spec");
    annotation::values(&pod.at("metadata.annotations"), &spec);
    pod_spec(&spec, text(pod.value, "metadata.name"));
    if spec.at("serviceAccountName").is_empty() {
        for volume in spec.items("volumes") {
            for source in volume.items("projected.sources") {
                let token = source.at("serviceAccountToken");
                if token.is_set() {
                    token.forbidden("must not be specified when serviceAccountName is not set");
                }
            }
        }
    }
    spec.at("terminationGracePeriodSeconds").at_least(0);
    for group in ["containers", "initContainers"] {
        spec.items(group).iter().for_each(untrimmed_image);
    }
}

/// Checks the template of a workload.
pub(super) fn template(template: &Field<'_>) {
    // The reference leaves `metadata` out of these paths.
    template
        .at("labels")
        .with_value(at(template.value, "metadata.labels"))
        .labels();
    let annotations = template
        .at("annotations")
        .with_value(at(template.value, "metadata.annotations"));
    let spec = template.at("spec");
    metadata::annotations(&annotations);
    annotation::values(&annotations, &spec);
    pod_spec(&spec, "");
    annotation::profiles(&annotations, &spec);
    if !spec.at("ephemeralContainers").is_empty() {
        spec.at("ephemeralContainers")
            .forbidden("ephemeral containers not allowed in pod template");
    }
}

/// Checks a Pod's spec; `name` is the Pod's, empty in a template.
fn pod_spec(spec: &Field<'_>, name: &str) {
    let pod = Pod {
        spec: spec.value,
        volumes: volumes(spec, name),
    };
    resources::device_claims(spec);
    containers(spec, &pod);
    if spec.at("resources").is_set() {
        resources::pod(spec);
    }
    host_network(spec, !name.is_empty());
    enum_fields(spec);
    spec.at("nodeSelector").labels();
    security::pod(spec);
    if flag(spec.value, "hostPID") && flag(spec.value, "shareProcessNamespace") {
        spec.at("shareProcessNamespace")
            .invalid("ShareProcessNamespace and HostPID cannot both be enabled");
    }
    scheduling::affinity(spec);
    dns(spec);
    for gate in spec.items("readinessGates") {
        gate.at("conditionType").format(qualified_name);
    }
    scheduling::gates(spec);
    scheduling::spread(spec);
    os::host_process(spec);
    host_users(spec);
    hostname_override(spec);
    spec.at("serviceAccountName").optional(dns_subdomain);
    spec.at("nodeName").optional(dns_subdomain);
    let deadline = spec.at("activeDeadlineSeconds");
    deadline.between(1, i64::from(i32::MAX));
    spec.at("hostname").optional(dns_label);
    spec.at("subdomain").optional(dns_label);
    scheduling::tolerations(spec);
    for alias in spec.items("hostAliases") {
        address::ip(&alias.at("ip"));
        for host in alias.items("hostnames") {
            host.format(dns_subdomain);
        }
    }
    spec.at("priorityClassName").optional(dns_subdomain);
    spec.at("runtimeClassName").optional(dns_subdomain);
    let preemption = spec.at("preemptionPolicy");
    if preemption.is_set() && preemption.required("") {
        preemption.one_of(&["PreemptLowerPriority", "Never"]);
    }
    resources::overhead(&spec.at("overhead"));
    os::pod_os(spec);
    env::file_volumes(spec);
}

fn enum_fields(spec: &Field<'_>) {
    for (field, allowed) in [
        ("restartPolicy", &["Always", "OnFailure", "Never"][..]),
        (
            "dnsPolicy",
            &["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"],
        ),
    ] {
        if spec.at(field).required("") {
            spec.at(field).one_of(allowed);
        }
    }
}

fn hostname_override(spec: &Field<'_>) {
    for field in ["setHostnameAsFQDN", "hostNetwork"] {
        if flag(spec.value, field) {
            spec.forbid_fields(
                &["hostnameOverride"],
                &format!("may not be specified when {field} is true"),
            );
        }
    }
    spec.at("hostnameOverride").max_length(64);
    spec.at("hostnameOverride").optional(dns_subdomain);
}

fn dns(spec: &Field<'_>) {
    let config = spec.at("dnsConfig");
    let servers = config.at("nameservers");
    if spec.text_at("dnsPolicy") == "None" {
        if !config.is_set() {
            return config.missing("must provide `dnsConfig` when `dnsPolicy` is None");
        }
        if servers.is_empty() {
            return servers
                .missing("must provide at least one DNS nameserver when `dnsPolicy` is None");
        }
    }
    if list(config.value, "nameservers").len() > 3 {
        servers.invalid("must not have more than 3 nameservers");
    }
    for server in config.items("nameservers") {
        address::ip(&server);
    }
    let searches = config.items("searches");
    if searches.len() > 32 {
        config
            .at("searches")
            .invalid("must not have more than 32 search paths");
    }
    let length: usize = searches.iter().map(|search| search.text().len() + 1).sum();
    if length > 2049 {
        config.at("searches").invalid(
            "must not have more than 2048 characters (including spaces) in the search list",
        );
    }
    for search in searches.iter().filter(|search| search.text() != ".") {
        let domain = search.text().strip_suffix('.').unwrap_or(search.text());
        search
            .with_value(&Value::from(domain))
            .format(search_domain);
    }
    for option in config.items("options") {
        if option.at("name").is_empty() {
            option.missing("must not be empty");
        }
    }
}

/// A Pod with its own user namespace can't share other host namespaces.
fn host_users(spec: &Field<'_>) {
    if at(spec.value, "hostUsers").as_bool() != Some(false) {
        return;
    }
    for (field, shown) in [
        ("hostNetwork", "hostNetwork"),
        ("hostPID", "HostPID"),
        ("hostIPC", "HostIPC"),
    ] {
        if flag(spec.value, field) {
            spec.at(shown).forbidden("when `hostUsers` is false");
        }
    }
    for container in all(spec) {
        container.forbid_fields(&["volumeDevices"], "when `hostUsers` is false");
    }
}
