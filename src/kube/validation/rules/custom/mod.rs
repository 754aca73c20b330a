//! Validation of custom objects. Its submodules also validate their definitions.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use super::field::{Field, check};
use super::metadata::annotations;
use super::path_segment;
use kube_api::object::{flag, strings};
use kube_api::schema::dynamic_type;
use kube_api::schema::structural::{self, EMBEDDED, LIST_TYPE};

pub(crate) mod definition;
mod format;
mod schema;
mod value;

/// Checks everything but the metadata. `desired` and `actual` are the paths of the replica counts,
/// and `subresource` is empty for the object itself.
pub(crate) fn object(
    [desired, actual]: [&str; 2],
    schema: &Value,
    object: &Field<'_>,
    subresource: &str,
) {
    if subresource != "status" {
        value::validate(schema, object);
        replicas(object, desired);
    } else if object.at("status").is_set() {
        value::validate(structural::field(schema, "status"), &object.at("status"));
    }
    replicas(object, actual);
    walk(schema, object, embedded);
    // Objects that were stored with duplicates can still be updated.
    if check(object.old_value(), None, &|old| {
        walk(schema, old, duplicates)
    })
    .is_empty()
    {
        walk(schema, object, duplicates);
    }
}

/// Warns of new finalizers without a domain.
pub(crate) fn warnings(object: &Field<'_>) {
    const PATH: &str = "metadata.finalizers";
    let known =
        strings(object.old_value(), PATH).chain(["orphan", "foregroundDeletion", "kubernetes"]);
    let added = &BTreeSet::from_iter(strings(object.value, PATH)) - &known.collect();
    for name in added.into_iter().filter(|name| !name.contains('/')) {
        let path = if name.contains('.') {
            " including a path (/)"
        } else {
            ""
        };
        object.at(PATH).warn(&format!(
            "\"{name}\": prefer a domain-qualified finalizer name{path} to avoid accidental conflicts with other finalizer writers"
        ));
    }
}

/// Checks a count that the `scale` subresource reads. An empty path checks nothing.
fn replicas(object: &Field<'_>, path: &str) {
    if path.is_empty() {
        return;
    }
    let field = object.at(path).with_path(&format!(".{path}"));
    let mismatch = |value: &Value, path: &str, expected: &str| {
        let (shown, found) = (go::fmt::verb_v(value), dynamic_type(value));
        field.invalid_text(
            "0",
            &format!("{path} accessor error: {shown} is of the type {found}, expected {expected}"),
        );
    };
    let (mut value, mut walked) = (object.value, String::new());
    for step in path.split('.') {
        walked = format!("{walked}.{step}");
        if !value.is_object() && !value.is_null() {
            return mismatch(value, &walked, "map[string]interface{}");
        }
        value = &value[step];
    }
    match value.as_i64() {
        None if !value.is_null() => mismatch(value, &walked, "int64"),
        Some(..0) => field.invalid("should be a non-negative integer"),
        Some(0x8000_0000..) => field.invalid("should be less than or equal to 2147483647"),
        _ => {}
    }
}

/// Calls `rules` on every value that has a schema.
fn walk(schema: &Value, field: &Field<'_>, rules: fn(&Value, &Field<'_>)) {
    if !schema.is_object() {
        return;
    }
    rules(schema, field);
    for (index, item) in field.value.as_array().into_iter().flatten().enumerate() {
        walk(
            &schema["items"],
            &field.child(item, &format!("[{index}]")),
            rules,
        );
    }
    for (name, part) in field.value.as_object().into_iter().flatten() {
        let step = match schema["properties"].get(name) {
            Some(_) => format!(".{name}"),
            None => format!("[{name:.1024}]"),
        };
        walk(
            structural::field(schema, name),
            &field.child(part, &step),
            rules,
        );
    }
}

fn embedded(schema: &Value, object: &Field<'_>) {
    if !flag(schema, EMBEDDED) || !object.value.is_object() {
        return;
    }
    for field in [object.at("apiVersion"), object.at("kind")] {
        match field.value.as_str() {
            None if field.is_set() => field.invalid("must be a string"),
            None => field.missing(""),
            Some("") => field.invalid("must not be empty"),
            Some(_) => {}
        }
    }
    object.at("metadata.name").optional(path_segment);
    object.at("metadata.labels").labels();
    annotations(&object.at("metadata.annotations"));
}

fn duplicates(schema: &Value, list: &Field<'_>) {
    let mut counts = HashMap::new();
    for (index, item) in list.value.as_array().into_iter().flatten().enumerate() {
        let Some(key) = structural::item_key(schema, item) else {
            return;
        };
        let field = list.child(item, &format!("[{index}]"));
        if schema[LIST_TYPE] == "map" && !item.is_object() && !item.is_null() {
            return field.invalid("must be an object for an array of list-type map");
        }
        let count = counts.entry(key.clone()).or_insert(0);
        *count += 1;
        if *count == 2 {
            field.with_value(&key).duplicate();
        }
    }
}
