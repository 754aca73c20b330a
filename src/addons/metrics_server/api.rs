//! The API `metrics.k8s.io/v1beta1`, its discovery, and the health checks. It answers in JSON.

use std::{sync::Arc, time::Duration};

use http::{Method, Response, StatusCode, request::Parts};
use kube_api::object::{self, at, list, text};
use kube_api::quantity::{Quantity, canonical};
use kube_api::request::unescape;
use kube_api::resources::discovery;
use kube_api::selector::{FieldSelector, LabelSelector, SelectorError};
use kube_api::time::rfc3339;
use net::http::Body;
use net::tls::Certificate;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::{auth::Access, scraper::Scraper, usage::Usage};

const GROUP: &str = "metrics.k8s.io";
const VERSION: &str = "v1beta1";
const API_VERSION: &str = "metrics.k8s.io/v1beta1";

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Node,
    Pod,
}

impl Kind {
    fn plural(self) -> &'static str {
        match self {
            Kind::Node => "nodes",
            Kind::Pod => "pods",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Kind::Node => "NodeMetrics",
            Kind::Pod => "PodMetrics",
        }
    }
}

/// The objects that a path names. An empty namespace or name means all.
struct Target<'a> {
    kind: Kind,
    namespace: &'a str,
    name: &'a str,
}

impl<'a> Target<'a> {
    fn parse(parts: &[&'a str]) -> Option<Self> {
        let (kind, namespace, name) = match *parts.strip_prefix(&["apis", GROUP, VERSION])? {
            ["nodes"] => (Kind::Node, "", ""),
            ["nodes", name] => (Kind::Node, "", name),
            ["pods"] => (Kind::Pod, "", ""),
            ["namespaces", namespace, "pods"] => (Kind::Pod, namespace, ""),
            ["namespaces", namespace, "pods", name] => (Kind::Pod, namespace, name),
            _ => return None,
        };
        Some(Target {
            kind,
            namespace,
            name,
        })
    }

    /// The spec of a SubjectAccessReview for reading them, and the words that refuse it.
    fn access(&self) -> (Value, String) {
        let verb = if self.name.is_empty() { "list" } else { "get" };
        let (plural, namespace) = (self.kind.plural(), self.namespace);
        let scope = match namespace {
            "" => "at the cluster scope".to_owned(),
            _ => format!("in the namespace {namespace:?}"),
        };
        let attributes = json!({"verb": verb, "group": GROUP, "version": VERSION,
            "resource": plural, "namespace": namespace, "name": self.name});
        (
            json!({ "resourceAttributes": attributes }),
            format!("{verb} resource {plural:?} in API group {GROUP:?} {scope}"),
        )
    }
}

/// A failed request's status code, reason and message.
struct Failure(StatusCode, &'static str, String);

impl From<SelectorError> for Failure {
    fn from(error: SelectorError) -> Failure {
        Failure(StatusCode::BAD_REQUEST, "BadRequest", error.0)
    }
}

fn not_found(message: String) -> Failure {
    Failure(StatusCode::NOT_FOUND, "NotFound", message)
}

fn response(code: StatusCode, media_type: &'static str, body: String) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = code;
    let media_type = http::HeaderValue::from_static(media_type);
    response.headers_mut().insert("content-type", media_type);
    response
}

fn json_response(code: StatusCode, value: &Value) -> Response<Body> {
    response(code, "application/json", format!("{value}\n"))
}

/// A query parameter; empty if it is missing.
fn parameter(request: &Parts, name: &str) -> String {
    let mut pairs = request.uri.query().unwrap_or_default().split('&');
    let value = pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    unescape(&value.unwrap_or_default().replace('+', " "))
}

/// The server.
pub(crate) struct Api {
    access: Access,
    scraper: Arc<Scraper>,
    /// When a failed probe may be logged again.
    quiet_until: Mutex<Instant>,
}

impl Api {
    pub(crate) fn new(access: Access, scraper: Arc<Scraper>) -> Api {
        Api {
            access,
            scraper,
            quiet_until: Mutex::new(Instant::now() + Duration::from_secs(1)),
        }
    }

    /// The kubelet probes a new Pod very often, which must not bury the errors in the log.
    fn not_ready(&self) -> Response<Body> {
        let mut quiet_until = self.quiet_until.lock();
        if *quiet_until <= Instant::now() {
            *quiet_until = Instant::now() + Duration::from_secs(5);
            let fields = [
                ("probe", "metric-storage-ready"),
                ("err", "no metrics to serve"),
            ];
            component::log::info_s("server.go", "Failed probe", &fields);
        }
        let body = "[-]metric-storage-ready failed: reason withheld\nreadyz check failed\n";
        response(StatusCode::INTERNAL_SERVER_ERROR, "text/plain", body.into())
    }

    /// Answers a request. `chain` has the client's certificates.
    pub(crate) async fn respond(&self, request: &Parts, chain: &[Certificate]) -> Response<Body> {
        let answer = self.route(request, chain).await;
        answer.unwrap_or_else(|Failure(code, reason, message)| {
            let status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {},
                "status": "Failure", "reason": reason, "message": message, "code": code.as_u16()});
            json_response(code, &status)
        })
    }

    async fn route(
        &self,
        request: &Parts,
        chain: &[Certificate],
    ) -> Result<Response<Body>, Failure> {
        let path = unescape(request.uri.path());
        let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
        let target = Target::parse(&parts);
        self.authorize(request, chain, target.as_ref()).await?;
        let is_watch = !matches!(&*parameter(request, "watch"), "" | "0" | "false");
        if request.method != Method::GET || is_watch {
            let message = "the server does not allow this method on the requested resource";
            let code = StatusCode::METHOD_NOT_ALLOWED;
            return Err(Failure(code, "MethodNotAllowed", message.into()));
        }
        let mut group = discovery::group(GROUP, &[VERSION]);
        let document = match (target, &parts[..]) {
            (Some(target), _) => self.read(request, &target)?,
            (None, ["readyz"]) if !self.scraper.has_metrics() => return Ok(self.not_ready()),
            (None, ["healthz" | "livez" | "readyz"]) => {
                return Ok(response(StatusCode::OK, "text/plain", "ok".into()));
            }
            (None, ["apis"]) => json!({"kind": "APIGroupList", "groups": [group]}),
            (None, ["apis", GROUP]) => {
                (group["kind"], group["apiVersion"]) = (json!("APIGroup"), json!("v1"));
                group
            }
            (None, ["apis", GROUP, VERSION]) => resource_list(),
            _ => {
                let message = "the server could not find the requested resource";
                return Err(not_found(message.into()));
            }
        };
        Ok(json_response(StatusCode::OK, &document))
    }

    async fn authorize(
        &self,
        request: &Parts,
        chain: &[Certificate],
        target: Option<&Target<'_>>,
    ) -> Result<(), Failure> {
        let Some(user) = self.access.authenticate(&request.headers, chain).await else {
            let reason = "Unauthorized";
            return Err(Failure(StatusCode::UNAUTHORIZED, reason, reason.into()));
        };
        let path = request.uri.path();
        let (spec, action) = match target {
            Some(target) => target.access(),
            None => (
                json!({"nonResourceAttributes": {"verb": "get", "path": path}}),
                format!("get path {path:?}"),
            ),
        };
        match self.access.allows(&user, spec).await {
            Ok(true) => Ok(()),
            Ok(false) => {
                let name = text(&user, "username");
                let message = format!("forbidden: User {name:?} cannot {action}");
                Err(Failure(StatusCode::FORBIDDEN, "Forbidden", message))
            }
            Err(error) => {
                component::log::error_s(
                    "server.go",
                    "Failed to make webhook authorizer request",
                    &[("err", &error)],
                );
                let message = format!("Internal error occurred: {error}");
                let code = StatusCode::INTERNAL_SERVER_ERROR;
                Err(Failure(code, "InternalError", message))
            }
        }
    }

    /// An object, a list or a table.
    fn read(&self, request: &Parts, target: &Target<'_>) -> Result<Value, Failure> {
        let items = match target.name {
            "" => self.list(request, target)?,
            _ => vec![self.get(target)?],
        };
        let accept = request.headers.get("accept").map(|value| value.to_str());
        let accept = accept.and_then(Result::ok).unwrap_or_default();
        Ok(match target.name {
            _ if accept.contains("as=Table") => table(&items),
            "" => json!({"kind": format!("{}List", target.kind.name()), "apiVersion": API_VERSION,
                "metadata": {}, "items": items}),
            _ => {
                let mut item = items[0].clone();
                (item["kind"], item["apiVersion"]) =
                    (json!(target.kind.name()), json!(API_VERSION));
                item
            }
        })
    }

    fn list(&self, request: &Parts, target: &Target<'_>) -> Result<Vec<Value>, Failure> {
        let labels = LabelSelector::parse(&parameter(request, "labelSelector"))?;
        let fields = FieldSelector::parse(&parameter(request, "fieldSelector"))?;
        fields.check(target.kind.name(), target.kind == Kind::Pod, &[])?;
        let mut all = match (target.kind, target.namespace) {
            (Kind::Node, _) => self.scraper.nodes.all(),
            (Kind::Pod, "") => self.scraper.pods.all(),
            (Kind::Pod, namespace) => self.scraper.pods.in_namespace(namespace),
        };
        all.retain(|one| labels.matches(at(one, "metadata.labels")) && fields.matches(one));
        let measured = all.iter().filter_map(|one| self.metrics(target.kind, one));
        Ok(measured.collect())
    }

    fn get(&self, target: &Target<'_>) -> Result<Value, Failure> {
        let (store, key) = match target.kind {
            Kind::Node => (&self.scraper.nodes, target.name.to_owned()),
            Kind::Pod => (
                &self.scraper.pods,
                format!("{}/{}", target.namespace, target.name),
            ),
        };
        let missing = |what: &str| not_found(format!("{what} {key:?} not found"));
        let kind = target.kind.name().to_lowercase();
        let found = store.get(&key);
        let found = found.ok_or_else(|| missing(kind.trim_end_matches("metrics")))?;
        let metrics = self.metrics(target.kind, &found);
        metrics.ok_or_else(|| missing(&format!("{kind}.{GROUP}")))
    }

    /// The metrics of a node or a Pod, if there are any.
    fn metrics(&self, kind: Kind, owner: &Value) -> Option<Value> {
        let (mut item, earliest) = match kind {
            Kind::Node => {
                let usage = self.scraper.node_usage(owner)?;
                (json!({"usage": quantities(usage)}), usage)
            }
            Kind::Pod => {
                let all = self.scraper.pod_usage(owner)?;
                let earliest = all.iter().map(|one| one.1).min_by_key(|one| one.end_ms)?;
                let containers = all
                    .iter()
                    .map(|(name, usage)| json!({"name": name, "usage": quantities(*usage)}));
                (
                    json!({"containers": Value::from_iter(containers)}),
                    earliest,
                )
            }
        };
        item["metadata"] = json!({"creationTimestamp": rfc3339(component::now())});
        for path in ["metadata.name", "metadata.namespace", "metadata.labels"] {
            object::copy(owner, &mut item, path);
        }
        item["timestamp"] = rfc3339(earliest.end_ms / 1000).into();
        let window = Duration::from_millis(earliest.window_ms.unsigned_abs());
        item["window"] = go::duration(window).into();
        Some(item)
    }
}

fn resource_list() -> Value {
    let resources = [Kind::Node, Kind::Pod].map(|kind| {
        json!({"name": kind.plural(), "singularName": "", "kind": kind.name(),
            "namespaced": kind == Kind::Pod, "verbs": ["get", "list"]})
    });
    json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": API_VERSION,
        "resources": resources})
}

fn quantities(usage: Usage) -> Value {
    json!({"cpu": canonical(&format!("{}n", usage.nano_cores)),
        "memory": canonical(&format!("{}Ki", usage.memory_bytes / 1024))})
}

/// What `kubectl get podmetrics` shows.
fn table(items: &[Value]) -> Value {
    let columns = [
        ("Name", "name"),
        ("cpu", "quantity"),
        ("memory", "quantity"),
        ("Window", "duration"),
    ]
    .map(|(name, format)| {
        json!({"name": name, "type": "string", "format": format, "description": "", "priority": 0})
    });
    let row = |item: &Value| {
        let [cpu, memory] = ["usage.cpu", "usage.memory"].map(|path| {
            let parts = list(item, "containers").iter().chain([item]);
            let parts = parts.filter_map(|part| Quantity::parse(text(part, path)));
            parts.reduce(Quantity::plus).map(|sum| sum.to_string())
        });
        json!({"cells": [object::name(item), cpu, memory, item["window"]],
            "object": {"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1",
                "metadata": item["metadata"]}})
    };
    json!({"kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": {},
        "columnDefinitions": columns, "rows": Value::from_iter(items.iter().map(row))})
}
