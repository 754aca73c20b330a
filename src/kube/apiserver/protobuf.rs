//! Just enough of protobuf's wire form to write strings and nested messages.

fn varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

fn bytes(out: &mut Vec<u8>, field: u32, value: &[u8]) {
    varint(out, u64::from(field) << 3 | 2);
    varint(out, value.len() as u64);
    out.extend_from_slice(value);
}

/// Appends a string field.
pub(crate) fn string(out: &mut Vec<u8>, field: u32, value: &str) {
    bytes(out, field, value.as_bytes());
}

/// Appends a nested message.
pub(crate) fn message(out: &mut Vec<u8>, field: u32, value: &[u8]) {
    bytes(out, field, value);
}

#[cfg(test)]
mod tests {
    #[test]
    fn fields_have_tag_length_and_bytes() {
        let mut out = Vec::new();
        super::string(&mut out, 31, "a");
        assert_eq!(out, [0xfa, 0x01, 1, b'a']);
    }
}
