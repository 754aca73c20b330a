//! PUT, and the update path shared by all changes to existing objects.

use kube_api::object::{self, set};
use kube_api::resources::{self, Resource};

use serde_json::{Value, json};
use validation::FieldError;

use super::{Context, HandlerResult, admission, codec, escalation, view};
use crate::admission::Operation;
use crate::conversion;
use crate::etcd::WriteResult;
use crate::status::Failure;

/// PUT of an object or one of its subresources.
pub(crate) async fn update(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let body = codec::object(context, view::kind(context, resource), bytes)?;
    context.notes.record_body(&body);
    view::check_name(context, resource, &body)?;
    let mut make = |old: &Value| {
        let (name, wanted, found) = (&context.info.name, object::uid(&body), object::uid(old));
        if !wanted.is_empty() && wanted != found {
            let key = resource.key(&context.info.namespace, name);
            let why = format!(
                "StorageError: invalid object, Code: 4, Key: {key}, ResourceVersion: 0, \
                 AdditionalErrorMsg: Precondition failed: UID in precondition: {wanted}, \
                 UID in object meta: {found}"
            );
            return Err(Failure::conflict(resource, name, &why));
        }
        view::from_client(context, resource, old, body.clone())
    };
    read_modify_write(context, resource, resource.create_on_update, &mut make).await
}

/// Computes the new object from the current one.
pub(crate) type Updater<'a> = dyn FnMut(&Value) -> Result<Value, Failure> + Send + 'a;

/// Reads, modifies and writes an object, and starts over if another write came in between. With
/// `may_create`, `make` gets null for a missing object.
pub(crate) async fn read_modify_write(
    context: &Context,
    resource: &Resource,
    may_create: bool,
    make: &mut Updater<'_>,
) -> HandlerResult {
    let (app, info) = (&context.app, &context.info);
    // Renewals are most of what an idle cluster writes, so they start from the cache, as upstream's
    // updates do. Only a write proves that the cache was current, so any other attempt is
    // repeated. Other kinds don't take this path, because their webhooks would then be called twice.
    if resource.is(&kube_api::resources::LEASES)
        && let Some(cached) =
            (app.caches.synced(resource).await).get(&resource.key(&info.namespace, &info.name))
        && let Ok(revision) = object::resource_version(&cached).parse()
        && let Ok(Modified::Written(response)) =
            Box::pin(modify(context, resource, &cached, revision, make)).await
    {
        return response;
    }
    loop {
        let Some((stored, revision)) = app.read(resource, &info.namespace, &info.name).await?
        else {
            if !may_create || !info.subresource.is_empty() {
                return Err(Failure::not_found(resource, &info.name));
            }
            match Box::pin(create_instead(context, resource, make(&Value::Null)?)).await {
                Err(failure) if failure.reason == "AlreadyExists" => continue,
                created => return context.object(resource, 201, &created?),
            }
        };
        match modify(context, resource, &stored, revision, make).await? {
            Modified::Written(response) | Modified::NotWritten(response) => {
                return response;
            }
            Modified::Overtaken => {}
        }
    }
}

/// The outcome of one attempt, with the answer for the client.
enum Modified {
    Written(HandlerResult),
    /// Nothing changed, or it is a dry run.
    NotWritten(HandlerResult),
    /// The object is no longer at the given revision.
    Overtaken,
}

async fn modify(
    context: &Context,
    resource: &Resource,
    stored: &Value,
    revision: i64,
    make: &mut Updater<'_>,
) -> Result<Modified, Failure> {
    let (app, info) = (&context.app, &context.info);
    let old = conversion::to_served(app, resource, stored).await?;
    let mut new = make(&old)?;
    check_version(resource, &old, &new)?;
    set(
        &mut new,
        "metadata.resourceVersion",
        revision.to_string().into(),
    );
    let managed_fields = view::take_managed_fields(&mut new);
    let _allocation = prepare(context, resource, &old, &mut new).await?;
    view::put_managed_fields(&mut new, managed_fields);
    conversion::encode(app, resource, &mut new).await?;
    let key = resource.key(&info.namespace, &info.name);
    // Even an unchanged object is rewritten if its encryption or its media type is stale.
    if is_unchanged(stored, &new) && !app.etcd.is_stale(&key, &app.encode(resource, &new)).await? {
        return Ok(Modified::NotWritten(context.object(resource, 200, &old)));
    }
    if context.query.dry_run() {
        let new = conversion::to_served(app, resource, &new).await?;
        return Ok(Modified::NotWritten(context.object(resource, 200, &new)));
    }
    let is_written = if completes_deletion(resource, &new) {
        matches!(app.etcd.delete(&key, revision).await?, WriteResult::Done(_))
    } else {
        app.write(resource, &mut new, revision).await?
    };
    if !is_written {
        return Ok(Modified::Overtaken);
    }
    let new = conversion::to_served(app, resource, &new).await?;
    Ok(Modified::Written(context.object(resource, 200, &new)))
}

async fn create_instead(
    context: &Context,
    resource: &Resource,
    mut new: Value,
) -> Result<Value, Failure> {
    context.authorize_create().await?;
    object::remove(&mut new, "metadata.resourceVersion");
    super::create::create_value(context, resource, new).await
}

/// Checks that `new` is based on `old`, as far as it says so.
fn check_version(resource: &Resource, old: &Value, new: &Value) -> Result<(), Failure> {
    let name = object::name(old);
    match object::resource_version(new) {
        "" | "0" if resource.needs_resource_version => {
            let error = FieldError::invalid(
                "metadata.resourceVersion",
                &json!(0),
                "must be specified for an update",
            );
            return Err(Failure::invalid_kind(
                &resource.group,
                &resource.plural,
                name,
                &[error],
            ));
        }
        "" | "0" => {}
        version if version == object::resource_version(old) => {}
        other => {
            return Err(match go::strconv::parse_u64(other.as_bytes(), 10) {
                Ok(_) => Failure::modified(resource, name),
                Err(error) => Failure::storage(error.to_string()),
            });
        }
    }
    Ok(())
}

/// Whether two states differ in nothing but the times, and so the order, of their field owners.
fn is_unchanged(old: &Value, new: &Value) -> bool {
    let split = |object: &Value| {
        let mut object = object.clone();
        let mut entries = view::take_managed_fields(&mut object).unwrap_or_default();
        let timeless = |entry: &mut Value| {
            object::remove(entry, "time");
            entry.to_string()
        };
        let mut entries: Vec<String> = entries
            .as_array_mut()
            .into_iter()
            .flatten()
            .map(timeless)
            .collect();
        entries.sort();
        (object, entries)
    };
    old["spec"] == new["spec"] && old["status"] == new["status"] && split(old) == split(new)
}

/// Whether this update completes a deletion that was waiting for finalizers.
fn completes_deletion(resource: &Resource, new: &Value) -> bool {
    object::is_deleting(new)
        && !super::delete::has_finalizers(resource, new)
        && object::int(new, "metadata.deletionGracePeriodSeconds").unwrap_or(0) == 0
}

/// Fills in what a client can't change, runs defaults, admission and validation.
async fn prepare<'a>(
    context: &'a Context,
    resource: &Resource,
    old: &Value,
    new: &mut Value,
) -> Result<Option<tokio::sync::MutexGuard<'a, ()>>, Failure> {
    let subresource = context.info.subresource.as_str();
    object::copy(old, new, "metadata.name");
    // What another version stored may lack defaults, which must not count as changes.
    let old = &mut view::for_update(resource, old);
    view::take_managed_fields(old);
    resource.apply_defaults(old);
    resource.apply_defaults(new);
    let request = context.admission(Operation::Update, resource, new, old);
    request.mutate(new).await?;
    let mut allocation = None;
    if subresource.is_empty() {
        if resource.is(&resources::SERVICES) {
            super::services::keep_addresses(old, new);
        }
        allocation = admission::allocate(context, resource, new, old).await?;
        escalation::check(context, resource, Some(old), new).await?;
    }
    super::create::check(context, resource, new, Some(old))?;
    request.validate(new).await?;
    Ok(allocation)
}
