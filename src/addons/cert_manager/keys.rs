//! The type of a Certificate's private key.

use kube_api::object::{int, text};
use pki::key::Algorithm;
use serde_json::Value;

/// Reads a Certificate's `privateKey`.
pub(crate) fn algorithm(settings: &Value) -> Result<Algorithm, String> {
    match (
        text(settings, "algorithm"),
        int(settings, "size").unwrap_or(0),
    ) {
        ("" | "RSA", 0 | 2048) => Ok(Algorithm::Rsa2048),
        ("" | "RSA", 3072) => Ok(Algorithm::Rsa3072),
        ("" | "RSA", 4096) => Ok(Algorithm::Rsa4096),
        ("ECDSA", 0 | 256) => Ok(Algorithm::EcdsaP256),
        ("ECDSA", 384) => Ok(Algorithm::EcdsaP384),
        ("Ed25519", _) => Ok(Algorithm::Ed25519),
        (_, size) => Err(format!(
            "spec.privateKey.size: {size} is not supported: use 2048, 3072 or 4096 for RSA, and 256 or 384 for ECDSA"
        )),
    }
}
