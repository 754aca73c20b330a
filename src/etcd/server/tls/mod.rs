//! TLS configuration from etcd's flags (`client/pkg/transport/listener.go`), using rustls and ring.
//! Certificates and keys are reloaded when their files change, so that they can be renewed without
//! a restart; the CA is read once.

mod check;
mod generated;
mod load;
mod suites;

use std::{fmt, path::PathBuf, sync::Arc};

use net::tls::{ClientAuth, ClientConfig, Policy, Roots, ServerConfig, Trust};
use rustls::SupportedProtocolVersion;
use rustls::version::{TLS12, TLS13};

pub use check::PeerCheck;
pub use generated::self_signed;

/// A TLS version that flags can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    /// `TLS1.2`
    Tls12,
    /// `TLS1.3`
    Tls13,
}

/// Why TLS can't be set up.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// Only one of certificate and key was given.
    #[error("KeyFile and CertFile must both be present[key: {key}, cert: {cert}]")]
    HalfPair {
        /// The value of `--key-file`.
        key: String,
        /// The value of `--cert-file`.
        cert: String,
    },
    /// Only one of the explicit client certificate and key was given.
    #[error(
        "ClientKeyFile and ClientCertFile must both be present or both absent: key: {key}, cert: {cert}]"
    )]
    HalfClientPair {
        /// The value of `--client-key-file`.
        key: String,
        /// The value of `--client-cert-file`.
        cert: String,
    },
    /// Allowed common names and host names are mutually exclusive.
    #[error(
        "AllowedCNs and AllowedHostnames are mutually exclusive (cns={cns:?}, hostnames={hostnames:?})"
    )]
    BothAllowed {
        /// `--peer-cert-allowed-cn`.
        cns: Vec<String>,
        /// `--peer-cert-allowed-hostname`.
        hostnames: Vec<String>,
    },
    /// An unknown cipher suite.
    #[error("unexpected TLS cipher suite {0:?}")]
    UnknownCipherSuite(String),
    /// A legacy cipher suite that rustls deliberately omits.
    #[error(
        "TLS cipher suite {0:?} is not supported by this server, which requires forward secrecy and authenticated encryption; use an ECDHE suite with GCM or CHACHA20"
    )]
    WeakCipherSuite(String),
    /// A file can't be read.
    #[error("open {path}: {reason}")]
    File {
        /// The file.
        path: String,
        /// The system error.
        reason: String,
    },
    /// A file has invalid contents. The message is Go's if there is one.
    #[error("{reason} ({path})")]
    Content {
        /// The file.
        path: String,
        /// What is wrong.
        reason: String,
    },
    /// rustls refuses the combination.
    #[error("{0}")]
    Rustls(#[from] rustls::Error),
    /// `--self-signed-cert-validity=0`.
    #[error("selfSignedCertValidity is invalid,it should be greater than 0")]
    NoValidity,
    /// Generating a self-signed certificate failed.
    #[error("cannot generate a self-signed certificate: {0}")]
    Generate(String),
}

/// The TLS flags for the client or peer side. Empty if neither certificate nor key is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsInfo {
    /// `--cert-file`, `--peer-cert-file`.
    pub cert_file: Option<PathBuf>,
    /// `--key-file`, `--peer-key-file`.
    pub key_file: Option<PathBuf>,
    /// `--client-cert-file`: presented instead of the above when this member is the client.
    pub client_cert_file: Option<PathBuf>,
    /// `--client-key-file`.
    pub client_key_file: Option<PathBuf>,
    /// `--trusted-ca-file`. Setting it makes client certificates mandatory.
    pub trusted_ca_file: Option<PathBuf>,
    /// `--client-cert-auth`.
    pub client_cert_auth: bool,
    /// `--client-crl-file`.
    pub crl_file: Option<PathBuf>,
    /// `--peer-cert-allowed-cn`; empty allows all.
    pub allowed_cns: Vec<String>,
    /// `--client-cert-allowed-hostname`; empty allows all.
    pub allowed_hostnames: Vec<String>,
    /// `--experimental-peer-skip-client-san-verification`.
    pub skip_client_san_verify: bool,
    /// Whether the certificate is self-signed. The member then accepts any certificate when
    /// dialling, since its peers' are self-signed too.
    pub self_signed: bool,
    /// `--cipher-suites`; empty leaves the choice to rustls.
    pub cipher_suites: Vec<String>,
    /// `--tls-min-version`; `None` is TLS 1.2.
    pub min_version: Option<TlsVersion>,
    /// `--tls-max-version`; `None` is the newest.
    pub max_version: Option<TlsVersion>,
}

fn shown(path: &Option<PathBuf>) -> String {
    path.as_ref()
        .map(|path| path.display().to_string())
        .unwrap_or_default()
}

impl fmt::Display for TlsInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "cert = {}, key = {}, client-cert={}, client-key={}, trusted-ca = {}, client-cert-auth = {}, crl-file = {}",
            shown(&self.cert_file),
            shown(&self.key_file),
            shown(&self.client_cert_file),
            shown(&self.client_key_file),
            shown(&self.trusted_ca_file),
            self.client_cert_auth,
            shown(&self.crl_file)
        )
    }
}

impl TlsInfo {
    /// Whether neither certificate nor key is named.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.cert_file.is_none() && self.key_file.is_none()
    }

    /// A listener's TLS configuration. Reads every file once, so that errors are reported at
    /// startup.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn server_config(&self) -> Result<ServerConfig, TlsError> {
        let (policy, identity) = (self.policy()?, self.own_pair()?);
        let clients = if self.trusted_ca_file.is_some() || self.client_cert_auth {
            ClientAuth::Checked(self.roots()?, Box::new(self.peer_check(false)))
        } else {
            ClientAuth::None
        };
        Ok(policy.server(Arc::new(identity), clients)?)
    }

    /// The TLS configuration for dialling peers.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn client_config(&self) -> Result<ClientConfig, TlsError> {
        let policy = self.policy()?;
        if self.is_empty() {
            return Ok(policy.client(Trust::Roots(self.roots()?), None)?);
        }
        let trust = if self.self_signed {
            Trust::Any
        } else {
            Trust::Checked(self.roots()?, Box::new(self.peer_check(false)))
        };
        let own = self.own_pair()?;
        let identity = match (&self.client_cert_file, &self.client_key_file) {
            (Some(cert), Some(key)) => load::Pair::open(cert, key)?,
            _ => own,
        };
        Ok(policy.client(trust, Some(Arc::new(identity)))?)
    }

    /// The extra checks for client certificates. `san` enables the check of the client's address,
    /// which etcd does on peer and metrics ports.
    #[must_use]
    pub fn peer_check(&self, san: bool) -> PeerCheck {
        PeerCheck {
            allowed_cns: self.allowed_cns.clone(),
            allowed_hostnames: self.allowed_hostnames.clone(),
            crl_file: self.crl_file.clone(),
            san: san && !self.skip_client_san_verify,
        }
    }

    fn own_pair(&self) -> Result<load::Pair, TlsError> {
        let (Some(cert), Some(key)) = (&self.cert_file, &self.key_file) else {
            return Err(TlsError::HalfPair {
                key: shown(&self.key_file),
                cert: shown(&self.cert_file),
            });
        };
        if self.client_cert_file.is_some() != self.client_key_file.is_some() {
            return Err(TlsError::HalfClientPair {
                key: shown(&self.client_key_file),
                cert: shown(&self.client_cert_file),
            });
        }
        if !self.allowed_cns.is_empty() && !self.allowed_hostnames.is_empty() {
            return Err(TlsError::BothAllowed {
                cns: self.allowed_cns.clone(),
                hostnames: self.allowed_hostnames.clone(),
            });
        }
        load::Pair::open(cert, key)
    }

    fn roots(&self) -> Result<Roots, TlsError> {
        match &self.trusted_ca_file {
            Some(path) => load::roots(path),
            None => Ok(Roots::system()),
        }
    }

    fn versions(&self) -> Vec<&'static SupportedProtocolVersion> {
        let min = self.min_version.unwrap_or(TlsVersion::Tls12);
        let max = self.max_version.unwrap_or(TlsVersion::Tls13);
        let mut versions = Vec::new();
        if max >= TlsVersion::Tls13 {
            versions.push(&TLS13);
        }
        if min <= TlsVersion::Tls12 {
            versions.push(&TLS12);
        }
        versions
    }

    fn policy(&self) -> Result<Policy, TlsError> {
        let names = self.cipher_suites.iter();
        Ok(Policy {
            versions: self.versions(),
            cipher_suites: names
                .map(|name| suites::cipher_suite(name))
                .collect::<Result<_, _>>()?,
        })
    }
}

#[cfg(test)]
mod tests;
