//! Paths as Go's `http.ServeMux` treats them.

use axum_core::{body::Body, extract::Request, response::Response};
use etcd_server::answer;
use http::{HeaderValue, Method, StatusCode, header};

/// The path without empty parts, `.` and `..`; a slash at the end stays.
pub(super) fn clean(path: &[u8]) -> Vec<u8> {
    let mut parts: Vec<&[u8]> = Vec::new();
    for part in path.split(|byte| *byte == b'/') {
        match part {
            b"" | b"." => {}
            b".." => {
                parts.pop();
            }
            part => parts.push(part),
        }
    }
    let mut cleaned: Vec<u8> = parts
        .iter()
        .flat_map(|part| [b"/", *part].concat())
        .collect();
    if cleaned.is_empty() || path.ends_with(b"/") {
        cleaned.push(b'/');
    }
    cleaned
}

/// Redirects a non-canonical path to its clean form.
pub(super) fn redirect(request: &Request, path: &[u8]) -> Option<Response> {
    let cleaned = clean(path);
    if cleaned == path {
        return None;
    }
    let mut place = go::url::escape_path(&cleaned);
    if let Some(query) = request.uri().query() {
        place = format!("{place}?{query}");
    }
    let mut response = answer::status(StatusCode::MOVED_PERMANENTLY);
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        response.headers_mut().insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/html; charset=utf-8"),
        );
    }
    if request.method() == Method::GET {
        let shown = place.replace('&', "&amp;").replace('"', "&#34;");
        *response.body_mut() =
            Body::from(format!("<a href=\"{shown}\">Moved Permanently</a>.\n\n"));
    }
    let place = HeaderValue::from_str(&place).ok()?;
    response.headers_mut().insert(header::LOCATION, place);
    Some(response)
}
