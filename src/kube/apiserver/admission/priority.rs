//! Priority: resolves a Pod's PriorityClass, and allows only one default class.

use std::sync::Arc;

use kube_api::object::{self, at, flag, int, set, set_default, text};
use kube_api::resources::{PODS, PRIORITY_CLASSES};
use serde_json::{Value, json};

use super::{Request, Verdict};
use crate::status::Failure;

pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    if !request.resource.is(&PODS) {
        return Ok(());
    }
    if !request.is_create() {
        for path in ["spec.priority", "spec.preemptionPolicy"] {
            if !at(request.old, path).is_null() {
                set_default(pod, path, at(request.old, path).clone());
            }
        }
        return Ok(());
    }
    let class = match text(pod, "spec.priorityClassName") {
        "" => default_class(request).await?.unwrap_or_default(),
        name => request
            .find(&PRIORITY_CLASSES, name)
            .await?
            .ok_or_else(|| {
                request.forbidden(format!("no PriorityClass with name {name} was found"))
            })?,
    };
    if !class.is_null() {
        set(pod, "spec.priorityClassName", json!(object::name(&class)));
    }
    for (path, what, computed) in [
        (
            "spec.priority",
            "integer value of priority",
            json!(int(&class, "value").unwrap_or(0)),
        ),
        (
            "spec.preemptionPolicy",
            "string value of PreemptionPolicy",
            json!(
                class["preemptionPolicy"]
                    .as_str()
                    .unwrap_or("PreemptLowerPriority")
            ),
        ),
    ] {
        set_default(pod, path, computed.clone());
        if *at(pod, path) != computed {
            let [given, computed] =
                [at(pod, path), &computed].map(|value| value.to_string().replace('"', ""));
            return Err(request.forbidden(format!("the {what} ({given}) must not be provided in pod spec; priority admission controller computed {computed} from the given PriorityClass name")));
        }
    }
    Ok(())
}

pub(crate) async fn validate(request: &Request<'_>, class: &Value) -> Verdict {
    if flag(class, "globalDefault")
        && let Some(other) = default_class(request).await?
        && (request.is_create() || object::name(&other) != request.name)
    {
        return Err(request.forbidden(format!(
            "PriorityClass {} is already marked as default. Only one default can exist",
            object::name(&other)
        )));
    }
    Ok(())
}

/// A race can leave several defaults; the lowest wins.
async fn default_class(request: &Request<'_>) -> Result<Option<Arc<Value>>, Failure> {
    let classes = request.list(&PRIORITY_CLASSES).await?.into_iter();
    Ok(classes
        .filter(|class| flag(class, "globalDefault"))
        .min_by_key(|class| int(class, "value")))
}
