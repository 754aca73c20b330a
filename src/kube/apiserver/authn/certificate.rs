//! Authentication by client certificate.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use net::tls::{Certificate, Roots};
use parking_lot::Mutex;
use rustls::pki_types::UnixTime;
use sha2::{Digest, Sha256};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::CREDENTIAL_ID;
use crate::user::User;

type UsersByChain = HashMap<Vec<Certificate>, Option<User>>;

/// Checks client certificates against a file of CAs.
pub struct Verifier {
    roots: Roots,
    /// A second, and the chains that were accepted during it. Every request is checked, as
    /// certificates expire, but the result can't change within a second.
    accepted: Mutex<(u64, UsersByChain)>,
}

impl Verifier {
    pub fn load(path: &Path) -> Result<Arc<Self>, String> {
        Ok(Arc::new(Self {
            roots: Roots::load(path)?,
            accepted: Mutex::default(),
        }))
    }

    /// The user of a client certificate; `None` if it is valid but has no common name.
    pub fn verify(
        &self,
        leaf: &Certificate,
        chain: &[Certificate],
    ) -> Result<Option<User>, String> {
        let now = UnixTime::now();
        let key = [std::slice::from_ref(leaf), chain].concat();
        if let (second, accepted) = &*self.accepted.lock()
            && *second == now.as_secs()
            && let Some(user) = accepted.get(&key)
        {
            return Ok(user.clone());
        }
        let user = verify(&self.roots, leaf, chain, now)?;
        let (second, accepted) = &mut *self.accepted.lock();
        if *second != now.as_secs() {
            *second = now.as_secs();
            accepted.clear();
        }
        accepted.insert(key, user.clone());
        Ok(user)
    }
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
