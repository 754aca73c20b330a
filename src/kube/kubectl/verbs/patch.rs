//! `kubectl patch`.
//!
//! Reference: `kubectl/pkg/cmd/patch/patch.go` of Kubernetes 1.37.

use crate::client::{JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::record::record_on_server;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::request::Target;
use serde_json::Value;

#[rustfmt::skip]
pub(crate) static PATCH: Command = Command {
    path: "patch",
    about: "Update fields of a resource",
    usage: "(-f FILENAME | TYPE NAME) [-p PATCH|--patch-file FILE]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-patch"), flags::LOCAL, flags::RECORD,
        flags::SUBRESOURCE,
        Flag::new("patch", Kind::Text, "", "The patch, as JSON or YAML.").short('p'),
        Flag::new("patch-file", Kind::Text, "", "A file that contains the patch."),
        Flag::new("type", Kind::Text, "strategic", "The patch type: strategic, merge or json."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl patch`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    let (inline, file) = (cx.text("patch"), cx.text("patch-file"));
    if inline.is_empty() == file.is_empty() {
        return fail(if inline.is_empty() {
            "must specify --patch or --patch-file containing the contents of the patch"
        } else {
            "cannot specify --patch and --patch-file together"
        });
    }
    let media_type = match cx.text("type").to_lowercase().as_str() {
        "json" => JSON_PATCH,
        "merge" => MERGE_PATCH,
        "strategic" => STRATEGIC_PATCH,
        _ => {
            return fail(format!(
                "--type must be one of [json merge strategic], not {}",
                go::quote(cx.text("type"))
            ));
        }
    };
    let text = if file.is_empty() {
        inline.to_owned()
    } else {
        std::fs::read_to_string(file).map_err(|e| {
            Error::Message(format!(
                "unable to read patch file: open {file}: {}",
                go::errno(&e)
            ))
        })?
    };
    // What looks like JSON goes to the server as it is.
    let as_json = text.trim_start().starts_with('{');
    let patch = match go::yaml::parse_one(&text) {
        Ok(patch) => patch,
        Err(_) if as_json => Value::Null,
        Err(e) => {
            return fail(format!("unable to parse {}: {e}", go::quote(&text)));
        }
    };
    let body = match as_json {
        true => text,
        false => go::json::compact(&patch),
    };
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    let local = cx.bool("local");
    if local && !cx.args().is_empty() {
        return fail("cannot specify --local and server resources");
    }
    let (items, mut errors) = source::resolve(
        cx,
        cx.args(),
        ResolveOptions {
            by_selector: false,
            fetch: !local,
        },
    )
    .await?;
    if items.is_empty() && errors.is_empty() {
        return fail("no objects passed to patch");
    }
    for item in items {
        match patch_one(
            cx,
            &item,
            media_type,
            (&patch, &body),
            if local { DryRun::Client } else { dry_run },
        )
        .await
        {
            Ok(after) => {
                let happened = match after == item.object {
                    true => "patched (no change)",
                    false => "patched",
                };
                results.print(&item.res, &after, happened)?;
            }
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

async fn patch_one(
    cx: &Cx,
    item: &Item,
    media_type: &str,
    (patch, body): (&Value, &str),
    dry_run: DryRun,
) -> Outcome<Value> {
    if dry_run == DryRun::Client {
        return apply_locally(item, media_type, patch);
    }
    let mut path = item.path();
    if !cx.text("subresource").is_empty() {
        path = format!("{path}/{}", cx.text("subresource"));
    }
    let path = with_dry_run(Target::new(path), dry_run)
        .with("fieldManager", cx.text("field-manager"))
        .finish();
    let client = cx.client()?;
    let after = client.patch(&path, media_type, body.to_owned());
    let after = after.await.map_err(|error| match error.reason() {
        "UnsupportedMediaType" => {
            let (version, kind) = (item.res.api_version(), &item.res.kind);
            Error::Message(format!(
                "{media_type} is not supported by {version}, Kind={kind}: {error}"
            ))
        }
        _ => error,
    })?;
    if dry_run == DryRun::None {
        record_on_server(cx, item).await?;
    }
    Ok(after)
}

fn apply_locally(item: &Item, media_type: &str, patch: &Value) -> Outcome<Value> {
    let failed = |e: kube_api::patch::PatchError| Error::Message(e.to_string());
    match media_type {
        JSON_PATCH => kube_api::patch::json_patch(&item.object, patch).map_err(failed),
        MERGE_PATCH => Ok(kube_api::patch::merge_patch(&item.object, patch)),
        _ => match item.res.shape() {
            Some(shape) => {
                kube_api::patch::strategic_merge(&item.object, patch, &shape).map_err(failed)
            }
            None => fail(format!(
                "strategic merge patch is not supported for {} locally, try --type merge",
                item.res.kind
            )),
        },
    }
}
