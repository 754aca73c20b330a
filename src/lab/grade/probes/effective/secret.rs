//! The contents of Secrets.

use kube_api::object::key;
use rustls_pki_types::{CertificateDer, pem::PemObject};
use serde_json::Value;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::Related;

/// Decodes a value of a Secret's `data`.
pub(super) fn plain(encoded: &Value) -> Option<String> {
    let bytes = go::base64::decode(encoded.as_str()?).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Looks at the first certificate in `tls.crt`, if there is one.
pub(super) fn read<T>(secret: &Value, look: impl Fn(&X509Certificate<'_>) -> T) -> Option<T> {
    let der = CertificateDer::from_pem_slice(plain(&secret["data"]["tls.crt"])?.as_bytes()).ok()?;
    Some(look(&X509Certificate::from_der(&der).ok()?.1))
}

pub(super) fn signers(secret: &Value, related: &Related) -> Option<Vec<String>> {
    read(secret, |own| {
        let has_signed = |other: &&Value| {
            read(other, |ca| {
                own.verify_signature(Some(ca.public_key())).is_ok()
            }) == Some(true)
        };
        related
            .all("secrets")
            .iter()
            .filter(has_signed)
            .map(key)
            .collect()
    })
}

pub(super) fn valid_hours(secret: &Value) -> Option<i64> {
    read(secret, |own| {
        let validity = own.validity();
        (validity.not_after.timestamp() - validity.not_before.timestamp()) / 3600
    })
}
