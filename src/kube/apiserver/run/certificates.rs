//! The certificates that the flags name, kept fresh.

use std::path::PathBuf;
use std::sync::Arc;

use component::flags::Flags;
use rustls::server::danger::ClientCertVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};

use crate::authn::{LenientVerifier, verifier};
use crate::tls::{self, Fresh, Identity, TlsError};

/// A certificate's file and its key's.
type Pair = (PathBuf, PathBuf);

fn pair(flags: &Flags, cert: &str, key: &str) -> Result<Option<Pair>, String> {
    match (flags.get(cert), flags.get(key)) {
        (Some(cert), Some(key)) => Ok(Some((cert.into(), key.into()))),
        (None, None) => Ok(None),
        _ => Err(format!("--{cert} and --{key} must be given together")),
    }
}

fn read((cert, key): &Pair) -> Result<Identity, TlsError> {
    Ok((tls::certificates(cert)?, tls::private_key(key)?))
}

/// The trusted roots in the file that a flag names; none without the flag.
pub(super) fn roots(flags: &Flags, name: &str) -> Result<Option<RootCertStore>, String> {
    let read = |path: &str| tls::certificates(path.as_ref()).and_then(tls::roots);
    let found = flags.get(name).map(read).transpose();
    found.map_err(|error| error.to_string())
}

/// TLS towards a server, with a certificate of our own if the flags name one.
pub(super) fn client(
    flags: &Flags,
    roots: Option<RootCertStore>,
    cert: &str,
    key: &str,
    alpn: &'static [&'static str],
) -> Result<Fresh<Arc<ClientConfig>>, String> {
    let pair = pair(flags, cert, key)?;
    let files = pair
        .iter()
        .flat_map(|(cert, key)| [cert.clone(), key.clone()]);
    Fresh::new(files.collect(), move || {
        let identity = pair.as_ref().map(read).transpose()?;
        tls::client_config(roots.clone(), identity, alpn).map(Arc::new)
    })
    .map_err(|error| error.to_string())
}

/// Who verifies clients by the authority that a flag names; none without the flag.
pub(super) fn clients(
    flags: &Flags,
    name: &str,
) -> Result<Option<Fresh<Arc<dyn ClientCertVerifier>>>, String> {
    let open = |path: &str| {
        let path = PathBuf::from(path);
        Fresh::new(vec![path.clone()], move || {
            tls::certificates(&path).and_then(verifier)
        })
    };
    let found = flags.get(name).map(open).transpose();
    found.map_err(|error| error.to_string())
}

/// TLS of the server itself.
pub(super) fn server(flags: &Flags) -> Result<Fresh<Arc<ServerConfig>>, String> {
    let pair = pair(flags, "tls-cert-file", "tls-private-key-file")?
        .ok_or("--tls-cert-file and --tls-private-key-file are required")?;
    let authority = flags.get("client-ca-file").map(PathBuf::from);
    let mut files = vec![pair.0.clone(), pair.1.clone()];
    files.extend(authority.clone());
    Fresh::new(files, move || {
        tls::install_provider();
        let builder = ServerConfig::builder();
        let builder = match &authority {
            Some(path) => {
                let verifier = tls::certificates(path).and_then(verifier)?;
                builder.with_client_cert_verifier(Arc::new(LenientVerifier(verifier)))
            }
            None => builder.with_no_client_auth(),
        };
        let (chain, key) = read(&pair)?;
        let mut server = builder.with_single_cert(chain, key)?;
        server.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Arc::new(server))
    })
    .map_err(|error| error.to_string())
}
