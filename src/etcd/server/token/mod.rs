//! Authentication tokens (`server/auth/store.go`, `--auth-token`).

mod jwt;
mod simple;

use std::{collections::BTreeMap, time::Duration};

pub(crate) use self::jwt::Jwt;
pub(crate) use simple::Simple;

/// etcd's message for invalid options.
const BAD_OPTIONS: &str = "auth: invalid auth options";

/// Issues tokens and resolves them to users.
pub(crate) enum Tokens {
    /// Random strings that each member keeps in memory.
    Simple(Simple),
    /// Stateless signed claims.
    Jwt(Box<Jwt>),
    /// `--auth-token=""`: no tokens are issued, and users authenticate by certificate.
    Disabled,
}

impl Tokens {
    /// Reads `--auth-token` and the key files that it names.
    ///
    /// # Errors
    /// The options are invalid. The message is etcd's.
    pub(crate) fn new(options: &str, simple_ttl: Duration) -> Result<Self, String> {
        let (kind, options) = split_options(options)?;
        match kind {
            "simple" => {
                crate::warn!(
                    "auth/store.go:1241",
                    "simple token is not cryptographically signed"
                );
                Ok(Self::Simple(Simple::new(simple_ttl)))
            }
            "jwt" => Jwt::new(&options).map(|jwt| Self::Jwt(Box::new(jwt))),
            "" => Ok(Self::Disabled),
            other => {
                crate::warn!("auth/store.go:1253", "unknown token type",
                    "type" => other, "error" => BAD_OPTIONS);
                Err(BAD_OPTIONS.into())
            }
        }
    }
}

/// Splits `jwt,sign-method=RS256,…` into the kind and its options.
fn split_options(text: &str) -> Result<(&str, BTreeMap<&str, &str>), String> {
    let mut words = text.split(',');
    let kind = words.next().unwrap_or_default();
    let mut options = BTreeMap::new();
    for word in words {
        let mut pair = word.split('=');
        let (Some(name), Some(value), None) = (pair.next(), pair.next(), pair.next()) else {
            crate::error!("auth/store.go:1204", "invalid token option", "option" => text);
            return Err(BAD_OPTIONS.into());
        };
        if options.insert(name, value).is_some() {
            crate::error!("auth/store.go:1211", "invalid token option",
                "option" => text, "duplicate-parameter" => name);
            return Err(BAD_OPTIONS.into());
        }
    }
    Ok((kind, options))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_pairs_that_do_not_repeat() {
        let ttl = Duration::ZERO;
        let error = |text: &str| Tokens::new(text, ttl).map(drop).unwrap_err();
        assert!(matches!(
            Tokens::new("simple,a=b", ttl),
            Ok(Tokens::Simple(_))
        ));
        assert!(matches!(Tokens::new("", ttl), Ok(Tokens::Disabled)));
        for text in ["foo", "simple,foo", "jwt,a=b,a=c", "jwt,a=b=c", "jwt"] {
            assert_eq!(error(text), BAD_OPTIONS, "{text}");
        }
        assert_eq!(
            error("jwt,sign-method=none"),
            "unsupported signing method: *jwt.signingMethodNone"
        );
        assert_eq!(
            error("jwt,sign-method=EdDSA"),
            "unsupported signing method: *jwt.SigningMethodEd25519"
        );
        for method in ["HS256", "RS256", "PS512", "ES384", "ES512"] {
            let text = format!("jwt,sign-method={method}");
            assert_eq!(error(&text), "auth: missing key data", "{method}");
        }
        assert_eq!(error("jwt,sign-method=HS256,ttl=x"), BAD_OPTIONS);
        assert_eq!(
            error("jwt,sign-method=RS256,pub-key=/nonexistent"),
            BAD_OPTIONS
        );
    }
}
