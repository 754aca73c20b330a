//! Discovery documents: a server writes them from its [`Registry`], and a client reads them
//! into its own. They carry names, scope, verbs and subresources, but no schemas or behaviour.

use std::sync::Arc;

use serde_json::{Value, json};

use super::{Registry, Resource, Subresource, join_api_version, split_api_version};
use crate::object::{flag, list, set_nonempty, text};

/// The `Accept` header that asks `/api` and `/apis` for aggregated discovery, if they have it.
pub const ACCEPT: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json";

/// An entry of an `APIGroupList`. The first version is the preferred one.
pub fn group(name: &str, versions: &[&str]) -> Value {
    let entry = |version: &&str| json!({"groupVersion": join_api_version(name, version), "version": version});
    let versions: Vec<Value> = versions.iter().map(entry).collect();
    json!({"name": name, "preferredVersion": versions.first(), "versions": versions})
}

/// The `APIResourceList` of a group and version; `None` if it isn't served.
pub fn resource_list(registry: &Registry, group: &str, version: &str) -> Option<Value> {
    let mut entries = Vec::new();
    for r in registry.in_version(group, version) {
        let entry = json!({"name": r.plural, "singularName": r.singular,
            "namespaced": r.namespaced, "kind": r.kind, "verbs": r.verbs});
        entries.push(with_aliases(r, entry));
        for sub in &r.subresources {
            let [body_group, body_version, kind] = sub.body.unwrap_or([group, version, &r.kind]);
            let mut entry = json!({"name": format!("{}/{}", r.plural, sub.name), "singularName": "",
                "namespaced": r.namespaced, "kind": kind, "verbs": sub.verbs});
            if (body_group, body_version) != (group, version) {
                entry["group"] = json!(body_group);
                entry["version"] = json!(body_version);
            }
            entries.push(entry);
        }
    }
    (!entries.is_empty()).then(|| {
        json!({"kind": "APIResourceList", "apiVersion": "v1",
            "groupVersion": join_api_version(group, version), "resources": entries})
    })
}

/// An item of an `APIGroupDiscoveryList`.
pub fn aggregated_group(registry: &Registry, group: &str, versions: &[&str]) -> Value {
    let entry = |version: &&str| {
        let resources = registry.in_version(group, version).into_iter();
        let resources: Vec<Value> = resources.map(aggregated_resource).collect();
        json!({"version": version, "freshness": "Current", "resources": resources})
    };
    let mut metadata = json!({});
    set_nonempty(&mut metadata, "name", group);
    json!({"metadata": metadata, "versions": versions.iter().map(entry).collect::<Value>()})
}

fn aggregated_resource(r: &Resource) -> Value {
    let response = |body: Option<[&str; 3]>| {
        let [group, version, kind] = body.unwrap_or([&r.group, &r.version, &r.kind]);
        // Built-in kinds leave out their own group and version.
        let implied = r.is_builtin() && group == r.group && version == r.version;
        let [group, version] = if implied { ["", ""] } else { [group, version] };
        json!({"group": group, "version": version, "kind": kind})
    };
    let mut entry = json!({"resource": r.plural, "responseKind": response(None),
        "scope": if r.namespaced { "Namespaced" } else { "Cluster" },
        "singularResource": r.singular, "verbs": r.verbs});
    if !r.subresources.is_empty() {
        let describe = |sub: &Subresource| {
            json!({"subresource": sub.name, "responseKind": response(sub.body),
                "verbs": sub.verbs})
        };
        entry["subresources"] = r.subresources.iter().map(describe).collect();
    }
    with_aliases(r, entry)
}

fn with_aliases(resource: &Resource, mut entry: Value) -> Value {
    set_nonempty(&mut entry, "shortNames", json!(resource.short_names));
    set_nonempty(&mut entry, "categories", json!(resource.categories));
    entry
}

/// Adds the kinds in an `APIGroupDiscoveryList`.
pub fn read_aggregated(registry: &mut Registry, document: &Value) {
    for group in list(document, "items") {
        for version in list(group, "versions") {
            for entry in list(version, "resources") {
                let mut resource = Resource::named(
                    text(group, "metadata.name"),
                    text(version, "version"),
                    text(entry, "responseKind.kind"),
                    text(entry, "resource"),
                    text(entry, "scope") == "Namespaced",
                );
                let names = list(entry, "subresources")
                    .iter()
                    .map(|sub| text(sub, "subresource"));
                resource.subresources = names.map(subresource).collect();
                add(registry, resource, text(entry, "singularResource"), entry);
            }
        }
    }
}

/// Adds the kinds in the `APIResourceList` of `api_version`.
pub fn read_resource_list(registry: &mut Registry, api_version: &str, document: &Value) {
    let (group, version) = split_api_version(api_version);
    let entries = list(document, "resources");
    for entry in entries {
        let (plural, kind) = (text(entry, "name"), text(entry, "kind"));
        if plural.contains('/') {
            continue;
        }
        let mut resource = Resource::named(group, version, kind, plural, flag(entry, "namespaced"));
        let names = entries
            .iter()
            .filter_map(|sub| text(sub, "name").strip_prefix(plural)?.strip_prefix('/'));
        resource.subresources = names.map(subresource).collect();
        add(registry, resource, text(entry, "singularName"), entry);
    }
}

fn subresource(name: &str) -> Subresource {
    Subresource {
        name: name.to_owned().into(),
        verbs: &[],
        body: None,
    }
}

/// Skips the checks of [`Registry::register`]: the server decides what it serves.
fn add(registry: &mut Registry, mut resource: Resource, singular: &str, entry: &Value) {
    let strings = |field: &str| {
        let words = list(entry, field).iter().filter_map(Value::as_str);
        words.map(str::to_owned).collect()
    };
    if !singular.is_empty() {
        resource.singular = singular.to_owned();
    }
    resource.short_names = strings("shortNames");
    resource.categories = strings("categories");
    resource.verbs = strings("verbs");
    registry.resources.push(Arc::new(resource));
}
