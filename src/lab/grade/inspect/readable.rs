//! Turns etcd's keys and values, which are bytes, into text.

use kube_api::storage;
use wire::mvccpb::KeyValue;

use super::types::{Encoding, Value};

const MAX_TEXT_BYTES: usize = 256 << 10;

/// How a value begins that the API server has encrypted.
const ENCRYPTED: &[u8] = b"k8s:enc:";

/// Writes a backslash as `\\`, and the bytes of anything but printable text as `\xNN`.
pub(crate) fn escape(key: &[u8]) -> String {
    let hex = |bytes: &[u8]| String::from_iter(bytes.iter().map(|byte| format!("\\x{byte:02x}")));
    let mut text = String::new();
    for chunk in key.utf8_chunks() {
        for one in chunk.valid().chars() {
            match one {
                '\\' => text += r"\\",
                _ if one.is_control() => text += &hex(one.to_string().as_bytes()),
                _ => text.push(one),
            }
        }
        text += &hex(chunk.invalid());
    }
    text
}

/// Undoes [`escape`]. Any other backslash stands for itself.
pub(crate) fn unescape(text: &str) -> Vec<u8> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    let (mut key, mut rest) = (Vec::new(), text.as_bytes());
    while let [first, after @ ..] = rest {
        let escaped = match rest {
            [b'\\', b'\\', after @ ..] => Some((b'\\', after)),
            [b'\\', b'x', high, low, after @ ..] => {
                (digit(high).zip(digit(low))).map(|(high, low)| (high * 16 + low, after))
            }
            _ => None,
        };
        let (byte, after) = escaped.unwrap_or((*first, after));
        key.push(byte);
        rest = after;
    }
    key
}

/// A stored value as people want to read it.
pub(crate) fn value(stored: &KeyValue) -> Value {
    let (encoding, mut text) = decode(&stored.value);
    let is_truncated = text.len() > MAX_TEXT_BYTES;
    let mut ends = (0..=MAX_TEXT_BYTES).rev();
    text.truncate(ends.find(|end| text.is_char_boundary(*end)).unwrap_or(0));
    Value {
        mod_revision: stored.mod_revision,
        lease: (stored.lease != 0).then(|| format!("{:016x}", stored.lease)),
        size_bytes: stored.value.len(),
        encoding,
        text,
        is_truncated,
    }
}

fn decode(bytes: &[u8]) -> (Encoding, String) {
    let is_object =
        |one: &serde_json::Value| one["kind"].is_string() && one["apiVersion"].is_string();
    let is_text =
        |text: &&str| !text.contains(|one: char| one.is_control() && !one.is_whitespace());
    if bytes.starts_with(ENCRYPTED) {
        (Encoding::Encrypted, hex_dump(bytes))
    } else if let Some(object) = storage::decode(bytes).filter(is_object) {
        match storage::is_protobuf(bytes) {
            true => (Encoding::Protobuf, go::yaml::to_string(&object)),
            false => (Encoding::Json, go::yaml::to_string(&object)),
        }
    } else if let Some(text) = str::from_utf8(bytes).ok().filter(is_text) {
        (Encoding::Text, text.to_owned())
    } else {
        (Encoding::Binary, hex_dump(bytes))
    }
}

/// Like `hexdump -C`. It stops once it is longer than can be shown.
fn hex_dump(bytes: &[u8]) -> String {
    let mut text = String::new();
    for (line, bytes) in bytes.chunks(16).enumerate() {
        let hex = |half: &[u8]| String::from_iter(half.iter().map(|byte| format!("{byte:02x} ")));
        let hex = Vec::from_iter(bytes.chunks(8).map(hex)).join(" ");
        let shown = String::from_iter(bytes.iter().map(|byte| match byte {
            b' '..=b'~' => char::from(*byte),
            _ => '.',
        }));
        text += &format!("{:08x}  {hex:49} |{shown}|\n", line * 16);
        if text.len() > MAX_TEXT_BYTES {
            break;
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_key_survives_as_text() {
        for (key, text) in [
            (&b"/a/b"[..], "/a/b"),
            ("/é".as_bytes(), "/é"),
            (b"\\x41\n\0\xff", r"\\x41\x0a\x00\xff"),
        ] {
            assert_eq!((escape(key), unescape(text)), (text.into(), key.into()));
        }
        assert_eq!(unescape(r"\n\x+1\x4"), br"\n\x+1\x4");
    }

    #[test]
    fn values_are_shown_by_their_encoding() {
        let dump = "00000000  6b 38 73 3a 65 6e 63 3a  00                       |k8s:enc:.|\n";
        for (bytes, encoding, start) in [
            (&b"two\nlines"[..], Encoding::Text, "two\nlines"),
            (br#"{"a":1}"#, Encoding::Text, r#"{"a":1}"#),
            (
                br#"{"kind":"A","apiVersion":"b"}"#,
                Encoding::Json,
                "apiVersion: b\n",
            ),
            (b"k8s:enc:\0", Encoding::Encrypted, dump),
            (b"k8s\0\xff", Encoding::Binary, "00000000  6b 38 73 00 ff  "),
        ] {
            let (found, text) = decode(bytes);
            assert!(found == encoding && text.starts_with(start), "{text}");
        }
        let long = value(&KeyValue {
            value: "€".repeat(MAX_TEXT_BYTES).into(),
            ..KeyValue::default()
        });
        assert!(long.is_truncated && long.text.len() == MAX_TEXT_BYTES - 1);
    }
}
