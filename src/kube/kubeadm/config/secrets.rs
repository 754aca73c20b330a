//! The formats of bootstrap tokens and certificate keys.

use crate::error::Result;

/// The format of a token, as messages quote it.
pub(crate) const PATTERN: &str = r#""\\A([a-z0-9]{6})\\.([a-z0-9]{16})\\z""#;

/// Whether `text` consists of this many lower-case letters and digits.
pub(crate) fn is_part(text: &str, length: usize) -> bool {
    text.len() == length
        && text
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
}

/// A token's ID and its secret.
pub(crate) fn split(token: &str) -> Result<(&str, &str)> {
    let parts = token
        .split_once('.')
        .filter(|(id, secret)| is_part(id, 6) && is_part(secret, 16));
    parts.ok_or_else(|| format!("the bootstrap token {token:?} was not of the form {PATTERN}"))
}

/// Reads hexadecimal digits, with Go's errors.
pub(crate) fn decode_hex(text: &str) -> Result<Vec<u8>> {
    let digit = |c: char| {
        c.to_digit(16)
            .ok_or_else(|| format!("encoding/hex: invalid byte: U+{:04X} {c:?}", u32::from(c)))
    };
    let digits = text.chars().map(digit).collect::<Result<Vec<u32>>>()?;
    let byte = |pair: &[u32]| match *pair {
        [high, low] => Ok((high * 16 + low) as u8),
        _ => Err("encoding/hex: odd length hex string".to_owned()),
    };
    digits.chunks(2).map(byte).collect()
}
