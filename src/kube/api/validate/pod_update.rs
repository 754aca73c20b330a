//! Validation of Pod updates.

use serde_json::{Value, json};

use super::field::Field;
use super::internal;
use crate::object::{at, int, list, remove, set, text};

const FEW: &str = "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/// Checks an update against the stored Pod.
pub(super) fn update(pod: &Field<'_>, old: &Value) {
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
        spec.forbidden(&format!("{FEW}\n{diff}"));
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
    let mut undo = |field: &str| match at(old, field) {
        Value::Null => {
            remove(&mut munged, field);
        }
        value => set(&mut munged, field, value.clone()),
    };
    for field in [
        "activeDeadlineSeconds",
        "tolerations",
        "schedulingGates",
        // Added through a subresource of their own.
        "ephemeralContainers",
    ] {
        undo(field);
    }
    let grace = "terminationGracePeriodSeconds";
    if int(old, grace).is_some_and(|seconds| seconds < 0) && int(spec.value, grace) == Some(1) {
        undo(grace);
    }
    if !list(old, "schedulingGates").is_empty() {
        gated(spec, old, &mut undo);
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
fn gated(spec: &Field<'_>, old: &Value, undo: &mut impl FnMut(&str)) {
    const TERMS: &str = "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";
    let selector = spec.at("nodeSelector");
    let kept = at(old, "nodeSelector")
        .as_object()
        .into_iter()
        .flatten()
        .all(|(key, value)| selector.value.get(key) == Some(value));
    if !kept {
        selector
            .invalid("only additions to spec.nodeSelector are allowed (no mutations or deletions)");
    }
    undo("nodeSelector");
    let affinity = spec.at("affinity.nodeAffinity");
    let before = list(at(old, "affinity.nodeAffinity"), TERMS);
    let now = affinity.items(TERMS);
    if !before.is_empty() && before.len() != now.len() {
        affinity
            .at(TERMS)
            .invalid("no additions/deletions to non-empty NodeSelectorTerms list are allowed");
    } else {
        for (term, old) in now.iter().zip(before) {
            let grown = ["matchExpressions", "matchFields"]
                .iter()
                .all(|group| list(term.value, group).starts_with(list(old, group)));
            if !grown {
                term.invalid("only additions are allowed (no mutations or deletions)");
            }
        }
    }
    undo("affinity.nodeAffinity");
}
