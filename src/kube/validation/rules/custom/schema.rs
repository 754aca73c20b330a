//! Checks the schema in a CustomResourceDefinition.

use serde_json::Value;

use super::{format, value};
use crate::rules::field::{Field, check};
use kube_api::object::{entries, flag, map, strings};
use kube_api::schema::structural::{
    self, EMBEDDED, IMPLICIT_FIELDS, INT_OR_STRING, LIST_KEYS, LIST_TYPE, MAP_TYPE,
    PRESERVE_UNKNOWN, RULES,
};

const TYPES: &[&str] = &["array", "boolean", "integer", "number", "object", "string"];
const UNSUPPORTED: [&str; 6] = [
    "id",
    "additionalItems",
    "patternProperties",
    "definitions",
    "dependencies",
    "$ref",
];

pub(super) fn validate(root: &Field<'_>, has_status: bool) {
    if has_status && !matches!(root.text_at("type"), "" | "object") {
        root.at("type").invalid("only \"object\" is allowed as the type at the root of the schema if the status subresource is enabled");
    }
    root.forbid_fields(&["nullable"], "nullable cannot be true at the root");
    let all = descendants(root);
    let is_unsupported = |schema: &Field<'_>| {
        let value = schema.value;
        value["items"].is_array()
            || value[PRESERVE_UNKNOWN] == false
            || UNSUPPORTED
                .iter()
                .any(|keyword| value.get(keyword).is_some())
    };
    if !all.iter().any(is_unsupported) {
        let mut errors = check(root.value, None, &|copy| {
            structural_root(&copy.with_path(&root.path))
        });
        if errors.is_empty() {
            all.iter().for_each(default);
        }
        errors.sort_by_cached_key(ToString::to_string);
        errors.into_iter().for_each(|error| root.add(error));
    }
    for name in IMPLICIT_FIELDS {
        for schema in descendants(&root.at("properties").key(name)) {
            schema.forbid_fields(
                &["default"],
                &format!("must not be set in top-level {name}"),
            );
        }
    }
    all.iter().for_each(keywords);
}

/// A schema and all schemas in it.
pub(super) fn descendants<'a>(root: &Field<'a>) -> Vec<Field<'a>> {
    let (mut all, mut pending) = (Vec::new(), vec![root.clone()]);
    while let Some(schema) = pending.pop() {
        pending.extend(
            child_schemas(&schema)
                .into_iter()
                .chain(alternatives(&schema))
                .rev(),
        );
        all.push(schema);
    }
    all
}

/// The schemas of fields and items.
fn child_schemas<'a>(schema: &Field<'a>) -> Vec<Field<'a>> {
    let single = ["additionalProperties", "items"]
        .into_iter()
        .filter(|name| schema.value[name].is_object());
    // Paths are copied for each schema below, so a huge name must not get into them.
    let fields = entries(schema.value, "properties")
        .map(|(name, field)| schema.child(field, &format!(".properties[{name:.256}]")));
    fields.chain(single.map(|name| schema.at(name))).collect()
}

fn alternatives<'a>(schema: &Field<'a>) -> Vec<Field<'a>> {
    let mut all = ["allOf", "oneOf", "anyOf"]
        .map(|name| schema.items(name))
        .concat();
    all.extend(schema.value.get("not").map(|_| schema.at("not")));
    all
}

/// Requires a keyword to have one particular value.
fn require_value(field: &Field<'_>, expected: &str, condition: &str) {
    let why = format!("must be {expected} {condition}");
    if field.required(&why) && field.text() != expected {
        field.invalid(&why);
    }
}

fn structural_root(root: &Field<'_>) {
    structure(root, "at the root");
    implied_types(root);
    root.forbid_fields(&["additionalProperties"], "must not be used at the root");
    if root.at("type").is_set() {
        require_value(&root.at("type"), "object", "at the root");
    }
    let metadata = root.at("properties").key("metadata");
    let exceeds = |value: &Value, allowed: &[&str]| {
        value
            .as_object()
            .into_iter()
            .flatten()
            .any(|(key, _)| !allowed.contains(&key.as_str()))
    };
    if exceeds(metadata.value, &["type", "default", "properties"])
        || exceeds(&metadata.value["properties"], &["name", "generateName"])
    {
        metadata.forbidden("must not specify anything other than name and generateName, but metadata is implicitly specified");
    }
    alternatives(root)
        .iter()
        .for_each(|alternative| declared(root, alternative));
}

fn implied_types(schema: &Field<'_>) {
    for (name, expected) in IMPLICIT_FIELDS
        .into_iter()
        .zip(["string", "string", "object"])
    {
        let field = schema.at("properties").key(name);
        if field.is_set() && field.text_at("type") != expected {
            field.at("type").invalid(&format!("must be {expected}"));
        }
    }
}

/// Every field and item must have a type, outside of `allOf` and its kin.
fn structure(schema: &Field<'_>, place: &str) {
    let has = |keyword| flag(schema.value, keyword);
    if schema.value["type"] == "array" && schema.value["items"].is_null() {
        schema.at("items").missing("must be specified");
    }
    for keyword in [PRESERVE_UNKNOWN, EMBEDDED] {
        if has(keyword) && has(INT_OR_STRING) {
            schema
                .at(keyword)
                .invalid(&format!("must be false if {INT_OR_STRING} is true"));
        }
    }
    if has(EMBEDDED) {
        require_value(
            &schema.at("type"),
            "object",
            &format!("if {EMBEDDED} is true"),
        );
        schema.forbid_fields(
            &["additionalProperties"],
            &format!("must not be used if {EMBEDDED} is set"),
        );
        implied_types(schema);
        if !has(PRESERVE_UNKNOWN) {
            schema.at("properties").required(&format!(
                "must not be empty if {EMBEDDED} is true without {PRESERVE_UNKNOWN}"
            ));
        }
    } else if !has(INT_OR_STRING) && !has(PRESERVE_UNKNOWN) {
        schema
            .at("type")
            .required(&format!("must not be empty {place}"));
    }
    constraints(schema);
    for part in child_schemas(schema) {
        let is_item = part.path.ends_with(".items");
        structure(
            &part,
            if is_item {
                "for specified array items"
            } else {
                "for specified object fields"
            },
        );
    }
}

fn constraints(schema: &Field<'_>) {
    if let Some(why) = schema.value["pattern"]
        .as_str()
        .and_then(format::pattern_error)
    {
        schema.at("pattern").invalid(&format!(
            "must be a valid regular expression, but isn't: {why}"
        ));
    }
    for alternative in alternatives(schema) {
        let in_any_of = alternative.path[schema.path.len()..].starts_with(".anyOf");
        if !in_any_of || schema.value["anyOf"] != structural::int_or_string() {
            only_constraints(&alternative);
        }
    }
}

fn only_constraints(schema: &Field<'_>) {
    schema.forbid_fields(
        &["type", "title", "description", LIST_KEYS, RULES],
        "must be empty to be structural",
    );
    schema.forbid_fields(
        &["additionalProperties", "default", LIST_TYPE, MAP_TYPE],
        "must be undefined to be structural",
    );
    for keyword in ["nullable", PRESERVE_UNKNOWN, EMBEDDED, INT_OR_STRING] {
        if flag(schema.value, keyword) {
            schema
                .at(keyword)
                .forbidden("must be false to be structural");
        }
    }
    let metadata = schema.at("properties").key("metadata");
    if metadata.is_set() {
        metadata.forbidden("must not be specified in a nested context");
    }
    constraints(schema);
    child_schemas(schema).iter().for_each(only_constraints);
}

/// What an alternative constrains must be declared in the schema proper.
fn declared(schema: &Field<'_>, alternative: &Field<'_>) {
    if !alternative.is_set() {
        return;
    }
    if !schema.is_set() {
        return schema.missing(&format!("because it is defined in {}", alternative.path));
    }
    alternatives(alternative)
        .iter()
        .for_each(|nested| declared(schema, nested));
    declared(&schema.at("items"), &alternative.at("items"));
    for (name, field) in alternative.entries("properties") {
        declared(&schema.at("properties").key(name), &field);
    }
}

fn default(schema: &Field<'_>) {
    if let Some(default) = schema.value.get("default") {
        let field = schema.child(default, ".default");
        if structural::has_unknown_fields(schema.value, default) {
            field.invalid("must not have unknown fields");
        }
        value::validate(schema.value, &field);
    }
}

fn keywords(schema: &Field<'_>) {
    let (value, kind) = (schema.value, schema.at("type"));
    kind.one_of(TYPES);
    for keyword in UNSUPPORTED
        .into_iter()
        .filter(|keyword| value.get(keyword).is_some())
    {
        schema
            .at(keyword)
            .forbidden(&format!("{keyword} is not supported"));
    }
    let both = map(value, "properties").is_some()
        && value
            .get("additionalProperties")
            .is_some_and(|more| *more != true);
    for (broken, keyword, why) in [
        (
            kind.text() == "null",
            "type",
            "type cannot be set to null, use nullable as an alternative",
        ),
        (
            value["items"].is_array(),
            "items",
            "items must be a schema object and not an array",
        ),
        (
            flag(value, "uniqueItems"),
            "uniqueItems",
            "uniqueItems cannot be set to true since the runtime complexity becomes quadratic",
        ),
        (
            both,
            "additionalProperties",
            "additionalProperties and properties are mutual exclusive",
        ),
    ] {
        if broken {
            schema.at(keyword).forbidden(why);
        }
    }
    if value[PRESERVE_UNKNOWN] == false {
        schema
            .at(PRESERVE_UNKNOWN)
            .invalid("must be true or undefined");
    }
    merging(schema);
    for rule in schema.items(RULES) {
        rule.at("rule").required("rule is not specified");
    }
}

fn merging(schema: &Field<'_>) {
    for (keyword, kind, allowed) in [
        (MAP_TYPE, "object", &["atomic", "granular"][..]),
        (LIST_TYPE, "array", &["atomic", "set", "map"]),
    ] {
        if schema.value.get(keyword).is_some() {
            require_value(
                &schema.at("type"),
                kind,
                &format!("if {keyword} is specified"),
            );
            schema.at(keyword).one_of(allowed);
        }
    }
    if schema.value.get(LIST_KEYS).is_some() {
        require_value(
            &schema.at(LIST_TYPE),
            "map",
            &format!("if {LIST_KEYS} is non-empty"),
        );
    }
    let (list_type, item) = (schema.text_at(LIST_TYPE), schema.at("items"));
    let not_atomic = |keyword| {
        let why = format!("must be atomic as item of a list with {LIST_TYPE}=set");
        item.at(keyword).invalid_as(&item.value[LIST_TYPE], &why);
    };
    match (list_type, item.text_at("type")) {
        ("map", _) => list_keys(schema, &item),
        ("set", "object") if item.value[MAP_TYPE] != "atomic" => not_atomic(MAP_TYPE),
        ("set", "array") if !matches!(item.text_at(LIST_TYPE), "" | "atomic") => {
            not_atomic(LIST_TYPE)
        }
        ("set", _) => {}
        _ => return,
    }
    item.forbid_fields(
        &["nullable"],
        &format!("cannot be nullable when {LIST_TYPE} is {list_type}"),
    );
}

fn list_keys(list: &Field<'_>, item: &Field<'_>) {
    const IN_MAP: &str = "if parent array's x-kubernetes-list-type is map";
    let keys = list.at(LIST_KEYS);
    keys.required(&format!("must not be empty if {LIST_TYPE} is map"));
    if !item.is_set() {
        return item.missing(&format!("must have a schema if {LIST_TYPE} is map"));
    }
    if item.value["type"] != "object" {
        return item.at("type").invalid(&format!("must be object {IN_MAP}"));
    }
    for (name, repeated) in list.items_with_duplicates(LIST_KEYS, &[]) {
        let key = item.at("properties").key(name.text());
        if !key.is_set() {
            keys.invalid("entries must all be names of item properties");
        } else if matches!(key.text_at("type"), "array" | "object") {
            key.at("type")
                .invalid_text("\"object\"", &format!("must be a scalar type {IN_MAP}"));
        }
        if repeated {
            keys.invalid("must not contain duplicate entries");
        }
    }
    let is_key = format!("this property is in {LIST_KEYS}, so it");
    for name in strings(list.value, LIST_KEYS) {
        let key = item.at("properties").key(name);
        if key.is_set()
            && !key.at("default").is_set()
            && !strings(item.value, "required").any(|own| own == name)
        {
            key.at("default").missing(&format!(
                "{is_key} must have a default or be a required property"
            ));
        }
        key.forbid_fields(&["nullable"], &format!("{is_key} cannot be nullable"));
    }
}
