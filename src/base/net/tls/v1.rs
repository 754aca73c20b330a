//! X.509 version 1 client certificates, which Go accepts and webpki does not. Before OpenSSL
//! 3.2, `openssl x509 -req` creates them unless it is given extensions.
//!
//! They have no extensions, so only the dates and the signature need checking. The issuer must
//! be a trusted CA itself: intermediates are not followed.

use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::{SignatureVerificationAlgorithm, UnixTime};
use x509_parser::asn1_rs::Any;
use x509_parser::prelude::{ASN1Time, FromDer as _, X509Certificate, X509Version};

use super::{Certificate, provider::algorithms};

/// `None` for anything but a version 1 certificate.
pub(super) fn parse(der: &[u8]) -> Option<X509Certificate<'_>> {
    let (rest, certificate) = X509Certificate::from_der(der).ok()?;
    let is_v1 = certificate.version() == X509Version::V1 && certificate.extensions().is_empty();
    (is_v1 && rest.is_empty()).then_some(certificate)
}

pub(super) fn verify(
    leaf: &X509Certificate<'_>,
    roots: &[Certificate],
    now: UnixTime,
) -> Result<(), CertificateError> {
    check_dates(leaf, now)?;
    let (signed, signature) = (leaf.tbs_certificate.as_ref(), &leaf.signature_value.data);
    let mut roots = roots.iter().flat_map(|der| X509Certificate::from_der(der));
    let trusted = roots.any(|(_, root)| {
        root.subject().as_raw() == leaf.issuer().as_raw()
            && (root.is_ca() || root.version() == X509Version::V1)
            && check_dates(&root, now).is_ok()
            && has_signed(&root, algorithms().all, signed, signature)
    });
    trusted.then_some(()).ok_or(CertificateError::UnknownIssuer)
}

/// Checks the validity period of a certificate of any version.
pub(super) fn check_dates(
    certificate: &X509Certificate<'_>,
    time: UnixTime,
) -> Result<(), CertificateError> {
    let unix = |date: ASN1Time| {
        UnixTime::since_unix_epoch(Duration::from_secs(
            date.timestamp().try_into().unwrap_or(0),
        ))
    };
    let validity = certificate.validity();
    let (not_before, not_after) = (unix(validity.not_before), unix(validity.not_after));
    if time < not_before {
        Err(CertificateError::NotValidYetContext { time, not_before })
    } else if time > not_after {
        Err(CertificateError::ExpiredContext { time, not_after })
    } else {
        Ok(())
    }
}

/// Whether the key of `signer` made the signature, with one of the algorithms.
pub(super) fn has_signed(
    signer: &X509Certificate<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = signer.public_key();
    // SubjectPublicKeyInfo is a sequence that starts with the key's AlgorithmIdentifier.
    let Ok((_, key_type)) = Any::from_der(key.raw).and_then(|(_, info)| Any::from_der(info.data))
    else {
        return false;
    };
    algorithms.iter().any(|algorithm| {
        algorithm.public_key_alg_id().as_ref() == key_type.data
            && algorithm
                .verify_signature(&key.subject_public_key.data, message, signature)
                .is_ok()
    })
}
