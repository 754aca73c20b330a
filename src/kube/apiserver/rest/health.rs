//! `/livez`, `/readyz`, `/healthz`, `/version`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use http::Response;

use super::{Body, Context, HandlerResult, text_response};

/// The checks of a real server's start-up hooks. Here, one task does the work of them all.
const HOOKS: &str = include_str!("health_checks.txt");

/// Each check's name, and its error if it fails.
async fn checks(context: &Context, readiness: bool) -> Vec<(&'static str, Option<String>)> {
    let app = &context.app;
    let etcd = app
        .etcd
        .probe(Duration::from_secs(2))
        .await
        .err()
        .map(|error| error.to_string());
    let mut checks = vec![("ping", None), ("log", None)];
    if readiness {
        checks.extend([
            ("etcd", etcd.clone()),
            ("etcd-readiness", etcd),
            ("informer-sync", None),
        ]);
    } else {
        checks.extend([("loopback-serving-certificate", None), ("etcd", etcd)]);
    }
    let starting = !app.bootstrapped.load(Ordering::Relaxed);
    for hook in HOOKS.lines() {
        checks.push((
            hook,
            (starting && hook.contains("bootstrap")).then(|| "not finished".to_owned()),
        ));
    }
    if readiness {
        checks.push((
            "shutdown",
            app.stopping
                .borrow()
                .then(|| "process is shutting down".to_owned()),
        ));
    }
    checks
}

/// A health endpoint, or one of its checks.
pub(crate) async fn health(context: &Context, path: &str) -> HandlerResult {
    let path = path.trim_matches('/');
    let (endpoint, single) = path.split_once('/').unwrap_or((path, ""));
    let checks = checks(context, endpoint == "readyz").await;
    if !single.is_empty() {
        return match checks.iter().find(|(name, _)| *name == single) {
            None => super::page_not_found(),
            Some((_, None)) => Ok(text_response(200, "ok")),
            Some((_, Some(why))) => Ok(text_response(
                500,
                format!("internal server error: {why}\n"),
            )),
        };
    }
    let mut excluded = std::collections::BTreeSet::from_iter(context.query.all("exclude"));
    let (mut out, mut failed) = (String::new(), false);
    for (name, error) in checks {
        out += &match error {
            _ if excluded.remove(name) => format!("[+]{name} excluded: ok\n"),
            None => format!("[+]{name} ok\n"),
            Some(_) => {
                failed = true;
                format!("[-]{name} failed: reason withheld\n")
            }
        };
    }
    if !excluded.is_empty() {
        let names = Vec::from_iter(excluded.into_iter().map(go::quote)).join(",");
        out += &format!("warn: some health checks cannot be excluded: no matches for {names}\n");
    }
    Ok(if failed {
        text_response(500, format!("{out}{endpoint} check failed\n"))
    } else if context.query.all("verbose").is_empty() {
        text_response(200, "ok")
    } else {
        text_response(200, format!("{out}{endpoint} check passed\n"))
    })
}

/// `/version`.
pub(crate) fn version() -> Response<Body> {
    let mut response = text_response(200, component::version().server_info().json(""));
    let json = http::HeaderValue::from_static("application/json");
    response.headers_mut().insert("content-type", json);
    response
}
