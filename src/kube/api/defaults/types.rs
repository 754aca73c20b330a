//! Gives an object the form that it has after a round trip through its Go type, with the defaults
//! in `types.txt`: zero values are dropped or added as the struct tags say, and times are in UTC.

use std::collections::HashMap;
use std::sync::LazyLock;

use serde_json::{Map, Value, json};

use crate::quantity::Quantity;
use crate::schema::{Struct, Type};
use crate::tags::{self, Tag};
use crate::time;

type Defaults = Vec<(&'static str, Value)>;

static DEFAULTS: LazyLock<HashMap<&str, Defaults>> = LazyLock::new(|| {
    let mut all: HashMap<&str, Defaults> = HashMap::new();
    let lines = include_str!("types.txt")
        .lines()
        .filter(|line| !line.starts_with('#'));
    for (types, fields) in lines.filter_map(|line| line.split_once(' ')) {
        for (field, value) in fields.split(' ').filter_map(|word| word.split_once('=')) {
            let value: Value = serde_json::from_str(value).expect("types.txt holds JSON");
            for name in types.split(',') {
                all.entry(name).or_default().push((field, value.clone()));
            }
        }
    }
    all
});

/// Normalizes `object` and everything in it. Types that aren't built in are left alone.
pub(crate) fn normalize(shape: &Struct, object: &mut Value) {
    let tags = tags::for_definition(&shape.name);
    if let Some(map) = object.as_object_mut().filter(|_| !tags.is_empty()) {
        fields(shape, tags, map);
        super::pod::dependent_defaults(shape.short_name(), object);
    }
}

fn fields(shape: &Struct, tags: &[Tag], map: &mut Map<String, Value>) {
    let defaults = DEFAULTS
        .get(shape.short_name())
        .map_or(&[][..], Vec::as_slice);
    for tag in tags {
        if let Some(inline) = tag.inline {
            fields(shape, tags::for_definition(inline), map);
        }
        let Some(kind) = shape.fields.get(tag.name) else {
            continue;
        };
        let default = defaults.iter().find(|(name, _)| *name == tag.name);
        let default = default.map(|(_, value)| value);
        if default == Some(&Value::Null) {
            map.remove(tag.name);
        } else if map
            .get(tag.name)
            .is_none_or(|value| is_unset(tag, kind, value))
        {
            match default.cloned().or_else(|| unset_value(tag, kind)) {
                Some(value) => map.insert(tag.name.to_owned(), value),
                None => map.remove(tag.name),
            };
        }
        if let Some(value) = map.get_mut(tag.name) {
            descend(tag.name, kind, value);
        }
    }
}

/// The JSON of a struct's zero value, without defaults.
pub(crate) fn zero_value(shape: &Struct) -> Value {
    let field = |tag: &Tag| {
        let kind = shape.fields.get(tag.name)?;
        Some(match (kind, unset_value(tag, kind)?) {
            (Type::Struct(inner), Value::Object(_)) => (tag.name, zero_value(inner)),
            (_, value) => (tag.name, value),
        })
    };
    tags::for_definition(&shape.name)
        .iter()
        .filter_map(field)
        .collect()
}

fn is_unset(tag: &Tag, kind: &Type, value: &Value) -> bool {
    match (kind, value) {
        (_, Value::Null) => true,
        (Type::List(_), Value::Array(items)) => items.is_empty(),
        (Type::Map(_), Value::Object(entries)) => entries.is_empty(),
        (Type::Any | Type::IntOrString, _) => false,
        _ => !tag.pointer && (value == "" || value == 0 || value == false),
    }
}

/// What Go writes for a field that isn't set; `None` if it leaves the field out.
fn unset_value(tag: &Tag, kind: &Type) -> Option<Value> {
    Some(match kind {
        _ if tag.omit_zero || (tag.pointer && tag.omit_empty) => return None,
        _ if tag.pointer => Value::Null,
        // These are structs in Go, on which `omitempty` has no effect.
        Type::Struct(_) => json!({}),
        Type::Quantity => json!("0"),
        Type::IntOrString => json!(0),
        Type::Time | Type::Any => Value::Null,
        _ if tag.omit_empty => return None,
        Type::Text => json!(""),
        Type::Integer(_) | Type::Number => json!(0),
        Type::Boolean => json!(false),
        Type::Bytes | Type::List(_) | Type::Map(_) => Value::Null,
    })
}

fn descend(field: &str, kind: &Type, value: &mut Value) {
    match (kind, value) {
        (Type::Struct(shape), value) => normalize(shape, value),
        (Type::List(kind), Value::Array(items)) => {
            items.iter_mut().for_each(|item| descend(field, kind, item));
        }
        (Type::Map(kind), Value::Object(amounts)) if **kind == Type::Quantity => {
            for amount in amounts.values_mut() {
                if let Some(exact) = amount.as_str().and_then(Quantity::parse)
                    && exact.rounded_to_milli() != exact
                {
                    *amount = exact.rounded_to_milli().to_string().into();
                }
            }
        }
        (Type::Time, Value::String(text)) => {
            let canonical = if time::has_microseconds(field) {
                time::parse_micro(text).map(time::rfc3339_micro)
            } else {
                time::parse(text).map(time::rfc3339)
            };
            if let Some(canonical) = canonical {
                *text = canonical;
            }
        }
        _ => {}
    }
}
