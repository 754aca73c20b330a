//! `kubectl taint`.
//!
//! Reference: `kubectl/pkg/cmd/taint` of Kubernetes 1.37.

use crate::client::STRATEGIC_PATCH;
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::source::{self, Item};
use crate::{discovery, mapping};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, set_nonempty, text};
use kube_api::{names, resources};
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static TAINT: Command = Command {
    path: "taint",
    about: "Update the taints on one or more nodes",
    usage: "NODE NAME KEY_1=VAL_1:TAINT_EFFECT_1 ... KEY_N=VAL_N:TAINT_EFFECT_N",
    flags: &[flags::PRINTING, &[
        flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-taint"), flags::OVERWRITE,
        flags::SELECTOR, flags::VALIDATE,
        Flag::new("all", Kind::Bool, "false", "Select all nodes."),
    ]],
    arguments: Arguments::Objects(&["node"]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// The taints to add and to remove. One to remove may have an empty effect, which matches any.
#[derive(Default)]
struct Change {
    add: Vec<Value>,
    remove: Vec<Value>,
}

async fn run(cx: &Cx) -> Outcome {
    let is_taint = |word: &String| word.contains([':', '=']) || word.ends_with('-');
    let args = cx.args();
    let (resources, specs) = args.split_at(args.iter().position(is_taint).unwrap_or(args.len()));
    if let Some(stray) = specs.iter().find(|word| !is_taint(word)) {
        return fail(format!(
            "all resources must be specified before taint changes: {stray}"
        ));
    }
    let Some((kind, names)) = resources.split_first() else {
        return fail("one or more resources must be specified as <resource> <name>");
    };
    if specs.is_empty() {
        return fail("at least one taint update is required");
    }
    let change = parse_change(specs).or_else(|e| usage_error("taint", e))?;
    discovery::ensure_cached(cx, 2).await?;
    let res = mapping::by_name(cx, kind)
        .await
        .map_err(Error::unprefixed)?;
    if !res.is(&resources::NODES) {
        return fail(format!(
            "invalid resource type {kind}, only node types are supported"
        ));
    }
    check_conflicts(&change)?;
    let results = ResultPrinter::new(cx)?;
    let (mut nodes, mut errors) = (Vec::new(), Vec::new());
    match (cx.bool("all"), cx.text("selector")) {
        (false, "") if names.is_empty() => {
            return fail(
                "at least one resource name must be specified since 'all' parameter is not set",
            );
        }
        (false, "") => {
            for name in names {
                match source::fetch(cx, &res, name).await {
                    Ok(node) => nodes.push(node),
                    Err(e) => errors.push(e),
                }
            }
        }
        (true, "") | (false, _) => nodes = source::list(cx, &res, true).await?,
        _ => return fail("setting 'all' parameter with a non empty selector is prohibited"),
    }
    let happened = match (change.add.is_empty(), change.remove.is_empty()) {
        _ if cx.bool("overwrite") => "modified",
        (true, _) => "untainted",
        (_, true) => "tainted",
        _ => "modified",
    };
    for node in nodes {
        match update(cx, node, &change).await {
            Ok(object) => results.print(&res, &object, happened)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

fn matches(pattern: &Value, taint: &Value) -> bool {
    pattern["key"] == taint["key"]
        && (pattern["effect"] == "" || pattern["effect"] == taint["effect"])
}

fn check_conflicts(change: &Change) -> Outcome {
    let both = change
        .remove
        .iter()
        .filter(|old| change.add.iter().any(|new| matches(old, new)));
    let both =
        Vec::from_iter(both.map(|old| format!("{}={}", text(old, "key"), text(old, "effect"))));
    if both.is_empty() {
        return Ok(());
    }
    fail(format!(
        "can not both modify and remove the following taint(s) in the same command: {}",
        both.join(", ")
    ))
}

fn parse_change(specs: &[String]) -> Outcome<Change> {
    let mut change = Change::default();
    for spec in specs {
        if let Some(spec) = spec.strip_suffix('-') {
            change.remove.push(parse(spec)?);
            continue;
        }
        let taint = parse(spec)?;
        if change.add.iter().any(|other| matches(other, &taint)) {
            let fields = ["key", "value", "effect"]
                .map(|field| text(&taint, field))
                .join(" ");
            return fail(format!(
                "duplicated taints with the same key and effect: {{{fields} <nil>}}"
            ));
        }
        change.add.push(taint);
    }
    Ok(change)
}

/// `KEY`, `KEY:EFFECT` or `KEY=VALUE:EFFECT`.
fn parse(spec: &str) -> Outcome<Value> {
    let ((key, value), effect) = match spec.split(':').collect::<Vec<_>>()[..] {
        [key] => ((key, ""), ""),
        [_, effect] if !matches!(effect, "NoSchedule" | "PreferNoSchedule" | "NoExecute") => {
            return fail(format!(
                "invalid taint effect: {effect}, unsupported taint effect"
            ));
        }
        [pair, effect] if pair.matches('=').count() < 2 => {
            (pair.split_once('=').unwrap_or((pair, "")), effect)
        }
        _ => return fail(format!("invalid taint spec: {spec}")),
    };
    for problems in [names::label_value(value), names::qualified_name(key)] {
        if !problems.is_empty() {
            return fail(format!(
                "invalid taint spec: {spec}, {}",
                problems.join("; ")
            ));
        }
    }
    let mut taint = json!({"key": key, "effect": effect});
    set_nonempty(&mut taint, "value", value);
    Ok(taint)
}

async fn update(cx: &Cx, node: Item, change: &Change) -> Outcome<Value> {
    let before = list(&node.object, "spec.taints");
    let exists = |pattern: &&Value| before.iter().any(|old| matches(pattern, old));
    let taken = Vec::from_iter(change.add.iter().filter(exists).map(|new| text(new, "key")));
    if !cx.bool("overwrite") && !taken.is_empty() {
        return fail(format!(
            "node {} already has {} taint(s) with same effect(s) and --overwrite is false",
            node.name,
            taken.join(",")
        ));
    }
    let missing = change.remove.iter().filter(|old| !exists(old)).map(|old| {
        let name = format!("{}:{}", text(old, "key"), text(old, "effect"));
        Error::Message(format!("taint {:?} not found", name.trim_end_matches(':')))
    });
    Error::collect(missing.collect())?;
    let is_kept = |old: &&Value| {
        !change
            .add
            .iter()
            .chain(&change.remove)
            .any(|pattern| matches(pattern, old))
    };
    let after = Vec::from_iter(change.add.iter().chain(before.iter().filter(is_kept)));
    let patch = json!({"spec": {"taints": (!after.is_empty()).then_some(after)}});
    let dry_run = dry_run(cx)?;
    if dry_run == DryRun::Client {
        return Ok(kube_api::patch::merge_patch(&node.object, &patch));
    }
    let path = super::create::creation_target(cx, node.path(), dry_run).finish();
    cx.client()?
        .patch(&path, STRATEGIC_PATCH, patch.to_string())
        .await
}
