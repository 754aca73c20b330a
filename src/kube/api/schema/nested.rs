//! Decodes the schemas inside a `JSONSchemaProps`, the only recursive type in the API.

use serde_json::{Map, Value};

use super::{DecodeError, Struct, decode_struct, json_name, strip_indexes};

/// Decodes the schemas below the already decoded `schema`.
pub(super) fn decode(
    shape: &Struct,
    schema: &mut Map<String, Value>,
    path: &str,
    unknown: &mut Vec<String>,
) -> Result<(), DecodeError> {
    for (keyword, value) in schema {
        let path = || format!("{path}.{keyword}");
        match (keyword.as_str(), value) {
            ("properties", Value::Object(fields)) => {
                let path = path();
                for (name, field) in fields {
                    // Unknown fields are reported with the map's key, and type errors without.
                    let mut below = Vec::new();
                    decode_schema(shape, field, &path, &mut below)?;
                    unknown.extend(
                        below
                            .iter()
                            .map(|found| format!("{path}.{name:.256}{}", &found[path.len()..])),
                    );
                }
            }
            ("allOf" | "anyOf" | "oneOf", Value::Array(items)) => {
                for (index, item) in items.iter_mut().enumerate() {
                    decode_schema(shape, item, &format!("{}[{index}]", path()), unknown)?;
                }
            }
            ("not", value) => decode_schema(shape, value, &path(), unknown)?,
            ("items", Value::Array(_)) | ("additionalProperties", Value::Bool(_)) => {}
            // These have their own decoders in Go, which drop unknown fields silently.
            ("items" | "additionalProperties", value) => {
                decode_schema(shape, value, &path(), &mut Vec::new())?
            }
            _ => {}
        }
    }
    Ok(())
}

fn decode_schema(
    shape: &Struct,
    value: &mut Value,
    path: &str,
    unknown: &mut Vec<String>,
) -> Result<(), DecodeError> {
    if value.is_null() {
        *value = Map::new().into();
    }
    match value {
        Value::Object(schema) => decode_struct(shape, schema, path, unknown),
        other => Err(DecodeError::WrongType {
            found: json_name(other),
            number: None,
            place: format!("struct field JSONSchemaProps.{}", strip_indexes(path)),
            wanted: "v1.JSONSchemaProps".to_owned(),
        }),
    }
}
