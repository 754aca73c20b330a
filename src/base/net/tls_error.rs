//! Go's messages for TLS errors (Go 1.22, `crypto/tls/alert.go`, `crypto/x509/verify.go`).

use jiff::{Timestamp, tz::TimeZone};
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, InvalidMessage};

/// Stands in for the server's name in the errors of `reject_leaf`.
pub(crate) const LEAF_CHECK: &str = "leaf-check.invalid";

fn rfc3339(time: &UnixTime, zone: &TimeZone) -> String {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    let time = Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX);
    match zone.to_offset(time) {
        offset if offset.is_zero() => time.to_string(),
        offset => time.display_with_offset(offset).to_string(),
    }
}

/// Whether the peer speaks another protocol, such as plain HTTP.
pub(crate) fn is_not_tls(error: &rustls::Error) -> bool {
    use InvalidMessage::{InvalidContentType, UnknownProtocolVersion};
    matches!(
        error,
        rustls::Error::InvalidMessage(InvalidContentType | UnknownProtocolVersion)
    )
}

/// Go's message for a TLS error.
pub(crate) fn describe(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext {
            expected,
            presented,
        }) if expected.to_str() == LEAF_CHECK => presented.concat(),
        rustls::Error::InvalidCertificate(why) => format!(
            "tls: failed to verify certificate: x509: {}",
            certificate(why)
        ),
        rustls::Error::AlertReceived(alert) => {
            format!("remote error: tls: {}", alert_text(*alert))
        }
        rustls::Error::NoCertificatesPresented => {
            "tls: client didn't provide a certificate".to_owned()
        }
        _ if is_not_tls(error) => "tls: first record does not look like a TLS handshake".to_owned(),
        rustls::Error::PeerIncompatible(reason) => {
            format!("tls: no protocol or cipher suite in common ({reason:?})")
        }
        other => format!("tls: {other}"),
    }
}

pub(crate) fn certificate(why: &CertificateError) -> String {
    const DATED: &str = "certificate has expired or is not yet valid";
    match why {
        // A CA of the same name with another key does not know the certificate either.
        CertificateError::UnknownIssuer
        | CertificateError::BadSignature
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "certificate signed by unknown authority".to_owned()
        }
        CertificateError::ExpiredContext { time, not_after } => format!(
            "{DATED}: current time {} is after {}",
            rfc3339(time, go::local_zone()),
            rfc3339(not_after, &TimeZone::UTC)
        ),
        CertificateError::NotValidYetContext { time, not_before } => format!(
            "{DATED}: current time {} is before {}",
            rfc3339(time, go::local_zone()),
            rfc3339(not_before, &TimeZone::UTC)
        ),
        CertificateError::Expired | CertificateError::NotValidYet => DATED.to_owned(),
        // Made by `reject_server`.
        CertificateError::NotValidForNameContext { presented, .. } => presented.concat(),
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "certificate specifies an incompatible key usage".to_owned()
        }
        CertificateError::BadEncoding => "malformed certificate".to_owned(),
        CertificateError::Other(inner)
            if inner.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
        {
            "certificate is a CA's, and is not itself trusted".to_owned()
        }
        other => other.to_string(),
    }
}

/// The common ones of `alertText` in Go's `crypto/tls`, without its `tls: `.
fn alert_text(alert: AlertDescription) -> String {
    let text = match alert {
        AlertDescription::UnexpectedMessage => "unexpected message",
        AlertDescription::BadRecordMac => "bad record MAC",
        AlertDescription::HandshakeFailure => "handshake failure",
        AlertDescription::BadCertificate => "bad certificate",
        AlertDescription::UnsupportedCertificate => "unsupported certificate",
        AlertDescription::CertificateRevoked => "revoked certificate",
        AlertDescription::CertificateExpired => "expired certificate",
        AlertDescription::CertificateUnknown => "unknown certificate",
        AlertDescription::IllegalParameter => "illegal parameter",
        AlertDescription::UnknownCA => "unknown certificate authority",
        AlertDescription::AccessDenied => "access denied",
        AlertDescription::DecodeError => "error decoding message",
        AlertDescription::DecryptError => "error decrypting message",
        AlertDescription::ProtocolVersion => "protocol version not supported",
        AlertDescription::InsufficientSecurity => "insufficient security level",
        AlertDescription::InternalError => "internal error",
        AlertDescription::NoApplicationProtocol => "no application protocol",
        AlertDescription::CertificateRequired => "certificate required",
        other => return format!("alert({})", u8::from(other)),
    };
    text.to_owned()
}
