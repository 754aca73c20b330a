//! Serves the kinds of CustomResourceDefinitions, maintains their status, and deletes their
//! objects before they go. Every API server does all of this; conditional writes settle races.

use std::sync::Arc;
use std::time::Duration;

use kube_api::apply::Writer;
use kube_api::object::{self, at, text};
use kube_api::resources::custom::{self, definition};
use kube_api::resources::{CUSTOM_RESOURCE_DEFINITIONS as DEFINITIONS, Registry, Resource};
use serde_json::{Value, json};

use crate::app::{App, CustomKinds};
use crate::status::Failure;

/// How soon to try again after an error, or while finalizers hold a definition's objects.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Serves the cached definitions at once, and follows their changes from then on.
pub(crate) async fn start(app: &Arc<App>) {
    let mut changes = app.cache(&DEFINITIONS).subscribe();
    publish(app, &mut *app.definitions.lock().await, &cached(app));
    let app = Arc::clone(app);
    tokio::spawn(async move {
        loop {
            let done = reconcile(&app).await.unwrap_or_else(|error| {
                component::log::error(
                    "naming_controller.go",
                    &format!("syncing CustomResourceDefinitions: {error}"),
                );
                false
            });
            tokio::select! {
                _ = changes.changed() => {}
                () = tokio::time::sleep(RETRY_DELAY), if !done => {}
            }
        }
    });
}

fn cached(app: &App) -> Vec<Arc<Value>> {
    app.cache(&DEFINITIONS).list("").items
}

fn revision(object: &Value) -> i64 {
    object::resource_version(object).parse().unwrap_or(0)
}

/// Returns whether nothing is left to do.
async fn reconcile(app: &App) -> Result<bool, Failure> {
    let mut done = true;
    for definition in sync(app).await? {
        if definition::is_terminating(&definition) {
            done &= finalize(app, &definition).await?;
        }
    }
    Ok(done)
}

/// Brings the served kinds and all statuses up to date, and returns the definitions.
pub(crate) async fn sync(app: &App) -> Result<Vec<Arc<Value>>, Failure> {
    let mut served = app.definitions.lock().await;
    app.caches.synced(&DEFINITIONS).await;
    let mut all = cached(app);
    // All servers must give a contested name to the same definition.
    all.sort_by_key(|definition| revision(definition));
    let (now, mut changed) = (kube_api::time::rfc3339(component::now()), Vec::new());
    for index in 0..all.len() {
        let old = &all[index];
        let is_rival = |other: &&Arc<Value>| {
            !Arc::ptr_eq(other, old) && at(other, "spec.group") == at(old, "spec.group")
        };
        let rivals: Vec<&Value> = all.iter().filter(is_rival).map(Arc::as_ref).collect();
        let status = definition::status(old, &rivals, &now);
        if status != old["status"] {
            all[index] = Arc::new(with_status(old, status, &now));
            changed.push(index);
        }
    }
    // Whoever sees the condition `Established` must find the kind.
    publish(app, &mut served, &all);
    for index in changed {
        let new = Arc::make_mut(&mut all[index]);
        let revision = revision(new);
        // If another write wins, its event causes another sync.
        app.write(&DEFINITIONS, new, revision).await?;
    }
    Ok(all)
}

fn with_status(old: &Value, status: Value, time: &str) -> Value {
    let mut new = old.clone();
    new["status"] = status;
    let writer = Writer {
        registry: Registry::builtin(),
        resource: &DEFINITIONS,
        manager: "kube-apiserver",
        subresource: "status",
        time,
    };
    writer.update(old, &mut new);
    new
}

/// Kinds whose definition hasn't changed keep their identity, and so their watches.
fn publish(app: &App, served: &mut CustomKinds, all: &[Arc<Value>]) {
    let (mut before, mut changed) = (std::mem::take(served), false);
    for definition in all {
        let name = object::name(definition);
        let inputs = [
            "metadata.uid",
            "metadata.generation",
            "status.acceptedNames",
        ]
        .map(|path| at(definition, path));
        let inputs = json!([inputs, object::is_condition_true(definition, "Established")]);
        let known = before.remove(name).filter(|(old, _)| *old == inputs);
        changed |= known.is_none();
        let build = || {
            (
                inputs,
                custom::served_versions(definition)
                    .into_iter()
                    .map(Arc::new)
                    .collect(),
            )
        };
        served.insert(name.to_owned(), known.unwrap_or_else(build));
    }
    if changed || !before.is_empty() {
        app.kinds.set_custom(
            served
                .values()
                .flat_map(|(_, kinds)| kinds.clone())
                .collect(),
        );
        app.caches.retain(&app.kinds.current());
    }
}

/// Deletes a definition's objects, and releases it if there are none. Returns whether it did.
async fn finalize(app: &App, definition: &Value) -> Result<bool, Failure> {
    // Only the location in etcd matters, and no version may be served.
    let api_version = format!("{}/v1", text(definition, "spec.group"));
    let mut kind = Resource::custom(
        &api_version,
        "",
        text(definition, "spec.names.plural"),
        Value::Null,
    );
    kind.namespaced = text(definition, "spec.scope") == "Namespaced";
    let current = app.read(&DEFINITIONS, "", object::name(definition)).await?;
    // With a stale cache, the objects could belong to a new definition of the same name.
    let Some((mut definition, revision)) =
        current.filter(|(current, _)| definition::is_terminating(current))
    else {
        return Ok(true);
    };
    if !kind.is(&DEFINITIONS) && !delete_objects(app, &kind).await? {
        return Ok(false);
    }
    let mut finalizers = object::list(&definition, "metadata.finalizers").to_vec();
    finalizers.retain(|name| name != definition::FINALIZER);
    if finalizers.is_empty() {
        app.etcd
            .delete(&DEFINITIONS.key("", object::name(&definition)), revision)
            .await?;
    } else {
        object::set(&mut definition, "metadata.finalizers", finalizers.into());
        app.write(&DEFINITIONS, &mut definition, revision).await?;
    }
    Ok(true)
}

/// Returns whether all objects are gone.
async fn delete_objects(app: &App, kind: &Resource) -> Result<bool, Failure> {
    for item in app.synced_cache(kind).await?.list("").items {
        if object::list(&item, "metadata.finalizers").is_empty() {
            let key = kind.key(object::namespace(&item), object::name(&item));
            app.etcd.delete(&key, revision(&item)).await?;
        } else if !object::is_deleting(&item) {
            let mut marked = Value::clone(&item);
            kind.mark_deleted(&mut marked, 0, component::now());
            app.write(kind, &mut marked, revision(&item)).await?;
        }
    }
    Ok(app.synced_cache(kind).await?.list("").items.is_empty())
}

/// Refuses a new object of a kind whose definition is being deleted.
pub(crate) fn allow_creation(app: &App, resource: &Resource, name: &str) -> Result<(), Failure> {
    if resource.is_builtin() {
        return Ok(());
    }
    match app
        .cache(&DEFINITIONS)
        .get(&DEFINITIONS.key("", &resource.qualified()))
    {
        Some(definition) if !object::is_deleting(&definition) => Ok(()),
        _ => Err(Failure::forbidden(
            resource,
            name,
            "create not allowed while custom resource definition is terminating",
        )),
    }
}
