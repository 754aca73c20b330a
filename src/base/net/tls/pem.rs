//! Certificates and keys from PEM, with the errors of Go's `tls.X509KeyPair`.

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::{PrivateKeyDer, pem::PemObject as _};
use rustls::sign::CertifiedKey;
use x509_parser::parse_x509_certificate;

use super::{Certificate, provider};

/// A certificate chain and the private key of its leaf.
pub type KeyPair = Arc<CertifiedKey>;

/// Why a certificate and a key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyPairError {
    /// The certificate is missing or malformed.
    #[error("{0}")]
    Certificate(String),
    /// The key is missing, or its PEM is malformed.
    #[error("{0}")]
    NoKey(String),
    /// The key is malformed, or of a type or size that is not supported.
    #[error("tls: failed to parse private key")]
    UnusableKey,
    /// The key belongs to another certificate.
    #[error("tls: private key does not match public key")]
    Mismatch,
}

/// Reads a file. The error is that of Go's `os.ReadFile`.
pub fn read_file(path: &Path) -> Result<Vec<u8>, String> {
    std::fs::read(path).map_err(|error| {
        let operation = match error.kind() {
            io::ErrorKind::IsADirectory => "read",
            _ => "open",
        };
        format!("{operation} {}: {}", path.display(), go::errno(&error))
    })
}

/// [`key_pair`] from two files.
pub fn load_key_pair(certificate: &Path, key: &Path) -> Result<KeyPair, String> {
    key_pair(&read_file(certificate)?, &read_file(key)?).map_err(|error| error.to_string())
}

/// Parses a certificate chain and a key, and checks that they belong together.
pub fn key_pair(certificate: &[u8], key: &[u8]) -> Result<KeyPair, KeyPairError> {
    let chain: Vec<_> = Certificate::pem_slice_iter(certificate).flatten().collect();
    let leaf = chain
        .first()
        .ok_or_else(|| KeyPairError::Certificate(no_certificate(certificate)))?;
    let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| KeyPairError::NoKey(no_key(key)))?;
    // `CertifiedKey::from_der` would reject version 1 certificates.
    let (_, leaf) = parse_x509_certificate(leaf)
        .map_err(|_| KeyPairError::Certificate("x509: malformed certificate".into()))?;
    let key = provider().key_provider.load_private_key(key);
    let key = key.map_err(|_| KeyPairError::UnusableKey)?;
    if key
        .public_key()
        .is_some_and(|public| public.as_ref() != leaf.public_key().raw)
    {
        return Err(KeyPairError::Mismatch);
    }
    Ok(Arc::new(CertifiedKey::new(chain, key)))
}

/// The labels of the PEM blocks in a file.
fn labels(bytes: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(bytes)
        .lines()
        .filter_map(|line| {
            line.strip_prefix("-----BEGIN ")?
                .strip_suffix("-----")
                .map(str::to_owned)
        })
        .collect()
}

fn no_certificate(bytes: &[u8]) -> String {
    let labels = labels(bytes);
    match labels.as_slice() {
        [] => "tls: failed to find any PEM data in certificate input".into(),
        [only] if is_key(only) => {
            "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched".into()
        }
        _ => format!(
            "tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM blocks of the following types: [{}]",
            labels.join(" ")
        ),
    }
}

fn no_key(bytes: &[u8]) -> String {
    let labels = labels(bytes);
    match labels.as_slice() {
        [] => "tls: failed to find any PEM data in key input".into(),
        [only] if only == "CERTIFICATE" => {
            "tls: found a certificate rather than a key in the PEM for the private key".into()
        }
        labels if labels.iter().any(|l| is_key(l)) => "tls: failed to parse private key".into(),
        _ => format!(
            "tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after skipping PEM blocks of the following types: [{}]",
            labels.join(" ")
        ),
    }
}

fn is_key(label: &str) -> bool {
    label == "PRIVATE KEY" || label.ends_with(" PRIVATE KEY")
}
