//! Authentication by client certificate.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use net::tls::{Certificate, Roots};
use parking_lot::Mutex;
use rustls::pki_types::UnixTime;
use sha2::{Digest, Sha256};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::CREDENTIAL_ID;
use crate::user::User;

/// How long an accepted chain is remembered at most.
const REMEMBER_SECONDS: u64 = 60;

/// The user of an accepted chain, and the Unix times for which that holds.
type Accepted = (Option<User>, RangeInclusive<u64>);

/// Checks client certificates against a file of CAs.
pub(crate) struct Verifier {
    roots: Roots,
    /// A number for the current period of [`REMEMBER_SECONDS`], and the chains accepted during it.
    accepted: Mutex<(u64, HashMap<Vec<Certificate>, Accepted>)>,
}

impl Verifier {
    pub(crate) fn load(path: &Path) -> Result<Arc<Self>, String> {
        Ok(Arc::new(Self {
            roots: Roots::load(path)?,
            accepted: Mutex::default(),
        }))
    }

    /// The user of a client certificate; `None` if it is valid but has no common name.
    pub(crate) fn verify(
        &self,
        leaf: &Certificate,
        chain: &[Certificate],
    ) -> Result<Option<User>, String> {
        self.verify_at(leaf, chain, UnixTime::now())
    }

    fn verify_at(
        &self,
        leaf: &Certificate,
        chain: &[Certificate],
        now: UnixTime,
    ) -> Result<Option<User>, String> {
        let (key, second) = ([std::slice::from_ref(leaf), chain].concat(), now.as_secs());
        if let Some((user, valid)) = self.accepted.lock().1.get(&key)
            && valid.contains(&second)
        {
            return Ok(user.clone());
        }
        let user = verify(&self.roots, leaf, chain, now)?;
        let expiries = key.iter().map(|one| not_after(one).unwrap_or(second));
        let valid = second..=expiries.fold(second + REMEMBER_SECONDS, u64::min);
        let (period, accepted) = &mut *self.accepted.lock();
        if *period != second / REMEMBER_SECONDS {
            *period = second / REMEMBER_SECONDS;
            accepted.clear();
        }
        accepted.insert(key, (user.clone(), valid));
        Ok(user)
    }
}

fn not_after(certificate: &Certificate) -> Option<u64> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    parsed.validity().not_after.timestamp().try_into().ok()
}

fn verify(
    roots: &Roots,
    leaf: &Certificate,
    chain: &[Certificate],
    now: UnixTime,
) -> Result<Option<User>, String> {
    roots.verify_client(leaf, chain, now).map_err(|error| {
        use rustls::CertificateError::{
            BadSignature, ExpiredContext, NotValidYetContext, UnknownIssuer,
        };
        use rustls::Error::InvalidCertificate;
        match error {
            InvalidCertificate(ExpiredContext { .. } | NotValidYetContext { .. }) => {
                "x509: certificate has expired or is not yet valid".to_owned()
            }
            InvalidCertificate(BadSignature | UnknownIssuer) => {
                "x509: certificate signed by unknown authority".to_owned()
            }
            other => other.to_string(),
        }
    })?;
    Ok(subject(leaf))
}

fn subject(certificate: &Certificate) -> Option<User> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let subject = parsed.subject();
    let groups = subject
        .iter_organization()
        .filter_map(|group| group.as_str().ok());
    let digest = Sha256::digest(certificate);
    Some(User {
        name: subject.iter_common_name().last()?.as_str().ok()?.to_owned(),
        uid: String::new(),
        groups: groups.map(str::to_owned).collect(),
        extra: [(
            CREDENTIAL_ID.to_owned(),
            vec![format!("X509SHA256={digest:x}")],
        )]
        .into(),
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use pki::certificate::{Subject, Validity};
    use rustls::pki_types::pem::PemObject;

    use super::*;

    #[test]
    fn a_remembered_certificate_is_accepted_only_while_it_is_valid() {
        let issue = |name: &str, authority, from, until| {
            let subject = Subject {
                name: name.into(),
                ..Subject::default()
            };
            subject.issue(authority, Validity { from, until }).unwrap()
        };
        let authority = issue("ca", None, 0, 9000);
        let leaf = issue("jane", Some(&authority), 6005, 6020).cert;
        let leaf = Certificate::from_pem_slice(leaf.as_bytes()).unwrap();
        let verifier = Verifier {
            roots: Roots::from_pem(authority.cert.as_bytes()),
            accepted: Mutex::default(),
        };
        for (second, is_valid) in [(6010, true), (6020, true), (6021, false), (6004, false)] {
            let now = UnixTime::since_unix_epoch(Duration::from_secs(second));
            let user = verifier.verify_at(&leaf, &[], now);
            assert_eq!(user.is_ok(), is_valid, "at {second}");
        }
    }
}
