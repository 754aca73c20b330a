//! Validation of Nodes. (`pkg/apis/core/validation`, 1.37.)

use super::address::cidr;
use super::field::Field;
use super::quota::amount;
use super::{internal, label_value, qualified_name};
use crate::object::{at, list};

/// A Node.
pub(crate) fn node(node: &Field<'_>) {
    let spec = node.at("spec");
    if node.old.is_none() {
        taints(node);
    }
    for map in ["capacity", "allocatable"] {
        for (name, size) in node.entries(&format!("status.{map}")) {
            amount(&size.called(&format!("status.{map}.{name}")), name);
        }
    }
    let Some(old) = node.old else {
        let blocks = spec.items("podCIDRs");
        let parsed: Vec<_> = blocks.iter().filter_map(|block| cidr(block, &[])).collect();
        let both = parsed.len() == 2 && parsed[0].is_v6() != parsed[1].is_v6();
        if blocks.len() > 1 && !both {
            spec.at("podCIDRs")
                .invalid("may specify no more than one CIDR for each IP family");
        }
        return;
    };
    // The singular field wins if the two differ.
    let (before, mut after) = (list(old, "spec.podCIDRs"), list(spec.value, "podCIDRs"));
    let first = at(spec.value, "podCIDR");
    if first.as_str() > Some("") && after.first() != Some(first) {
        after = std::slice::from_ref(first);
    }
    let changed = before.iter().zip(after).filter(|(a, b)| a != b).count();
    let count = match before.len() {
        0 => 0,
        length if length != after.len() => 1,
        _ => changed,
    };
    for _ in 0..count {
        spec.at("podCIDRs")
            .forbidden("node updates may not change podCIDR except from \"\" to valid");
    }
    let provider = spec.at("providerID");
    if provider.changed() && provider.old.is_some_and(|old| old.as_str() > Some("")) {
        let what = if provider.is_empty() {
            "cleared"
        } else {
            "modified"
        };
        provider.invalid_text("null", &format!("field cannot be {what} once set"));
    }
    taints(node);
}

fn taints(node: &Field<'_>) {
    let taints = node.items("spec.taints");
    for (index, taint) in taints.iter().enumerate() {
        // The reference looks for them in the metadata.
        let taint = taint.called(&format!("metadata.taints[{index}]"));
        let [key, value, effect] = ["key", "value", "effect"].map(|field| taint.at(field));
        key.format(qualified_name);
        value.format(label_value);
        if effect.required("") {
            effect.one_of(&["NoSchedule", "PreferNoSchedule", "NoExecute"]);
        }
        let twin = |other: &Field<'_>| {
            other.text_at("key") == key.text() && other.text_at("effect") == effect.text()
        };
        if taints[..index].iter().any(twin) {
            taint.duplicate_text(
                &internal::json("Taint", taint.value),
                "taints must be unique by key and effect pair",
            );
        }
    }
}
