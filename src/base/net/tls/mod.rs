//! TLS configuration and handshakes.

mod messages;
mod names;
mod pem;
mod provider;
mod roots;
mod v1;
mod verify;

use std::sync::Arc;
use std::time::Duration;

use rustls::client::ResolvesClientCert;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ResolvesServerCert;
use rustls::sign::SingleCertAndKey;
use rustls::{CipherSuite, SupportedProtocolVersion};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::{BoxFuture, Error, ErrorKind, Stream};

pub use names::Names;
pub use pem::{KeyPair, KeyPairError, key_pair, load_key_pair, read_file};
pub use provider::provider;
pub use roots::{Roots, SYSTEM_BUNDLES};
pub use verify::{ClientAuth, LeafCheck, Trust};

/// A certificate in DER.
pub type Certificate = CertificateDer<'static>;
/// A client's TLS settings, for both versions of HTTP.
pub type ClientConfig = Arc<rustls::ClientConfig>;
/// A server's TLS settings. It offers both versions of HTTP.
pub type ServerConfig = Arc<rustls::ServerConfig>;

/// How long a server waits for a handshake to finish.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(10);

/// A client configuration with the default [`Policy`]. `None` sends no client certificate.
pub fn client(trust: Trust, identity: Option<KeyPair>) -> ClientConfig {
    let identity = identity.map(|pair| Arc::new(SingleCertAndKey::from(pair)) as _);
    Policy::default()
        .client(trust, identity)
        .expect("the default policy is valid")
}

/// A server configuration with the default [`Policy`].
pub fn server(identity: KeyPair, clients: ClientAuth) -> ServerConfig {
    let identity = Arc::new(SingleCertAndKey::from(identity));
    Policy::default()
        .server(identity, clients)
        .expect("the default policy is valid")
}

/// The allowed protocol versions and cipher suites. A configuration cannot be built if they
/// leave no usable suite.
pub struct Policy {
    /// Must not be empty.
    pub versions: Vec<&'static SupportedProtocolVersion>,
    /// Empty allows all. As in Go, the suites of TLS 1.3 are always allowed.
    pub cipher_suites: Vec<CipherSuite>,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            versions: rustls::DEFAULT_VERSIONS.to_vec(),
            cipher_suites: Vec::new(),
        }
    }
}

impl Policy {
    fn provider(&self) -> Arc<CryptoProvider> {
        let (mut provider, allowed) = (provider(), &self.cipher_suites);
        provider.cipher_suites.retain(|suite| {
            allowed.is_empty() || suite.tls13().is_some() || allowed.contains(&suite.suite())
        });
        Arc::new(provider)
    }

    /// A client configuration that asks `identity` for a certificate in each handshake.
    pub fn client(
        &self,
        trust: Trust,
        identity: Option<Arc<dyn ResolvesClientCert>>,
    ) -> Result<ClientConfig, rustls::Error> {
        let builder = rustls::ClientConfig::builder_with_provider(self.provider())
            .with_protocol_versions(&self.versions)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(trust));
        Ok(Arc::new(match identity {
            Some(identity) => builder.with_client_cert_resolver(identity),
            None => builder.with_no_client_auth(),
        }))
    }

    /// A server configuration that asks `identity` for a certificate in each handshake.
    pub fn server(
        &self,
        identity: Arc<dyn ResolvesServerCert>,
        clients: ClientAuth,
    ) -> Result<ServerConfig, rustls::Error> {
        let mut config = rustls::ServerConfig::builder_with_provider(self.provider())
            .with_protocol_versions(&self.versions)?
            .with_client_cert_verifier(Arc::new(clients))
            .with_cert_resolver(identity);
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    }
}

/// The client's side of a handshake. An empty `host` means `localhost`; `alpn` is the
/// application protocol to ask for.
pub fn connect(
    config: &ClientConfig,
    host: &str,
    alpn: Option<&str>,
    stream: Stream,
) -> BoxFuture<'static, crate::Result<Stream>> {
    const NO_NAME: &str =
        "tls: either ServerName or InsecureSkipVerify must be specified in the tls.Config";
    let name = ServerName::try_from(if host.is_empty() { "localhost" } else { host }.to_owned());
    let mut config = config.clone();
    if let Some(protocol) = alpn {
        Arc::make_mut(&mut config).alpn_protocols = vec![protocol.into()];
    }
    Box::pin(async move {
        let name = name.map_err(|_| Error::new(ErrorKind::Handshake, NO_NAME))?;
        match TlsConnector::from(config).connect(name, stream).await {
            Ok(stream) => Ok(Box::new(stream) as Stream),
            Err(error) => Err(Error::io(ErrorKind::Handshake, &error)),
        }
    })
}

/// Whether `host` is a DNS name or an IP address that a certificate could be valid for.
pub fn is_server_name(host: &str) -> bool {
    ServerName::try_from(host).is_ok()
}

/// A connection after the server's side of the handshake.
pub struct Accepted {
    /// Reads and writes plain text.
    pub stream: Stream,
    /// The client's chain, leaf first; empty if it sent none. It has been verified only with
    /// [`ClientAuth::Require`].
    pub certificates: Vec<Certificate>,
    /// The name that the client asked for (SNI).
    pub server_name: Option<String>,
}

/// The server's side of a handshake, limited to ten seconds.
pub fn accept(config: ServerConfig, stream: Stream) -> BoxFuture<'static, crate::Result<Accepted>> {
    Box::pin(async move {
        let stream = tokio::time::timeout(ACCEPT_TIMEOUT, TlsAcceptor::from(config).accept(stream))
            .await
            .map_err(|_| Error::new(ErrorKind::Handshake, "i/o timeout"))?
            .map_err(|error| Error::io(ErrorKind::Handshake, &error))?;
        let session = stream.get_ref().1;
        Ok(Accepted {
            certificates: session.peer_certificates().unwrap_or_default().to_vec(),
            server_name: session.server_name().map(str::to_owned),
            stream: Box::new(stream),
        })
    })
}

#[cfg(test)]
mod tests;
