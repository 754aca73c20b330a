//! Reads objects in the API's protobuf form, which typed Go clients prefer to send.
//!
//! Field numbers are in `protobuf/fields.txt`, field types in [`crate::schema`].
//! Source of the envelope: apimachinery `runtime/serializer/protobuf` (v0.32).

use serde_json::{Map, Value, json};

use crate::resources;
use crate::schema::{self, Struct, Type};
use crate::tags;

/// Why a message couldn't be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProtobufError {
    /// The four bytes `k8s\0` are missing.
    #[error(
        "provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]"
    )]
    Prefix,
    /// The bytes end inside a field or have an impossible tag.
    #[error("proto: illegal tag or unexpected end of the message")]
    Malformed,
    /// A kind that is not known here.
    #[error("no kind is registered for the type in the message")]
    UnknownKind,
    /// Their schemas are recursive, which [`Struct`] can't express.
    #[error(
        "CustomResourceDefinitions in protobuf are not supported by this API server; send JSON"
    )]
    Definition,
    /// The message exceeds the caller's limit.
    #[error("document contains too many values")]
    TooLarge,
}

struct Reader<'a>(&'a [u8]);

enum Wire<'a> {
    Varint(u64),
    Fixed(u64),
    Bytes(&'a [u8]),
}

impl<'a> Reader<'a> {
    fn varint(&mut self) -> Result<u64, ProtobufError> {
        let mut value = 0u64;
        for shift in (0..64).step_by(7) {
            let (first, rest) = self.0.split_first().ok_or(ProtobufError::Malformed)?;
            self.0 = rest;
            value |= u64::from(first & 0x7f) << shift;
            if first & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(ProtobufError::Malformed)
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8], ProtobufError> {
        let (taken, rest) = self
            .0
            .split_at_checked(count)
            .ok_or(ProtobufError::Malformed)?;
        self.0 = rest;
        Ok(taken)
    }

    /// The next field's number and content; `None` at the end.
    fn field(&mut self) -> Result<Option<(u64, Wire<'a>)>, ProtobufError> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let tag = self.varint()?;
        let content = match tag & 7 {
            0 => Wire::Varint(self.varint()?),
            1 => {
                let mut bytes = [0; 8];
                bytes.copy_from_slice(self.take(8)?);
                Wire::Fixed(u64::from_le_bytes(bytes))
            }
            2 => {
                let length =
                    usize::try_from(self.varint()?).map_err(|_| ProtobufError::Malformed)?;
                Wire::Bytes(self.take(length)?)
            }
            5 => {
                let mut bytes = [0; 4];
                bytes.copy_from_slice(self.take(4)?);
                Wire::Fixed(u64::from(u32::from_le_bytes(bytes)))
            }
            _ => return Err(ProtobufError::Malformed),
        };
        Ok(Some((tag >> 3, content)))
    }
}

fn text(bytes: &[u8]) -> Value {
    Value::from(String::from_utf8_lossy(bytes).into_owned())
}

/// Reads a whole message with its envelope, if it has at most `max_values` values.
pub fn decode(bytes: &[u8], mut max_values: usize) -> Result<Value, ProtobufError> {
    let body = bytes.strip_prefix(b"k8s\0").ok_or(ProtobufError::Prefix)?;
    let (mut api_version, mut kind, mut raw) = (String::new(), String::new(), &[][..]);
    let mut reader = Reader(body);
    while let Some((number, content)) = reader.field()? {
        match (number, content) {
            (1, Wire::Bytes(meta)) => {
                let mut reader = Reader(meta);
                while let Some((number, content)) = reader.field()? {
                    if let Wire::Bytes(bytes) = content {
                        let value = String::from_utf8_lossy(bytes).into_owned();
                        match number {
                            1 => api_version = value,
                            2 => kind = value,
                            _ => {}
                        }
                    }
                }
            }
            (2, Wire::Bytes(bytes)) => raw = bytes,
            _ => {}
        }
    }
    if kind == "CustomResourceDefinition" {
        return Err(ProtobufError::Definition);
    }
    let root = if kind == "DeleteOptions" {
        Some(schema::delete_options())
    } else {
        root(&api_version, &kind)
    };
    let root = root.ok_or(ProtobufError::UnknownKind)?;
    let mut object = Map::new();
    message(&root, &root.name, raw, &mut object, &mut max_values)?;
    object.insert("apiVersion".to_string(), json!(api_version));
    object.insert("kind".to_string(), json!(kind));
    Ok(Value::Object(object))
}

fn root(api_version: &str, kind: &str) -> Option<std::sync::Arc<Struct>> {
    if let Some(resource) = resources::Registry::builtin().by_kind(api_version, kind) {
        return resource.shape();
    }
    // Bodies of subresources are not in the table of resources.
    [
        &resources::EVICTIONS,
        &resources::SCALES,
        &resources::TOKEN_REQUESTS,
    ]
    .into_iter()
    .find(|body| body.kind == kind && body.api_version() == api_version)?
    .shape()
}

fn message(
    shape: &Struct,
    table: &str,
    bytes: &[u8],
    out: &mut Map<String, Value>,
    left: &mut usize,
) -> Result<(), ProtobufError> {
    let fields = tags::for_definition(table);
    let mut reader = Reader(bytes);
    while let Some((number, content)) = reader.field()? {
        let Some(field) = fields.iter().find(|tag| tag.number == number) else {
            continue;
        };
        let Some(kind) = shape.fields.get(field.name) else {
            if let (Some(inline), Wire::Bytes(inner)) = (&field.inline, content) {
                message(shape, inline, inner, out, left)?;
            }
            continue;
        };
        match kind {
            Type::List(item) => {
                let value = value(item, content, "", left)?.unwrap_or_else(|| empty(item));
                let list = out.entry(field.name).or_insert_with(|| json!([]));
                if let Value::Array(items) = list {
                    items.push(value);
                }
            }
            Type::Map(item) => {
                let Wire::Bytes(entry) = content else {
                    return Err(ProtobufError::Malformed);
                };
                let (key, value) = map_entry(item, entry, left)?;
                let map = out.entry(field.name).or_insert_with(|| json!({}));
                map[key] = value;
            }
            kind => {
                // Unlike JSON, protobuf has every field that isn't a pointer.
                let is_set =
                    |value: &Value| field.pointer || value.is_object() || *value != empty(kind);
                if let Some(value) = value(kind, content, field.name, left)?.filter(is_set) {
                    out.insert(field.name.to_owned(), value);
                }
            }
        }
    }
    Ok(())
}

fn empty(kind: &Type) -> Value {
    match kind {
        Type::Text | Type::Bytes => json!(""),
        Type::Integer(_) => json!(0),
        Type::Boolean => json!(false),
        Type::Struct(_) => json!({}),
        _ => Value::Null,
    }
}

fn map_entry(
    item: &Type,
    bytes: &[u8],
    left: &mut usize,
) -> Result<(String, Value), ProtobufError> {
    let (mut key, mut found) = (String::new(), None);
    let mut reader = Reader(bytes);
    while let Some((number, content)) = reader.field()? {
        match (number, content) {
            (1, Wire::Bytes(bytes)) => key = String::from_utf8_lossy(bytes).into_owned(),
            (2, content) => {
                found = match (item, content) {
                    // A list inside a map is wrapped into a message of its own.
                    (Type::List(inner), Wire::Bytes(bytes)) => {
                        let mut items = Vec::new();
                        let mut reader = Reader(bytes);
                        while let Some((_, content)) = reader.field()? {
                            items.push(
                                value(inner, content, "", left)?.unwrap_or_else(|| empty(inner)),
                            );
                        }
                        Some(Value::Array(items))
                    }
                    (item, content) => value(item, content, "", left)?,
                };
            }
            _ => {}
        }
    }
    Ok((key, found.unwrap_or_else(|| empty(item))))
}

/// One value; `None` if it is null in JSON. `field` is empty for items of lists and maps.
fn value(
    kind: &Type,
    content: Wire<'_>,
    field: &str,
    left: &mut usize,
) -> Result<Option<Value>, ProtobufError> {
    *left = left.checked_sub(1).ok_or(ProtobufError::TooLarge)?;
    Ok(match (kind, content) {
        (Type::Text, Wire::Bytes(bytes)) => Some(text(bytes)),
        (Type::Bytes, Wire::Bytes(bytes)) => Some(json!(go::base64::encode(bytes))),
        (Type::Integer(_), Wire::Varint(number)) => {
            // Negative numbers are sign-extended to 64 bits.
            Some(json!(number as i64))
        }
        (Type::Boolean, Wire::Varint(number)) => Some(json!(number != 0)),
        (Type::Number, Wire::Fixed(bits)) => Some(json!(f64::from_bits(bits))),
        (Type::IntOrString, Wire::Bytes(bytes)) => Some(int_or_string(bytes)?),
        (Type::Quantity, Wire::Bytes(bytes)) => {
            let mut reader = Reader(bytes);
            let mut found = json!("0");
            while let Some((_, content)) = reader.field()? {
                if let Wire::Bytes(bytes) = content {
                    found = text(bytes);
                }
            }
            Some(found)
        }
        (Type::Time, Wire::Bytes(bytes)) => time(bytes, field)?,
        (Type::Any, Wire::Bytes(bytes)) => {
            let mut reader = Reader(bytes);
            let mut found = None;
            while let Some((_, content)) = reader.field()? {
                if let Wire::Bytes(raw) = content {
                    found = go::json::parse(raw, *left, &mut |_, _| *left = left.saturating_sub(1))
                        .ok();
                }
            }
            found
        }
        (Type::Struct(shape), Wire::Bytes(bytes)) => {
            let mut inner = Map::new();
            message(shape, &shape.name, bytes, &mut inner, left)?;
            Some(Value::Object(inner))
        }
        _ => return Err(ProtobufError::Malformed),
    })
}

fn int_or_string(bytes: &[u8]) -> Result<Value, ProtobufError> {
    let (mut is_text, mut number, mut word) = (false, 0i64, json!(""));
    let mut reader = Reader(bytes);
    while let Some((field, content)) = reader.field()? {
        match (field, content) {
            (1, Wire::Varint(kind)) => is_text = kind == 1,
            (2, Wire::Varint(value)) => number = value as i64,
            (3, Wire::Bytes(bytes)) => word = text(bytes),
            _ => {}
        }
    }
    Ok(if is_text { word } else { json!(number) })
}

/// A time; an empty message is Go's zero time, which JSON shows as null.
fn time(bytes: &[u8], field: &str) -> Result<Option<Value>, ProtobufError> {
    if bytes.is_empty() {
        return Ok(None);
    }
    let (mut seconds, mut nanos) = (0i64, 0i64);
    let mut reader = Reader(bytes);
    while let Some((number, content)) = reader.field()? {
        match (number, content) {
            (1, Wire::Varint(value)) => seconds = value as i64,
            (2, Wire::Varint(value)) => nanos = value as i64,
            _ => {}
        }
    }
    let micro = crate::time::has_microseconds(field);
    Ok(Some(json!(if micro {
        crate::time::rfc3339_micro(
            seconds
                .saturating_mul(1_000_000)
                .saturating_add(nanos / 1000),
        )
    } else {
        crate::time::rfc3339(seconds)
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        let mut out = vec![number << 3 | 2, u8::try_from(bytes.len()).expect("short")];
        out.extend_from_slice(bytes);
        out
    }

    #[test]
    fn a_config_map_is_read() {
        let meta = [field(1, b"a"), field(8, b"")].concat();
        let entry = [field(1, b"k"), field(2, b"v")].concat();
        let raw = [field(1, &meta), field(2, &entry)].concat();
        let kind = [field(1, b"v1"), field(2, b"ConfigMap")].concat();
        let bytes = [b"k8s\0".to_vec(), field(1, &kind), field(2, &raw)].concat();
        assert_eq!(
            decode(&bytes, 100),
            Ok(
                json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": "v"}})
            )
        );
        assert_eq!(decode(b"{}", 100), Err(ProtobufError::Prefix));
        assert_eq!(
            decode(&bytes[..bytes.len() - 1], 100),
            Err(ProtobufError::Malformed)
        );
    }
}
