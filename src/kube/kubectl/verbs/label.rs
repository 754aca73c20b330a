//! `kubectl label`, `kubectl annotate`.
//!
//! Reference: `kubectl/pkg/cmd/label/label.go`,
//! `kubectl/pkg/cmd/annotate/annotate.go` of Kubernetes 1.37.

use crate::client::MERGE_PATCH;
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::record::record;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use kube_api::request::Target;
use serde_json::{Map, Value, json};

#[rustfmt::skip]
pub(crate) static ANNOTATE: Command = Command {
    path: "annotate",
    about: "Update the annotations on a resource",
    usage: "[--overwrite] (-f FILENAME | TYPE NAME) KEY_1=VAL_1 ... KEY_N=VAL_N",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::ALL_NAMESPACES, flags::DRY_RUN,
        flags::FIELD_MANAGER.default("kubectl-annotate"), flags::FIELD_SELECTOR, flags::LOCAL,
        flags::OVERWRITE, flags::RECORD, flags::RESOURCE_VERSION, flags::SELECTOR,
        Flag::new("list", Kind::Bool, "false", "Print the resulting annotations."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static LABEL: Command = Command {
    path: "label",
    about: "Update the labels on a resource",
    usage: "[--overwrite] (-f FILENAME | TYPE NAME) KEY_1=VAL_1 ... KEY_N=VAL_N",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::ALL_NAMESPACES, flags::DRY_RUN,
        flags::FIELD_MANAGER.default("kubectl-label"), flags::FIELD_SELECTOR, flags::LOCAL,
        flags::OVERWRITE, flags::RECORD, flags::RESOURCE_VERSION, flags::SELECTOR,
        Flag::new("list", Kind::Bool, "false", "Print the resulting labels."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// What the arguments ask for.
struct Change {
    set: Vec<(String, String)>,
    remove: Vec<String>,
}

/// Runs `label` or `annotate`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    let labels = cx.command == "label";
    let (noun, field) = if labels {
        ("label", "labels")
    } else {
        ("annotation", "annotations")
    };
    // Pairs come last; whatever is before them names resources.
    let is_pair = |word: &String| {
        word.contains('=') && !word.starts_with('=') || word.ends_with('-') && word.len() > 1
    };
    let from = cx
        .args()
        .iter()
        .position(is_pair)
        .unwrap_or(cx.args().len());
    let (resources, pairs) = cx.args().split_at(from);
    let change = parse(pairs, labels)?;
    let listing = cx.bool("list");
    if listing && !cx.text("output").is_empty() {
        return fail("--list and --output may not be specified together");
    }
    if cx.bool("all") && !cx.text("selector").is_empty() {
        return fail("cannot set --all and --selector at the same time");
    }
    let local = cx.bool("local");
    let dry_run = dry_run(cx)?;
    if local && dry_run == DryRun::Server {
        return fail(
            "cannot specify --local and --dry-run=server - did you mean --dry-run=client?",
        );
    }
    if local && !resources.is_empty() {
        return fail(
            "can only use local files by -f pod.yaml or --filename=pod.json when --local=true is set",
        );
    }
    if local && !cx.flags.has_files() {
        return fail("one or more files must be specified as -f pod.yaml or --filename=pod.json");
    }
    if !local && resources.is_empty() && !cx.flags.has_files() {
        return fail(
            "one or more resources must be specified as <resource> <name> or <resource>/<name>",
        );
    }
    if change.set.is_empty() && change.remove.is_empty() && !listing {
        return fail(format!("at least one {noun} update is required"));
    }
    let results = ResultPrinter::new(cx)?;
    let wanted = ResolveOptions {
        by_selector: true,
        fetch: !local,
    };
    let (items, mut errors) = source::resolve(cx, resources, wanted).await?;
    if !cx.text("resource-version").is_empty() && items.len() > 1 {
        return fail("--resource-version may only be used with a single resource");
    }
    let several = items.len() > 1 || cx.bool("all") || !cx.text("selector").is_empty();
    for item in items {
        if listing && pairs.is_empty() {
            list(&item, &item.object, field, several)?;
            continue;
        }
        match update_one(
            cx,
            &item,
            &change,
            field,
            if local { DryRun::Client } else { dry_run },
        )
        .await
        {
            Ok((object, _)) if listing => list(&item, &object, field, several)?,
            Ok((object, happened)) => results.print(&item.res, &object, happened)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

fn parse(pairs: &[String], labels: bool) -> Outcome<Change> {
    let mut change = Change {
        set: Vec::new(),
        remove: Vec::new(),
    };
    let noun = if labels { "label" } else { "annotation" };
    if let Some(stray) = pairs.iter().find(|p| !p.contains('=') && !p.ends_with('-')) {
        return fail(format!(
            "all resources must be specified before {noun} changes: {stray}"
        ));
    }
    for pair in pairs {
        if let Some((key, value)) = pair.split_once('=') {
            if key.is_empty() || labels && value.contains('=') {
                return fail(if labels {
                    format!("invalid label spec: {pair}")
                } else {
                    format!("invalid annotation format: {pair}")
                });
            }
            let why = kube_api::names::label_value(value).join(";");
            if labels && !why.is_empty() {
                return fail(format!("invalid label value: {}: {why}", go::quote(pair)));
            }
            change.set.push((key.to_owned(), value.to_owned()));
        } else if let Some(key) = pair.strip_suffix('-') {
            change.remove.push(key.to_owned());
        } else {
            return fail(format!(
                "unknown {} spec: {pair}",
                if labels { "label" } else { "annotation" }
            ));
        }
    }
    if change
        .remove
        .iter()
        .any(|key| change.set.iter().any(|(k, _)| k == key))
    {
        return fail(if labels {
            "can not both modify and remove a label in the same command".to_owned()
        } else {
            let both: Vec<&String> = change
                .remove
                .iter()
                .filter(|key| change.set.iter().any(|(k, _)| k == *key))
                .collect();
            let both: Vec<String> = both.into_iter().cloned().collect();
            format!(
                "can not both modify and remove the following annotation(s) in the same command: {}",
                both.join(", ")
            )
        });
    }
    Ok(change)
}

fn list(item: &Item, object: &Value, field: &str, several: bool) -> Outcome {
    if several {
        write_line(format!(
            "Listing {field} for {}.{}/{}:",
            item.res.kind, item.res.group, item.name
        ))?;
    }
    let indent = if several { " " } else { "" };
    for (key, value) in object["metadata"][field].as_object().into_iter().flatten() {
        write_line(format!(
            "{indent}{key}={}",
            value.as_str().unwrap_or_default()
        ))?;
    }
    Ok(())
}

async fn update_one(
    cx: &Cx,
    item: &Item,
    change: &Change,
    field: &str,
    dry_run: DryRun,
) -> Outcome<(Value, &'static str)> {
    let before: Map<String, Value> = item.object["metadata"][field]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let labels = field == "labels";
    if !cx.bool("overwrite") {
        let taken: Vec<(&str, &str)> = change
            .set
            .iter()
            .filter_map(|(key, value)| {
                let now = before.get(key)?.as_str()?;
                (now != value).then_some((key.as_str(), now))
            })
            .collect();
        if !taken.is_empty() {
            if labels {
                let errors: Vec<Error> = taken
                    .iter()
                    .map(|(k, v)| {
                        Error::Message(format!(
                            "'{k}' already has a value ({v}), and --overwrite is false"
                        ))
                    })
                    .collect();
                return Error::collect(errors).map(|()| (Value::Null, ""));
            }
            let shown: Vec<String> = taken
                .iter()
                .map(|(k, v)| format!("'{k}' already has a value ({v})"))
                .collect();
            return fail(format!(
                "--overwrite is false but found the following declared annotation(s): {}",
                shown.join("; ")
            ));
        }
    }
    let mut after = before.clone();
    let mut patch = Map::new();
    for (key, value) in &change.set {
        after.insert(key.clone(), Value::from(value.as_str()));
        patch.insert(key.clone(), Value::from(value.as_str()));
    }
    for key in &change.remove {
        if after.remove(key).is_some() {
            patch.insert(key.clone(), Value::Null);
        } else if labels {
            write_line(format!("label {} not found.", go::quote(key)))?;
        }
    }
    let added = change
        .set
        .iter()
        .any(|(key, _)| before.get(key) != after.get(key));
    let removed = change.remove.iter().any(|key| before.contains_key(key));
    let happened = match labels {
        false => "annotated",
        true if after == before => "not labeled",
        true if added && removed => "modified",
        true if removed => "unlabeled",
        true => "labeled",
    };
    let mut object = item.object.clone();
    if dry_run == DryRun::Client {
        object["metadata"][field] = Value::Object(after);
        return Ok((object, happened));
    }
    let version = cx.text("resource-version");
    let mut body = json!({"metadata": {field: patch}});
    record(cx, &mut body);
    set_nonempty(&mut body, "metadata.resourceVersion", version);
    let path = with_dry_run(Target::new(item.path()), dry_run)
        .with("fieldManager", cx.text("field-manager"))
        .finish();
    let after = cx
        .client()?
        .patch(&path, MERGE_PATCH, body.to_string())
        .await?;
    Ok((after, happened))
}
