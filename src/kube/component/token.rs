//! Service-account tokens: JSON web tokens signed with the service-account key.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as B64;
use jwt::{Key, Method, Token};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::SigningKey;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::SubjectPublicKeyInfo;

/// The issuer of the tokens in Secrets, which have no audience and don't expire.
pub const LEGACY_ISSUER: &str = "kubernetes/serviceaccount";
/// The prefix of their private claims.
pub const LEGACY_PREFIX: &str = "kubernetes.io/serviceaccount/";

const METHODS: [&str; 2] = ["RS256", "ES256"];

/// Issues and verifies tokens.
#[derive(Clone, Default)]
pub struct Tokens {
    /// The signing key, and the header of its tokens.
    signer: Option<Arc<(Key, Value)>>,
    /// The key bits of the public keys.
    keys: Vec<Vec<u8>>,
    /// The public keys as JSON web keys.
    pub web_keys: Vec<Value>,
    issuers: Vec<String>,
    /// Audiences of the API server itself.
    pub audiences: Vec<String>,
}

impl std::fmt::Debug for Tokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tokens")
            .field("issuers", &self.issuers)
            .finish_non_exhaustive()
    }
}

/// The key bits of a SubjectPublicKeyInfo.
fn public_bits(spki: &[u8]) -> Option<Vec<u8>> {
    let (_, parsed) = SubjectPublicKeyInfo::from_der(spki).ok()?;
    Some(parsed.subject_public_key.data.to_vec())
}

fn key_id(spki: &[u8]) -> String {
    B64.encode(Sha256::digest(spki))
}

/// An RSA or P-256 key in the format of RFC 7517.
fn web_key(spki: &[u8]) -> Option<Value> {
    let (_, parsed) = SubjectPublicKeyInfo::from_der(spki).ok()?;
    let unsigned = |number: &[u8]| B64.encode(number.strip_prefix(&[0]).unwrap_or(number));
    let mut key = match parsed.parsed().ok()? {
        PublicKey::RSA(key) => {
            json!({"kty": "RSA", "alg": "RS256", "n": unsigned(key.modulus), "e": unsigned(key.exponent)})
        }
        PublicKey::EC(point) if point.data().len() == 65 => {
            let (x, y) = point.data()[1..].split_at(32);
            json!({"kty": "EC", "alg": "ES256", "crv": "P-256", "x": B64.encode(x), "y": B64.encode(y)})
        }
        _ => return None,
    };
    key["use"] = "sig".into();
    key["kid"] = key_id(spki).into();
    Some(key)
}

impl Tokens {
    /// Reads the keys. `verifying` are PEM texts of public or private keys; `signing`
    /// is the PEM text of the private key.
    pub fn new(
        signing: Option<&[u8]>,
        verifying: &[Vec<u8>],
        issuers: Vec<String>,
        audiences: Vec<String>,
    ) -> Result<Tokens, String> {
        let private = |pem: &[u8]| -> Result<Arc<dyn SigningKey>, String> {
            let key = PrivateKeyDer::from_pem_slice(pem).map_err(|e| e.to_string())?;
            rustls::crypto::ring::sign::any_supported_type(&key).map_err(|e| e.to_string())
        };
        let (mut keys, mut web_keys) = (Vec::new(), Vec::new());
        for pem in verifying {
            let spki = match SubjectPublicKeyInfoDer::from_pem_slice(pem) {
                Ok(spki) => spki.to_vec(),
                Err(_) => private(pem)?
                    .public_key()
                    .ok_or("the key has no public part")?
                    .to_vec(),
            };
            keys.push(public_bits(&spki).ok_or("not a public key")?);
            web_keys.extend(web_key(&spki));
        }
        let signer = match signing {
            None => None,
            Some(pem) => {
                let key = private(pem)?;
                let spki = key.public_key().ok_or("the key has no public part")?;
                let id = key_id(&spki);
                if keys.is_empty() {
                    keys.extend(public_bits(&spki));
                    web_keys.extend(web_key(&spki));
                }
                METHODS.into_iter().find_map(|name| {
                    let key = Key::from_pem(Method::from_name(name)?, b"", pem).ok()?;
                    Some(Arc::new((key, json!({"alg": name, "kid": id}))))
                })
            }
        };
        let audiences = if audiences.is_empty() {
            issuers.clone()
        } else {
            audiences
        };
        Ok(Tokens {
            signer,
            keys,
            web_keys,
            issuers,
            audiences,
        })
    }

    /// The issuer of new tokens.
    pub fn issuer(&self) -> &str {
        self.issuers.first().map_or("", String::as_str)
    }

    /// Signs claims; `None` if there is no signing key.
    pub fn sign(&self, claims: &Value) -> Option<String> {
        let (key, header) = self.signer.as_deref()?;
        jwt::sign(key, header, claims).ok()
    }

    /// Returns a token's claims if its signature is valid. The claims aren't checked.
    fn verify(&self, token: &str) -> Option<Value> {
        let token = Token::parse(token).ok()?;
        let method = Method::from_name(token.method().filter(|name| METHODS.contains(name))?)?;
        let mut keys = self
            .keys
            .iter()
            .filter_map(|bits| Key::from_public_bits(method, bits.clone()));
        let is_valid = keys.any(|key| token.verify(&key).is_ok());
        is_valid.then(|| token.claims.into())
    }

    /// A valid token's claims, and those of the `wanted` audiences that it is for. `None` if the
    /// token isn't one of ours. Doesn't check that the account still exists.
    pub fn claims(
        &self,
        token: &str,
        wanted: &[String],
        now: i64,
    ) -> Result<Option<(Value, Vec<String>)>, String> {
        let ours = |claims: &Value| {
            claims["iss"] == LEGACY_ISSUER
                || self.issuers.iter().any(|issuer| claims["iss"] == *issuer)
        };
        let Some(claims) = self.verify(token).filter(ours) else {
            return Ok(None);
        };
        let given: Vec<String> = match &claims["aud"] {
            Value::Null => self.audiences.clone(),
            Value::String(one) => vec![one.clone()],
            _ => kube_api::object::strings(&claims, "aud")
                .map(str::to_owned)
                .collect(),
        };
        let shared: Vec<String> = given
            .iter()
            .filter(|a| wanted.contains(a))
            .cloned()
            .collect();
        if shared.is_empty() {
            let [given, wanted] =
                [&given, wanted].map(|all| all.iter().map(go::quote).collect::<Vec<_>>().join(" "));
            return Err(format!(
                "token audiences [{given}] is invalid for the target audiences [{wanted}]"
            ));
        }
        if claims["exp"].as_i64().is_some_and(|end| end <= now) {
            return Err("service account token has expired".into());
        }
        if claims["nbf"].as_i64().is_some_and(|start| start > now + 60) {
            return Err("service account token is not valid yet".into());
        }
        Ok(Some((claims, shared)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_good_until_it_expires() {
        let key = rcgen::KeyPair::generate().expect("a key");
        let pem = key.serialize_pem();
        let issuer = "https://kubernetes.default.svc.cluster.local".to_string();
        let tokens = Tokens::new(
            Some(pem.as_bytes()),
            &[key.public_key_pem().into_bytes()],
            vec![issuer.clone()],
            Vec::new(),
        )
        .expect("keys");
        let claims = json!({"iss": issuer, "aud": [issuer], "exp": 100,
            "kubernetes.io": {"namespace": "a", "serviceaccount": {"name": "b", "uid": "u"}}});
        let token = tokens.sign(&claims).expect("signs");
        let check = |token: &str, now| tokens.claims(token, &tokens.audiences, now);
        assert_eq!(check(&token, 50), Ok(Some((claims, vec![issuer]))));
        assert_eq!(
            check(&token, 100),
            Err("service account token has expired".into())
        );
        let forged = format!("{}x", &token[..token.len() - 1]);
        assert_eq!(check(&forged, 50), Ok(None));
    }
}
