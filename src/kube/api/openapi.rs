//! OpenAPI documents, generated on demand: v3 per group and version, and the v2 definitions.
//!
//! They hold what kubectl reads: the schemas with merge keys, and for each object
//! path the PATCH operation with its media types and `fieldValidation` parameter.

use serde_json::{Map, Value, json};

use crate::resources::{Registry, Resource};
use crate::schema;
use crate::schema::structural::{self, INT_OR_STRING};

const PATCH_TYPES: [&str; 4] = [
    "application/apply-patch+yaml",
    "application/json-patch+json",
    "application/merge-patch+json",
    "application/strategic-merge-patch+json",
];

/// Definitions of the resources' kinds with references below `base`
/// (`#/components/schemas/` or `#/definitions/`).
pub fn definitions(resources: &[&Resource], base: &str) -> Map<String, Value> {
    let mut definitions = Map::new();
    let (mut roots, mut custom) = (Map::new(), Map::new());
    for resource in resources {
        if let Some(schema) = &resource.schema {
            let mut definition = schema.publish(&mut definitions);
            definition["x-kubernetes-group-version-kind"] = json!([kind_of(resource)]);
            if resource.is_builtin() {
                roots.insert(schema.name().to_owned(), definition);
            } else {
                rewrite_custom_refs(resource, &mut definition, base);
                custom.insert(schema.name().to_owned(), definition);
            }
        }
    }
    definitions.append(&mut roots);
    for (name, definition) in &mut definitions {
        rewrite_refs(definition, base);
        merge_rules(name, definition);
    }
    custom.append(&mut definitions);
    custom
}

fn rewrite_custom_refs(resource: &Resource, definition: &mut Value, base: &str) {
    if base == "#/definitions/" && crate::object::flag(definition, structural::PRESERVE_UNKNOWN) {
        // With any properties, kubectl would refuse all others.
        *definition =
            json!({"type": "object", "x-kubernetes-group-version-kind": [kind_of(resource)]});
    }
    structural::rewrite(definition, &|schema| {
        if schema.get("$ref").is_some() {
            rewrite_refs(schema, base);
        } else if base == "#/definitions/" {
            structural::downgrade_to_v2(schema);
        }
    });
    if !resource.selectable_fields.is_empty() {
        let fields = resource
            .selectable_fields
            .iter()
            .map(|path| json!({"fieldPath": path}));
        definition["x-kubernetes-selectable-fields"] = fields.collect();
    }
}

/// Only built-in kinds take strategic merge patches.
fn patch_types(resource: &Resource) -> &[&str] {
    let [others @ .., _strategic] = &PATCH_TYPES;
    if resource.is_builtin() {
        &PATCH_TYPES
    } else {
        others
    }
}

fn kind_of(resource: &Resource) -> Value {
    json!({"group": resource.group, "version": resource.version, "kind": resource.kind})
}

/// Rewrites `$ref`s to point under `base`. In v3, a `$ref` with sibling keywords is wrapped in
/// `allOf`; v2 doesn't need that.
fn rewrite_refs(value: &mut Value, base: &str) {
    match value {
        Value::Object(map) => {
            if let Some(name) = map
                .get("$ref")
                .and_then(Value::as_str)
                .and_then(|r| r.rsplit('/').next())
                .map(str::to_string)
            {
                let target = format!("{base}{name}");
                if base.starts_with("#/components") && map.len() > 1 {
                    map.remove("$ref");
                    map.insert("allOf".to_string(), json!([{"$ref": target}]));
                } else {
                    map.insert("$ref".to_string(), json!(target));
                }
            }
            // In `JSONSchemaProps`, this is also the name of a property.
            if map.get(INT_OR_STRING).is_some_and(Value::is_boolean) {
                map.remove(INT_OR_STRING);
                map.insert("type".to_string(), json!("string"));
                map.insert("format".to_string(), json!("int-or-string"));
            }
            for (_, inner) in map.iter_mut() {
                rewrite_refs(inner, base);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite_refs(item, base)),
        _ => {}
    }
}

fn merge_rules(name: &str, definition: &mut Value) {
    let Some(properties) = definition
        .get_mut("properties")
        .and_then(Value::as_object_mut)
    else {
        return;
    };
    for (field, property) in properties {
        if schema::retains_keys(name, field) {
            property["x-kubernetes-patch-strategy"] = json!("retainKeys");
        }
        let Some(rule) = schema::list_rule(name, field) else {
            continue;
        };
        property["x-kubernetes-patch-strategy"] = json!(if rule.retain_keys {
            "merge,retainKeys"
        } else {
            "merge"
        });
        if !rule.merge_key.is_empty() {
            property["x-kubernetes-patch-merge-key"] = json!(rule.merge_key);
        }
        property["x-kubernetes-list-type"] = json!(match schema::apply_keys(name, field) {
            None => "atomic",
            Some([]) => "set",
            Some(keys) => {
                property["x-kubernetes-list-map-keys"] = json!(keys);
                "map"
            }
        });
    }
}

fn parameter(name: &str, kind: &str) -> Value {
    json!({"name": name, "in": "query", "schema": {"type": kind, "uniqueItems": true}})
}

/// The paths of a resource for the v3 document.
fn paths_v3(resource: &Resource, definition: &str, paths: &mut Map<String, Value>) {
    let reference = json!({"$ref": format!("#/components/schemas/{definition}")});
    let content = json!({"application/json": {"schema": reference}});
    let responses = json!({"200": {"description": "OK", "content": content}, "401": {"description": "Unauthorized"}});
    let kind = kind_of(resource);
    let writes = || {
        vec![
            parameter("dryRun", "string"),
            parameter("fieldManager", "string"),
            parameter("fieldValidation", "string"),
        ]
    };
    let collection = resource.path(
        if resource.namespaced {
            "{namespace}"
        } else {
            ""
        },
        "",
    );
    let operation = |action: &str, body: bool, media: &[&str], parameters: Vec<Value>| {
        let mut operation = json!({"parameters": parameters, "responses": responses,
            "x-kubernetes-action": action, "x-kubernetes-group-version-kind": kind});
        if body {
            let schema = if action == "patch" {
                json!({"$ref": "#/components/schemas/io.k8s.apimachinery.pkg.apis.meta.v1.Patch"})
            } else {
                reference.clone()
            };
            let content: Map<String, Value> = media
                .iter()
                .map(|media| ((*media).to_string(), json!({"schema": schema})))
                .collect();
            operation["requestBody"] = json!({"content": content, "required": true});
        }
        operation
    };
    let mut item = json!({});
    let mut list = json!({});
    for verb in &resource.verbs {
        match verb.as_str() {
            "get" => item["get"] = operation("get", false, &[], Vec::new()),
            "update" => item["put"] = operation("put", true, &["*/*"], writes()),
            "delete" => {
                item["delete"] =
                    operation("delete", false, &[], vec![parameter("dryRun", "string")])
            }
            "patch" => {
                let mut parameters = writes();
                parameters.push(parameter("force", "boolean"));
                item["patch"] = operation("patch", true, patch_types(resource), parameters);
            }
            "list" => list["get"] = operation("list", false, &[], Vec::new()),
            "create" => list["post"] = operation("post", true, &["*/*"], writes()),
            _ => {}
        }
    }
    if list.as_object().is_some_and(|m| !m.is_empty()) {
        paths.insert(collection.clone(), list);
    }
    if item.as_object().is_some_and(|m| !m.is_empty()) {
        paths.insert(format!("{collection}/{{name}}"), item);
    }
}

/// The v3 document of a group and version; `None` if nothing is served there.
pub fn v3(registry: &Registry, group: &str, version: &str) -> Option<Value> {
    let resources = registry.in_version(group, version);
    if resources.is_empty() {
        return None;
    }
    let mut schemas = definitions(&resources, "#/components/schemas/");
    schemas.insert(
        "io.k8s.apimachinery.pkg.apis.meta.v1.Patch".to_string(),
        json!({"description": "Patch is provided to give a concrete name and type to the Kubernetes PATCH request body.", "type": "object"}),
    );
    let mut paths = Map::new();
    for resource in resources {
        if let Some(schema) = &resource.schema {
            paths_v3(resource, schema.name(), &mut paths);
        }
    }
    Some(
        json!({"openapi": "3.0.0", "info": {"title": "Kubernetes", "version": schema_version()},
        "paths": paths, "components": {"schemas": schemas}}),
    )
}

/// The release whose schemas the documents contain, whichever version the server reports.
pub fn schema_version() -> String {
    crate::version::Version::default().release.to_string()
}

/// The available `/openapi/v3/…` paths.
pub fn v3_index(registry: &Registry) -> Vec<(String, &str, &str)> {
    let mut index = Vec::new();
    for (group, versions) in registry.groups() {
        for version in versions {
            let path = match group {
                "" => format!("api/{version}"),
                _ => format!("apis/{group}/{version}"),
            };
            index.push((path, group, version));
        }
    }
    index
}

/// The v2 document.
pub fn v2(registry: &Registry) -> Value {
    let resources: Vec<&Resource> = registry.iter().map(AsRef::as_ref).collect();
    let mut definitions = definitions(&resources, "#/definitions/");
    // These can be more than objects. kubectl validates a List of CRDs against this document.
    for (name, definition) in &mut definitions {
        if (name.ends_with(".v1.JSON") || name.contains(".v1.JSONSchemaPropsOr"))
            && let Some(keywords) = definition.as_object_mut()
        {
            keywords.remove("type");
        }
    }
    let mut paths = Map::new();
    for resource in resources {
        let Some(schema) = &resource.schema else {
            continue;
        };
        let body = json!({"name": "body", "in": "body", "required": true,
            "schema": {"$ref": format!("#/definitions/{}", schema.name())}});
        let query = |name: &str| json!({"name": name, "in": "query", "type": "string", "uniqueItems": true});
        let collection = resource.path(
            if resource.namespaced {
                "{namespace}"
            } else {
                ""
            },
            "",
        );
        if resource.supports("patch") {
            paths.insert(
                format!("{collection}/{{name}}"),
                json!({"patch": {"consumes": patch_types(resource), "parameters": [body, query("dryRun"), query("fieldManager"), query("fieldValidation")],
                    "responses": {"200": {"description": "OK"}}, "x-kubernetes-action": "patch",
                    "x-kubernetes-group-version-kind": kind_of(resource)}}),
            );
        }
    }
    json!({"swagger": "2.0", "info": {"title": "Kubernetes", "version": schema_version()},
        "paths": paths, "definitions": definitions})
}
