//! Passes requests for real downloads on to the [host](crate::host).

use std::{io, path::Path};

use download::cache::{Entry, Failure, Request};
use http::header::{CONTENT_LENGTH, CONTENT_TYPE, LOCATION};
use http::{Method, StatusCode, request::Parts, response::Builder};
use net::http::{Body, Incoming};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio_util::io::ReaderStream;

use crate::site::{self, NOTE, REDIRECTS};

/// The limit for what Git asks for.
pub(crate) const MAX_BODY_BYTES: usize = 256 << 10;
/// The host follows redirects. A client is sent to this query instead, so that `curl` needs `-L`
/// where it really does.
const REDIRECTED: &str = "?kubedrill-redirected";

pub(crate) async fn respond(
    socket: &Path,
    head: &Parts,
    body: Incoming,
    is_tls: bool,
) -> Result<(Builder, Body), Failure> {
    let target = head.uri.path_and_query().map_or("/", |all| all.as_str());
    // The host logs in to registries, so clients needn't.
    if target == "/v2/" {
        return Ok((Builder::new(), "{}".into()));
    }
    let body = net::http::read(body, MAX_BODY_BYTES).await;
    let body = body.map_err(|error| Failure(413, error.to_string()))?;
    if !matches!(
        (&head.method, body.len()),
        (&Method::GET | &Method::HEAD, 0) | (&Method::POST, 1..)
    ) {
        return Err(Failure(405, "kubedrill only downloads".into()));
    }
    let scheme = if is_tls { "https" } else { "http" };
    let url = format!("{scheme}://{}{target}", site::host(head));
    let request = Request {
        url: url.trim_end_matches(REDIRECTED).into(),
        is_git_v2: (head.headers.get("git-protocol")).is_some_and(|it| it == "version=2"),
        git_body: go::base64::encode(&body),
    };
    let mut host = BufReader::new(tokio::net::UnixStream::connect(socket).await?);
    let (question, mut line) = (format!("{}\n", serde_json::json!(request)), String::new());
    host.write_all(question.as_bytes()).await?;
    host.read_line(&mut line).await?;
    let entry =
        serde_json::from_str::<Result<Entry, Failure>>(&line).map_err(io::Error::from)??;
    if entry.is_redirected && body.is_empty() && !url.contains('?') && !target.starts_with("/v2/") {
        let head = Builder::new()
            .status(StatusCode::FOUND)
            .header(NOTE, REDIRECTS);
        return Ok((head.header(LOCATION, url + REDIRECTED), Body::empty()));
    }
    let head = Builder::new()
        .header(CONTENT_TYPE, entry.media_type)
        .header(CONTENT_LENGTH, entry.size_bytes)
        .header("docker-content-digest", format!("sha256:{}", entry.sha256));
    let contents = ReaderStream::with_capacity(host, 64 << 10);
    Ok((head, Body::from_stream(contents)))
}
