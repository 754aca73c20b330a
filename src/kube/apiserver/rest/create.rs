//! POST: creates an object.

use component::{now, uuid};
use kube_api::object::{self, set};
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::{Context, HandlerResult, admission, codec, escalation, view};
use crate::admission::Operation;
use crate::conversion;
use crate::status::Failure;

/// Puts a new object in the namespace of the request.
pub(crate) fn set_namespace(
    context: &Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<(), Failure> {
    let namespace = &context.info.namespace;
    if resource.namespaced {
        let given = object::namespace(object);
        if !given.is_empty() && given != namespace {
            return Err(Failure::bad_request(
                "the namespace of the provided object does not match the namespace sent on the request",
            ));
        }
        set(object, "metadata.namespace", json!(namespace));
    } else {
        object::remove(object, "metadata.namespace");
    }
    Ok(())
}

/// The checked metadata of a new object: name, namespace, identity.
fn new_metadata(context: &Context, resource: &Resource, object: &mut Value) -> Result<(), Failure> {
    // A webhook may have changed the namespace.
    set_namespace(context, resource, object)?;
    if object::name(object).is_empty() {
        let prefix = object::text(object, "metadata.generateName").to_string();
        if !prefix.is_empty() {
            let kept: String = prefix.chars().take(58).collect();
            set(
                object,
                "metadata.name",
                json!(format!("{kept}{}", component::random_suffix(5))),
            );
        }
    }
    for field in [
        "deletionTimestamp",
        "deletionGracePeriodSeconds",
        "selfLink",
    ] {
        object::remove(object, &format!("metadata.{field}"));
    }
    set(object, "metadata.uid", json!(uuid()));
    set(
        object,
        "metadata.creationTimestamp",
        json!(kube_api::time::rfc3339(now())),
    );

    Ok(())
}

/// POST to a collection.
pub(crate) async fn create(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let body = codec::object(context, resource, bytes)?;
    let object = view::from_client(context, resource, &Value::Null, body)?;
    // A generated name may be taken.
    let mut attempts = if object::name(&object).is_empty() {
        8
    } else {
        1
    };
    loop {
        match create_value(context, resource, object.clone()).await {
            Err(failure) if failure.reason == "AlreadyExists" && attempts > 1 => attempts -= 1,
            created => return context.object(resource, 201, &created?),
        }
    }
}

/// Creates a decoded object and returns it as stored.
pub(crate) async fn create_value(
    context: &Context,
    resource: &Resource,
    mut object: Value,
) -> Result<Value, Failure> {
    let managed_fields = view::take_managed_fields(&mut object);
    let mut request = context.admission(Operation::Create, resource, &object, &Value::Null);
    set_namespace(context, resource, &mut object)?;
    request.mutate(&mut object).await?;
    new_metadata(context, resource, &mut object)?;
    resource.apply_defaults(&mut object);

    let name = object::name(&object).to_string();
    request.name.clone_from(&name);
    let allocation = admission::on_create(context, resource, &mut object).await?;
    escalation::check(context, resource, None, &object).await?;
    check(context, resource, &mut object, None)?;
    crate::definitions::allow_creation(&context.app, resource, &name)?;
    request.validate(&object).await?;
    view::put_managed_fields(&mut object, managed_fields);
    conversion::encode(&context.app, resource, &mut object).await?;
    let created = if context.query.dry_run() {
        context
            .app
            .read(resource, &context.info.namespace, &name)
            .await?
            .is_none()
    } else if matches!(object::resource_version(&object).parse::<u64>(), Ok(1..)) {
        return Err(Failure::storage(
            "resourceVersion should not be set on objects to be created",
        ));
    } else {
        context.app.write(resource, &mut object, 0).await?
    };
    drop(allocation);
    if created {
        return Ok(conversion::to_served(&context.app, resource, &object)
            .await?
            .into_owned());
    }
    let mut failure = Failure::already_exists(resource, &name);
    if let Ok(Some((existing, _))) = context
        .app
        .read(resource, &context.info.namespace, &name)
        .await
        && object::is_deleting(&existing)
    {
        failure.message.insert_str(0, "object is being deleted: ");
    }
    Err(failure)
}

/// Applies the kind's strategy and validates the result. `old` is `None` on creation.
pub(crate) fn check(
    context: &Context,
    resource: &Resource,
    new: &mut Value,
    old: Option<&Value>,
) -> Result<(), Failure> {
    let subresource = &context.info.subresource;
    resource.prepare(new, old, subresource, &kube_api::time::rfc3339(now()));
    let mut errors = validation::validate(resource, new, old, subresource);
    crate::rules::validate(resource, new, old, &mut errors, &context.notes);
    if !errors.is_empty() {
        return Err(Failure::invalid(
            resource.stored_version(),
            object::name(new),
            &errors,
        ));
    }
    for warning in validation::warnings(resource, new, old, subresource) {
        context.notes.warn(warning);
    }
    Ok(())
}
