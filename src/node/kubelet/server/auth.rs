//! Authenticates the clients of the kubelet's port, and asks the API server what they may do.
//!
//! Source: `pkg/kubelet/server/auth.go` of Kubernetes 1.37.

use std::collections::BTreeMap;
use std::{sync::Arc, time::Duration};

use http::{Request, StatusCode, header};
use kube_api::object::{flag, text};
use net::http::Incoming;
use net::tls::{Certificate, Roots};
use parking_lot::Mutex;
use rustls_pki_types::UnixTime;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::context::Context;

const TOKEN_REVIEW: (&str, &str) = ("authentication.k8s.io/v1", "TokenReview");
const ACCESS_REVIEW: (&str, &str) = ("authorization.k8s.io/v1", "SubjectAccessReview");
const REVIEW_TIMEOUT: Duration = Duration::from_secs(10);
/// Clients choose the keys, so the cache is emptied at this size.
const MAX_CACHED: usize = 256;

/// The status and the body of the response.
type Denial = (StatusCode, String);

pub(crate) struct Authorizer {
    context: Arc<Context>,
    pub roots: Roots,
    /// The status of each review and its expiry, by its spec.
    cache: Mutex<BTreeMap<String, (Value, Instant)>>,
}

impl Authorizer {
    /// Fails if the client CA is unreadable.
    pub(crate) fn new(context: Arc<Context>) -> Result<Self, String> {
        let config = &context.config;
        let roots = match config.client_ca.as_os_str().is_empty() {
            true => Roots::from_pem(&[]),
            false => Roots::load(&config.client_ca)?,
        };
        Ok(Self {
            context,
            roots,
            cache: Mutex::default(),
        })
    }

    /// `chain` is what the client presented, unverified; empty if nothing.
    pub(crate) async fn check(
        &self,
        request: &Request<Incoming>,
        chain: &[Certificate],
    ) -> Result<(), Denial> {
        match self.authenticate(request, chain).await {
            Ok(Some(_)) if self.context.config.access.always_allow => return Ok(()),
            Ok(Some(user)) => return self.authorize(request, &user).await,
            Ok(None) => {}
            Err(error) => component::log::error_s(
                "server.go",
                "Unable to authenticate the request due to an error",
                &[("err", &error)],
            ),
        }
        Err((StatusCode::UNAUTHORIZED, "Unauthorized".into()))
    }

    /// Returns a `UserInfo`. A client with invalid credentials isn't anonymous.
    async fn authenticate(
        &self,
        request: &Request<Incoming>,
        chain: &[Certificate],
    ) -> Result<Option<Value>, String> {
        let access = &self.context.config.access;
        let certified = self.certified_user(chain);
        if matches!(certified, Ok(Some(_))) {
            return certified;
        }
        if let Some(token) = bearer_token(request).filter(|_| access.tokens) {
            let mut status = self.review(TOKEN_REVIEW, json!({ "token": token })).await?;
            return match flag(&status, "authenticated") {
                true => Ok(Some(status["user"].take())),
                false => Err("invalid bearer token".into()),
            };
        }
        certified?;
        let anonymous =
            json!({"username": "system:anonymous", "groups": ["system:unauthenticated"]});
        Ok(access.anonymous.then_some(anonymous))
    }

    fn certified_user(&self, chain: &[Certificate]) -> Result<Option<Value>, String> {
        let [leaf, rest @ ..] = chain else {
            return Ok(None);
        };
        let now = UnixTime::since_unix_epoch(self.context.since(0));
        self.roots
            .verify_client(leaf, rest, now)
            .map_err(|error| format!("verifying certificate failed: {error}"))?;
        let (_, parsed) =
            x509_parser::parse_x509_certificate(leaf).map_err(|error| error.to_string())?;
        let subject = parsed.subject();
        let groups = subject.iter_organization().flat_map(|group| group.as_str());
        let groups = Vec::from_iter(groups.chain(["system:authenticated"]));
        let name = subject
            .iter_common_name()
            .flat_map(|name| name.as_str())
            .last();
        Ok(name.map(|name| json!({"username": name, "groups": groups})))
    }

    async fn authorize(&self, request: &Request<Incoming>, user: &Value) -> Result<(), Denial> {
        let verb = match request.method().as_str() {
            "GET" => "get",
            "POST" => "create",
            "PUT" => "update",
            "PATCH" => "patch",
            "DELETE" => "delete",
            _ => "",
        };
        // Any one of them is enough.
        let subresources = match request.uri().path().split('/').nth(1) {
            Some(own @ ("pods" | "healthz" | "configz")) => vec![own, "proxy"],
            Some(own @ ("metrics" | "stats")) => vec![own],
            _ => vec!["proxy"],
        };
        let what = format!(
            "user={}, verb={verb}, resource=nodes",
            text(user, "username")
        );
        for subresource in &subresources {
            let spec = json!({
                "user": user["username"], "uid": user["uid"], "groups": user["groups"],
                "extra": user["extra"],
                "resourceAttributes": {
                    "verb": verb, "version": "v1", "resource": "nodes", "subresource": subresource,
                    "name": self.context.config.node,
                },
            });
            let status = self.review(ACCESS_REVIEW, spec).await.map_err(|error| {
                component::log::error_s("server.go", "Authorization error", &[("err", &error)]);
                let message = format!("Authorization error ({what}, subresource={subresource})");
                (StatusCode::INTERNAL_SERVER_ERROR, message)
            })?;
            if flag(&status, "allowed") {
                return Ok(());
            }
        }
        let tried = subresources.join(" ");
        Err((
            StatusCode::FORBIDDEN,
            format!("Forbidden ({what}, subresource(s)=[{tried}])\n"),
        ))
    }

    /// Returns a review's status. Unlike the real kubelet, we don't cache refusals, so that a repair
    /// takes effect at once.
    async fn review(&self, (version, kind): (&str, &str), spec: Value) -> Result<Value, String> {
        let key = spec.to_string();
        if let Some((status, expiry)) = self.cache.lock().get(&key)
            && *expiry > Instant::now()
        {
            return Ok(status.clone());
        }
        let path = format!("/apis/{version}/{}s", kind.to_lowercase());
        let review = json!({"apiVersion": version, "kind": kind, "spec": spec});
        let answer = self.context.client.post_path(&path, &review);
        let answer = tokio::time::timeout(REVIEW_TIMEOUT, answer).await;
        let answer = answer.or(Err("context deadline exceeded"))?;
        let status = answer.map_err(|error| error.to_string())?["status"].clone();
        let ttl = if flag(&status, "allowed") {
            self.context.config.access.authorized_ttl
        } else if flag(&status, "authenticated") {
            self.context.config.access.token_ttl
        } else {
            return Ok(status);
        };
        let mut cache = self.cache.lock();
        if cache.len() >= MAX_CACHED {
            cache.clear();
        }
        cache.insert(key, (status.clone(), Instant::now() + ttl));
        Ok(status)
    }
}

fn bearer_token(request: &Request<Incoming>) -> Option<&str> {
    let value = request.headers().get(header::AUTHORIZATION)?;
    let (scheme, token) = value.to_str().ok()?.trim().split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(token)
}
