//! `kubectl scale`.
//!
//! Reference: `kubectl/pkg/cmd/scale/scale.go` of Kubernetes 1.37.

use super::until::{self, Verdict};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::record::record_on_server;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::text;
use kube_api::request::Target;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static SCALE: Command = Command {
    path: "scale",
    about: "Set a new size for a deployment, replica set, or replication controller",
    usage: "[--resource-version=version] [--current-replicas=count] --replicas=COUNT (-f FILENAME | TYPE NAME)",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::DRY_RUN, flags::RECORD, flags::RESOURCE_VERSION, flags::SELECTOR,
        flags::TIMEOUT,
        Flag::new("current-replicas", Kind::Int, "-1", "Only scale if this is the current number of replicas. -1 skips the check."),
        Flag::new("replicas", Kind::Int, "0", "The desired number of replicas.").required(),
    ]],
    arguments: Arguments::Objects(&["deployment", "replicaset", "replicationcontroller", "statefulset"]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl scale`.
///
/// # Errors
/// The arguments are invalid, a request fails, or a precondition isn't met.
async fn run(cx: &Cx) -> Outcome {
    let replicas = cx.flags.int("replicas");
    if replicas < 0 {
        return fail(
            "The --replicas=COUNT flag is required, and COUNT must be greater than or equal to 0",
        );
    }
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    let (items, mut errors) = source::resolve(cx, cx.args(), ResolveOptions::SELECTED).await?;
    if items.is_empty() {
        Error::collect(errors)?;
        return fail("no objects passed to scale");
    }
    let version = cx.text("resource-version");
    if items.len() > 1 && !version.is_empty() {
        return fail("cannot use --resource-version with multiple resources");
    }
    for item in items {
        match scale_one(cx, &item, replicas, dry_run).await {
            Ok(object) => results.print(&item.res, &object, "scaled")?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

async fn scale_one(cx: &Cx, item: &Item, replicas: i64, dry_run: DryRun) -> Outcome<Value> {
    if !item.res.has_subresource("scale") {
        return Err(Error::Status(json!({
            "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404,
            "message": "the server could not find the requested resource",
        })));
    }
    let current = cx.flags.int("current-replicas");
    let version = cx.text("resource-version");
    if dry_run != DryRun::Client {
        let live = item.object["spec"]["replicas"].as_i64().unwrap_or(1);
        if current >= 0 && current != live {
            return fail(format!("Expected replicas to be {current}, was {live}"));
        }
        let now = text(&item.object, "metadata.resourceVersion");
        if !version.is_empty() && version != now {
            return fail(format!(
                "Expected resource version to be {version}, was {now}"
            ));
        }
    }
    let mut scaled = item.object.clone();
    scaled["spec"]["replicas"] = json!(replicas);
    if dry_run == DryRun::Client {
        return Ok(scaled);
    }
    let path = with_dry_run(Target::new(format!("{}/scale", item.path())), dry_run).finish();
    let mut patch = json!({"spec": {"replicas": replicas}});
    if !version.is_empty() {
        patch["metadata"] = json!({"resourceVersion": version});
    }
    cx.client()?
        .patch(&path, crate::client::MERGE_PATCH, patch.to_string())
        .await?;
    if dry_run == DryRun::None {
        record_on_server(cx, item).await?;
        wait_for_replicas(cx, item, replicas).await?;
    }
    Ok(scaled)
}

/// With `--timeout`, waits until the replica count is reached or the desired count changes.
async fn wait_for_replicas(cx: &Cx, item: &Item, replicas: i64) -> Outcome {
    let limit = cx.flags.duration("timeout").unwrap_or_default();
    if limit.is_zero() {
        return Ok(());
    }
    let waiting = until::object(cx, item, limit, |state| {
        let count = |path: &str| state.and_then(|object| kube_api::object::int(object, path));
        let wanted = count("spec.replicas").unwrap_or(1);
        let there = count("status.replicas").unwrap_or(0);
        Ok(match state {
            Some(_) if wanted == replicas && there != replicas => Verdict::NotYet,
            _ => Verdict::Done,
        })
    });
    match waiting.await {
        Err(Error::TimedOut) => fail(format!(
            "timed out waiting for {} to be synced",
            go::quote(&item.name)
        )),
        done => done,
    }
}
