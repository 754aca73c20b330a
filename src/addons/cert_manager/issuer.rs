//! Issuers and ClusterIssuers.

use std::sync::Arc;

use kube_api::object::text;
use rcgen::KeyPair;
use serde_json::Value;
use x509_parser::pem::parse_x509_pem;

use crate::secret_text;

/// What signs an issuer's certificates.
pub(crate) enum Signer {
    /// The certificate's own key.
    SelfSigned,
    Authority {
        signer: Box<rcgen::Issuer<'static, KeyPair>>,
        /// The certificates that follow a new one in `tls.crt`.
        chain: String,
        /// The certificate for `ca.crt`.
        root: String,
    },
}

/// Why something isn't ready: the reason and the message of its condition.
pub(crate) type Problem = (&'static str, String);

/// An issuer's signer. `secret` looks up a Secret by name.
pub(crate) fn signer(
    issuer: &Value,
    secret: impl Fn(&str) -> Option<Arc<Value>>,
) -> Result<Signer, Problem> {
    let types = kube_api::object::entries(issuer, "spec");
    match Vec::from_iter(types.map(|(name, _)| name.as_str()))[..] {
        ["selfSigned"] => Ok(Signer::SelfSigned),
        ["ca"] => {
            let name = text(issuer, "spec.ca.secretName");
            let secret = secret(name)
                .ok_or_else(|| ("ErrGetKeyPair", format!("secrets \"{name}\" not found")));
            secret
                .and_then(|secret| authority(&secret))
                .map_err(|(reason, why)| {
                    (
                        reason,
                        format!("Error getting keypair for CA issuer: {why}"),
                    )
                })
        }
        [other] => Err((
            "Unsupported",
            format!(
                "kubedrill's cert-manager has no {other} issuer, which needs an outside service: use selfSigned or ca"
            ),
        )),
        _ => Err((
            "BadConfig",
            "exactly one issuer type must be configured".into(),
        )),
    }
}

fn authority(secret: &Value) -> Result<Signer, Problem> {
    let unreadable = |why: String| ("ErrGetKeyPair", why);
    let invalid = |why: &str| Err(("ErrInvalidKeyPair", why.to_owned()));
    let [pem, key, root] = ["tls.crt", "tls.key", "ca.crt"].map(|key| secret_text(secret, key));
    let (_, block) = parse_x509_pem(pem.as_bytes())
        .map_err(|_| unreadable("error decoding certificate PEM block".into()))?;
    let certificate = block
        .parse_x509()
        .map_err(|error| unreadable(error.to_string()))?;
    let key = pki::key::read(&key)
        .map_err(|_| unreadable("error decoding private key PEM block".into()))?;
    if !certificate.is_ca() {
        return invalid("certificate is not a CA");
    }
    if *certificate.public_key().subject_public_key.data != *key.public_key_raw() {
        return invalid("the private key doesn't match the certificate");
    }
    let signer = rcgen::Issuer::from_ca_cert_pem(&pem, key)
        .map_err(|error| unreadable(error.to_string()))?;
    let is_root = certificate.subject() == certificate.issuer();
    Ok(Signer::Authority {
        signer: Box::new(signer),
        chain: if is_root { String::new() } else { pem.clone() },
        root: if is_root || root.is_empty() {
            pem
        } else {
            root
        },
    })
}
