//! `base64.StdEncoding`.

use base64::DecodeError::{InvalidByte, InvalidLastSymbol};
use base64::{Engine as _, engine::general_purpose::STANDARD};

/// Encodes with padding.
pub fn encode(bytes: impl AsRef<[u8]>) -> String {
    STANDARD.encode(bytes)
}

/// Decodes padded text.
///
/// # Errors
/// Go's message, which has the position of the bad byte or of the incomplete group of four.
pub fn decode(text: impl AsRef<[u8]>) -> Result<Vec<u8>, String> {
    STANDARD.decode(&text).map_err(|error| {
        let at = match error {
            InvalidByte(at, _) | InvalidLastSymbol(at, _) => at,
            _ => text.as_ref().len() / 4 * 4,
        };
        format!("illegal base64 data at input byte {at}")
    })
}
