//! Finding the Pods behind a name: `web-0`, `pod/web-0`, `deploy/web`.

use crate::cx::Cx;
use crate::discovery;
use crate::error::{Outcome, fail};
use crate::source::{self, Item};
use kube_api::object::{is_condition_true, list, text};
use kube_api::request::Target;
use kube_api::resources;
use kube_api::selector::selector_text;
use serde_json::{Value, json};

/// All containers of a Pod: init, regular, ephemeral.
pub(crate) fn containers(pod: &Value) -> Vec<&Value> {
    [
        "spec.initContainers",
        "spec.containers",
        "spec.ephemeralContainers",
    ]
    .iter()
    .flat_map(|path| list(pod, path))
    .collect()
}

/// Their names as `Defaulted container` lists them.
pub(crate) fn container_names(pod: &Value) -> String {
    let part = |path, mark: &str| -> Vec<String> {
        list(pod, path)
            .iter()
            .map(|c| format!("{}{mark}", text(c, "name")))
            .collect()
    };
    let mut all = part("spec.containers", "");
    all.extend(part("spec.ephemeralContainers", " (ephem)"));
    all.extend(part("spec.initContainers", " (init)"));
    all.join(", ")
}

/// The Pods that match a selector, sorted by name.
///
/// # Errors
/// A request fails.
pub(crate) async fn by_selector(cx: &Cx, selector: &str, namespace: &str) -> Outcome<Vec<Value>> {
    let path = Target::new(resources::PODS.path(namespace, ""))
        .with("labelSelector", selector)
        .finish();
    let answer = cx.client()?.get(&path).await?;
    Ok(list(&answer, "items").to_vec())
}

/// Resolves an argument to its best Pod, or all its Pods with `every`. Running and ready Pods are
/// preferred, then older ones.
///
/// # Errors
/// The word names nothing, or something that has no Pods.
pub(crate) async fn for_argument(cx: &Cx, word: &str, every: bool) -> Outcome<Vec<Value>> {
    let namespace = cx.namespace()?;
    discovery::ensure_cached(cx, 4).await?;
    if word.is_empty() {
        return fail(source::NO_OBJECTS_MESSAGE);
    }
    let Item {
        res, name, object, ..
    } = source::fetch(cx, &resources::PODS, word).await?;
    let selector = match res.kind.as_str() {
        "Pod" => return Ok(vec![object]),
        "Service" => {
            if !object["spec"]["selector"].is_object() {
                return fail(format!(
                    "invalid service '{name}': Service is defined without a selector"
                ));
            }
            selector_text(&json!({"matchLabels": object["spec"]["selector"]}))
        }
        "ReplicationController" => {
            selector_text(&json!({"matchLabels": object["spec"]["selector"]}))
        }
        "Deployment" | "ReplicaSet" | "DaemonSet" | "StatefulSet" | "Job" => {
            selector_text(&object["spec"]["selector"])
        }
        other => {
            let action = if cx.command == "logs" {
                "get the logs from"
            } else {
                "attach to"
            };
            return fail(format!(
                "cannot {action} *v1.{other}: selector for *v1.{other} not implemented"
            ));
        }
    };
    let mut pods = by_selector(cx, &selector, &namespace).await?;
    let (start, timeout) = (
        std::time::Instant::now(),
        cx.flags.duration("pod-running-timeout"),
    );
    while pods.is_empty() {
        if Some(start.elapsed()) >= timeout {
            return Err(crate::error::Error::TimedOut);
        }
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        pods = by_selector(cx, &selector, &namespace).await?;
    }
    pods.sort_by_key(rank);
    if every {
        return Ok(pods);
    }
    if pods.len() > 1 && cx.command == "logs" {
        eprintln!(
            "Found {} pods, using pod/{}",
            pods.len(),
            kube_api::object::name(&pods[0])
        );
    }
    pods.truncate(1);
    Ok(pods)
}

/// Smaller is better (`podutils.ByLogging`).
fn rank(pod: &Value) -> (bool, bool, u8, bool, String) {
    let phase = match text(pod, "status.phase") {
        "Running" => 0,
        "Pending" => 2,
        _ => 1,
    };
    (
        text(pod, "spec.nodeName").is_empty(),
        kube_api::object::is_deleting(pod),
        phase,
        !is_condition_true(pod, "Ready"),
        text(pod, "metadata.creationTimestamp").to_owned(),
    )
}
