//! Objects in the API's protobuf form, which etcd holds and typed Go clients prefer.
//!
//! `protobuf/fields.txt` describes the messages. Encoding gives the bytes that Go writes, and
//! decoding gives the JSON that Go writes, with or without zero values as the struct tags say.
//! Source of the envelope: apimachinery `runtime/serializer/protobuf` (v0.37).

use std::borrow::Borrow;

use serde_json::{Map, Value};

use crate::object::text;
use crate::resources::Resource;

mod messages;
mod read;
mod write;

use read::{Decoder, Wire, each_field};
use write::Encoder;

/// The media type.
pub const MEDIA_TYPE: &str = "application/vnd.kubernetes.protobuf";
/// What every object begins with.
pub const MAGIC: &[u8] = b"k8s\0";

/// Go's zero time, in seconds since the Unix epoch. It is null in JSON, and empty in protobuf.
const ZERO_TIME: i64 = -62_135_596_800;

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
    /// A time that JSON can't express.
    #[error("a time in the message is out of range")]
    Time,
    /// A field that must hold JSON doesn't.
    #[error("the message has a raw field that is not valid JSON")]
    Json,
    /// Messages nest too deeply.
    #[error("document exceeds the maximum depth")]
    TooDeep,
    /// The message exceeds the caller's limit.
    #[error("document contains too many values")]
    TooLarge,
}

/// Whether objects of this kind have a protobuf form.
pub fn describes(resource: &Resource) -> bool {
    resource.is_builtin() && messages::root(&resource.api_version(), &resource.kind).is_some()
}

/// Reads an object with its envelope, if it has at most `max_values` values.
pub fn decode(bytes: &[u8], max_values: usize) -> Result<Value, ProtobufError> {
    let (mut type_meta, mut raw) = (&[][..], &[][..]);
    let envelope = bytes.strip_prefix(MAGIC).ok_or(ProtobufError::Prefix)?;
    each_field(envelope, |number, content| {
        match (number, content) {
            (1, Wire::Bytes(bytes)) => type_meta = bytes,
            (2, Wire::Bytes(bytes)) => raw = bytes,
            _ => {}
        }
        Ok(())
    })?;
    let api_version = String::from_utf8_lossy(read::bytes_field(type_meta, 1)?);
    let kind = String::from_utf8_lossy(read::bytes_field(type_meta, 2)?);
    let message = messages::root(&api_version, &kind).ok_or(ProtobufError::UnknownKind)?;
    let mut object = Map::new();
    Decoder::new(max_values).fields(message, raw, &mut object)?;
    object.insert("apiVersion".to_owned(), api_version.into());
    object.insert("kind".to_owned(), kind.into());
    Ok(Value::Object(object))
}

/// An object in protobuf.
pub struct Encoded {
    /// The envelope with the object.
    pub bytes: Vec<u8>,
    /// False if fields were left out, because they are unknown or have the wrong type.
    pub is_complete: bool,
}

/// Writes an object or a list with its envelope; `None` if its kind has no protobuf form.
pub fn encode(object: &Value) -> Option<Encoded> {
    let (api_version, kind) = (text(object, "apiVersion"), text(object, "kind"));
    let message = messages::root(api_version, kind)?;
    Some(envelope(api_version, kind, |encoder| {
        encoder.message(message, object);
    }))
}

/// Like [`encode`] for a list of a kind's objects, without copying them into one value first.
pub fn encode_list(
    resource: &Resource,
    metadata: &Value,
    items: impl Iterator<Item = impl Borrow<Value>>,
) -> Option<Encoded> {
    let (api_version, kind) = (resource.api_version(), format!("{}List", resource.kind));
    let list = messages::root(&api_version, &kind)?;
    let [head, body] = list.fields.as_slice() else {
        return None;
    };
    Some(envelope(&api_version, &kind, |encoder| {
        encoder.value(head.number, head.kind, metadata);
        items.for_each(|item| encoder.value(body.number, body.kind, item.borrow()));
    }))
}

fn envelope(api_version: &str, kind: &str, write: impl FnOnce(&mut Encoder)) -> Encoded {
    let mut encoder = Encoder::new(MAGIC);
    encoder.nested(1, |encoder| {
        encoder.bytes(1, api_version.as_bytes());
        encoder.bytes(2, kind.as_bytes());
    });
    encoder.nested(2, write);
    // The content's encoding and type.
    encoder.bytes(3, b"");
    encoder.bytes(4, b"");
    encoder.finish()
}

/// One event of a watch, after its length in four bytes. `object` is already encoded.
pub fn watch_frame(event_type: &str, object: &[u8]) -> Vec<u8> {
    let mut encoder = Encoder::new(&[0; 4]);
    encoder.bytes(1, event_type.as_bytes());
    encoder.nested(2, |encoder| encoder.bytes(1, object));
    let mut frame = encoder.finish().bytes;
    let length = u32::try_from(frame.len() - 4).unwrap_or(u32::MAX);
    frame[..4].copy_from_slice(&length.to_be_bytes());
    frame
}

#[cfg(test)]
mod tests;
