//! What APIServices mean for discovery: the order of groups, and the kinds of extension servers.
//!
//! Source: `kube-aggregator/pkg/apiserver` and `pkg/controlplane/apiserver/aggregator.go` of 1.37.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use kube_api::object::{at, flag, int, list, set_nonempty, text};
use kube_api::resources::custom::version_order;
use kube_api::resources::{API_SERVICES, Registry};
use serde_json::{Value, json};

/// The label of the APIServices that the server creates itself.
pub(crate) const AUTOMANAGED: &str = "kube-aggregator.kubernetes.io/automanaged";

/// The priority of a group, and that of a version within it. Higher ones come first.
type Priority = (i64, i64);

const CUSTOM_PRIORITY: Priority = (1000, 100);

fn builtin_priority(group: &str, version: &str) -> Priority {
    let of_group = match group.split('.').next().unwrap_or_default() {
        "" => return (18_000, 1),
        "flowcontrol" => return (16_100, 21),
        "resource" => return (16_200, 21),
        "autoscaling" if version == "v2" => return (17_500, 30),
        "apiregistration" => 18_000,
        "apps" => 17_800,
        "events" => 17_750,
        "authentication" => 17_700,
        "authorization" => 17_600,
        "autoscaling" => 17_500,
        "batch" => 17_400,
        "certificates" => 17_300,
        "networking" => 17_200,
        "policy" => 17_100,
        "rbac" => 17_000,
        "storage" => 16_800,
        "admissionregistration" | "apiextensions" => 16_700,
        "scheduling" => 16_600,
        "coordination" => 16_500,
        "node" => 16_300,
        "discovery" => 16_200,
        _ => 15_800,
    };
    (of_group, 15)
}

fn local(group: &str, version: &str, priority: Priority, managed: &str) -> Value {
    json!({"metadata": {"name": format!("{version}.{group}"), "labels": {AUTOMANAGED: managed}},
        "spec": {"group": group, "version": version,
            "groupPriorityMinimum": priority.0, "versionPriority": priority.1}})
}

/// The APIServices of the built-in groups. Their own group has none.
pub(crate) fn builtin() -> Vec<Value> {
    let mut all = Vec::new();
    for (group, versions) in Registry::builtin().groups() {
        for version in versions.into_iter().filter(|_| group != API_SERVICES.group) {
            let priority = builtin_priority(group, version);
            all.push(local(group, version, priority, "onstart"));
        }
    }
    all
}

/// The APIServices of CustomResourceDefinitions, by name.
pub(crate) fn custom(definitions: &[Arc<Value>]) -> BTreeMap<String, Value> {
    let mut all = BTreeMap::new();
    for definition in definitions {
        let group = text(definition, "spec.group");
        let versions = list(definition, "spec.versions").iter();
        for version in versions.filter(|version| flag(version, "served")) {
            let version = text(version, "name");
            let service = local(group, version, CUSTOM_PRIORITY, "true");
            all.insert(format!("{version}.{group}"), service);
        }
    }
    all
}

/// Whether an extension server answers for an APIService. The core group and the APIServices
/// themselves can't be handed over.
pub(crate) fn is_remote(service: &Value) -> bool {
    let group = text(service, "spec.group");
    !at(service, "spec.service").is_null() && !group.is_empty() && group != API_SERVICES.group
}

/// The named groups of `registry` and of the `remote` APIServices with their versions, all in the
/// order of their priorities.
pub(crate) fn groups<'a>(
    registry: &'a Registry,
    remote: &'a [Arc<Value>],
) -> Vec<(&'a str, Vec<&'a str>)> {
    let builtin = Registry::builtin().groups();
    let mut found: BTreeMap<&str, BTreeMap<&str, Priority>> = BTreeMap::new();
    for (group, versions) in registry.groups() {
        for version in versions.into_iter().filter(|_| !group.is_empty()) {
            let mut known = builtin.iter();
            let priority = match known.any(|own| own.0 == group && own.1.contains(&version)) {
                true => builtin_priority(group, version),
                false => CUSTOM_PRIORITY,
            };
            found.entry(group).or_default().insert(version, priority);
        }
    }
    for spec in remote.iter().map(|service| &service["spec"]) {
        let number = |field| int(spec, field).unwrap_or(0);
        let priority = (number("groupPriorityMinimum"), number("versionPriority"));
        let versions = found.entry(text(spec, "group")).or_default();
        versions.insert(text(spec, "version"), priority);
    }
    let mut found = Vec::from_iter(found);
    found.sort_by_key(|(_, versions)| Reverse(versions.values().map(|own| own.0).max()));
    let mut groups = Vec::new();
    for (group, versions) in found {
        let mut names = Vec::from_iter(versions.keys().copied());
        names.sort_by_key(|&name| (Reverse(versions[name].1), version_order(name)));
        groups.push((group, names));
    }
    groups
}

/// A version of aggregated discovery, made from an extension server's `APIResourceList`. Without
/// one, it is stale.
pub(crate) fn aggregated_version(group: &str, version: &str, document: Option<&Value>) -> Value {
    let Some(document) = document else {
        return json!({"version": version, "freshness": "Stale"});
    };
    let response_kind = |entry: &Value| {
        json!({"group": entry["group"].as_str().unwrap_or(group), "kind": text(entry, "kind"),
            "version": entry["version"].as_str().unwrap_or(version)})
    };
    let mut resources: BTreeMap<&str, Value> = BTreeMap::new();
    for entry in list(document, "resources") {
        let name = text(entry, "name");
        let (plural, subresource) = name.split_once('/').unwrap_or((name, ""));
        // A subresource needn't have a parent.
        let resource = resources.entry(plural).or_insert_with(|| {
            json!({"resource": plural, "singularResource": "", "verbs": [],
                "responseKind": {"group": "", "version": "", "kind": ""},
                "scope": if flag(entry, "namespaced") { "Namespaced" } else { "Cluster" }})
        });
        if subresource.is_empty() {
            resource["responseKind"] = response_kind(entry);
            resource["singularResource"] = text(entry, "singularName").into();
            for field in ["verbs", "shortNames", "categories"] {
                set_nonempty(resource, field, list(entry, field));
            }
            continue;
        }
        let described = json!({"subresource": subresource, "responseKind": response_kind(entry),
            "verbs": list(entry, "verbs")});
        match &mut resource["subresources"] {
            Value::Array(all) => all.push(described),
            none => *none = json!([described]),
        }
    }
    let resources = Value::from_iter(resources.into_values());
    json!({"version": version, "freshness": "Current", "resources": resources})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_groups_keep_their_order() {
        let registry = Registry::builtin();
        assert_eq!(groups(registry, &[]), registry.groups()[1..]);
    }

    #[test]
    fn groups_and_versions_follow_their_priorities() {
        let remote = [
            ("b.io", "v1", (100, 10)),
            ("a.io", "v1beta1", (100, 10)),
            ("a.io", "v1", (100, 10)),
            ("a.io", "v1alpha1", (100, 20)),
            ("z.io", "v1", (20_000, 10)),
        ]
        .map(|(group, version, priority)| Arc::new(local(group, version, priority, "")));
        let all = groups(Registry::builtin(), &remote);
        assert_eq!(all[0].0, "z.io");
        assert_eq!(
            all[all.len() - 2..],
            [
                ("a.io", vec!["v1alpha1", "v1", "v1beta1"]),
                ("b.io", vec!["v1"])
            ]
        );
    }

    #[test]
    fn a_resource_list_becomes_aggregated_discovery() {
        let document = json!({"resources": [
            {"name": "cats/scale", "group": "autoscaling", "version": "v2", "kind": "Scale",
                "namespaced": true, "verbs": ["get"]},
            {"name": "cats", "singularName": "cat", "kind": "Cat", "namespaced": true,
                "verbs": ["list"], "shortNames": ["c"]}]});
        assert_eq!(
            aggregated_version("a.io", "v1", Some(&document))["resources"],
            json!([{"resource": "cats", "singularResource": "cat", "scope": "Namespaced",
                "verbs": ["list"], "shortNames": ["c"],
                "responseKind": {"group": "a.io", "version": "v1", "kind": "Cat"},
                "subresources": [{"subresource": "scale", "verbs": ["get"],
                    "responseKind": {"group": "autoscaling", "version": "v2", "kind": "Scale"}}]}])
        );
        assert_eq!(aggregated_version("a.io", "v1", None)["freshness"], "Stale");
    }
}
