//! The REST API. Each verb has a handler in a submodule; the shared code is here.

use std::sync::Arc;

use bytes::Bytes;
use component::now;
use http::{Response, StatusCode};
use kube_api::resources::Resource;
use kube_api::selector::{FieldSelector, LabelSelector};
use serde_json::{Value, json};

use crate::app::App;
use crate::authz::Attributes;
use crate::request::{Accept, Query, RequestInfo, Shape};
use crate::status::Failure;
use crate::user::User;

pub mod admission;
pub mod create;
pub mod delete;
pub mod discovery;
pub mod escalation;
pub mod eviction;
pub mod health;
pub mod limits;
pub mod list;
pub mod metrics;
pub mod openapi;
pub mod options;
pub mod patch;
pub mod proxy;
pub mod resize;
pub mod reviews;
pub mod services;
pub mod subresources;
pub mod update;
pub mod watch;

/// A response's body.
pub type Body = net::http::Body;
/// A handler's result.
pub type Answer = Result<Response<Body>, Failure>;

/// The context of one request.
pub struct Context {
    /// The server.
    pub app: Arc<App>,
    /// The user, after impersonation.
    pub user: User,
    /// The parsed request.
    pub info: RequestInfo,
    /// Query parameters.
    pub query: Query,
    /// The negotiated response format.
    pub accept: Accept,
    /// The first word of the `User-Agent`: the default field manager.
    pub agent: String,
    /// The body's media type, without parameters.
    pub content_type: String,
}

/// A body of bytes.
pub fn body(bytes: impl Into<Bytes>) -> Body {
    Body::from(bytes.into())
}

/// A response of plain text.
pub fn text(code: u16, content: impl Into<String>) -> Response<Body> {
    let mut response = Response::new(body(content.into()));
    *response.status_mut() = StatusCode::from_u16(code).unwrap_or(StatusCode::OK);
    let headers = response.headers_mut();
    headers.insert(
        "content-type",
        http::HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    headers.insert(
        "x-content-type-options",
        http::HeaderValue::from_static("nosniff"),
    );
    response
}

/// A response of JSON.
pub fn json_response(code: u16, value: &Value) -> Response<Body> {
    let mut bytes = value.to_string().into_bytes();
    bytes.push(b'\n');
    let mut response = Response::new(body(bytes));
    *response.status_mut() = StatusCode::from_u16(code).unwrap_or(StatusCode::OK);
    let headers = response.headers_mut();
    headers.insert(
        "content-type",
        http::HeaderValue::from_static("application/json"),
    );
    headers.insert(
        "cache-control",
        http::HeaderValue::from_static("no-cache, private"),
    );
    response
}

/// An error response in JSON or YAML.
pub fn failure(failure: &Failure, yaml: bool) -> Response<Body> {
    let mut response = formatted(failure.code, &failure.to_value(), yaml);
    if let Some(seconds) = failure
        .details
        .get("retryAfterSeconds")
        .and_then(Value::as_i64)
        && let Ok(value) = seconds.to_string().parse()
    {
        response.headers_mut().insert("retry-after", value);
    }
    response
}

/// A value as JSON or YAML.
pub fn formatted(code: u16, value: &Value, yaml: bool) -> Response<Body> {
    if !yaml {
        return json_response(code, value);
    }
    let mut response = Response::new(body(go::yaml::to_string(value)));
    *response.status_mut() = StatusCode::from_u16(code).unwrap_or(StatusCode::OK);
    let yaml = http::HeaderValue::from_static("application/yaml");
    response.headers_mut().insert("content-type", yaml);
    response
}

/// Adds `Warning` headers.
pub fn warn(response: &mut Response<Body>, warnings: &[String]) {
    for warning in warnings {
        let quoted = warning.replace('\\', "\\\\").replace('"', "\\\"");
        if let Ok(value) = format!("299 - \"{quoted}\"").parse() {
            response.headers_mut().append("warning", value);
        }
    }
}

impl Context {
    /// Responds with one object in the negotiated format.
    pub fn object(&self, resource: &Resource, code: u16, object: &Value) -> Answer {
        let shown = match &self.accept.shape {
            Shape::Plain => {
                return Ok(formatted(
                    code,
                    &resource.to_served(object),
                    self.accept.yaml,
                ));
            }
            Shape::Metadata(version) => json!({"kind": "PartialObjectMetadata",
                "apiVersion": format!("meta.k8s.io/{version}"), "metadata": object["metadata"]}),
            Shape::Table(version) => {
                let meta = json!({"resourceVersion": kube_api::object::resource_version(object)});
                let include = self.query.get("includeObject").unwrap_or("Metadata");
                let objects = [resource.to_served(object)];
                kube_api::table::table(&resource.printer, &objects, meta, include, version, now())
            }
        };
        Ok(formatted(code, &shown, self.accept.yaml))
    }

    /// The field manager of a write: the parameter, or the client's name.
    pub fn manager(&self) -> String {
        self.query
            .get("fieldManager")
            .map_or_else(|| self.agent.clone(), str::to_string)
    }
}

/// The selectors of a request.
pub struct Selection {
    /// On labels.
    pub labels: LabelSelector,
    /// On fields.
    pub fields: FieldSelector,
}

impl Selection {
    /// Reads them from the query.
    pub fn from(context: &Context, resource: &Resource) -> Result<Selection, Failure> {
        let labels = LabelSelector::parse(context.query.get("labelSelector").unwrap_or(""))
            .map_err(|e| Failure::bad_request(format!("unable to parse requirement: {e}")))?;
        let fields = FieldSelector::parse(context.query.get("fieldSelector").unwrap_or(""))
            .map_err(|e| Failure::bad_request(e.to_string()))?;
        fields
            .check(&resource.selectable_fields)
            .map_err(|e| Failure::bad_request(e.to_string()))?;
        Ok(Selection { labels, fields })
    }

    /// Whether an object is selected.
    pub fn matches(&self, object: &Value) -> bool {
        self.labels
            .matches(kube_api::object::at(object, "metadata.labels"))
            && self.fields.matches(object)
    }
}

/// Refuses what the user may not do.
pub fn authorize(app: &App, user: &User, info: &RequestInfo) -> Result<(), Failure> {
    let open = ["/healthz", "/livez", "/readyz"];
    if open.contains(&info.path.as_str()) {
        return Ok(());
    }
    let wanted = Attributes {
        verb: info.verb.clone(),
        group: info.group.clone(),
        resource: info.resource.clone(),
        subresource: info.subresource.clone(),
        namespace: info.namespace.clone(),
        name: info.name.clone(),
        path: info.path.clone(),
    };
    let decision = app.authorizer.authorize(user, &wanted);
    if decision.allowed {
        return Ok(());
    }
    let mut why = wanted.refusal(user);
    if !decision.reason.is_empty() {
        why.push_str(": ");
        why.push_str(&decision.reason);
    }
    if info.resource.is_empty() {
        return Err(Failure {
            details: json!({}),
            ..Failure::new(403, "Forbidden", format!("forbidden: {why}"))
        });
    }
    let qualified = if info.group.is_empty() {
        info.resource.clone()
    } else {
        format!("{}.{}", info.resource, info.group)
    };
    let message = if info.name.is_empty() {
        format!("{qualified} is forbidden: {why}")
    } else {
        format!("{qualified} \"{}\" is forbidden: {why}", info.name)
    };
    let mut details = json!({"kind": info.resource});
    if !info.name.is_empty() {
        details["name"] = json!(info.name);
    }
    if !info.group.is_empty() {
        details["group"] = json!(info.group);
    }
    Err(Failure {
        details,
        ..Failure::new(403, "Forbidden", message)
    })
}
