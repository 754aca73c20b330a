//! Warnings about valid objects, which kubectl prints. (`WarningsOnCreate` and `WarningsOnUpdate`
//! in `pkg/registry`, 1.37.)

use super::address::warn_unless_canonical;
use super::field::Field;
use super::signing::pem_blocks;
use super::{dns_label, label_value};

mod pod;

/// Deprecated node labels: the name, the minor version that deprecated it, and its successor.
pub(super) const BETA_LABELS: [(&str, u8, &str); 5] = [
    ("beta.kubernetes.io/arch", 14, "kubernetes.io/arch"),
    ("beta.kubernetes.io/os", 14, "kubernetes.io/os"),
    (
        "beta.kubernetes.io/instance-type",
        17,
        "node.kubernetes.io/instance-type",
    ),
    (
        "failure-domain.beta.kubernetes.io/region",
        17,
        "topology.kubernetes.io/region",
    ),
    (
        "failure-domain.beta.kubernetes.io/zone",
        17,
        "topology.kubernetes.io/zone",
    ),
];

/// Warns at `field`, after `prefix`, if `label` is a deprecated node label.
fn node_label(field: &Field<'_>, label: &str, prefix: &str) {
    let advice = match (label, BETA_LABELS.iter().find(|(beta, ..)| *beta == label)) {
        (_, Some((_, minor, stable))) => {
            &format!("deprecated since v1.{minor}; use {stable:?} instead")
        }
        ("app.kubernetes.io/created-by", _) => "deprecated since v1.9",
        ("scheduler.alpha.kubernetes.io/preferAvoidPods", _) => {
            "deprecated since v1.22; use Taints and Tolerations instead"
        }
        ("node-role.kubernetes.io/master", _) => {
            r#"use "node-role.kubernetes.io/control-plane" instead"#
        }
        _ => return,
    };
    field.warn(&format!("{prefix}{advice}"));
}

fn node_key(key: &Field<'_>) {
    node_label(key, key.text(), &format!("{} is ", key.text()));
}

fn node_term(term: &Field<'_>) {
    for rule in term.items("matchExpressions") {
        node_key(&rule.at("key"));
        for value in rule.items("values") {
            for problem in label_value(value.text()) {
                value.warn(&format!("{} is invalid, {problem}", value.text()));
            }
        }
    }
}

fn annotation(object: &Field<'_>, key: &str, text: &str) {
    let entry = object.at("metadata.annotations").key(key);
    if entry.is_set() {
        entry.warn(text);
    }
}

fn whole_bytes(size: &Field<'_>) {
    if size.quantity().is_some_and(|size| size.milli() % 1000 != 0) {
        size.warn(&format!(
            "fractional byte value {} is invalid, must be an integer",
            size.value
        ));
    }
}

fn claim_spec(spec: &Field<'_>) {
    for kind in ["resources.requests", "resources.limits"] {
        whole_bytes(&spec.at(kind).key("storage"));
    }
}

/// Volume plugins, with the minor versions that deprecated and removed them. Kubernetes doesn't
/// warn about the first two in PersistentVolumes.
const REMOVED: [(&str, u8, u8); 8] = [
    ("flocker", 22, 25),
    ("quobyte", 22, 25),
    ("cephfs", 28, 31),
    ("glusterfs", 25, 26),
    ("photonPersistentDisk", 11, 16),
    ("rbd", 28, 31),
    ("scaleIO", 16, 22),
    ("storageos", 22, 25),
];

fn removed_plugins(volume: &Field<'_>, plugins: &[(&str, u8, u8)]) {
    for (name, deprecated, removed) in plugins
        .iter()
        .filter(|(name, ..)| volume.value[name].is_object())
    {
        volume
            .at(&name.replace("storageos", "storageOS"))
            .warn(&format!(
                "deprecated in v1.{deprecated}, non-functional in v1.{removed}+"
            ));
    }
}

fn hostname(object: &Field<'_>, used_in: &str) {
    let name = object.at("metadata.name");
    let problems = dns_label(name.text()).join(" ");
    if object.old.is_none() && !problems.is_empty() {
        name.warn(&format!("this is used in {used_in}, which can result in surprising behavior; a DNS label is recommended: [{problems}]"));
    }
}

/// Warnings about a template aren't repeated until the spec changes.
fn template(object: &Field<'_>, path: &str) {
    if object.old.is_none() || object.at("metadata.generation").changed() {
        pod::contents(&object.at(path));
    }
}

pub(crate) fn pod(object: &Field<'_>) {
    if object.old.is_none() {
        hostname(object, "the Pod's hostname");
        pod::contents(object);
    }
}

pub(crate) fn pod_template(object: &Field<'_>) {
    template(object, "template");
}

/// A Deployment, ReplicaSet or ReplicationController.
pub(crate) fn workload(object: &Field<'_>) {
    hostname(object, "Pod names and hostnames");
    template(object, "spec.template");
}

pub(crate) fn daemon_set(object: &Field<'_>) {
    if object.old.is_none() || object.at("spec.template").changed() {
        template(object, "spec.template");
    }
}

pub(crate) fn stateful_set(object: &Field<'_>) {
    template(object, "spec.template");
    for claim in object.items("spec.volumeClaimTemplates") {
        claim_spec(&claim.with_value(&claim.value["spec"]));
    }
    if object.int_at("spec.revisionHistoryLimit") < 0 {
        object
            .at("spec.revisionHistoryLimit")
            .warn("a negative value retains all historical revisions; a value >= 0 is recommended");
    }
}

pub(crate) fn job(object: &Field<'_>) {
    job_at(object, "spec");
}

pub(crate) fn cron_job(object: &Field<'_>) {
    job_at(object, "spec.jobTemplate.spec");
}

fn job_at(object: &Field<'_>, path: &str) {
    const HUGE: &str = "In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail";
    hostname(object, "Pod names and hostnames");
    let spec = object.at(path);
    if spec.text_at("completionMode") == "Indexed"
        && spec.int_at("completions") > 100_000
        && spec.int_at("parallelism") > 10_000
    {
        spec.warn(HUGE);
    }
    template(object, &format!("{path}.template"));
}

pub(crate) fn service(object: &Field<'_>) {
    const HINTS: &str = "service.kubernetes.io/topology-aware-hints";
    let spec = object.at("spec");
    let when = |applies: bool, text: &str| {
        if applies {
            object.warn_plain(text);
        }
    };
    let has = |field| spec.at(field).is_set();
    let (headless, alias) = (
        spec.text_at("clusterIP") == "None",
        spec.text_at("type") == "ExternalName",
    );
    when(
        object.at("metadata.annotations").key(HINTS).is_set(),
        &format!(
            "annotation {HINTS} is deprecated, please use service.kubernetes.io/topology-mode instead"
        ),
    );
    when(
        headless && has("loadBalancerIP"),
        "spec.loadBalancerIP is ignored for headless services",
    );
    when(
        headless && has("externalIPs"),
        "spec.externalIPs is ignored for headless services",
    );
    when(
        headless && spec.text_at("sessionAffinity") != "None",
        "spec.SessionAffinity is ignored for headless services",
    );
    spec.items("externalIPs")
        .iter()
        .for_each(warn_unless_canonical);
    when(
        !headless && !alias && has("externalIPs"),
        "spec.externalIPs is deprecated and may no longer be implemented in some clusters",
    );
    warn_unless_canonical(&spec.at("loadBalancerIP"));
    spec.items("loadBalancerSourceRanges")
        .iter()
        .for_each(warn_unless_canonical);
    when(
        alias && has("externalIPs"),
        r#"spec.externalIPs is ignored when spec.type is "ExternalName""#,
    );
    when(
        !alias && has("externalName"),
        r#"spec.externalName is ignored when spec.type is not "ExternalName""#,
    );
    when(
        spec.text_at("trafficDistribution") == "PreferClose",
        r#"spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone""#,
    );
}

pub(crate) fn endpoints(object: &Field<'_>) {
    for subset in object.items("subsets") {
        for address in [subset.items("addresses"), subset.items("notReadyAddresses")].concat() {
            warn_unless_canonical(&address.at("ip"));
        }
    }
}

pub(crate) fn endpoint_slice(object: &Field<'_>) {
    if object.old.is_none() && object.text_at("addressType") == "FQDN" {
        object
            .at("spec.addressType")
            .warn("FQDN endpoints are deprecated");
    }
    for endpoint in object.items("endpoints") {
        endpoint
            .items("addresses")
            .iter()
            .for_each(warn_unless_canonical);
    }
}

pub(crate) fn ingress(object: &Field<'_>) {
    const CLASS: &str = "kubernetes.io/ingress.class";
    if object.old.is_none()
        && object.at("metadata.annotations").key(CLASS).is_set()
        && !object.at("spec.ingressClassName").is_set()
    {
        object.warn_plain(&format!(
            "annotation {CLASS:?} is deprecated, please use 'spec.ingressClassName' instead"
        ));
    }
}

pub(crate) fn network_policy(object: &Field<'_>) {
    for (rules, peers) in [("spec.ingress", "from"), ("spec.egress", "to")] {
        for peer in object
            .items(rules)
            .iter()
            .flat_map(|rule| rule.items(peers))
        {
            warn_unless_canonical(&peer.at("ipBlock.cidr"));
            peer.items("ipBlock.except")
                .iter()
                .for_each(warn_unless_canonical);
        }
    }
}

pub(crate) fn node(object: &Field<'_>) {
    if object.at("spec.externalID").is_set() {
        object
            .at("spec.externalID")
            .warn("this field is deprecated, and is unused by Kubernetes");
    }
    object
        .items("spec.podCIDRs")
        .iter()
        .for_each(warn_unless_canonical);
}

fn class_annotation(object: &Field<'_>) {
    annotation(
        object,
        "volume.beta.kubernetes.io/storage-class",
        r#"deprecated since v1.8; use "storageClassName" attribute instead"#,
    );
}

pub(crate) fn claim(object: &Field<'_>) {
    class_annotation(object);
    claim_spec(&object.at("spec"));
}

pub(crate) fn persistent_volume(object: &Field<'_>) {
    const RECYCLE: &str = "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.";
    class_annotation(object);
    annotation(
        object,
        "volume.beta.kubernetes.io/mount-options",
        r#"deprecated since v1.31; use "mountOptions" attribute instead"#,
    );
    let policy = object.at("spec.persistentVolumeReclaimPolicy");
    if policy.text() == "Recycle" {
        policy.warn(RECYCLE);
    }
    object
        .items("spec.nodeAffinity.required.nodeSelectorTerms")
        .iter()
        .for_each(node_term);
    removed_plugins(&object.at("spec"), &REMOVED[2..]);
}

pub(crate) fn storage_class(object: &Field<'_>) {
    for rule in object
        .items("allowedTopologies")
        .iter()
        .flat_map(|term| term.items("matchLabelExpressions"))
    {
        node_label(&rule.at("key"), rule.text_at("key"), "");
    }
}

pub(crate) fn capacity(object: &Field<'_>) {
    node_term(&object.at("nodeTopology"));
    for (label, _) in object.entries("nodeTopology.matchLabels") {
        node_label(&object.at("nodeTopology.matchLabels").at(label), label, "");
    }
}

pub(crate) fn driver(object: &Field<'_>) {
    const ADVICE: &str = "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in volume attributes";
    let requests = object.at("spec.tokenRequests");
    if requests.is_set()
        && requests.value != requests.old_value()
        && !object.at("spec.serviceAccountTokenInSecrets").is_set()
    {
        object.warn_plain(ADVICE);
    }
}

pub(crate) fn runtime_class(object: &Field<'_>) {
    for (label, _) in object.entries("scheduling.nodeSelector") {
        node_label(&object.at("scheduling.nodeSelector"), label, "");
    }
}

pub(crate) fn quota(object: &Field<'_>) {
    let hard = |name: String| Some((object.at("spec.hard").key(&name).quantity()?, name));
    for name in ["cpu", "memory", "ephemeral-storage"] {
        let plain = hard(name.to_owned()).filter(|_| name != "ephemeral-storage");
        if let Some((request, key)) = hard(format!("requests.{name}")).or(plain)
            && let Some((limit, _)) = hard(format!("limits.{name}"))
            && request > limit
            && object.old.is_none()
        {
            object.warn_plain(&format!(
                "ResourceQuota {key} ({request}) should be less than limits.{name} ({limit})"
            ));
        }
    }
}

pub(crate) fn secret(object: &Field<'_>) {
    let lacks_pem =
        |(key, _): &(&str, &str)| pem_blocks(object.at("data").key(key).text()).is_empty();
    if object.text_at("type") == "kubernetes.io/tls"
        && let Some((_, what)) = [("tls.crt", "certificate"), ("tls.key", "key")]
            .into_iter()
            .find(lacks_pem)
    {
        object.warn_plain(&format!("tls: failed to find any PEM data in {what} input"));
    }
}

pub(crate) fn service_account(object: &Field<'_>) {
    let entry = object
        .at("metadata.annotations")
        .key("kubernetes.io/enforce-mountable-secrets");
    if entry.is_set() && entry.old_value().is_null() {
        entry.warn(
            "deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets",
        );
    }
}
