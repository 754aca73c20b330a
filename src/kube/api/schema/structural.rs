//! What a structural schema does to an object: pruning and defaulting. Also its published form.

use std::sync::LazyLock;

use serde_json::{Value, json};

use super::{DecodeError, decode_as, object_meta};
use crate::object::{self, entries, flag, set, strings, text};

/// Marks an object that has its own `apiVersion`, `kind` and `metadata`.
pub const EMBEDDED: &str = "x-kubernetes-embedded-resource";
/// Marks a field that takes an integer or a string.
pub const INT_OR_STRING: &str = "x-kubernetes-int-or-string";
/// Names the fields that identify an item in a list of type `map`.
pub const LIST_KEYS: &str = "x-kubernetes-list-map-keys";
/// Says how a list merges: `atomic` (the default), `set` or `map`.
pub const LIST_TYPE: &str = "x-kubernetes-list-type";
/// Says how an object merges: `granular` (the default) or `atomic`.
pub const MAP_TYPE: &str = "x-kubernetes-map-type";
/// Marks an object whose unknown fields are kept instead of pruned.
pub const PRESERVE_UNKNOWN: &str = "x-kubernetes-preserve-unknown-fields";
/// Lists the CEL rules of a field.
pub const RULES: &str = "x-kubernetes-validations";

/// The fields that every API object has, whatever its schema says.
pub const IMPLICIT_FIELDS: [&str; 3] = ["apiVersion", "kind", "metadata"];

/// The schema of an object's field; null if it has none.
pub fn field<'a>(schema: &'a Value, name: &str) -> &'a Value {
    schema["properties"]
        .get(name)
        .unwrap_or(&schema["additionalProperties"])
}

/// What identifies an item of a list of type `set` or `map`; `None` if the list is atomic.
pub fn item_key(list: &Value, item: &Value) -> Option<Value> {
    let part = |name| {
        let default = field(&list["items"], name).get("default");
        Some((name, item.get(name).or(default)?.clone()))
    };
    match text(list, LIST_TYPE) {
        "set" => Some(item.clone()),
        "map" => Some(strings(list, LIST_KEYS).filter_map(part).collect()),
        _ => None,
    }
}

/// Prunes a request's body and checks its metadata. Returns the paths of the unknown fields.
pub(crate) fn decode(schema: &Value, object: &mut Value) -> Result<Vec<String>, DecodeError> {
    let mut pruner = Pruner::default();
    pruner.metadata(object, "");
    pruner.value(schema, object, "", false);
    pruner.error.map_or(Ok(pruner.unknown), Err)
}

/// Removes unknown fields from an API object, and nulls that aren't allowed.
pub(crate) fn prune(schema: &Value, object: &mut Value) {
    Pruner::default().value(schema, object, "", false);
}

/// Whether a part of an object has fields that `schema` would prune.
pub fn has_unknown_fields(schema: &Value, value: &Value) -> bool {
    let mut pruner = Pruner::default();
    pruner.value(schema, &mut value.clone(), ".", false);
    !pruner.unknown.is_empty()
}

/// Its paths start with a dot, and are empty at the root.
#[derive(Default)]
struct Pruner {
    unknown: Vec<String>,
    error: Option<DecodeError>,
}

impl Pruner {
    fn report(&mut self, path: &str) {
        self.unknown
            .push(path.strip_prefix('.').unwrap_or(path).to_owned());
    }

    fn metadata(&mut self, object: &mut Value, path: &str) {
        let Some(metadata) = object.get_mut("metadata").filter(|value| !value.is_null()) else {
            return;
        };
        match decode_as(object_meta(), metadata) {
            Ok(unknown) => unknown
                .iter()
                .for_each(|name| self.report(&format!("{path}.metadata.{name}"))),
            Err(error) => self.error = Some(error),
        }
    }

    /// `preserve` is inherited by the items of a list, but not by fields.
    fn value(&mut self, schema: &Value, value: &mut Value, path: &str, preserve: bool) {
        let (preserve, embedded) = (
            preserve || flag(schema, PRESERVE_UNKNOWN),
            flag(schema, EMBEDDED),
        );
        if embedded {
            self.metadata(value, path);
        }
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.value(
                        &schema["items"],
                        item,
                        &format!("{path}[{index}]"),
                        preserve,
                    );
                }
            }
            Value::Object(fields) => fields.retain(|name, part| {
                let implied =
                    (embedded || path.is_empty()) && IMPLICIT_FIELDS.contains(&name.as_str());
                // Paths are copied for each value below, so a huge key must not get into them.
                let (schema, path) = (field(schema, name), format!("{path:.1024}.{name:.1024}"));
                if implied || schema.is_null() && preserve {
                    return true;
                }
                if schema.is_null() {
                    self.report(&path);
                    return false;
                }
                self.value(schema, part, &path, false);
                !part.is_null() || flag(schema, "nullable") || schema.get("default").is_some()
            }),
            _ => {}
        }
    }
}

/// Fills in missing fields, and replaces nulls that aren't allowed.
pub(crate) fn apply_defaults(schema: &Value, value: &mut Value) {
    if !schema.is_object() {
        return;
    }
    if value.is_null() && !flag(schema, "nullable") {
        *value = schema["default"].clone();
    }
    match value {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| apply_defaults(&schema["items"], item)),
        Value::Object(fields) => {
            for (name, property) in entries(schema, "properties") {
                if let Some(default) = property.get("default") {
                    fields.entry(name).or_insert_with(|| default.clone());
                }
            }
            for (name, part) in fields {
                apply_defaults(field(schema, name), part);
            }
        }
        _ => {}
    }
}

/// Calls `change` on a schema, and then on those of its fields and items.
pub(crate) fn rewrite(schema: &mut Value, change: &dyn Fn(&mut Value)) {
    if !schema.is_object() {
        return;
    }
    change(schema);
    for (keyword, value) in schema.as_object_mut().into_iter().flatten() {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(fields)) => {
                fields.values_mut().for_each(|field| rewrite(field, change))
            }
            ("items" | "additionalProperties", value) => rewrite(value, change),
            _ => {}
        }
    }
}

/// Spells out what a kind's schema implies. `metadata` refers to the schema of `ObjectMeta`.
pub(crate) fn add_implicit_fields(schema: &mut Value, metadata: &Value) {
    /// A built-in kind, which has the usual descriptions of these fields.
    static MODEL: LazyLock<Value> =
        LazyLock::new(|| super::source::definition("io.k8s.api.core.v1.ConfigMap"));
    let add_implied = |schema: &mut Value| {
        for name in IMPLICIT_FIELDS {
            let mut property = match name {
                "metadata" => metadata.clone(),
                _ => json!({"type": "string"}),
            };
            property["description"] = MODEL["properties"][name]["description"].clone();
            set(schema, &format!("properties.{name}"), property);
        }
    };
    add_implied(schema);
    rewrite(schema, &|schema| {
        if flag(schema, INT_OR_STRING) {
            object::set_default(schema, "anyOf", int_or_string());
        }
        if flag(schema, EMBEDDED) {
            add_implied(schema);
            let identity = ["kind", "apiVersion"];
            let others = strings(schema, "required").filter(|name| !identity.contains(name));
            schema["required"] = others.chain(identity).collect();
        }
    });
}

/// The only `anyOf` that may name types.
pub fn int_or_string() -> Value {
    json!([{"type": "integer"}, {"type": "string"}])
}

/// Removes from one level of a schema what OpenAPI v2 can't express.
pub(crate) fn downgrade_to_v2(schema: &mut Value) {
    let mut dropped = vec!["allOf", "anyOf", "oneOf", "not", "default", "nullable"];
    if flag(schema, "nullable") || flag(schema, PRESERVE_UNKNOWN) {
        dropped.extend(["type", "items", "properties", "required"]);
    }
    let required =
        strings(schema, "required").filter(|name| !flag(field(schema, name), "nullable"));
    schema["required"] = required.collect();
    dropped.extend(
        object::list(schema, "required")
            .is_empty()
            .then_some("required"),
    );
    for keyword in dropped {
        object::remove(schema, keyword);
    }
}
