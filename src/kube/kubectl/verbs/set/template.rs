//! `kubectl set image`, `resources`, `serviceaccount`: the containers of Pods and of Pod
//! templates.

use super::{Messages, update_each};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::source::Item;
use go::pflag::{Flag, Kind};
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static IMAGE: Command = Command {
    path: "set image",
    about: "Update the image of a pod template",
    usage: "(-f FILENAME | TYPE NAME) CONTAINER_NAME_1=CONTAINER_IMAGE_1 ... CONTAINER_NAME_N=CONTAINER_IMAGE_N",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"), flags::LOCAL,
        flags::RECORD, flags::SELECTOR,
    ]],
    arguments: Arguments::OneObject(&["daemonsets", "deployments", "pods", "cronjobs", "replicasets", "replicationcontrollers", "statefulsets"]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static RESOURCES: Command = Command {
    path: "set resources",
    about: "Update resource requests/limits on objects with pod templates",
    usage: "(-f FILENAME | TYPE NAME) ([--limits=LIMITS & --requests=REQUESTS]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::CONTAINERS, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"),
        flags::LOCAL, flags::RECORD, flags::SELECTOR,
        Flag::new("limits", Kind::Text, "", "The container's resource limits, e.g. cpu=200m,memory=512Mi."),
        Flag::new("requests", Kind::Text, "", "The container's resource requests, e.g. cpu=100m,memory=256Mi."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICEACCOUNT: Command = Command {
    path: "set serviceaccount",
    aliases: &["sa"],
    about: "Update the service account of a resource",
    usage: "(-f FILENAME | TYPE NAME) SERVICE_ACCOUNT",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"), flags::LOCAL,
        flags::RECORD,
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    super::check_usage(cx)?;
    let args = cx.args();
    match cx.command {
        "set serviceaccount" => {
            let Some((account, resources)) = args.split_last() else {
                return fail("serviceaccount is required");
            };
            let messages = Messages {
                done: "serviceaccount updated",
                failure: "failed to patch ServiceAccountName",
            };
            update_each(cx, resources, messages, |item, object| {
                let spec = pod_spec(item, object)?;
                // Update the deprecated alias too, since the server keeps both in sync.
                if !spec["serviceAccount"].is_null() {
                    spec["serviceAccount"] = Value::from(account.as_str());
                }
                spec["serviceAccountName"] = Value::from(account.as_str());
                Ok(())
            })
            .await
        }
        "set image" => image(cx).await,
        _ => {
            if cx.text("limits").is_empty() && cx.text("requests").is_empty() {
                return fail(
                    "you must specify an update to requests or limits (in the form of --requests/--limits)",
                );
            }
            let messages = Messages {
                done: "resource requirements updated",
                failure: "failed to patch resources update to pod template",
            };
            update_each(cx, args, messages, |item, object| {
                set_resources(cx, pod_spec(item, object)?)
            })
            .await
        }
    }
}

async fn image(cx: &Cx) -> Outcome {
    let args = cx.args();
    let from = args.iter().position(|word| word.contains('='));
    let (resources, images) = args.split_at(from.unwrap_or(args.len()));
    if images.is_empty() {
        // An image without its container is first taken for the name of an object.
        Error::collect(super::items(cx, resources).await?.1)?;
    }
    check_images(images)?;
    let messages = Messages {
        done: "image updated",
        failure: "failed to patch image update to pod template:",
    };
    let unknown = std::cell::RefCell::new(Vec::new());
    let result = update_each(cx, resources, messages, |item, object| {
        unknown
            .borrow_mut()
            .extend(set_images(pod_spec(item, object)?, images));
        Ok(())
    })
    .await;
    Error::collect(unknown.take().into_iter().chain(result.err()).collect())
}

fn check_images(images: &[String]) -> Outcome {
    if images.is_empty() {
        return fail("at least one image update is required");
    }
    if let Some(stray) = images.iter().find(|word| !word.contains('=')) {
        return fail(format!(
            "all resources must be specified before image changes: {stray}"
        ));
    }
    if images.len() > 1 && images.iter().any(|word| word.starts_with("*=")) {
        return fail(
            "all containers are already specified by *, but saw more than one container_name=container_image pairs",
        );
    }
    Ok(())
}

/// Where an object keeps its Pod's specification.
pub(super) fn pod_spec<'a>(item: &Item, object: &'a mut Value) -> Outcome<&'a mut Value> {
    let path: &[&str] = match item.res.kind.as_str() {
        "Pod" => &["spec"],
        "CronJob" => &["spec", "jobTemplate", "spec", "template", "spec"],
        _ => &["spec", "template", "spec"],
    };
    let found = path
        .iter()
        .try_fold(object, |value, step| value.get_mut(*step))
        .filter(|v| v.is_object());
    match found {
        Some(spec) => Ok(spec),
        None => fail(format!(
            "{}/{} the object is not a pod or does not have a pod template: *{}.{}",
            item.res.plural, item.name, item.res.version, item.res.kind
        )),
    }
}

/// The containers, then the init containers.
pub(super) fn containers(spec: &mut Value) -> Vec<&mut Value> {
    let Some(map) = spec.as_object_mut() else {
        return Vec::new();
    };
    // Sorted by key: `containers` comes first.
    map.iter_mut()
        .filter(|(key, _)| matches!(key.as_str(), "containers" | "initContainers"))
        .filter_map(|(_, value)| value.as_array_mut())
        .flatten()
        .filter(|container| container.is_object())
        .collect()
}

/// The containers that `--containers` selects.
pub(super) fn selected<'a>(cx: &Cx, spec: &'a mut Value) -> Vec<&'a mut Value> {
    let pattern = cx.text("containers");
    let mut all = containers(spec);
    all.retain(|container| matches(pattern, container["name"].as_str().unwrap_or_default()));
    all
}

/// Whether a name matches `*`, a name, or a name with one `*` in it.
fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((head, tail)) => {
            name.len() >= head.len() + tail.len() && name.starts_with(head) && name.ends_with(tail)
        }
    }
}

/// Sets the images of the containers that exist, and returns an error for each other one.
fn set_images(spec: &mut Value, changes: &[String]) -> Vec<Error> {
    let mut errors = Vec::new();
    for (name, image) in changes.iter().filter_map(|change| change.split_once('=')) {
        let mut found = containers(spec);
        found.retain(|container| name == "*" || container["name"] == *name);
        if found.is_empty() {
            errors.push(Error::Verbatim(format!(
                "error: unable to find container named {}",
                go::quote(name)
            )));
        }
        for container in found {
            container["image"] = Value::from(image);
        }
    }
    errors
}

fn set_resources(cx: &Cx, spec: &mut Value) -> Outcome {
    let containers = selected(cx, spec);
    if containers.is_empty() {
        return fail(format!(
            "unable to find container named {}",
            cx.text("containers")
        ));
    }
    for container in containers {
        for field in ["limits", "requests"] {
            for pair in cx.text(field).split(',').filter(|p| !p.is_empty()) {
                let Some((name, amount)) = pair.split_once('=') else {
                    return fail(format!(
                        "invalid argument syntax {pair}, expected <resource>=<value>"
                    ));
                };
                let Some(amount) = kube_api::quantity::canonical(amount) else {
                    return fail(
                        "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
                    );
                };
                if !container["resources"].is_object() {
                    container["resources"] = json!({});
                }
                container["resources"][field][name] = Value::from(amount);
            }
        }
    }
    Ok(())
}
