//! CustomResourceDefinitions and the kinds that they define.
//!
//! A custom object has no Go type, so its OpenAPI schema is interpreted directly. Source:
//! `k8s.io/apiextensions-apiserver` (0.37).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};

use super::{Resource, Subresource};
use crate::object::{self, at, flag, list, strings, text};
use crate::schema::structural;
use crate::table::Column;

pub mod definition;

/// What a custom kind has in addition to a built-in one.
pub struct Custom {
    /// The schemas of all versions, served or not, by `apiVersion`.
    schemas: Arc<BTreeMap<String, Arc<Value>>>,
    /// The `apiVersion` in which objects are written to etcd.
    pub storage_version: String,
    /// Changes whenever the definition's spec does.
    pub revision: String,
    /// The kind of its lists.
    pub list_kind: String,
    /// The settings of the `scale` subresource; null if there is none.
    scale: Value,
    /// The warning for every request, if the version is deprecated.
    pub deprecation: Option<String>,
    /// `spec.conversion.webhook`, if versions are converted by a webhook.
    pub conversion_webhook: Option<Value>,
}

impl Custom {
    /// The dotted path in a setting such as `specReplicasPath`; empty if it isn't set.
    pub fn scale_path(&self, setting: &str) -> &str {
        text(&self.scale, setting).trim_start_matches('.')
    }

    /// Where the desired and the actual number of replicas are; empty without the subresource.
    pub fn replica_paths(&self) -> [&str; 2] {
        ["specReplicasPath", "statusReplicasPath"].map(|setting| self.scale_path(setting))
    }

    /// Applies the current defaults of the version that `object` was stored in.
    pub fn load(&self, object: &mut Value) {
        if let Some(schema) = self.schemas.get(text(object, "apiVersion")) {
            structural::prune(schema, object);
            structural::apply_defaults(schema, object);
        }
    }

    /// The conversion strategy `None`: it only drops the fields that the other version lacks.
    pub fn convert(&self, object: &mut Value, api_version: &str) {
        if text(object, "apiVersion") != api_version {
            object::set(object, "apiVersion", api_version.into());
            if let Some(schema) = self.schemas.get(api_version) {
                structural::prune(schema, object);
            }
        }
    }
}

/// The versions that a definition serves, the preferred one first; none until it is established.
pub fn served_versions(definition: &Value) -> Vec<Resource> {
    if !object::is_condition_true(definition, "Established") {
        return Vec::new();
    }
    let group = text(definition, "spec.group");
    let api_version = |version: &Value| format!("{group}/{}", text(version, "name"));
    let all = list(definition, "spec.versions");
    let schema = |version| Arc::new(at(version, "schema.openAPIV3Schema").clone());
    let schemas = Arc::new(BTreeMap::from_iter(
        all.iter().map(|v| (api_version(v), schema(v))),
    ));
    let storage = all.iter().find(|version| flag(version, "storage"));
    let mut served: Vec<&Value> = all
        .iter()
        .filter(|version| flag(version, "served"))
        .collect();
    served.sort_by_key(|version| version_order(text(version, "name")));

    let names = at(definition, "status.acceptedNames");
    let (kind, plural) = (text(names, "kind"), text(names, "plural"));
    let (mut resources, mut advice) = (Vec::new(), String::new());
    for version in served {
        let own = api_version(version);
        let deprecation =
            flag(version, "deprecated").then(|| match text(version, "deprecationWarning") {
                "" => format!("{own} {kind} is deprecated{advice}"),
                warning => warning.to_owned(),
            });
        if deprecation.is_none() && advice.is_empty() {
            advice = format!("; use {own} {kind}");
        }
        let mut resource = Resource::custom(&own, kind, plural, Arc::clone(&schemas[&own]));
        resource.namespaced = text(definition, "spec.scope") == "Namespaced";
        resource.singular = text(names, "singular").to_owned();
        resource.short_names = strings(names, "shortNames").map(str::to_owned).collect();
        resource.categories = strings(names, "categories").map(str::to_owned).collect();
        resource.custom = Some(Custom {
            schemas: Arc::clone(&schemas),
            storage_version: api_version(storage.unwrap_or(version)),
            revision: format!(
                "{}/{}",
                object::uid(definition),
                at(definition, "metadata.generation")
            ),
            list_kind: text(names, "listKind").to_owned(),
            scale: at(version, "subresources.scale").clone(),
            deprecation,
            conversion_webhook: definition.pointer("/spec/conversion/webhook").cloned(),
        });
        resources.push(with_features(resource, version));
    }
    resources
}

fn with_features(mut resource: Resource, version: &Value) -> Resource {
    for subresource in [Subresource::STATUS, Subresource::SCALE] {
        if version["subresources"][&*subresource.name].is_object() {
            resource.subresources.push(subresource);
        }
    }
    for field in list(version, "selectableFields") {
        let path = text(field, "jsonPath").trim_start_matches('.');
        resource.selectable_fields.push(path.to_owned());
    }
    let age = [json!({"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"})];
    let columns = match list(version, "additionalPrinterColumns") {
        [] => &age,
        columns => columns,
    };
    resource.columns(&Vec::from_iter(columns.iter().map_while(Column::custom)))
}

/// A sort key: stable versions come before betas and alphas, the newest first, then all others.
pub fn version_order(version: &str) -> (Reverse<Option<[u64; 3]>>, &str) {
    let rank = |(stability, word)| {
        let rest = version.strip_prefix('v')?;
        let (major, minor) = match word {
            "" => (rest, "0"),
            _ => rest.split_once(word)?,
        };
        Some([stability, major.parse().ok()?, minor.parse().ok()?])
    };
    (
        Reverse((0..).zip(["alpha", "beta", ""]).find_map(rank)),
        version,
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn versions_sort_by_stability_and_then_by_number() {
        let expected = "v10 v2 v1 v11beta2 v3beta10 v3beta2 v12alpha1 foo1 foo10 vbeta";
        let mut versions: Vec<&str> = expected.rsplit(' ').collect();
        versions.sort_by_key(|version| super::version_order(version));
        assert_eq!(versions.join(" "), expected);
    }
}
