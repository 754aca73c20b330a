//! ResourceQuota: adds what a write consumes to the status of the namespace's quotas, or refuses
//! it. The controller subtracts what is freed.

use std::collections::BTreeSet;

use kube_api::object::{self, list, map, text};
use kube_api::pod_resources::{self, Amounts, read};
use kube_api::quantity::Quantity;
use kube_api::quota;
use kube_api::resources::{PODS, RESOURCE_QUOTAS};
use serde_json::Value;

use super::{Request, Verdict};
use crate::etcd::WriteResult;
use crate::status::Failure;

pub(crate) async fn charge(request: &Request<'_>, new: &Value) -> Verdict {
    let kind = request.resource;
    let has_deadline = |pod| object::int(pod, "spec.activeDeadlineSeconds").is_some();
    let counted = match request.subresource {
        "" if kind.is(&PODS) => {
            request.is_create() || has_deadline(request.old) != has_deadline(new)
        }
        "" => {
            request.is_create()
                || matches!(kind.plural.as_str(), "services" | "persistentvolumeclaims")
        }
        other => other == "resize",
    };
    if !counted || !quota::is_countable(kind) {
        return Ok(());
    }
    let mut quotas = request.list(&RESOURCE_QUOTAS).await?;
    quotas.retain(|own| {
        !quota::counted_names(own, "spec.hard", kind).is_empty()
            || !quota::counted_names(own, "status.hard", kind).is_empty()
    });
    if quotas.is_empty() {
        return Ok(());
    }
    // The conditional writes prevent overshooting; the lock only keeps them from colliding.
    let _turn = request.app.admission.charging.lock().await;
    while !quotas.is_empty() {
        let mut writes = Vec::new();
        for own in std::mem::take(&mut quotas) {
            if let Some((current, revision)) = request
                .app
                .read(&RESOURCE_QUOTAS, request.namespace, object::name(&own))
                .await?
            {
                writes.extend(
                    charged(request, new, current)?.map(|current| (own, current, revision)),
                );
            }
        }
        if request.dry_run {
            break;
        }
        for (own, current, revision) in writes {
            let key = RESOURCE_QUOTAS.key(request.namespace, object::name(&own));
            let stored = request.app.encode(&RESOURCE_QUOTAS, &current);
            if matches!(
                request.app.etcd.put(&key, stored, revision, 0).await?,
                WriteResult::Conflict
            ) {
                quotas.push(own);
            }
        }
    }
    Ok(())
}

/// The quota with its new usage; `None` if the write doesn't affect it.
fn charged(request: &Request<'_>, new: &Value, mut own: Value) -> Result<Option<Value>, Failure> {
    let (kind, name) = (request.resource, object::name(&own));
    let names = quota::counted_names(&own, "status.hard", kind);
    if !quota::in_scope(&own, kind, new) {
        return Ok(None);
    }
    if kind.is(&PODS)
        && let Some(missing) = unspecified(new, &names)
    {
        return Err(request.forbidden(format!("failed quota: {name}: must specify {missing}")));
    }
    let (hard, used) = (read(&own, "status.hard"), read(&own, "status.used"));
    if names.iter().any(|name| !used.contains_key(name)) {
        return Err(request.forbidden(format!(
            "status unknown for quota: {name}, resources: {}",
            names.join(",")
        )));
    }
    let mut requested = quota::usage(kind, new, component::now());
    if !request.is_create() && quota::in_scope(&own, kind, request.old) {
        for (name, before) in quota::usage(kind, request.old, component::now()) {
            requested
                .entry(name)
                .and_modify(|amount| *amount = amount.minus(before));
        }
    }
    requested.retain(|name, amount| names.contains(name) && *amount > Quantity::ZERO);
    let mut total = used.clone();
    pod_resources::add(&mut total, &requested);
    let exceeded: Vec<&String> = requested
        .keys()
        .filter(|name| total.get(*name) > hard.get(*name))
        .collect();
    if !exceeded.is_empty() {
        let show = |amounts: &Amounts| {
            let shown = amounts.iter().filter(|(name, _)| exceeded.contains(name));
            shown
                .map(|(name, amount)| format!("{name}={amount}"))
                .collect::<Vec<_>>()
                .join(",")
        };
        return Err(request.forbidden(format!(
            "exceeded quota: {name}, requested: {}, used: {}, limited: {}",
            show(&requested),
            show(&used),
            show(&hard)
        )));
    }
    object::set(&mut own, "status.used", quota::to_value(&total));
    Ok((!requested.is_empty()).then_some(own))
}

/// A quota on CPU or memory requires every container to state its share. Lists those that don't.
fn unspecified(pod: &Value, names: &[String]) -> Option<String> {
    if ["spec.resources.requests", "spec.resources.limits"]
        .iter()
        .any(|path| map(pod, path).is_some_and(|own| !own.is_empty()))
    {
        return None;
    }
    let mut missing = Vec::new();
    for name in names {
        let (field, resource @ ("cpu" | "memory")) =
            name.split_once('.').unwrap_or(("requests", name))
        else {
            continue;
        };
        let containers = list(pod, "spec.containers")
            .iter()
            .chain(list(pod, "spec.initContainers"));
        let silent: BTreeSet<&str> = containers
            .filter(|container| container["resources"][field][resource].is_null())
            .map(|container| text(container, "name"))
            .collect();
        if !silent.is_empty() {
            missing.push(format!("{name} for: {}", Vec::from_iter(silent).join(",")));
        }
    }
    (!missing.is_empty()).then(|| missing.join("; "))
}
