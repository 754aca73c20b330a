//! Service-account tokens: JSON web tokens signed with the service-account key.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as B64;
use rustls::SignatureScheme;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::SigningKey;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use x509_parser::prelude::FromDer;
use x509_parser::x509::SubjectPublicKeyInfo;

/// The issuer of the tokens in Secrets, which have no audience and don't expire.
pub const LEGACY_ISSUER: &str = "kubernetes/serviceaccount";
/// The prefix of their private claims.
pub const LEGACY_PREFIX: &str = "kubernetes.io/serviceaccount/";

/// A public key that tokens are checked with.
#[derive(Debug, Clone)]
struct PublicKey {
    /// The key bits of its SubjectPublicKeyInfo.
    bits: Vec<u8>,
}

/// Issues and verifies tokens.
#[derive(Clone, Default)]
pub struct Tokens {
    signer: Option<(Arc<dyn SigningKey>, String)>,
    keys: Vec<PublicKey>,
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

fn public_key(spki: &[u8]) -> Option<PublicKey> {
    let (_, parsed) = SubjectPublicKeyInfo::from_der(spki).ok()?;
    Some(PublicKey {
        bits: parsed.subject_public_key.data.to_vec(),
    })
}

fn key_id(spki: &[u8]) -> String {
    B64.encode(Sha256::digest(spki))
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
        let mut keys = Vec::new();
        for pem in verifying {
            let spki = match SubjectPublicKeyInfoDer::from_pem_slice(pem) {
                Ok(spki) => spki.to_vec(),
                Err(_) => private(pem)?
                    .public_key()
                    .ok_or("the key has no public part")?
                    .to_vec(),
            };
            keys.push(public_key(&spki).ok_or("not a public key")?);
        }
        let signer = match signing {
            None => None,
            Some(pem) => {
                let key = private(pem)?;
                let spki = key.public_key().ok_or("the key has no public part")?;
                let id = key_id(&spki);
                if keys.is_empty() {
                    keys.extend(public_key(&spki));
                }
                Some((key, id))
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
        let (key, id) = self.signer.as_ref()?;
        let schemes = [
            SignatureScheme::RSA_PKCS1_SHA256,
            SignatureScheme::ECDSA_NISTP256_SHA256,
        ];
        let signer = key.choose_scheme(&schemes)?;
        let elliptic = signer.scheme() == SignatureScheme::ECDSA_NISTP256_SHA256;
        let header = json!({"alg": if elliptic { "ES256" } else { "RS256" }, "kid": id});
        let text = format!(
            "{}.{}",
            B64.encode(header.to_string()),
            B64.encode(claims.to_string())
        );
        let signature = signer.sign(text.as_bytes()).ok()?;
        let signature = if elliptic {
            raw_signature(&signature)?
        } else {
            signature
        };
        Some(format!("{text}.{}", B64.encode(signature)))
    }

    /// Returns a token's claims if its signature is valid. The claims aren't checked.
    fn verify(&self, token: &str) -> Option<Value> {
        let mut parts = token.split('.');
        let (header, claims, signature) = (parts.next()?, parts.next()?, parts.next()?);
        if parts.next().is_some() {
            return None;
        }
        let text = &token[..header.len() + 1 + claims.len()];
        let header: Value = serde_json::from_slice(&B64.decode(header).ok()?).ok()?;
        let signature = B64.decode(signature).ok()?;
        let (scheme, signature) = match header["alg"].as_str()? {
            "RS256" => (SignatureScheme::RSA_PKCS1_SHA256, signature),
            "ES256" => (
                SignatureScheme::ECDSA_NISTP256_SHA256,
                der_signature(&signature)?,
            ),
            _ => return None,
        };
        let provider = rustls::crypto::ring::default_provider();
        let algorithms = provider
            .signature_verification_algorithms
            .mapping
            .iter()
            .find(|(known, _)| *known == scheme)?
            .1;
        let good = self.keys.iter().any(|key| {
            algorithms.iter().any(|algorithm| {
                algorithm
                    .verify_signature(&key.bits, text.as_bytes(), &signature)
                    .is_ok()
            })
        });
        if !good {
            return None;
        }
        serde_json::from_slice(&B64.decode(claims).ok()?).ok()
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

/// Converts an ASN.1 signature to JWT's fixed-width `r || s` form.
fn raw_signature(der: &[u8]) -> Option<Vec<u8>> {
    let body = der.strip_prefix(&[0x30])?;
    let (length, mut rest) = body.split_first()?;
    if usize::from(*length) != rest.len() {
        return None;
    }
    let mut out = Vec::with_capacity(64);
    for _ in 0..2 {
        let tail = rest.strip_prefix(&[0x02])?;
        let (length, tail) = tail.split_first()?;
        let (number, tail) = tail.split_at_checked(usize::from(*length))?;
        let number = number.strip_prefix(&[0]).unwrap_or(number);
        out.extend(std::iter::repeat_n(0, 32usize.checked_sub(number.len())?));
        out.extend_from_slice(number);
        rest = tail;
    }
    Some(out)
}

/// Converts a fixed-width `r || s` signature to ASN.1.
fn der_signature(raw: &[u8]) -> Option<Vec<u8>> {
    if raw.len() != 64 {
        return None;
    }
    let mut body = Vec::with_capacity(72);
    for half in raw.chunks(32) {
        let start = half.iter().position(|b| *b != 0).unwrap_or(31);
        let number = &half[start..];
        let pad = usize::from(number[0] & 0x80 != 0);
        body.push(0x02);
        body.push((number.len() + pad) as u8);
        body.extend(std::iter::repeat_n(0, pad));
        body.extend_from_slice(number);
    }
    let mut out = vec![0x30, body.len() as u8];
    out.extend(body);
    Some(out)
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
