//! The audit log: one event for each stage of each request that the policy selects.
//!
//! Source: `apiserver/pkg/audit` and `pkg/endpoints/filters/audit.go` (1.37).

use std::net::IpAddr;
use std::sync::Arc;

use http::{HeaderMap, Response, Uri};
use http_body_util::BodyExt;
use kube_api::flags::Flags;
use kube_api::object::{self, set, set_default};
use kube_api::time::rfc3339_micro;
use net::http::Body;
use serde_json::{Value, json};

use crate::authn::impersonation::Impersonated;
use crate::authz::{Attributes, Decision, non_empty};
use crate::config_file;
use crate::notes::Notes;
use crate::user::User;

mod format;
mod log;
mod policy;

/// The policy and the log.
pub(crate) struct Auditor {
    policy: policy::Policy,
    log: log::Log,
}

/// How a request arrived.
pub(crate) struct Origin<'a> {
    pub id: &'a str,
    pub uri: &'a Uri,
    pub headers: &'a HeaderMap,
    pub address: IpAddr,
}

impl Auditor {
    /// `None` unless the flags name both a policy and a log.
    pub(crate) fn new(flags: &Flags) -> Result<Option<Arc<Self>>, String> {
        let policy = flags
            .get("audit-policy-file")
            .map(policy::Policy::load)
            .transpose();
        let policy = policy.map_err(|error| format!("loading audit policy file: {error}"))?;
        let log = flags
            .get("audit-log-path")
            .map(|path| log::Log::open(path, flags))
            .transpose()?;
        Ok(policy
            .zip(log)
            .map(|(policy, log)| Arc::new(Self { policy, log })))
    }

    /// Starts auditing a request; `None` if the policy ignores it. `user` is `None` if
    /// authentication failed.
    pub(crate) fn begin(
        self: &Arc<Self>,
        origin: &Origin<'_>,
        user: Option<&User>,
        wanted: &Attributes,
        notes: &Arc<Notes>,
    ) -> Option<RequestAudit> {
        let rule = self.policy.rule_for(user, wanted)?;
        let header = |name: &str| {
            origin
                .headers
                .get(name)
                .and_then(|value| value.to_str().ok())
                .unwrap_or("")
        };
        let forwarded = header("x-forwarded-for")
            .split(',')
            .chain([header("x-real-ip")]);
        let mut sources: Vec<IpAddr> = forwarded
            .filter_map(|address| address.trim().parse().ok())
            .collect();
        sources.push(origin.address);
        sources.dedup();
        let mut event = non_empty(&[
            ("kind", "Event"),
            ("apiVersion", "audit.k8s.io/v1"),
            ("level", &rule.level),
            ("auditID", origin.id),
            (
                "requestURI",
                origin
                    .uri
                    .path_and_query()
                    .map_or("/", |path| path.as_str()),
            ),
            ("verb", &wanted.verb),
            ("userAgent", header("user-agent")),
            (
                "requestReceivedTimestamp",
                &rfc3339_micro(component::now_micro()),
            ),
        ]);
        event["user"] = user.map_or(json!({}), User::to_value);
        event["sourceIPs"] = sources.iter().map(IpAddr::to_string).collect();
        if !wanted.resource.is_empty() {
            event["objectRef"] = non_empty(&[
                ("resource", &wanted.resource),
                ("namespace", &wanted.namespace),
                ("name", &wanted.name),
                ("apiGroup", &wanted.group),
                ("apiVersion", &wanted.version),
                ("subresource", &wanted.subresource),
            ]);
        }
        *notes.body.lock() = Some(Value::Null);
        let streams = wanted.verb == "watch"
            || matches!(
                wanted.subresource.as_str(),
                "attach" | "exec" | "log" | "portforward" | "proxy"
            );
        let last_stage = if user.is_some() {
            "ResponseComplete"
        } else {
            "ResponseStarted"
        };
        let mut trail = RequestAudit {
            auditor: Arc::clone(self),
            notes: Arc::clone(notes),
            rule,
            event,
            streams: streams && user.is_some(),
            last_stage,
        };
        if user.is_some() {
            trail.write("RequestReceived");
        }
        Some(trail)
    }
}

/// The events of one request. Dropping it writes the last one, so that a client can't avoid the
/// log by disconnecting.
pub(crate) struct RequestAudit {
    auditor: Arc<Auditor>,
    notes: Arc<Notes>,
    rule: policy::Rule,
    event: Value,
    /// Whether the response may go on indefinitely.
    streams: bool,
    last_stage: &'static str,
}

impl RequestAudit {
    pub(crate) fn record_decision(
        &mut self,
        impersonated: Option<&Impersonated>,
        decision: &Decision,
    ) {
        if let Some(Impersonated { user, constraint }) = impersonated {
            if let Some(mode) = constraint {
                self.event["authenticationMetadata"]["impersonationConstraint"] =
                    json!(format!("impersonate:{mode}"));
            }
            self.event["impersonatedUser"] = user.to_value();
        }
        let verdict = if decision.allowed { "allow" } else { "forbid" };
        self.notes
            .annotate("authorization.k8s.io/decision", verdict);
        self.notes
            .annotate("authorization.k8s.io/reason", &decision.reason);
    }

    /// Records the response. A stream is complete when the returned body is dropped.
    pub(crate) async fn finish(mut self, response: Response<Body>) -> Response<Body> {
        let (head, mut body) = response.into_parts();
        let code = head.status.as_u16();
        self.event["responseStatus"] = json!({"metadata": {}, "code": code});
        if !self.streams || code >= 400 {
            let bytes = body.collect().await.unwrap_or_default().to_bytes();
            // Successful reads can be large, and never return a Status.
            let read = code < 400 && matches!(object::text(&self.event, "verb"), "get" | "list");
            if !read || self.rule.level == "RequestResponse" && self.event["objectRef"].is_object()
            {
                self.record_response(code, decode(&head.headers, &bytes).unwrap_or_default());
            }
            body = Body::from(bytes);
        }
        if self.streams {
            self.write("ResponseStarted");
            body = Body::new(body.map_frame(move |frame| {
                let _owned_by_the_body = &self;
                frame
            }));
        }
        Response::from_parts(head, body)
    }

    fn record_response(&mut self, code: u16, body: Value) {
        if body["kind"] == "Status" {
            let mut status = body.clone();
            object::remove(&mut status, "kind");
            object::remove(&mut status, "apiVersion");
            set(&mut status, "code", json!(code));
            self.event["responseStatus"] = status;
        }
        if self.rule.level == "RequestResponse" && body.is_object() {
            self.event["responseObject"] = self.trimmed(body);
        }
    }

    fn trimmed(&self, mut body: Value) -> Value {
        if self.rule.omit_managed_fields {
            object::remove(&mut body, "metadata.managedFields");
            for item in body
                .get_mut("items")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten()
            {
                object::remove(item, "metadata.managedFields");
            }
        }
        body
    }

    fn write(&mut self, stage: &str) {
        if self.rule.omit_stages.iter().any(|omitted| omitted == stage) {
            return;
        }
        if let Some(body) = self.notes.body.lock().take_if(|body| !body.is_null()) {
            for field in ["namespace", "name", "uid", "resourceVersion"] {
                if let Some(value) = body["metadata"]
                    .get(field)
                    .filter(|_| self.event["verb"] != "patch")
                {
                    set_default(&mut self.event["objectRef"], field, value.clone());
                }
            }
            if self.rule.level != "Metadata" {
                self.event["requestObject"] = self.trimmed(body);
            }
        }
        for (key, value) in self.notes.annotations.lock().iter() {
            self.event["annotations"][key] = json!(value);
        }
        self.event["stage"] = json!(stage);
        self.event["stageTimestamp"] = match stage {
            "RequestReceived" => self.event["requestReceivedTimestamp"].clone(),
            _ => json!(rfc3339_micro(component::now_micro())),
        };
        self.auditor.log.write(&self.event);
    }
}

impl Drop for RequestAudit {
    fn drop(&mut self) {
        let closed = json!({"metadata": {}, "status": "Success", "message": "Connection closed early", "code": 200});
        set_default(&mut self.event, "responseStatus", closed);
        self.write(self.last_stage);
    }
}

fn decode(headers: &HeaderMap, bytes: &[u8]) -> Option<Value> {
    match headers.get("content-type")?.as_bytes() {
        b"application/yaml" => config_file::parse(std::str::from_utf8(bytes).ok()?).ok(),
        b"application/vnd.kubernetes.protobuf" => {
            kube_api::protobuf::decode(bytes, usize::MAX).ok()
        }
        _ => serde_json::from_slice(bytes).ok(),
    }
}
