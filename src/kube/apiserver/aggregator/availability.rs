//! Checks the extension servers: maintains the condition `Available`, and learns their kinds.
//!
//! Source: `kube-aggregator/pkg/controllers/status/remote` of 0.37.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use kube_api::object::{self, text};
use kube_api::resources::{API_SERVICES, ENDPOINT_SLICES, SERVICES};
use net::Dialer;
use net::http::{Body, Pool};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until, timeout};

use super::{Backend, RETRY_DELAY, on_behalf_of, remote_services, revision};
use crate::api_services::aggregated_version;
use crate::app::App;
use crate::user::User;

/// How often a server is checked if nothing changes. After a failure, the pauses grow up to this.
const PERIOD: Duration = Duration::from_secs(30);
const FIRST_RETRY: Duration = Duration::from_millis(20);
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_DISCOVERY_BYTES: usize = 4 << 20;

/// The reason and the message of the condition.
type Unavailable = (&'static str, String);

/// The last check of an APIService.
struct Check {
    backend: Backend,
    /// The server's version of aggregated discovery.
    outcome: Result<Arc<Value>, Unavailable>,
    pause: Duration,
    due: Instant,
}

/// Runs forever.
pub(crate) async fn run(app: Arc<App>) {
    let mut api_services = app.cache(&API_SERVICES).subscribe();
    let mut services = app.cache(&SERVICES).subscribe();
    let mut slices = app.cache(&ENDPOINT_SLICES).subscribe();
    let mut checks: BTreeMap<String, Check> = BTreeMap::new();
    loop {
        let remote = remote_services(&app);
        let names = Vec::from_iter(remote.iter().map(|one| object::name(one).to_owned()));
        let mut syncs = Vec::new();
        for (service, name) in remote.iter().zip(&names) {
            syncs.push(sync(&app, service, checks.remove(name)));
        }
        checks = names.into_iter().zip(join_all(syncs).await).collect();
        let discovery = &app.aggregation.discovery;
        discovery.lock().retain(|name, _| checks.contains_key(name));
        let due = checks.values().map(|check| check.due).min();
        tokio::select! {
            _ = api_services.changed() => {}
            _ = services.changed(), if due.is_some() => {}
            _ = slices.changed(), if due.is_some() => {}
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
        }
    }
}

async fn sync(app: &App, service: &Value, last: Option<Check>) -> Check {
    let backend = Backend::find(app, service).await;
    let last = match last.filter(|last| last.backend == backend) {
        Some(last) if Instant::now() < last.due => {
            // It may have been recreated. If another API server disagrees, don't fight it.
            if object::condition(service, "Available").is_none() {
                report(app, service, &last).await;
            }
            return last;
        }
        last => last,
    };
    let outcome = check(app, &backend).await;
    let pause = match last {
        _ if outcome.is_ok() => PERIOD,
        Some(last) if last.outcome.is_err() => PERIOD.min(last.pause * 2),
        _ => FIRST_RETRY,
    };
    let mut check = Check {
        backend,
        outcome,
        pause,
        due: Instant::now() + pause,
    };
    if !report(app, service, &check).await {
        check.due = check.due.min(Instant::now() + RETRY_DELAY);
    }
    check
}

/// Whoever sees the condition become true must find the kinds, so they are published first.
/// Returns false if the write failed.
async fn report(app: &App, service: &Value, check: &Check) -> bool {
    let (name, discovery) = (object::name(service), &app.aggregation.discovery);
    let (status, reason, message) = match &check.outcome {
        Ok(version) => {
            discovery.lock().insert(name.to_owned(), version.clone());
            ("True", "Passed", "all checks passed")
        }
        Err((reason, message)) => {
            discovery.lock().remove(name);
            ("False", *reason, message.as_str())
        }
    };
    // The check took time, so the object may have changed.
    let cache = app.caches.synced(&API_SERVICES).await;
    let current = cache.get(&API_SERVICES.key("", name));
    let Some(current) = current.filter(|current| current["spec"] == service["spec"]) else {
        return true;
    };
    let now = kube_api::time::rfc3339(component::now());
    let old = object::condition(&current, "Available").filter(|old| old["status"] == status);
    let since = old.map_or(now.as_str(), |old| text(old, "lastTransitionTime"));
    let condition = json!({"type": "Available", "status": status, "reason": reason,
        "message": message, "lastTransitionTime": since});
    if old == Some(&condition) {
        return true;
    }
    if reason == "FailedDiscoveryCheck" {
        component::log::error(
            "remote_available_controller.go",
            &format!("{name} failed with: {message}"),
        );
    }
    let mut new = Value::clone(&current);
    object::set_condition(&mut new, condition);
    let written = app.write(&API_SERVICES, &mut new, revision(&current)).await;
    written.unwrap_or(false)
}

/// What is wrong with the Service, as far as the API tells.
fn service_problem(backend: &Backend) -> Option<Unavailable> {
    let [namespace, name] = ["service.namespace", "service.name"].map(|at| text(&backend.spec, at));
    let what = format!("service/{name} in {namespace:?}");
    let Some(service) = &backend.service else {
        return Some(("ServiceNotFound", format!("{what} is not present")));
    };
    Some(match backend.port_name() {
        _ if text(service, "spec.type") != "ClusterIP" => return None,
        None => (
            "ServicePortError",
            format!("{what} is not listening on port {}", backend.port()),
        ),
        Some(_) if backend.slices.is_empty() => (
            "EndpointsNotFound",
            format!("cannot find endpointslices for {what}"),
        ),
        Some(port) if backend.endpoints().is_empty() => (
            "MissingEndpoints",
            format!("endpointslices for {what} have no addresses with port name {port:?}"),
        ),
        Some(_) => return None,
    })
}

async fn check(app: &App, backend: &Backend) -> Result<Arc<Value>, Unavailable> {
    if let Some(problem) = service_problem(backend) {
        return Err(problem);
    }
    let failed = |message| ("FailedDiscoveryCheck", message);
    let dialer = backend.dialer(app).map_err(failed)?;
    let (group, version) = (text(&backend.spec, "group"), text(&backend.spec, "version"));
    let url = format!("https://{}/apis/{group}/{version}", dialer.address);
    let answer = timeout(CHECK_TIMEOUT, discover(dialer, &url)).await;
    let document = answer
        .unwrap_or_else(|_| Err(format!("Get {url:?}: context deadline exceeded")))
        .map_err(|why| failed(format!("failing or missing response from {url}: {why}")))?;
    let version = aggregated_version(group, version, document.as_ref());
    Ok(Arc::new(version))
}

/// The server's `APIResourceList`; `None` if it answered with something else.
async fn discover(dialer: Dialer, url: &str) -> Result<Option<Value>, String> {
    let user = User {
        name: "system:kube-aggregator".into(),
        groups: vec!["system:masters".into()],
        ..User::default()
    };
    let request = on_behalf_of(&user, http::Request::get(url))
        .header("accept", "application/json")
        .body(Body::empty())
        .map_err(|error| error.to_string())?;
    let server = Pool::new(dialer);
    let response = server.send(request).await;
    let response = response.map_err(|error| format!("Get {url:?}: {error}"))?;
    if !response.status().is_success() {
        let code = response.status().as_u16();
        return Err(format!("bad status from {url}: {code}"));
    }
    let body = net::http::read(response.into_body(), MAX_DISCOVERY_BYTES).await;
    Ok(serde_json::from_slice(&body.unwrap_or_default()).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_needs_the_port_and_a_ready_endpoint() {
        let service = |kind: &str, port: u16| {
            let spec = json!({"type": kind, "ports": [{"name": "https", "port": port}]});
            Some(Arc::new(json!({"spec": spec})))
        };
        let slices = |name: &str, ready: bool| {
            vec![Arc::new(json!({"ports": [{"name": name, "port": 10250}],
                "endpoints": [{"addresses": ["10.0.0.1"], "conditions": {"ready": ready}}]}))]
        };
        let good = || service("ClusterIP", 443);
        for (service, slices, expected) in [
            (None, vec![], Some("ServiceNotFound")),
            (service("ClusterIP", 80), vec![], Some("ServicePortError")),
            (service("ExternalName", 80), vec![], None),
            (good(), vec![], Some("EndpointsNotFound")),
            (good(), slices("https", false), Some("MissingEndpoints")),
            (good(), slices("other", true), Some("MissingEndpoints")),
            (good(), slices("https", true), None),
        ] {
            let backend = Backend {
                spec: json!({"service": {"namespace": "a", "name": "b", "port": 443}}),
                service,
                slices,
            };
            assert_eq!(service_problem(&backend).map(|found| found.0), expected);
        }
    }
}
