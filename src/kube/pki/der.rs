//! Writes the parts of DER and PEM that keys, certificates and requests are made of.

use base64::Engine as _;
use rcgen::{KeyPair, SigningKey as _};

/// A value with its tag and length.
pub(crate) fn tagged(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut out = vec![tag];
    // The length's bytes without leading zeros.
    let length = content.len().to_be_bytes();
    let bytes: Vec<u8> = length.into_iter().skip_while(|b| *b == 0).collect();
    match bytes[..] {
        [] => out.push(0),
        [short] if short < 0x80 => out.push(short),
        _ => {
            // A length has eight bytes at most.
            out.push(0x80 | (bytes.len() & 0x0f) as u8);
            out.extend(bytes);
        }
    }
    out.extend_from_slice(content);
    out
}

pub(crate) fn sequence(content: &[u8]) -> Vec<u8> {
    tagged(0x30, content)
}

pub(crate) fn identifier(bytes: &[u8]) -> Vec<u8> {
    tagged(0x06, bytes)
}

/// The signature's algorithm, for the kinds of keys that authorities have.
pub(crate) fn algorithm(key: &KeyPair) -> Result<Vec<u8>, String> {
    let known: [(_, &[u8], &[u8]); 4] = [
        (
            &rcgen::PKCS_ECDSA_P256_SHA256,
            &[0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2],
            &[],
        ),
        (
            &rcgen::PKCS_ECDSA_P384_SHA384,
            &[0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 3],
            &[],
        ),
        (
            &rcgen::PKCS_RSA_SHA256,
            &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 11],
            &[5, 0],
        ),
        (&rcgen::PKCS_ED25519, &[0x2b, 0x65, 0x70], &[]),
    ];
    known
        .iter()
        .find(|(known, _, _)| *known == key.algorithm())
        .map(|(_, name, parameters)| sequence(&[identifier(name), parameters.to_vec()].concat()))
        .ok_or_else(|| "the key's algorithm is not supported for signing".to_owned())
}

/// Up to 2049 a year has two digits.
pub(crate) fn moment(seconds: i64) -> Result<Vec<u8>, String> {
    let t = time::OffsetDateTime::from_unix_timestamp(seconds).map_err(|e| e.to_string())?;
    let rest = format!(
        "{:02}{:02}{:02}{:02}{:02}Z",
        u8::from(t.month()),
        t.day(),
        t.hour(),
        t.minute(),
        t.second()
    );
    Ok(if t.year() < 2050 {
        tagged(0x17, format!("{:02}{rest}", t.year() % 100).as_bytes())
    } else {
        tagged(0x18, format!("{:04}{rest}", t.year()).as_bytes())
    })
}

pub(crate) fn extension(last: u8, critical: bool, content: &[u8]) -> Vec<u8> {
    let flag = if critical {
        tagged(0x01, &[0xff])
    } else {
        Vec::new()
    };
    sequence(&[identifier(&[0x55, 0x1d, last]), flag, tagged(0x04, content)].concat())
}

pub(crate) fn validity(from: i64, until: i64) -> Result<Vec<u8>, String> {
    Ok(sequence(&[moment(from)?, moment(until)?].concat()))
}

pub(crate) fn bits(bytes: &[u8]) -> Vec<u8> {
    tagged(0x03, &[&[0], bytes].concat())
}

/// The fields as a sequence, with its signature.
pub(crate) fn signed(fields: &[Vec<u8>], key: &KeyPair) -> Result<Vec<u8>, String> {
    let content = sequence(&fields.concat());
    let signature = key.sign(&content).map_err(|error| error.to_string())?;
    Ok(sequence(
        &[content, algorithm(key)?, bits(&signature)].concat(),
    ))
}

pub(crate) fn pem(label: &str, der: &[u8]) -> String {
    let encode = |line| base64::engine::general_purpose::STANDARD.encode(line) + "\n";
    let lines = String::from_iter(der.chunks(48).map(encode));
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}

/// The content of the first value, and what follows it.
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
pub(crate) fn field(sequence: &[u8], index: usize) -> Option<&[u8]> {
    let rest = (0..index).try_fold(untagged(sequence)?.0, |rest, _| Some(untagged(rest)?.1))?;
    Some(untagged(rest)?.0)
}
