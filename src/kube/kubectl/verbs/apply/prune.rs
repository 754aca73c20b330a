//! `kubectl apply --prune`: deletes applied objects that are no longer in the files.
//!
//! Reference: `kubectl/pkg/cmd/apply/prune.go`, `kubectl/pkg/util/prune` of Kubernetes 1.37.

use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::mapping::{self, SharedResource};
use crate::print::{DryRun, ResultPrinter};
use crate::source::{self, Item};
use crate::verbs::LAST_APPLIED;
use crate::verbs::delete;
use kube_api::object::{annotation, text, uid};
use kube_api::resources;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The types pruned without `--prune-allowlist`: namespaced ones, then cluster-scoped ones.
static DEFAULT_ALLOWLIST: &[&LazyLock<SharedResource>] = &[
    &resources::CONFIG_MAPS,
    &resources::ENDPOINTS,
    &resources::PERSISTENT_VOLUME_CLAIMS,
    &resources::PODS,
    &resources::REPLICATION_CONTROLLERS,
    &resources::SECRETS,
    &resources::SERVICES,
    &resources::JOBS,
    &resources::CRON_JOBS,
    &resources::INGRESSES,
    &resources::DAEMON_SETS,
    &resources::DEPLOYMENTS,
    &resources::REPLICA_SETS,
    &resources::STATEFUL_SETS,
    &resources::NAMESPACES,
    &resources::PERSISTENT_VOLUMES,
];

/// Checks that the flags specify what may be pruned.
///
/// # Errors
/// The flags are missing or contradictory.
pub(super) fn check(cx: &Cx) -> Outcome {
    if cx.bool("force") {
        return fail("--force cannot be used with --prune");
    }
    if !cx.bool("all") && cx.text("selector").is_empty() {
        return fail(
            "all resources selected for prune without explicitly passing --all. To prune all resources, pass the --all flag. If you did not mean to prune all resources, specify a label selector",
        );
    }
    if cx.bool("server-side") {
        return fail(
            "--prune is in alpha and doesn't currently work on objects created by server-side apply",
        );
    }
    Ok(())
}

/// The types in `--prune-allowlist`; empty means the defaults.
///
/// # Errors
/// An entry isn't GROUP/VERSION/KIND, or the server doesn't have the type.
pub(crate) async fn allowlist(cx: &Cx) -> Outcome<Vec<SharedResource>> {
    let mut found = Vec::new();
    for word in cx.flags.list("prune-allowlist") {
        let [group, version, kind] = word.split('/').collect::<Vec<_>>()[..] else {
            return fail(format!(
                "invalid GroupVersionKind format: {word}, please follow <group/version/kind>"
            ));
        };
        let api_version = match group {
            "" | "core" => version.to_owned(),
            group => format!("{group}/{version}"),
        };
        let missing = |_| {
            let (version, kind) = (go::quote(&api_version), go::quote(kind));
            Error::Message(format!("no matches for kind {kind} in version {version}"))
        };
        let object = json!({"apiVersion": api_version, "kind": kind});
        found.push(mapping::by_kind(cx, &object, "").await.map_err(missing)?);
    }
    Ok(found)
}

/// Deletes the objects that were applied earlier but not this time.
pub(super) async fn prune(
    cx: &Cx,
    allowed: Vec<SharedResource>,
    applied: &[(&Item, Value)],
    dry_run: DryRun,
    results: &ResultPrinter<'_>,
) -> Outcome {
    let options = delete::Options {
        grace: cx.flags.int("grace-period"),
        cascade: delete::cascade(cx)?,
        dry_run,
    };
    for item in obsolete(cx, allowed, applied).await? {
        if dry_run != DryRun::Client {
            delete::delete_one(cx, &item, &options).await?;
        }
        results.print(&item.res, &item.object, "pruned")?;
    }
    Ok(())
}

/// The objects that pruning deletes.
pub(crate) async fn obsolete(
    cx: &Cx,
    allowed: Vec<SharedResource>,
    applied: &[(&Item, Value)],
) -> Outcome<Vec<Item>> {
    let kinds = if allowed.is_empty() {
        eprintln!(
            "{} Deprecated: kubectl apply will no longer prune non-namespaced resources by default when used with the --namespace flag in a future release. To preserve the current behaviour, list the resources you want to target explicitly in the --prune-allowlist flag.",
            go::klog::header('W', "prune.go:71")
        );
        DEFAULT_ALLOWLIST
            .iter()
            .map(|res| SharedResource::clone(res))
            .collect()
    } else {
        allowed
    };
    let kept: BTreeSet<&str> = applied.iter().map(|(_, object)| uid(object)).collect();
    let mut namespaces: BTreeSet<String> = applied
        .iter()
        .filter(|(item, _)| item.res.namespaced)
        .map(|(item, _)| item.namespace.clone())
        .collect();
    if cx.namespace_enforced() {
        namespaces.insert(cx.namespace()?);
    }
    let mut obsolete = Vec::new();
    let places = namespaces
        .iter()
        .map(|namespace| (namespace.as_str(), true))
        .chain([("", false)]);
    for (namespace, namespaced) in places {
        for res in kinds.iter().filter(|res| res.namespaced == namespaced) {
            let fail = |e: Error| {
                let gvk = format!("{}, Kind={}", go_version(res), res.kind);
                let what = if namespaced {
                    "namespaced"
                } else {
                    "nonNamespaced"
                };
                Error::Message(format!("error pruning {what} object {gvk}: {e}"))
            };
            let found = source::list_in(cx, res, namespace, "", cx.text("selector")).await;
            for item in found.map_err(fail)? {
                let was_applied = !annotation(&item.object, LAST_APPLIED).is_empty();
                if was_applied && !kept.contains(text(&item.object, "metadata.uid")) {
                    obsolete.push(item);
                }
            }
        }
    }
    Ok(obsolete)
}

/// `apps/v1`, and `/v1` for the core group.
fn go_version(res: &SharedResource) -> String {
    format!("{}/{}", res.group, res.version)
}
