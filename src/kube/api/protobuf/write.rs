//! From JSON to protobuf, as Go's generated code writes it: fields by number, the entries of maps
//! by key, and zero values unless the field is a pointer.

use serde_json::{Map, Value};

use super::messages::{Field, Kind, Layout, Message};
use super::{Encoded, ZERO_TIME};
use crate::time;

const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const BYTES: u64 = 2;

pub(super) struct Encoder {
    out: Vec<u8>,
    is_complete: bool,
}

impl Encoder {
    pub(super) fn new(prefix: &[u8]) -> Encoder {
        let mut out = Vec::with_capacity(1024);
        out.extend_from_slice(prefix);
        Encoder {
            out,
            is_complete: true,
        }
    }

    pub(super) fn finish(self) -> Encoded {
        Encoded {
            bytes: self.out,
            is_complete: self.is_complete,
        }
    }

    fn varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.out.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.out.push(value as u8);
    }

    fn tag(&mut self, number: u64, wire_type: u64) {
        self.varint(number << 3 | wire_type);
    }

    fn integer(&mut self, number: u64, value: i64) {
        self.tag(number, VARINT);
        self.varint(value.cast_unsigned());
    }

    pub(super) fn bytes(&mut self, number: u64, content: &[u8]) {
        self.tag(number, BYTES);
        self.varint(content.len() as u64);
        self.out.extend_from_slice(content);
    }

    /// Writes a message, and then its length in front of it.
    pub(super) fn nested(&mut self, number: u64, write: impl FnOnce(&mut Encoder)) {
        self.tag(number, BYTES);
        // Most lengths take one byte.
        self.out.push(0);
        let start = self.out.len();
        write(self);
        self.set_length(start);
    }

    fn set_length(&mut self, start: usize) {
        let end = self.out.len();
        let length = end - start;
        if length < 0x80 {
            self.out[start - 1] = length as u8;
            return;
        }
        self.out[start - 1] = length as u8 | 0x80;
        self.varint((length >> 7) as u64);
        let added = self.out.len() - end;
        self.out[start..].rotate_right(added);
    }

    /// Writes the fields of a message; all zero if `value` is null.
    pub(super) fn message(&mut self, message: &Message, value: &Value) {
        if message.is_union {
            return self.union(message, value);
        }
        let empty = Map::new();
        let object = value.as_object().unwrap_or(&empty);
        let mut left = object.len();
        self.fields(message, object, &mut left);
        // The type of an object is in the envelope, or implied.
        let is_implied = |name: &&str| {
            object.contains_key(*name) && message.fields.iter().all(|field| field.name != *name)
        };
        if left > 0
            && left
                > ["apiVersion", "kind"]
                    .into_iter()
                    .filter(is_implied)
                    .count()
        {
            self.is_complete = false;
        }
    }

    /// `left` counts the entries of `object` that no field has taken.
    fn fields(&mut self, message: &Message, object: &Map<String, Value>, left: &mut usize) {
        for field in &message.fields {
            if let (Layout::Inline, Kind::Message(id)) = (field.layout, field.kind) {
                self.nested(field.number, |inner| inner.fields(id.get(), object, left));
                continue;
            }
            let value = (*left > 0).then(|| object.get(field.name)).flatten();
            *left -= usize::from(value.is_some());
            self.field(field, value.unwrap_or(&Value::Null));
        }
    }

    fn union(&mut self, message: &Message, value: &Value) {
        let mut is_written = value.is_null();
        for field in &message.fields {
            match (field.layout, value) {
                (Layout::List, Value::Array(_)) | (Layout::Pointer, Value::Object(_)) => {
                    self.field(field, value);
                    is_written = true;
                }
                (Layout::Plain, _) => {
                    self.integer(field.number, (value.is_object() || *value == true).into());
                    is_written |= value.is_boolean();
                }
                _ => {}
            }
        }
        self.is_complete &= is_written;
    }

    fn field(&mut self, field: &Field, value: &Value) {
        let (number, kind) = (field.number, field.kind);
        match (field.layout, value) {
            (Layout::Plain, Value::Null) if matches!(kind, Kind::Bytes) => {}
            (Layout::Plain, _) => self.value(number, kind, value),
            (_, Value::Null) => {}
            (Layout::Pointer, _) => self.value(number, kind, value),
            (Layout::List, Value::Array(items)) => {
                items.iter().for_each(|item| self.value(number, kind, item));
            }
            (Layout::Map, Value::Object(entries)) => {
                for (key, value) in entries {
                    self.nested(number, |entry| {
                        entry.bytes(1, key.as_bytes());
                        entry.value(2, kind, value);
                    });
                }
            }
            _ => self.is_complete = false,
        }
    }

    /// Writes one value; zero if it is null or doesn't have the type.
    pub(super) fn value(&mut self, number: u64, kind: Kind, value: &Value) {
        if self.try_value(number, kind, value).is_some() {
            return;
        }
        self.is_complete &= value.is_null();
        match kind {
            Kind::Boolean | Kind::Int32 | Kind::Int64 => self.integer(number, 0),
            Kind::Double | Kind::Quantity | Kind::IntOrString => {
                self.value(number, kind, &0.into());
            }
            Kind::Message(id) => self.nested(number, |inner| inner.message(id.get(), &Value::Null)),
            _ => self.bytes(number, b""),
        }
    }

    /// Writes nothing and returns `None` unless the value has the type.
    fn try_value(&mut self, number: u64, kind: Kind, value: &Value) -> Option<()> {
        let int32 = || i32::try_from(value.as_i64()?).ok().map(i64::from);
        match (kind, value) {
            (_, Value::Null) => return None,
            (Kind::Text, Value::String(text)) => self.bytes(number, text.as_bytes()),
            (Kind::Bytes, Value::String(text)) => {
                self.bytes(number, &go::base64::decode(text).ok()?);
            }
            (Kind::Boolean, Value::Bool(flag)) => self.integer(number, (*flag).into()),
            (Kind::Int32, _) => self.integer(number, int32()?),
            (Kind::Int64, _) => self.integer(number, value.as_i64()?),
            (Kind::Double, _) => {
                let bytes = value.as_f64()?.to_le_bytes();
                self.tag(number, FIXED_64);
                self.out.extend_from_slice(&bytes);
            }
            (Kind::Time, Value::String(text)) => self.timestamp(number, time::parse(text)?, 0),
            (Kind::MicroTime, Value::String(text)) => {
                let micros = time::parse_micro(text)?;
                let nanos = micros.rem_euclid(1_000_000) * 1000;
                self.timestamp(number, micros.div_euclid(1_000_000), nanos);
            }
            (Kind::Quantity, Value::String(text)) => self.wrapped(number, text),
            (Kind::Quantity, Value::Number(amount)) => self.wrapped(number, &amount.to_string()),
            (Kind::IntOrString, _) => {
                let text = value.as_str();
                let integer = if text.is_some() { 0 } else { int32()? };
                self.nested(number, |inner| {
                    inner.integer(1, text.is_some().into());
                    inner.integer(2, integer);
                    inner.bytes(3, text.unwrap_or("").as_bytes());
                });
            }
            (Kind::Json, _) => self.wrapped(number, &go::json::compact(value)),
            (Kind::Strings, Value::Array(items)) => self.nested(number, |inner| {
                items
                    .iter()
                    .for_each(|item| inner.value(1, Kind::Text, item));
            }),
            (Kind::Message(id), _) if value.is_object() || id.get().is_union => {
                self.nested(number, |inner| inner.message(id.get(), value));
            }
            _ => return None,
        }
        Some(())
    }

    /// A message with one string.
    fn wrapped(&mut self, number: u64, text: &str) {
        self.nested(number, |inner| inner.bytes(1, text.as_bytes()));
    }

    fn timestamp(&mut self, number: u64, seconds: i64, nanos: i64) {
        self.nested(number, |inner| {
            if seconds != ZERO_TIME {
                inner.integer(1, seconds);
                inner.integer(2, nanos);
            }
        });
    }
}
