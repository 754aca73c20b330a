//! RuntimeClass: applies a class's overhead and scheduling constraints to its Pods.

use std::sync::Arc;

use kube_api::object::{at, entries, list, map, set};
use kube_api::resources::RUNTIME_CLASSES;
use serde_json::Value;

use super::{Request, Verdict, append_unique};
use crate::status::Failure;

const MISMATCH: &str = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead";

/// Null if the Pod names no class.
async fn class_of(request: &Request<'_>, pod: &Value) -> Result<Arc<Value>, Failure> {
    let Some(name) = at(pod, "spec.runtimeClassName").as_str() else {
        return Ok(Arc::default());
    };
    request.find(&RUNTIME_CLASSES, name).await?.ok_or_else(|| {
        request.forbidden(format!(
            "pod rejected: RuntimeClass {} not found",
            go::quote(name)
        ))
    })
}

pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    let class = class_of(request, pod).await?;
    if let Some(overhead) = map(&class, "overhead.podFixed") {
        if map(pod, "spec.overhead").is_some_and(|own| !own.is_empty() && own != overhead) {
            return Err(request.forbidden(MISMATCH));
        }
        set(pod, "spec.overhead", overhead.clone().into());
    }
    for (key, value) in entries(&class, "scheduling.nodeSelector") {
        let slot = &mut pod["spec"]["nodeSelector"][key];
        if let (Some(own), Some(value)) = (slot.as_str(), value.as_str())
            && own != value
        {
            return Err(request.forbidden(format!("conflict: runtimeClass.scheduling.nodeSelector[{key}] = {value}; pod.spec.nodeSelector[{key}] = {own}")));
        }
        *slot = value.clone();
    }
    for toleration in list(&class, "scheduling.tolerations") {
        append_unique(pod, "spec.tolerations", toleration.clone());
    }
    Ok(())
}

pub(crate) async fn validate(request: &Request<'_>, pod: &Value) -> Verdict {
    let class = class_of(request, pod).await?;
    match at(&class, "overhead.podFixed") {
        overhead if overhead == at(pod, "spec.overhead") => Ok(()),
        Value::Null => Err(request.forbidden(
            "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead",
        )),
        _ => Err(request.forbidden(MISMATCH)),
    }
}
