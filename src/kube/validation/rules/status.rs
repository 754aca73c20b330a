//! Validation of updates through `status`, for kinds that need only a few lines.
//! (`pkg/apis/*/validation`, 1.37.)

use super::field::Field;
use super::persistent_volume::basic_quantity;
use super::resources::is_native;
use super::{address, dns_subdomain, qualified_name};

/// None of the space-separated `fields` may be negative.
pub(super) fn counters(status: &Field<'_>, fields: &str) {
    for field in fields.split(' ') {
        status.at(field).at_least(0);
    }
}

/// None of `fields` may exceed `replicas`. `ready` is what the error calls `readyReplicas`.
fn replicas(status: &Field<'_>, fields: &str, ready: &str) {
    let limits = fields
        .split(' ')
        .map(|field| (field, "replicas", "status.replicas"));
    for (field, limit, name) in limits.chain([("availableReplicas", "readyReplicas", ready)]) {
        let count = status.int_at(field);
        if count > status.int_at(limit) {
            status
                .at(field)
                .invalid_as(&count.into(), &format!("cannot be greater than {name}"));
        }
    }
}

fn collisions(status: &Field<'_>) {
    let count = status.at("collisionCount");
    if count.value.as_i64() < count.old_value().as_i64() {
        count.invalid_as(
            &status.int_at("collisionCount").into(),
            "cannot be decremented",
        );
    }
}

pub(crate) fn deployment(object: &Field<'_>) {
    const PARTS: &str = "updatedReplicas readyReplicas availableReplicas";
    let status = &object.at("status");
    counters(status, "observedGeneration replicas");
    counters(status, PARTS);
    counters(
        status,
        "unavailableReplicas terminatingReplicas collisionCount",
    );
    replicas(status, PARTS, "readyReplicas");
    collisions(status);
}

/// A ReplicaSet or ReplicationController.
pub(crate) fn replica_set(object: &Field<'_>) {
    const PARTS: &str = "fullyLabeledReplicas readyReplicas availableReplicas";
    let status = &object.at("status");
    counters(status, "replicas");
    counters(status, PARTS);
    counters(status, "observedGeneration terminatingReplicas");
    replicas(status, PARTS, "readyReplicas");
}

pub(crate) fn stateful_set(object: &Field<'_>) {
    const PARTS: &str = "readyReplicas currentReplicas updatedReplicas availableReplicas";
    let status = &object.at("status");
    counters(status, "replicas");
    counters(status, PARTS);
    counters(status, "observedGeneration collisionCount");
    replicas(status, PARTS, "status.readyReplicas");
    collisions(status);
}

pub(crate) fn daemon_set(object: &Field<'_>) {
    let status = &object.at("status");
    counters(
        status,
        "currentNumberScheduled numberMisscheduled desiredNumberScheduled numberReady",
    );
    counters(
        status,
        "observedGeneration updatedNumberScheduled numberAvailable numberUnavailable collisionCount",
    );
    collisions(status);
}

pub(crate) fn autoscaler(object: &Field<'_>) {
    for condition in object.items("status.conditions") {
        counters(&condition, "observedGeneration");
    }
    counters(&object.at("status"), "currentReplicas desiredReplicas");
}

pub(crate) fn budget(object: &Field<'_>) {
    conditions(object);
    counters(
        &object.at("status"),
        "disruptionsAllowed currentHealthy desiredHealthy expectedPods",
    );
}

/// Conditions of the standard type, `metav1.Condition`.
pub(super) fn conditions(object: &Field<'_>) {
    for (condition, repeated) in object.items_with_duplicates("status.conditions", &["type"]) {
        let [kind, status, reason] = ["type", "status", "reason"].map(|field| condition.at(field));
        if repeated {
            condition.with_value(kind.value).duplicate();
        }
        if kind.required("is required") {
            kind.format(qualified_name);
        }
        if status.required("") {
            status.one_of(&["False", "True", "Unknown"]);
        }
        if condition.int_at("observedGeneration") < 0 {
            condition
                .at("observedGeneration")
                .invalid("must be greater than or equal to zero");
        }
        condition.at("lastTransitionTime").required("");
        reason.required_as(kube_api::names::condition_reason);
        reason.max_length(1024);
        condition.at("message").max_length(32 * 1024);
    }
}

/// A FlowSchema or PriorityLevelConfiguration.
pub(crate) fn flow(object: &Field<'_>) {
    for (condition, repeated) in object.items_with_duplicates("status.conditions", &["type"]) {
        if repeated {
            condition
                .at("type")
                .with_value(&condition.text_at("type").into())
                .duplicate();
        }
        condition.at("type").required("");
    }
}

pub(crate) fn namespace(object: &Field<'_>) {
    let (right, state) = if kube_api::object::is_deleting(object.value) {
        ("Terminating", "not empty")
    } else {
        ("Active", "empty")
    };
    let phase = object.at("status.phase").with_path("status.Phase");
    if phase.text() != right {
        phase.invalid(&format!(
            "may only be '{right}' if `deletionTimestamp` is {state}"
        ));
    }
}

const INGRESS: &str = "status.loadBalancer.ingress";

pub(crate) fn service(object: &Field<'_>) {
    if object.text_at("spec.type") == "LoadBalancer" {
        ingress(object);
    } else {
        object.forbid_fields(
            &[INGRESS],
            "may only be used when `spec.type` is 'LoadBalancer'",
        );
    }
}

pub(crate) fn ingress(object: &Field<'_>) {
    for point in object.items(INGRESS) {
        if point.at("ip").is_set() {
            address::ip(&point.at("ip"));
            point.at("ipMode").one_of(&["Proxy", "VIP"]);
        } else {
            point.forbid_fields(&["ipMode"], "may not be specified when `ip` is not set");
        }
        let host = point.at("hostname");
        host.optional(dns_subdomain);
        if address::parse_sloppy(host.text()).is_some() {
            host.invalid("must be a DNS name, not an IP address");
        }
    }
}

pub(crate) fn claim(object: &Field<'_>) {
    const STATES: [&str; 5] = [
        "ControllerResizeInProgress",
        "ControllerResizeInfeasible",
        "NodeResizeInProgress",
        "NodeResizeInfeasible",
        "NodeResizePending",
    ];
    let status = object.at("status");
    for (_, size) in status.entries("capacity") {
        basic_quantity(&size);
    }
    for map in ["allocatedResourceStatuses", "allocatedResources"] {
        for (name, entry) in status.entries(map) {
            let (shown, errors) = (name.into(), status.error_count());
            let key = status.at(map).with_value(&shown);
            key.format(qualified_name);
            if key.error_count() == errors && is_native(name) {
                key.required_one_of(&["storage"]);
            }
            if map == "allocatedResourceStatuses" && !STATES.contains(&entry.text()) {
                key.unsupported(&STATES);
            } else if key.error_count() == errors {
                basic_quantity(&entry);
            }
        }
    }
}

pub(crate) fn attachment(object: &Field<'_>) {
    super::storage::total_size(&object.at("status.attachmentMetadata"));
    for error in [
        object.at("status.attachError"),
        object.at("status.detachError"),
    ] {
        error.at("message").max_length(1024);
        error.at("errorCode").between(0, i32::MAX.into());
    }
}
