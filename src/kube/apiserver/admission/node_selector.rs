//! PodNodeSelector: a namespace's annotation confines its Pods to certain nodes.

use kube_api::object::{at, entries, text};
use kube_api::resources::NAMESPACES;
use serde_json::{Value, json};

use super::{Request, Verdict};
use crate::status::Failure;

pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    let config = at(
        &request.app.admission.configs,
        "PodNodeSelector.podNodeSelectorPluginConfig",
    );
    let namespace = request
        .find(&NAMESPACES, request.namespace)
        .await?
        .unwrap_or_default();
    let own = at(&namespace, "metadata.annotations")["scheduler.alpha.kubernetes.io/node-selector"]
        .as_str();
    for (key, value) in parse(own.unwrap_or(text(config, "clusterDefaultNodeSelector")))? {
        let slot = &mut pod["spec"]["nodeSelector"][key];
        if !slot.is_null() && *slot != value {
            return Err(request.forbidden(
                "pod node label selector conflicts with its namespace node label selector",
            ));
        }
        *slot = json!(value);
    }
    let allowed = parse(text(config, request.namespace))?;
    let mut labels = entries(pod, "spec.nodeSelector");
    if !allowed.is_empty()
        && labels.any(|(key, value)| !allowed.contains(&(key, value.as_str().unwrap_or(""))))
    {
        return Err(request
            .forbidden("pod node label selector labels conflict with its namespace whitelist"));
    }
    Ok(())
}

/// Parses `key=value,…`.
fn parse(selector: &str) -> Result<Vec<(&str, &str)>, Failure> {
    selector
        .split_terminator(',')
        .map(|term| match term.split_once('=') {
            Some((key, value)) => Ok((key.trim(), value.trim())),
            None => Err(Failure::new(500, "", format!("invalid selector: [{term}]"))),
        })
        .collect()
}
