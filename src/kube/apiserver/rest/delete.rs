//! DELETE of an object and of a collection: preconditions, grace periods, finalizers, propagation.

use component::now;
use kube_api::object::{self, set};
use kube_api::resources::{self, Resource};
use serde_json::Value;

use super::options::{self, is_dry_run};
use super::{Context, HandlerResult, formatted_response};
use crate::conversion;
use crate::etcd::WriteResult;
use crate::status::{self, Failure};

const ORPHAN: &str = "orphan";
const FOREGROUND: &str = "foregroundDeletion";

/// DELETE of one object.
pub(crate) async fn delete(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let options = read_options(context, resource, bytes)?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let (object, gone) = delete_one(context, resource, namespace, name, &options).await?;
    if gone && !returns_deleted_object(resource) {
        let status = status::deleted(resource, name, object::uid(&object));
        return Ok(formatted_response(200, &status, context.accept.format));
    }
    let object = conversion::to_served(&context.app, resource, &object).await?;
    let accepted = !gone && options["orphanDependents"] == false;
    context.object(resource, if accepted { 202 } else { 200 }, &object)
}

/// DELETE of a collection. It responds with the objects as they were before.
pub(crate) async fn delete_collection(
    context: &Context,
    resource: &Resource,
    bytes: &[u8],
) -> HandlerResult {
    let (items, metadata) = super::list::select(context, resource).await?;
    let options = read_options(context, resource, bytes)?;
    for item in &items {
        let (namespace, name) = (item.namespace(), item.name());
        match delete_one(context, resource, namespace, name, &options).await {
            Err(failure) if failure.code != 404 => return Err(failure),
            _ => {}
        }
    }
    context.list(resource, &items, metadata)
}

fn read_options(context: &Context, resource: &Resource, bytes: &[u8]) -> Result<Value, Failure> {
    let options = options::for_deletion(context, bytes)?;
    if resource.is(&resources::JOBS) && propagation_policy(&options).is_empty() {
        let warning = "child pods are preserved by default when jobs are deleted; set \
            propagationPolicy=Background to remove them or set propagationPolicy=Orphan to \
            suppress this warning";
        context.notes.warn(warning.to_owned());
    }
    Ok(options)
}

/// The other kinds respond with a `Status`.
fn returns_deleted_object(resource: &Resource) -> bool {
    [
        &resources::CSI_DRIVERS,
        &resources::CSI_NODES,
        &resources::NAMESPACES,
        &resources::PERSISTENT_VOLUME_CLAIMS,
        &resources::PERSISTENT_VOLUMES,
        &resources::POD_TEMPLATES,
        &resources::PODS,
        &resources::RESOURCE_QUOTAS,
        &resources::SERVICE_ACCOUNTS,
        &resources::SERVICES,
        &resources::STORAGE_CLASSES,
        &resources::VOLUME_ATTACHMENTS,
    ]
    .iter()
    .any(|kind| resource.is(kind))
}

/// Deletes one object. The flag is true if it is gone, and false if it is terminating.
pub(crate) async fn delete_one(
    context: &Context,
    resource: &Resource,
    namespace: &str,
    name: &str,
    options: &Value,
) -> Result<(Value, bool), Failure> {
    let app = &context.app;
    loop {
        let Some((old, revision)) = app.read(resource, namespace, name).await? else {
            return Err(Failure::not_found(resource, name));
        };
        check_preconditions(resource, &old, options)?;
        check_protected(resource, name)?;
        super::admission::delete(context, resource, &old, is_dry_run(options)).await?;
        let Some(seconds) = grace_seconds(resource, &old, options) else {
            return Ok((old, false));
        };
        let mut new = old.clone();
        if resource.is(&resources::CUSTOM_RESOURCE_DEFINITIONS) && !object::is_deleting(&old) {
            kube_api::resources::custom::definition::terminate(
                &mut new,
                &kube_api::time::rfc3339(now()),
            );
        } else {
            set_finalizers(resource, &mut new, options);
        }
        let gone = !has_finalizers(resource, &new) && seconds == 0;
        if !gone || resource.is(&resources::PODS) {
            resource.mark_deleted(&mut new, seconds, now());
        }
        if is_dry_run(options) {
            return Ok((new, gone));
        }
        if !gone {
            if new == old || app.write(resource, &mut new, revision).await? {
                return Ok((new, false));
            }
        } else if let WriteResult::Done(revision) = app
            .etcd
            .delete(&resource.key(namespace, name), revision)
            .await?
        {
            set(
                &mut new,
                "metadata.resourceVersion",
                revision.to_string().into(),
            );
            return Ok((new, true));
        }
    }
}

/// The grace period; `None` if one is running that this request doesn't shorten.
fn grace_seconds(resource: &Resource, object: &Value, options: &Value) -> Option<i64> {
    let wanted = object::int(options, "gracePeriodSeconds")
        .map(|seconds| if seconds < 0 { 1 } else { seconds });
    let running = !object::text(object, "spec.nodeName").is_empty()
        && !matches!(object::text(object, "status.phase"), "Failed" | "Succeeded");
    match object::int(object, "metadata.deletionGracePeriodSeconds") {
        Some(current @ 1..) => wanted.filter(|wanted| *wanted < current),
        None if running && resource.is(&resources::PODS) => {
            let default = object::int(object, "spec.terminationGracePeriodSeconds");
            Some(wanted.or(default).unwrap_or(0).clamp(0, i32::MAX.into()))
        }
        _ => Some(0),
    }
}

/// Whether finalizers keep an object from being removed.
pub(crate) fn has_finalizers(resource: &Resource, object: &Value) -> bool {
    let has = |path| !object::list(object, path).is_empty();
    has("metadata.finalizers") || resource.is(&resources::NAMESPACES) && has("spec.finalizers")
}

/// Checks the UID and resource version that the options expect.
pub(crate) fn check_preconditions(
    resource: &Resource,
    old: &Value,
    options: &Value,
) -> Result<(), Failure> {
    for (field, title, guess) in [
        ("uid", "UID", "deleted and then recreated"),
        ("resourceVersion", "ResourceVersion", "modified"),
    ] {
        let (name, found) = (object::name(old), object::text(&old["metadata"], field));
        let wanted = options["preconditions"][field].as_str().unwrap_or(found);
        if wanted == found {
            continue;
        }
        if resource.is(&resources::NAMESPACES) {
            let why = format!(
                "Precondition failed: {title} in precondition: {wanted}, {title} in object meta: {found}"
            );
            return Err(Failure::conflict(resource, name, &why));
        }
        let message = format!(
            "Operation cannot be fulfilled on {} \"{name}\": the {title} in the precondition \
             ({wanted}) does not match the {title} in record ({found}). The object might have been \
             {guess}",
            resource.qualified_kind()
        );
        let details = status::kind_details(&resource.group, &resource.kind, name);
        return Err(Failure::new(409, "Conflict", message).with_details(details));
    }
    Ok(())
}

/// Rejects the deletion of protected system objects.
fn check_protected(resource: &Resource, name: &str) -> Result<(), Failure> {
    let system = ["system-cluster-critical", "system-node-critical"];
    if resource.is(&resources::PRIORITY_CLASSES) && system.contains(&name) {
        return Err(Failure::forbidden(
            resource,
            name,
            "this is a system priority class and cannot be deleted",
        ));
    }
    Ok(())
}

/// The propagation policy; empty if the options have none.
fn propagation_policy(options: &Value) -> &str {
    match options["orphanDependents"].as_bool() {
        Some(true) => "Orphan",
        Some(false) => "Background",
        None => object::text(options, "propagationPolicy"),
    }
}

/// Sets the finalizer that tells the garbage collector what to do with the dependents.
fn set_finalizers(resource: &Resource, object: &mut Value, options: &Value) {
    let mut finalizers = object::list(object, "metadata.finalizers").to_vec();
    let is_policy = |finalizer: &Value| finalizer == ORPHAN || finalizer == FOREGROUND;
    let orphans_by_default =
        resource.is(&resources::JOBS) || resource.is(&resources::REPLICATION_CONTROLLERS);
    let wanted = match propagation_policy(options) {
        // Events have no dependents.
        _ if resource.expires => None,
        "" if finalizers.iter().any(is_policy) => return,
        "" => orphans_by_default.then_some(ORPHAN),
        "Orphan" => Some(ORPHAN),
        "Foreground" => Some(FOREGROUND),
        _ => None,
    };
    finalizers.retain(|finalizer| !is_policy(finalizer));
    finalizers.extend(wanted.map(Value::from));
    if finalizers.is_empty() {
        object::remove(object, "metadata.finalizers");
    } else {
        set(object, "metadata.finalizers", finalizers.into());
    }
}
