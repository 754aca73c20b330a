//! The merge rules of list and map fields.

/// How a list field merges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListRule {
    /// The key of strategic merge patches; empty for sets of plain values.
    pub merge_key: &'static str,
    /// Whether maps in the patch carry `$retainKeys`.
    pub retain_keys: bool,
}

/// How strategic merge patches treat a list field; `None` if they replace it. Source: the
/// `patchMergeKey` and `patchStrategy` tags of Kubernetes 1.37.
pub fn list_rule(definition: &str, field: &str) -> Option<ListRule> {
    let merge_key = match (short_name(definition), field) {
        ("PodSpec", "containers" | "initContainers" | "ephemeralContainers")
        | ("PodSpec", "imagePullSecrets" | "volumes" | "schedulingGates" | "resourceClaims")
        | ("PodStatus", "resourceClaimStatuses")
        | ("Container" | "EphemeralContainer", "env")
        | ("ContainerStatus", "allocatedResourcesStatus")
        | ("ServiceAccount", "secrets")
        | ("CSINodeSpec", "drivers")
        | ("MutatingAdmissionPolicySpec", "matchConditions")
        | ("ValidatingAdmissionPolicySpec", "matchConditions" | "variables")
        | ("MutatingWebhook" | "ValidatingWebhook", "matchConditions")
        | ("MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration", "webhooks") => "name",
        ("PodSpec", "hostAliases") | ("PodStatus", "podIPs" | "hostIPs") => "ip",
        ("PodSpec", "topologySpreadConstraints") => "topologyKey",
        ("Container" | "EphemeralContainer", "ports") => "containerPort",
        ("Container" | "EphemeralContainer" | "ContainerStatus", "volumeMounts") => "mountPath",
        ("Container" | "EphemeralContainer", "volumeDevices") => "devicePath",
        ("ServiceSpec", "ports") => "port",
        ("NodeStatus", "addresses") => "type",
        ("NodeSpec", "podCIDRs") | ("ObjectMeta", "finalizers") => "",
        ("ObjectMeta", "ownerReferences") => "uid",
        ("CertificateSigningRequestStatus", _) => return None,
        (owner, "conditions") if owner.ends_with("Status") => "type",
        _ => return None,
    };
    Some(ListRule {
        merge_key,
        retain_keys: matches!(
            field,
            "volumes" | "resourceClaims" | "resourceClaimStatuses"
        ),
    })
}

/// The fields that identify the items of a list in server-side apply: none for a set of plain
/// values, and `None` if the list is atomic. Source: the `listType` and `listMapKey` tags.
pub fn apply_keys(definition: &str, field: &str) -> Option<&'static [&'static str]> {
    const KEYS: &[&[&str]] = &[
        &["containerPort", "protocol"],
        &["devicePath"],
        &["ip"],
        &["mountPath"],
        &["name"],
        &["port", "protocol"],
        &["topologyKey", "whenUnsatisfiable"],
        &["type"],
        &["uid"],
    ];
    let first = match (short_name(definition), field) {
        ("JobStatus", "conditions") | ("PodStatus", "hostIPs") => return None,
        ("CertificateSigningRequestStatus", "conditions") => "type",
        ("ResourceRequirements", "claims") => "name",
        ("ValidatingAdmissionPolicyBindingSpec", "validationActions") => "",
        ("CSIDriverSpec", "volumeLifecycleModes") | ("UncountedTerminatedPods", _) => "",
        _ => list_rule(definition, field)?.merge_key,
    };
    Some(
        KEYS.iter()
            .copied()
            .find(|keys| keys[0] == first)
            .unwrap_or_default(),
    )
}

/// Whether a struct is owned and replaced as a whole in server-side apply.
pub fn is_atomic(definition: &str) -> bool {
    const ATOMIC: [&str; 19] = [
        "ConfigMapKeySelector",
        "FileKeySelector",
        "LabelSelector",
        "LocalObjectReference",
        "MatchResources",
        "NodeSelector",
        "ObjectFieldSelector",
        "ObjectReference",
        "OwnerReference",
        "ParamKind",
        "ParamRef",
        "ResourceFieldSelector",
        "RoleRef",
        "ScopeSelector",
        "SecretKeySelector",
        "SecretReference",
        "ServiceBackendPort",
        "TypedLocalObjectReference",
        "Variable",
    ];
    ATOMIC.contains(&short_name(definition))
        || definition.ends_with(".v1.CrossVersionObjectReference")
}

fn short_name(definition: &str) -> &str {
    definition.rsplit('.').next().unwrap_or(definition)
}

/// Whether a map field carries `$retainKeys` in strategic merge patches.
pub fn retains_keys(definition: &str, field: &str) -> bool {
    definition.ends_with(".DeploymentSpec") && field == "strategy"
}

/// Whether a map field is replaced as a whole in strategic merge patches.
pub fn is_replaced(definition: &str, field: &str) -> bool {
    definition.ends_with(".PodDisruptionBudgetSpec") && field == "selector"
}
