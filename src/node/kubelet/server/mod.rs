//! The kubelet's HTTP servers: logs and exec for the API server, and `/healthz`.

mod exec;
mod logs;

use std::{convert::Infallible, net::Ipv4Addr, path::Path, sync::Arc};

use bytes::Bytes;
use futures_util::StreamExt;
use http::{Method, Request, Response, StatusCode, header};
use kube_api::object;
use net::http::{Body, Handler, Incoming, Server};
use net::tls::{self, ClientAuth, Roots, ServerConfig};
use serde_json::Value;
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot},
};

use crate::{config::Config, kubelet::Question, state::ContainerState};

/// A response with a fixed body.
pub fn full(status: StatusCode, text: impl Into<Bytes>) -> Response<Body> {
    let mut response = Response::new(Body::from(text.into()));
    *response.status_mut() = status;
    response
}

/// A streaming response.
pub fn streamed(pieces: mpsc::Receiver<Bytes>) -> Response<Body> {
    let stream = futures_util::stream::unfold(pieces, |mut pieces| async move {
        pieces.recv().await.map(|piece| (piece, pieces))
    });
    let body = Body::from_stream(stream.map(Ok::<_, Infallible>));
    let mut response = Response::new(body);
    let text = header::HeaderValue::from_static("text/plain");
    response.headers_mut().insert(header::CONTENT_TYPE, text);
    response
}

/// Serves HTTPS on all interfaces and `/healthz` on loopback, forever. If the HTTPS port is in use
/// or a certificate is unreadable, logs the error and retries.
pub async fn run(config: Config, questions: mpsc::UnboundedSender<Question>) {
    if config.healthz_port != 0 {
        tokio::spawn(health(config.healthz_port));
    }
    let mut told = String::new();
    loop {
        match serve(&config, &questions).await {
            Ok(()) => {}
            Err(error) if error == told => {}
            Err(error) => {
                go::klog::error_s("Failed to listen and serve", &[("err", &error)]);
                told = error;
            }
        }
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
}

async fn serve(config: &Config, questions: &mpsc::UnboundedSender<Question>) -> Result<(), String> {
    let tls = tls(&config.client_ca)?;
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, config.port))
        .await
        .map_err(|error| {
            format!(
                "listen tcp 0.0.0.0:{}: bind: {}",
                config.port,
                go::errno(&error)
            )
        })?;
    let questions = questions.clone();
    let handler: Handler = Arc::new(move |request| {
        let questions = questions.clone();
        Box::pin(async move { route(request, &questions).await })
    });
    Server::default().listen(listener, Some(tls), handler).await;
    Ok(())
}

fn tls(client_ca: &Path) -> Result<ServerConfig, String> {
    let dir = Path::new("/var/lib/kubelet/pki");
    let pair = tls::load_key_pair(&dir.join("kubelet.crt"), &dir.join("kubelet.key"))?;
    Ok(tls::server(
        pair,
        ClientAuth::Require(Roots::load(client_ca)?),
    ))
}

async fn health(port: u16) {
    let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await else {
        return;
    };
    let handler: Handler = Arc::new(|request| {
        let response = match request.uri().path() {
            "/healthz" => full(StatusCode::OK, "ok"),
            _ => full(StatusCode::NOT_FOUND, ""),
        };
        Box::pin(async { response })
    });
    Server::default().listen(listener, None, handler).await;
}

/// A Pod of this node and one of its containers.
pub struct Target {
    pub pod: Value,
    pub container: ContainerState,
}

/// Every Pod of this node.
pub async fn pods(
    questions: &mpsc::UnboundedSender<Question>,
) -> Vec<(Value, Vec<ContainerState>)> {
    let (answer, pods) = oneshot::channel();
    let _ = questions.send(Question::Pods(answer));
    pods.await.unwrap_or_default()
}

/// Query parameters, in their order, decoded.
pub fn query(request: &Request<Incoming>) -> Vec<(String, String)> {
    let decode = |text: &str| {
        let mut bytes = Vec::new();
        let mut rest = text.bytes();
        while let Some(byte) = rest.next() {
            match byte {
                b'+' => bytes.push(b' '),
                b'%' => {
                    let digits: Vec<u8> = rest.by_ref().take(2).collect();
                    let digits = String::from_utf8_lossy(&digits).into_owned();
                    bytes.push(u8::from_str_radix(&digits, 16).unwrap_or(b'?'));
                }
                other => bytes.push(other),
            }
        }
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let query = request.uri().query().unwrap_or_default();
    query
        .split('&')
        .filter(|pair| !pair.is_empty())
        .map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            (decode(name), decode(value))
        })
        .collect()
}

async fn route(
    request: Request<Incoming>,
    questions: &mpsc::UnboundedSender<Question>,
) -> Response<Body> {
    let path = request.uri().path().to_owned();
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    match parts[..] {
        ["healthz"] => full(StatusCode::OK, "ok"),
        ["pods"] => {
            let items: Vec<Value> = pods(questions)
                .await
                .into_iter()
                .map(|(pod, _)| pod)
                .collect();
            let list = serde_json::json!({
                "apiVersion": "v1", "items": items, "kind": "PodList", "metadata": {},
            });
            full(StatusCode::OK, list.to_string())
        }
        ["containerLogs", namespace, pod, container] if request.method() == Method::GET => {
            match target(questions, namespace, pod, container).await {
                Ok(target) => logs::answer(&target, &query(&request)).await,
                Err(response) => response,
            }
        }
        ["exec", namespace, pod, container] => {
            match target(questions, namespace, pod, container).await {
                Ok(target) => exec::answer(request, &target),
                Err(response) => response,
            }
        }
        _ => full(StatusCode::NOT_FOUND, "404 page not found\n"),
    }
}

async fn target(
    questions: &mpsc::UnboundedSender<Question>,
    namespace: &str,
    name: &str,
    container: &str,
) -> Result<Target, Response<Body>> {
    let found = pods(questions)
        .await
        .into_iter()
        .find(|(pod, _)| object::namespace(pod) == namespace && object::name(pod) == name);
    let Some((pod, states)) = found else {
        let text = format!("pod does not exist: {namespace}/{name}");
        return Err(full(StatusCode::NOT_FOUND, text));
    };
    match states.into_iter().find(|state| state.name == container) {
        Some(container) => Ok(Target { pod, container }),
        None => {
            let text = format!("container \"{container}\" not found in pod \"{name}_{namespace}\"");
            Err(full(StatusCode::NOT_FOUND, text))
        }
    }
}
