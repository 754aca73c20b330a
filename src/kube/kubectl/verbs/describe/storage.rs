//! PersistentVolumes, their claims, and the classes of both.

use super::claim::{class_of, size};
use super::page::{Page, all_pairs, amount, capitalized_bool, count, date, joined, value_or};
use super::{list_matching, pod, volume};
use crate::cx::Cx;
use crate::error::Outcome;
use kube_api::object::{annotation, is_deleting, list, text, uid};
use kube_api::resources;
use kube_api::volumes::access_modes;
use serde_json::Value;

pub(super) fn volume(page: &mut Page, object: &Value) {
    let spec = &object["spec"];
    page.field("Name", kube_api::object::name(object));
    page.meta(object);
    page.field(
        "Finalizers",
        value_or(&object["metadata"]["finalizers"], "[]"),
    );
    page.field("StorageClass", class_of(object));
    page.field("Status", status(object));
    let claim = &spec["claimRef"];
    page.field(
        "Claim",
        if claim.is_object() {
            format!("{}/{}", text(claim, "namespace"), text(claim, "name"))
        } else {
            String::new()
        },
    );
    page.field(
        "Reclaim Policy",
        text(spec, "persistentVolumeReclaimPolicy"),
    );
    page.field("Access Modes", access_modes(list(spec, "accessModes")));
    page.optional_field("VolumeMode", &spec["volumeMode"]);
    page.field("Capacity", amount(&spec["capacity"]["storage"]));
    node_affinity(page, &spec["nodeAffinity"]["required"]);
    page.field("Message", text(object, "status.message"));
    page.line("Source:");
    volume::persistent(page, spec);
}

fn node_affinity(page: &mut Page, required: &Value) {
    if !required.is_object() {
        page.field("Node Affinity", "<none>");
        return;
    }
    page.field("Node Affinity", "");
    let terms = list(required, "nodeSelectorTerms");
    page.field(
        "  Required Terms",
        if terms.is_empty() { "<none>" } else { "" },
    );
    for (at, term) in terms.iter().enumerate() {
        let rules = list(term, "matchExpressions").iter().map(|rule| {
            let operator = text(rule, "operator").to_lowercase();
            requirement(text(rule, "key"), &operator, list(rule, "values"))
        });
        page.rows(&format!("    Term {at}"), &rules.collect::<Vec<_>>());
    }
}

/// `topology.kubernetes.io/zone in [a, b]`
fn requirement(key: &str, operator: &str, values: &[Value]) -> String {
    if values.is_empty() {
        format!("{key} {operator}")
    } else {
        format!("{key} {operator} [{}]", joined(values, ", "))
    }
}

pub(super) async fn claim(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let name = kube_api::object::name(object);
    page.name(object);
    page.field("StorageClass", class_of(object));
    page.field("Status", status(object));
    page.field("Volume", text(object, "spec.volumeName"));
    page.meta(object);
    page.field(
        "Finalizers",
        value_or(&object["metadata"]["finalizers"], "[]"),
    );
    size(page, "", object);
    let path = resources::PODS.path(kube_api::object::namespace(object), "");
    let mut users = list_matching(cx, &path, "", "").await?;
    let owners = list(object, "metadata.ownerReferences");
    users.retain(|pod| {
        let claims = list(pod, "spec.volumes").iter();
        let mut claims = claims.map(|v| text(v, "persistentVolumeClaim.claimName"));
        let owns = |owner: &Value| text(owner, "kind") == "Pod" && text(owner, "uid") == uid(pod);
        claims.any(|claim| claim == name) || owners.iter().any(owns)
    });
    let users: Vec<String> = users
        .iter()
        .map(|p| kube_api::object::name(p).to_owned())
        .collect();
    page.rows("Used By", &users);
    let conditions = list(object, "status.conditions");
    if !conditions.is_empty() {
        page.line("Conditions:");
        page.line("  Type\tStatus\tLastProbeTime\tLastTransitionTime\tReason\tMessage");
        page.line("  ----\t------\t-----------------\t------------------\t------\t-------");
    }
    for condition in conditions {
        page.line(format_args!(
            "  {} \t{} \t{} \t{} \t{} \t{}",
            text(condition, "type"),
            text(condition, "status"),
            date(text(condition, "lastProbeTime")),
            date(text(condition, "lastTransitionTime")),
            text(condition, "reason"),
            text(condition, "message")
        ));
    }
    Ok(())
}

fn status(object: &Value) -> String {
    if is_deleting(object) {
        pod::terminating(text(object, "metadata.deletionTimestamp"))
    } else {
        text(object, "status.phase").to_owned()
    }
}

pub(super) fn class(page: &mut Page, object: &Value) {
    let default = ["storageclass", "storageclass.beta"]
        .map(|prefix| annotation(object, &format!("{prefix}.kubernetes.io/is-default-class")));
    page.field("Name", kube_api::object::name(object));
    page.field(
        "IsDefaultClass",
        if default.contains(&"true") {
            "Yes"
        } else {
            "No"
        },
    );
    page.field("Annotations", all_pairs(&object["metadata"]["annotations"]));
    page.field("Provisioner", text(object, "provisioner"));
    page.field("Parameters", all_pairs(&object["parameters"]));
    let expands = object["allowVolumeExpansion"].as_bool();
    page.field(
        "AllowVolumeExpansion",
        expands.map_or("<unset>", capitalized_bool),
    );
    let options = list(object, "mountOptions");
    if options.is_empty() {
        page.field("MountOptions", "<none>");
    } else {
        page.line("MountOptions:");
    }
    for option in options.iter().filter_map(Value::as_str) {
        page.line(format_args!("  {option}"));
    }
    page.optional_field("ReclaimPolicy", &object["reclaimPolicy"]);
    page.optional_field("VolumeBindingMode", &object["volumeBindingMode"]);
    let topologies = list(object, "allowedTopologies");
    if !topologies.is_empty() {
        page.field("AllowedTopologies", "");
    }
    for (at, term) in topologies.iter().enumerate() {
        let rules = list(term, "matchLabelExpressions").iter();
        let rules = rules.map(|rule| requirement(text(rule, "key"), "in", list(rule, "values")));
        page.rows(&format!("  Term {at}"), &rules.collect::<Vec<_>>());
    }
}

pub(super) fn attributes_class(page: &mut Page, object: &Value) {
    page.field("Name", kube_api::object::name(object));
    page.field("Annotations", all_pairs(&object["metadata"]["annotations"]));
    page.field("DriverName", text(object, "driverName"));
    page.field("Parameters", all_pairs(&object["parameters"]));
}

pub(super) fn csi_node(page: &mut Page, object: &Value) {
    page.field("Name", kube_api::object::name(object));
    page.meta(object);
    page.created(object);
    page.line("Spec:");
    if object["spec"]["drivers"].is_array() {
        page.line("  Drivers:");
    }
    for driver in list(object, "spec.drivers") {
        page.line(format_args!("    {}:", text(driver, "name")));
        page.field("      Node ID", text(driver, "nodeID"));
        if driver["allocatable"]["count"].is_number() {
            page.line("      Allocatables:");
            page.field("        Count", count(driver, "allocatable.count"));
        }
        page.optional_field("      Topology Keys", &driver["topologyKeys"]);
    }
}
