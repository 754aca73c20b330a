//! `kubectl diff`.
//!
//! Reference: `kubectl/pkg/cmd/diff/diff.go` of Kubernetes 1.37.

use super::apply::{self, prune};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::source::{self, Item};
use go::pflag::{Flag, Kind};
use kube_api::object;
use serde_json::Value;
use std::path::Path;

#[rustfmt::skip]
pub(crate) static DIFF: Command = Command {
    path: "diff",
    about: "Diff the live version against a would-be applied version",
    usage: "-f FILENAME",
    flags: &[flags::FILES, &[
        flags::FIELD_MANAGER, flags::FORCE_CONFLICTS, flags::SELECTOR, flags::SERVER_SIDE,
        flags::SHOW_MANAGED_FIELDS,
        Flag::new("concurrency", Kind::Int, "1", flags::NO_EFFECT),
        Flag::new("prune", Kind::Bool, "false", "Also show what 'apply --prune' would delete."),
        Flag::new("show-secrets", Kind::Bool, "false", "Don't mask the values of Secrets."),
        Flag::new("prune-allowlist", Kind::Array, "", "A type to prune instead of the default ones, as GROUP/VERSION/KIND. Can be repeated."),
    ]],
    action: Action::Run(|cx| Box::pin(async { run(cx).await.map_err(as_diff_failure) })),
    ..Command::EMPTY
};

/// Runs `kubectl diff`: exit status 0 without differences, 1 with, more for
/// failures.
///
/// # Errors
/// The arguments are invalid, a request fails, or the diff program exits non-zero.
pub(crate) async fn run(cx: &Cx) -> Outcome {
    if !cx.flags.has_files() {
        return fail("must specify one of -f and -k");
    }
    if !cx.args().is_empty() {
        return flags::usage_error(
            "diff",
            format!("Unexpected args: [{}]", cx.args().join(" ")),
        );
    }
    if cx.bool("force-conflicts") && !cx.bool("server-side") {
        return fail("--force-conflicts only works with --server-side");
    }
    let live = tempfile::Builder::new().prefix("LIVE-").tempdir()?;
    let merged = tempfile::Builder::new().prefix("MERGED-").tempdir()?;
    write_versions(cx, live.path(), merged.path()).await?;
    let external = std::env::var("KUBECTL_EXTERNAL_DIFF").unwrap_or_default();
    let mut words = external.split_whitespace();
    let program = words.next().unwrap_or("diff");
    let flags: Vec<&str> = if external.is_empty() {
        vec!["-u", "-N"]
    } else {
        words.collect()
    };
    let status = std::process::Command::new(program)
        .args(flags)
        .arg(live.path())
        .arg(merged.path())
        .status();
    match status.map(|s| s.code()) {
        Ok(Some(0)) => Ok(()),
        Ok(Some(1)) => Err(Error::Exit(1)),
        Ok(code) => fail(format!(
            "failed to run \"{program}\": exit status {}",
            code.unwrap_or(-1)
        )),
        Err(e) => fail(format!("failed to run \"{program}\": {}", go::errno(&e))),
    }
}

/// Failures must not look like differences: their exit status is 2.
pub(crate) fn as_diff_failure(e: Error) -> Error {
    if let Error::Exit(_) = e {
        return e;
    }
    let (message, _) = e.report();
    eprintln!("{}", message.strip_suffix('\n').unwrap_or(&message));
    Error::Exit(2)
}

/// Writes each object as it is to `live`, and as it would be to `merged`.
async fn write_versions(cx: &Cx, live: &Path, merged: &Path) -> Outcome {
    let items = source::from_files(cx).await?;
    let mut applied = Vec::new();
    for item in &items {
        let mut before = match cx.client()?.get(&item.path()).await {
            Err(e) if e.is_not_found() => Value::Null,
            other => other?,
        };
        let mut after = apply::preview(cx, item, &before)
            .await
            .inspect_err(|error| {
                // Upstream kubectl takes a conflict between managers for a concurrent change.
                if error.is_conflict() {
                    let (res, header) = (&item.res, go::klog::header('W', "diff.go:723"));
                    eprintln!(
                        "{header} Object ({}/{}, Kind={}: {}) keeps changing, diffing without lock",
                        res.group, res.version, res.kind, item.name
                    );
                }
            })?;
        if item.res.kind == "Secret" && !cx.bool("show-secrets") {
            (before, after) = (
                masked(&before, &after, "before"),
                masked(&after, &before, "after"),
            );
        }
        if !cx.bool("show-managed-fields") {
            object::remove(&mut before, "metadata.managedFields");
            object::remove(&mut after, "metadata.managedFields");
        }
        write(live, item, &before)?;
        write(merged, item, &after)?;
        applied.push((item, before));
    }
    if cx.bool("prune") {
        for item in prune::obsolete(cx, prune::allowlist(cx).await?, &applied).await? {
            write(live, &item, &item.object)?;
        }
    }
    Ok(())
}

/// A Secret without its values. Those that differ in `other` are marked with `side`.
fn masked(secret: &Value, other: &Value, side: &str) -> Value {
    let mut secret = secret.clone();
    for (key, value) in secret
        .get_mut("data")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flatten()
    {
        *value = match other["data"].get(key) {
            Some(theirs) if theirs != value => format!("*** ({side})").into(),
            _ => "***".into(),
        };
    }
    secret
}

fn write(directory: &Path, item: &Item, object: &Value) -> Outcome {
    let name = [
        &item.res.api_version(),
        &item.res.kind,
        &item.namespace,
        &item.name,
    ]
    .map(|part| part.replace('/', "."))
    .join(".");
    let text = if object.is_null() {
        String::new()
    } else {
        go::yaml::to_string(object)
    };
    Ok(std::fs::write(directory.join(name), text)?)
}
