//! Private keys: creates them, and converts between PKCS #8, which rcgen needs, and the older
//! formats that are cert-manager's default.

use kube_api::object::{int, text};
use num_bigint::BigUint;
use rcgen::{KeyPair, SignatureAlgorithm};
use serde_json::Value;
use x509_parser::pem::parse_x509_pem;

/// Object identifiers, with their tags.
const RSA: &[u8] = &[6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 1];
const EC: &[u8] = &[6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1];
const P256: &[u8] = &[6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7];
const P384: &[u8] = &[6, 5, 0x2b, 0x81, 4, 0, 0x22];
const NULL: &[u8] = &[5, 0];

/// A type and size of key.
#[derive(Clone, Copy)]
pub enum Algorithm {
    /// With this many bits.
    Rsa(usize),
    Curve(&'static SignatureAlgorithm),
}

impl Algorithm {
    /// Reads a Certificate's `privateKey`.
    pub fn parse(settings: &Value) -> Result<Algorithm, String> {
        Ok(
            match (
                text(settings, "algorithm"),
                int(settings, "size").unwrap_or(0),
            ) {
                ("" | "RSA", 0 | 2048) => Algorithm::Rsa(2048),
                ("" | "RSA", 3072) => Algorithm::Rsa(3072),
                ("" | "RSA", 4096) => Algorithm::Rsa(4096),
                ("ECDSA", 0 | 256) => Algorithm::Curve(&rcgen::PKCS_ECDSA_P256_SHA256),
                ("ECDSA", 384) => Algorithm::Curve(&rcgen::PKCS_ECDSA_P384_SHA384),
                ("Ed25519", _) => Algorithm::Curve(&rcgen::PKCS_ED25519),
                (_, size) => {
                    return Err(format!(
                        "spec.privateKey.size: {size} is not supported: use 2048, 3072 or 4096 for RSA, and 256 or 384 for ECDSA"
                    ));
                }
            },
        )
    }

    /// Whether the key is of this type and size.
    pub fn fits(self, key: &KeyPair) -> bool {
        match self {
            // The modulus, with the exponent and their headers.
            Algorithm::Rsa(bits) => key.public_key_raw().len() == bits / 8 + 14,
            Algorithm::Curve(curve) => key.algorithm() == curve,
        }
    }

    /// A new key.
    pub fn generate(self) -> Result<KeyPair, String> {
        match self {
            Algorithm::Rsa(bits) => from_pkcs8(&pkcs8(&[RSA, NULL], &rsa_key(bits))),
            Algorithm::Curve(curve) => {
                KeyPair::generate_for(curve).map_err(|error| error.to_string())
            }
        }
    }
}

/// A DER value.
fn tagged(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut length = BigUint::from(content.len()).to_bytes_be();
    if content.len() >= 0x80 {
        length.insert(0, 0x80 | length.len() as u8);
    }
    [&[tag], &length[..], content].concat()
}

/// The content of the first DER value, and what follows it.
fn untagged(der: &[u8]) -> Option<(&[u8], &[u8])> {
    match *der.get(1..)? {
        [length @ ..=0x7f, ref rest @ ..] | [0x81, length, ref rest @ ..] => {
            rest.split_at_checked(length.into())
        }
        [0x82, high, low, ref rest @ ..] => {
            rest.split_at_checked(u16::from_be_bytes([high, low]).into())
        }
        _ => None,
    }
}

/// The content of a sequence's field.
fn field(sequence: &[u8], index: usize) -> Option<&[u8]> {
    let rest = (0..index).try_fold(untagged(sequence)?.0, |rest, _| Some(untagged(rest)?.1))?;
    Some(untagged(rest)?.0)
}

fn pkcs8(algorithm: &[&[u8]], key: &[u8]) -> Vec<u8> {
    let fields = [
        tagged(2, &[0]),
        tagged(0x30, &algorithm.concat()),
        tagged(4, key),
    ];
    tagged(0x30, &fields.concat())
}

fn from_pkcs8(der: &[u8]) -> Result<KeyPair, String> {
    KeyPair::try_from(der).map_err(|error| error.to_string())
}

/// Reads a key in any of the usual PEM formats.
pub fn read(pem: &str) -> Result<KeyPair, String> {
    let (_, block) =
        parse_x509_pem(pem.as_bytes()).or(Err("error decoding private key PEM block"))?;
    let key = &block.contents;
    from_pkcs8(key)
        .or_else(|_| from_pkcs8(&pkcs8(&[RSA, NULL], key)))
        .or_else(|_| from_pkcs8(&pkcs8(&[EC, P256], key)))
        .or_else(|_| from_pkcs8(&pkcs8(&[EC, P384], key)))
}

/// PEM in the format of the key's own type; `None` if it has none.
pub fn traditional_pem(key: &KeyPair) -> Option<String> {
    let (algorithm, inner) = (
        field(key.serialized_der(), 1)?,
        field(key.serialized_der(), 2)?,
    );
    let (label, der) = if algorithm.starts_with(RSA) {
        ("RSA PRIVATE KEY", inner.to_vec())
    } else {
        let fields = [
            tagged(2, &[1]),
            tagged(4, field(inner, 1)?),
            tagged(0xa0, algorithm.strip_prefix(EC)?),
            tagged(0xa1, &tagged(3, &[&[0], key.public_key_raw()].concat())),
        ];
        ("EC PRIVATE KEY", tagged(0x30, &fields.concat()))
    };
    let lines = String::from_iter(der.chunks(48).map(|line| go::base64::encode(line) + "\n"));
    Some(format!(
        "-----BEGIN {label}-----\n{lines}-----END {label}-----\n"
    ))
}

/// A new key in PKCS #1. ring signs with RSA keys, and checks them, but can't create them.
fn rsa_key(bits: usize) -> Vec<u8> {
    let e = BigUint::from(65537_u32);
    loop {
        let mut primes = [prime(bits / 2), prime(bits / 2)];
        primes.sort();
        let [q, p] = primes;
        let (p1, q1) = (&p - 1_u32, &q - 1_u32);
        let (Some(d), Some(coefficient)) = (e.modinv(&(&p1 * &q1)), q.modinv(&p)) else {
            continue;
        };
        let (n, dp, dq) = (&p * &q, &d % p1, &d % q1);
        let fields = [BigUint::ZERO, n, e, d, p, q, dp, dq, coefficient].map(|number| {
            let bytes = number.to_bytes_be();
            let sign: &[u8] = if bytes[0] < 0x80 { &[] } else { &[0] };
            tagged(2, &[sign, &bytes].concat())
        });
        return tagged(0x30, &fields.concat());
    }
}

/// A random prime of up to 2048 bits. Its two highest are set, so that a product of two has its
/// full size.
fn prime(bits: usize) -> BigUint {
    let one = BigUint::from(1_u32);
    loop {
        let mut bytes = component::random::<256>()[..bits / 8].to_vec();
        bytes[0] |= 0xc0;
        bytes[bits / 8 - 1] |= 3;
        let candidate = BigUint::from_bytes_be(&bytes);
        if (3..2000_u32)
            .step_by(2)
            .any(|small| &candidate % small == BigUint::ZERO)
        {
            continue;
        }
        // For a number that is 3 modulo 4, this is the whole Miller-Rabin test.
        let (last, half) = (&candidate - 1_u32, &candidate >> 1_u32);
        let passes = |base: u32| {
            let power = BigUint::from(base).modpow(&half, &candidate);
            power == one || power == last
        };
        if [2, 3, 5, 7, 11].into_iter().all(passes) {
            return candidate;
        }
    }
}
