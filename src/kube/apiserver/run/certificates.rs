//! Loads the certificates named by the flags, and reloads them when they change.

use std::path::PathBuf;

use kube_api::flags::Flags;
use net::tls::{self, ClientAuth, ClientConfig, KeyPair, Roots, ServerConfig, Trust};

use crate::fresh::Fresh;

/// A certificate's file and its key's.
type Pair = (PathBuf, PathBuf);

fn pair(flags: &Flags, cert: &str, key: &str) -> Result<Option<Pair>, String> {
    match (flags.get(cert), flags.get(key)) {
        (Some(cert), Some(key)) => Ok(Some((cert.into(), key.into()))),
        (None, None) => Ok(None),
        _ => Err(format!("--{cert} and --{key} must be given together")),
    }
}

fn read((cert, key): &Pair) -> Result<KeyPair, String> {
    tls::load_key_pair(cert, key)
}

/// The trusted roots in the file that a flag names; `None` without the flag.
pub(super) fn roots(flags: &Flags, name: &str) -> Result<Option<Roots>, String> {
    let read = |path: &str| Roots::load(path.as_ref());
    flags.get(name).map(read).transpose()
}

/// A client TLS configuration, with a certificate if the flags name one.
pub(super) fn client(
    flags: &Flags,
    roots: Option<Roots>,
    cert: &str,
    key: &str,
) -> Result<Fresh<ClientConfig>, String> {
    let pair = pair(flags, cert, key)?;
    let files = pair
        .iter()
        .flat_map(|(cert, key)| [cert.clone(), key.clone()]);
    Fresh::new(files.collect(), move || {
        let identity = pair.as_ref().map(read).transpose()?;
        let trust = roots.clone().map_or(Trust::Any, Trust::Roots);
        Ok(tls::client(trust, identity))
    })
}

/// A client certificate verifier for the CA in a flag; `None` if the flag isn't set.
pub(super) fn clients(flags: &Flags, name: &str) -> Result<Option<Fresh<Roots>>, String> {
    let open = |path: &str| {
        let path = PathBuf::from(path);
        Fresh::new(vec![path.clone()], move || Roots::load(&path))
    };
    flags.get(name).map(open).transpose()
}

/// The server's own TLS configuration.
pub(super) fn server(flags: &Flags) -> Result<Fresh<ServerConfig>, String> {
    let pair = pair(flags, "tls-cert-file", "tls-private-key-file")?
        .ok_or("--tls-cert-file and --tls-private-key-file are required")?;
    let authority = flags.get("client-ca-file").map(PathBuf::from);
    let mut files = vec![pair.0.clone(), pair.1.clone()];
    files.extend(authority.clone());
    Fresh::new(files, move || {
        let clients = authority.as_deref().map(Roots::load).transpose()?;
        // Requests are authenticated later, so that an unknown certificate gets a 401.
        let clients = clients.map_or(ClientAuth::None, ClientAuth::Request);
        Ok(tls::server(read(&pair)?, clients))
    })
}
