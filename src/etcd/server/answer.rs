//! HTTP responses that match those of Go's `net/http`.

use axum_core::{body::Body, response::Response};
use http::{HeaderValue, StatusCode, header};

/// Like Go's `http.Error`: the message and a newline.
#[must_use]
pub fn error(status: StatusCode, text: &str) -> Response {
    let mut answer = Response::new(Body::from(format!("{text}\n")));
    *answer.status_mut() = status;
    let headers = answer.headers_mut();
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    headers.insert(
        "X-Content-Type-Options",
        HeaderValue::from_static("nosniff"),
    );
    answer
}

/// Go's 404 response.
#[must_use]
pub fn not_found() -> Response {
    error(StatusCode::NOT_FOUND, "404 page not found")
}

/// The redirect of Go's `ServeMux`, which is temporary in the Go of etcd 3.6 and later.
#[must_use]
pub fn moved(to: &'static str) -> Response {
    let (status, reason) = match etcd_version::since_3_6() {
        true => (StatusCode::TEMPORARY_REDIRECT, "Temporary Redirect"),
        false => (StatusCode::MOVED_PERMANENTLY, "Moved Permanently"),
    };
    let body = format!("<a href=\"{to}\">{reason}</a>.\n\n");
    let mut answer = ok("text/html; charset=utf-8", body);
    *answer.status_mut() = status;
    answer
        .headers_mut()
        .insert(header::LOCATION, HeaderValue::from_static(to));
    answer
}

/// A 405 response that lists the allowed methods.
#[must_use]
pub fn wrong_method(allowed: &'static str) -> Response {
    let mut answer = error(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed");
    answer
        .headers_mut()
        .insert(header::ALLOW, HeaderValue::from_static(allowed));
    answer
}

/// A body of the given type.
#[must_use]
pub fn ok(content_type: &'static str, body: impl Into<Body>) -> Response {
    let mut answer = Response::new(body.into());
    answer
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    answer
}

/// A response without a body.
#[must_use]
pub fn status(status: StatusCode) -> Response {
    let mut answer = Response::new(Body::empty());
    *answer.status_mut() = status;
    answer
}
