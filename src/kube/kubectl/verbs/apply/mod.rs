//! `kubectl apply`.
//!
//! Reference: `kubectl/pkg/cmd/apply` of Kubernetes 1.37.

mod last_applied;
pub(crate) mod prune;

use super::create::{creation_target, save_config};
use super::{LAST_APPLIED, delete};
use crate::client::{APPLY_PATCH, MERGE_PATCH, STRATEGIC_PATCH};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::record::record;
use crate::source::{self, Item};
use go::pflag::{Flag, Kind};
use kube_api::object::{annotation, text};
use kube_api::request::Target;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static APPLY: Command = Command {
    path: "apply",
    about: "Apply a configuration to a resource by file name or stdin",
    usage: "(-f FILENAME | -k DIRECTORY)",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::CASCADE, flags::DRY_RUN, flags::FIELD_MANAGER, flags::FORCE_CONFLICTS,
        flags::GRACE_PERIOD, flags::RECORD, flags::SELECTOR, flags::SERVER_SIDE,
        flags::SUBRESOURCE, flags::TIMEOUT, flags::VALIDATE, flags::WAIT,
        Flag::new("all", Kind::Bool, "false", "With --prune, consider all objects regardless of their labels."),
        Flag::new("force", Kind::Bool, "false", "Delete and recreate an object if it can't be patched."),
        Flag::new("openapi-patch", Kind::Bool, "true", flags::NO_EFFECT),
        Flag::new("overwrite", Kind::Bool, "true", "Use the file's value if it conflicts with the live object."),
        Flag::new("prune", Kind::Bool, "false", "Delete previously applied objects that are no longer in the files. Requires --selector or --all."),
        Flag::new("prune-allowlist", Kind::Array, "", "A type to prune instead of the default ones, as GROUP/VERSION/KIND, e.g. core/v1/Pod. Can be repeated."),
    ]],
    children: &[
        &last_applied::EDIT_LAST_APPLIED,
        &last_applied::SET_LAST_APPLIED,
        &last_applied::VIEW_LAST_APPLIED,
    ],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Maximum number of attempts when a patch hits a conflict.
const MAX_ATTEMPTS: usize = 5;

/// Runs `kubectl apply`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    if !cx.args().is_empty() {
        return usage_error(
            "apply",
            format!("Unexpected args: [{}]", cx.args().join(" ")),
        );
    }
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    if !cx.flags.has_files() {
        return fail("must specify one of -f and -k");
    }
    let allowed = match cx.bool("prune") {
        true => prune::allowlist(cx).await?,
        false => Vec::new(),
    };
    check(cx, dry_run)?;
    let (mut items, mut errors) = source::manifest::read(cx).await?;
    if items.is_empty() && errors.is_empty() {
        return fail("no objects passed to apply");
    }
    let mut applied = Vec::new();
    for item in &mut items {
        record(cx, &mut item.object);
    }
    for item in &items {
        let done = if cx.bool("server-side") {
            server_side(cx, item, dry_run).await
        } else {
            client_side(cx, item, dry_run).await
        };
        match done {
            Ok((object, happened)) => {
                if !results.prints_objects() {
                    results.print(&item.res, &object, happened)?;
                }
                applied.push((item, object));
            }
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)?;
    if results.prints_objects() {
        let objects = applied.iter().map(|(_, object)| object.clone());
        results.print_list(objects.collect())?;
    }
    if cx.bool("prune") {
        prune::prune(cx, allowed, &applied, dry_run, &results).await?;
    }
    Ok(())
}

/// Rejects incompatible flags.
fn check(cx: &Cx, dry_run: DryRun) -> Outcome {
    let (server_side, force) = (cx.bool("server-side"), cx.bool("force"));
    if cx.bool("force-conflicts") && !server_side {
        return fail("--force-conflicts only works with --server-side");
    }
    if server_side && dry_run == DryRun::Client {
        return fail(
            "--dry-run=client doesn't work with --server-side (did you mean --dry-run=server instead?)",
        );
    }
    if server_side && force {
        return fail("--force cannot be used with --server-side");
    }
    if force && dry_run == DryRun::Server {
        return fail("--dry-run=server cannot be used with --force");
    }
    if cx.bool("all") && !cx.text("selector").is_empty() {
        return fail("cannot set --all and --selector at the same time");
    }
    if cx.bool("prune") {
        prune::check(cx)?;
    }
    if !cx.text("subresource").is_empty() && !server_side {
        return fail("--subresource can only be specified for --server-side");
    }
    Ok(())
}

async fn server_side(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<(Value, &'static str)> {
    source::check_name(&item.name)?;
    let path = match cx.text("subresource") {
        "" => item.path(),
        subresource => format!("{}/{subresource}", item.path()),
    };
    let path = target(cx, path, dry_run)
        .with(
            "force",
            if cx.bool("force-conflicts") {
                "true"
            } else {
                "false"
            },
        )
        .finish();
    let body = go::json::compact(&item.object);
    match cx.client()?.patch(&path, APPLY_PATCH, body).await {
        Ok(object) => Ok((object, "serverside-applied")),
        Err(e) if e.is_conflict() => fail(format!(
            "{e}\nPlease review the fields above--they currently have other managers. Here\nare the ways you can resolve this warning:\n* If you intend to manage all of these fields, please re-run the apply\n  command with the `--force-conflicts` flag.\n* If you do not intend to manage all of the fields, please edit your\n  manifest to remove references to the fields that should keep their\n  current managers.\n* You may co-own fields by updating your manifest to match the existing\n  value; in this case, you'll become the manager if the other manager(s)\n  stop managing the field (remove it from their configuration).\nSee https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts"
        )),
        Err(e) => Err(e),
    }
}

/// A write's path and query. The default field manager depends on the kind of apply.
fn target(cx: &Cx, path: String, dry_run: DryRun) -> Target {
    let target = creation_target(cx, path, dry_run);
    match (cx.text("field-manager"), cx.bool("server-side")) {
        ("", true) => target.with("fieldManager", "kubectl"),
        ("", false) => target.with("fieldManager", "kubectl-client-side-apply"),
        _ => target,
    }
}

/// The object as it would be after `apply`, according to a dry run, but with its last applied
/// configuration unchanged. `live` is null if the object doesn't exist.
///
/// # Errors
/// A request fails.
pub(crate) async fn preview(cx: &Cx, item: &Item, live: &Value) -> Outcome<Value> {
    let (client, target) = (cx.client()?, |path| target(cx, path, DryRun::Server));
    if cx.bool("server-side") {
        let path = target(item.path())
            .with("force", cx.text("force-conflicts"))
            .finish();
        return client
            .patch(&path, APPLY_PATCH, item.object.to_string())
            .await;
    }
    if live.is_null() {
        return client
            .create(&target(item.collection()).finish(), item.object.clone())
            .await;
    }
    let mut modified = item.object.clone();
    kube_api::object::set_default(&mut modified, "metadata.annotations", json!({}));
    let (patch, media_type) = three_way(item, &modified, live);
    client
        .patch(&target(item.path()).finish(), media_type, patch.to_string())
        .await
}

/// The patch of a client-side apply, and its media type.
fn three_way(item: &Item, modified: &Value, current: &Value) -> (Value, &'static str) {
    let original = serde_json::from_str(annotation(current, LAST_APPLIED)).unwrap_or_default();
    let shape = item.res.shape();
    let patch = crate::threeway::patch(&original, modified, current, shape.as_deref());
    (
        patch,
        if shape.is_some() {
            STRATEGIC_PATCH
        } else {
            MERGE_PATCH
        },
    )
}

async fn client_side(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<(Value, &'static str)> {
    let mut modified = item.object.clone();
    save_config(&mut modified);
    let prefix = text(&item.object, "metadata.generateName");
    if item.name.is_empty() && !prefix.is_empty() {
        return fail(format!(
            "from {prefix}: cannot use generate name with apply"
        ));
    }
    source::check_name(&item.name).map_err(|e| explain_get(item, e))?;
    let mut current = match cx.client()?.get(&item.path()).await {
        Ok(current) => current,
        Err(e) if e.is_not_found() => return create(cx, item, modified, dry_run).await,
        Err(e) => return Err(explain_get(item, e)),
    };
    if annotation(&current, LAST_APPLIED).is_empty() {
        eprintln!(
            "Warning: resource {}/{} is missing the {LAST_APPLIED} annotation which is required by kubectl apply. kubectl apply should only be used on resources created declaratively by either kubectl create --save-config or kubectl apply. The missing annotation will be patched automatically.",
            item.res.plural, item.name
        );
    }
    let mut tries = 0;
    loop {
        tries += 1;
        match patch_existing(cx, item, &modified, &current, dry_run).await {
            Err(e) if e.is_conflict() && tries < MAX_ATTEMPTS => {
                current = cx.client()?.get(&item.path()).await?
            }
            Err(e) if (e.is_conflict() || e.reason() == "Invalid") && cx.bool("force") => {
                return replace_by_force(cx, item, modified, current).await;
            }
            done => return done,
        }
    }
}

fn explain_get(item: &Item, e: Error) -> Error {
    let prefix = format!(
        "error when retrieving current configuration of:\n{}\nfrom server for: {}:",
        describe(item),
        go::quote(&item.source)
    );
    match e {
        Error::Status(mut status) => {
            let message = format!("{prefix} {}", text(&status, "message"));
            status["message"] = Value::from(message);
            Error::Status(status)
        }
        other => other.context(&prefix),
    }
}

/// `Resource: "/v1, Resource=configmaps", GroupVersionKind: "/v1, Kind=ConfigMap"\nName: "x", Namespace: "y"`
fn describe(item: &Item) -> String {
    let r = &item.res;
    format!(
        "Resource: \"{0}/{1}, Resource={2}\", GroupVersionKind: \"{0}/{1}, Kind={3}\"\nName: \"{4}\", Namespace: \"{5}\"",
        r.group, r.version, r.plural, r.kind, item.name, item.namespace
    )
}

fn explain_patch(item: &Item, patch: &Value, e: Error) -> Error {
    match e {
        Error::Status(mut status) => {
            let source = go::quote(&item.source);
            let message = format!(
                "error when applying patch:\n{}\nto:\n{}\nfor: {source}: error when patching {source}: {}",
                go::json::compact(patch),
                describe(item),
                text(&status, "message")
            );
            status["message"] = Value::from(message);
            Error::Status(status)
        }
        other => other,
    }
}

async fn create(
    cx: &Cx,
    item: &Item,
    modified: Value,
    dry_run: DryRun,
) -> Outcome<(Value, &'static str)> {
    if dry_run == DryRun::Client {
        return Ok((modified, "created"));
    }
    let target = target(cx, item.collection(), dry_run);
    let created = cx.client()?.create(&target.finish(), modified).await;
    let created = created.map_err(|e| e.with_source("creating", &item.source))?;
    Ok((created, "created"))
}

async fn patch_existing(
    cx: &Cx,
    item: &Item,
    modified: &Value,
    current: &Value,
    dry_run: DryRun,
) -> Outcome<(Value, &'static str)> {
    let (patch, media_type) = three_way(item, modified, current);
    if patch == json!({}) {
        return Ok((current.clone(), "unchanged"));
    }
    if dry_run == DryRun::Client {
        let merged = match item.res.shape() {
            Some(shape) => kube_api::patch::strategic_merge(current, &patch, &shape)
                .map_err(|e| Error::Message(format!("applying patch locally: {e}")))?,
            None => kube_api::patch::merge_patch(current, &patch),
        };
        return Ok((merged, "configured"));
    }
    let path = target(cx, item.path(), dry_run).finish();
    let after = cx
        .client()?
        .patch(&path, media_type, go::json::compact(&patch))
        .await
        .map_err(|e| explain_patch(item, &patch, e))?;
    Ok((after, "configured"))
}

/// `--force`: deletes and recreates an object. If the new one is refused, restores the original.
async fn replace_by_force(
    cx: &Cx,
    item: &Item,
    modified: Value,
    original: Value,
) -> Outcome<(Value, &'static str)> {
    let options = delete::Options {
        grace: cx.flags.int("grace-period"),
        cascade: delete::cascade(cx)?,
        dry_run: DryRun::None,
    };
    let uid = delete::delete_one(cx, item, &options).await?;
    super::until::deleted(cx, item, &uid, std::time::Duration::from_secs(300)).await?;
    match create(cx, item, modified, DryRun::None).await {
        Ok((object, _)) => Ok((object, "configured")),
        Err(refused) => Err(match create(cx, item, original, DryRun::None).await {
            Ok(_) => refused,
            Err(lost) => Error::Many(vec![
                refused,
                lost.context("failed to restore the original object:"),
            ]),
        }),
    }
}
