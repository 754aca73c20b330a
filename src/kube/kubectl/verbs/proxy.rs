//! `kubectl proxy`.
//!
//! Reference: `kubectl/pkg/proxy` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use http::{Request, Response, StatusCode, header};
use kube_api::request::unescape;
use net::http::{Body, Handler, Incoming, Server};
use nix::sys::stat::{Mode, umask};
use regex_lite::Regex;
use std::os::unix::fs::FileTypeExt as _;
use std::sync::Arc;
use tokio::net::{TcpListener, UnixListener};

#[rustfmt::skip]
pub(crate) static PROXY: Command = Command {
    path: "proxy",
    about: "Run a proxy to the Kubernetes API server",
    usage: "[--port=PORT] [--api-prefix=prefix]",
    flags: &[&[
        Flag::new("accept-hosts", Kind::Text, r"^localhost$,^127\.0\.0\.1$,^\[::1\]$", "Comma-separated patterns, one of which a request's host must match."),
        Flag::new("accept-paths", Kind::Text, "^.*", "Comma-separated patterns, one of which a request's path must match."),
        Flag::new("address", Kind::Text, "127.0.0.1", "The address to listen on."),
        Flag::new("api-prefix", Kind::Text, "/", "The path under which the API appears."),
        Flag::new("append-server-path", Kind::Bool, "false", flags::NO_EFFECT),
        Flag::new("disable-filter", Kind::Bool, "false", "Forward all requests, whatever their host, path and method."),
        Flag::new("keepalive", Kind::Duration, "0s", flags::NO_EFFECT),
        Flag::new("port", Kind::Int, "8001", "The port to listen on. 0 picks a free one.").short('p'),
        Flag::new("reject-methods", Kind::Text, "^$", "Comma-separated patterns of methods to refuse."),
        Flag::new("reject-paths", Kind::Text, "^/api/.*/pods/.*/exec,^/api/.*/pods/.*/attach", "Comma-separated patterns of paths to refuse."),
        Flag::new("unix-socket", Kind::Text, "", "Listen on this socket instead of a port.").short('u'),
        Flag::new("www", Kind::Text, "", "Not supported: this kubectl doesn't serve files.").short('w'),
        Flag::new("www-prefix", Kind::Text, "/static/", flags::NO_EFFECT).short('P'),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// More than any API server accepts.
const MAX_BODY_BYTES: usize = 16 << 20;

struct Proxy {
    api: kube_client::Client,
    /// `--api-prefix` without its final slash.
    prefix: String,
    /// The patterns of each flag in [`FILTERS`]; empty if filtering is disabled.
    filters: Vec<Vec<Regex>>,
}

const FILTERS: [&str; 4] = [
    "accept-hosts",
    "accept-paths",
    "reject-paths",
    "reject-methods",
];

async fn run(cx: &Cx) -> Outcome {
    if !cx.text("www").is_empty() {
        return fail("--www is not supported by this kubectl");
    }
    let (port, socket) = (cx.flags.int("port"), cx.text("unix-socket"));
    if port != 8001 && !socket.is_empty() {
        return fail("cannot set --unix-socket and --port at the same time");
    }
    let proxy = Arc::new(Proxy {
        api: cx.client()?.api.clone(),
        prefix: cx.text("api-prefix").trim_end_matches('/').to_owned(),
        filters: filters(cx)?,
    });
    let handler: Handler = Arc::new(move |request| Box::pin(Arc::clone(&proxy).answer(request)));
    if !socket.is_empty() {
        return serve_socket(socket, handler).await;
    }
    let address = format!("{}:{port}", cx.text("address"));
    let listener = (TcpListener::bind(&address).await)
        .map_err(|e| Error::Message(format!("listen tcp {address}: bind: {}", go::errno(&e))))?;
    write_line(format!("Starting to serve on {}", listener.local_addr()?))?;
    Server::default().listen(listener, None, handler).await;
    Ok(())
}

fn filters(cx: &Cx) -> Outcome<Vec<Vec<Regex>>> {
    if cx.bool("disable-filter") {
        if cx.text("unix-socket").is_empty() {
            go::klog::warning(
                "Request filter disabled, your proxy is vulnerable to XSRF attacks, please be cautious",
            );
        }
        return Ok(Vec::new());
    }
    let compile = |pattern| {
        kube_api::pattern::compile(pattern)
            .map_err(|e| Error::Message(format!("Error compiling re: {e}")))
    };
    FILTERS
        .iter()
        .map(|flag| cx.text(flag).split_terminator(',').map(compile).collect())
        .collect()
}

async fn serve_socket(path: &str, handler: Handler) -> Outcome {
    if std::fs::metadata(path).is_ok_and(|file| file.file_type().is_socket()) {
        std::fs::remove_file(path)?;
    }
    // Whoever can connect has the user's credentials.
    umask(Mode::S_IRWXG | Mode::S_IRWXO);
    let listener = UnixListener::bind(path)
        .map_err(|e| Error::Message(format!("listen unix {path}: bind: {}", go::errno(&e))))?;
    write_line(format!("Starting to serve on {path}"))?;
    loop {
        let ((stream, _), handler) = (listener.accept().await?, handler.clone());
        tokio::spawn(async move { Server::default().serve(Box::new(stream), handler).await });
    }
}

impl Proxy {
    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let full = request
            .uri()
            .path_and_query()
            .map_or("/", |path| path.as_str());
        let Some(rest) = full
            .strip_prefix(&self.prefix)
            .filter(|rest| rest.starts_with('/'))
        else {
            return plain(StatusCode::NOT_FOUND, "404 page not found");
        };
        let target = if self.prefix.starts_with("/api") {
            full
        } else {
            rest
        }
        .to_owned();
        if !self.accepts(&request, &target) {
            return plain(StatusCode::FORBIDDEN, "Forbidden");
        }
        self.forward(request, &target)
            .await
            .unwrap_or_else(|error| {
                go::klog::error(&format!("Error while proxying request: {error}"));
                plain(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string())
            })
    }

    fn accepts(&self, request: &Request<Incoming>, target: &str) -> bool {
        let [hosts, paths, bad_paths, bad_methods] = &self.filters[..] else {
            return true;
        };
        let matches =
            |patterns: &[Regex], text: &str| patterns.iter().any(|pattern| pattern.is_match(text));
        let host = (request.headers().get(header::HOST))
            .and_then(|host| http::uri::Authority::try_from(host.as_bytes()).ok());
        let path = unescape(target.split('?').next().unwrap_or_default());
        // The server must not see another path than the patterns do.
        let is_clean = !["//", "/./", "/../"].iter().any(|part| path.contains(part));
        is_clean
            && matches(hosts, host.as_ref().map_or("", |host| host.host()))
            && matches(paths, &path)
            && !matches(bad_paths, &path)
            && !matches(bad_methods, request.method().as_str())
    }

    async fn forward(
        &self,
        request: Request<Incoming>,
        target: &str,
    ) -> kube_client::Result<Response<Body>> {
        let (mut head, body) = request.into_parts();
        let body = net::http::read(body, MAX_BODY_BYTES).await?;
        let headers: Vec<(&str, &str)> = (head.headers.iter())
            .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)))
            .filter(|(name, _)| {
                !matches!(
                    *name,
                    "host" | "content-length" | "transfer-encoding" | "expect"
                )
            })
            .collect();
        let mut response = self.api.send(head.method, target, &headers, body).await?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            let mut server = net::http::upgrade(response.extensions_mut()).await?;
            let client = net::http::upgrade(&mut head.extensions);
            tokio::spawn(async move {
                if let Ok(mut client) = client.await {
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
                }
            });
        }
        Ok(response.map(Body::new))
    }
}

fn plain(status: StatusCode, text: &str) -> Response<Body> {
    let mut response = Response::new(format!("{text}\n").into());
    *response.status_mut() = status;
    response
}
