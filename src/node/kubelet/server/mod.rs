//! The kubelet's HTTP servers: logs and streams for the API server, metrics, and `/healthz`.

mod auth;
mod logs;
mod stats;
mod streams;

use std::{net::SocketAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use component::log;
use http::{Request, Response, StatusCode};
use kube_api::object;
use net::http::{Body, Handler, Incoming, Server};
use net::tls::{self, ClientAuth, KeyPair};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::{context::Context, credentials::ServingCertificate, pods::Pods};
use auth::Authorizer;
use stats::Meter;

/// A response with a fixed body.
fn full(status: StatusCode, text: impl Into<Bytes>) -> Response<Body> {
    let mut response = Response::new(Body::from(text.into()));
    *response.status_mut() = status;
    response
}

fn json(value: &serde_json::Value) -> Response<Body> {
    let mut response = full(StatusCode::OK, value.to_string());
    let media_type = http::HeaderValue::from_static("application/json");
    response.headers_mut().insert("content-type", media_type);
    response
}

/// Serves HTTPS, the read-only port and `/healthz`, as configured, forever. If the HTTPS port is in use
/// or the client CA is unreadable, logs the error and retries.
pub(crate) async fn run(context: Arc<Context>, pods: Pods, certificate: ServingCertificate) {
    let config = &context.config;
    let node = Arc::new((context.clone(), pods, Meter::new(&context)));
    let handler: Handler = Arc::new(move |request| {
        let node = node.clone();
        Box::pin(async move { route(request, &node.0, &node.1, &node.2).await })
    });
    if let Some(address) = config.listeners.health {
        tokio::spawn(serve_plain(address, Arc::new(health)));
    }
    if let Some(address) = config.listeners.read_only {
        log_listening("Starting to listen read-only", address);
        tokio::spawn(serve_plain(address, read_only(handler.clone())));
    }
    let Some(address) = config.listeners.secure else {
        return;
    };
    log_listening("Starting to listen", address);
    let mut logged = String::new();
    loop {
        match serve(&context, address, &certificate, handler.clone()).await {
            Ok(()) => {}
            Err(error) if error == logged => {}
            Err(error) => {
                log::error_s(
                    "server.go",
                    "Failed to listen and serve",
                    &[("err", &error)],
                );
                logged = error;
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

fn log_listening(message: &str, address: SocketAddr) {
    let (ip, port) = (address.ip(), address.port());
    log::info(
        "server.go",
        &format!("{message:?} address=\"{ip}\" port={port}"),
    );
}

async fn listen(address: SocketAddr) -> Result<TcpListener, String> {
    (TcpListener::bind(address).await)
        .map_err(|error| format!("listen tcp {address}: bind: {}", go::errno(&error)))
}

async fn serve(
    context: &Arc<Context>,
    address: SocketAddr,
    certificate: &ServingCertificate,
    handler: Handler,
) -> Result<(), String> {
    let authorizer = Arc::new(Authorizer::new(context.clone())?);
    let listener = listen(address).await?;
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                tokio::spawn(connection(
                    stream,
                    certificate.current(),
                    authorizer.clone(),
                    handler.clone(),
                ));
            }
            // Usually the process is out of file descriptors until a connection closes.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

async fn connection(
    stream: TcpStream,
    certificate: Option<KeyPair>,
    authorizer: Arc<Authorizer>,
    handler: Handler,
) {
    // A failure here only costs latency.
    let _ = stream.set_nodelay(true);
    let Some(certificate) = certificate else {
        return refuse_handshake(stream).await;
    };
    let clients = match authorizer.roots.is_empty() {
        true => ClientAuth::None,
        false => ClientAuth::Request(authorizer.roots.clone()),
    };
    let tls = tls::server(certificate, clients);
    let Ok(accepted) = tls::accept(tls, Box::new(stream)).await else {
        return;
    };
    let chain = Arc::new(accepted.certificates);
    let authorized: Handler = Arc::new(move |request| {
        let (authorizer, chain, handler) = (authorizer.clone(), chain.clone(), handler.clone());
        Box::pin(async move {
            match authorizer.check(&request, &chain).await {
                Ok(()) => handler(request).await,
                Err((status, message)) => full(status, message),
            }
        })
    });
    Server::default().serve(accepted.stream, authorized).await;
}

/// Answers with the alert `internal_error`, as Go does while there is no certificate.
async fn refuse_handshake(mut stream: TcpStream) {
    const ALERT: [u8; 7] = [21, 3, 3, 0, 2, 2, 80];
    if let Ok(peer) = stream.peer_addr() {
        log::info(
            "log.go",
            &format!(
                "http: TLS handshake error from {peer}: no serving certificate available for the kubelet"
            ),
        );
    }
    // Closing with unread data would reset the connection before the client has seen the alert.
    let _ = stream.write_all(&ALERT).await;
    let mut rest = Vec::new();
    let mut hello = stream.take(1 << 16);
    let _ = tokio::time::timeout(Duration::from_secs(10), hello.read_to_end(&mut rest)).await;
}

async fn serve_plain(address: SocketAddr, handler: Handler) {
    match listen(address).await {
        Ok(listener) => Server::default().listen(listener, None, handler).await,
        Err(error) => log::error_s(
            "server.go",
            "Failed to listen and serve",
            &[("err", &error)],
        ),
    }
}

fn not_found() -> Response<Body> {
    full(StatusCode::NOT_FOUND, "404 page not found\n")
}

fn health(request: Request<Incoming>) -> net::BoxFuture<'static, Response<Body>> {
    let response = match request.uri().path() {
        "/healthz" => full(StatusCode::OK, "ok"),
        _ => not_found(),
    };
    Box::pin(async { response })
}

/// Passes on only what the read-only port has.
fn read_only(handler: Handler) -> Handler {
    Arc::new(
        move |request| match request.uri().path().split('/').nth(1) {
            Some("healthz" | "metrics" | "pods" | "stats") => handler(request),
            _ => Box::pin(async { not_found() }),
        },
    )
}

/// Decoded query parameters, in their order.
struct Query(Vec<(String, String)>);

impl Query {
    fn parse(query: &str) -> Self {
        let decode = |text: &str| {
            percent_encoding::percent_decode_str(&text.replace('+', " "))
                .decode_utf8_lossy()
                .into_owned()
        };
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        Self(
            pairs
                .map(|(name, value)| (decode(name), decode(value)))
                .collect(),
        )
    }

    fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |pair| pair.0 == name)
            .map(|pair| pair.1.as_str())
    }

    /// Empty if the parameter is missing.
    fn get(&self, name: &'static str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    fn flag(&self, name: &'static str) -> bool {
        go::strconv::parse_bool(self.get(name).as_bytes()).unwrap_or(false)
    }
}

async fn route(
    request: Request<Incoming>,
    context: &Context,
    pods: &Pods,
    meter: &Meter,
) -> Response<Body> {
    let path = request.uri().path().to_owned();
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    let (verb, namespace, name, container) = match parts[..] {
        ["healthz"] => return full(StatusCode::OK, "ok"),
        ["configz"] => {
            return json(&serde_json::json!({"kubeletconfig": context.config.document()}));
        }
        ["metrics", "resource"] => return full(StatusCode::OK, meter.metrics(context).await),
        ["stats", "summary"] => {
            return match meter.summary(context).await {
                Ok(summary) => json(&summary),
                Err(error) => full(StatusCode::INTERNAL_SERVER_ERROR, error),
            };
        }
        ["pods"] => {
            let list = serde_json::json!({
                "apiVersion": "v1", "items": pods.list(), "kind": "PodList", "metadata": {},
            });
            return full(StatusCode::OK, list.to_string());
        }
        [
            verb @ ("containerLogs" | "exec" | "attach"),
            namespace,
            name,
            container,
        ] => (verb, namespace, name, container),
        [verb @ "portForward", namespace, name] => (verb, namespace, name, ""),
        _ => return not_found(),
    };
    if !context.config.access.allows_debugging {
        return full(
            StatusCode::METHOD_NOT_ALLOWED,
            "Debug endpoints are disabled.\n",
        );
    }
    // A Pod that is still shutting down can have the name of its successor.
    let named = pods
        .list()
        .into_iter()
        .filter(|pod| object::namespace(pod) == namespace && object::name(pod) == name);
    let Some(pod) = named.max_by_key(|pod| object::text(pod, "status.startTime").to_owned()) else {
        return full(StatusCode::NOT_FOUND, "pod does not exist");
    };
    let query = Query::parse(request.uri().query().unwrap_or_default());
    let runtime = &context.runtime;
    let url = match verb {
        "containerLogs" => return logs::serve(context, &pod, container, &query).await,
        "exec" => streams::exec(runtime, &pod, container, &query).await,
        "attach" => streams::attach(runtime, &pod, container, &query).await,
        _ if streaming::port_forward::uses_channels(&request) => {
            let ports = streaming::port_forward::parse_ports(&Vec::from_iter(query.all("port")));
            match ports {
                Ok(ports) => streams::port_forward(runtime, &pod, &ports).await,
                Err(message) => return full(StatusCode::BAD_REQUEST, message),
            }
        }
        _ => streams::port_forward(runtime, &pod, &[]).await,
    };
    streams::proxy(request, url).await
}
