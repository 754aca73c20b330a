//! `kubectl set`: selects the objects and sends the patches. The submodules make the changes.
//!
//! Reference: `kubectl/pkg/cmd/set` of Kubernetes 1.37.

mod env;
mod selector;
mod subject;
mod template;

use crate::client::STRATEGIC_PATCH;
use crate::command::Command;
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::record::record;
use crate::source::{self, Item, ResolveOptions};
use kube_api::request::Target;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static SET: Command = Command {
    path: "set",
    about: "Set specific features on objects",
    children: &[
        &env::ENV,
        &template::IMAGE,
        &template::RESOURCES,
        &selector::SELECTOR,
        &template::SERVICEACCOUNT,
        &subject::SUBJECT,
    ],
    ..Command::EMPTY
};

const NO_RESOURCES: &str =
    "one or more resources must be specified as <resource> <name> or <resource>/<name>";

/// The checks of the command line that all subcommands share.
fn check_usage(cx: &Cx) -> Outcome {
    if cx.bool("local") && cx.text("dry-run") == "server" {
        return fail(
            "cannot specify --local and --dry-run=server - did you mean --dry-run=client?",
        );
    }
    if cx.bool("all") && cx.flags.has("selector") && !cx.text("selector").is_empty() {
        return fail("cannot set --all and --selector at the same time");
    }
    Ok(())
}

/// Whether files name the objects.
fn from_files(cx: &Cx) -> bool {
    cx.flags.has_files()
}

/// The objects that the words or the files name.
async fn items(cx: &Cx, resources: &[String]) -> Outcome<(Vec<Item>, Vec<Error>)> {
    let local = cx.bool("local");
    if local && !resources.is_empty() {
        return fail(
            "you must specify resources by --filename when --local is set.\nExample resource specifications include:\n   '-f rsrc.yaml'\n   '--filename=rsrc.json'",
        );
    }
    let wanted = ResolveOptions {
        by_selector: true,
        fetch: !local,
    };
    source::resolve(cx, resources, wanted).await
}

/// The success message, and the prefix for server errors.
struct Messages {
    done: &'static str,
    failure: &'static str,
}

/// Changes each object and sends the differences.
async fn update_each(
    cx: &Cx,
    resources: &[String],
    messages: Messages,
    change: impl Fn(&Item, &mut Value) -> Outcome,
) -> Outcome {
    let results = ResultPrinter::new(cx)?;
    let dry_run = match dry_run(cx)? {
        _ if cx.bool("local") => DryRun::Client,
        other => other,
    };
    let (items, mut errors) = items(cx, resources).await?;
    for item in items {
        let mut object = item.object.clone();
        let sent = match change(&item, &mut object) {
            Ok(()) => {
                record(cx, &mut object);
                send(cx, &item, object, dry_run).await
            }
            Err(e) => Err(e),
        };
        match sent {
            Ok(Some(after)) => results.print(&item.res, &after, messages.done)?,
            Ok(None) => {}
            Err(e @ (Error::Status(_) | Error::Unreached(..))) if !messages.failure.is_empty() => {
                errors.push(e.context(messages.failure));
            }
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

/// Returns the updated object, or `None` if nothing changed, in which case nothing is printed.
async fn send(cx: &Cx, item: &Item, object: Value, dry_run: DryRun) -> Outcome<Option<Value>> {
    let says_always = matches!(cx.command, "set selector" | "set serviceaccount");
    if object == item.object && !says_always {
        return Ok(None);
    }
    if dry_run == DryRun::Client {
        return Ok(Some(object));
    }
    let shape = item.res.shape();
    let mut patch = crate::threeway::patch(&item.object, &object, &item.object, shape.as_deref());
    if cx.flags.has("resource-version") && !cx.text("resource-version").is_empty() {
        patch["metadata"]["resourceVersion"] = json!(cx.text("resource-version"));
    }
    let path = with_dry_run(Target::new(item.path()), dry_run)
        .with("fieldManager", cx.text("field-manager"))
        .finish();
    let client = cx.client()?;
    let after = client.patch(&path, STRATEGIC_PATCH, patch.to_string());
    after.await.map(Some)
}
