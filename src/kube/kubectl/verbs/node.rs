//! `kubectl cordon`, `uncordon`, `drain` (eviction is in [`super::drain`]).
//!
//! Reference: `kubectl/pkg/cmd/drain`, `kubectl/pkg/drain` of Kubernetes 1.37.

use crate::client::STRATEGIC_PATCH;
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line};
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use crate::print::{DryRun, dry_run, with_dry_run};
use crate::source::{self, Item};
use go::pflag::{Flag, Kind};
use kube_api::object::flag;
use kube_api::request::Target;
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static CORDON: Command = Command {
    path: "cordon",
    about: "Mark node as unschedulable",
    usage: "NODE",
    flags: &[&[
        flags::DRY_RUN, flags::SELECTOR,
    ]],
    arguments: Arguments::Name("nodes"),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static DRAIN: Command = Command {
    path: "drain",
    about: "Drain node in preparation for maintenance",
    usage: "NODE",
    flags: &[&[
        flags::CHUNK_SIZE, flags::DRY_RUN, flags::GRACE_PERIOD, flags::SELECTOR, flags::TIMEOUT,
        Flag::new("delete-emptydir-data", Kind::Bool, "false", "Also remove Pods that use emptyDir volumes. Their data is lost."),
        Flag::new("disable-eviction", Kind::Bool, "false", "Delete Pods instead of evicting them, bypassing PodDisruptionBudgets."),
        Flag::new("force", Kind::Bool, "false", "Also remove Pods that have no controller. They are not recreated."),
        Flag::new("ignore-daemonsets", Kind::Bool, "false", "Skip DaemonSet Pods instead of failing."),
        Flag::new("pod-selector", Kind::Text, "", "Only evict Pods that match this label selector."),
        Flag::new("skip-wait-for-delete-timeout", Kind::Int, "0", flags::NO_EFFECT),
    ]],
    arguments: Arguments::Name("nodes"),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static UNCORDON: Command = Command {
    path: "uncordon",
    about: "Mark node as schedulable",
    usage: "NODE",
    flags: &[&[
        flags::DRY_RUN, flags::SELECTOR,
    ]],
    arguments: Arguments::Name("nodes"),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `cordon`, `uncordon` or `drain`.
///
/// # Errors
/// The arguments are invalid, a request fails, or some Pods can't be evicted.
async fn run(cx: &Cx) -> Outcome {
    let nodes = nodes(cx).await?;
    let dry_run = dry_run(cx)?;
    let mut errors = Vec::new();
    for node in &nodes {
        if let Err(e) = cordon(cx, node, cx.command != "uncordon", dry_run).await {
            errors.push(e);
        }
    }
    if cx.command != "drain" || !errors.is_empty() {
        return Error::collect(errors);
    }
    let mut pending = Vec::new();
    for node in &nodes {
        match super::drain::drain_node(cx, node, dry_run).await {
            Ok(()) => write_line(format!(
                "node/{} drained{}",
                node.name,
                dry_run_suffix(dry_run)
            ))?,
            Err(e) => {
                eprintln!(
                    "error: unable to drain node {} due to error: {e}, continuing command...",
                    go::quote(&node.name)
                );
                pending.push(&node.name);
                errors.push(e);
            }
        }
    }
    if !pending.is_empty() {
        eprintln!("There are pending nodes to be drained:");
        for name in &pending {
            eprintln!(" {name}");
        }
    }
    // Like upstream kubectl, print one unprefixed line per error, even if there is only one.
    match errors.pop() {
        None => Ok(()),
        Some(Error::Many(several)) if errors.is_empty() => Err(Error::Many(several)),
        Some(last) => {
            errors.push(last);
            Err(Error::Many(errors))
        }
    }
}

/// What the output says of a dry run.
pub(crate) fn dry_run_suffix(dry_run: DryRun) -> &'static str {
    match dry_run {
        DryRun::None => "",
        DryRun::Client => " (dry run)",
        DryRun::Server => " (server dry run)",
    }
}

async fn nodes(cx: &Cx) -> Outcome<Vec<Item>> {
    let res = &resources::NODES;
    let selector = cx.text("selector");
    if cx.args().is_empty() && selector.is_empty() {
        return usage_error(cx.command, format!("USAGE: {} NODE [flags]", cx.command));
    }
    if !cx.args().is_empty() && !selector.is_empty() {
        return usage_error(
            cx.command,
            "cannot specify both a node name and a --selector option",
        );
    }
    if kube_api::selector::LabelSelector::parse(cx.text("pod-selector")).is_err() {
        return fail("--pod-selector=<pod_selector> must be a valid label selector");
    }
    discovery::ensure_cached(cx, 4).await?;
    if !selector.is_empty() {
        return source::list(cx, res, true).await;
    }
    let mut found = Vec::new();
    for word in cx.args() {
        let item = source::fetch(cx, res, word).await?;
        if !item.res.is(res) {
            return fail(format!(
                "expected resource of type node, got \"{}/{}, Resource={}\"",
                item.res.group, item.res.version, item.res.plural
            ));
        }
        found.push(item);
    }
    Ok(found)
}

async fn cordon(cx: &Cx, node: &Item, on: bool, dry_run: DryRun) -> Outcome {
    let word = if on { "cordoned" } else { "uncordoned" };
    if flag(&node.object, "spec.unschedulable") == on {
        return write_line(format!(
            "node/{} already {word}{}",
            node.name,
            dry_run_suffix(dry_run)
        ));
    }
    if dry_run != DryRun::Client {
        let patch =
            json!({"spec": {"unschedulable": if on { Value::from(true) } else { Value::Null }}});
        let path = with_dry_run(Target::new(node.path()), dry_run).finish();
        cx.client()?
            .patch(&path, STRATEGIC_PATCH, patch.to_string())
            .await
            .map_err(|e| {
                Error::Message(format!(
                    "unable to {} node \"{}\": {e}",
                    if on { "cordon" } else { "uncordon" },
                    node.name
                ))
            })?;
    }
    write_line(format!(
        "node/{} {word}{}",
        node.name,
        dry_run_suffix(dry_run)
    ))
}
