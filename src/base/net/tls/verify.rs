//! Which peers a handshake accepts. In every mode, a peer must prove that it has the key of
//! the certificate that it sends.

use std::fmt::Debug;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    verify_tls12_signature, verify_tls13_signature, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::{Roots, messages::reject_leaf, provider::algorithms, v1};

/// Which servers a client accepts.
#[derive(Debug)]
pub enum Trust {
    /// All, like Go's `InsecureSkipVerify`.
    Any,
    /// Those with a certificate for the dialled name from one of these CAs.
    Roots(Roots),
    /// The same, if the certificate also passes the check.
    Checked(Roots, Box<dyn LeafCheck>),
}

/// An additional condition for a verified certificate, like Go's `VerifyPeerCertificate`.
pub trait LeafCheck: Debug + Send + Sync {
    /// An error ends the handshake with that message.
    fn check_leaf(&self, leaf: &CertificateDer<'_>) -> Result<(), String>;
}

/// Which clients a server accepts.
#[derive(Debug)]
pub enum ClientAuth {
    /// All; no certificate is requested.
    None,
    /// All, like Go's `RequestClientCert`. A certificate from these CAs is requested, but the
    /// caller must verify it with [`Roots::verify_client`].
    Request(Roots),
    /// Those with a certificate from one of these CAs.
    Require(Roots),
    /// The same, if the certificate also passes the check.
    Checked(Roots, Box<dyn LeafCheck>),
}

type Signed = Result<HandshakeSignatureValid, Error>;

fn tls12_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Signed {
    verify_tls12_signature(message, leaf, signed, algorithms()).or_else(|error| {
        let leaf = v1::parse(leaf).ok_or(error)?;
        let valid = algorithms().mapping.iter().any(|(scheme, candidates)| {
            *scheme == signed.scheme
                && v1::has_signed(&leaf, candidates, message, signed.signature())
        });
        valid
            .then(HandshakeSignatureValid::assertion)
            .ok_or(CertificateError::BadSignature.into())
    })
}

fn tls13_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Signed {
    verify_tls13_signature(message, leaf, signed, algorithms()).or_else(|error| {
        let leaf = v1::parse(leaf).ok_or(error)?;
        verify_tls13_signature_with_raw_key(
            message,
            &leaf.public_key().raw.into(),
            signed,
            algorithms(),
        )
    })
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self {
            Self::Any => {}
            Self::Roots(roots) => roots.verify_server(leaf, intermediates, name, now)?,
            Self::Checked(roots, check) => {
                roots.verify_server(leaf, intermediates, name, now)?;
                check.check_leaf(leaf).map_err(reject_leaf)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        tls12_signature(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        tls13_signature(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}

impl ClientCertVerifier for ClientAuth {
    fn offer_client_auth(&self) -> bool {
        !matches!(self, Self::None)
    }

    fn client_auth_mandatory(&self) -> bool {
        matches!(self, Self::Require(_) | Self::Checked(..))
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        match self {
            Self::None => &[],
            Self::Request(roots) | Self::Require(roots) | Self::Checked(roots, _) => {
                &roots.subjects
            }
        }
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if let Self::Require(roots) | Self::Checked(roots, _) = self {
            match roots.verify_client(leaf, intermediates, now) {
                // To Go, a CA with the right name and another key is an unknown CA. rustls
                // would send the alert `decrypt_error`.
                Err(Error::InvalidCertificate(CertificateError::BadSignature)) => {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verified => verified?,
            }
        }
        if let Self::Checked(_, check) = self {
            check.check_leaf(leaf).map_err(reject_leaf)?;
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        tls12_signature(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        tls13_signature(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}
