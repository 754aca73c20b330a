//! `kubectl delete`.
//!
//! Reference: `kubectl/pkg/cmd/delete/delete.go` of Kubernetes 1.37.

use super::until;
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, dry_run, with_dry_run};
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use http::Method;
use kube_api::request::Target;
use serde_json::{Value, json};
use std::time::Duration;

#[rustfmt::skip]
pub(crate) static DELETE: Command = Command {
    path: "delete",
    about: "Delete resources by file names, stdin, resources and names, or by resources and label selector",
    usage: "([-f FILENAME] | [-k DIRECTORY] | TYPE [(NAME | -l label | --all)])",
    flags: &[flags::FILES, &[
        flags::ALL, flags::ALL_NAMESPACES, flags::CASCADE, flags::DRY_RUN, flags::FIELD_SELECTOR,
        flags::FORCE, flags::GRACE_PERIOD, flags::IGNORE_NOT_FOUND, flags::RAW, flags::SELECTOR,
        flags::TIMEOUT, flags::WAIT.default("true"),
        Flag::new("interactive", Kind::Bool, "false", "Ask for confirmation before deleting.").short('i'),
        Flag::new("now", Kind::Bool, "false", "Use a grace period of one second."),
        Flag::new("output", Kind::Text, "", "Use 'name' to print only the type and name.").short('o'),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// How objects are deleted.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    /// The grace period in seconds; the server's default when negative.
    pub grace: i64,
    /// `Background`, `Foreground` or `Orphan`.
    pub cascade: &'static str,
    /// The dry-run mode.
    pub dry_run: DryRun,
}

impl Options {
    /// The body of the request.
    pub(crate) fn body(&self) -> Value {
        let mut body = json!({
            "kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": self.cascade,
        });
        if self.grace >= 0 {
            body["gracePeriodSeconds"] = Value::from(self.grace);
        }
        // Where there is a body, the server does not read the query.
        if self.dry_run == DryRun::Server {
            body["dryRun"] = json!(["All"]);
        }
        body
    }
}

/// The value of `--cascade`.
///
/// # Errors
/// The value is invalid.
pub(crate) fn cascade(cx: &Cx) -> Outcome<&'static str> {
    match cx.text("cascade") {
        "background" => Ok("Background"),
        "foreground" => Ok("Foreground"),
        "orphan" => Ok("Orphan"),
        "true" => {
            eprintln!(
                "warning: --cascade=true is deprecated (boolean value) and can be replaced with --cascade=background."
            );
            Ok("Background")
        }
        "false" => {
            eprintln!(
                "warning: --cascade=false is deprecated (boolean value) and can be replaced with --cascade=orphan."
            );
            Ok("Orphan")
        }
        other => fail(format!(
            "invalid cascade value ({other}). Must be \"background\", \"foreground\", or \"orphan\""
        )),
    }
}

/// Runs `kubectl delete`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    if !cx.text("raw").is_empty() {
        let body = cx
            .client()?
            .bytes(Method::DELETE, cx.flags.raw_path()?, &[], "")
            .await?;
        return crate::cx::write_out_bytes(&body);
    }
    let output = cx.text("output");
    if !matches!(output, "" | "name") {
        return fail(format!(
            "unexpected -o output mode: {output}. We only support '-o name'"
        ));
    }
    let options = options(cx)?;
    let wanted = ResolveOptions {
        by_selector: true,
        fetch: false,
    };
    let (items, mut errors) = source::resolve(cx, cx.args(), wanted).await?;
    if cx.bool("interactive") && !items.is_empty() && !is_confirmed(&items)? {
        return write_line("deletion is cancelled");
    }
    let scoped = cx.bool("all-namespaces") || cx.namespace_enforced();
    if scoped && items.iter().any(|i| !i.res.namespaced) {
        eprintln!(
            "Warning: deleting cluster-scoped resources, not scoped to the provided namespace"
        );
    }
    if options.grace == 0 && cx.bool("force") {
        eprintln!(
            "Warning: Immediate deletion does not wait for confirmation that the running resource has been terminated. The resource may continue to run on the cluster indefinitely."
        );
    }
    let nothing = items.is_empty();
    let tolerant = cx.bool("ignore-not-found") || cx.bool("all") || !cx.text("selector").is_empty();
    let mut deleted: Vec<(Item, String)> = Vec::new();
    for item in items {
        match delete_one(cx, &item, &options).await {
            Ok(uid) => {
                print_deleted(cx, &item, &options)?;
                deleted.push((item, uid));
            }
            Err(e) if e.is_not_found() && tolerant => {}
            Err(e) => errors.push(e.with_source("deleting", &item.source)),
        }
    }
    if nothing && errors.is_empty() {
        write_line("No resources found")?;
    }
    if cx.bool("wait") && options.dry_run == DryRun::None && errors.is_empty() {
        let limit = match cx.flags.duration("timeout") {
            Some(limit) if !limit.is_zero() => limit,
            // Upstream kubectl waits a week.
            _ => Duration::from_secs(7 * 24 * 3600),
        };
        for (item, uid) in &deleted {
            if let Err(e) = until::deleted(cx, item, uid, limit).await {
                // A user who may delete but not read can't wait for the deletion.
                if !matches!(e.reason(), "Forbidden" | "MethodNotAllowed") {
                    errors.push(e);
                }
            }
        }
    }
    Error::collect(errors)
}

fn is_confirmed(items: &[Item]) -> Outcome<bool> {
    write_line(format!(
        "You are about to delete the following {} resource(s):",
        items.len()
    ))?;
    items
        .iter()
        .try_for_each(|item| write_line(item.display()))?;
    crate::cx::confirm("Do you want to continue?")
}

fn options(cx: &Cx) -> Outcome<Options> {
    let mut grace = cx.flags.int("grace-period");
    if cx.bool("now") {
        if grace != -1 {
            return fail("--now and --grace-period cannot be specified together");
        }
        grace = 1;
    }
    if cx.bool("force") {
        if grace > 0 {
            return fail("--force and --grace-period greater than 0 cannot be specified together");
        }
        grace = 0;
    } else if grace == 0 {
        // Without --force, 0 would lose data by accident.
        grace = 1;
    }
    Ok(Options {
        grace,
        cascade: cascade(cx)?,
        dry_run: dry_run(cx)?,
    })
}

/// Deletes an object and returns its UID, if the server reports it.
pub(crate) async fn delete_one(cx: &Cx, item: &Item, options: &Options) -> Outcome<String> {
    if options.dry_run == DryRun::Client {
        return Ok(String::new());
    }
    let path = with_dry_run(Target::new(item.path()), options.dry_run).finish();
    let answer = cx.client()?.delete(&path, &options.body()).await?;
    let uid = if answer["kind"] == "Status" {
        &answer["details"]["uid"]
    } else {
        &answer["metadata"]["uid"]
    };
    Ok(uid.as_str().unwrap_or_default().to_owned())
}

/// Reports that an object was deleted.
pub(crate) fn print_deleted(cx: &Cx, item: &Item, options: &Options) -> Outcome {
    if cx.text("output") == "name" {
        return write_line(item.display());
    }
    let forced = if options.grace == 0 {
        "force deleted"
    } else {
        "deleted"
    };
    let place = match item.namespace.as_str() {
        "" => String::new(),
        namespace => format!(" from {namespace} namespace"),
    };
    let suffix = match options.dry_run {
        DryRun::None => "",
        DryRun::Client => " (dry run)",
        DryRun::Server => " (server dry run)",
    };
    write_line(format!(
        "{} \"{}\" {forced}{place}{suffix}",
        item.res.qualified_singular(),
        item.name
    ))
}
