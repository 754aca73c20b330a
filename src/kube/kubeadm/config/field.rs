//! Converts the configuration's types from and to JSON as Go does, with its error messages.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::error::Result;

/// Where a value is in its document.
#[derive(Clone, Default)]
pub(crate) struct Place {
    /// The Go struct that has the field.
    owner: &'static str,
    /// The names of the fields that lead to it.
    fields: String,
    /// The same with the indices of lists.
    path: String,
}

impl Place {
    pub(crate) fn field(&self, owner: &'static str, name: &str) -> Self {
        let join = |start: &str| format!("{start}.{name}").trim_start_matches('.').to_owned();
        // In Go, the API server has these fields from an embedded struct.
        let is_embedded = owner == "APIServer" && name.starts_with("extra");
        let embedded = if is_embedded {
            ".ControlPlaneComponent"
        } else {
            ""
        };
        Self {
            owner,
            fields: join(&format!("{}{embedded}", self.fields)),
            path: join(&self.path),
        }
    }

    pub(crate) fn unknown(&self) -> String {
        format!("unknown field {:?}", self.path)
    }

    pub(crate) fn mismatch<T: Field>(&self, value: &Value) -> String {
        let found = match value {
            Value::Array(_) => "array",
            Value::Object(_) => "object",
            Value::Number(_) => "number",
            Value::Bool(_) => "bool",
            _ => "string",
        };
        let (owner, fields, wanted) = (self.owner, &self.fields, T::go_type());
        format!(
            "json: cannot unmarshal {found} into Go struct field {owner}.{fields} of type {wanted}"
        )
    }
}

/// A type that occurs in the configuration.
pub(crate) trait Field: Sized {
    fn go_type() -> String;

    /// Reads a value, and adds a message to `unknown` for each field that doesn't exist.
    fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self>;

    fn encode(&self) -> Value;

    /// Whether the value counts as not set: the default replaces it, and it isn't written.
    fn is_unset(&self) -> bool {
        false
    }
}

/// Sets a field unless the value is null or counts as not set.
pub(crate) fn assign<T: Field>(
    field: &mut T,
    value: &Value,
    place: &Place,
    unknown: &mut Vec<String>,
) -> Result {
    if !value.is_null() {
        let new = T::decode(value, place, unknown)?;
        if !new.is_unset() {
            *field = new;
        }
    }
    Ok(())
}

/// Writes a field unless Go's `omitempty` leaves it out.
pub(crate) fn insert(map: &mut Map<String, Value>, name: &str, field: &impl Field, always: bool) {
    let value = field.encode();
    if always || !(field.is_unset() || value == false) {
        map.insert(name.into(), value);
    }
}

/// Defines structs that implement [`Field`] and `Default`. Each field has its name in JSON, and
/// may have a default. `always` marks those that are written even if they are empty.
macro_rules! structs {
    (@always) => { false };
    (@always always) => { true };
    (@default) => { Default::default() };
    (@default $value:expr) => { $value.into() };
    ($($(#[$doc:meta])* $name:ident {
        $($(#[$field_doc:meta])* $field:ident $json:literal $($always:ident)?: $kind:ty $(= $default:expr)?,)*
    })*) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq)]
        #[doc = concat!("\n\nkubeadm's `v1beta4.", stringify!($name), "`.")]
        pub struct $name {
            $(
                $(#[$field_doc])*
                #[doc = concat!("\n\nThe key `", $json, "` in a configuration file.")]
                pub $field: $kind,
            )*
        }

        #[allow(clippy::derivable_impls)]
        impl Default for $name {
            fn default() -> Self {
                Self { $($field: structs!(@default $($default)?),)* }
            }
        }

        impl Field for $name {
            fn go_type() -> String {
                concat!("v1beta4.", stringify!($name)).into()
            }

            fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self> {
                let mut this = Self::default();
                for (name, value) in value.as_object().ok_or_else(|| place.mismatch::<Self>(value))? {
                    let place = place.field(stringify!($name), name);
                    match name.as_str() {
                        $($json => field::assign(&mut this.$field, value, &place, unknown)?,)*
                        _ => unknown.push(place.unknown()),
                    }
                }
                Ok(this)
            }

            fn encode(&self) -> Value {
                let mut map = serde_json::Map::new();
                $(field::insert(&mut map, $json, &self.$field, structs!(@always $($always)?));)*
                map.into()
            }
        }
    )*};
}
pub(super) use structs;

macro_rules! scalar {
    ($kind:ty, $go:literal, $read:expr, $is_unset:expr) => {
        impl Field for $kind {
            fn go_type() -> String {
                $go.into()
            }

            fn decode(value: &Value, place: &Place, _: &mut Vec<String>) -> Result<Self> {
                let read: fn(&Value) -> Option<Self> = $read;
                read(value).ok_or_else(|| place.mismatch::<Self>(value))
            }

            fn encode(&self) -> Value {
                self.to_owned().into()
            }

            fn is_unset(&self) -> bool {
                let is_unset: fn(&Self) -> bool = $is_unset;
                is_unset(self)
            }
        }
    };
}

scalar!(
    String,
    "string",
    |value| value.as_str().map(Into::into),
    String::is_empty
);
scalar!(i64, "int32", Value::as_i64, |number| *number == 0);
scalar!(bool, "bool", Value::as_bool, |_| false);
scalar!(
    Value,
    "v1beta4.EnvVar",
    |value| value.is_object().then(|| value.clone()),
    |_| false
);

/// A duration in nanoseconds, written like `1h0m0s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duration(pub i64);

impl Duration {
    pub(crate) const fn minutes(minutes: i64) -> Self {
        Self(minutes * 60_000_000_000)
    }

    pub(crate) const fn hours(hours: i64) -> Self {
        Self::minutes(hours * 60)
    }

    pub(crate) const fn seconds(self) -> i64 {
        self.0 / 1_000_000_000
    }
}

impl From<Duration> for std::time::Duration {
    fn from(duration: Duration) -> Self {
        Self::from_nanos(duration.0.try_into().unwrap_or(0))
    }
}

impl std::fmt::Display for Duration {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&go::signed_duration(self.0))
    }
}

impl Field for Duration {
    fn go_type() -> String {
        "string".into()
    }

    fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self> {
        go::parse_duration(&String::decode(value, place, unknown)?).map(Self)
    }

    fn encode(&self) -> Value {
        self.to_string().into()
    }
}

impl<T: Field> Field for Option<T> {
    fn go_type() -> String {
        T::go_type()
    }

    fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self> {
        T::decode(value, place, unknown).map(Some)
    }

    fn encode(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::encode)
    }

    fn is_unset(&self) -> bool {
        self.is_none()
    }
}

impl<T: Field> Field for Vec<T> {
    fn go_type() -> String {
        format!("[]{}", T::go_type())
    }

    fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self> {
        let items = value
            .as_array()
            .ok_or_else(|| place.mismatch::<Self>(value))?;
        let decode = |(index, item)| {
            let path = format!("{}[{index}]", place.path);
            T::decode(
                item,
                &Place {
                    path,
                    ..place.clone()
                },
                unknown,
            )
        };
        items.iter().enumerate().map(decode).collect()
    }

    fn encode(&self) -> Value {
        self.iter().map(T::encode).collect()
    }

    fn is_unset(&self) -> bool {
        self.is_empty()
    }
}

impl Field for BTreeMap<String, bool> {
    fn go_type() -> String {
        "map[string]bool".into()
    }

    fn decode(value: &Value, place: &Place, unknown: &mut Vec<String>) -> Result<Self> {
        let map = value
            .as_object()
            .ok_or_else(|| place.mismatch::<Self>(value))?;
        map.iter()
            .map(|(key, value)| Ok((key.clone(), bool::decode(value, place, unknown)?)))
            .collect()
    }

    fn encode(&self) -> Value {
        self.iter()
            .map(|(key, value)| (key.clone(), *value))
            .collect()
    }

    fn is_unset(&self) -> bool {
        self.is_empty()
    }
}
