//! Trusted certificate authorities, and verification of chains against them.

use std::path::Path;
use std::sync::Arc;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, DistinguishedName, Error, RootCertStore};
use x509_parser::prelude::{ExtendedKeyUsage, FromDer as _, X509Certificate};

use super::provider::{algorithms, provider};
use super::{Certificate, messages, read_file, v1};

/// Where Go looks for the system's CAs on Linux (`crypto/x509/root_linux.go`).
pub const SYSTEM_BUNDLES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// A set of CAs, cheap to clone. An empty set trusts nobody.
#[derive(Debug, Clone)]
pub struct Roots {
    store: Arc<RootCertStore>,
    certificates: Arc<[Certificate]>,
    pub(super) subjects: Arc<[DistinguishedName]>,
    has_malformed: bool,
}

impl Roots {
    /// The certificates in `pem`. Like Go's `AppendCertsFromPEM`, skips everything else.
    pub fn from_pem(pem: &[u8]) -> Self {
        let (mut store, mut certificates) = (RootCertStore::empty(), Vec::new());
        let mut has_malformed = false;
        for block in Certificate::pem_slice_iter(pem) {
            match block {
                Ok(der) if store.add(der.clone()).is_ok() => certificates.push(der),
                _ => has_malformed = true,
            }
        }
        Self {
            subjects: store.subjects().into(),
            store: Arc::new(store),
            certificates: certificates.into(),
            has_malformed,
        }
    }

    /// Reads a file that must contain at least one certificate and no malformed one.
    pub fn load(path: &Path) -> Result<Self, String> {
        let roots = Self::from_pem(&read_file(path)?);
        let reason = if roots.has_malformed {
            "x509: malformed certificate"
        } else if roots.is_empty() {
            "data does not contain any valid RSA or ECDSA certificates"
        } else {
            return Ok(roots);
        };
        Err(format!(
            "unable to load certificates from {}: {reason}",
            path.display()
        ))
    }

    /// The CAs in `$SSL_CERT_FILE`, or in the first readable file of [`SYSTEM_BUNDLES`].
    pub fn system() -> Self {
        let pem = match std::env::var_os("SSL_CERT_FILE").filter(|path| !path.is_empty()) {
            Some(path) => std::fs::read(path).ok(),
            None => SYSTEM_BUNDLES
                .iter()
                .find_map(|path| std::fs::read(path).ok()),
        };
        Self::from_pem(&pem.unwrap_or_default())
    }

    /// Whether there is no usable certificate to trust.
    pub fn is_empty(&self) -> bool {
        self.store.is_empty()
    }

    /// Whether a certificate was skipped because it could not be parsed.
    pub fn has_malformed(&self) -> bool {
        self.has_malformed
    }

    /// Whether `leaf` is itself in the set, and valid at `now` for a purpose. Go then needs no
    /// chain, even for a CA's certificate, which is what `openssl req -x509` creates.
    fn contains(
        &self,
        leaf: &CertificateDer<'_>,
        now: UnixTime,
        purpose: fn(&ExtendedKeyUsage<'_>) -> bool,
    ) -> bool {
        self.certificates.iter().any(|root| root == leaf)
            && X509Certificate::from_der(leaf).is_ok_and(|(_, leaf)| {
                v1::check_dates(&leaf, now).is_ok()
                    && leaf.extended_key_usage().is_ok_and(|usage| {
                        usage.is_none_or(|usage| usage.value.any || purpose(usage.value))
                    })
            })
    }

    /// Checks that a chain leads to one of the CAs, and is valid for a client at `now`.
    pub fn verify_client(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        if self.contains(leaf, now, |usage| usage.client_auth) {
            return Ok(());
        }
        let verifier =
            WebPkiClientVerifier::builder_with_provider(self.store.clone(), provider().into())
                .build()
                // Only an empty store fails.
                .map_err(|_| CertificateError::UnknownIssuer)?;
        match verifier.verify_client_cert(leaf, intermediates, now) {
            Ok(_) => Ok(()),
            Err(error) => Ok(v1::verify(
                &v1::parse(leaf).ok_or(error)?,
                &self.certificates,
                now,
            )?),
        }
    }

    pub(super) fn verify_server(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let verified = ParsedCertificate::try_from(leaf).and_then(|parsed| {
            if !self.contains(leaf, now, |usage| usage.server_auth) {
                verify_server_cert_signed_by_trust_anchor(
                    &parsed,
                    &self.store,
                    intermediates,
                    now,
                    algorithms().all,
                )?;
            }
            verify_server_name(&parsed, name)
        });
        verified.map_err(|error| match error {
            Error::InvalidCertificate(why) => {
                messages::reject_server(&why, leaf, &self.certificates, name, now)
            }
            other => other,
        })
    }
}
