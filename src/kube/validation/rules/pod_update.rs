//! Validation of Pod updates.

use serde_json::{Value, json};

use super::annotation::{self, MIRROR};
use super::field::Field;
use super::internal;
use super::pod::common_rules;
use kube_api::object::{at, copy, int, list, remove, set, text};

const UPDATABLE_FIELDS_MESSAGE: &str = "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/// Checks an update against the stored Pod.
pub(super) fn update(pod: &Field<'_>, old: &Value) {
    annotation::changes(&pod.at("metadata.annotations"));
    let spec = pod.at("spec");
    for group in ["containers", "initContainers"] {
        let (before, now) = (at(old, "spec"), spec.value);
        if list(before, group).len() != list(now, group).len() {
            let group = spec.at(group);
            return group.forbidden("pod updates may not add or remove containers");
        }
    }
    let deadline = spec.at("activeDeadlineSeconds");
    match (
        int(old, "spec.activeDeadlineSeconds"),
        deadline.value.as_i64(),
    ) {
        (_, Some(..0 | 0x8000_0000..)) => return deadline.between(0, i32::MAX.into()),
        (Some(before), Some(now)) if now > before => {
            return deadline.invalid("must be less than or equal to previous value");
        }
        (Some(_), None) => deadline.invalid_as(
            &Value::Null,
            "must not update from a positive integer to nil value",
        ),
        _ => {}
    }
    tolerations(&spec, old);
    for gate in spec.items("schedulingGates") {
        let known = list(old, "spec.schedulingGates").contains(gate.value);
        if !known {
            gate.at("name").forbidden(&format!(
                "only deletion is allowed, but found new scheduling gate '{}'",
                gate.text_at("name")
            ));
        }
    }
    let munged = with_changes_undone(&spec, at(old, "spec"));
    let diff = internal::diff("PodSpec", at(old, "spec"), &munged);
    if !diff.is_empty() {
        spec.forbidden(&format!("{UPDATABLE_FIELDS_MESSAGE}\n{diff}"));
    }
}

/// Tolerations may be added, and their seconds may change.
fn tolerations(spec: &Field<'_>, old: &Value) {
    let rest = |toleration: &Value| {
        let mut rest = toleration.clone();
        remove(&mut rest, "tolerationSeconds");
        rest
    };
    let now: Vec<Value> = list(spec.value, "tolerations").iter().map(rest).collect();
    let kept = list(old, "spec.tolerations")
        .iter()
        .all(|toleration| now.contains(&rest(toleration)));
    if !kept {
        spec.at("tolerations")
            .forbidden("existing toleration can not be modified except its tolerationSeconds");
    }
}

/// The new spec with all mutable fields reset to their old values.
fn with_changes_undone(spec: &Field<'_>, old: &Value) -> Value {
    let mut munged = spec.value.clone();
    let mut undo = |field: &str| copy(old, &mut munged, field);
    for field in ["activeDeadlineSeconds", "tolerations", "schedulingGates"] {
        undo(field);
    }
    let grace = "terminationGracePeriodSeconds";
    if int(old, grace).is_some_and(|seconds| seconds < 0) && int(spec.value, grace) == Some(1) {
        undo(grace);
    }
    if !list(old, "schedulingGates").is_empty() {
        gated_pod_update(spec, old, &mut undo);
        if old["affinity"].is_null() && munged["affinity"] == json!({}) {
            remove(&mut munged, "affinity");
        }
    }
    for group in ["containers", "initContainers"] {
        let containers = munged.get_mut(group).and_then(Value::as_array_mut);
        for (container, old) in containers.into_iter().flatten().zip(list(old, group)) {
            set(container, "image", json!(text(old, "image")));
        }
    }
    munged
}

/// A Pod with scheduling gates may tighten its node constraints.
fn gated_pod_update(spec: &Field<'_>, old: &Value, undo: &mut impl FnMut(&str)) {
    const TERMS: &str = "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";
    let selector = spec.at("nodeSelector");
    let kept = at(old, "nodeSelector")
        .as_object()
        .into_iter()
        .flatten()
        .all(|(key, value)| selector.value.get(key) == Some(value));
    if !kept {
        selector.invalid_as(
            selector.value,
            "only additions to spec.nodeSelector are allowed (no mutations or deletions)",
        );
    }
    undo("nodeSelector");
    let affinity = spec.at("affinity.nodeAffinity");
    let before = list(at(old, "affinity.nodeAffinity"), TERMS);
    let now = affinity.items(TERMS);
    if !before.is_empty() && before.len() != now.len() {
        affinity.at(TERMS).invalid_typed(
            "[NodeSelectorTerm",
            "no additions/deletions to non-empty NodeSelectorTerms list are allowed",
        );
    } else {
        for (term, old) in now.iter().zip(before) {
            let grown = ["matchExpressions", "matchFields"]
                .iter()
                .all(|group| list(term.value, group).starts_with(list(old, group)));
            if !grown || (*old == json!({}) && !term.is_empty()) {
                term.invalid_typed(
                    "NodeSelectorTerm",
                    "only additions are allowed (no mutations or deletions)",
                );
            }
        }
    }
    undo("affinity.nodeAffinity");
}

fn is_static(pod: &Field<'_>) -> bool {
    pod.at("metadata.annotations").key(MIRROR).is_set()
}

/// An update through `ephemeralcontainers`, which can only add some.
pub(crate) fn ephemeral_containers(pod: &Field<'_>) {
    const PATH: &str = "spec.ephemeralContainers";
    if is_static(pod) {
        return pod
            .with_path("[]")
            .forbidden("static pods do not support ephemeral containers");
    }
    common_rules(pod);
    for old in list(pod.old_value(), PATH) {
        let what = match list(pod.value, PATH)
            .iter()
            .rfind(|new| new["name"] == old["name"])
        {
            None => "removed\n".to_owned(),
            Some(new) if new == old => continue,
            Some(new) => format!(
                "changed\n{}",
                internal::diff("EphemeralContainer", old, new)
            ),
        };
        pod.at(PATH).forbidden(&format!(
            "existing ephemeral containers {} may not be {what}",
            old["name"]
        ));
    }
}

/// An update through `resize`.
pub(crate) fn resize(pod: &Field<'_>) {
    let spec = pod.at("spec");
    if is_static(pod) {
        return pod
            .with_path("[]")
            .forbidden("static pods cannot be resized");
    }
    if spec.text_at("os.name") == "windows" {
        return pod
            .with_path("[]")
            .forbidden("windows pods cannot be resized");
    }
    common_rules(pod);
    let class = pod.at("status.qosClass");
    if class.text() != kube_api::pod_resources::qos_class(pod.value) {
        spec.invalid_as(
            class.value,
            "Pod QOS Class may not change as a result of resizing",
        );
    }
    let running = list(pod.value, "status.containerStatuses")
        .iter()
        .find(|status| at(status, "state.running").is_object());
    if running.is_some_and(|status| status["resources"].is_null()) {
        spec.forbidden("Pod running on node without support for resize");
    }
    nothing_removed(&spec, spec.old_value(), "pod-level resource");
    if immutable_resources(spec.value) != immutable_resources(spec.old_value()) {
        spec.forbidden("only cpu and memory resources are mutable at pod-level");
    }
    let pairs = |group| {
        spec.items(group)
            .into_iter()
            .zip(list(spec.old_value(), group))
    };
    let errors = spec.error_count();
    for group in ["containers", "initContainers"] {
        if list(spec.value, group).len() != list(spec.old_value(), group).len() {
            spec.at(group)
                .forbidden(&format!("{group} may not be added or removed on resize"));
            continue;
        }
        for (new, _) in pairs(group).filter(|(new, old)| new.value["name"] != old["name"]) {
            new.at("name").forbidden(&format!(
                "{group} may not be renamed or reordered on resize"
            ));
        }
    }
    if spec.error_count() > errors {
        return;
    }
    for (new, old) in pairs("initContainers").chain(pairs("containers")) {
        nothing_removed(&new, old, "resource");
    }
    let differs = |(new, old): &(Field<'_>, &Value)| {
        immutable_resources(new.value) != immutable_resources(old)
    };
    if pairs("containers").any(|pair| differs(&pair)) {
        spec.forbidden("only cpu and memory resources are mutable");
    }
    for (new, _) in pairs("initContainers").filter(differs) {
        new.forbidden("only cpu and memory resources for init or sidecar containers are mutable");
    }
}

fn nothing_removed(owner: &Field<'_>, old: &Value, what: &str) {
    for kind in ["requests", "limits"] {
        let amounts = owner.at("resources").at(kind);
        let mut before = old["resources"][kind].as_object().into_iter().flatten();
        if before.any(|(name, _)| amounts.value[name].is_null()) {
            amounts.forbidden(&format!("{what} {kind} cannot be removed"));
        }
    }
}

/// What a resize can't change in a container or a Pod's spec.
fn immutable_resources(owner: &Value) -> Value {
    let others = ["requests", "limits"].map(|kind| {
        let mut amounts = owner["resources"][kind]
            .as_object()
            .cloned()
            .unwrap_or_default();
        amounts.retain(|name, _| name != "cpu" && name != "memory");
        amounts
    });
    json!([others, owner["resources"]["claims"], owner["resizePolicy"]])
}
