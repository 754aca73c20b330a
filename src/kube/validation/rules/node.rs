//! Validation of Nodes. (`pkg/apis/core/validation`, 1.37.)

use super::address::cidr;
use super::field::Field;
use super::quota::amount;
use super::{internal, label_value, qualified_name};

/// A Node.
pub(crate) fn node(node: &Field<'_>) {
    taints(node);
    resources(node);
    let swap = node.at("status.nodeInfo.swap.capacity");
    if swap.value.as_i64().is_some_and(|size| size <= 0) {
        swap.with_path("metadata.nodeSwapStatus.capacity")
            .invalid("must be greater than zero");
    }
    features(node);
    let (list, blocks) = (node.at("spec.podCIDRs"), node.items("spec.podCIDRs"));
    let parsed: Vec<_> = blocks.iter().map(|block| cidr(block, &[])).collect();
    if blocks.len() > 1
        && !matches!(parsed[..], [Some(a), Some(b)] if a.addr().is_ipv6() != b.addr().is_ipv6())
    {
        if let Some(index) = parsed.iter().position(Option::is_none) {
            let bad = blocks[index].text();
            list.internal_error(&format!("invalid PodCIDRs. failed to check with dual stack with error:invalid CIDR[{index}]: <nil> (invalid CIDR address: {bad})"));
        }
        list.invalid("may specify no more than one CIDR for each IP family");
    }
    if node.old.is_some() {
        update(node);
    }
}

/// An update, also through `status`.
pub(crate) fn update(node: &Field<'_>) {
    resources(node);
    features(node);
    for (address, repeated) in node.items_with_duplicates("status.addresses", &[]) {
        if repeated {
            address.duplicate_text(&internal::json("NodeAddress", address.value), "");
        }
    }
    let (blocks, provider) = (node.at("spec.podCIDRs"), node.at("spec.providerID"));
    if blocks.changed() && !blocks.old_value().is_null() {
        blocks.forbidden("node updates may not change podCIDR except from \"\" to valid");
    }
    if provider.changed() && !provider.old_value().is_null() {
        let what = if provider.is_empty() {
            "cleared"
        } else {
            "modified"
        };
        provider.invalid_text("null", &format!("field cannot be {what} once set"));
    }
    if node.at("spec.externalID").changed() {
        node.at("spec.externalID").forbidden("may not be updated");
    }
}

fn resources(node: &Field<'_>) {
    for map in ["status.capacity", "status.allocatable"] {
        for (name, size) in node.entries(map) {
            amount(&size.with_path(&format!("{map}.{name}")), name);
        }
    }
}

fn features(node: &Field<'_>) {
    const FORM: &str = "must start with an UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or MyFeature/mySubFeature), and contain only alphanumeric characters and slashes";
    let word = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_alphabetic())
            && part.chars().all(|c| c.is_ascii_alphanumeric())
    };
    let mut previous = None;
    for feature in node.items("status.declaredFeatures") {
        let name = feature.text();
        if previous == Some(name) {
            feature.duplicate();
        } else if previous > Some(name) {
            feature.invalid("list must be sorted alphabetically");
        }
        previous = Some(name);
        let why = if name.len() > 253 {
            "must be no more than 253 characters"
        } else if !name.starts_with(char::is_uppercase) || !name.split('/').all(word) {
            FORM
        } else {
            continue;
        };
        feature.invalid(&format!("invalid feature name {name:?}: {why}"));
    }
}

fn taints(node: &Field<'_>) {
    for (index, (taint, repeated)) in node
        .items_with_duplicates("spec.taints", &["key", "effect"])
        .into_iter()
        .enumerate()
    {
        // The reference looks for them in the metadata.
        let taint = taint.with_path(&format!("metadata.taints[{index}]"));
        let [key, value, effect] = ["key", "value", "effect"].map(|field| taint.at(field));
        key.format(qualified_name);
        value.format(label_value);
        if effect.required("") {
            effect.one_of(&["NoSchedule", "PreferNoSchedule", "NoExecute"]);
        }
        if repeated {
            taint.duplicate_text(
                &internal::json("Taint", taint.value),
                "taints must be unique by key and effect pair",
            );
        }
    }
}
