//! The values that expressions compute with.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use kube_api::object::{flag, text};
use kube_api::quantity::Quantity;
use serde_json::Value as Json;

use crate::error::{Error, fail};

/// A CEL value. Clones share their contents.
#[derive(Clone)]
pub enum Value {
    /// CEL's `null`.
    Null,
    /// A `bool`.
    Bool(bool),
    /// An `int`.
    Int(i64),
    /// A `uint`, written `1u`.
    Uint(u64),
    /// A `double`.
    Double(f64),
    /// A `string`.
    String(Arc<str>),
    /// A `bytes` value, written `b"…"`.
    Bytes(Arc<[u8]>),
    /// A list, and how the order of its items counts.
    List(Arc<Nested<Vec<Value>>>, Order),
    /// A map or an object.
    Map(Arc<Nested<BTreeMap<Key, Value>>>),
    /// `optional.of(value)`, or `optional.none()`.
    Optional(Option<Arc<Nested<Value>>>),
    /// In nanoseconds.
    Duration(i64),
    /// A `google.protobuf.Timestamp`.
    Timestamp(jiff::Timestamp),
    /// The name of a type, as `type(value)` returns it.
    Type(Arc<str>),
    /// The result of `quantity("1Gi")`.
    Quantity(Arc<Quantity>),
    /// The result of `ip("10.0.0.1")`.
    Ip(IpAddr),
    /// The result of `cidr("10.0.0.0/8")`.
    Cidr(ipnet::IpNet),
    /// The result of `url("https://example.com")`.
    Url(Arc<go::url::Url>),
    /// The name of a format of strings.
    Format(Arc<str>),
    /// The authorizer, with the parts of a question that are known so far; or its answer.
    Authorization(Arc<BTreeMap<String, Arc<str>>>),
}

/// Whether lists with the same items in another order differ.
#[derive(Clone, Copy, PartialEq)]
pub enum Order {
    Matters,
    /// As in lists of the types `set` and `map`.
    Ignored,
}

/// Values in another value, and how many levels they have.
pub struct Nested<T> {
    depth: usize,
    pub(crate) inner: T,
}

/// A key of a map.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    Bool(bool),
    Int(i64),
    Uint(u64),
    String(Arc<str>),
}

impl Key {
    pub(crate) fn value(&self) -> Value {
        match self {
            Key::Bool(key) => Value::Bool(*key),
            Key::Int(key) => Value::Int(*key),
            Key::Uint(key) => Value::Uint(*key),
            Key::String(key) => Value::String(Arc::clone(key)),
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::String(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Value {
        Value::String(text.into())
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Value {
        Value::Bool(value)
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Value {
        Value::Int(count.try_into().unwrap_or(i64::MAX))
    }
}

impl From<&Json> for Value {
    fn from(json: &Json) -> Value {
        Value::with_schema(json, &Json::Null, false)
    }
}

fn depth_around<'a>(parts: impl Iterator<Item = &'a Value>) -> usize {
    parts.map(Value::depth).max().unwrap_or(0) + 1
}

impl Value {
    pub(crate) fn list(items: impl IntoIterator<Item = Value>) -> Value {
        Value::list_with(Vec::from_iter(items), Order::Matters)
    }

    pub(crate) fn list_with(inner: Vec<Value>, order: Order) -> Value {
        let depth = depth_around(inner.iter());
        Value::List(Arc::new(Nested { depth, inner }), order)
    }

    pub(crate) fn map(inner: BTreeMap<Key, Value>) -> Value {
        let depth = depth_around(inner.values());
        Value::Map(Arc::new(Nested { depth, inner }))
    }

    pub(crate) fn optional(value: Option<Value>) -> Value {
        Value::Optional(value.map(|inner| {
            let depth = inner.depth() + 1;
            Arc::new(Nested { depth, inner })
        }))
    }

    /// A part of a custom object, with the types that its structural schema gives it.
    pub(crate) fn with_schema(json: &Json, schema: &Json, is_root: bool) -> Value {
        match json {
            Json::Null => Value::Null,
            Json::Bool(value) => Value::Bool(*value),
            Json::Number(number) => match (number.as_i64(), text(schema, "type")) {
                (Some(whole), kind) if kind != "number" => Value::Int(whole),
                (_, "integer") => Value::Int(number.as_f64().unwrap_or_default() as i64),
                _ => Value::Double(number.as_f64().unwrap_or_default()),
            },
            Json::String(string) => {
                let parsed = match text(schema, "format") {
                    "byte" => go::base64::decode(string)
                        .ok()
                        .map(|b| Value::Bytes(b.into())),
                    "duration" => go::parse_duration(string).ok().map(Value::Duration),
                    "date" => parse_time(&format!("{string}T00:00:00Z")),
                    "date-time" => parse_time(string),
                    _ => None,
                };
                parsed.unwrap_or_else(|| string.as_str().into())
            }
            Json::Array(items) => {
                let order = match text(schema, "x-kubernetes-list-type") {
                    "set" | "map" => Order::Ignored,
                    _ => Order::Matters,
                };
                let item = |item| Value::with_schema(item, &schema["items"], false);
                Value::list_with(items.iter().map(item).collect(), order)
            }
            Json::Object(fields) => {
                let is_resource = is_root || flag(schema, "x-kubernetes-embedded-resource");
                let fields = fields.iter().filter_map(|(name, part)| {
                    let value = match schema["properties"].get(name) {
                        _ if is_resource && name == "metadata" => names_only(part),
                        Some(_) if part.is_null() => return None,
                        Some(own) => Value::with_schema(part, own, false),
                        None => Value::with_schema(part, &schema["additionalProperties"], false),
                    };
                    Some((Key::String(name.as_str().into()), value))
                });
                Value::map(fields.collect())
            }
        }
    }

    /// The text, if it is a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::String(text) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn items(&self) -> Option<&[Value]> {
        match self {
            Value::List(items, _) => Some(&items.inner),
            _ => None,
        }
    }

    pub(crate) fn key(&self) -> Result<Key, Error> {
        Ok(match self {
            Value::Bool(key) => Key::Bool(*key),
            Value::Int(key) => Key::Int(*key),
            Value::Uint(key) => Key::Uint(*key),
            Value::String(key) => Key::String(Arc::clone(key)),
            other => return fail(format!("unsupported key type: {}", other.type_name())),
        })
    }

    pub(crate) fn depth(&self) -> usize {
        match self {
            Value::List(nested, _) => nested.depth,
            Value::Map(nested) => nested.depth,
            Value::Optional(Some(nested)) => nested.depth,
            _ => 0,
        }
    }

    /// The cost of reading it once, without the values in it.
    pub(crate) fn cost(&self) -> usize {
        match self {
            Value::String(text) => text.len() / 10,
            Value::Bytes(bytes) => bytes.len() / 10,
            Value::List(items, _) => items.inner.len(),
            Value::Url(url) => {
                (url.host.len() + url.path.len() + url.query.as_ref().map_or(0, String::len)) / 10
            }
            _ => 0,
        }
    }

    /// The name of its type in CEL.
    pub fn type_name(&self) -> &'static str {
        match self {
            Value::Null => "null_type",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Uint(_) => "uint",
            Value::Double(_) => "double",
            Value::String(_) => "string",
            Value::Bytes(_) => "bytes",
            Value::List(..) => "list",
            Value::Map(_) => "map",
            Value::Optional(_) => "optional_type",
            Value::Duration(_) => "google.protobuf.Duration",
            Value::Timestamp(_) => "google.protobuf.Timestamp",
            Value::Type(_) => "type",
            Value::Quantity(_) => "kubernetes.Quantity",
            Value::Ip(_) => "net.IP",
            Value::Cidr(_) => "net.CIDR",
            Value::Url(_) => "kubernetes.URL",
            Value::Format(_) => "kubernetes.NamedFormat",
            Value::Authorization(_) => "kubernetes.authorization.Authorizer",
        }
    }

    /// The number, if it is a whole one of any type.
    pub(crate) fn whole(&self) -> Option<i128> {
        match self {
            Value::Int(number) => Some((*number).into()),
            Value::Uint(number) => Some((*number).into()),
            Value::Double(number) if number.fract() == 0.0 => Some(*number as i128),
            _ => None,
        }
    }

    pub(crate) fn float(&self) -> Option<f64> {
        match self {
            Value::Double(number) => Some(*number),
            other => other.whole().map(|number| number as f64),
        }
    }

    /// `None` if the two have no order.
    pub(crate) fn compare(&self, other: &Value) -> Option<Ordering> {
        Some(match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
            (Value::String(a), Value::String(b)) => a.cmp(b),
            (Value::Bytes(a), Value::Bytes(b)) => a.cmp(b),
            (Value::Duration(a), Value::Duration(b)) => a.cmp(b),
            (Value::Timestamp(a), Value::Timestamp(b)) => a.cmp(b),
            (Value::Double(_), _) | (_, Value::Double(_)) => {
                self.float()?.partial_cmp(&other.float()?)?
            }
            _ => self.whole()?.cmp(&other.whole()?),
        })
    }
}

/// Rules see only the name in an object's metadata.
fn names_only(metadata: &Json) -> Value {
    let field = |name: &str| Some((Key::String(name.into()), metadata.get(name)?.into()));
    Value::map(
        ["name", "generateName"]
            .into_iter()
            .filter_map(field)
            .collect(),
    )
}

/// Reads an RFC 3339 time.
pub(crate) fn parse_time(text: &str) -> Option<Value> {
    let has_shape = text.get(10..11) == Some("T") && text.get(16..17) == Some(":");
    text.parse()
        .ok()
        .filter(|_| has_shape)
        .map(Value::Timestamp)
}
