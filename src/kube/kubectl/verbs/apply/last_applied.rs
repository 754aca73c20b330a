//! `kubectl apply view-last-applied`, `set-last-applied`, `edit-last-applied`: the
//! annotation by which `apply` knows what it sent the last time.

use crate::client::MERGE_PATCH;
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line, write_out};
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};

use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::source::{self, Item, ResolveOptions};
use crate::verbs::LAST_APPLIED;
use crate::verbs::edit::{edit_until_saved, selected_objects};
use go::pflag::{Flag, Kind};
use kube_api::object::annotation;
use kube_api::request::Target;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static EDIT_LAST_APPLIED: Command = Command {
    path: "apply edit-last-applied",
    about: "Edit latest last-applied-configuration annotations of a resource/object",
    usage: "(RESOURCE/NAME | -f FILENAME)",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::FIELD_MANAGER.default("kubectl-client-side-apply"), flags::RECORD, flags::VALIDATE,
        flags::WINDOWS_LINE_ENDINGS,
    ]],
    action: Action::Run(|cx| Box::pin(edit(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SET_LAST_APPLIED: Command = Command {
    path: "apply set-last-applied",
    about: "Set the last-applied-configuration annotation on a live object to match the contents of a file",
    usage: "-f FILENAME",
    flags: &[flags::PRINTING, &[
        flags::DRY_RUN, flags::FILENAME,
        Flag::new("create-annotation", Kind::Bool, "false", "Create the annotation if the object doesn't have it."),
    ]],
    action: Action::Run(|cx| Box::pin(set(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static VIEW_LAST_APPLIED: Command = Command {
    path: "apply view-last-applied",
    about: "View the latest last-applied-configuration annotations of a resource/object",
    usage: "(TYPE [NAME | -l label] | TYPE/NAME | -f FILENAME)",
    flags: &[flags::FILES, &[
        flags::ALL, flags::OUTPUT.default("yaml"), flags::SELECTOR,
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(view(cx))),
    ..Command::EMPTY
};

const EDIT_HEADER: &str = "# Please edit the 'last-applied-configuration' annotations below.\n# Lines beginning with a '#' will be ignored, and an empty file will abort the edit.\n#\n";

/// What was applied last, if anything was.
fn applied(object: &Value) -> Option<Value> {
    serde_json::from_str(annotation(object, LAST_APPLIED)).ok()
}

/// Runs `kubectl apply view-last-applied`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn view(cx: &Cx) -> Outcome {
    if cx.bool("all") {
        // Upstream kubectl has this flag but always rejects it.
        return fail("setting 'all' parameter but found a non empty selector. ");
    }
    let mut found = Vec::new();
    let (items, errors) = source::resolve(cx, cx.args(), ResolveOptions::SELECTED).await?;
    Error::collect(errors)?;
    for item in items {
        match applied(&item.object) {
            Some(value) => found.push(value),
            None if item.source.is_empty() => {}
            None => {
                return fail(format!(
                    "error when no last-applied-configuration annotation found on resource: {}\n {}: <nil>",
                    item.name,
                    go::quote(&item.source)
                ));
            }
        }
    }
    for value in found {
        match cx.text("output") {
            "json" => write_out(&go::json::indented(&value, "  "))?,
            "yaml" => write_out(&go::yaml::to_string(&value))?,
            other => {
                return usage_error(
                    "apply view-last-applied",
                    format!(
                        "Unexpected -o output mode: {other}, the flag 'output' must be one of yaml|json"
                    ),
                );
            }
        }
    }
    Ok(())
}

/// Patches only the annotation and returns the updated object.
async fn annotate(cx: &Cx, item: &Item, value: &Value, dry_run: DryRun) -> Outcome<Value> {
    let patch = annotation_patch(value);
    let manager = if cx.flags.has("field-manager") {
        cx.text("field-manager")
    } else {
        ""
    };
    let path = with_dry_run(Target::new(item.path()), dry_run)
        .with_non_empty("fieldManager", manager)
        .finish();
    let client = cx.client()?;
    client
        .patch(&path, MERGE_PATCH, go::json::compact(&patch))
        .await
}

/// Runs `kubectl apply set-last-applied`.
///
/// # Errors
/// The arguments are invalid, a request fails, or an object lacks the annotation.
async fn set(cx: &Cx) -> Outcome {
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    if !cx.flags.has_files() {
        return fail(source::NO_OBJECTS_MESSAGE);
    }
    let mut changes = Vec::new();
    for item in source::from_files(cx).await? {
        let object = cx.client()?.get(&item.path()).await?;
        let last = applied(&object);
        if last.is_none() && !cx.bool("create-annotation") {
            return fail(format!(
                "no last-applied-configuration annotation found on resource: {}, to create the annotation, run the command with --create-annotation",
                item.name
            ));
        }
        if last.as_ref() == Some(&item.object) {
            write_line(format!(
                "set-last-applied {}: no changes required.",
                item.name
            ))?;
        } else {
            changes.push((item, object));
        }
    }
    for (item, object) in changes {
        let after = match dry_run {
            DryRun::Client => object,
            _ => annotate(cx, &item, &item.object, dry_run).await?,
        };
        results.print(&item.res, &after, "configured")?;
    }
    Ok(())
}

/// Runs `kubectl apply edit-last-applied`.
///
/// # Errors
/// The arguments are invalid, a request fails, or the editor fails.
async fn edit(cx: &Cx) -> Outcome {
    let mut items = selected_objects(cx).await?;
    for item in &mut items {
        item.object = applied(&item.object).unwrap_or_default();
    }
    items.retain(|item| item.object.is_object());
    if items.is_empty() {
        return fail(
            "no last-applied-configuration annotation found on resources, to create the annotation, use command `kubectl apply set-last-applied --create-annotation`",
        );
    }
    edit_until_saved(cx, &items, EDIT_HEADER, |_, edited| {
        (annotation_patch(edited), MERGE_PATCH)
    })
    .await
}

fn annotation_patch(value: &Value) -> Value {
    json!({"metadata": {"annotations": {LAST_APPLIED: go::json::compact(value)}}})
}
