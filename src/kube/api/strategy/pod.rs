//! The strategies of Pods and their subresources.

use serde_json::{Value, json};

use super::{WriteContext, add_entry, inherit, keep_metadata, push};
use crate::defaults::{field, items_mut};
use crate::object::{at, condition, copy, list, set, set_default, text};
use crate::pod_resources::{container_total, qos_class, read};
use crate::security_profile::{APP_ARMOR, profile};

const GROUPS: [&str; 2] = ["spec.containers", "spec.initContainers"];

pub(crate) fn pod(new: &mut Value, write: &WriteContext<'_>) {
    let Some(old) = write.old else {
        return create(new, write.now);
    };
    match write.subresource {
        "status" => status(new, old),
        "ephemeralcontainers" => {
            let sent = new.clone();
            copy(old, new, "spec");
            copy(&sent, new, "spec.ephemeralContainers");
            keep_metadata(old, new);
        }
        "resize" => resize(new, old),
        _ => inherit(old, new, "spec.resources"),
    }
}

fn create(pod: &mut Value, now: &str) {
    merge_label_keys(pod);
    app_armor(pod);
    pod_level_resources(pod);
    set(
        pod,
        "status",
        json!({"phase": "Pending", "qosClass": qos_class(pod)}),
    );
    if !list(pod, "spec.schedulingGates").is_empty() {
        let gated = json!({"type": "PodScheduled", "status": "False", "reason": "SchedulingGated",
            "message": "Scheduling is blocked due to non-empty scheduling gates",
            "lastProbeTime": null, "lastTransitionTime": now});
        push(pod, "status.conditions", gated);
    }
}

fn status(new: &mut Value, old: &Value) {
    copy(old, new, "metadata.ownerReferences");
    copy(old, new, "metadata.deletionTimestamp");
    for field in [
        "qosClass",
        "observedGeneration",
        "resourceClaimStatuses",
        "extendedResourceClaimStatus",
    ] {
        inherit(old, new, &format!("status.{field}"));
    }
    for this in items_mut(new, "status.conditions") {
        if let Some(before) = condition(old, text(this, "type")) {
            inherit(before, this, "observedGeneration");
        }
    }
}

/// Keeps only changes to resources. Other containers than before are left for validation to refuse.
fn resize(new: &mut Value, old: &Value) {
    if GROUPS
        .iter()
        .any(|group| list(old, group).len() != list(new, group).len())
    {
        return;
    }
    inherit(old, new, "spec.resources");
    let sent = new.clone();
    keep_metadata(old, new);
    copy(old, new, "spec");
    copy(&sent, new, "spec.resources");
    for group in GROUPS {
        for (container, sent) in items_mut(new, group).zip(list(&sent, group)) {
            for field in ["name", "resources", "resizePolicy"] {
                copy(sent, container, field);
            }
        }
    }
    pod_level_resources(new);
}

/// Turns `matchLabelKeys` and `mismatchLabelKeys` into requirements on the Pod's own label values.
fn merge_label_keys(pod: &mut Value) {
    let labels = at(pod, "metadata.labels").clone();
    let merge = |term: &mut Value| {
        for (keys, operator) in [("matchLabelKeys", "In"), ("mismatchLabelKeys", "NotIn")] {
            let keys = list(term, keys).to_vec();
            for key in keys.iter().filter_map(Value::as_str) {
                if let (Some(value), Some(selector)) =
                    (labels.get(key), field(term, "labelSelector"))
                {
                    let rule = json!({"key": key, "operator": operator, "values": [value]});
                    push(selector, "matchExpressions", rule);
                }
            }
        }
    };
    for kind in ["podAffinity", "podAntiAffinity"] {
        let path =
            |level| format!("spec.affinity.{kind}.{level}DuringSchedulingIgnoredDuringExecution");
        items_mut(pod, &path("required")).for_each(merge);
        items_mut(pod, &path("preferred"))
            .filter_map(|term| field(term, "podAffinityTerm"))
            .for_each(merge);
    }
    items_mut(pod, "spec.topologySpreadConstraints").for_each(merge);
}

/// Copies the deprecated AppArmor annotations to the fields that replaced them.
fn app_armor(pod: &mut Value) {
    if text(pod, "spec.os.name") == "windows" {
        return;
    }
    let annotations = at(pod, "metadata.annotations").clone();
    let shared = at(pod, "spec.securityContext.appArmorProfile").clone();
    for group in GROUPS {
        for container in items_mut(pod, group) {
            let name = annotations[format!("{APP_ARMOR}{}", text(container, "name"))].as_str();
            if let Some(own) = name.and_then(profile).filter(|own| *own != shared) {
                set_default(container, "securityContext.appArmorProfile", own);
            }
        }
    }
}

/// Completes a Pod's own requests and limits, if it has any, from those of its containers.
fn pod_level_resources(pod: &mut Value) {
    const REQUESTS: &str = "spec.resources.requests";
    const LIMITS: &str = "spec.resources.limits";
    if at(pod, REQUESTS).is_null() && at(pod, LIMITS).is_null() {
        return;
    }
    let [requests, limits] =
        ["requests", "limits"].map(|kind| container_total(at(pod, "spec"), kind));
    let is_huge = |name: &str| name.starts_with("hugepages-");
    let is_compute = |name: &str| matches!(name, "cpu" | "memory");
    for (name, limit) in &limits {
        if is_huge(name) && at(pod, REQUESTS).get(name).is_none() {
            add_entry(pod, LIMITS, name, limit.to_string().into());
        }
    }
    let requests = requests.into_iter().filter(|(name, _)| is_compute(name));
    for (name, amount) in requests.chain(read(pod, LIMITS)) {
        if is_compute(&name) || is_huge(&name) {
            add_entry(pod, REQUESTS, &name, amount.to_string().into());
        }
    }
    for (name, request) in read(pod, REQUESTS) {
        let all_limited = GROUPS
            .iter()
            .flat_map(|group| list(pod, group))
            .all(|container| at(container, "resources.limits").get(&name).is_some());
        if let Some(&limit) = limits.get(&name)
            && all_limited
            && (is_compute(&name) || is_huge(&name))
        {
            let larger = if request > limit { request } else { limit };
            add_entry(pod, LIMITS, &name, larger.to_string().into());
        }
    }
}
