//! Go's `strconv`: numbers, booleans and quoted strings, with Go's error messages.

mod quote;
#[cfg(test)]
mod tests;

pub use quote::{UnquoteError, quote, quote_char, unescape, unquote};

/// A number or boolean that could not be parsed (`strconv.NumError`).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("strconv.{function}: parsing {}: {reason}", quote(text))]
pub struct ParseError {
    function: &'static str,
    text: Vec<u8>,
    reason: Reason,
}

impl ParseError {
    fn new(function: &'static str, text: &[u8], reason: Reason) -> Self {
        Self {
            function,
            text: text.to_vec(),
            reason,
        }
    }

    /// Whether the text is a number, but too large for its type.
    pub fn is_out_of_range(&self) -> bool {
        self.reason == Reason::Range
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum Reason {
    #[error("invalid syntax")]
    Syntax,
    #[error("value out of range")]
    Range,
}

/// Parses a signed number that fits in `bits` bits (1 to 64). With `base` 0 the prefix selects
/// the base (`0x`, `0o`, `0b`, `0`), and underscores may separate digits.
pub fn parse_int(text: &[u8], base: u32, bits: u32) -> Result<i64, ParseError> {
    let fail = |reason| ParseError::new("ParseInt", text, reason);
    let (sign, digits) = match text {
        [b'+', digits @ ..] => (1, digits),
        [b'-', digits @ ..] => (-1, digits),
        _ => (1, text),
    };
    let value = sign * i128::from(parse_magnitude(digits, base, bits).map_err(fail)?);
    let limit = 1 << (bits - 1);
    if (-limit..limit).contains(&value) {
        Ok(value as i64)
    } else {
        Err(fail(Reason::Range))
    }
}

/// Like [`parse_int`], for an unsigned number.
pub fn parse_uint(text: &[u8], base: u32, bits: u32) -> Result<u64, ParseError> {
    parse_magnitude(text, base, bits).map_err(|reason| ParseError::new("ParseUint", text, reason))
}

/// [`parse_int`] with 64 bits.
pub fn parse_i64(text: &[u8], base: u32) -> Result<i64, ParseError> {
    parse_int(text, base, 64)
}

/// [`parse_uint`] with 64 bits.
pub fn parse_u64(text: &[u8], base: u32) -> Result<u64, ParseError> {
    parse_uint(text, base, 64)
}

/// Parses a signed decimal number.
pub fn atoi(text: &str) -> Result<i64, ParseError> {
    parse_i64(text.as_bytes(), 10).map_err(|error| ParseError {
        function: "Atoi",
        ..error
    })
}

/// Parses a boolean: `1`, `t`, `T`, `true`, `TRUE`, `True`, or their opposites.
pub fn parse_bool(text: &[u8]) -> Result<bool, ParseError> {
    match text {
        b"1" | b"t" | b"T" | b"true" | b"TRUE" | b"True" => Ok(true),
        b"0" | b"f" | b"F" | b"false" | b"FALSE" | b"False" => Ok(false),
        _ => Err(ParseError::new("ParseBool", text, Reason::Syntax)),
    }
}

fn parse_magnitude(text: &[u8], base: u32, bits: u32) -> Result<u64, Reason> {
    let (radix, digits) = if base == 0 {
        detect_base(text)
    } else {
        (base, text)
    };
    let mut value: u128 = 0;
    for &byte in digits.iter().filter(|&&byte| base != 0 || byte != b'_') {
        let digit = char::from(byte).to_digit(radix).ok_or(Reason::Syntax)?;
        value = value * u128::from(radix) + u128::from(digit);
        if value >> bits != 0 {
            return Err(Reason::Range);
        }
    }
    if digits.is_empty() || text.split(|&byte| byte == b'_').any(<[u8]>::is_empty) {
        return Err(Reason::Syntax);
    }
    Ok(value as u64)
}

fn detect_base(text: &[u8]) -> (u32, &[u8]) {
    match text {
        [b'0', b'x' | b'X', rest @ ..] => (16, rest),
        [b'0', b'o' | b'O', rest @ ..] => (8, rest),
        [b'0', b'b' | b'B', rest @ ..] => (2, rest),
        [b'0', rest @ ..] if !rest.is_empty() => (8, rest),
        _ => (10, text),
    }
}
