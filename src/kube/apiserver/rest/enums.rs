//! The allowed values of built-in fields. A real server adds them to its OpenAPI documents, but the
//! published specification, from which our schemas come, lacks them.

use serde_json::{Value, json};

/// Adds the values in `enums.txt` to those of its fields that are in `definitions`.
pub(super) fn add(definitions: &mut Value) {
    for block in include_str!("enums.txt").split("\n\n").skip(1) {
        for (definition, field) in fields(block) {
            let pointer = format!("/io.k8s.{definition}/properties/{field}");
            if let Some(schema) = definitions.pointer_mut(&pointer) {
                add_to_field(schema, block);
            }
        }
    }
}

fn fields(block: &str) -> impl Iterator<Item = (&str, &str)> {
    let names = block.lines().take_while(|line| !line.starts_with(' '));
    names.filter_map(|name| name.rsplit_once('.'))
}

fn add_to_field(schema: &mut Value, block: &str) {
    let values = block
        .lines()
        .filter_map(|line| line.strip_prefix("  \"")?.split_once('"'));
    let names: Value = values.clone().map(|(name, _)| name).collect();
    for inner in ["items", "additionalProperties"] {
        if let Some(element) = schema.get_mut(inner) {
            element["enum"] = names;
            return;
        }
    }
    let mut text = kube_api::object::text(schema, "description").to_owned();
    text += "\n\nPossible enum values:";
    text.extend(values.map(|(name, meaning)| format!("\n - `\"{name}\"`{meaning}")));
    schema["description"] = json!(text);
    schema["enum"] = names;
}
