//! Loads certificates and keys, and reloads them when their files change.

use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use net::tls::{KeyPair, KeyPairError, Roots};
use parking_lot::Mutex;
use rustls::{
    SignatureScheme,
    client::ResolvesClientCert,
    server::{ClientHello, ResolvesServerCert},
};

use super::TlsError;

fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    fs::read(path).map_err(|error| TlsError::File {
        path: path.display().to_string(),
        reason: go::errno(&error),
    })
}

fn content(path: &Path, reason: impl Into<String>) -> TlsError {
    TlsError::Content {
        path: path.display().to_string(),
        reason: reason.into(),
    }
}

/// The CAs in a PEM file.
pub(super) fn roots(path: &Path) -> Result<Roots, TlsError> {
    let store = Roots::from_pem(&read(path)?);
    if store.has_malformed() {
        return Err(content(path, "x509: malformed certificate"));
    }
    if store.is_empty() {
        return Err(content(
            path,
            "the file contains no PEM certificate, so no client or peer would be trusted",
        ));
    }
    Ok(store)
}

/// File metadata used to detect changes.
type Stamp = [(u64, i64, i64, u64); 2];

/// A certificate and its key, reloaded when they change.
#[derive(Debug)]
pub(super) struct Pair {
    cert: PathBuf,
    key: PathBuf,
    cached: Mutex<(Option<Stamp>, KeyPair)>,
}

impl Pair {
    /// Reads both files; fails if they do not match.
    pub(super) fn open(cert: &Path, key: &Path) -> Result<Self, TlsError> {
        let stamp = stamp(cert, key);
        let loaded = load(cert, key)?;
        Ok(Self {
            cert: cert.to_owned(),
            key: key.to_owned(),
            cached: Mutex::new((stamp, loaded)),
        })
    }

    /// The current pair; `None`, with a warning, while the files are invalid.
    fn current(&self) -> Option<KeyPair> {
        let now = stamp(&self.cert, &self.key);
        let mut cached = self.cached.lock();
        if now.is_some() && now == cached.0 {
            return Some(Arc::clone(&cached.1));
        }
        match load(&self.cert, &self.key) {
            Ok(loaded) => {
                *cached = (now, loaded);
                Some(Arc::clone(&cached.1))
            }
            Err(error) => {
                let message = match error {
                    TlsError::File { .. } => "failed to find peer cert files",
                    _ => "failed to create peer certificate",
                };
                crate::warn!(
                    "transport/listener.go:376", message,
                    "cert-file" => self.cert.display().to_string(),
                    "key-file" => self.key.display().to_string(),
                    "error" => error.to_string(),
                );
                None
            }
        }
    }
}

fn stamp(cert: &Path, key: &Path) -> Option<Stamp> {
    let of = |path| {
        fs::metadata(path)
            .ok()
            .map(|meta: fs::Metadata| (meta.ino(), meta.mtime(), meta.mtime_nsec(), meta.len()))
    };
    Some([of(cert)?, of(key)?])
}

fn load(cert: &Path, key: &Path) -> Result<KeyPair, TlsError> {
    net::tls::key_pair(&read(cert)?, &read(key)?).map_err(|error| match error {
        KeyPairError::Certificate(reason) => content(cert, reason),
        other => content(key, other.to_string()),
    })
}

impl ResolvesServerCert for Pair {
    fn resolve(&self, _: ClientHello<'_>) -> Option<KeyPair> {
        self.current()
    }
}

impl ResolvesClientCert for Pair {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<KeyPair> {
        self.current()
    }

    fn has_certs(&self) -> bool {
        true
    }
}
