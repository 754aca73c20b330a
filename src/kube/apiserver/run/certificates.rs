//! Loads the certificates named by the flags, and reloads them when they change.

use std::path::PathBuf;

use kube_api::flags::Flags;
use net::tls::{self, ClientAuth, ClientConfig, KeyPair, Roots, ServerConfig, Trust};

use crate::reloading::Reloading;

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
) -> Result<Reloading<ClientConfig>, String> {
    let pair = pair(flags, cert, key)?;
    let files = pair
        .iter()
        .flat_map(|(cert, key)| [cert.clone(), key.clone()]);
    Reloading::new(files.collect(), move || {
        let identity = pair.as_ref().map(read).transpose()?;
        let trust = roots.clone().map_or(Trust::Any, Trust::Roots);
        Ok(tls::client(trust, identity))
    })
}

/// The certificate with which the server speaks to extension servers, if the flags name one.
pub(super) fn front_proxy(flags: &Flags) -> Result<Reloading<Option<KeyPair>>, String> {
    // As in Kubernetes, one flag without the other has no effect.
    let pair = pair(flags, "proxy-client-cert-file", "proxy-client-key-file").unwrap_or(None);
    let files = pair
        .iter()
        .flat_map(|(cert, key)| [cert.clone(), key.clone()]);
    Reloading::new(files.collect(), move || pair.as_ref().map(read).transpose())
}

/// The server's own TLS configuration.
pub(super) fn server(flags: &Flags) -> Result<Reloading<ServerConfig>, String> {
    let pair = pair(flags, "tls-cert-file", "tls-private-key-file")?
        .ok_or("--tls-cert-file and --tls-private-key-file are required")?;
    let authority = flags.get("client-ca-file").map(PathBuf::from);
    let mut files = vec![pair.0.clone(), pair.1.clone()];
    files.extend(authority.clone());
    Reloading::new(files, move || {
        let clients = authority.as_deref().map(Roots::load).transpose()?;
        // Requests are authenticated later, so that an unknown certificate gets a 401.
        let clients = clients.map_or(ClientAuth::None, ClientAuth::Request);
        Ok(tls::server(read(&pair)?, clients))
    })
}

/// The TLS configuration for etcd. Without `--etcd-cafile`, the system's CAs are trusted.
pub(super) fn etcd(flags: &Flags) -> Result<Reloading<ClientConfig>, String> {
    let [cert, key] = ["etcd-certfile", "etcd-keyfile"].map(|name| flags.get(name).unwrap_or(""));
    if cert.is_empty() != key.is_empty() {
        return Err(format!(
            "KeyFile and CertFile must both be present[key: {key}, cert: {cert}]"
        ));
    }
    let roots = roots(flags, "etcd-cafile")?.unwrap_or_else(Roots::system);
    client(flags, Some(roots), "etcd-certfile", "etcd-keyfile")
}
