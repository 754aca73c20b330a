//! Just enough of protobuf's wire form for strings and nested messages.

fn varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Appends what precedes a string or a message of this length.
pub fn header(out: &mut Vec<u8>, field: u32, length: usize) {
    varint(out, u64::from(field) << 3 | 2);
    varint(out, length as u64);
}

fn bytes(out: &mut Vec<u8>, field: u32, value: &[u8]) {
    header(out, field, value.len());
    out.extend_from_slice(value);
}

/// Appends a string field.
pub fn string(out: &mut Vec<u8>, field: u32, value: &str) {
    bytes(out, field, value.as_bytes());
}

/// Appends a nested message.
pub fn message(out: &mut Vec<u8>, field: u32, value: &[u8]) {
    bytes(out, field, value);
}

/// The content of a message's first field, which must be a string or a message with a number
/// below 16, and the other fields.
pub fn split_first(message: &[u8]) -> Option<(&[u8], &[u8])> {
    let rest = message.get(1..)?;
    let last = rest.iter().position(|byte| *byte < 0x80)?;
    let (length, rest) = rest.split_at(last + 1);
    let digits = length.iter().rev().map(|byte| usize::from(byte & 0x7f));
    rest.split_at_checked(digits.fold(0, |sum, digit| sum << 7 | digit))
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
