//! Defaults of what configures others: classes, drivers, webhooks, flow
//! control. (`pkg/apis/*/v1/defaults.go`, 1.37.)

use serde_json::{Value, json};

use super::items;
use crate::object::{at, remove, set, set_default, text};

pub(crate) fn ingress_class(object: &mut Value) {
    if at(object, "spec.parameters").is_object() {
        set_default(object, "spec.parameters.scope", json!("Cluster"));
    }
}

pub(crate) fn webhooks(object: &mut Value, mutating: bool) {
    items(object, "webhooks").for_each(|hook| webhook(hook, mutating));
}

pub(crate) fn flow_schema(object: &mut Value) {
    set_default(object, "spec.matchingPrecedence", json!(1000));
}

/// Keeps a claim's `dataSource` and `dataSourceRef` in sync. On its own, the older `dataSource` is
/// dropped unless it refers to a claim or snapshot.
pub(super) fn data_source(claim: &mut Value) {
    const FIELDS: [&str; 2] = ["spec.dataSource", "spec.dataSourceRef"];
    let [old, new] = FIELDS.map(|field| at(claim, field).clone());
    let known = matches!(
        (text(&old, "apiGroup"), text(&old, "kind")),
        ("", "PersistentVolumeClaim") | ("snapshot.storage.k8s.io", "VolumeSnapshot")
    );
    match (old.is_object(), new.is_object()) {
        (true, false) if known => set(claim, FIELDS[1], old),
        (true, false) => {
            remove(claim, FIELDS[0]);
        }
        (false, true) if text(&new, "namespace").is_empty() => set(claim, FIELDS[0], new),
        _ => {}
    }
}

fn fill(object: &mut Value, fields: &[(&str, Value)]) {
    for (path, value) in fields {
        set_default(object, path, value.clone());
    }
}

pub(crate) fn driver(object: &mut Value) {
    fill(
        object,
        &[
            ("spec.attachRequired", json!(true)),
            ("spec.podInfoOnMount", json!(false)),
            ("spec.storageCapacity", json!(false)),
            ("spec.fsGroupPolicy", json!("ReadWriteOnceWithFSType")),
            ("spec.volumeLifecycleModes", json!(["Persistent"])),
            ("spec.requiresRepublish", json!(false)),
            ("spec.seLinuxMount", json!(false)),
        ],
    );
}

fn webhook(hook: &mut Value, mutating: bool) {
    fill(
        hook,
        &[
            ("failurePolicy", json!("Fail")),
            ("matchPolicy", json!("Equivalent")),
            ("namespaceSelector", json!({})),
            ("objectSelector", json!({})),
            ("timeoutSeconds", json!(10)),
        ],
    );
    if mutating {
        set_default(hook, "reinvocationPolicy", json!("Never"));
    }
    for rule in items(hook, "rules") {
        set_default(rule, "scope", json!("*"));
    }
    if at(hook, "clientConfig.service").is_object() {
        set_default(hook, "clientConfig.service.port", json!(443));
    }
}

/// The shares and queues of a priority level.
pub(crate) fn level(object: &mut Value) {
    for (kind, shares) in [("exempt", 0), ("limited", 30)] {
        let path = format!("spec.{kind}");
        if at(object, &path).is_object() {
            set_default(
                object,
                &format!("{path}.nominalConcurrencyShares"),
                json!(shares),
            );
            set_default(object, &format!("{path}.lendablePercent"), json!(0));
        }
    }
    let queuing = "spec.limited.limitResponse.queuing";
    if at(object, queuing).is_object() {
        for (field, count) in [("queues", 64), ("handSize", 8), ("queueLengthLimit", 50)] {
            set_default(object, &format!("{queuing}.{field}"), json!(count));
        }
    }
}
