//! Delegated authentication and authorization, as in every extension API server.

use std::{collections::BTreeMap, time::Duration};

use http::HeaderMap;
use kube_api::flags::Flags;
use kube_api::object::{flag, strings, text};
use kube_api::resources::{CONFIG_MAPS, Resource, SUBJECT_ACCESS_REVIEWS, TOKEN_REVIEWS};
use kube_client::Client;
use net::tls::{Certificate, Roots};
use parking_lot::Mutex;
use rustls_pki_types::UnixTime;
use serde_json::{Value, json};
use tokio::time::Instant;

const SETTINGS: &str = "extension-apiserver-authentication";
const AUTHENTICATED: &str = "system:authenticated";
const RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_ATTEMPTS: u32 = 100;
const CACHE_TTL: Duration = Duration::from_secs(10);
/// Clients choose the keys, so the cache is emptied at this size.
const MAX_CACHED: usize = 256;

/// Decides who is asking, and whether they may.
pub(crate) struct Access {
    client: Client,
    /// The data of the API server's ConfigMap.
    settings: Value,
    front_proxy: Roots,
    clients: Roots,
    /// Both of these.
    pub authorities: Roots,
    open_paths: Vec<String>,
    /// The status of each review and its expiry, by its spec.
    cache: Mutex<BTreeMap<String, (Value, Instant)>>,
}

impl Access {
    /// Reads the API server's authentication settings. It may not be reachable at first.
    pub(crate) async fn load(client: Client, flags: &Flags) -> Result<Access, String> {
        let mut attempts = 1;
        let settings = loop {
            match client.get(&CONFIG_MAPS, "kube-system", SETTINGS).await {
                Ok(found) => break found["data"].clone(),
                Err(error)
                    if attempts < MAX_ATTEMPTS
                        && (error.is_temporary() || error.is_not_found()) => {}
                Err(error) => {
                    let what = "configmap based request-header-client-ca-file";
                    return Err(format!("unable to load {what}: {error}"));
                }
            }
            attempts += 1;
            tokio::time::sleep(RETRY_DELAY).await;
        };
        let pem =
            ["requestheader-client-ca-file", "client-ca-file"].map(|key| text(&settings, key));
        let mut open_paths = flags.all("authorization-always-allow-paths");
        if open_paths.is_empty() {
            open_paths = ["/healthz", "/readyz", "/livez"].map(String::from).to_vec();
        }
        Ok(Access {
            client,
            front_proxy: Roots::from_pem(pem[0].as_bytes()),
            clients: Roots::from_pem(pem[1].as_bytes()),
            authorities: Roots::from_pem(pem.join("\n").as_bytes()),
            settings,
            open_paths,
            cache: Mutex::default(),
        })
    }

    /// Returns a `UserInfo`; `None` if the credentials are invalid. `chain` is not yet verified.
    pub(crate) async fn authenticate(
        &self,
        headers: &HeaderMap,
        chain: &[Certificate],
    ) -> Option<Value> {
        if let Some(user) = self.proxied_user(headers, chain) {
            return Some(user);
        }
        if let Some(user) = certified_user(&self.clients, chain) {
            return Some(user);
        }
        let credentials = headers.get("authorization").map(|value| value.to_str());
        if let Some(token) = credentials.and_then(|text| text.ok()?.strip_prefix("Bearer ")) {
            let status = self.review(&TOKEN_REVIEWS, json!({ "token": token })).await;
            let status = status.ok().filter(|status| flag(status, "authenticated"))?;
            return Some(status["user"].clone());
        }
        let anonymous =
            json!({"username": "system:anonymous", "groups": ["system:unauthenticated"]});
        chain.is_empty().then_some(anonymous)
    }

    /// The user that the API server names in its headers.
    fn proxied_user(&self, headers: &HeaderMap, chain: &[Certificate]) -> Option<Value> {
        let setting = |name: &str| -> Vec<String> {
            let list = text(&self.settings, &format!("requestheader-{name}"));
            serde_json::from_str(list).unwrap_or_default()
        };
        let proxy = certified_user(&self.front_proxy, chain)?;
        let allowed = setting("allowed-names");
        if !allowed.is_empty() && !allowed.iter().any(|name| proxy["username"] == *name) {
            return None;
        }
        let values = |name: &str| -> Vec<String> {
            let all = headers.get_all(name).iter();
            all.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned())
                .collect()
        };
        let named = |list: &str| Vec::from_iter(setting(list).iter().flat_map(|name| values(name)));
        let mut extra = BTreeMap::new();
        for prefix in setting("extra-headers-prefix") {
            for name in headers.keys().map(|name| name.as_str()) {
                if let Some(key) = name.strip_prefix(&prefix.to_lowercase()) {
                    extra.insert(kube_api::request::unescape(key), values(name));
                }
            }
        }
        let name = named("username-headers").into_iter().next()?;
        let groups = with_authenticated_group(&name, named("group-headers"));
        Some(json!({"username": name, "groups": groups, "extra": extra}))
    }

    /// Whether a user may make a request. `spec` has the attributes of a SubjectAccessReview.
    pub(crate) async fn allows(&self, user: &Value, mut spec: Value) -> Result<bool, String> {
        let path = text(&spec, "nonResourceAttributes.path");
        let is_open = |open: &String| match open.strip_suffix('*') {
            Some(prefix) => path.starts_with(prefix),
            None => open == path,
        };
        if !path.is_empty() && self.open_paths.iter().any(is_open)
            || strings(user, "groups").any(|group| group == "system:masters")
        {
            return Ok(true);
        }
        spec["user"] = user["username"].clone();
        for field in ["uid", "groups", "extra"] {
            kube_api::object::copy(user, &mut spec, field);
        }
        let status = self.review(&SUBJECT_ACCESS_REVIEWS, spec).await?;
        Ok(flag(&status, "allowed"))
    }

    /// Returns a review's status. Refusals aren't cached, so that a repair takes effect at once.
    async fn review(&self, kind: &Resource, spec: Value) -> Result<Value, String> {
        let key = spec.to_string();
        if let Some((status, expiry)) = self.cache.lock().get(&key)
            && *expiry > Instant::now()
        {
            return Ok(status.clone());
        }
        let answer = self.client.create(kind, "", json!({ "spec": spec })).await;
        let status = answer.map_err(|error| error.to_string())?["status"].clone();
        if flag(&status, "allowed") || flag(&status, "authenticated") {
            let mut cache = self.cache.lock();
            if cache.len() >= MAX_CACHED {
                cache.clear();
            }
            cache.insert(key, (status.clone(), Instant::now() + CACHE_TTL));
        }
        Ok(status)
    }
}

fn certified_user(roots: &Roots, chain: &[Certificate]) -> Option<Value> {
    let (leaf, rest) = chain.split_first()?;
    roots.verify_client(leaf, rest, UnixTime::now()).ok()?;
    let (_, parsed) = x509_parser::parse_x509_certificate(leaf).ok()?;
    let subject = parsed.subject();
    let groups = subject.iter_organization().flat_map(|group| group.as_str());
    let groups = Vec::from_iter(groups.chain([AUTHENTICATED]));
    let name = subject.iter_common_name().last()?.as_str().ok()?;
    Some(json!({"username": name, "groups": groups}))
}

/// The upstream aggregator names no groups for itself, and needs this one to read discovery.
fn with_authenticated_group(user: &str, mut groups: Vec<String>) -> Vec<String> {
    let is_decided = |group: &String| group == AUTHENTICATED || group == "system:unauthenticated";
    if user != "system:anonymous" && !groups.iter().any(is_decided) {
        groups.push(AUTHENTICATED.into());
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxied_user_is_authenticated_unless_the_proxy_says_otherwise() {
        for (user, given, expected) in [
            ("system:kube-aggregator", "", AUTHENTICATED),
            ("ann", "dev", "dev system:authenticated"),
            ("ann", AUTHENTICATED, AUTHENTICATED),
            ("ann", "system:unauthenticated", "system:unauthenticated"),
            ("system:anonymous", "", ""),
        ] {
            let given = given.split_whitespace().map(String::from).collect();
            assert_eq!(with_authenticated_group(user, given).join(" "), expected);
        }
    }
}
