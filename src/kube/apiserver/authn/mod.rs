//! Authentication: front proxies, client certificates, bearer tokens and anonymous requests.
//!
//! Source: `pkg/kubeapiserver/authenticator` (1.37).

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use component::token::Tokens;
use http::HeaderMap;
use kube_api::flags::Flags;
use kube_api::object::{strings, text};
use net::tls::Certificate;
use serde_json::json;

use crate::caches::Caches;
use crate::config_file::{aggregate, read};
use crate::reloading::Reloading;
use crate::user::User;
use crate::webhook::Webhook;
use certificate::Verifier;

mod bootstrap_token;
mod certificate;
pub(crate) mod impersonation;
mod service_account;
mod token_file;

const CREDENTIAL_ID: &str = "authentication.kubernetes.io/credential-id";

/// The configured authentication methods.
pub(crate) struct Authenticator {
    clients: Option<Reloading<Arc<Verifier>>>,
    front_proxy: Option<Reloading<Arc<Verifier>>>,
    /// For the `--requestheader-*` lists.
    flags: Flags,
    static_tokens: HashMap<String, User>,
    /// Service account tokens.
    pub tokens: Tokens,
    bootstrap_tokens: bool,
    /// The webhook and its version of TokenReview.
    webhook: Option<(Webhook, String)>,
    anonymous: bool,
    pub last_modes: impersonation::LastModes,
    caches: Arc<Caches>,
}

impl Authenticator {
    /// Fails if a file that the flags name is missing or invalid.
    pub(crate) fn new(flags: &Flags, tokens: Tokens, caches: Arc<Caches>) -> Result<Self, String> {
        let roots = |name: &str| {
            let path = flags.get(name).map(PathBuf::from);
            path.map(|path| Reloading::new(vec![path.clone()], move || Verifier::load(&path)))
                .transpose()
        };
        let static_tokens = match flags.get("token-auth-file") {
            Some(path) => token_file::parse(path, &read(path)?)?,
            None => HashMap::new(),
        };
        let modes = flags.all("authorization-mode");
        let open = flags.get("authorization-config").is_none()
            && (modes.is_empty() || modes.iter().any(|mode| mode == "AlwaysAllow"));
        let anonymous = flags.switch("anonymous-auth", true);
        if open && anonymous {
            component::log::warning(
                "authentication.go",
                "AnonymousAuth is not allowed with the AlwaysAllow authorizer. Resetting AnonymousAuth to false. You should use a different authorizer",
            );
        }
        Ok(Self {
            clients: roots("client-ca-file")?,
            front_proxy: roots("requestheader-client-ca-file")?,
            flags: flags.clone(),
            static_tokens,
            tokens,
            bootstrap_tokens: flags.switch("enable-bootstrap-token-auth", false),
            webhook: webhook(flags)?,
            anonymous: anonymous && !open,
            last_modes: Default::default(),
            caches,
        })
    }

    /// The request's user; `None` if the credentials are invalid, which is logged.
    pub(crate) async fn authenticate(
        &self,
        certificates: &[Certificate],
        headers: &HeaderMap,
    ) -> Option<User> {
        let mut errors = Vec::new();
        if let Some((leaf, chain)) = certificates.split_first() {
            if let Some(user) = self.front_proxy_user(leaf, chain, headers) {
                return Some(user.with_implied_group());
            }
            match self
                .clients
                .as_ref()
                .map(|roots| roots.current().verify(leaf, chain))
            {
                Some(Ok(Some(user))) => return Some(user.with_implied_group()),
                Some(Err(error)) => errors.push(error),
                _ => {}
            }
        }
        if let Some(token) = bearer(headers) {
            match self.token(token, &self.tokens.audiences).await {
                Ok((user, _)) => return Some(user),
                Err(error) => errors.push(error),
            }
        }
        if let Err(error) = aggregate(&errors) {
            component::log::error_s(
                "authentication.go",
                "Unable to authenticate the request",
                &[("err", &error)],
            );
            return None;
        }
        self.anonymous.then(User::anonymous)
    }

    /// A bearer token's user, and those of the `wanted` audiences that the token is valid for.
    pub(crate) async fn token(
        &self,
        token: &str,
        wanted: &[String],
    ) -> Result<(User, Vec<String>), String> {
        // Tokens without audiences are for the API server.
        let mut own = self.tokens.audiences.clone();
        own.retain(|audience| wanted.contains(audience));
        let for_us = wanted.is_empty() || !own.is_empty();
        if for_us && let Some(user) = self.static_tokens.get(token) {
            return Ok((user.clone().with_implied_group(), own));
        }
        let mut errors = vec!["invalid bearer token".to_owned()];
        match service_account::authenticate(&self.tokens, &self.caches, token, wanted).await {
            Ok(Some((user, audiences))) => return Ok((user.with_implied_group(), audiences)),
            Ok(None) => {}
            Err(error) => errors.push(error),
        }
        if for_us
            && self.bootstrap_tokens
            && let Some(user) = bootstrap_token::authenticate(&self.caches, token).await
        {
            return Ok((user.with_implied_group(), own));
        }
        if let Some((webhook, version)) = &self.webhook {
            let review = json!({"apiVersion": format!("authentication.k8s.io/{version}"), "kind": "TokenReview",
                "metadata": {}, "spec": {"token": token, "audiences": wanted}, "status": {"user": {}}});
            let status = webhook
                .review(&review, "authenticated")
                .await
                .unwrap_or_else(|error| json!({"error": error}));
            if strings(&status, "audiences").next().is_some() {
                own = strings(&status, "audiences")
                    .map(str::to_owned)
                    .filter(|a| wanted.contains(a))
                    .collect();
            }
            if status["authenticated"] == true && (wanted.is_empty() || !own.is_empty()) {
                return Ok((
                    User::from_value(&status["user"], "username").with_implied_group(),
                    own,
                ));
            }
            errors
                .extend(Some(text(&status, "error").to_owned()).filter(|error| !error.is_empty()));
        }
        Err(aggregate(&errors).err().unwrap_or_default())
    }

    /// The user that a trusted front proxy names in its headers.
    fn front_proxy_user(
        &self,
        leaf: &Certificate,
        chain: &[Certificate],
        headers: &HeaderMap,
    ) -> Option<User> {
        let roots = self.front_proxy.as_ref()?;
        let named = |flag: &str| {
            self.flags
                .all(flag)
                .into_iter()
                .flat_map(|name| values(headers, &name))
        };
        let name = named("requestheader-username-headers").find(|name| !name.is_empty())?;
        let proxy = roots.current().verify(leaf, chain).ok()??;
        let allowed = self.flags.all("requestheader-allowed-names");
        let prefixes = self.flags.all("requestheader-extra-headers-prefix");
        (allowed.is_empty() || allowed.contains(&proxy.name)).then(|| User {
            name,
            uid: named("requestheader-uid-headers")
                .next()
                .unwrap_or_default(),
            groups: named("requestheader-group-headers").collect(),
            extra: prefixes
                .iter()
                .flat_map(|prefix| extra(headers, prefix))
                .collect(),
        })
    }
}

fn webhook(flags: &Flags) -> Result<Option<(Webhook, String)>, String> {
    let Some(path) = flags.get("authentication-token-webhook-config-file") else {
        return Ok(None);
    };
    let ttl =
        Duration::from_millis(flags.duration_ms("authentication-token-webhook-cache-ttl", 120_000));
    let webhook = Webhook::from_kubeconfig(path, Duration::from_secs(30), [ttl; 2])?;
    match flags
        .get("authentication-token-webhook-version")
        .unwrap_or("v1beta1")
    {
        version @ ("v1" | "v1beta1") => Ok(Some((webhook, version.to_owned()))),
        other => Err(format!(
            "unsupported authentication webhook version {other:?}, supported versions are \"v1\", \"v1beta1\""
        )),
    }
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let mut words = headers
        .get("authorization")?
        .to_str()
        .ok()?
        .trim()
        .split(' ');
    let (scheme, token) = (words.next()?, words.next()?);
    (scheme.eq_ignore_ascii_case("bearer") && !token.is_empty()).then_some(token)
}

fn values(headers: &HeaderMap, name: &str) -> Vec<String> {
    let all = headers.get_all(name).iter();
    all.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned())
        .collect()
}

/// The headers that start with `prefix`, by the rest of their names.
fn extra(headers: &HeaderMap, prefix: &str) -> BTreeMap<String, Vec<String>> {
    let prefix = prefix.to_ascii_lowercase();
    let entry = |name: &str| {
        Some((
            crate::request::decode(name.strip_prefix(&prefix)?),
            values(headers, name),
        ))
    };
    headers
        .keys()
        .filter_map(|name| entry(name.as_str()))
        .collect()
}
