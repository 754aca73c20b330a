//! The fields of a `KubeletConfiguration`: their types and their defaults.

use kube_api::{object, quantity::Quantity};
use serde_json::{Value, json};

const FIELDS: &str = include_str!("fields.txt");
const DEFAULTS: &str = include_str!("defaults.txt");

/// Go's message for a text that is not a quantity.
pub(crate) const NOT_A_QUANTITY: &str =
    "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";

/// Parses a quantity, with Go's messages.
pub(crate) fn quantity(text: &str) -> Result<Quantity, String> {
    let rest = text.trim_start_matches(['+', '-']);
    let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let has_suffix = !rest.is_empty() && rest.chars().all(|c| "eEinumkKMGTP".contains(c));
    Quantity::parse(text).ok_or_else(|| match has_suffix {
        true => "unable to parse quantity's suffix".into(),
        false => NOT_A_QUANTITY.into(),
    })
}

/// Gives a configuration the form of its Go type: drops unknown fields and nulls, and normalises
/// durations. Returns the paths of the unknown fields.
///
/// # Errors
/// Go's message for the first value of a wrong type.
pub(crate) fn conform(config: &mut Value) -> Result<Vec<String>, String> {
    let mut unknown = Vec::new();
    let root = Place::default();
    check(config, "v1beta1.KubeletConfiguration", &root, &mut unknown)?;
    Ok(unknown)
}

fn type_of(owner: &str, field: &str) -> Option<&'static str> {
    FIELDS.lines().find_map(|line| {
        let mut words = line.strip_prefix(owner)?.strip_prefix(' ')?.split(' ');
        let go_type = words.next()?;
        words.any(|word| word == field).then_some(go_type)
    })
}

fn is_struct(name: &str) -> bool {
    FIELDS
        .lines()
        .any(|line| line.split(' ').next() == Some(name))
}

/// The smallest and the largest value of an integer type.
fn bounds(go_type: &str) -> Option<(f64, f64)> {
    match go_type {
        "int32" => Some((i32::MIN.into(), i32::MAX.into())),
        "int64" => Some((i64::MIN as f64, i64::MAX as f64)),
        "v1.VerbosityLevel" => Some((0.0, u32::MAX.into())),
        _ => None,
    }
}

/// Where a value is.
#[derive(Clone, Default)]
struct Place {
    /// The innermost struct around it.
    owner: String,
    /// With a dot before each field.
    fields: String,
    /// The same with the indices of lists.
    path: String,
}

fn check(
    value: &mut Value,
    go_type: &str,
    place: &Place,
    unknown: &mut Vec<String>,
) -> Result<(), String> {
    let found = match (&mut *value, go_type) {
        (Value::Null, _) | (Value::Bool(_), "bool") | (Value::String(_), "string") => return Ok(()),
        (Value::String(_), "v1beta1.KubeletAuthorizationMode") => return Ok(()),
        (Value::Number(_), "float64" | "quantity") => return Ok(()),
        (Value::String(text), "quantity") => return quantity(text).map(drop),
        (Value::String(text), "duration" | "interval") => {
            *text = go::signed_duration(go::parse_duration(text)?);
            return Ok(());
        }
        (Value::Number(nanos), "interval") => {
            *value = go::signed_duration(nanos.as_i64().unwrap_or(0)).into();
            return Ok(());
        }
        (Value::Number(number), _) => match (bounds(go_type), number.as_f64()) {
            (Some((min, max)), Some(n)) if n.fract() == 0.0 && (min..=max).contains(&n) => {
                *value = number.as_i64().unwrap_or(n as i64).into();
                return Ok(());
            }
            (Some(_), _) => format!("number {number}"),
            (None, _) => "number".into(),
        },
        (Value::Array(items), _) if go_type.starts_with("[]") => {
            return items.iter_mut().enumerate().try_for_each(|(index, item)| {
                let path = format!("{}[{index}]", place.path);
                let place = Place {
                    path,
                    ..place.clone()
                };
                check(item, &go_type[2..], &place, unknown)
            });
        }
        (Value::Object(fields), _) => match go_type.split_once(['.', ']']) {
            Some(("map[string", inner)) => {
                return (fields.values_mut()).try_for_each(|one| check(one, inner, place, unknown));
            }
            Some(("v1" | "v1beta1", name)) if is_struct(name) => {
                return check_struct(fields, name, place, unknown);
            }
            _ => "object".into(),
        },
        (Value::Array(_), _) => "array".into(),
        (Value::Bool(_), _) => "bool".into(),
        (Value::String(_), _) => "string".into(),
    };
    let go_type = go_type.replace("duration", "string");
    let Place { owner, fields, .. } = place;
    Err(format!(
        "json: cannot unmarshal {found} into Go struct field {owner}{fields} of type {go_type}"
    ))
}

fn check_struct(
    fields: &mut serde_json::Map<String, Value>,
    name: &str,
    place: &Place,
    unknown: &mut Vec<String>,
) -> Result<(), String> {
    for (field, value) in fields.iter_mut() {
        let place = Place {
            owner: name.into(),
            fields: format!("{}.{field}", place.fields),
            path: format!("{}.{field}", place.path),
        };
        match type_of(name, field) {
            Some(go_type) => check(value, go_type, &place, unknown)?,
            None => {
                unknown.push(place.path[1..].to_owned());
                *value = Value::Null;
            }
        }
    }
    fields.retain(|_, value| !value.is_null());
    Ok(())
}

fn is_zero(value: &Value) -> bool {
    value.is_null() || *value == 0 || *value == "" || *value == "0s"
}

/// Fills in what is not set.
pub(crate) fn set_defaults(config: &mut Value) {
    let update = config["nodeStatusUpdateFrequency"].clone();
    if is_zero(&config["nodeStatusReportFrequency"]) {
        config["nodeStatusReportFrequency"] = update;
    }
    if object::int(config, "maxParallelImagePulls") > Some(1) {
        object::set_default(config, "serializeImagePulls", json!(false));
    }
    let lines = DEFAULTS.lines().filter(|line| !line.starts_with('#'));
    for (path, text) in lines.filter_map(|line| line.split_once(' ')) {
        let default = serde_json::from_str(text).unwrap_or_else(|_| text.into());
        match path.strip_prefix('*') {
            Some(path) => object::set_default(config, path, default),
            None if is_zero(object::at(config, path)) => object::set(config, path, default),
            None => {}
        }
    }
}

/// The top-level fields that ask for something else than their defaults.
pub(crate) fn changed(config: &Value) -> Value {
    let mut defaults = json!({});
    set_defaults(&mut defaults);
    let mut changed = config.clone();
    // The verbosity always has its effect.
    object::copy(&defaults, &mut changed, "logging.verbosity");
    if let Value::Object(fields) = &mut changed {
        fields.retain(|name, value| match &defaults[name] {
            Value::Null => !is_zero(value) && *value != false,
            default => value != default,
        });
    }
    changed
}
