//! AlwaysPullImages: a Pod can't use an image just because the node has it.

use kube_api::object::{list, set, text};
use serde_json::{Value, json};
use validation::FieldError;

use super::{Request, Verdict, spec_items};
use crate::references::{CONTAINER_FIELDS, containers};

fn has_new_image(request: &Request<'_>, pod: &Value) -> bool {
    let before = containers(request.old);
    containers(pod)
        .iter()
        .any(|new| before.iter().all(|old| old["image"] != new["image"]))
}

pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    if !has_new_image(request, pod) {
        return Ok(());
    }
    for field in CONTAINER_FIELDS {
        for container in spec_items(pod, field) {
            set(container, "imagePullPolicy", json!("Always"));
        }
    }
    for image in spec_items(pod, "volumes")
        .iter_mut()
        .filter_map(|volume| volume.get_mut("image"))
    {
        set(image, "pullPolicy", json!("Always"));
    }
    Ok(())
}

/// Catches webhooks that undo the change.
pub(crate) async fn validate(request: &Request<'_>, pod: &Value) -> Verdict {
    for field in CONTAINER_FIELDS
        .iter()
        .filter(|_| has_new_image(request, pod))
    {
        for (index, container) in list(&pod["spec"], field).iter().enumerate() {
            let policy = text(container, "imagePullPolicy");
            if policy != "Always" {
                let error = FieldError::unsupported(
                    format!("spec.{field}[{index}].imagePullPolicy"),
                    policy,
                    &["Always"],
                );
                return Err(request.forbidden(error.to_string()));
            }
        }
    }
    Ok(())
}
