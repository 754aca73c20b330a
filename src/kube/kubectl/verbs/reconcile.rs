//! `kubectl auth reconcile`.
//!
//! Reference: `kubectl/pkg/cmd/auth/reconcile.go` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::source::{self, Item};
use go::pflag::{Flag, Kind};
use kube_api::object::{self, list, text};
use kube_api::rbac::{cover, reconcile};
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static RECONCILE: Command = Command {
    path: "auth reconcile",
    about: "Reconciles rules for RBAC role, role binding, cluster role, and cluster role binding objects",
    usage: "-f FILENAME",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN,
        Flag::new("remove-extra-permissions", Kind::Bool, "false", "Also remove the rules that the files don't have."),
        Flag::new("remove-extra-subjects", Kind::Bool, "false", "Also remove the subjects that the files don't have."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    if !cx.flags.has_files() {
        return fail("must specify one of -f and -k");
    }
    if !cx.args().is_empty() {
        return fail("no arguments are allowed");
    }
    if dry_run(cx)? == DryRun::Server {
        return fail("--dry-run=server for command reconcile is not supported yet");
    }
    let (results, mut errors) = (ResultPrinter::new(cx)?, Vec::new());
    for item in source::from_files(cx).await? {
        if item.res.group == resources::ROLES.group {
            errors.extend(reconcile_one(cx, &item, &results).await.err());
        }
    }
    Error::collect(errors)
}

async fn reconcile_one(cx: &Cx, item: &Item, results: &ResultPrinter<'_>) -> Outcome {
    let current = match cx.client()?.get(&item.path()).await {
        Err(e) if e.is_not_found() => Value::Null,
        other => other?,
    };
    let (field, flag) = match item.res.kind.ends_with("Binding") {
        true => ("subjects", "remove-extra-subjects"),
        false => ("rules", "remove-extra-permissions"),
    };
    let mut new = item.object.clone();
    let (mut added, mut removed) = (Vec::new(), Vec::new());
    let operation = if current.is_null() {
        added = list(&new, field).to_vec();
        "create"
    } else if current["roleRef"] != new["roleRef"] {
        "recreate"
    } else {
        added = missing(field, &current, &new);
        if cx.bool(flag) && new["aggregationRule"].is_null() {
            removed = missing(field, &new, &current);
        }
        new = reconcile::extended(&current, &new);
        if cx.bool(flag) && !(added.is_empty() && removed.is_empty()) {
            new[field] = item.object[field].clone();
        }
        if new == current {
            return results.print(&item.res, &new, "reconciled");
        }
        "update"
    };
    let mut caveat = "";
    if reconcile::is_protected(&current) {
        caveat = ", but object opted out (rbac.authorization.kubernetes.io/autoupdate: false)";
    } else if dry_run(cx)? == DryRun::None {
        new = store(cx, item, &current, &new).await?;
    }
    results.print(&item.res, &new, "reconciled")?;
    eprintln!("\treconciliation required {operation}{caveat}");
    report(&format!("missing {field} added"), &added);
    report(&format!("extra {field} removed"), &removed);
    Ok(())
}

/// The rules or subjects of `wanted` that `held` lacks.
fn missing(field: &str, held: &Value, wanted: &Value) -> Vec<Value> {
    let (held, wanted) = (list(held, field), list(wanted, field));
    match field {
        "rules" => cover::missing(held, wanted)
            .iter()
            .map(cover::Permission::to_rule)
            .collect(),
        _ => wanted
            .iter()
            .filter(|subject| !held.contains(subject))
            .cloned()
            .collect(),
    }
}

async fn store(cx: &Cx, item: &Item, current: &Value, new: &Value) -> Outcome<Value> {
    let client = cx.client()?;
    if !current.is_null() {
        if current["roleRef"] == new["roleRef"] {
            return client.put(&item.path(), new).await;
        }
        client
            .delete(
                &item.path(),
                &json!({"preconditions": {"uid": object::uid(current)}}),
            )
            .await?;
    } else if item.res.namespaced {
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": item.namespace}});
        // If this fails and the namespace is missing, the next request says so.
        let _ = client
            .post(&resources::NAMESPACES.path("", ""), &namespace)
            .await;
    }
    client.post(&item.collection(), new).await
}

/// Prints rules or subjects as Go's `%+v` does.
fn report(title: &str, entries: &[Value]) {
    if !entries.is_empty() {
        eprintln!("\t{title}:");
    }
    for entry in entries {
        if entry.get("kind").is_some() {
            let [kind, group, name, namespace] =
                ["kind", "apiGroup", "name", "namespace"].map(|field| text(entry, field));
            eprintln!("\t\t{{Kind:{kind} APIGroup:{group} Name:{name} Namespace:{namespace}}}");
        } else {
            let [verbs, groups, kinds, names, urls] = [
                "verbs",
                "apiGroups",
                "resources",
                "resourceNames",
                "nonResourceURLs",
            ]
            .map(|field| go::fmt::verb_v(&json!(list(entry, field))));
            eprintln!(
                "\t\t{{Verbs:{verbs} APIGroups:{groups} Resources:{kinds} ResourceNames:{names} NonResourceURLs:{urls}}}"
            );
        }
    }
}
