//! HTTP on the client and metrics ports (`embed/serve.go`).

use std::sync::Arc;

use axum_core::{extract::Request, response::Response};
use etcd_legacy::v2_http::V2Handler;
use etcd_server::{
    answer,
    http::{
        descriptors,
        peer::version,
        serve::{Remote, is_grpc},
    },
    server::Server,
    warn,
};
use http::{HeaderValue, Method, StatusCode, header};

use super::{gateway::Gateway, gauges, health};

/// What a client port serves.
pub(crate) struct ClientHandler {
    /// The member.
    pub server: Server,
    /// Whether HTTP is served here; not if `--listen-client-http-urls` has a port of its own.
    pub http: bool,
    /// The gRPC JSON gateway; `None` without `--enable-grpc-gateway`.
    pub gateway: Option<Gateway>,
    /// The v2 API; `None` without `--enable-v2`.
    pub v2: Option<V2Handler>,
    /// `--enable-pprof`.
    pub pprof: bool,
    /// `--cors`.
    pub cors: Vec<String>,
    /// `--host-whitelist`.
    pub host_whitelist: Vec<String>,
}

impl ClientHandler {
    /// Handles one request.
    pub(crate) async fn handle(self: Arc<Self>, request: Request) -> Response {
        if !self.http || is_grpc(&request) {
            return answer::not_found();
        }
        if let Some(refused) = self.refuse_host(&request) {
            return refused;
        }
        let origin = self.allowed_origin(&request);
        let mut response = if request.method() == Method::OPTIONS {
            answer::status(StatusCode::OK)
        } else {
            self.http(request).await
        };
        if let Some(origin) = origin {
            let headers = response.headers_mut();
            let words = |text| HeaderValue::from_static(text);
            headers.insert(
                header::ACCESS_CONTROL_ALLOW_METHODS,
                words("POST, GET, OPTIONS, PUT, DELETE"),
            );
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
            headers.insert(
                header::ACCESS_CONTROL_ALLOW_HEADERS,
                words("accept, content-type, authorization"),
            );
        }
        response
    }

    async fn http(&self, request: Request) -> Response {
        let (method, path) = (request.method().clone(), request.uri().path().to_owned());
        if path.starts_with("/v3/") || path.starts_with("/v3beta/") {
            return match &self.gateway {
                Some(gateway) => gateway.handle(request).await,
                None => answer::not_found(),
            };
        }
        let request = match &self.v2 {
            Some(v2) => match v2.handle(request).await {
                Ok(response) => return response,
                Err(request) => *request,
            },
            None => request,
        };
        match path.as_str() {
            // Go's mux redirects to the path with a trailing slash.
            "/v3" if self.gateway.is_some() => answer::moved("/v3/"),
            // etcd doesn't serve these when the v2 API is enabled.
            path if self.v2.is_some()
                && (path.starts_with("/livez") || path.starts_with("/readyz")) =>
            {
                answer::not_found()
            }
            "/health" if self.v2.is_some() => {
                let query = request.uri().query().unwrap_or_default().to_owned();
                drop(request);
                health::health_of_v2(&self.server, &method, &query).await
            }
            path if self.pprof && path.starts_with(etcd_legacy::pprof::PATH) => {
                etcd_legacy::pprof::handle(request.into_parts().0.uri).await
            }
            "/debug/vars" => variables(&self.server, &method).await,
            "/version" => version(&self.server, &method),
            _ => monitoring(&self.server, request).await,
        }
    }

    /// Checks the `Host` header of non-TLS requests, to prevent DNS rebinding (CVE-2018-5702).
    fn refuse_host(&self, request: &Request) -> Option<Response> {
        let secure = request
            .extensions()
            .get::<Remote>()
            .is_some_and(|remote| remote.secure);
        let open =
            self.host_whitelist.is_empty() || self.host_whitelist.iter().any(|host| host == "*");
        if secure || open {
            return None;
        }
        let host = request
            .headers()
            .get(header::HOST)
            .and_then(|host| host.to_str().ok())
            .or_else(|| request.uri().host())
            .unwrap_or_default();
        let host = go::url::split_host_port(host).map_or(host, |(name, _)| name);
        if self.host_whitelist.iter().any(|allowed| allowed == host) {
            return None;
        }
        warn!("embed/serve.go:360", "rejecting HTTP request to prevent DNS rebinding attacks", "host" => host);
        let text = format!(
            "\netcd received your request, but the Host header was unrecognized.\n\nTo fix this, choose one of the following options:\n- Enable TLS, then any HTTPS request will be allowed.\n- Add the hostname you want to use to the whitelist in settings.\n  - e.g. etcd --host-whitelist {host:?}\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks (CVE-2018-5702).\n"
        );
        Some(answer::error(StatusCode::MISDIRECTED_REQUEST, &text))
    }

    fn allowed_origin(&self, request: &Request) -> Option<HeaderValue> {
        if self.cors.is_empty() || self.cors.iter().any(|origin| origin == "*") {
            return Some(HeaderValue::from_static("*"));
        }
        let origin = request.headers().get(header::ORIGIN)?;
        self.cors
            .iter()
            .any(|allowed| origin == allowed)
            .then(|| origin.clone())
    }
}

/// Go's `expvar` page, without `memstats`, which describes Go's runtime.
async fn variables(server: &Server, method: &Method) -> Response {
    if method != Method::GET {
        return answer::wrong_method("GET");
    }
    let status = match server.raft_status_json().await {
        Ok(status) => status,
        Err(error) => return answer::error(StatusCode::SERVICE_UNAVAILABLE, &error.to_string()),
    };
    let args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    let lines = [
        format!(r#""cmdline": {}"#, serde_json::Value::from_iter(args)),
        format!(r#""file_descriptor_limit": {}"#, descriptors::limit()),
        format!(r#""raft.status": {status}"#),
    ];
    let body = format!("{{\n{}\n}}\n", lines.join(",\n"));
    answer::ok("application/json; charset=utf-8", body)
}

/// `/metrics` and the health checks, all that a metrics port serves.
pub(crate) async fn monitoring(server: &Server, request: Request) -> Response {
    let method = request.method().clone();
    let (path, query) = (
        request.uri().path().to_owned(),
        request.uri().query().unwrap_or_default().to_owned(),
    );
    drop(request);
    if path == "/metrics" {
        gauges::refresh(server);
        return answer::ok(
            "text/plain; version=0.0.4; charset=utf-8",
            metrics::render(),
        );
    }
    match health::answer(server, &method, &path, &query).await {
        Some(response) => response,
        None => answer::not_found(),
    }
}
