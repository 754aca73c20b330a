//! What a Certificate asks for, whether its Secret has that, and a new Secret if not.

use kube_api::object::{self, annotation, entries, flag, strings, text};
use pki::key::Algorithm;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose as Purpose, IsCa, KeyUsagePurpose as Usage, SanType,
};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use x509_parser::pem::parse_x509_pem;

use crate::issuer::{Problem, Signer};
use crate::keys;
use crate::{secret_text, text_or};

/// The annotation that names a Secret's Certificate.
pub(crate) const OWNER: &str = "cert-manager.io/certificate-name";
/// The annotation with a hash of the Secret's data and of the `spec` that it was issued for.
const ISSUED: &str = "cert-manager.io/issued-hash";
const HOUR_SECONDS: i64 = 3600;

/// A Certificate whose `spec` is valid.
pub(crate) struct Request<'a> {
    certificate: &'a Value,
    params: CertificateParams,
    algorithm: Algorithm,
    duration_seconds: i64,
    renew_before_seconds: i64,
}

/// The times of an issued certificate, in Unix seconds.
#[derive(Debug, PartialEq)]
pub(crate) struct Times {
    pub not_before: i64,
    pub not_after: i64,
    pub renewal: i64,
}

fn seconds(spec: &Value, field: &str, default: i64) -> Result<i64, String> {
    match text(spec, field) {
        "" => Ok(default),
        given => go::parse_duration(given)
            .map(|nanoseconds| nanoseconds / 1_000_000_000)
            .map_err(|why| format!("spec.{field}: {why}")),
    }
}

impl<'a> Request<'a> {
    /// Checks a Certificate.
    pub(crate) fn parse(certificate: &'a Value) -> Result<Self, String> {
        let spec = &certificate["spec"];
        let duration_seconds = seconds(spec, "duration", 90 * 24 * HOUR_SECONDS)?;
        let renew_before_seconds = seconds(spec, "renewBefore", duration_seconds / 3)?;
        if duration_seconds < HOUR_SECONDS {
            return Err("spec.duration: certificate duration must be greater than 1h0m0s".into());
        }
        if !(300..duration_seconds).contains(&renew_before_seconds) {
            return Err(
                "spec.renewBefore: must be at least 5m0s, and less than the certificate's duration"
                    .into(),
            );
        }
        let mut params = CertificateParams::default();
        params.distinguished_name = subject(spec);
        params.subject_alt_names = alternative_names(spec)?;
        if params.subject_alt_names.is_empty() && text(spec, "commonName").is_empty() {
            return Err("spec: at least one of commonName, dnsNames, uris, ipAddresses or emailAddresses must be set".into());
        }
        set_usages(&mut params, spec);
        Ok(Request {
            certificate,
            params,
            algorithm: keys::algorithm(&spec["privateKey"])?,
            duration_seconds,
            renew_before_seconds,
        })
    }

    fn hash(&self, secret: &Value) -> String {
        let mut spec = self.certificate["spec"].clone();
        for field in ["renewBefore", "secretTemplate", "privateKey.rotationPolicy"] {
            object::remove(&mut spec, field);
        }
        let content = json!([spec, secret["data"]["tls.crt"], secret["data"]["tls.key"]]);
        go::base64::encode(Sha256::digest(content.to_string()))
    }

    /// The times of the certificate in the Secret, or why a new one is needed.
    pub(crate) fn check(&self, secret: Option<&Value>, now: i64) -> Result<Times, Problem> {
        let because = |reason, why: &str| (reason, format!("Issuing certificate as Secret {why}"));
        let secret = secret.ok_or_else(|| because("DoesNotExist", "does not exist"))?;
        let pem = secret_text(secret, "tls.crt");
        let times = parse_x509_pem(pem.as_bytes()).ok().and_then(|(_, block)| {
            let validity = block.parse_x509().ok()?.validity().clone();
            let not_after = validity.not_after.timestamp();
            Some(Times {
                not_before: validity.not_before.timestamp(),
                not_after,
                renewal: not_after - self.renew_before_seconds,
            })
        });
        match times {
            None => Err(because("MissingData", "does not contain a certificate")),
            Some(_) if annotation(secret, ISSUED) != self.hash(secret) => {
                Err(because("SecretMismatch", "does not match the spec"))
            }
            Some(times) if times.renewal <= now => {
                let time = kube_api::time::rfc3339(times.renewal);
                Err((
                    "Renewing",
                    format!("Renewing certificate as renewal was scheduled at {time}"),
                ))
            }
            Some(times) => Ok(times),
        }
    }

    /// The Secret with a new certificate.
    pub(crate) fn issue(
        &self,
        signer: &Signer,
        old: Option<&Value>,
        now: i64,
    ) -> Result<Value, String> {
        let spec = &self.certificate["spec"];
        let kept = old.filter(|_| text(spec, "privateKey.rotationPolicy") == "Never");
        let key = match kept.and_then(|old| pki::key::read(&secret_text(old, "tls.key")).ok()) {
            Some(key) if Algorithm::of(&key) == Some(self.algorithm) => key,
            Some(_) => return Err("the existing private key does not match spec.privateKey, and rotationPolicy is Never".into()),
            None => self.algorithm.generate()?,
        };
        let time = |seconds| {
            time::OffsetDateTime::from_unix_timestamp(seconds).map_err(|error| error.to_string())
        };
        let mut params = self.params.clone();
        (params.not_before, params.not_after) = (time(now)?, time(now + self.duration_seconds)?);
        params.serial_number = Some((u64::from_be_bytes(component::random()) | 1).into());
        params.use_authority_key_identifier_extension = matches!(signer, Signer::Authority { .. });
        let signed = match signer {
            Signer::SelfSigned => params.self_signed(&key).map(|new| (new.pem(), new.pem())),
            Signer::Authority {
                signer,
                chain,
                root,
            } => params
                .signed_by(&key, signer)
                .map(|new| (new.pem() + chain, root.clone())),
        };
        let (chain, root) = signed.map_err(|error| error.to_string())?;
        let key = match text(spec, "privateKey.encoding") {
            "PKCS8" => key.serialize_pem(),
            _ => pki::key::pem(&key),
        };
        let mut secret = old.cloned().unwrap_or_else(|| {
            let metadata = json!({"name": spec["secretName"], "namespace": object::namespace(self.certificate)});
            json!({"metadata": metadata, "type": "kubernetes.io/tls"})
        });
        for (name, pem) in [("tls.crt", chain), ("tls.key", key), ("ca.crt", root)] {
            secret["data"][name] = go::base64::encode(pem).into();
        }
        let hash = self.hash(&secret);
        object::set_annotation(&mut secret, ISSUED, &hash);
        self.add_metadata(&mut secret);
        Ok(secret)
    }

    /// Adds the `secretTemplate`, and the annotations that describe the certificate.
    pub(crate) fn add_metadata(&self, secret: &mut Value) {
        let spec = &self.certificate["spec"];
        for field in ["labels", "annotations"] {
            for (key, value) in entries(&spec["secretTemplate"], field) {
                secret["metadata"][field][key] = value.clone();
            }
        }
        let joined = |field| Vec::from_iter(strings(spec, field)).join(",");
        let (names, addresses, uris) = (joined("dnsNames"), joined("ipAddresses"), joined("uris"));
        for (key, value) in [
            ("alt-names", names.as_str()),
            ("ip-sans", addresses.as_str()),
            ("uri-sans", uris.as_str()),
            ("common-name", text(spec, "commonName")),
            ("issuer-name", text(spec, "issuerRef.name")),
            ("issuer-kind", text_or(spec, "issuerRef.kind", "Issuer")),
            ("issuer-group", text(spec, "issuerRef.group")),
        ] {
            object::set_annotation(secret, &format!("cert-manager.io/{key}"), value);
        }
        object::set_annotation(secret, OWNER, object::name(self.certificate));
    }
}

fn subject(spec: &Value) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    for (path, attribute) in [
        ("subject.countries", 6),
        ("subject.provinces", 8),
        ("subject.localities", 7),
        ("subject.streetAddresses", 9),
        ("subject.postalCodes", 17),
        ("subject.organizations", 10),
        ("subject.organizationalUnits", 11),
        ("commonName", 3),
        ("subject.serialNumber", 5),
    ] {
        // The schema allows one item in each list.
        let value = strings(spec, path).next().unwrap_or(text(spec, path));
        if !value.is_empty() {
            name.push(DnType::from_oid(&[2, 5, 4, attribute]), value);
        }
    }
    name
}

fn alternative_names(spec: &Value) -> Result<Vec<SanType>, String> {
    type Parser = fn(&str) -> Option<SanType>;
    let parsers: [(&str, Parser); 4] = [
        ("dnsNames", |name| name.parse().ok().map(SanType::DnsName)),
        ("emailAddresses", |name| {
            name.parse().ok().map(SanType::Rfc822Name)
        }),
        ("ipAddresses", |name| {
            name.parse().ok().map(SanType::IpAddress)
        }),
        ("uris", |name| name.parse().ok().map(SanType::URI)),
    ];
    let mut names = Vec::new();
    for (field, parse) in parsers {
        for name in strings(spec, field) {
            names.push(
                parse(name)
                    .ok_or_else(|| format!("spec.{field}: Invalid value: {}", go::quote(name)))?,
            );
        }
    }
    Ok(names)
}

fn set_usages(params: &mut CertificateParams, spec: &Value) {
    let mut usages = Vec::from_iter(strings(spec, "usages"));
    if usages.is_empty() {
        usages = vec!["digital signature", "key encipherment"];
    }
    params.is_ca = IsCa::ExplicitNoCa;
    if flag(spec, "isCA") {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        usages.push("cert sign");
    }
    for usage in usages {
        match usage {
            "signing" | "digital signature" => params.key_usages.push(Usage::DigitalSignature),
            "content commitment" => params.key_usages.push(Usage::ContentCommitment),
            "key encipherment" => params.key_usages.push(Usage::KeyEncipherment),
            "key agreement" => params.key_usages.push(Usage::KeyAgreement),
            "data encipherment" => params.key_usages.push(Usage::DataEncipherment),
            "cert sign" => params.key_usages.push(Usage::KeyCertSign),
            "crl sign" => params.key_usages.push(Usage::CrlSign),
            "server auth" => params.insert_extended_key_usage(Purpose::ServerAuth),
            "client auth" => params.insert_extended_key_usage(Purpose::ClientAuth),
            "code signing" => params.insert_extended_key_usage(Purpose::CodeSigning),
            "email protection" => params.insert_extended_key_usage(Purpose::EmailProtection),
            // The schema allows no others.
            _ => {}
        }
    }
}
