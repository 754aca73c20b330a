//! DELETE of an object and of a collection: preconditions, grace periods, finalizers, propagation.

use component::now;
use kube_api::object::{self, set};
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};

use super::options::{self, is_dry};
use super::{Answer, Context, Selection, formatted};
use crate::app::stored;
use crate::etcd::Written;
use crate::status::{self, Failure};

/// DELETE of one object.
pub async fn delete(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let options = options::deletion(context, bytes)?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let (object, gone) = delete_one(context, resource, namespace, name, &options).await?;
    if gone && !resource.is(&resources::PODS) {
        let status = status::deleted(resource, name, object::uid(&object));
        return Ok(formatted(200, &status, context.accept.yaml));
    }
    context.object(resource, 200, &object)
}

/// The grace period in seconds; `None` for kinds that are deleted immediately.
fn grace(resource: &Resource, object: &Value, options: &Value) -> Option<i64> {
    if !resource.is(&resources::PODS) {
        return None;
    }
    let wanted = object::int(options, "gracePeriodSeconds")
        .or_else(|| object::int(object, "spec.terminationGracePeriodSeconds"))
        .unwrap_or(30)
        .max(0);
    let unscheduled = object::text(object, "spec.nodeName").is_empty();
    let finished = matches!(object::text(object, "status.phase"), "Failed" | "Succeeded");
    if unscheduled || finished {
        Some(0)
    } else {
        Some(wanted)
    }
}

/// Deletes one object. The flag is true if it is gone, and false if it is terminating.
pub async fn delete_one(
    context: &Context,
    resource: &Resource,
    namespace: &str,
    name: &str,
    options: &Value,
) -> Result<(Value, bool), Failure> {
    let key = resource.key(namespace, name);
    for _ in 0..10 {
        let Some((old, revision)) = context.app.read(resource, namespace, name).await? else {
            return Err(Failure::not_found(resource, name));
        };
        preconditions(resource, &old, options)?;
        protected(resource, name)?;
        let mut new = old.clone();
        let finalizers = finalizers(resource, &old, options);
        if finalizers.is_empty() {
            object::remove(&mut new, "metadata.finalizers");
        } else {
            set(&mut new, "metadata.finalizers", json!(finalizers));
        }
        let grace = grace(resource, &old, options);
        let waits = !finalizers.is_empty()
            || !object::list(&old, "spec.finalizers").is_empty()
            || grace.is_some_and(|seconds| seconds > 0);
        if !waits {
            if is_dry(options) {
                return Ok((old, true));
            }
            match context.app.etcd.delete(&key, revision).await? {
                Written::Done(revision) => {
                    let mut last = old;
                    set(
                        &mut last,
                        "metadata.resourceVersion",
                        json!(revision.to_string()),
                    );
                    if grace.is_some() {
                        stamp(&mut last, 0);
                    }
                    return Ok((last, true));
                }
                Written::Lost => continue,
            }
        }
        let seconds = grace.unwrap_or(0);
        let before = object::int(&old, "metadata.deletionGracePeriodSeconds");
        if !object::deleting(&old) {
            stamp(&mut new, seconds);
            if object::int(&new, "metadata.generation").is_some() {
                let generation = object::int(&new, "metadata.generation").unwrap_or(0) + 1;
                set(&mut new, "metadata.generation", json!(generation));
            }
        } else if before.is_some_and(|before| seconds < before) {
            // The grace period can be shortened but never extended.
            stamp(&mut new, seconds);
        }
        if resource.is(&resources::NAMESPACES) {
            set(&mut new, "status.phase", json!("Terminating"));
        }
        if new == old || is_dry(options) {
            return Ok((new, false));
        }
        if let Written::Done(revision) = context
            .app
            .etcd
            .put(&key, stored(&new), revision, 0)
            .await?
        {
            set(
                &mut new,
                "metadata.resourceVersion",
                json!(revision.to_string()),
            );
            return Ok((new, false));
        }
    }
    Err(Failure::modified(resource, name))
}

fn stamp(object: &mut Value, seconds: i64) {
    let end = kube_api::time::rfc3339(now() + seconds);
    set(object, "metadata.deletionTimestamp", json!(end));
    set(
        object,
        "metadata.deletionGracePeriodSeconds",
        json!(seconds),
    );
}

fn preconditions(resource: &Resource, old: &Value, options: &Value) -> Result<(), Failure> {
    let name = object::name(old);
    let uid = object::text(options, "preconditions.uid");
    if !uid.is_empty() && uid != object::uid(old) {
        return Err(Failure::conflict(
            resource,
            name,
            &format!(
                "Precondition failed: UID in precondition: {uid}, UID in object meta: {}",
                object::uid(old)
            ),
        ));
    }
    let version = object::text(options, "preconditions.resourceVersion");
    if !version.is_empty() && version != object::resource_version(old) {
        return Err(Failure::conflict(
            resource,
            name,
            &format!(
                "Precondition failed: ResourceVersion in precondition: {version}, ResourceVersion in object meta: {}",
                object::resource_version(old)
            ),
        ));
    }
    Ok(())
}

/// Rejects the deletion of protected system objects.
fn protected(resource: &Resource, name: &str) -> Result<(), Failure> {
    let forever = ["default", "kube-system", "kube-public"];
    if resource.is(&resources::NAMESPACES) && forever.contains(&name) {
        return Err(Failure::forbidden(
            resource,
            name,
            "this namespace may not be deleted",
        ));
    }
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

/// The finalizers that the propagation policy asks for, on top of the object's own.
fn finalizers(_resource: &Resource, old: &Value, options: &Value) -> Vec<String> {
    let mut finalizers: Vec<String> = object::list(old, "metadata.finalizers")
        .iter()
        .filter_map(Value::as_str)
        .map(str::to_string)
        .collect();
    let policy = match object::text(options, "propagationPolicy") {
        "" if object::flag(options, "orphanDependents") => "Orphan",
        policy => policy,
    };
    let wanted = match policy {
        "Orphan" => "orphan",
        "Foreground" => "foregroundDeletion",
        "Background" => "",
        _ => return finalizers,
    };
    finalizers.retain(|f| !matches!(f.as_str(), "orphan" | "foregroundDeletion"));
    if !wanted.is_empty() {
        finalizers.push(wanted.to_string());
    }
    finalizers
}

/// DELETE of a collection.
pub async fn delete_collection(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let options = options::deletion(context, bytes)?;
    let selection = Selection::from(context, resource)?;
    let cache = context.app.fresh(resource).await?;
    let listed = cache.list(&resource.key_prefix(&context.info.namespace));
    let mut items = Vec::new();
    for item in listed.items.iter().filter(|item| selection.matches(item)) {
        let (namespace, name) = (object::namespace(item), object::name(item));
        match delete_one(context, resource, namespace, name, &options).await {
            Ok((object, _)) => items.push(object),
            Err(failure) if failure.code == 404 => {}
            Err(failure) => return Err(failure),
        }
    }
    let list = json!({"kind": format!("{}List", resource.kind), "apiVersion": resource.api_version(),
        "metadata": {"resourceVersion": listed.revision.to_string()}, "items": items});
    Ok(formatted(200, &list, context.accept.yaml))
}
