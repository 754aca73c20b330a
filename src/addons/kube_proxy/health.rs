//! kube-proxy's HTTP ports: its health, its mode, `/sync`, and the `healthCheckNodePort` of each Service.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use http::{HeaderValue, Response, StatusCode, header::CONTENT_TYPE};
use net::http::{Body, Handler, Server};
use parking_lot::Mutex;
use serde_json::json;
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

use super::{config::Config, services::ServicePort};

#[derive(Default)]
struct State {
    /// Whether the rules are in the kernel. The real one also reports health while it is starting.
    healthy: bool,
    /// Seconds since the Unix epoch.
    last_updated: i64,
    /// The Service behind each health check port, and its ready endpoints on this node.
    checks: BTreeMap<u16, (String, BTreeSet<Ipv4Addr>)>,
}

#[derive(Default)]
pub(crate) struct Health {
    state: Arc<Mutex<State>>,
    check_servers: BTreeMap<u16, JoinHandle<()>>,
}

/// Answers a request, given its port and path; `None` means 404.
type Route = fn(&State, u16, &str) -> Option<Response<Body>>;

/// A request for `/sync`. Answer it once the kernel has the rules for what the API has now.
pub(crate) type SyncRequest = oneshot::Sender<()>;

impl Health {
    pub(crate) fn start(config: &Config, sync_requests: mpsc::Sender<SyncRequest>) -> Self {
        let health = Health::default();
        health.serve(config.healthz_address, "Healthz server failed", healthz);
        let others = health.handler(config.metrics_address, |_, _, path| match path {
            "/proxyMode" => Some(Response::new("nftables".into())),
            "/healthz" => Some(Response::new("ok".into())),
            _ => None,
        });
        let handler: Handler = Arc::new(move |request| match request.uri().path() {
            "/sync" => Box::pin(sync(sync_requests.clone())),
            _ => others(request),
        });
        listen(config.metrics_address, "Metrics server failed", handler);
        health
    }

    pub(crate) fn sync_failed(&self) {
        self.state.lock().healthy = false;
    }

    pub(crate) fn synced(&mut self, ports: &[ServicePort]) {
        let mut state = State {
            healthy: true,
            last_updated: component::now(),
            checks: BTreeMap::new(),
        };
        let mut old_servers = std::mem::take(&mut self.check_servers);
        for port in ports {
            if let Some(number) = port.health_check_port {
                let (service, ips) = state.checks.entry(number).or_default();
                let ready = port
                    .endpoints
                    .iter()
                    .filter(|endpoint| endpoint.local && endpoint.ready);
                ips.extend(ready.map(|endpoint| *endpoint.address.ip()));
                service.clone_from(&port.service);
            }
        }
        for &number in state.checks.keys() {
            let address = (Ipv4Addr::UNSPECIFIED, number).into();
            let start = || self.serve(address, "Failed to start healthcheck", service_check);
            let server = old_servers.remove(&number).unwrap_or_else(start);
            self.check_servers.insert(number, server);
        }
        old_servers.values().for_each(JoinHandle::abort);
        *self.state.lock() = state;
    }

    fn serve(&self, address: SocketAddr, failure: &'static str, route: Route) -> JoinHandle<()> {
        listen(address, failure, self.handler(address, route))
    }

    fn handler(&self, address: SocketAddr, route: Route) -> Handler {
        let state = Arc::clone(&self.state);
        Arc::new(move |request| {
            let response = route(&state.lock(), address.port(), request.uri().path());
            let missing = || {
                respond(
                    StatusCode::NOT_FOUND,
                    "text/plain",
                    "404 page not found\n".into(),
                )
            };
            Box::pin(std::future::ready(response.unwrap_or_else(missing)))
        })
    }
}

/// Serves in the background. While the port is taken, it logs `failure` and retries.
fn listen(address: SocketAddr, failure: &'static str, handler: Handler) -> JoinHandle<()> {
    tokio::spawn(async move {
        loop {
            let cause = match TcpListener::bind(address).await {
                Ok(listener) => return Server::default().listen(listener, None, handler).await,
                Err(error) => format!("listen tcp {address}: bind: {}", go::errno(&error)),
            };
            component::log::error_s("server.go", failure, &[("err", &cause)]);
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
    })
}

async fn sync(requests: mpsc::Sender<SyncRequest>) -> Response<Body> {
    let (request, answer) = oneshot::channel();
    match requests.send(request).await.is_ok() && answer.await.is_ok() {
        true => Response::new("ok".into()),
        false => respond(
            StatusCode::SERVICE_UNAVAILABLE,
            "text/plain",
            "not synced\n".into(),
        ),
    }
}

fn respond(status: StatusCode, media_type: &'static str, body: String) -> Response<Body> {
    let mut response = Response::new(body.into());
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

fn report(healthy: bool, body: String) -> Response<Body> {
    let status = if healthy {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    respond(status, "application/json", body)
}

fn healthz(state: &State, _: u16, path: &str) -> Option<Response<Body>> {
    let [updated, now] = [state.last_updated, component::now()].map(kube_api::time::rfc3339);
    let mut body = json!({"lastUpdated": updated, "healthy": state.healthy});
    body["status"] = json!({"IPv4": body});
    body["currentTime"] = now.into();
    matches!(path, "/healthz" | "/livez").then(|| report(state.healthy, body.to_string()))
}

fn service_check(state: &State, port: u16, _: &str) -> Option<Response<Body>> {
    let (service, ips) = state.checks.get(&port)?;
    let ((namespace, name), count, healthy) = (service.split_once('/')?, ips.len(), state.healthy);
    let body = format!(
        "{{\n\t\"service\": {{\n\t\t\"namespace\": {namespace:?},\n\t\t\"name\": {name:?}\n\t}},\n\
         \t\"localEndpoints\": {count},\n\t\"serviceProxyHealthy\": {healthy}\n}}"
    );
    let mut response = report(healthy && count > 0, body);
    response
        .headers_mut()
        .insert("x-load-balancing-endpoint-weight", count.into());
    Some(response)
}
