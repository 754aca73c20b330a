//! TLS settings from flags.

use net::tls::{self, ClientConfig, Roots, Trust};

use crate::exit::Exit;
use crate::flags::FlagSet;

/// TLS as the flags describe it.
#[derive(Clone)]
pub struct Credentials {
    /// Ready for connections.
    pub config: ClientConfig,
    /// The name to verify instead of the endpoint's host.
    pub server_name: Option<String>,
}

/// The TLS flags.
#[derive(Debug, Clone, Default)]
pub struct TlsFlags {
    /// File of the client's certificate; empty for none.
    pub cert: String,
    /// File of its key; empty for none.
    pub key: String,
    /// The CA file; empty for the system's CAs.
    pub ca: String,
    /// See [`Credentials::server_name`].
    pub server_name: Option<String>,
    /// Talk without TLS when nothing else asks for it.
    pub insecure_transport: bool,
    /// Trust any server.
    pub skip_verify: bool,
}

impl TlsFlags {
    /// `--cacert`, `--cert`, `--key`, `--discovery-srv` and the `--insecure-…`.
    pub fn from_flags(flags: &FlagSet) -> Self {
        let text = |name: &str| flags.text(name).to_owned();
        let domain = text("discovery-srv");
        Self {
            cert: text("cert"),
            key: text("key"),
            ca: text("cacert"),
            // Discovered endpoints are verified against the discovery domain.
            server_name: (!domain.is_empty() && !flags.boolean("insecure-discovery"))
                .then_some(domain),
            insecure_transport: flags.boolean("insecure-transport"),
            skip_verify: flags.boolean("insecure-skip-tls-verify"),
        }
    }

    /// Reads the files; `None` when nothing asks for TLS.
    pub fn read(self) -> Result<Option<Credentials>, Exit> {
        let (cert, key, ca) = (&self.cert, &self.key, &self.ca);
        let named =
            self.server_name.is_some() || !(cert.is_empty() && key.is_empty() && ca.is_empty());
        if !named && self.insecure_transport && !(self.skip_verify && etcd_version::since_3_6()) {
            return Ok(None);
        }
        Ok(Some(Credentials {
            config: load(cert, key, ca, self.skip_verify).map_err(Exit::bad_args)?,
            server_name: self.server_name,
        }))
    }
}

/// A TLS configuration from files. Empty names mean no client certificate and the system's CAs.
pub fn from_files(cert: &str, key: &str, ca: &str) -> Result<ClientConfig, Exit> {
    load(cert, key, ca, false).map_err(Exit::bad_args)
}

fn load(cert: &str, key: &str, ca: &str, skip_verify: bool) -> Result<ClientConfig, String> {
    let identity = match (cert, key) {
        ("", "") => None,
        ("", _) | (_, "") => {
            return Err(format!(
                "KeyFile and CertFile must both be present[key: {key}, cert: {cert}]"
            ));
        }
        _ => Some(tls::load_key_pair(cert.as_ref(), key.as_ref())?),
    };
    let pem = (!ca.is_empty()).then(|| tls::read_file(ca.as_ref()));
    let trust = match pem.transpose()? {
        _ if skip_verify => Trust::Any,
        // As in the real etcdctl, a file without certificates fails only in the handshake.
        Some(pem) => Trust::Roots(Roots::from_pem(&pem)),
        None => Trust::Roots(Roots::system()),
    };
    Ok(tls::client(trust, identity))
}
