//! The REST API. Each verb has a handler in a submodule; the shared code is here.

use std::sync::Arc;

use bytes::Bytes;
use http::{Response, StatusCode};
use kube_api::protobuf;
use serde_json::Value;

use crate::app::App;
use crate::notes::Notes;
use crate::request::{Accept, Format, Query, RequestInfo};
use crate::status::Failure;
use crate::user::User;

pub(crate) mod admission;
pub(crate) mod codec;
pub(crate) mod components;
pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod discovery;
mod enums;
pub(crate) mod escalation;
pub(crate) mod eviction;
pub(crate) mod extension;
pub(crate) mod health;
mod html_links;
pub(crate) mod http_proxy;
pub(crate) mod list;
pub(crate) mod list_options;
pub(crate) mod metrics;
pub(crate) mod openapi;
mod openid;
pub(crate) mod options;
pub(crate) mod patch;
mod policy_params;
mod present;
pub(crate) mod proxy;
pub(crate) mod reviews;
pub(crate) mod route;
pub(crate) mod services;
pub(crate) mod subresources;
pub(crate) mod tokens;
pub(crate) mod update;
pub(crate) mod view;
pub(crate) mod watch;

/// A response's body.
pub(crate) type Body = net::http::Body;
/// A handler's result.
pub(crate) type HandlerResult = Result<Response<Body>, Failure>;

/// The context of one request.
#[derive(Clone)]
pub(crate) struct Context {
    /// The server.
    pub app: Arc<App>,
    /// The user, after impersonation.
    pub user: User,
    /// Warnings, and details for the audit log.
    pub notes: Arc<Notes>,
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
pub(crate) fn body(bytes: impl Into<Bytes>) -> Body {
    Body::from(bytes.into())
}

fn response(
    code: u16,
    content: impl Into<Bytes>,
    headers: &[(&'static str, &'static str)],
) -> Response<Body> {
    let mut response = Response::new(body(content));
    *response.status_mut() = StatusCode::from_u16(code).unwrap_or(StatusCode::OK);
    for (name, value) in headers {
        let value = http::HeaderValue::from_static(value);
        response.headers_mut().insert(*name, value);
    }
    response
}

/// A response of plain text.
pub(crate) fn text_response(code: u16, content: impl Into<String>) -> Response<Body> {
    let headers = [
        ("content-type", "text/plain; charset=utf-8"),
        ("x-content-type-options", "nosniff"),
    ];
    response(code, content.into(), &headers)
}

/// The response for a path outside all served APIs.
pub(crate) fn page_not_found() -> HandlerResult {
    Ok(text_response(404, "404 page not found\n"))
}

/// A response of JSON.
pub(crate) fn json_response(code: u16, value: &Value) -> Response<Body> {
    // kubectl compares the data of a ControllerRevision byte by byte with what Go would write.
    json_text_response(code, go::json::compact(value) + "\n")
}

fn json_text_response(code: u16, text: String) -> Response<Body> {
    let headers = [
        ("content-type", "application/json"),
        ("cache-control", "no-cache, private"),
    ];
    response(code, text, &headers)
}

/// An error response with a `Status`.
pub(crate) fn error_response(failure: &Failure, format: Format) -> Response<Body> {
    let mut response = formatted_response(failure.code, &failure.to_value(), format);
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

/// A value in the negotiated format. One without a protobuf form is sent as JSON.
pub(crate) fn formatted_response(code: u16, value: &Value, format: Format) -> Response<Body> {
    match format {
        Format::Json => json_response(code, value),
        Format::Yaml => {
            let text = go::yaml::to_string(value);
            response(code, text, &[("content-type", "application/yaml")])
        }
        Format::Protobuf => match protobuf::encode(value) {
            Some(encoded) => protobuf_response(code, encoded.bytes),
            None => json_response(code, value),
        },
    }
}

fn protobuf_response(code: u16, bytes: Vec<u8>) -> Response<Body> {
    let headers = [
        ("content-type", protobuf::MEDIA_TYPE),
        ("cache-control", "no-cache, private"),
    ];
    response(code, bytes, &headers)
}

/// Adds `Warning` headers. If they exceed 4 KiB, they are shortened, as in Kubernetes.
pub(crate) fn warn(response: &mut Response<Body>, warnings: &[String]) {
    let mut room: usize = 4096;
    let fits = warnings.iter().map(String::len).sum::<usize>() <= room;
    for warning in warnings {
        if room == 0 {
            break;
        }
        let warning: String = warning
            .chars()
            .take(if fits { room } else { 256 })
            .collect();
        room = room.saturating_sub(warning.len());
        let quoted = warning.replace('\\', "\\\\").replace('"', "\\\"");
        if let Ok(value) = format!("299 - \"{quoted}\"").parse() {
            response.headers_mut().append("warning", value);
        }
    }
}

impl Context {
    /// The field manager of a write: the parameter, or the client's name.
    pub(crate) fn field_manager(&self) -> String {
        self.query
            .get("fieldManager")
            .map_or_else(|| self.agent.chars().take(128).collect(), str::to_string)
    }
}
