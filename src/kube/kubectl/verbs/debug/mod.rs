//! `kubectl debug`: an ephemeral container, a copy of a Pod, or a Pod on a node.
//!
//! Reference: `kubectl/pkg/cmd/debug` of Kubernetes 1.37.

mod profile;

use super::{attach, pods, remote};
use crate::client::STRATEGIC_PATCH;
use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Outcome, fail};
use crate::{flags, source};
use go::pflag::{Flag, Kind};
use kube_api::image::is_well_formed;
use kube_api::object::{self, list, name, namespace, text};
use kube_api::resources::PODS;
use profile::Profile;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

#[rustfmt::skip]
pub(crate) static DEBUG: Command = Command {
    path: "debug",
    about: "Create debugging sessions for troubleshooting workloads and nodes",
    usage: "(POD | TYPE[[.VERSION].GROUP]/NAME) [ -- COMMAND [args...] ]",
    flags: &[&[
        flags::FILENAME, flags::IMAGE, flags::QUIET, flags::TTY,
        Flag::new("arguments-only", Kind::Bool, "false", "Use everything after -- as the container's args instead of its command."),
        Flag::new("attach", Kind::Bool, "false", "Attach to the container once it runs. Implied by -i."),
        Flag::new("container", Kind::Text, "", "The debug container's name. In a copy, it can be an existing container.").short('c'),
        Flag::new("copy-to", Kind::Text, "", "Debug a copy of the Pod, with this name."),
        Flag::new("custom", Kind::Text, "", "A JSON or YAML file with container fields that override the profile."),
        Flag::new("env", Kind::List, "", "Comma-separated NAME=value pairs for the container's environment."),
        Flag::new("image-pull-policy", Kind::Text, "", "When to pull the image: Always, IfNotPresent or Never."),
        Flag::new("keep-annotations", Kind::Bool, "false", "Keep the annotations in the copy."),
        Flag::new("keep-init-containers", Kind::Bool, "true", "Keep the init containers in the copy."),
        Flag::new("keep-labels", Kind::Bool, "false", "Keep the labels in the copy."),
        Flag::new("keep-liveness", Kind::Bool, "false", "Keep the liveness probes in the copy."),
        Flag::new("keep-readiness", Kind::Bool, "false", "Keep the readiness probes in the copy."),
        Flag::new("keep-startup", Kind::Bool, "false", "Keep the startup probes in the copy."),
        Flag::new("profile", Kind::Text, "general", "The container's privileges: general, baseline, restricted, netadmin or sysadmin."),
        Flag::new("replace", Kind::Bool, "false", "Delete the Pod after copying it."),
        Flag::new("same-node", Kind::Bool, "false", "Run the copy on the original's node."),
        Flag::new("set-image", Kind::List, "", "Comma-separated CONTAINER=IMAGE pairs for the copy; * means all containers."),
        Flag::new("share-processes", Kind::Bool, "true", "Let the copy's containers see each other's processes."),
        Flag::new("stdin", Kind::Bool, "false", "Keep the container's standard input open and attach to it.").short('i'),
        Flag::new("target", Kind::Text, "", "The container whose processes the ephemeral container sees."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// kubectl waits for the container indefinitely.
const START_TIMEOUT: Duration = Duration::from_secs(u32::MAX as u64);

/// The targets, and the command after `--`.
fn arguments(cx: &Cx) -> (&[String], &[String]) {
    cx.args().split_at(cx.flags.dash.unwrap_or(cx.args().len()))
}

fn pairs<'a>(cx: &'a Cx, flag: &str) -> Outcome<BTreeMap<&'a str, &'a str>> {
    let parse = |pair: &'a str| match pair.split_once('=') {
        Some(pair) => Ok(pair),
        None => fail(format!(
            "invalid argument {pair:?} for \"--{flag}\" flag: {pair} must be formatted as \
             key=value\nSee 'kubectl debug --help' for usage."
        )),
    };
    cx.flags.list(flag).into_iter().map(parse).collect()
}

fn print_unless_quiet(cx: &Cx, message: String) -> Outcome {
    if cx.bool("quiet") {
        Ok(())
    } else {
        write_line(message)
    }
}

fn validate(cx: &Cx) -> Outcome {
    pairs(cx, "env")?;
    let ((targets, command), images) = (arguments(cx), pairs(cx, "set-image")?);
    let (image, policy) = (cx.text("image"), cx.text("image-pull-policy"));
    let copies = !cx.text("copy-to").is_empty();
    let no_container = image.is_empty() && cx.text("container").is_empty();
    #[rustfmt::skip]
    let rules = [
        (cx.bool("attach") && no_container, "you must specify --container or create a new container using --image in order to attach."),
        (copies && image.is_empty() && images.is_empty() && command.is_empty(), "you must specify --image, --set-image or command arguments."),
        (copies && !command.is_empty() && no_container, "you must specify an existing container or a new image when specifying args."),
        (!copies && cx.bool("replace"), "--replace may only be used with --copy-to."),
        (!copies && cx.bool("same-node"), "--same-node may only be used with --copy-to."),
        (!copies && !images.is_empty(), "--set-image may only be used with --copy-to."),
        (!copies && image.is_empty(), "you must specify --image when not using --copy-to."),
        (!image.is_empty() && !is_well_formed(image), &format!("invalid image name {image:?}: invalid reference format")),
        (targets.is_empty() && !cx.flags.has_files(), "NAME or filename is required for debug"),
        (!matches!(policy, "" | "Always" | "IfNotPresent" | "Never"), &format!("invalid image pull policy: {policy}")),
        (copies && !cx.text("target").is_empty(), "--target is incompatible with --copy-to. Use --share-processes instead."),
        (cx.bool("tty") && !cx.bool("stdin"), "-i/--stdin is required for containers with -t/--tty=true"),
    ];
    if let Some((_, message)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
        return fail(message);
    }
    match images.iter().find(|(_, image)| !is_well_formed(image)) {
        Some((name, image)) => fail(format!(
            "invalid image name {image:?} for container {name:?}: invalid reference format"
        )),
        None => Ok(()),
    }
}

async fn run(cx: &Cx) -> Outcome {
    let profile = Profile::from_flags(cx)?;
    validate(cx)?;
    if !cx.text("target").is_empty() {
        let notice = format!(
            "Targeting container {:?}. If you don't see processes from this container it may be \
             because the container runtime doesn't support this feature.",
            cx.text("target")
        );
        print_unless_quiet(cx, notice)?;
    }
    let mut items = if cx.flags.has_files() {
        source::from_files(cx).await?
    } else {
        Vec::new()
    };
    for target in arguments(cx).0 {
        items.push(remote::fetch(cx, target).await?);
    }
    for item in items {
        let (pod, container) = match item.res.kind.as_str() {
            "Node" => on_node(cx, &profile, &item.name).await?,
            "Pod" if cx.text("copy-to").is_empty() => {
                add_ephemeral(cx, &profile, &item.object).await?
            }
            "Pod" => copy(cx, &profile, &item.object).await?,
            kind => {
                return fail(format!(
                    "\"{}/{}, Kind={kind}\" not supported by debug",
                    item.res.group, item.res.version
                ));
            }
        };
        if !container.is_empty()
            && cx.bool(if cx.flags.is_given("attach") {
                "attach"
            } else {
                "stdin"
            })
        {
            attach_when_started(cx, &pod, &container).await?;
        }
    }
    Ok(())
}

fn container_name(cx: &Cx) -> Outcome<String> {
    if !cx.text("container").is_empty() {
        return Ok(cx.text("container").to_owned());
    }
    let name = format!("debugger-{}", component::random_suffix(5));
    print_unless_quiet(cx, format!("Defaulting debug container name to {name}."))?;
    Ok(name)
}

/// Applies the flags and the command to a new or an existing container.
fn configure(cx: &Cx, mut container: Value) -> Outcome<Value> {
    match arguments(cx).1 {
        [] => {}
        args if cx.bool("arguments-only") => container["args"] = args.into(),
        command => {
            container["command"] = command.into();
            object::remove(&mut container, "args");
        }
    }
    let env = pairs(cx, "env")?;
    if !env.is_empty() {
        container["env"] = env
            .iter()
            .map(|(name, value)| json!({"name": name, "value": value}))
            .collect();
    }
    for (flag, field) in [("image", "image"), ("image-pull-policy", "imagePullPolicy")] {
        if !cx.text(flag).is_empty() {
            container[field] = cx.text(flag).into();
        }
    }
    for flag in ["stdin", "tty"] {
        container[flag] = cx.bool(flag).into();
    }
    Ok(container)
}

async fn add_ephemeral(cx: &Cx, profile: &Profile<'_>, pod: &Value) -> Outcome<(Value, String)> {
    let name = container_name(cx)?;
    let container = configure(
        cx,
        json!({"name": name, "targetContainerName": cx.text("target")}),
    )?;
    // Without an order, the server would put the new container first.
    let order: Vec<Value> = (object::list(pod, "spec.ephemeralContainers").iter())
        .map(|one| json!({"name": one["name"]}))
        .chain([json!({"name": name})])
        .collect();
    let patch = json!({"spec": {
        "$setElementOrder/ephemeralContainers": order,
        "ephemeralContainers": [profile.in_pod(container, pod)?],
    }});
    let path = remote::target(pod, "ephemeralcontainers").finish();
    Ok((
        cx.client()?
            .patch(&path, STRATEGIC_PATCH, patch.to_string())
            .await?,
        name,
    ))
}

async fn on_node(cx: &Cx, profile: &Profile<'_>, node: &str) -> Outcome<(Value, String)> {
    let name = format!("node-debugger-{node}-{}", component::random_suffix(5));
    let container = match cx.text("container") {
        "" => "debugger",
        container => container,
    };
    print_unless_quiet(
        cx,
        format!("Creating debugging pod {name} with container {container} on node {node}."),
    )?;
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "labels": {"app.kubernetes.io/managed-by": "kubectl-debug"}},
        "spec": profile.node_spec(node, configure(cx, json!({"name": container}))?)?,
    });
    Ok((
        cx.client()?
            .post(&PODS.path(&cx.namespace()?, ""), &pod)
            .await?,
        container.to_owned(),
    ))
}

/// The container's name is empty if only images were changed.
async fn copy(cx: &Cx, profile: &Profile<'_>, original: &Value) -> Outcome<(Value, String)> {
    let mut pod = plain_copy(cx, original)?;
    let exists = pods::containers(&pod)
        .iter()
        .any(|container| container["name"] == cx.text("container"));
    let mut debugger = String::new();
    if exists || !cx.text("image").is_empty() {
        debugger = container_name(cx)?;
        if let (false, Some(containers)) = (exists, pod["spec"]["containers"].as_array_mut()) {
            containers.push(json!({"name": debugger}));
        }
        profile.trim_copy(cx, &mut pod);
        for group in ["containers", "initContainers"] {
            if let Some(at) = list(&pod["spec"], group)
                .iter()
                .position(|container| container["name"] == debugger)
            {
                let container = &mut pod["spec"][group][at];
                *container = profile.in_pod(configure(cx, container.take())?, original)?;
            }
        }
    } else if !cx.flags.is_given("set-image") {
        return fail("you must specify image when creating new container");
    }
    let created = cx
        .client()?
        .post(&PODS.path(namespace(original), ""), &pod)
        .await?;
    if cx.bool("replace") {
        let options = json!({"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0});
        cx.client()?
            .delete(&PODS.path(namespace(original), name(original)), &options)
            .await?;
    }
    Ok((created, debugger))
}

fn plain_copy(cx: &Cx, original: &Value) -> Outcome<Value> {
    let mut pod =
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": cx.text("copy-to")}});
    for path in ["metadata.annotations", "metadata.labels", "spec"] {
        object::copy(original, &mut pod, path);
    }
    object::remove(&mut pod, "spec.ephemeralContainers");
    if !cx.bool("same-node") {
        object::remove(&mut pod, "spec.nodeName");
    }
    if cx.flags.is_given("share-processes") {
        object::set(
            &mut pod,
            "spec.shareProcessNamespace",
            cx.bool("share-processes").into(),
        );
    }
    let images = pairs(cx, "set-image")?;
    for container in pod["spec"]["containers"]
        .as_array_mut()
        .into_iter()
        .flatten()
    {
        if let Some(image) = images.get(text(container, "name")).or(images.get("*")) {
            container["image"] = json!(image);
        }
    }
    Ok(pod)
}

/// A container's state; null if the kubelet hasn't reported it yet.
fn state<'a>(pod: &'a Value, container: &str) -> &'a Value {
    let groups = [
        "containerStatuses",
        "initContainerStatuses",
        "ephemeralContainerStatuses",
    ];
    let mut statuses = groups.iter().flat_map(|group| list(&pod["status"], group));
    statuses
        .find(|status| status["name"] == container)
        .map_or(&Value::Null, |status| &status["state"])
}

async fn attach_when_started(cx: &Cx, pod: &Value, container: &str) -> Outcome {
    let has_started = |pod: &Value| {
        let state = state(pod, container);
        let problem = text(state, "waiting.message");
        if !problem.is_empty() && !cx.bool("quiet") {
            eprintln!("Warning: container {container}: {problem}");
        }
        state["running"].is_object() || state["terminated"].is_object()
    };
    let pod = attach::wait(cx, pod, START_TIMEOUT, &has_started).await?;
    attach::attach_to_new(
        cx,
        &pod,
        container,
        state(&pod, container)["terminated"].is_object(),
    )
    .await
}
