//! Reads, issues and reissues certificates, with the fields and extensions that Go writes for kubeadm.

use core::net::IpAddr;

pub use rcgen::ExtendedKeyUsagePurpose as Usage;
use rcgen::PublicKeyData as _;
use sha2::{Digest as _, Sha256};
use x509_parser::extensions::ParsedExtension;
use x509_parser::pem::Pem;
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};
use x509_parser::x509::AttributeTypeAndValue;

use crate::der::{self, extension, identifier, sequence, tagged};
use crate::key::{self, Algorithm, KeyPair};

/// A certificate and its private key, as PEM text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    /// The `CERTIFICATE` block.
    pub cert: String,
    /// The private key's block, unencrypted.
    pub key: String,
}

/// A certificate's validity period, in Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// X.509's `notBefore`.
    pub from: i64,
    /// X.509's `notAfter`.
    pub until: i64,
}

impl Validity {
    /// Valid for `days`. It starts five minutes early, for clocks that are a little behind.
    pub fn days_from(now: i64, days: i64) -> Self {
        Self {
            from: now - 300,
            until: now + days * 86_400,
        }
    }
}

/// Who a certificate is for, and what it may be used for. Empty fields are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Subject {
    /// The common name: the user, for the API server.
    pub name: String,
    /// The organizations: the user's groups.
    pub groups: Vec<String>,
    /// The alternative names: DNS names and IP addresses.
    pub hosts: Vec<String>,
    /// The purposes for which the key may be used.
    pub usages: Vec<Usage>,
}

/// Why no certificate could be issued.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// An invalid input: which one, and why.
    #[error("{0} is invalid: {1}")]
    Unreadable(&'static str, String),
    /// Creating or signing failed, for this reason.
    #[error("{0}")]
    Issue(String),
}

/// The address in an alternative name; `None` unless it has 4 or 16 bytes.
pub(crate) fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or(<[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// A parsed certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    /// The holder's names and the key's usages.
    pub subject: Subject,
    /// The validity period.
    pub valid: Validity,
    /// Whether the basic constraints allow signing other certificates.
    pub is_ca: bool,
    der: Vec<u8>,
    encoded_subject: Vec<u8>,
    public_key: Vec<u8>,
    key_id: Option<Vec<u8>>,
}

impl Certificate {
    /// The first certificate in a PEM text.
    ///
    /// # Errors
    /// There is none, or one can't be parsed.
    pub fn parse(pem: &[u8]) -> Result<Self, String> {
        Ok(Self::parse_all(pem)?.swap_remove(0))
    }

    /// The certificates in a PEM text: at least one.
    ///
    /// # Errors
    /// There is none, or one can't be parsed.
    pub fn parse_all(pem: &[u8]) -> Result<Vec<Self>, String> {
        let blocks = Pem::iter_from_buffer(pem).map_while(Result::ok);
        let blocks = blocks.filter(|block| block.label == "CERTIFICATE");
        let all: Result<Vec<_>, _> = blocks.map(|block| Self::decode(&block.contents)).collect();
        match all? {
            all if all.is_empty() => {
                Err("data does not contain any valid RSA or ECDSA certificates".into())
            }
            all => Ok(all),
        }
    }

    fn decode(der: &[u8]) -> Result<Self, String> {
        let (_, cert) = X509Certificate::from_der(der).or(Err("x509: malformed certificate"))?;
        let mut extensions = cert.extensions().iter();
        let key_id = extensions.find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0.to_vec()),
            _ => None,
        });
        Ok(Self {
            subject: Subject::of(&cert),
            valid: Validity {
                from: cert.validity().not_before.timestamp(),
                until: cert.validity().not_after.timestamp(),
            },
            is_ca: cert.is_ca(),
            der: der.to_vec(),
            encoded_subject: cert.subject().as_raw().to_vec(),
            public_key: cert.public_key().raw.to_vec(),
            key_id,
        })
    }

    /// The certificate alone, as PEM text.
    pub fn pem(&self) -> String {
        der::pem("CERTIFICATE", &self.der)
    }

    /// What `--discovery-token-ca-cert-hash` takes: `sha256:` and the hash of the public key.
    pub fn public_key_hash(&self) -> String {
        format!("sha256:{:x}", Sha256::digest(&self.public_key))
    }

    /// Whether `authority` has issued it. Validity periods are not looked at.
    pub fn is_signed_by(&self, authority: &Self) -> bool {
        let parsed = [&self.der, &authority.der].map(|der| X509Certificate::from_der(der));
        let [Ok((_, cert)), Ok((_, signer))] = parsed else {
            return false;
        };
        cert.issuer().as_raw() == authority.encoded_subject
            && cert.verify_signature(Some(signer.public_key())).is_ok()
    }
}

fn read(pem: &str, whose: &'static str) -> Result<Certificate, CertificateError> {
    Certificate::parse(pem.as_bytes()).map_err(|why| CertificateError::Unreadable(whose, why))
}

/// One part of a distinguished name; nothing if it has no values.
fn name_part(kind: u8, values: &[String]) -> Vec<u8> {
    let is_printable = |c: char| c.is_ascii_alphanumeric() || " '()+,-./:=?".contains(c);
    let encode = |text: &String| {
        let tag = if text.chars().all(is_printable) {
            0x13
        } else {
            0x0c
        };
        sequence(&[identifier(&[0x55, 4, kind]), tagged(tag, text.as_bytes())].concat())
    };
    let mut parts = Vec::from_iter(values.iter().filter(|text| !text.is_empty()).map(encode));
    parts.sort();
    match parts.is_empty() {
        true => Vec::new(),
        false => tagged(0x31, &parts.concat()),
    }
}

impl Subject {
    fn of(cert: &X509Certificate<'_>) -> Self {
        let text = |part: &AttributeTypeAndValue<'_>| part.as_str().ok().map(str::to_owned);
        let name = cert.subject().iter_common_name().filter_map(text).last();
        let groups = cert.subject().iter_organization().filter_map(text);
        let names = cert.subject_alternative_name().ok().flatten();
        let names = names.iter().flat_map(|names| &names.value.general_names);
        let hosts = names.filter_map(|name| match name {
            GeneralName::DNSName(name) => Some((*name).to_owned()),
            GeneralName::IPAddress(bytes) => Some(ip_address(bytes)?.to_string()),
            _ => None,
        });
        let mut usages = Vec::new();
        if let Ok(Some(usage)) = cert.extended_key_usage() {
            usages.extend(usage.value.server_auth.then_some(Usage::ServerAuth));
            usages.extend(usage.value.client_auth.then_some(Usage::ClientAuth));
        }
        Self {
            name: name.unwrap_or_default(),
            groups: groups.collect(),
            hosts: hosts.collect(),
            usages,
        }
    }

    fn encoded(&self) -> Vec<u8> {
        let name = name_part(3, std::slice::from_ref(&self.name));
        sequence(&[name_part(10, &self.groups), name].concat())
    }

    /// The extension with the alternative names, DNS names first; nothing if there are none.
    fn alternative_names(&self) -> Result<Vec<u8>, String> {
        let (mut names, mut addresses) = (Vec::new(), Vec::new());
        for host in &self.hosts {
            match host.parse() {
                Ok(IpAddr::V4(address)) => addresses.extend(tagged(0x87, &address.octets())),
                Ok(IpAddr::V6(address)) => addresses.extend(tagged(0x87, &address.octets())),
                Err(_) if host.is_ascii() => names.extend(tagged(0x82, host.as_bytes())),
                Err(_) => return Err(format!("x509: {host:?} cannot be encoded as an IA5String")),
            }
        }
        Ok(match self.hosts.is_empty() {
            true => Vec::new(),
            false => extension(17, false, &sequence(&[names, addresses].concat())),
        })
    }

    fn extensions(&self, key: &KeyPair, issuer: Option<&Certificate>) -> Result<Vec<u8>, String> {
        let purposes = self.usages.iter().flat_map(|usage| match usage {
            Usage::ServerAuth => identifier(&[0x2b, 6, 1, 5, 5, 7, 3, 1]),
            Usage::ClientAuth => identifier(&[0x2b, 6, 1, 5, 5, 7, 3, 2]),
            _ => Vec::new(),
        });
        let purposes = Vec::from_iter(purposes);
        // Digital signature and key encipherment; for a CA also certificate signing.
        let usage = if issuer.is_some() {
            [5, 0xa0]
        } else {
            [2, 0xa4]
        };
        let mut all = extension(15, true, &tagged(0x03, &usage));
        if !purposes.is_empty() {
            all.extend(extension(37, false, &sequence(&purposes)));
        }
        if let Some(issuer) = issuer {
            all.extend(extension(19, true, &sequence(&[])));
            if let Some(id) = &issuer.key_id {
                all.extend(extension(35, false, &sequence(&tagged(0x80, id))));
            }
        } else {
            all.extend(extension(19, true, &sequence(&tagged(0x01, &[0xff]))));
            let id = Sha256::digest(key.public_key_raw());
            all.extend(extension(14, false, &tagged(0x04, &id[..20])));
        }
        all.extend(self.alternative_names()?);
        Ok(tagged(0xa3, &sequence(&all)))
    }

    /// Like [`Subject::certify`], with a new ECDSA P-256 key, which takes microseconds.
    ///
    /// # Errors
    /// As [`Subject::certify`].
    pub fn issue(
        self,
        authority: Option<&Pair>,
        valid: Validity,
    ) -> Result<Pair, CertificateError> {
        let key = Algorithm::EcdsaP256.generate();
        self.certify(&key.map_err(CertificateError::Issue)?, authority, valid)
    }

    /// Creates a certificate for `key` that `authority` signs; without one, a self-signed CA.
    ///
    /// # Errors
    /// A name is not valid in a certificate, the authority can't be parsed, or its key is another's.
    pub fn certify(
        &self,
        key: &KeyPair,
        authority: Option<&Pair>,
        valid: Validity,
    ) -> Result<Pair, CertificateError> {
        let cert = if let Some(authority) = authority {
            let issuer = read(&authority.cert, "the CA certificate")?;
            let signer = key::read(&authority.key)
                .map_err(|why| CertificateError::Unreadable("the CA key", why))?;
            self.sign(key, Some(&issuer), &signer, valid)
        } else {
            self.sign(key, None, key, valid)
        };
        Ok(Pair {
            cert: cert.map_err(CertificateError::Issue)?,
            key: key::pem(key),
        })
    }

    fn sign(
        &self,
        key: &KeyPair,
        issuer: Option<&Certificate>,
        signer: &KeyPair,
        valid: Validity,
    ) -> Result<String, String> {
        if issuer.is_some_and(|issuer| issuer.public_key != signer.subject_public_key_info()) {
            return Err("x509: provided PrivateKey doesn't match parent's PublicKey".into());
        }
        let (period, public_key) = (
            der::validity(valid.from, valid.until)?,
            key.subject_public_key_info(),
        );
        // Unique, because the key or the period is. A positive number of eight bytes.
        let mut serial = Sha256::digest([&period[..], &public_key].concat());
        serial[0] = serial[0] & 0x7f | 1;
        let fields = [
            tagged(0xa0, &tagged(0x02, &[2])),
            tagged(0x02, &serial[..8]),
            der::algorithm(signer)?,
            issuer.map_or_else(|| self.encoded(), |issuer| issuer.encoded_subject.clone()),
            period,
            self.encoded(),
            public_key,
            self.extensions(key, issuer)?,
        ];
        Ok(der::pem("CERTIFICATE", &der::signed(&fields, signer)?))
    }

    /// A certificate signing request for `key`, as PEM text. It doesn't contain the usages.
    ///
    /// # Errors
    /// A name is not valid in a certificate.
    pub fn request(&self, key: &KeyPair) -> Result<String, String> {
        let mut attributes = self.alternative_names()?;
        if !attributes.is_empty() {
            let extension_request = identifier(&[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 14]);
            let extensions = tagged(0x31, &sequence(&attributes));
            attributes = sequence(&[extension_request, extensions].concat());
        }
        let fields = [
            tagged(0x02, &[0]),
            self.encoded(),
            key.subject_public_key_info(),
            tagged(0xa0, &attributes),
        ];
        Ok(der::pem("CERTIFICATE REQUEST", &der::signed(&fields, key)?))
    }
}

/// Reissues `old` with the same subject, SANs and usages and a new key, signed by the given CA.
///
/// # Errors
/// A certificate or key can't be parsed.
pub fn reissue(
    old: &str,
    authority_cert: &str,
    authority_key: &str,
    valid: Validity,
) -> Result<Pair, CertificateError> {
    let (cert, key) = (authority_cert.into(), authority_key.into());
    read(old, "the old certificate")?
        .subject
        .issue(Some(&Pair { cert, key }), valid)
}

/// Creates an untrusted CA with the same subject as `cert`.
///
/// # Errors
/// `cert` can't be parsed.
pub fn impostor(cert: &str, valid: Validity) -> Result<Pair, CertificateError> {
    read(cert, "the CA certificate")?.subject.issue(None, valid)
}

/// When the first certificate in a PEM file expires, in Unix seconds.
///
/// # Errors
/// There is none, or it can't be parsed.
pub fn expiry(pem: &[u8]) -> Result<i64, String> {
    Ok(Certificate::parse(pem)?.valid.until)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signing::Request;

    const LONG: Validity = Validity {
        from: 1_700_000_000,
        until: 4_000_000_000,
    };

    fn node() -> Subject {
        Subject {
            name: "system:node:a".into(),
            groups: vec!["dev".into(), "ops_2".into()],
            hosts: vec!["node".into(), "10.0.0.1".into(), "::1".into()],
            usages: vec![Usage::ServerAuth, Usage::ClientAuth],
        }
    }

    fn parsed(pair: &Pair) -> Certificate {
        Certificate::parse(pair.cert.as_bytes()).unwrap()
    }

    #[test]
    fn a_reissued_certificate_says_what_the_old_one_said() {
        for algorithm in [
            Algorithm::Rsa2048,
            Algorithm::EcdsaP256,
            Algorithm::EcdsaP384,
        ] {
            let ca = node()
                .certify(&algorithm.generate().unwrap(), None, LONG)
                .unwrap();
            let old = node().issue(Some(&ca), LONG).unwrap();
            let new = parsed(&reissue(&old.cert, &ca.cert, &ca.key, LONG).unwrap());
            assert_eq!((&new.subject, new.valid), (&node(), LONG));
            assert!(new.is_signed_by(&parsed(&ca)) && parsed(&ca).is_ca && !new.is_ca);
            assert_ne!(parsed(&old).public_key, new.public_key);
        }
    }

    #[test]
    fn an_impostor_has_the_name_and_another_key() {
        let ca = node().issue(None, LONG).unwrap();
        let other = impostor(&ca.cert, LONG).unwrap();
        assert_eq!(parsed(&ca).subject, parsed(&other).subject);
        assert!(!parsed(&other).is_signed_by(&parsed(&ca)));
        let error = reissue(&ca.cert, &ca.cert, &other.key, LONG).unwrap_err();
        assert!(error.to_string().contains("doesn't match"), "{error}");
    }

    #[test]
    fn what_is_no_certificate_is_named() {
        let ca = node().issue(None, LONG).unwrap();
        let error = reissue("nonsense", &ca.cert, &ca.key, LONG).unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("the old certificate is invalid")
        );
    }

    #[test]
    fn a_request_has_the_subject() {
        let pem = node()
            .request(&Algorithm::EcdsaP256.generate().unwrap())
            .unwrap();
        let request = Request::parse(pem.as_bytes()).unwrap();
        assert_eq!(request.common_name, "system:node:a");
        assert_eq!(request.organizations, ["dev", "ops_2"]);
    }
}
