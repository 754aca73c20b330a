//! Issues and reissues certificates. Keys are ECDSA P-256 instead of kubeadm's RSA: they are made in
//! microseconds, and every tool on a node takes them.

use core::net::IpAddr;

pub use rcgen::ExtendedKeyUsagePurpose as Usage;
use rcgen::KeyUsagePurpose::{DigitalSignature, KeyCertSign, KeyEncipherment};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair,
};
use rustls_pki_types::{CertificateDer, pem::PemObject as _};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate, parse_x509_pem};
use x509_parser::x509::AttributeTypeAndValue;

/// A certificate and its private key, as PEM text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    pub cert: String,
    pub key: String,
}

/// A certificate's validity period, in Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub from: i64,
    pub until: i64,
}

impl Validity {
    /// Valid for `days`. It starts five minutes early, for clocks that are a little behind.
    pub fn days_from(now: i64, days: i64) -> Self {
        Self {
            from: now - 300,
            until: now + days * 86_400,
        }
    }
}

/// Who a certificate is for, and what it may be used for. Empty fields are left out.
#[derive(Debug, Clone, Default)]
pub struct Subject {
    /// The common name: the user, for the API server.
    pub name: String,
    /// The organization: the user's group.
    pub group: String,
    /// The alternative names: DNS names and IP addresses.
    pub hosts: Vec<String>,
    pub usages: Vec<Usage>,
}

/// Why no certificate could be issued.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// An invalid input: which one, and why.
    #[error("{0} is invalid: {1}")]
    Unreadable(&'static str, String),
    #[error("{0}")]
    Issue(#[from] rcgen::Error),
}

fn der(pem: &str, whose: &'static str) -> Result<Vec<u8>, CertificateError> {
    parse_x509_pem(pem.as_bytes())
        .map(|(_, pem)| pem.contents)
        .map_err(|error| CertificateError::Unreadable(whose, error.to_string()))
}

fn time(seconds: i64) -> Result<time::OffsetDateTime, CertificateError> {
    time::OffsetDateTime::from_unix_timestamp(seconds)
        .map_err(|error| CertificateError::Unreadable("the new validity period", error.to_string()))
}

/// The address in an alternative name; `None` unless it has 4 or 16 bytes.
pub(crate) fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or(<[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

impl Subject {
    /// That of an existing certificate, which errors call `whose`.
    fn read(pem: &str, whose: &'static str) -> Result<Self, CertificateError> {
        let bytes = der(pem, whose)?;
        let (_, cert) = X509Certificate::from_der(&bytes)
            .map_err(|error| CertificateError::Unreadable(whose, error.to_string()))?;
        let text = |part: &AttributeTypeAndValue<'_>| part.as_str().ok().map(str::to_owned);
        let name = cert.subject().iter_common_name().filter_map(text).last();
        let group = cert.subject().iter_organization().filter_map(text).last();
        let names = cert.subject_alternative_name().ok().flatten();
        let names = names.iter().flat_map(|names| &names.value.general_names);
        let hosts = names.filter_map(|name| match name {
            GeneralName::DNSName(name) => Some((*name).to_owned()),
            GeneralName::IPAddress(bytes) => Some(ip_address(bytes)?.to_string()),
            _ => None,
        });
        let mut usages = Vec::new();
        if let Ok(Some(usage)) = cert.extended_key_usage() {
            usages.extend(usage.value.server_auth.then_some(Usage::ServerAuth));
            usages.extend(usage.value.client_auth.then_some(Usage::ClientAuth));
        }
        Ok(Self {
            name: name.unwrap_or_default(),
            group: group.unwrap_or_default(),
            hosts: hosts.collect(),
            usages,
        })
    }

    /// Creates a key and a certificate that `authority` signs; without one, a self-signed CA.
    ///
    /// # Errors
    /// A name is not valid in a certificate, or the authority can't be parsed.
    pub fn issue(
        self,
        authority: Option<&Pair>,
        valid: Validity,
    ) -> Result<Pair, CertificateError> {
        let mut params = CertificateParams::new(self.hosts)?;
        (params.not_before, params.not_after) = (time(valid.from)?, time(valid.until)?);
        params.distinguished_name = DistinguishedName::new();
        // In the order in which kubeadm writes them.
        let parts = [
            (DnType::OrganizationName, self.group),
            (DnType::CommonName, self.name),
        ];
        for (kind, text) in parts.into_iter().filter(|(_, text)| !text.is_empty()) {
            params.distinguished_name.push(kind, text);
        }
        params.key_usages = vec![DigitalSignature, KeyEncipherment];
        params.extended_key_usages = self.usages;
        let key = KeyPair::generate()?;
        let cert = if let Some(authority) = authority {
            params.use_authority_key_identifier_extension = true;
            let authority_key = KeyPair::from_pem(&authority.key)?;
            params.signed_by(
                &key,
                &Issuer::from_ca_cert_pem(&authority.cert, authority_key)?,
            )?
        } else {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.key_usages.push(KeyCertSign);
            params.self_signed(&key)?
        };
        Ok(Pair {
            cert: cert.pem(),
            key: key.serialize_pem(),
        })
    }
}

/// Reissues `old` with the same subject, SANs and usages and a new key, signed by the given CA.
///
/// # Errors
/// A certificate or key can't be parsed.
pub fn reissue(
    old: &str,
    authority_cert: &str,
    authority_key: &str,
    valid: Validity,
) -> Result<Pair, CertificateError> {
    let (cert, key) = (authority_cert.into(), authority_key.into());
    Subject::read(old, "the old certificate")?.issue(Some(&Pair { cert, key }), valid)
}

/// Creates an untrusted CA with the same subject as `cert`.
///
/// # Errors
/// `cert` can't be parsed.
pub fn impostor(cert: &str, valid: Validity) -> Result<Pair, CertificateError> {
    Subject::read(cert, "the CA certificate")?.issue(None, valid)
}

/// When the first certificate in a PEM file expires, in Unix seconds.
///
/// # Errors
/// There is none, or it can't be parsed.
pub fn expiry(pem: &[u8]) -> Result<i64, String> {
    let der = CertificateDer::from_pem_slice(pem).map_err(|error| error.to_string())?;
    let (_, cert) = X509Certificate::from_der(&der).map_err(|error| error.to_string())?;
    Ok(cert.validity().not_after.timestamp())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Validity = Validity {
        from: 1_700_000_000,
        until: 4_000_000_000,
    };

    fn authority() -> Pair {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params
            .distinguished_name
            .push(DnType::CommonName, "etcd-ca");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let cert = params.self_signed(&key).unwrap();
        Pair {
            cert: cert.pem(),
            key: key.serialize_pem(),
        }
    }

    fn leaf(authority: &Pair) -> String {
        let mut params = CertificateParams::new(vec!["node".into(), "10.0.0.1".into()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, "node");
        params.extended_key_usages = vec![Usage::ServerAuth, Usage::ClientAuth];
        let issuer =
            Issuer::from_ca_cert_pem(&authority.cert, KeyPair::from_pem(&authority.key).unwrap())
                .unwrap();
        params
            .signed_by(&KeyPair::generate().unwrap(), &issuer)
            .unwrap()
            .pem()
    }

    #[test]
    fn a_reissued_certificate_says_what_the_old_one_said() {
        let authority = authority();
        let old = leaf(&authority);
        let new = reissue(&old, &authority.cert, &authority.key, LONG).unwrap();
        let (old, new) = (der(&old, "").unwrap(), der(&new.cert, "").unwrap());
        let (_, old) = X509Certificate::from_der(&old).unwrap();
        let (_, new) = X509Certificate::from_der(&new).unwrap();
        assert_eq!(old.subject(), new.subject());
        assert_eq!(
            old.subject_alternative_name().unwrap().unwrap().value,
            new.subject_alternative_name().unwrap().unwrap().value
        );
        assert_eq!(
            old.extended_key_usage().unwrap().unwrap().value,
            new.extended_key_usage().unwrap().unwrap().value
        );
        assert_eq!(new.validity().not_after.timestamp(), LONG.until);
        assert_ne!(old.public_key().raw, new.public_key().raw);
    }

    #[test]
    fn an_impostor_has_the_name_and_another_key() {
        let authority = authority();
        let other = impostor(&authority.cert, LONG).unwrap();
        let (own, other) = (
            der(&authority.cert, "").unwrap(),
            der(&other.cert, "").unwrap(),
        );
        let (_, own) = X509Certificate::from_der(&own).unwrap();
        let (_, other) = X509Certificate::from_der(&other).unwrap();
        assert_eq!(own.subject(), other.subject());
        assert!(other.verify_signature(Some(own.public_key())).is_err());
    }

    #[test]
    fn what_is_no_certificate_is_named() {
        let authority = authority();
        let error = reissue("nonsense", &authority.cert, &authority.key, LONG).unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("the old certificate is invalid")
        );
    }
}
