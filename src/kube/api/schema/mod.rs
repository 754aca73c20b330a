//! Compact schemas (names and types only) of the served kinds, built on first use. They
//! drive decoding as in the API server, which reports unknown fields, drops nulls and canonicalises
//! quantities. They also provide the merge rules of list fields.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use go::json::type_name as json_name;
use serde_json::{Map, Value};

mod nested;
mod rules;
mod source;
pub mod structural;

pub use rules::{ListRule, apply_keys, is_atomic, is_replaced, list_rule, retains_keys};
pub(crate) use source::Schema;

/// The type of one field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Type {
    /// Anything (raw extensions, managed fields).
    Any,
    /// A string.
    Text,
    /// Base64 bytes.
    Bytes,
    /// An integer with the given bit width.
    Integer(u8),
    /// A boolean.
    Boolean,
    /// A floating-point number.
    Number,
    /// A number or a string (ports, percentages).
    IntOrString,
    /// A resource quantity.
    Quantity,
    /// An RFC 3339 time.
    Time,
    /// A list.
    List(Box<Type>),
    /// A map from strings.
    Map(Box<Type>),
    /// An object with named fields.
    Struct(Arc<Struct>),
}

/// A structure: its definition's name and its fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Struct {
    /// E.g. `io.k8s.api.core.v1.PodSpec`.
    pub name: String,
    /// Fields by JSON name.
    pub fields: BTreeMap<String, Type>,
    /// Whether other fields are kept instead of pruned.
    pub(crate) keeps_unknown: bool,
}

impl Struct {
    /// The last part of the name: what Go calls the type.
    pub fn short_name(&self) -> &str {
        self.name.rsplit('.').next().unwrap_or(&self.name)
    }
}

/// Why an object couldn't be decoded, with Kubernetes' message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// A value doesn't fit the type of its field.
    #[error("json: cannot unmarshal {found}{} into Go {place} of type {wanted}",
        number.as_ref().map(|number| format!(" {number}")).unwrap_or_default())]
    WrongType {
        /// The value's type in JSON, such as `array`.
        found: &'static str,
        /// The value, if it is a fraction or too large for an integer field.
        number: Option<serde_json::Number>,
        /// `value` for the whole object, or `struct field OWNER.PATH`.
        place: String,
        /// The field's type in Go, such as `[]string`.
        wanted: String,
    },
    /// A field of bytes isn't valid base64.
    #[error("{0}")]
    Base64(String),
    /// A time or a quantity can't be parsed.
    #[error("{0}")]
    Malformed(String),
}

/// The fields of `DeleteOptions`, which is the body of deletions in any group.
pub fn delete_options() -> Arc<Struct> {
    static SCHEMA: Schema = Schema::builtin("io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions");
    SCHEMA.root()
}

/// The fields of `metadata`.
pub(crate) fn object_meta() -> &'static Struct {
    static SHAPE: LazyLock<Arc<Struct>> =
        LazyLock::new(|| Schema::builtin(source::OBJECT_META).root());
    &SHAPE
}

/// Decodes `object` in place. Unknown fields are removed, and their paths are returned in the
/// order they were found.
pub fn decode_as(root: &Struct, object: &mut Value) -> Result<Vec<String>, DecodeError> {
    let mut unknown = Vec::new();
    let Value::Object(map) = object else {
        return Err(DecodeError::WrongType {
            found: json_name(object),
            number: None,
            place: "value".to_owned(),
            wanted: go_name(&root.name),
        });
    };
    decode_struct(root, map, "", &mut unknown)?;
    Ok(unknown)
}

fn decode_struct(
    this: &Struct,
    map: &mut Map<String, Value>,
    path: &str,
    unknown: &mut Vec<String>,
) -> Result<(), DecodeError> {
    let names: Vec<String> = map.keys().cloned().collect();
    for name in names {
        let field_path = if path.is_empty() {
            name.clone()
        } else {
            format!("{path}.{name}")
        };
        let Some(kind) = this.fields.get(&name) else {
            map.remove(&name);
            unknown.push(field_path);
            continue;
        };
        let Some(value) = map.get_mut(&name) else {
            continue;
        };
        if value.is_null() {
            map.remove(&name);
            continue;
        }
        decode_value(kind, value, this.short_name(), &field_path, unknown)?;
        let empty = match (kind, &*value) {
            (Type::List(_), Value::Array(items)) => items.is_empty() && name != "rules",
            (Type::Map(_), Value::Object(items)) => items.is_empty(),
            _ => false,
        };
        if empty {
            map.remove(&name);
        }
    }
    if this.short_name() == "JSONSchemaProps" {
        nested::decode(this, map, path, unknown)?;
    }
    Ok(())
}

fn decode_value(
    kind: &Type,
    value: &mut Value,
    owner: &str,
    path: &str,
    unknown: &mut Vec<String>,
) -> Result<(), DecodeError> {
    let wrong = |value: &Value, kind: &Type| {
        let number = value
            .as_number()
            .filter(|_| matches!(kind, Type::Integer(_)));
        Err(DecodeError::WrongType {
            found: json_name(value),
            number: number.cloned(),
            // Go names the path without the indexes of lists.
            place: format!("struct field {owner}.{}", strip_indexes(path)),
            wanted: go_type(kind),
        })
    };
    match (kind, &mut *value) {
        (Type::Any, _) | (Type::Text, Value::String(_)) | (Type::Boolean, Value::Bool(_)) => Ok(()),
        (Type::Number, Value::Number(_)) => Ok(()),
        (Type::IntOrString, Value::String(_)) => Ok(()),
        (Type::IntOrString, Value::Number(n)) if n.is_i64() => {
            decode_value(&Type::Integer(32), value, owner, path, unknown)
        }
        (Type::Integer(bits), Value::Number(number)) => {
            // A whole number may be written as 3.0; Go reads that too.
            if let (false, Some(float)) = (number.is_i64(), number.as_f64())
                && float.fract() == 0.0
                && float.abs() < 9e15
            {
                *value = Value::from(float as i64);
            }
            match value.as_i64() {
                Some(n) if *bits == 64 || i32::try_from(n).is_ok() => Ok(()),
                _ => wrong(value, kind),
            }
        }
        (Type::Bytes, Value::String(text)) => {
            let compact: String = text.chars().filter(|c| !matches!(c, '\n' | '\r')).collect();
            go::base64::decode(&compact).map_err(DecodeError::Base64)?;
            *value = Value::from(compact);
            Ok(())
        }
        (Type::Time, Value::String(text)) => {
            if crate::time::parse(text).is_some() {
                Ok(())
            } else {
                Err(DecodeError::Malformed(format!(
                    "parsing time \"{text}\" as \"2006-01-02T15:04:05Z07:00\": cannot parse \"{text}\" as \"2006\""
                )))
            }
        }
        (Type::Quantity, _) => {
            let text = match &*value {
                Value::String(text) => text.clone(),
                other => other.to_string(),
            };
            match crate::quantity::canonical(&text) {
                Some(canonical) => {
                    *value = Value::from(canonical);
                    Ok(())
                }
                None => Err(DecodeError::Malformed(
                    "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'".to_string(),
                )),
            }
        }
        (Type::List(item), Value::Array(items)) => {
            for (index, element) in items.iter_mut().enumerate() {
                if element.is_null() {
                    *element = zero_value(item);
                }
                decode_value(item, element, owner, &format!("{path}[{index}]"), unknown)?;
            }
            Ok(())
        }
        (Type::Map(item), Value::Object(items)) => {
            for (key, element) in items.iter_mut() {
                if element.is_null() {
                    *element = zero_value(item);
                }
                // Go's type errors don't name the keys of maps.
                let below = match **item {
                    Type::Struct(_) => &format!("{path}.{key}"),
                    _ => path,
                };
                decode_value(item, element, owner, below, unknown)?;
            }
            Ok(())
        }
        (Type::Struct(inner), Value::Object(map)) => decode_struct(inner, map, path, unknown),
        (kind, value) => wrong(value, kind),
    }
}

/// Go's zero value, which replaces a null in a list or map.
fn zero_value(kind: &Type) -> Value {
    match kind {
        Type::Text | Type::Bytes => Value::from(""),
        Type::Quantity => Value::from("0"),
        Type::Integer(_) | Type::Number | Type::IntOrString => Value::from(0),
        Type::Boolean => Value::from(false),
        Type::Struct(_) | Type::Map(_) => Value::Object(Map::new()),
        Type::List(_) => Value::Array(Vec::new()),
        Type::Any | Type::Time => Value::Null,
    }
}

fn strip_indexes(path: &str) -> String {
    let mut plain = String::with_capacity(path.len());
    let mut inside = false;
    for c in path.chars() {
        match c {
            '[' => inside = true,
            ']' => inside = false,
            c if !inside => plain.push(c),
            _ => {}
        }
    }
    plain
}

/// The Go type of a value that was decoded without a schema.
pub fn dynamic_type(value: &Value) -> &'static str {
    match value {
        Value::Number(number) if number.is_f64() => "float64",
        Value::Number(_) => "int64",
        Value::Array(_) => "[]interface {}",
        Value::Object(_) => "map[string]interface {}",
        other => json_name(other),
    }
}

/// `v1.PodSpec` for `io.k8s.api.core.v1.PodSpec`.
fn go_name(name: &str) -> String {
    let mut parts = name.rsplit('.');
    let last = parts.next().unwrap_or(name);
    match parts.next() {
        Some(package) => format!("{package}.{last}"),
        None => last.to_string(),
    }
}

fn go_type(kind: &Type) -> String {
    match kind {
        Type::Any => "runtime.RawExtension".to_string(),
        Type::Text => "string".to_string(),
        Type::Bytes => "[]uint8".to_string(),
        Type::Integer(bits) => format!("int{bits}"),
        Type::Boolean => "bool".to_string(),
        Type::Number => "float64".to_string(),
        Type::IntOrString => "int32".to_string(),
        Type::Quantity => "resource.Quantity".to_string(),
        Type::Time => "string".to_string(),
        Type::List(item) => format!("[]{}", go_type(item)),
        Type::Map(item) if **item == Type::Quantity => "v1.ResourceList".to_string(),
        Type::Map(item) => format!("map[string]{}", go_type(item)),
        Type::Struct(inner) => go_name(&inner.name),
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use crate::resources::DEPLOYMENTS;

    #[test]
    fn unknown_fields_are_named_and_removed() {
        let mut object = json!({"apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": "a", "creationTimestamp": null, "labels": {}, "finalizers": [null]},
            "spec": {"foo": 1, "replicas": 2, "template": {"spec": {"containers": [
                {"name": "c", "imagee": "x", "resources": {"requests": {"cpu": 0.5}}}]}}}});
        let unknown = DEPLOYMENTS.decode(&mut object).expect("decodes");
        assert_eq!(
            unknown,
            ["spec.foo", "spec.template.spec.containers[0].imagee"]
        );
        assert_eq!(
            object["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"],
            "500m"
        );
        assert_eq!(object["metadata"], json!({"name": "a", "finalizers": [""]}));
    }

    #[test]
    fn wrong_types_are_named_as_go_names_them() {
        let mut object = json!({"spec": {"replicas": "two"}});
        assert_eq!(
            DEPLOYMENTS.decode(&mut object).map_err(|e| e.to_string()),
            Err("json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32".to_string())
        );
    }

    #[test]
    fn every_stored_kind_has_a_schema() {
        for resource in crate::resources::Registry::builtin().iter() {
            assert!(resource.shape().is_some(), "{}", resource.kind);
        }
    }
}
