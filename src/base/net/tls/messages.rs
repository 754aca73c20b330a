//! Errors for rejected certificates, with the reasons that Go gives (`crypto/x509/verify.go`).

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;

use super::{Certificate, Names, v1::check_dates};
use crate::tls_error::{LEAF_CHECK, certificate};

/// The error for a rejected server certificate. Whatever webpki found first, Go checks the
/// dates, then the name, then the chain.
pub(super) fn reject_server(
    why: &CertificateError,
    der: &CertificateDer<'_>,
    roots: &[Certificate],
    name: &ServerName<'_>,
    now: UnixTime,
) -> rustls::Error {
    let Ok((_, leaf)) = X509Certificate::from_der(der) else {
        return CertificateError::BadEncoding.into();
    };
    let names = Names::from_der(der);
    let reason = match (check_dates(&leaf, now), why) {
        (Err(dates), _) => certificate(&dates),
        (_, CertificateError::NotValidForNameContext { .. }) => wrong_name(&names, name),
        _ if !names.covers(&name.to_str()) => wrong_name(&names, name),
        (_, CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            certificate(why) + &authority_hint(&leaf, roots).unwrap_or_default()
        }
        _ => certificate(why),
    };
    // Go's clients always send the alert `bad certificate`. Of the errors that make rustls
    // send it, only this one can carry a text.
    CertificateError::NotValidForNameContext {
        expected: name.to_owned(),
        presented: vec![reason],
    }
    .into()
}

/// The error for a failed [`super::LeafCheck`]: the peer gets the alert `bad certificate`, and
/// the message is just `reason`.
pub(super) fn reject_leaf(reason: String) -> rustls::Error {
    CertificateError::NotValidForNameContext {
        expected: ServerName::try_from(LEAF_CHECK).expect("a valid name"),
        presented: vec![reason],
    }
    .into()
}

/// What Go adds when a CA has the issuer's name but a different key.
fn authority_hint(leaf: &X509Certificate<'_>, roots: &[Certificate]) -> Option<String> {
    let mut roots = roots.iter().flat_map(|der| X509Certificate::from_der(der));
    let (_, root) = roots.find(|(_, root)| root.subject().as_raw() == leaf.issuer().as_raw())?;
    let failure = match root.public_key().parsed() {
        Ok(PublicKey::EC(_)) => "x509: ECDSA verification failure",
        _ => "crypto/rsa: verification error",
    };
    let name = root
        .subject()
        .iter_common_name()
        .find_map(|name| name.as_str().ok());
    Some(format!(
        " (possibly because of \"{failure}\" while trying to verify candidate authority \
         certificate \"{}\")",
        name.unwrap_or_default()
    ))
}

fn wrong_name(names: &Names, name: &ServerName<'_>) -> String {
    let wanted = name.to_str();
    let valid = match name {
        ServerName::IpAddress(_) if names.ips.is_empty() => {
            return format!(
                "cannot validate certificate for {wanted} because it doesn't contain any IP SANs"
            );
        }
        ServerName::IpAddress(_) => names.ips.iter().map(ToString::to_string).collect(),
        _ if names.dns.is_empty() => {
            return format!("certificate is not valid for any names, but wanted to match {wanted}");
        }
        _ => names.dns.clone(),
    };
    format!(
        "certificate is valid for {}, not {wanted}",
        valid.join(", ")
    )
}
