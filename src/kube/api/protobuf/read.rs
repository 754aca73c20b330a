//! From protobuf to JSON.

use serde_json::{Map, Value};

use super::messages::{Field, Kind, Layout, Message};
use super::{ProtobufError, ZERO_TIME};
use crate::time;

type Result<T> = std::result::Result<T, ProtobufError>;

/// A level of JSON takes at most two messages.
const MAX_DEPTH: usize = 2 * go::json::MAX_DEPTH;

/// The content of one field.
#[derive(Clone, Copy)]
pub(super) enum Wire<'a> {
    Varint(u64),
    Fixed(u64),
    Bytes(&'a [u8]),
}

#[inline]
fn varint(rest: &mut &[u8]) -> Result<u64> {
    let (mut value, mut shift) = (0u64, 0u32);
    while let (..64, [byte, after @ ..]) = (shift, *rest) {
        *rest = after;
        value |= u64::from(*byte & 0x7f) << shift;
        if *byte < 0x80 {
            return Ok(value);
        }
        shift += 7;
    }
    Err(ProtobufError::Malformed)
}

#[inline]
fn take<'a>(rest: &mut &'a [u8], count: u64) -> Result<&'a [u8]> {
    if count > rest.len() as u64 {
        return Err(ProtobufError::Malformed);
    }
    let (taken, after) = rest.split_at(count as usize);
    *rest = after;
    Ok(taken)
}

/// Calls `visit` with the number and the content of each field of a message.
pub(super) fn each_field<'a>(
    mut rest: &'a [u8],
    mut visit: impl FnMut(u64, Wire<'a>) -> Result<()>,
) -> Result<()> {
    let fixed = |bytes: &[u8]| {
        let bytes = bytes.iter().rev();
        Wire::Fixed(bytes.fold(0, |value, byte| value << 8 | u64::from(*byte)))
    };
    while !rest.is_empty() {
        let tag = varint(&mut rest)?;
        let content = match tag & 7 {
            0 => Wire::Varint(varint(&mut rest)?),
            1 => fixed(take(&mut rest, 8)?),
            2 => {
                let length = varint(&mut rest)?;
                Wire::Bytes(take(&mut rest, length)?)
            }
            5 => fixed(take(&mut rest, 4)?),
            _ => return Err(ProtobufError::Malformed),
        };
        visit(tag >> 3, content)?;
    }
    Ok(())
}

/// The last field of a message that has this number.
fn last_field(message: &[u8], wanted: u64) -> Result<Option<Wire<'_>>> {
    let mut found = None;
    each_field(message, |number, content| {
        if number == wanted {
            found = Some(content);
        }
        Ok(())
    })?;
    Ok(found)
}

pub(super) fn bytes_field(message: &[u8], number: u64) -> Result<&[u8]> {
    match last_field(message, number)? {
        None => Ok(&[]),
        Some(Wire::Bytes(bytes)) => Ok(bytes),
        Some(_) => Err(ProtobufError::Malformed),
    }
}

fn integer_field(message: &[u8], number: u64) -> Result<i64> {
    match last_field(message, number)? {
        None => Ok(0),
        Some(Wire::Varint(value)) => Ok(value.cast_signed()),
        Some(_) => Err(ProtobufError::Malformed),
    }
}

fn text(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => String::from_utf8_lossy(bytes).into_owned(),
    }
}

pub(super) struct Decoder {
    values_left: usize,
    depth: usize,
}

impl Decoder {
    pub(super) fn new(max_values: usize) -> Decoder {
        Decoder {
            values_left: max_values,
            depth: 0,
        }
    }

    fn count(&mut self, values: usize) -> Result<()> {
        self.values_left = (self.values_left.checked_sub(values)).ok_or(ProtobufError::TooLarge)?;
        Ok(())
    }

    /// Adds the fields of a message to `out`. Unknown numbers are skipped.
    pub(super) fn fields(
        &mut self,
        message: &Message,
        bytes: &[u8],
        out: &mut Map<String, Value>,
    ) -> Result<()> {
        if self.depth == MAX_DEPTH {
            return Err(ProtobufError::TooDeep);
        }
        self.depth += 1;
        each_field(bytes, |number, content| {
            match (message.fields).binary_search_by_key(&number, |field| field.number) {
                Ok(index) => self.field(&message.fields[index], content, out),
                Err(_) => Ok(()),
            }
        })?;
        self.depth -= 1;
        for name in &message.nullable {
            if !out.contains_key(*name) {
                out.insert((*name).to_owned(), Value::Null);
            }
        }
        Ok(())
    }

    fn field(
        &mut self,
        field: &Field,
        content: Wire<'_>,
        out: &mut Map<String, Value>,
    ) -> Result<()> {
        match (field.layout, field.kind, content) {
            (Layout::Inline, Kind::Message(id), Wire::Bytes(bytes)) => {
                self.fields(id.get(), bytes, out)?;
            }
            (Layout::List, Kind::Int32 | Kind::Int64, Wire::Bytes(mut packed)) => {
                while !packed.is_empty() {
                    self.field(field, Wire::Varint(varint(&mut packed)?), out)?;
                }
            }
            (Layout::List, kind, _) => {
                let item = self.value(kind, content)?;
                match out.get_mut(field.name) {
                    Some(Value::Array(items)) => items.push(item),
                    _ => drop(out.insert(field.name.to_owned(), Value::Array(vec![item]))),
                }
            }
            (Layout::Map, kind, Wire::Bytes(entry)) => {
                let key = text(bytes_field(entry, 1)?);
                let value = self.value(kind, Wire::Bytes(bytes_field(entry, 2)?))?;
                match out.get_mut(field.name) {
                    Some(Value::Object(entries)) => entries.insert(key, value),
                    _ => out.insert(field.name.to_owned(), Value::from_iter([(key, value)])),
                };
            }
            (Layout::Inline | Layout::Map, ..) => return Err(ProtobufError::Malformed),
            (Layout::Plain, Kind::Text | Kind::Bytes, Wire::Bytes([]))
            | (Layout::Plain, Kind::Boolean | Kind::Int32 | Kind::Int64, Wire::Varint(0))
                if field.omit_empty => {}
            (layout, kind, _) => {
                let value = self.value(kind, content)?;
                let omits_null = field.omit_zero || layout == Layout::Pointer && field.omit_empty;
                if !(value.is_null() && omits_null) {
                    out.insert(field.name.to_owned(), value);
                }
            }
        }
        Ok(())
    }

    fn value(&mut self, kind: Kind, content: Wire<'_>) -> Result<Value> {
        self.count(1)?;
        Ok(match (kind, content) {
            (Kind::Text, Wire::Bytes(bytes)) => text(bytes).into(),
            (Kind::Bytes, Wire::Bytes(bytes)) => go::base64::encode(bytes).into(),
            (Kind::Boolean, Wire::Varint(number)) => (number != 0).into(),
            // Go also drops the upper bits.
            (Kind::Int32, Wire::Varint(number)) => (number as i32).into(),
            (Kind::Int64, Wire::Varint(number)) => number.cast_signed().into(),
            (Kind::Double, Wire::Fixed(bits)) => match f64::from_bits(bits) {
                whole if whole.fract() == 0.0 && whole.abs() < 9e15 => (whole as i64).into(),
                number => number.into(),
            },
            (Kind::Time | Kind::MicroTime, Wire::Bytes(bytes)) => timestamp(kind, bytes)?,
            (Kind::Quantity, Wire::Bytes(bytes)) => match bytes_field(bytes, 1)? {
                [] => "0".into(),
                amount => text(amount).into(),
            },
            (Kind::IntOrString, Wire::Bytes(bytes)) => match integer_field(bytes, 1)? {
                0 => (integer_field(bytes, 2)? as i32).into(),
                _ => text(bytes_field(bytes, 3)?).into(),
            },
            (Kind::Json, Wire::Bytes(bytes)) => self.json(bytes_field(bytes, 1)?)?,
            (Kind::Strings, Wire::Bytes(bytes)) => {
                let mut items = Vec::new();
                each_field(bytes, |number, content| {
                    if number == 1 {
                        items.push(self.value(Kind::Text, content)?);
                    }
                    Ok(())
                })?;
                Value::Array(items)
            }
            (Kind::Message(id), Wire::Bytes(bytes)) => self.message(id.get(), bytes)?,
            _ => return Err(ProtobufError::Malformed),
        })
    }

    fn message(&mut self, message: &Message, bytes: &[u8]) -> Result<Value> {
        let mut fields = Map::new();
        self.fields(message, bytes, &mut fields)?;
        if !message.is_union {
            return Ok(Value::Object(fields));
        }
        // A list wins over a schema, and a schema over a boolean. That is the order of numbers.
        let mut choices = message.fields.iter().rev();
        let chosen = choices.find_map(|field| fields.remove(field.name).filter(|v| !v.is_null()));
        Ok(chosen.unwrap_or_default())
    }

    fn json(&mut self, raw: &[u8]) -> Result<Value> {
        let parsed = match raw.len() {
            0 => return Ok(Value::Null),
            // The faster parser has no limit, but each value takes at least a byte.
            length if length <= self.values_left => serde_json::from_slice(raw).ok(),
            _ => go::json::parse(raw, self.values_left, &mut |_, _| {}).ok(),
        };
        let value = parsed.ok_or(ProtobufError::Json)?;
        self.count(inner_values(&value))?;
        Ok(value)
    }
}

fn inner_values(value: &Value) -> usize {
    match value {
        Value::Array(items) => items.len() + items.iter().map(inner_values).sum::<usize>(),
        Value::Object(fields) => fields.len() + fields.values().map(inner_values).sum::<usize>(),
        _ => 0,
    }
}

fn timestamp(kind: Kind, bytes: &[u8]) -> Result<Value> {
    let seconds = integer_field(bytes, 1)?;
    if bytes.is_empty() || seconds == ZERO_TIME {
        return Ok(Value::Null);
    }
    let whole = time::rfc3339(seconds);
    match (kind, integer_field(bytes, 2)?) {
        _ if whole.is_empty() => Err(ProtobufError::Time),
        (Kind::Time, _) => Ok(whole.into()),
        (_, nanos @ 0..1_000_000_000) => {
            Ok(time::rfc3339_micro(seconds * 1_000_000 + nanos / 1000).into())
        }
        _ => Err(ProtobufError::Time),
    }
}
