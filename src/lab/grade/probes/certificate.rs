//! The `certificate` probe.

use std::time::{SystemTime, UNIX_EPOCH};

use lab_format::{Cluster, Table};
use net::tls::KeyPairError;
use rustls_pki_types::{CertificateDer, pem::PemObject};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate, X509Error};

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks that a file is a certificate that is valid now.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct CertificateProbe {
    /// The path of the certificate.
    #[serde(rename = "certificate")]
    path: String,
    /// The CA that must have signed it. A different CA with the same name doesn't count.
    #[serde(default)]
    signed_by: Authority,
    /// Host names and IP addresses that it must be valid for.
    #[serde(default)]
    names: Vec<String>,
    /// The common name that its subject must have.
    #[serde(default)]
    common_name: String,
    /// The path of a private key that must match it.
    #[serde(default)]
    private_key: String,
    /// How many more days it must be valid.
    #[serde(default)]
    #[schemars(range(max = 36500))]
    days: u32,
}

/// A CA that the lab started with or, with `new_ca` in `[cluster]`, the current one.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Authority {
    /// etcd's CA.
    Etcd,
    /// The cluster's CA.
    Kubernetes,
    /// The signature is not checked.
    #[default]
    Any,
}

impl Probe for CertificateProbe {
    const KEY: &str = "certificate";

    fn default_name(&self) -> String {
        format!("{} is a valid certificate", self.path)
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        if !self.private_key.is_empty() {
            table.require_absolute("private_key", &self.private_key);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = context.node.location(&self.path);
        let text = context.node.required_text(&self.path, "a certificate")?;
        let failed = |found: String, expected: &str| Outcome::failed(&location, found, expected);
        let der = CertificateDer::from_pem_slice(text.as_bytes())
            .map_err(|error| failed(format!("no certificate: {error}"), "a certificate"))?;
        let (_, certificate) = X509Certificate::from_der(&der)
            .map_err(|error| failed(format!("a damaged certificate: {error}"), "a certificate"))?;
        check_issuer(context, self, &location, &certificate)?;
        check_validity(self, &location, &certificate)?;
        let names = names(&certificate);
        if let Some(missing) = self.names.iter().find(|name| !names.contains(name)) {
            let found = match names.is_empty() {
                true => "a certificate without alternative names".to_owned(),
                false => format!("a certificate for {}", names.join(", ")),
            };
            return Err(failed(
                found,
                &format!("a certificate that also covers {missing}"),
            ));
        }
        let subject = certificate.subject();
        let own = subject
            .iter_common_name()
            .last()
            .and_then(|name| name.as_str().ok());
        if !self.common_name.is_empty() && own != Some(self.common_name.as_str()) {
            let found = format!("a certificate for {subject}");
            return Err(failed(
                found,
                &format!("a certificate for CN={}", self.common_name),
            ));
        }
        if !self.private_key.is_empty() {
            key_matches(context, self, &text)?;
        }
        Ok(Outcome::passed(format!(
            "a certificate for {}, valid until {}",
            certificate.subject(),
            certificate.validity().not_after
        )))
    }
}

fn check_issuer(
    context: &ProbeContext<'_>,
    probe: &CertificateProbe,
    location: &str,
    certificate: &X509Certificate<'_>,
) -> Result<()> {
    let (file, name) = match probe.signed_by {
        Authority::Any => return Ok(()),
        Authority::Etcd => ("etcd-ca.crt", "the etcd CA"),
        Authority::Kubernetes => ("api-ca.crt", "the cluster CA"),
    };
    let cannot_check = |reason: String| Outcome::grader_error(location, reason);
    let text = context
        .certificates
        .get(file)
        .ok_or_else(|| cannot_check(format!("the grader has no {file}")))?;
    let der = CertificateDer::from_pem_slice(text.as_bytes())
        .map_err(|error| cannot_check(error.to_string()))?;
    let (_, authority) =
        X509Certificate::from_der(&der).map_err(|error| cannot_check(error.to_string()))?;
    let expected = format!("signed by {name}");
    match certificate.verify_signature(Some(authority.public_key())) {
        Ok(()) => return Ok(()),
        Err(X509Error::SignatureUnsupportedAlgorithm) => {
            let found = "signed with an algorithm that the lab's servers don't support";
            return Err(Outcome::failed(location, found, expected));
        }
        Err(_) => {}
    }
    // As text, because OpenSSL and Go encode the same name differently.
    let [issuer, subject, original] = [
        certificate.issuer(),
        certificate.subject(),
        authority.subject(),
    ]
    .map(ToString::to_string);
    let found = match issuer == original {
        true => format!("signed by a different `{issuer}` than the lab started with"),
        false if issuer == subject => "self-signed".to_owned(),
        false => format!("signed by `{issuer}`"),
    };
    Err(Outcome::failed(location, found, expected))
}

fn check_validity(
    probe: &CertificateProbe,
    location: &str,
    certificate: &X509Certificate<'_>,
) -> Result<()> {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs() as i64);
    let validity = certificate.validity();
    let found = if validity.not_before.timestamp() > now {
        format!("it is not valid until {}", validity.not_before)
    } else if validity.not_after.timestamp() < now {
        format!("it expired at {}", validity.not_after)
    } else if validity.not_after.timestamp() < now + i64::from(probe.days) * 86_400 {
        format!("it expires at {}", validity.not_after)
    } else {
        return Ok(());
    };
    let expected = match probe.days {
        0 => "a certificate that is valid now".to_owned(),
        days => format!("a certificate that is valid for {days} more days"),
    };
    Err(Outcome::failed(location, found, expected))
}

/// The DNS names and IP addresses among the subject alternative names.
pub(super) fn names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(extension)) = certificate.subject_alternative_name() else {
        return Vec::new();
    };
    let shown = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => match *bytes {
            [a, b, c, d] => Some(format!("{a}.{b}.{c}.{d}")),
            bytes => <[u8; 16]>::try_from(bytes)
                .ok()
                .map(|bytes| std::net::Ipv6Addr::from(bytes).to_string()),
        },
        _ => None,
    };
    extension
        .value
        .general_names
        .iter()
        .filter_map(shown)
        .collect()
}

/// A key belongs to a certificate if a TLS server could use both.
fn key_matches(
    context: &ProbeContext<'_>,
    probe: &CertificateProbe,
    certificate_pem: &str,
) -> Result<()> {
    let location = context.node.location(&probe.private_key);
    let expected = format!("the private key of {}", probe.path);
    let text = context.node.required_text(&probe.private_key, &expected)?;
    let failed = |found: String| Outcome::failed(&location, found, &expected);
    match net::tls::key_pair(certificate_pem.as_bytes(), text.as_bytes()) {
        Ok(_) => Ok(()),
        Err(KeyPairError::Mismatch) => Err(failed("the key of another certificate".into())),
        Err(KeyPairError::NoKey(error)) => Err(failed(format!("no private key: {error}"))),
        Err(error) => Err(failed(format!("an unusable key: {error}"))),
    }
}
