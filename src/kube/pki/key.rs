//! Private keys: creates them, and converts between PKCS #8, which rcgen needs, and PKCS #1 and
//! SEC 1, which kubeadm and cert-manager write.

pub use rcgen::KeyPair;
use rsa::Generate as _;
use rsa::pkcs1::EncodeRsaPrivateKey as _;
use rsa::rand_core::{TryCryptoRng, TryRng, utils};
use x509_parser::pem::Pem;

use crate::der::{self, field, sequence, tagged};

/// Object identifiers, with their tags.
const RSA: &[u8] = &[6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 1];
const EC: &[u8] = &[6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1];
const P256: &[u8] = &[6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7];
const P384: &[u8] = &[6, 5, 0x2b, 0x81, 4, 0, 0x22];
const NULL: &[u8] = &[5, 0];

/// A type and size of key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Algorithm {
    /// RSA with 2048 bits.
    Rsa2048,
    /// RSA with 3072 bits.
    Rsa3072,
    /// RSA with 4096 bits.
    Rsa4096,
    /// ECDSA on the curve P-256.
    EcdsaP256,
    /// ECDSA on the curve P-384.
    EcdsaP384,
    /// EdDSA on Curve25519.
    Ed25519,
}

impl Algorithm {
    /// That of a key; `None` for other sizes of RSA.
    pub fn of(key: &KeyPair) -> Option<Self> {
        // An RSA key is its modulus, and 14 bytes of exponent and headers.
        Some(match key.public_key_raw().len() {
            32 => Self::Ed25519,
            65 => Self::EcdsaP256,
            97 => Self::EcdsaP384,
            270 => Self::Rsa2048,
            398 => Self::Rsa3072,
            526 => Self::Rsa4096,
            _ => return None,
        })
    }

    /// A new key. An RSA key of 2048 bits takes about 60 ms, the curves take microseconds.
    ///
    /// # Errors
    /// The system's random number generator fails.
    pub fn generate(self) -> Result<KeyPair, String> {
        let curve = match self {
            Self::Rsa2048 => return rsa_key(2048),
            Self::Rsa3072 => return rsa_key(3072),
            Self::Rsa4096 => return rsa_key(4096),
            Self::EcdsaP256 => &rcgen::PKCS_ECDSA_P256_SHA256,
            Self::EcdsaP384 => &rcgen::PKCS_ECDSA_P384_SHA384,
            Self::Ed25519 => &rcgen::PKCS_ED25519,
        };
        KeyPair::generate_for(curve).map_err(|error| error.to_string())
    }
}

/// The system's random numbers, for the crate `rsa`.
struct Random;

impl TryRng for Random {
    type Error = rsa::Error;

    fn try_next_u32(&mut self) -> Result<u32, Self::Error> {
        utils::next_word_via_fill(self)
    }

    fn try_next_u64(&mut self) -> Result<u64, Self::Error> {
        utils::next_word_via_fill(self)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Self::Error> {
        for part in bytes.chunks_mut(256) {
            let random = <[u8; 256]>::try_generate().or(Err(rsa::Error::Rng))?;
            part.copy_from_slice(&random[..part.len()]);
        }
        Ok(())
    }
}

impl TryCryptoRng for Random {}

/// ring signs with RSA keys, and checks them, but can't create them.
fn rsa_key(bits: usize) -> Result<KeyPair, String> {
    let key = rsa::PrivateKey::new(&mut Random, bits).map_err(|error| error.to_string())?;
    let der = key.to_pkcs1_der().map_err(|error| error.to_string())?;
    wrap(&[RSA, NULL], der.as_bytes()).ok_or_else(|| "the new RSA key is invalid".to_owned())
}

/// Reads a key in the format of its own type, by way of PKCS #8.
fn wrap(algorithm: &[&[u8]], key: &[u8]) -> Option<KeyPair> {
    let fields = [
        tagged(2, &[0]),
        sequence(&algorithm.concat()),
        tagged(4, key),
    ];
    KeyPair::try_from(sequence(&fields.concat())).ok()
}

/// The first private key in a PEM text: PKCS #1, SEC 1 or PKCS #8.
///
/// # Errors
/// There is none. The message is client-go's.
pub fn read(pem: &str) -> Result<KeyPair, String> {
    let mut blocks = Pem::iter_from_buffer(pem.as_bytes()).map_while(Result::ok);
    let found = blocks.find_map(|Pem { label, contents }| match label.as_str() {
        "PRIVATE KEY" => KeyPair::try_from(contents).ok(),
        "RSA PRIVATE KEY" => wrap(&[RSA, NULL], &contents),
        "EC PRIVATE KEY" => wrap(&[EC, P256], &contents).or_else(|| wrap(&[EC, P384], &contents)),
        _ => None,
    });
    found.ok_or_else(|| "data does not contain a valid RSA or ECDSA private key".to_owned())
}

/// The key as Go programs write it: PKCS #1 for RSA, SEC 1 for ECDSA, and otherwise PKCS #8.
pub fn pem(key: &KeyPair) -> String {
    traditional_pem(key).unwrap_or_else(|| key.serialize_pem())
}

fn traditional_pem(key: &KeyPair) -> Option<String> {
    let algorithm = field(key.serialized_der(), 1)?;
    let inner = field(key.serialized_der(), 2)?;
    if algorithm.starts_with(RSA) {
        return Some(der::pem("RSA PRIVATE KEY", inner));
    }
    let fields = [
        tagged(2, &[1]),
        tagged(4, field(inner, 1)?),
        tagged(0xa0, algorithm.strip_prefix(EC)?),
        tagged(0xa1, &der::bits(key.public_key_raw())),
    ];
    Some(der::pem("EC PRIVATE KEY", &sequence(&fields.concat())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_in_every_format() {
        for (algorithm, label) in [
            (Algorithm::Rsa2048, "RSA PRIVATE KEY"),
            (Algorithm::EcdsaP256, "EC PRIVATE KEY"),
            (Algorithm::EcdsaP384, "EC PRIVATE KEY"),
            (Algorithm::Ed25519, "PRIVATE KEY"),
        ] {
            let key = algorithm.generate().unwrap();
            assert_eq!(Algorithm::of(&key), Some(algorithm));
            assert!(pem(&key).starts_with(&format!("-----BEGIN {label}-")));
            let after_parameters = der::pem("EC PARAMETERS", P256) + &pem(&key);
            for text in [pem(&key), key.serialize_pem(), after_parameters] {
                assert_eq!(read(&text).unwrap().public_key_raw(), key.public_key_raw());
            }
            assert!(read(&key.public_key_pem()).is_err());
        }
    }
}
