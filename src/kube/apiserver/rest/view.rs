//! Between the object that a request reads or writes and the one in etcd. They differ for other
//! versions of a kind, and for the `scale` subresource.

use std::collections::HashSet;

use kube_api::apply::Writer;
use kube_api::object::{self, at, int, set, set_nonempty};
use kube_api::resources::{Resource, SCALES};
use kube_api::selector::selector_text;
use serde_json::{Value, json};
use validation::FieldError;

use super::Context;
use crate::status::Failure;

pub(crate) fn is_scale(context: &Context) -> bool {
    context.info.subresource == "scale"
}

/// The kind of the request's and the response's body.
pub(crate) fn kind<'a>(context: &Context, resource: &'a Resource) -> &'a Resource {
    if is_scale(context) { &SCALES } else { resource }
}

/// A stored object in the version that updates are validated in.
pub(crate) fn for_update(resource: &Resource, stored: &Value) -> Value {
    match resource.custom {
        Some(_) => resource.to_served(stored),
        None => stored.clone(),
    }
}

/// Where a kind keeps its desired and its actual number of replicas.
fn replica_paths(resource: &Resource) -> [&str; 2] {
    match &resource.custom {
        Some(custom) => custom.replica_paths(),
        None => ["spec.replicas", "status.replicas"],
    }
}

/// Fails if the request is for the scale of a custom object that has none.
pub(crate) fn check_scale(
    context: &Context,
    resource: &Resource,
    stored: &Value,
) -> Result<(), Failure> {
    let [path, _] = replica_paths(resource);
    if is_scale(context) && at(&resource.to_served(stored), path).is_null() {
        return Err(Failure::internal(format!(
            "the spec replicas field \".{path}\" does not exist"
        )));
    }
    Ok(())
}

/// A stored object as the client sees it.
pub(crate) fn to_client(context: &Context, resource: &Resource, object: &Value) -> Value {
    if !is_scale(context) {
        return resource.to_served(object);
    }
    let (object, [desired, actual]) = (&resource.to_served(object), replica_paths(resource));
    let selector = at(object, "spec.selector");
    let selector = if let Some(custom) = &resource.custom {
        object::text(object, custom.scale_path("labelSelectorPath")).to_owned()
    } else if selector["matchLabels"].is_object() || selector["matchExpressions"].is_array() {
        selector_text(selector)
    } else {
        // A ReplicationController's selector is a plain map.
        selector_text(&json!({"matchLabels": selector}))
    };
    let mut scale = SCALES.with_type_meta(&json!({"spec": {},
        "status": {"replicas": int(object, actual).unwrap_or(0)}}));
    set_nonempty(&mut scale, "status.selector", selector);
    for field in [
        "name",
        "namespace",
        "uid",
        "resourceVersion",
        "creationTimestamp",
    ] {
        object::copy(&object["metadata"], &mut scale["metadata"], field);
    }
    if let Some(replicas @ 1..) = int(object, desired) {
        scale["spec"]["replicas"] = replicas.into();
    }
    scale
}

/// Turns a decoded body into the object to store, with its defaults and field owners. `old` is
/// null for a new object.
pub(crate) fn from_client(
    context: &Context,
    resource: &Resource,
    old: &Value,
    body: Value,
) -> Result<Value, Failure> {
    let mut new = if is_scale(context) {
        apply_scale(resource, for_update(resource, old), &body)?
    } else {
        resource.to_stored(body)
    };
    remove_duplicate_owners(context, &mut new);
    resource.apply_defaults(&mut new);
    let mut served = resource.to_served(&new);
    write_as(context, resource, old, |writer, old| {
        writer.update(old, &mut served)
    });
    put_managed_fields(&mut new, take_managed_fields(&mut served));
    Ok(new)
}

/// Copies the replicas and the preconditions of a `Scale` into a workload.
pub(crate) fn apply_scale(
    resource: &Resource,
    mut workload: Value,
    scale: &Value,
) -> Result<Value, Failure> {
    let replicas = int(scale, "spec.replicas").unwrap_or(0);
    if replicas < 0 && resource.is_builtin() {
        let why = "must be greater than or equal to 0";
        let error = FieldError::invalid("spec.replicas", &replicas.into(), why);
        return Err(Failure::invalid(&SCALES, object::name(scale), &[error]));
    }
    set(&mut workload, replica_paths(resource)[0], replicas.into());
    for path in ["metadata.name", "metadata.uid", "metadata.resourceVersion"] {
        if !object::text(scale, path).is_empty() {
            set(&mut workload, path, at(scale, path).clone());
        }
    }
    Ok(workload)
}

/// Calls `write` with the request's field manager, and with `old` in the request's version.
pub(crate) fn write_as<T>(
    context: &Context,
    resource: &Resource,
    old: &Value,
    write: impl FnOnce(&Writer<'_>, &Value) -> T,
) -> T {
    let writer = Writer {
        registry: &context.app.kinds.current(),
        resource,
        manager: &context.field_manager(),
        subresource: &context.info.subresource,
        time: &kube_api::time::rfc3339(component::now()),
    };
    match old {
        Value::Null => write(&writer, old),
        _ => write(&writer, &resource.to_served(old)),
    }
}

pub(crate) fn take_managed_fields(object: &mut Value) -> Option<Value> {
    object::remove(object, "metadata.managedFields")
}

pub(crate) fn put_managed_fields(object: &mut Value, entries: Option<Value>) {
    take_managed_fields(object);
    if let Some(entries) = entries {
        set(object, "metadata.managedFields", entries);
    }
}

fn remove_duplicate_owners(context: &Context, object: &mut Value) {
    let Some(Value::Array(owners)) = object.pointer_mut("/metadata/ownerReferences") else {
        return;
    };
    let mut seen = HashSet::new();
    let repeated = owners.extract_if(.., |owner| !seen.insert(owner.to_string()));
    let uids: Vec<String> = repeated
        .map(|owner| object::text(&owner, "uid").into())
        .collect();
    if !uids.is_empty() {
        context.notes.warn(format!(
            ".metadata.ownerReferences contains duplicate entries; API server dedups owner \
             references in 1.20+, and may reject such requests as early as 1.24; please fix your \
             requests; duplicate UID(s) observed: {}",
            uids.join(", ")
        ));
    }
}

/// Checks that a body is the object in the request's path.
pub(crate) fn check_name(
    context: &Context,
    resource: &Resource,
    body: &Value,
) -> Result<(), Failure> {
    let (name, namespace) = (&context.info.name, object::namespace(body));
    Err(Failure::bad_request(match object::name(body) {
        _ if resource.namespaced
            && !namespace.is_empty()
            && namespace != context.info.namespace =>
        {
            "the namespace of the provided object does not match the namespace sent on the request"
                .to_owned()
        }
        "" => format!(
            "the name of the object ({name} based on URL) was undeterminable: name must be provided"
        ),
        given if given != name => {
            format!("the name of the object ({given}) does not match the name on the URL ({name})")
        }
        _ => return Ok(()),
    }))
}
