//! Authentication: client certificates, service account tokens and anonymous requests.

use std::time::Duration;

use http::HeaderMap;
use net::tls::Roots;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::fresh::Fresh;
use crate::token::Tokens;
use crate::user::User;

/// The configured authentication methods.
pub struct Authenticator {
    clients: Option<Fresh<Roots>>,
    front_proxy: Option<Fresh<Roots>>,
    front_proxy_names: Vec<String>,
    /// Service-account tokens.
    pub tokens: Tokens,
    anonymous: bool,
}

impl Authenticator {
    /// Creates an authenticator. An empty `front_proxy_names` allows any name.
    pub fn new(
        clients: Option<Fresh<Roots>>,
        front_proxy: Option<Fresh<Roots>>,
        front_proxy_names: Vec<String>,
        tokens: Tokens,
        anonymous: bool,
    ) -> Authenticator {
        Authenticator {
            clients,
            front_proxy,
            front_proxy_names,
            tokens,
            anonymous,
        }
    }

    /// The request's user; `None` if the credentials are invalid.
    pub fn authenticate(
        &self,
        certificates: &[CertificateDer<'static>],
        headers: &HeaderMap,
        now: i64,
    ) -> Option<User> {
        let mut user = None;
        let mut tried = false;
        if let Some((leaf, chain)) = certificates.split_first() {
            let now = UnixTime::since_unix_epoch(Duration::from_secs(now.max(0) as u64));
            if let Some(proxied) = self.proxied(leaf, chain, headers, now) {
                user = Some(proxied);
            } else if let Some(clients) = &self.clients {
                tried = true;
                user = clients
                    .current()
                    .verify_client(leaf, chain, now)
                    .ok()
                    .and_then(|_| subject(leaf));
            }
        }
        let bearer = headers
            .get(http::header::AUTHORIZATION)
            .and_then(|value| value.to_str().ok())
            .and_then(|value| value.strip_prefix("Bearer "));
        if let (None, Some(token)) = (&user, bearer) {
            tried = true;
            user = self.tokens.authenticate(token.trim(), now);
        }
        match user {
            Some(mut user) => {
                user.groups.push("system:authenticated".to_string());
                Some(user)
            }
            None if !tried && self.anonymous => Some(User::anonymous()),
            None => None,
        }
    }

    /// A user named by a front proxy whose certificate is known.
    fn proxied(
        &self,
        leaf: &CertificateDer<'static>,
        chain: &[CertificateDer<'static>],
        headers: &HeaderMap,
        now: UnixTime,
    ) -> Option<User> {
        let text = |name: &str| headers.get(name).and_then(|v| v.to_str().ok());
        let name = text("x-remote-user")?;
        self.front_proxy
            .as_ref()?
            .current()
            .verify_client(leaf, chain, now)
            .ok()?;
        let proxy = subject(leaf)?;
        if !self.front_proxy_names.is_empty() && !self.front_proxy_names.contains(&proxy.name) {
            return None;
        }
        Some(User {
            name: name.to_string(),
            groups: headers
                .get_all("x-remote-group")
                .iter()
                .filter_map(|v| v.to_str().ok())
                .map(str::to_string)
                .collect(),
            ..User::default()
        })
    }
}

/// The user that a certificate's subject names: common name and organizations.
pub fn subject(certificate: &CertificateDer<'_>) -> Option<User> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let name = parsed
        .subject()
        .iter_common_name()
        .next()?
        .as_str()
        .ok()?
        .to_string();
    let groups = parsed
        .subject()
        .iter_organization()
        .filter_map(|o| o.as_str().ok())
        .map(str::to_string)
        .collect();
    Some(User {
        name,
        groups,
        ..User::default()
    })
}
