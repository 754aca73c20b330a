//! What all clients of OCI registries need: media types and bearer tokens.

use std::io::{self, Read as _};

use http::Method;

use crate::{Client, Response, fail, is_loopback, parse_url};

/// The `Accept` header for manifests and indexes.
pub const ACCEPT: &str = "application/vnd.docker.distribution.manifest.v2+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, */*";
const MAX_ANSWER_BYTES: u64 = 4 << 20;

/// The `Authorization` header that answers a bearer `challenge`, for pulling from the repository
/// `path`. `basic` is the header with which to log in; it may be empty.
pub fn token(client: &Client, challenge: &str, path: &str, basic: &str) -> io::Result<String> {
    let Some(realm) = parameter(challenge, "realm") else {
        return fail("no realm specified for token auth challenge");
    };
    if !basic.is_empty() && !realm.starts_with("https://") && !is_loopback(&parse_url(realm)?) {
        return fail(format!(
            "refusing to send a password to {realm} without TLS"
        ));
    }
    let escape = |text| go::url::query_escape(text).replace('+', "%20");
    let joint = if realm.contains('?') { '&' } else { '?' };
    let mut url = format!("{realm}{joint}scope=repository%3A{}%3Apull", escape(path));
    if let Some(service) = parameter(challenge, "service") {
        url += &format!("&service={}", escape(service));
    }
    let response = client.send(&Method::GET, &url, &[("authorization", basic)], &[])?;
    if response.head.status != 200 {
        return fail(unexpected(&Method::GET, &url, &response));
    }
    let answer: serde_json::Value = serde_json::from_reader(response.take(MAX_ANSWER_BYTES))?;
    let tokens = ["access_token", "token"].map(|key| answer[key].as_str().unwrap_or_default());
    match tokens.iter().find(|token| !token.is_empty()) {
        Some(token) => Ok(format!("Bearer {token}")),
        None => fail("authorization server did not include a token in the response"),
    }
}

/// containerd's message for a status that it can't handle.
pub fn unexpected(method: &Method, url: &str, response: &Response) -> String {
    let status = response.head.status;
    format!("unexpected status from {method} request to {url}: {status}")
}

/// A parameter of a challenge such as `Bearer realm="…",scope="a:b:pull,push"`.
pub fn parameter<'a>(challenge: &'a str, name: &str) -> Option<&'a str> {
    let mut is_quoted = false;
    let parameters = challenge.split_once(' ')?.1.split(|c| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    });
    parameters
        .filter_map(|parameter| parameter.trim().split_once('='))
        .find_map(|(key, value)| {
            key.eq_ignore_ascii_case(name)
                .then(|| value.trim_matches('"'))
        })
}
