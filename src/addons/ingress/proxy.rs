//! Handles one request: forwarding, upgrades, error pages and the access log.

use std::io::Write as _;
use std::net::IpAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use http::request::Parts;
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, Version, header};
use hyper::body::Body as _;
use net::ErrorKind;
use net::http::{Body, Incoming};

use crate::routing::Target;
use crate::table::{Api, Backend, Port};

/// ingress-nginx's `proxy-next-upstream-tries`.
const MAX_TRIES: usize = 3;

/// The client of a connection.
pub(crate) struct Peer {
    pub address: IpAddr,
    /// The TLS server name; empty if there is none.
    pub server_name: String,
}

/// Where a request went, for the access log.
#[derive(Default)]
struct Upstream<'a> {
    name: &'a str,
    address: Option<&'a str>,
}

pub(crate) async fn handle(port: &Port, peer: &Peer, request: Request<Incoming>) -> Response<Body> {
    let (mut request, body) = request.into_parts();
    let target = request
        .uri
        .path_and_query()
        .map_or("", |target| target.as_str());
    let line = go::quote(&format!(
        "{} {target} {:?}",
        request.method, request.version
    ));
    let [referer, agent] = ["referer", "user-agent"]
        .map(|name| go::quote(value(&request.headers, name).unwrap_or("-")));
    prepare(port, peer, &mut request);
    let mut upstream = Upstream::default();
    let (target, edits) = match port.route(&peer.server_name, &mut request) {
        Ok(decision) => (Ok(decision.target), decision.response_edits),
        Err(status) => (Err(status), Vec::new()),
    };
    let mut response = match target {
        Err(status) => error_page(status),
        Ok(Target::Redirect(status, location)) => {
            let mut response = error_page(status);
            response.headers_mut().insert(header::LOCATION, location);
            response
        }
        Ok(Target::Backend(backend, timeout)) => {
            let response = forward(backend, request, body, &mut upstream);
            let response = tokio::time::timeout(timeout.unwrap_or(Duration::MAX), response).await;
            response.unwrap_or_else(|_| error_page(StatusCode::GATEWAY_TIMEOUT))
        }
    };
    let headers = response.headers_mut();
    headers.remove(header::SERVER);
    match port.api {
        Api::Gateway => set(headers, "server", "nginx"),
        Api::Ingress if port.is_tls => set(
            headers,
            "strict-transport-security",
            "max-age=31536000; includeSubDomains",
        ),
        Api::Ingress => {}
    }
    edits.iter().for_each(|edit| edit.apply(headers));
    // A request must not fail because the log is closed.
    let _ = writeln!(
        std::io::stdout(),
        "{} - - [{}] {line} {} {} {referer} {agent} [{}] {}",
        peer.address,
        jiff::Timestamp::now().strftime("%d/%b/%Y:%H:%M:%S +0000"),
        response.status().as_u16(),
        value(response.headers(), "content-length").unwrap_or("-"),
        upstream.name,
        upstream.address.unwrap_or("-"),
    );
    response
}

/// Gives a request the headers that the backend will see, apart from the route's own edits.
fn prepare(port: &Port, peer: &Peer, request: &mut Parts) {
    let headers = &mut request.headers;
    remove_hop_by_hop(headers);
    if let Some(authority) = request.uri.authority() {
        set(headers, "host", authority.as_str());
    }
    // HTTP/2 may split cookies, which HTTP/1.1 doesn't allow.
    let cookies = Vec::from_iter(
        headers
            .get_all(header::COOKIE)
            .iter()
            .map(HeaderValue::as_bytes),
    );
    if cookies.len() > 1
        && let Ok(joined) = HeaderValue::from_bytes(&cookies.join(&b"; "[..]))
    {
        headers.insert(header::COOKIE, joined);
    }
    let host = value(headers, "host").unwrap_or_default().to_owned();
    let client = peer.address.to_string();
    let chain = match value(headers, "x-forwarded-for") {
        Some(earlier) if port.api == Api::Gateway => format!("{earlier}, {client}"),
        _ => client.clone(),
    };
    set(headers, "x-real-ip", &client);
    set(headers, "x-forwarded-for", &chain);
    set(headers, "x-forwarded-host", &host);
    set(headers, "x-forwarded-port", &port.number.to_string());
    set(headers, "x-forwarded-proto", port.scheme());
}

/// Sends a request to the next endpoint. If that is unreachable and the request has no body, it
/// tries others.
async fn forward<'a>(
    backend: &'a Backend,
    mut request: Parts,
    body: Incoming,
    upstream: &mut Upstream<'a>,
) -> Response<Body> {
    upstream.name = &backend.name;
    let endpoints = backend.endpoints.as_deref().unwrap_or_default();
    let client = net::http::upgrade(&mut request.extensions);
    request.version = Version::HTTP_11;
    let tries = if body.is_end_stream() { MAX_TRIES } else { 1 };
    let first = backend.requests.fetch_add(1, Relaxed) as usize;
    let (mut body, mut status) = (Body::new(body), StatusCode::SERVICE_UNAVAILABLE);
    for attempt in 0..tries.min(endpoints.len()) {
        let endpoint = &endpoints[(first + attempt) % endpoints.len()];
        upstream.address = Some(&endpoint.address);
        let copy = Request::from_parts(request.clone(), std::mem::take(&mut body));
        let error = match endpoint.pool.send(copy).await {
            Ok(response) => return relay(response, client),
            Err(error) => error,
        };
        let cause = error.to_string();
        component::log::error_s(
            "proxy.go",
            "Upstream request failed",
            &[("err", &cause), ("upstream", &backend.name)],
        );
        status = if error.cause == Some(net::Cause::DialTimeout) {
            StatusCode::GATEWAY_TIMEOUT
        } else {
            StatusCode::BAD_GATEWAY
        };
        if !matches!(error.kind, ErrorKind::Refused | ErrorKind::Dial) {
            break;
        }
    }
    error_page(status)
}

/// Passes a response on. `client` is the client's connection in case of an upgrade.
fn relay(
    mut response: Response<Incoming>,
    client: net::BoxFuture<'static, net::Result<net::Stream>>,
) -> Response<Body> {
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let server = net::http::upgrade(response.extensions_mut());
        tokio::spawn(async move {
            if let (Ok(mut client), Ok(mut server)) = (client.await, server.await) {
                // Each side notices a failure when its connection closes.
                let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
            }
        });
    } else {
        response.headers_mut().remove(header::UPGRADE);
    }
    remove_hop_by_hop(response.headers_mut());
    *response.version_mut() = Version::HTTP_11;
    response.map(Body::new)
}

/// Removes the headers that describe one connection, except for those of an upgrade.
fn remove_hop_by_hop(headers: &mut HeaderMap) {
    if headers.remove(header::TRANSFER_ENCODING).is_some() {
        headers.remove(header::CONTENT_LENGTH);
    }
    for name in [
        "connection",
        "expect",
        "keep-alive",
        "proxy-connection",
        "te",
    ] {
        headers.remove(name);
    }
    if headers.contains_key(header::UPGRADE) {
        set(headers, "connection", "upgrade");
    }
}

/// nginx's page for a status.
fn error_page(status: StatusCode) -> Response<Body> {
    let title = match status.as_u16() {
        503 => "503 Service Temporarily Unavailable".into(),
        504 => "504 Gateway Time-out".into(),
        _ => status.to_string(),
    };
    let html = format!(
        "<html>\r\n<head><title>{title}</title></head>\r\n<body>\r\n\
         <center><h1>{title}</h1></center>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n"
    );
    let length = html.len().to_string();
    let mut response = Response::new(Body::from(html));
    *response.status_mut() = status;
    set(response.headers_mut(), "content-type", "text/html");
    set(response.headers_mut(), "content-length", &length);
    response
}

fn value<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

fn set(headers: &mut HeaderMap, name: &'static str, value: &str) {
    if let Ok(value) = value.parse() {
        headers.insert(name, value);
    }
}
