//! ComponentStatuses, which are computed for each request.

use std::sync::Arc;
use std::time::Duration;

use kube_api::resources::Resource;
use serde_json::json;

use super::list_options::ListOptions;
use super::{Answer, Context};
use crate::status::Failure;

pub async fn statuses(context: &Context, resource: &Resource) -> Answer {
    let options = ListOptions::parse(context, resource)?;
    let etcd = context.app.etcd.probe(Duration::from_secs(2)).await;
    let mut items = Vec::new();
    for (name, health) in [
        ("scheduler", Ok(())),
        ("controller-manager", Ok(())),
        ("etcd-0", etcd),
    ] {
        let condition = match health {
            Ok(()) => json!({"type": "Healthy", "status": "True", "message": "ok"}),
            Err(error) => json!({"type": "Healthy", "status": "False", "error": error.to_string()}),
        };
        let status = json!({"metadata": {"name": name}, "conditions": [condition]});
        items.push(Arc::new(resource.typed(&status)));
    }
    items.retain(|item| options.matches(item));
    match (context.info.verb.as_str(), items.first()) {
        ("get", Some(found)) => context.object(resource, 200, found),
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
