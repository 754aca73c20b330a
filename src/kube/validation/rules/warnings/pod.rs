//! Warnings about Pods and Pod templates. (`pkg/api/pod/warnings.go`, 1.37.)

use std::collections::HashMap;

use super::{
    REMOVED, annotation, claim_spec, node_key, node_label, node_term, removed_plugins, whole_bytes,
};
use crate::rules::address::warn_unless_canonical;
use crate::rules::annotation::{APP_ARMOR, CONTAINER_SECCOMP, POD_SECCOMP, profile};
use crate::rules::container::all;
use crate::rules::field::Field;

const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
const BYTES: [&str; 2] = ["memory", "ephemeral-storage"];
/// How many ports or paths are compared with each other, which takes quadratic time.
const MAX_COMPARED: usize = 500;

pub(super) fn contents(pod: &Field<'_>) {
    let spec = pod.at("spec");
    placement(&spec);
    for (key, minor, field) in [
        (
            "scheduler.alpha.kubernetes.io/critical-pod",
            16,
            "priorityClassName",
        ),
        ("security.alpha.kubernetes.io/sysctls", 11, "sysctls"),
        ("security.alpha.kubernetes.io/unsafe-sysctls", 11, "sysctls"),
    ] {
        replaced(pod, key, minor, field);
    }
    for volume in spec.items("volumes") {
        removed_plugins(&volume, &REMOVED);
        if volume.at("gitRepo").is_set() {
            volume
                .at("gitRepo")
                .warn("deprecated in v1.11, and disabled by default in v1.33+");
        }
        claim_spec(&volume.at("ephemeral.volumeClaimTemplate.spec"));
    }
    spec.items("volumes").iter().for_each(volume_paths);
    list_keys(&spec);
    for name in BYTES {
        whole_bytes(&spec.at("overhead").key(name));
    }
    if !spec.at("securityContext.seccompProfile").is_set() {
        replaced(pod, POD_SECCOMP, 27, "seccompProfile");
    }
    for this in all(&spec) {
        container(pod, &this);
    }
    ports(&spec);
    if spec.int_at("terminationGracePeriodSeconds") < 0 {
        spec.at("terminationGracePeriodSeconds")
            .warn("must be >= 0; negative values are invalid and will be treated as 1");
    }
    for affinity in [
        spec.at("affinity.podAffinity"),
        spec.at("affinity.podAntiAffinity"),
    ] {
        affinity.items(REQUIRED).iter().for_each(selector);
        for term in affinity.items(PREFERRED) {
            selector(&term.at("podAffinityTerm"));
        }
    }
    spec.items("dnsConfig.nameservers")
        .iter()
        .for_each(warn_unless_canonical);
    for alias in spec.items("hostAliases") {
        warn_unless_canonical(&alias.at("ip"));
    }
}

fn list_keys(spec: &Field<'_>) {
    for (path, key) in [("hostAliases", "ip"), ("imagePullSecrets", "name")] {
        for (item, repeated) in spec.items_with_duplicates(path, &[key]) {
            if repeated {
                item.at(key)
                    .warn(&format!("duplicate {key} {:?}", item.text_at(key)));
            }
        }
    }
    for secret in spec
        .items("imagePullSecrets")
        .iter()
        .filter(|secret| secret.is_empty())
    {
        secret.at("name").warn(r#"invalid empty name """#);
    }
}

fn replaced(pod: &Field<'_>, key: &str, minor: u8, field: &str) {
    annotation(
        pod,
        key,
        &format!("non-functional in v1.{minor}+; use the {field:?} field instead"),
    );
}

fn placement(spec: &Field<'_>) {
    for (label, entry) in spec.entries("nodeSelector") {
        node_label(&entry, label, "");
    }
    let nodes = spec.at("affinity.nodeAffinity");
    nodes
        .at(REQUIRED)
        .items("nodeSelectorTerms")
        .iter()
        .for_each(node_term);
    for term in nodes.items(PREFERRED) {
        node_term(&term.at("preference"));
    }
    for constraint in spec.items("topologySpreadConstraints") {
        node_key(&constraint.at("topologyKey"));
        selector(&constraint);
    }
}

fn selector(term: &Field<'_>) {
    if !term.at("labelSelector").is_set() {
        term.at("labelSelector")
            .warn("a null labelSelector results in matching no pod");
    }
}

fn container(pod: &Field<'_>, container: &Field<'_>) {
    let name = container.text_at("name");
    if !container.at("securityContext.seccompProfile").is_set() {
        replaced(
            pod,
            &format!("{CONTAINER_SECCOMP}{name}"),
            27,
            "seccompProfile",
        );
    }
    // In a Pod, the annotation has been copied to the field by now.
    let only_annotated =
        pod.path.is_empty() || !container.at("securityContext.appArmorProfile").is_set();
    let armor = pod
        .at("metadata.annotations")
        .key(&format!("{APP_ARMOR}{name}"));
    let shared = pod.at("spec.securityContext.appArmorProfile").value;
    if armor.is_set() && only_annotated && profile(armor.text()).as_ref() != Some(shared) {
        armor.warn(r#"deprecated since v1.30; use the "appArmorProfile" field instead"#);
    }
    for name in BYTES {
        whole_bytes(&container.at("resources.limits").key(name));
        whole_bytes(&container.at("resources.requests").key(name));
    }
    for (variable, repeated) in container.items_with_duplicates("env", &["name"]) {
        let (name, value) = (variable.text_at("name"), variable.text_at("value"));
        let reference = format!("$({name})");
        if repeated && (value == reference || !value.contains(&reference)) {
            variable.warn(&format!(
                "hides previous definition of {name:?}, which may be dropped when using apply"
            ));
        }
    }
}

fn ports(spec: &Field<'_>) {
    let ports: Vec<_> = all(spec)
        .iter()
        .flat_map(|container| container.items("ports"))
        .take(MAX_COMPARED)
        .collect();
    for (index, port) in ports.iter().enumerate() {
        let [name, protocol, ip] = ["name", "protocol", "hostIP"].map(|field| port.text_at(field));
        let (host, number) = (port.int_at("hostPort"), port.int_at("containerPort"));
        if !ip.is_empty() && host == 0 {
            port.warn(&format!("hostIP set without hostPort: {{Name:{name} HostPort:0 ContainerPort:{number} Protocol:{protocol} HostIP:{ip}}}"));
        }
        for other in &ports[..index] {
            let (other_host, other_ip) = (other.int_at("hostPort"), other.text_at("hostIP"));
            let what = if other.int_at("containerPort") != number
                || other.text_at("protocol") != protocol
            {
                continue;
            } else if (host, ip) == (other_host, other_ip) {
                "duplicate"
            } else if host == 0 || other_host == 0 {
                "overlapping"
            } else if host == other_host && ip.is_empty() != other_ip.is_empty() {
                "dangerously ambiguous"
            } else {
                continue;
            };
            port.warn(&format!("{what} port definition with {}", other.path));
        }
    }
    let mut names = HashMap::new();
    for port in &ports {
        let name = port.text_at("name");
        let first = *names.entry(name).or_insert(&port.path);
        if !name.is_empty() && *first != port.path {
            port.warn(&format!("duplicate port name {name:?} with {first}, services and probes that select ports by name will use {first}"));
        }
    }
}

/// The files that a volume or projection provides, each with a description of its origin.
fn files<'a>(source: &Field<'a>, secret_name: &str) -> Vec<(&'a str, String)> {
    let mut files = Vec::new();
    for (path, origin) in [
        (
            "configMap.items",
            format!("ConfigMap {:?}", source.text_at("configMap.name")),
        ),
        (
            "secret.items",
            format!("Secret {:?}", source.text_at(secret_name)),
        ),
        ("downwardAPI.items", "DownwardAPI".to_owned()),
    ] {
        files.extend(
            source
                .items(path)
                .iter()
                .map(|item| (item.text_at("path"), origin.clone())),
        );
    }
    let bundle = ["name", "signerName"]
        .map(|field| source.at("clusterTrustBundle").text_at(field))
        .concat();
    for (path, origin) in [
        ("serviceAccountToken.path", "ServiceAccountToken"),
        (
            "clusterTrustBundle.path",
            &format!("ClusterTrustBundle {bundle:?}"),
        ),
        (
            "podCertificate.certificateChainPath",
            "PodCertificate chain",
        ),
        ("podCertificate.keyPath", "PodCertificate key"),
        (
            "podCertificate.credentialBundlePath",
            "PodCertificate credential bundle",
        ),
    ] {
        files.extend(
            source
                .at(path)
                .value
                .as_str()
                .map(|path| (path, origin.to_owned())),
        );
    }
    files
}

fn volume_paths(volume: &Field<'_>) {
    let name = volume.text_at("name");
    let mut all = files(volume, "secret.secretName");
    for source in volume.items("projected.sources") {
        if source.is_empty() {
            volume.warn_plain(&format!(
                "volume {name:?} (Projected) has no sources provided"
            ));
        }
        all.extend(files(&source, "secret.name"));
    }
    let within = |inner: &str, outer: &str| {
        inner
            .strip_prefix(outer)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    for (index, (a, origin)) in all.iter().enumerate().take(MAX_COMPARED) {
        for (b, other) in &all[..index] {
            let (a, b) = (a.trim_end_matches('/'), b.trim_end_matches('/'));
            if !within(a, b) && !within(b, a) {
                continue;
            }
            let (kind, pair) = if volume.at("projected").is_set() {
                (
                    "Projected",
                    format!("{a:?} ({origin}) with {b:?} ({other})"),
                )
            } else {
                (origin.as_str(), format!("{a:?} with {b:?}"))
            };
            volume.warn_plain(&format!(
                "volume {name:?} ({kind}): overlapping paths: {pair}"
            ));
        }
    }
}
