//! `kubectl replace`.
//!
//! Reference: `kubectl/pkg/cmd/replace/replace.go` of Kubernetes 1.37.

use super::create::{creation_target, save_config};
use super::delete::{Options, cascade, delete_one};
use super::until;
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::record::record;
use crate::source::Item;
use go::pflag::{Flag, Kind};
use serde_json::Value;
use std::time::Duration;

#[rustfmt::skip]
pub(crate) static REPLACE: Command = Command {
    path: "replace",
    about: "Replace a resource by file name or stdin",
    usage: "-f FILENAME",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::CASCADE, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-replace"),
        flags::GRACE_PERIOD, flags::RAW, flags::RECORD, flags::SAVE_CONFIG, flags::SUBRESOURCE,
        flags::TIMEOUT, flags::VALIDATE, flags::WAIT,
        Flag::new("force", Kind::Bool, "false", "Delete and recreate the object instead of updating it."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl replace`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    if !cx.flags.has_files() {
        return fail("must specify one of -f and -k");
    }
    if !cx.text("raw").is_empty() {
        return super::create::raw(cx, http::Method::PUT).await;
    }
    let force = cx.bool("force");
    let grace = cx.flags.int("grace-period");
    if grace >= 0 && !force {
        return fail("--grace-period must have --force specified");
    }
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    if force && dry_run != DryRun::None {
        return fail("--dry-run can not be used when --force is set");
    }
    if !force && cx.flags.duration("timeout") != Some(Duration::ZERO) {
        return fail("--timeout must have --force specified");
    }
    let (items, mut errors) = crate::source::manifest::read(cx).await?;
    if force {
        Error::collect(errors)?;
        if items.is_empty() {
            return fail("no objects passed to replace");
        }
        return force_replace(cx, &items, &results, grace).await;
    }
    for item in &items {
        match replace_one(cx, item, dry_run).await {
            Ok(object) => results.print(&item.res, &object, "replaced")?,
            Err(e) => errors.push(e.with_source("replacing", &item.source)),
        }
    }
    Error::collect(errors)
}

async fn replace_one(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<Value> {
    let mut object = item.object.clone();
    if cx.bool("save-config")
        || !kube_api::object::annotation(&object, super::LAST_APPLIED).is_empty()
    {
        save_config(&mut object);
    }
    record(cx, &mut object);
    if dry_run == DryRun::Client {
        return Ok(object);
    }
    let mut path = item.path();
    if !cx.text("subresource").is_empty() {
        path = format!("{path}/{}", cx.text("subresource"));
    }
    // Some kinds refuse an unconditional update.
    if kube_api::object::resource_version(&object).is_empty()
        && let Ok(live) = cx.client()?.get(&path).await
    {
        kube_api::object::copy(&live, &mut object, "metadata.resourceVersion");
    }
    let path = creation_target(cx, path, dry_run).finish();
    cx.client()?.put(&path, &object).await
}

async fn force_replace(
    cx: &Cx,
    items: &[Item],
    results: &ResultPrinter<'_>,
    grace: i64,
) -> Outcome {
    let options = Options {
        // Here, --force doesn't mean immediate deletion.
        grace: if grace == 0 { 1 } else { grace },
        cascade: cascade(cx)?,
        dry_run: DryRun::None,
    };
    for item in items {
        match delete_one(cx, item, &options).await {
            Ok(uid) => {
                super::delete::print_deleted(cx, item, &options)?;
                let limit = cx.flags.duration("timeout").filter(|l| !l.is_zero());
                until::deleted(cx, item, &uid, limit.unwrap_or(Duration::from_secs(300))).await?;
            }
            Err(e) if e.is_not_found() => {}
            Err(e) => return Err(e),
        }
    }
    for item in items {
        let mut object = item.object.clone();
        if cx.bool("save-config") {
            save_config(&mut object);
        }
        record(cx, &mut object);
        let path = creation_target(cx, item.collection(), DryRun::None).finish();
        let created = cx.client()?.create(&path, object).await?;
        results.print(&item.res, &created, "replaced")?;
    }
    Ok(())
}
