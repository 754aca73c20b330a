//! ComponentStatuses, which are computed for each request.

use std::time::Duration;

use kube_api::resources::Resource;
use net::Dialer;
use net::http::{Body, Pool};
use net::tls::{self, Trust};
use serde_json::json;

use super::list_options::ListOptions;
use super::{Context, HandlerResult};
use crate::cached::Cached;
use crate::status::Failure;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Asks the component on this machine's port for its health.
async fn probe(port: u16) -> Result<(), String> {
    let address = format!("127.0.0.1:{port}");
    let url = format!("https://{address}/healthz");
    let pool = Pool::new(Dialer::tcp(&address, Some(tls::client(Trust::Any, None))));
    let request = http::Request::get(&url)
        .body(Body::empty())
        .map_err(|error| error.to_string())?;
    match tokio::time::timeout(TIMEOUT, pool.send(request)).await {
        Ok(Ok(response)) => match response.status().as_u16() {
            200..400 => Ok(()),
            code => Err(format!("HTTP probe failed with statuscode: {code}")),
        },
        Ok(Err(error)) => Err(format!("Get \"{url}\": {error}")),
        Err(_) => Err(format!("Get \"{url}\": context deadline exceeded")),
    }
}

pub(crate) async fn statuses(context: &Context, resource: &Resource) -> HandlerResult {
    let options = ListOptions::parse(context, resource)?;
    let (scheduler, controllers, etcd) =
        tokio::join!(probe(10259), probe(10257), context.app.etcd.probe(TIMEOUT));
    let mut items = Vec::new();
    for (name, health, field) in [
        ("scheduler", scheduler, "message"),
        ("controller-manager", controllers, "message"),
        ("etcd-0", etcd.map_err(|error| error.to_string()), "error"),
    ] {
        let condition = match health {
            Ok(()) => json!({"type": "Healthy", "status": "True", "message": "ok"}),
            Err(why) => json!({"type": "Healthy", "status": "False", field: why}),
        };
        let status = json!({"metadata": {"name": name}, "conditions": [condition]});
        items.push(Cached::new(resource.with_type_meta(&status), None));
    }
    items.retain(|item| options.matches(item));
    match (context.info.verb.as_str(), items.first()) {
        ("get", Some(found)) => context.object(resource, 200, &found.value()),
        ("get", None) => {
            let name = &context.info.name;
            Err(Failure::new(
                404,
                "NotFound",
                format!("componentstatus \"{name}\" not found"),
            )
            .with_details(json!({"kind": "componentstatus", "name": name})))
        }
        _ => context.list(resource, &items, json!({})),
    }
}
