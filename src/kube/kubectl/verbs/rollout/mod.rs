//! `kubectl rollout`.
//!
//! Reference: `kubectl/pkg/cmd/rollout`, `kubectl/pkg/polymorphichelpers` of
//! Kubernetes 1.37.

mod history;
mod revisions;
mod status;

use crate::client::{JSON_PATCH, STRATEGIC_PATCH};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, text};
use kube_api::request::Target;
use kube_api::resources;
use kube_api::selector::selector_text;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static ROLLOUT: Command = Command {
    path: "rollout",
    about: "Manage the rollout of a resource",
    children: &[
        &history::HISTORY,
        &PAUSE,
        &RESTART,
        &RESUME,
        &status::STATUS,
        &UNDO,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static PAUSE: Command = Command {
    path: "rollout pause",
    about: "Mark the provided resource as paused",
    usage: "RESOURCE",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::FIELD_MANAGER.default("kubectl-rollout"), flags::SELECTOR,
    ]],
    arguments: Arguments::Objects(&["deployment"]),
    action: Action::Run(|cx| Box::pin(change(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static RESTART: Command = Command {
    path: "rollout restart",
    about: "Restart a resource",
    usage: "RESOURCE",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::FIELD_MANAGER.default("kubectl-rollout"), flags::SELECTOR,
    ]],
    arguments: Arguments::Objects(&["deployment", "daemonset", "statefulset"]),
    action: Action::Run(|cx| Box::pin(change(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static RESUME: Command = Command {
    path: "rollout resume",
    about: "Resume a paused resource",
    usage: "RESOURCE",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::FIELD_MANAGER.default("kubectl-rollout"), flags::SELECTOR,
    ]],
    arguments: Arguments::Objects(&["deployment"]),
    action: Action::Run(|cx| Box::pin(change(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static UNDO: Command = Command {
    path: "rollout undo",
    about: "Undo a previous rollout",
    usage: "(TYPE NAME | TYPE/NAME) [flags]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN, flags::SELECTOR,
        Flag::new("to-revision", Kind::Int, "0", "The revision to roll back to. 0 means the previous one."),
    ]],
    arguments: Arguments::Objects(&["deployment", "daemonset", "statefulset"]),
    action: Action::Run(|cx| Box::pin(undo(cx))),
    ..Command::EMPTY
};

pub(crate) const REVISION: &str = "deployment.kubernetes.io/revision";

/// The checks of the command line that all subcommands share.
fn check_usage(cx: &Cx) -> Outcome {
    if cx.args().is_empty() && !cx.flags.has_files() {
        return fail("required resource not specified");
    }
    Ok(())
}

async fn targets(cx: &Cx) -> Outcome<(Vec<Item>, Vec<Error>)> {
    source::resolve(cx, cx.args(), ResolveOptions::SELECTED).await
}

/// `pause`, `resume`, `restart`.
async fn change(cx: &Cx) -> Outcome {
    check_usage(cx)?;
    let results = ResultPrinter::new(cx)?;
    let (items, mut errors) = targets(cx).await?;
    if items.is_empty() && errors.is_empty() {
        eprintln!("No resources found in {} namespace.", cx.namespace()?);
        return Ok(());
    }
    for item in items {
        let done = match cx.command {
            "rollout pause" => pause(cx, &item, true).await,
            "rollout resume" => pause(cx, &item, false).await,
            _ => restart(cx, &item).await,
        };
        match done {
            Ok((object, happened)) => results.print(&item.res, &object, happened)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

/// `error: deployments.apps "web" is already paused`
fn object_error(item: &Item, why: &str) -> Error {
    Error::Verbatim(format!(
        "error: {} {} {why}",
        item.res.qualified(),
        go::quote(&item.name)
    ))
}

async fn send(cx: &Cx, item: &Item, media_type: &str, patch: &Value) -> Outcome<Value> {
    let path = Target::new(item.path())
        .with("fieldManager", cx.text("field-manager"))
        .finish();
    cx.client()?
        .patch(&path, media_type, patch.to_string())
        .await
}

async fn pause(cx: &Cx, item: &Item, pause: bool) -> Outcome<(Value, &'static str)> {
    if item.res.kind != "Deployment" {
        return Err(object_error(
            item,
            if pause {
                "pausing is not supported"
            } else {
                "resuming is not supported"
            },
        ));
    }
    let paused = item.object["spec"]["paused"] == true;
    match (pause, paused) {
        (true, true) => return Err(object_error(item, "is already paused")),
        (false, false) => return Err(object_error(item, "is not paused")),
        _ => {}
    }
    let patch = if pause {
        json!({"spec": {"paused": true}})
    } else {
        json!({"spec": {"paused": null}})
    };
    let after = send(cx, item, STRATEGIC_PATCH, &patch).await?;
    Ok((after, if pause { "paused" } else { "resumed" }))
}

async fn restart(cx: &Cx, item: &Item) -> Outcome<(Value, &'static str)> {
    match item.res.kind.as_str() {
        "Deployment" if item.object["spec"]["paused"] == true => {
            return Err(object_error(
                item,
                "can't restart paused deployment (run rollout resume first)",
            ));
        }
        "Deployment" | "DaemonSet" | "StatefulSet" => {}
        _ => return Err(object_error(item, "restarting is not supported")),
    }
    let now = jiff::Zoned::now()
        .strftime("%Y-%m-%dT%H:%M:%S%:z")
        .to_string()
        .replace("+00:00", "Z");
    let patch = json!({"spec": {"template": {"metadata": {"annotations": {
        "kubectl.kubernetes.io/restartedAt": now,
    }}}}});
    let before = &item.object["spec"]["template"]["metadata"]["annotations"]["kubectl.kubernetes.io/restartedAt"];
    if *before == now {
        return fail(format!(
            "failed to create patch for {}: if restart has already been triggered within the past second, please wait before attempting to trigger another",
            item.name
        ));
    }
    Ok((send(cx, item, STRATEGIC_PATCH, &patch).await?, "restarted"))
}

/// The ReplicaSets or ControllerRevisions of an object with their numbers, oldest first.
async fn owned_revisions(
    cx: &Cx,
    owner: &Item,
    kind: &resources::Resource,
) -> Outcome<Vec<(i64, Value)>> {
    let uid = kube_api::object::uid(&owner.object);
    let selector = selector_text(&owner.object["spec"]["selector"]);
    let path = Target::new(kind.path(&owner.namespace, ""))
        .with_non_empty("labelSelector", &selector)
        .finish();
    let all = cx.client()?.get(&path).await?;
    let mut owned: Vec<(i64, Value)> = list(&all, "items")
        .iter()
        .filter(|child| {
            kube_api::object::controller_of(child).is_some_and(|owner| text(owner, "uid") == uid)
        })
        .filter_map(|child| {
            let annotated = kube_api::object::annotation(child, REVISION).parse().ok();
            Some((child["revision"].as_i64().or(annotated)?, child.clone()))
        })
        .collect();
    owned.sort_by_key(|(revision, _)| *revision);
    Ok(owned)
}

async fn undo(cx: &Cx) -> Outcome {
    check_usage(cx)?;
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    let (items, mut errors) = targets(cx).await?;
    for item in items {
        if !kube_api::object::annotation(&item.object, super::LAST_APPLIED).is_empty() {
            eprintln!(
                "Warning: resource {}/{} was previously managed with 'kubectl apply'. Rolling back will not update the {} annotation, which may cause unexpected behavior on future 'kubectl apply' operations. Consider using 'kubectl apply' with your previous configuration file instead.",
                item.res.plural,
                item.name,
                super::LAST_APPLIED
            );
        }
        match undo_one(cx, &item, dry_run).await {
            Ok(happened) => results.print(&item.res, &item.object, &happened)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

/// The error for a kind without revision history.
fn no_revisions(item: &Item, lacks: &str) -> String {
    if lacks == "rollbacker" {
        return format!(
            "no rollbacker has been implemented for {:?}",
            group_kind(item)
        );
    }
    format!(
        "error retrieving {lacks} for \"{}\", no visitor method exists for {{{} {}}}",
        group_kind(item),
        item.res.group,
        item.res.kind
    )
}

async fn undo_one(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<String> {
    if revisions::has_controller_revisions(item) {
        return revisions::undo(cx, item, dry_run).await;
    }
    if item.res.kind != "Deployment" {
        return fail(no_revisions(item, "rollbacker"));
    }
    let sets = owned_revisions(cx, item, &resources::REPLICA_SETS).await?;
    let to = cx.flags.int("to-revision");
    let found = if to == 0 {
        // The one before the newest.
        sets.len().checked_sub(2).and_then(|at| sets.get(at))
    } else {
        sets.iter().find(|(revision, _)| *revision == to)
    };
    let Some((_, set)) = found else {
        return fail(if to == 0 {
            format!(
                "no rollout history found for deployment {}",
                go::quote(&item.name)
            )
        } else {
            format!("unable to find specified revision {to} in history")
        });
    };
    let mut template = set["spec"]["template"].clone();
    if let Some(labels) = template["metadata"]["labels"].as_object_mut() {
        labels.remove("pod-template-hash");
    }
    if dry_run == DryRun::Client {
        return Ok(history::template(&set["spec"]["template"]));
    }
    if item.object["spec"]["paused"] == true {
        return fail(
            "you cannot rollback a paused deployment; resume it first with 'kubectl rollout resume' and try again",
        );
    }
    if same_template(&template, &item.object["spec"]["template"]) {
        return Ok(format!(
            "skipped rollback (current template already matches revision {to})"
        ));
    }
    let patch = json!([
        {"op": "replace", "path": "/spec/template", "value": template},
        {"op": "add", "path": "/metadata/annotations", "value": restored_annotations(&item.object, set)},
    ]);
    let path = crate::print::with_dry_run(Target::new(item.path()), dry_run).finish();
    cx.client()?
        .patch(&path, JSON_PATCH, patch.to_string())
        .await
        .map_err(|e| Error::Message(format!("failed restoring revision {to}: {e}")))?;
    Ok("rolled back".to_owned())
}

/// Whether two Pod templates differ only in the label with their hash.
pub(crate) fn same_template(a: &Value, b: &Value) -> bool {
    let bare = |t: &Value| {
        let mut t = t.clone();
        if let Some(labels) = t["metadata"]["labels"].as_object_mut() {
            labels.remove("pod-template-hash");
        }
        t
    };
    bare(a) == bare(b)
}

/// `Deployment.apps`
fn group_kind(item: &Item) -> String {
    if item.res.group.is_empty() {
        item.res.kind.to_owned()
    } else {
        format!("{}.{}", item.res.kind, item.res.group)
    }
}

/// A Deployment's annotations after a rollback: the ReplicaSet's, such as the change cause, but
/// its own bookkeeping.
fn restored_annotations(deployment: &Value, set: &Value) -> Value {
    let mut restored = json!({});
    for (object, keeps_books) in [(deployment, true), (set, false)] {
        for (key, value) in object["metadata"]["annotations"]
            .as_object()
            .into_iter()
            .flatten()
        {
            let is_bookkeeping =
                key == super::LAST_APPLIED || key.starts_with("deployment.kubernetes.io/");
            if is_bookkeeping == keeps_books {
                restored[key] = value.clone();
            }
        }
    }
    restored
}
