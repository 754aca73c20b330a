//! JSON web tokens (RFC 7519): keys, signing and verification, for etcd's auth tokens and for
//! service-account tokens. Callers check the claims.
//!
//! Libraries do the cryptography. Error messages are those of etcd and golang-jwt 4.4.
#![forbid(unsafe_code)]

mod keys;

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD as BASE64};
use serde_json::{Map, Value};

pub use keys::{Key, Method};

/// Makes a token. The header's `alg` must name the key's method.
///
/// # Errors
/// The key has no private half, or doesn't fit its method.
pub fn sign(key: &Key, header: &Value, claims: &Value) -> Result<String, String> {
    let [header, claims] = [header, claims].map(|part| BASE64.encode(part.to_string()));
    let signed = format!("{header}.{claims}");
    let signature = key.sign(signed.as_bytes())?;
    Ok(format!("{signed}.{}", BASE64.encode(signature)))
}

/// A parsed token. Its claims can't be trusted until [`Token::verify`] has succeeded.
pub struct Token<'a> {
    /// The payload.
    pub claims: Map<String, Value>,
    header: Map<String, Value>,
    signed: &'a str,
    signature: &'a str,
}

impl<'a> Token<'a> {
    /// Parses `header.claims.signature`.
    pub fn parse(text: &'a str) -> Result<Self, &'static str> {
        let segments: Vec<&str> = text.splitn(4, '.').collect();
        let [header, claims, signature] = segments[..] else {
            return Err("token contains an invalid number of segments");
        };
        let decode = |segment: &str| serde_json::from_slice(&BASE64.decode(segment).ok()?).ok();
        Ok(Self {
            signed: &text[..header.len() + 1 + claims.len()],
            header: decode(header).ok_or("the header is not base64-encoded JSON")?,
            claims: decode(claims).ok_or("the claims are not base64-encoded JSON")?,
            signature,
        })
    }

    /// The signing method that the token claims, such as `RS256`.
    pub fn method(&self) -> Option<&str> {
        self.header.get("alg")?.as_str()
    }

    /// Checks the signature, with the key's method and not the token's.
    pub fn verify(&self, key: &Key) -> Result<(), &'static str> {
        let signature = BASE64.decode(self.signature);
        let signature = signature.map_err(|_| "the signature is not base64")?;
        match key.verify(self.signed.as_bytes(), &signature) {
            true => Ok(()),
            false => Err("signature is invalid"),
        }
    }
}
