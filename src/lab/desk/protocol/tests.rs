//! Keeps `schema.json` current. `.ci/browser` checks the page's JavaScript against that file.

use std::{env, fs};

use schemars::{Schema, generate::SchemaSettings, transform::RecursiveTransform};
use serde_json::{Value, json};

use super::{Attach, Call, Control, Hello, Message};

/// Removes every trace of doc comments, so that editing one doesn't change the file.
fn undocument(schema: &mut Schema) {
    schema.remove("title");
    schema.remove("description");
    // schemars gives each documented variant of a plain enum a schema of its own.
    if let Some(mut values) = allowed_values(schema.as_value()) {
        values.sort_by_key(Value::to_string);
        *schema = schemars::json_schema!({ "enum": values });
    }
}

/// The values of a schema that only lists constants.
fn allowed_values(schema: &Value) -> Option<Vec<Value>> {
    if let Some(choices) = schema["oneOf"].as_array() {
        let values: Option<Vec<_>> = choices.iter().map(allowed_values).collect();
        return Some(values?.concat());
    }
    let constant = schema.get("const").map(|value| vec![value.clone()]);
    constant.or_else(|| schema["enum"].as_array().cloned())
}

/// A JSON Schema with one line for each type.
fn schema() -> String {
    let mut settings = SchemaSettings::draft07();
    let first = Box::new(RecursiveTransform(undocument));
    settings.transforms.insert(0, first);
    let mut received = settings.clone().for_deserialize().into_generator();
    let mut sent = settings.for_serialize().into_generator();
    let messages = json!([
        received.subschema_for::<Hello>(),
        received.subschema_for::<Call>(),
        received.subschema_for::<Attach>(),
        received.subschema_for::<Control>(),
        sent.subschema_for::<Message>(),
    ]);

    let mut types = received.take_definitions(true);
    for (name, schema) in sent.take_definitions(true) {
        let known = types.entry(&name).or_insert_with(|| schema.clone());
        assert_eq!(*known, schema, "two types are named {name}");
    }
    let lines = types.iter().map(|(name, it)| format!("  {name:?}: {it}"));
    let lines = Vec::from_iter(lines).join(",\n");
    format!("{{\"anyOf\": {messages}, \"definitions\": {{\n{lines}\n}}}}\n")
}

#[test]
fn the_protocols_schema_is_current() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/protocol/schema.json");
    if env::var_os("KUBEDRILL_BLESS").is_some() {
        fs::write(file, schema()).unwrap();
    }
    assert!(
        fs::read_to_string(file).unwrap() == schema(),
        "run this test with KUBEDRILL_BLESS=1, and then .ci/browser"
    );
}
