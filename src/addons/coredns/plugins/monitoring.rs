//! The plugins that serve HTTP: `health`, `ready` and `prometheus`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::StatusCode;

use super::{
    BlockSettings, GlobalSettings, OptionalPlugin, kubernetes::Cluster, require_single_use,
};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::{Directive, Result, duration};
use crate::listen::{self, PageHandler, Task};
use crate::{message::rcode_name, record::type_name};

/// How long `/ready` waits for the API. The kubelet would otherwise ask a new Pod dozens of times.
const READY_WAIT: Duration = Duration::from_millis(800);

pub(crate) static IS_STOPPING: AtomicBool = AtomicBool::new(false);

/// The image's tag, which its recipe puts in the environment, or else kubeadm's default.
pub(crate) fn version() -> String {
    let default = |_| {
        component::version()
            .release
            .coredns
            .trim_start_matches('v')
            .into()
    };
    std::env::var("COREDNS_VERSION").unwrap_or_else(default)
}

fn address(directive: &Directive, default: &str) -> Result<String> {
    match &directive.args[..] {
        [] => Ok(default.into()),
        [address] if address.contains(':') => Ok(address.clone()),
        [address] => Err(format!("address {address}: missing port in address")),
        _ => Err(directive.arg_count_error()),
    }
}

pub(super) fn health(
    uses: &[Directive],
    _: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    let mut chosen = ":8080".to_owned();
    for directive in uses {
        chosen = address(directive, &chosen)?;
        for option in &directive.options {
            let ["lameduck", text] = option.words()[..] else {
                return Err(option.option_error("lameduck", ""));
            };
            shared.lameduck = duration(text).map_err(|error| {
                format!("unable to parse lameduck duration value: '{text}' : {error}")
            })?;
        }
    }
    shared.pages.insert((chosen, "/health"));
    Ok(None)
}

pub(super) fn ready(
    uses: &[Directive],
    _: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    shared.pages.insert((address(&uses[0], ":8181")?, "/ready"));
    for option in &uses[0].options {
        match option.words()[..] {
            // Both mean the same for `kubernetes`, which stays ready.
            ["monitor", "until-ready" | "continuously"] => {}
            ["monitor", other] => {
                return Err(option.error(&format!("monitor type '{other}' not supported")));
            }
            _ => return Err(option.option_error("monitor", "")),
        }
    }
    require_single_use(uses).map(|()| None)
}

pub(super) fn prometheus(
    uses: &[Directive],
    _: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    shared
        .pages
        .insert((address(&uses[0], "localhost:9153")?, "/metrics"));
    if let Some(option) = uses[0].options.first() {
        return Err(match option.name.as_str() {
            "runtime_metrics" | "tls" => option.unsupported_option(),
            other => option.error(&format!("unknown option: {other}")),
        });
    }
    require_single_use(uses)?;
    Ok(Some(Arc::new(Metrics)))
}

pub(crate) fn listen(shared: &GlobalSettings) -> Result<Vec<Task>> {
    let tasks = shared.pages.iter().map(|(address, path)| {
        let clusters = shared.clusters.clone();
        let page: PageHandler = match *path {
            "/ready" => Box::new(move || Box::pin(readiness(clusters.clone()))),
            "/metrics" => Box::new(|| Box::pin(async { (StatusCode::OK, metrics()) })),
            _ => Box::new(|| Box::pin(async { (StatusCode::OK, "OK".into()) })),
        };
        listen::serve_http(address, path, page)
    });
    tasks.collect()
}

async fn readiness(clusters: Vec<Arc<Cluster>>) -> (StatusCode, String) {
    if IS_STOPPING.load(Ordering::Relaxed) {
        return (StatusCode::SERVICE_UNAVAILABLE, "Shutting down".into());
    }
    for cluster in clusters {
        if !cluster.syncs_within(READY_WAIT).await {
            println!("[INFO] plugin/ready: Plugins not ready: \"kubernetes\"");
            return (StatusCode::SERVICE_UNAVAILABLE, "kubernetes".into());
        }
    }
    (StatusCode::OK, "OK".into())
}

/// The counters survive a reload.
fn metrics() -> String {
    metrics::gauge("coredns_build_info", "", &[("version", &version())]).set(1);
    metrics::render()
}

struct Metrics;

impl Plugin for Metrics {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        Box::pin(async move {
            let outcome = next.serve(request).await;
            let rcode = rcode_name(
                outcome
                    .as_ref()
                    .map_or_else(|failure| failure.rcode, |reply| reply.rcode),
            );
            let address = format!("dns://{}", next.server.address);
            let kind = type_name(request.query.kind);
            let (server, view, zone) = (("server", &*address), ("view", ""), ("zone", next.zone));
            let protocol = ("proto", request.protocol());
            let labels = [
                ("family", "1"),
                protocol,
                server,
                ("type", &kind),
                view,
                zone,
            ];
            metrics::counter("coredns_dns_requests_total", "", &labels).inc();
            let labels = [("rcode", rcode), server, view, zone];
            metrics::counter("coredns_dns_responses_total", "", &labels).inc();
            outcome
        })
    }
}
