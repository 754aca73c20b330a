//! The TLS crypto provider: ring's algorithms plus P-521 keys, which ring lacks but etcd's
//! `--auto-tls` generates.

use std::sync::{Arc, OnceLock};

use p521::ecdsa::{
    DerSignature, VerifyingKey,
    signature::{Signer as _, Verifier as _},
};
use p521::pkcs8::DecodePrivateKey as _;
use rustls::crypto::{CryptoProvider, KeyProvider, WebPkiSupportedAlgorithms, ring};
use rustls::pki_types::{
    AlgorithmIdentifier, InvalidSignature, PrivateKeyDer, SignatureVerificationAlgorithm,
    SubjectPublicKeyInfoDer, alg_id,
};
use rustls::sign::{Signer, SigningKey, public_key_to_spki};
use rustls::{Error, SignatureAlgorithm, SignatureScheme};

const SCHEME: SignatureScheme = SignatureScheme::ECDSA_NISTP521_SHA512;

/// The provider for building a [`rustls::ClientConfig`] or [`rustls::ServerConfig`].
#[must_use]
pub fn provider() -> CryptoProvider {
    let ring = ring::default_provider();
    CryptoProvider {
        signature_verification_algorithms: *algorithms(),
        key_provider: &KeyLoader,
        ..ring
    }
}

pub(super) fn algorithms() -> &'static WebPkiSupportedAlgorithms {
    static ALGORITHMS: OnceLock<WebPkiSupportedAlgorithms> = OnceLock::new();
    const OURS: &[&dyn SignatureVerificationAlgorithm] = &[&P521Sha512];
    ALGORITHMS.get_or_init(|| {
        let theirs = ring::default_provider().signature_verification_algorithms;
        let mapping = [theirs.mapping, &[(SCHEME, OURS)]].concat();
        WebPkiSupportedAlgorithms {
            // Leaked only once per process.
            all: Vec::leak([theirs.all, OURS].concat()),
            mapping: Vec::leak(mapping),
        }
    })
}

/// Checks signatures.
#[derive(Debug)]
struct P521Sha512;

impl SignatureVerificationAlgorithm for P521Sha512 {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let key = VerifyingKey::from_sec1_bytes(public_key).map_err(|_| InvalidSignature)?;
        let signature = DerSignature::try_from(signature).map_err(|_| InvalidSignature)?;
        key.verify(message, &signature)
            .map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_SHA512
    }
}

/// Reads private keys.
#[derive(Debug)]
struct KeyLoader;

impl KeyProvider for KeyLoader {
    fn load_private_key(&self, key: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        let ring = ring::default_provider().key_provider;
        ring.load_private_key(key.clone_key()).or_else(|error| {
            let secret = match &key {
                PrivateKeyDer::Sec1(key) => {
                    p521::SecretKey::from_sec1_der(key.secret_sec1_der()).ok()
                }
                PrivateKeyDer::Pkcs8(key) => {
                    p521::SecretKey::from_pkcs8_der(key.secret_pkcs8_der()).ok()
                }
                _ => None,
            };
            match secret {
                Some(secret) => {
                    Ok(Arc::new(P521Key(Arc::new(secret.into()))) as Arc<dyn SigningKey>)
                }
                None => Err(error),
            }
        })
    }
}

/// A private key.
#[derive(Clone, Debug)]
struct P521Key(Arc<p521::ecdsa::SigningKey>);

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered
            .contains(&SCHEME)
            .then(|| Box::new(self.clone()) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let point = self.0.verifying_key().to_sec1_point(false);
        Some(public_key_to_spki(&alg_id::ECDSA_P521, point.as_bytes()))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signed: Result<DerSignature, _> = self.0.try_sign(message);
        signed
            .map(|signature| signature.as_bytes().to_vec())
            .map_err(|_| Error::General("the message could not be signed".into()))
    }

    fn scheme(&self) -> SignatureScheme {
        SCHEME
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// SEC 1, as `openssl ecparam -name secp521r1 -genkey -noout` writes it.
    fn key() -> PrivateKeyDer<'static> {
        let secret = [1; 66];
        let curve = [0xa0, 7, 6, 5, 0x2b, 0x81, 4, 0, 0x23];
        let der = [&[0x30, 80, 2, 1, 1, 4, 66][..], &secret, &curve].concat();
        PrivateKeyDer::Sec1(der.into())
    }

    #[test]
    fn p521_signatures_verify_with_the_public_key() {
        let provider = provider();
        let key = provider.key_provider.load_private_key(key());
        let key = key.expect("P-521");
        let algorithms = provider.signature_verification_algorithms;
        let schemes = algorithms.supported_schemes();
        let signer = key.choose_scheme(&schemes).expect("a scheme");
        assert_eq!(signer.scheme(), SCHEME);
        let signature = signer.sign(b"message").expect("a signature");
        let spki = key.public_key().expect("a public half");
        // The point, uncompressed, stands at the end.
        let point = &spki[spki.len() - 133..];
        let verify = |message: &[u8]| P521Sha512.verify_signature(point, message, &signature);
        assert!(verify(b"message").is_ok() && verify(b"another").is_err());
    }

    #[test]
    fn a_malformed_key_is_rejected() {
        let broken = PrivateKeyDer::Pkcs8(vec![1, 2, 3].into());
        assert!(provider().key_provider.load_private_key(broken).is_err());
    }
}
