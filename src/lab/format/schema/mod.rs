//! Derives JSON schemas from the serde types of the format. The same schema drives the reader,
//! is printed for editors and becomes the reference page, so the three can't disagree.
//!
//! Fields can be strings, booleans, integers (with `range`), enums, structs, and lists
//! (with `length(min = 1)`) or options of these. Two annotations refine the error messages:
//! `x-rule` is the code for an invalid choice or an empty list, and `x-example` shows how to
//! write an inline table.

use schemars::{JsonSchema, generate::SchemaSettings};
use serde_json::{Map, Value, json};

mod shape;

pub(crate) use shape::{Shape, Type};

/// The schema of `T` as written in TOML. It contains no references.
pub fn for_type<T: JsonSchema>() -> Value {
    let mut settings = SchemaSettings::default();
    settings.inline_subschemas = true;
    let mut schema = settings
        .into_generator()
        .into_root_schema_for::<T>()
        .to_value();
    adapt(&mut schema);
    schema
}

/// Turns the schema of a table into alternatives, each with the table's own keys and those of
/// one variant. The reader stores the variant in `field`, as an externally tagged enum.
pub(crate) fn add_variants(table: &mut Value, field: &str, variants: Vec<(&str, Value)>) {
    let common = table["properties"].as_object().cloned().unwrap_or_default();
    let mut alternatives = Vec::new();
    for (key, variant) in variants {
        let mut properties = variant["properties"]
            .as_object()
            .cloned()
            .unwrap_or_default();
        properties.extend(common.clone());
        alternatives.push(json!({
            "title": key,
            "description": variant["description"],
            "type": "object",
            "properties": properties,
            "required": variant["required"],
            "additionalProperties": false,
        }));
    }
    table["oneOf"] = alternatives.into();
    table["x-variant-field"] = field.into();
    // The alternatives reject unknown keys.
    table["additionalProperties"] = true.into();
}

/// Adapts a derived schema to TOML and to templates.
fn adapt(schema: &mut Value) {
    let Value::Object(schema) = schema else {
        return;
    };
    remove_null(schema);
    // Rust's integer widths mean nothing to authors.
    schema.remove("format");
    let mut choices = choices(schema);
    if !choices.is_empty() {
        choices.push(json!({ "description": "A template.", "pattern": "\\{" }));
        schema.retain(|key, _| key != "enum" && key != "oneOf");
        schema.insert("type".into(), "string".into());
        schema.insert("anyOf".into(), choices.into());
        return;
    }
    for (key, child) in schema.iter_mut() {
        match (key.as_str(), child) {
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(adapt),
            ("oneOf", Value::Array(variants)) => variants.iter_mut().for_each(adapt),
            ("items", item) => adapt(item),
            _ => {}
        }
    }
    if schema.contains_key("properties") {
        schema.insert("additionalProperties".into(), false.into());
    }
    if schema.get("items") == Some(&json!({ "type": "string" })) {
        // A single string stands for a list of one.
        schema.insert("type".into(), json!(["array", "string"]));
    }
    let number = |key| schema.get(key).and_then(Value::as_i64);
    if number("default") < number("minimum") {
        // A zero that means "not set", and that can't be written.
        schema.remove("default");
    }
}

/// TOML has no null: an `Option` is a key that can be left out.
fn remove_null(schema: &mut Map<String, Value>) {
    if let Some(Value::Array(alternatives)) = schema.get("anyOf").cloned()
        && let [Value::Object(inner), null] = alternatives.as_slice()
        && null["type"] == "null"
    {
        schema.remove("anyOf");
        for (key, value) in inner {
            schema.entry(key).or_insert_with(|| value.clone());
        }
    }
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
    }
    schema.retain(|_, value| !value.is_null());
}

/// A `const` schema for each value of an enum without fields. Empty for any other type.
fn choices(schema: &Map<String, Value>) -> Vec<Value> {
    let listed = |key| {
        schema
            .get(key)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
    };
    let words = listed("enum").filter(|word| word.is_string());
    let mut found: Vec<Value> = words.map(|word| json!({ "const": word })).collect();
    for variant in listed("oneOf").filter_map(Value::as_object) {
        match variant.contains_key("const") {
            true => found.push(variant.clone().into()),
            false => found.extend(choices(variant)),
        }
    }
    found
}
