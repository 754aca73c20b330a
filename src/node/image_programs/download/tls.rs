//! TLS as with OpenSSL, which is more lenient than Go: it accepts a self-signed CA certificate as
//! the server's, and falls back to the common name.

use std::{fs, io, sync::Arc};

use net::tls::{self, Certificate, Names, Policy, Roots, Trust};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{UnixTime, pem::PemObject as _};
use rustls::{ClientConnection, RootCertStore, server::ParsedCertificate, sign::SingleCertAndKey};
use x509_parser::parse_x509_certificate;

use crate::web::Stream;

pub(crate) enum Failure {
    /// The path of an unusable CA file.
    CaFile(String),
    /// Why the client's certificate or key is unusable.
    Identity(String),
    NoVersion,
    Handshake(io::Error),
    /// OpenSSL's reason.
    Untrusted(&'static str),
    /// With the common name if the certificate has no other names.
    WrongName(Option<String>),
}

#[derive(Default)]
pub(crate) struct Tls<'a> {
    pub is_insecure: bool,
    /// `None` means the system's CAs.
    pub ca_file: Option<&'a str>,
    pub certificate_file: Option<&'a str>,
    /// `None` means that the key is in the certificate's file.
    pub key_file: Option<&'a str>,
    pub policy: Policy,
}

impl Tls<'_> {
    pub(crate) fn handshake(
        &self,
        host: &str,
        mut socket: &mut dyn Stream,
    ) -> Result<ClientConnection, Failure> {
        let ca_pem = match self.ca_file {
            _ if self.is_insecure => Vec::new(),
            Some(path) => fs::read(path)
                .ok()
                .filter(|pem| !Roots::from_pem(pem).is_empty())
                .ok_or(Failure::CaFile(path.into()))?,
            None => tls::SYSTEM_BUNDLES
                .iter()
                .find_map(|path| fs::read(path).ok())
                .unwrap_or_default(),
        };
        let load =
            |path: &str| tls::load_key_pair(path.as_ref(), self.key_file.unwrap_or(path).as_ref());
        let identity = self
            .certificate_file
            .map(load)
            .transpose()
            .map_err(Failure::Identity)?;
        let identity = identity.map(|pair| Arc::new(SingleCertAndKey::from(pair)) as _);
        // The certificate is verified below, before any request is sent.
        let config = self
            .policy
            .client(Trust::Any, identity)
            .map_err(|_| Failure::NoVersion)?;
        let name = host
            .to_owned()
            .try_into()
            .map_err(|_| Failure::WrongName(None))?;
        let mut session = ClientConnection::new(config, name).map_err(|_| Failure::NoVersion)?;
        while session.is_handshaking() {
            session
                .complete_io(&mut socket)
                .map_err(Failure::Handshake)?;
        }
        if !self.is_insecure {
            verify(
                session.peer_certificates().unwrap_or_default(),
                &ca_pem,
                host,
            )?;
        }
        Ok(session)
    }
}

fn verify(chain: &[Certificate], ca_pem: &[u8], host: &str) -> Result<(), Failure> {
    const NO_ISSUER: Failure = Failure::Untrusted("unable to get local issuer certificate");
    let (leaf, intermediates) = chain.split_first().ok_or(NO_ISSUER)?;
    let (_, parsed) = parse_x509_certificate(leaf).map_err(|_| NO_ISSUER)?;
    let (validity, now) = (parsed.validity(), jiff::Timestamp::now().as_second());
    if now > validity.not_after.timestamp() {
        return Err(Failure::Untrusted("certificate has expired"));
    } else if now < validity.not_before.timestamp() {
        return Err(Failure::Untrusted("certificate is not yet valid"));
    }
    let is_self_signed = parsed.subject() == parsed.issuer();
    let is_listed = Certificate::pem_slice_iter(ca_pem)
        .flatten()
        .any(|ca| ca == *leaf);
    if !(is_self_signed && is_listed || has_chain(leaf, intermediates, ca_pem)) {
        return Err(if is_self_signed {
            Failure::Untrusted("self-signed certificate")
        } else {
            NO_ISSUER
        });
    }
    let mut names = Names::from_der(leaf);
    let fallback = (names.dns.is_empty() && names.ips.is_empty()).then(|| names.common.clone());
    names.dns.extend(fallback.clone());
    names
        .covers(host)
        .then_some(())
        .ok_or(Failure::WrongName(fallback))
}

fn has_chain(leaf: &Certificate, intermediates: &[Certificate], ca_pem: &[u8]) -> bool {
    let now = UnixTime::now();
    let Ok(parsed) = ParsedCertificate::try_from(leaf) else {
        // Only this call accepts version 1 certificates, which are valid for either purpose.
        return Roots::from_pem(ca_pem)
            .verify_client(leaf, intermediates, now)
            .is_ok();
    };
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(Certificate::pem_slice_iter(ca_pem).flatten());
    let algorithms = tls::provider().signature_verification_algorithms.all;
    verify_server_cert_signed_by_trust_anchor(&parsed, &store, intermediates, now, algorithms)
        .is_ok()
}

/// OpenSSL's message; `None` unless it is a TLS error.
pub(crate) fn describe(error: &io::Error) -> Option<String> {
    let (code, text) = match error.get_ref()?.downcast_ref()? {
        rustls::Error::AlertReceived(alert) => {
            let number = u8::from(*alert);
            let text = match number {
                40 => "sslv3 alert handshake failure",
                42 => "sslv3 alert bad certificate",
                45 => "sslv3 alert certificate expired",
                48 => "tlsv1 alert unknown ca",
                49 => "tlsv1 alert access denied",
                70 => "tlsv1 alert protocol version",
                112 => "tlsv1 unrecognized name",
                116 => "tlsv13 alert certificate required",
                _ => return Some(error.to_string()),
            };
            (1000 + u32::from(number), text)
        }
        rustls::Error::InvalidMessage(_) => (267, "wrong version number"),
        other => return Some(other.to_string()),
    };
    Some(format!("error:0A{code:06X}:SSL routines::{text}"))
}
