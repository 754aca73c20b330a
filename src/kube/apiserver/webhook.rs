//! Calls to the webhooks of authentication, authorization, admission and conversion.

use std::collections::HashMap;
use std::path::Path;
use std::time::{Duration, Instant};

use kube_api::kubeconfig::ResolvedContext;
use kube_api::object::{at, int, text};
use kube_api::resources::SERVICES;
use kube_client::{Client, Config};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::caches::Caches;

/// The cache is emptied when it reaches this many answers.
const MAX_CACHED: usize = 1024;
/// Larger reviews aren't cached, because the client controls their size.
const MAX_CACHED_BYTES: usize = 10_000;

/// Why the webhook in a `clientConfig` can't be called.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unusable {
    #[error("could not get REST client: {0}")]
    Config(String),
    #[error("Post {url:?}: service {name:?} not found")]
    NoService { url: String, name: String },
}

/// A server that answers reviews.
pub(crate) struct Webhook {
    client: Client,
    path: String,
    /// The URL that errors name instead of the address that was dialled.
    alias: Option<String>,
    /// How long to cache positive and negative answers.
    ttls: [Duration; 2],
    answers: Mutex<HashMap<String, (Instant, Value)>>,
}

impl Webhook {
    /// `ttls` is how long [`Webhook::review`] caches positive and negative answers.
    pub(crate) fn new(mut config: Config, timeout: Duration, ttls: [Duration; 2]) -> Self {
        let base = std::mem::take(&mut config.base_path);
        let path = format!(
            "/{}?timeout={}",
            base.trim_start_matches('/'),
            go::duration(timeout)
        );
        config.http2 = false;
        config.timeout = Some(timeout);
        Self {
            client: Client::new(config),
            path,
            alias: None,
            ttls,
            answers: Mutex::default(),
        }
    }

    /// Like [`Webhook::new`], for the current context of a kubeconfig.
    pub(crate) fn from_kubeconfig(
        path: &str,
        timeout: Duration,
        ttls: [Duration; 2],
    ) -> Result<Self, String> {
        std::fs::metadata(path).map_err(|e| format!("stat {path}: {}", go::errno(&e)))?;
        let config = Config::from_kubeconfig(Path::new(path), "kube-apiserver")
            .map_err(|e| e.to_string())?;
        Ok(Self::new(config, timeout, ttls))
    }

    /// The webhook that a `clientConfig` describes.
    pub(crate) async fn from_client_config(
        caches: &Caches,
        client: &Value,
        timeout: Duration,
    ) -> Result<Self, Unusable> {
        let mut context = ResolvedContext::default();
        let mut set = |key: &str, value: &str| context.cluster.insert(key.to_owned(), json!(value));
        set("server", text(client, "url"));
        set("certificate-authority-data", text(client, "caBundle"));
        let mut alias = None;
        if client["service"].is_object() {
            let [namespace, name, path] =
                ["namespace", "name", "path"].map(|field| text(&client["service"], field));
            let host = format!("{name}.{namespace}.svc");
            let port = int(client, "service.port").unwrap_or(443);
            let Some(service) = caches.find(&SERVICES, namespace, name).await else {
                let (path, seconds) = (path.trim_start_matches('/'), timeout.as_secs());
                let url = format!("https://{host}:{port}/{path}?timeout={seconds}s");
                let name = name.to_owned();
                return Err(Unusable::NoService { url, name });
            };
            let address = at(&service, "spec.externalName")
                .as_str()
                .unwrap_or(text(&service, "spec.clusterIP"));
            set("server", &format!("https://{address}:{port}{path}"));
            set("tls-server-name", &host);
            alias = Some(format!("https://{host}:{port}"));
        }
        let config = Config::from_context(&context, "kube-apiserver-admission")
            .map_err(|e| Unusable::Config(e.to_string()))?;
        Ok(Self {
            alias,
            ..Self::new(config, timeout, [Duration::ZERO; 2])
        })
    }

    /// Sends an object and returns the response.
    pub(crate) async fn post(&self, object: &Value) -> Result<Value, String> {
        const TIMED_OUT: &str =
            "net/http: request canceled (Client.Timeout exceeded while awaiting headers)";
        let answer = self.client.post_path(&self.path, object).await;
        answer.map_err(|error| {
            let error = error
                .to_string()
                .replace(TIMED_OUT, "context deadline exceeded");
            match &self.alias {
                Some(alias) => error.replacen(&self.client.url(), alias, 1),
                None => error,
            }
        })
    }

    /// The `status` of the answer to a review, possibly cached. `verdict` names the field that is
    /// true in a positive answer.
    pub(crate) async fn review(&self, review: &Value, verdict: &str) -> Result<Value, String> {
        let key = review.to_string();
        let ttl = |status: &Value| self.ttls[usize::from(status[verdict] != true)];
        if let Some((since, status)) = self.answers.lock().get(&key)
            && since.elapsed() < ttl(status)
        {
            return Ok(status.clone());
        }
        let status = self.post(review).await?["status"].clone();
        let mut answers = self.answers.lock();
        if answers.len() >= MAX_CACHED {
            answers.clear();
        }
        if key.len() <= MAX_CACHED_BYTES {
            answers.insert(key, (Instant::now(), status.clone()));
        }
        Ok(status)
    }
}
