//! Conversion webhooks of CustomResourceDefinitions.
//!
//! Handlers convert what they read to the request's version, and what they write to the storage
//! version. For kinds without a webhook this does nothing, and `Resource` converts by itself.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use kube_api::names;
use kube_api::object::{self, at, entries, list, strings, text};
use kube_api::resources::Resource;
use serde_json::{Value, json};

use crate::app::App;
use crate::cached::Cached;
use crate::status::Failure;
use crate::webhook::Webhook;

const TIMEOUT: Duration = Duration::from_secs(30);

/// An object in the version of `kind`.
pub(crate) async fn to_served<'a>(
    app: &App,
    kind: &Resource,
    object: &'a Value,
) -> Result<Cow<'a, Value>, Failure> {
    Ok(match one(app, kind, object, &kind.api_version()).await? {
        Some(converted) => Cow::Owned(converted),
        None => Cow::Borrowed(object),
    })
}

/// Converts an object to the version in which it is written to etcd.
pub(crate) async fn encode(app: &App, kind: &Resource, object: &mut Value) -> Result<(), Failure> {
    if let Some(custom) = &kind.custom
        && let Some(converted) = one(app, kind, object, &custom.storage_version).await?
    {
        *object = converted;
    }
    kind.encode(object);
    Ok(())
}

/// Converts objects to the version of `kind`, with at most one call.
pub(crate) async fn all_to_served(
    app: &App,
    kind: &Resource,
    objects: &mut [Arc<Value>],
) -> Result<(), Failure> {
    let Some(hook) = webhook(kind) else {
        return Ok(());
    };
    let wanted = kind.api_version();
    let others = Vec::from_iter(objects.iter_mut().filter(|own| own["apiVersion"] != wanted));
    if others.is_empty() {
        return Ok(());
    }
    let sent = others.iter().map(|own| Value::clone(own)).collect();
    let converted = Box::pin(call(app, kind, hook, sent, &wanted)).await?;
    for (slot, object) in others.into_iter().zip(converted) {
        *slot = Arc::new(object);
    }
    Ok(())
}

/// Like [`all_to_served`], for objects from a watch cache.
pub(crate) async fn cached_to_served(
    app: &App,
    kind: &Resource,
    objects: &mut [Cached],
) -> Result<(), Failure> {
    if webhook(kind).is_some() {
        let mut values = Vec::from_iter(objects.iter().map(Cached::value));
        all_to_served(app, kind, &mut values).await?;
        for (slot, value) in objects.iter_mut().zip(values) {
            *slot = Cached::Parsed(value);
        }
    }
    Ok(())
}

fn webhook(kind: &Resource) -> Option<&Value> {
    kind.custom.as_ref()?.conversion_webhook.as_ref()
}

/// `None` if no call is needed.
async fn one(
    app: &App,
    kind: &Resource,
    object: &Value,
    wanted: &str,
) -> Result<Option<Value>, Failure> {
    let Some(hook) = webhook(kind).filter(|_| object["apiVersion"] != wanted) else {
        return Ok(None);
    };
    Ok(
        Box::pin(call(app, kind, hook, vec![object.clone()], wanted))
            .await?
            .pop(),
    )
}

/// Converts at least one object to the `wanted` API version.
async fn call(
    app: &App,
    kind: &Resource,
    hook: &Value,
    mut objects: Vec<Value>,
    wanted: &str,
) -> Result<Vec<Value>, Failure> {
    let load = |object: &mut Value| kind.custom.iter().for_each(|custom| custom.load(object));
    objects.iter_mut().for_each(load);
    let subject = format!("{}, Kind={}", text(&objects[0], "apiVersion"), kind.kind);
    let failure = |why: String| Failure::storage(format!("conversion webhook for {subject} {why}"));
    let mut converted = exchange(app, hook, &objects, wanted)
        .await
        .map_err(|why| failure(format!("failed: {why}")))?;
    let (found, expected) = (converted.len(), objects.len());
    if found != expected {
        return Err(failure(format!(
            "returned {found} objects, expected {expected}"
        )));
    }
    for (new, old) in converted.iter_mut().zip(&objects) {
        check_identity(old, new, wanted)
            .map_err(|why| failure(format!("returned invalid object: {why}")))?;
        restore_metadata(old, new)
            .map_err(|why| failure(format!("returned invalid metadata: {why}")))?;
        load(new);
    }
    Ok(converted)
}

async fn exchange(
    app: &App,
    hook: &Value,
    objects: &[Value],
    wanted: &str,
) -> Result<Vec<Value>, String> {
    let version = strings(hook, "conversionReviewVersions")
        .find(|version| matches!(*version, "v1" | "v1beta1"))
        .ok_or("no supported conversion review versions")?;
    let (uid, api_version) = (component::uuid(), format!("apiextensions.k8s.io/{version}"));
    let review = json!({"apiVersion": api_version, "kind": "ConversionReview",
        "request": {"uid": uid, "desiredAPIVersion": wanted, "objects": objects}});
    let webhook = Webhook::from_client_config(&app.caches, &hook["clientConfig"], TIMEOUT).await;
    let answer = webhook.map_err(|e| e.to_string())?.post(&review).await?;
    let (response, is_strict) = (&answer["response"], version == "v1");
    let [answered_version, answered_kind] =
        ["apiVersion", "kind"].map(|field| text(&answer, field));
    Err(
        match (
            text(response, "result.status"),
            text(response, "result.message"),
        ) {
            _ if is_strict
                && (answered_version != api_version || answered_kind != "ConversionReview") =>
            {
                format!(
                    "expected webhook response of {api_version}, Kind=ConversionReview, got {answered_version}, Kind={answered_kind}"
                )
            }
            _ if !response.is_object() => "no response provided".to_owned(),
            _ if is_strict && response["uid"] != uid => {
                format!(
                    "expected response.uid={uid:?}, got {}",
                    go::quote(text(response, "uid"))
                )
            }
            ("Success", _) => return Ok(list(response, "convertedObjects").to_vec()),
            (status, "") => format!("response.result.status was '{status}', not 'Success'"),
            (_, message) => message.to_owned(),
        },
    )
}

fn check_identity(old: &Value, new: &Value, wanted: &str) -> Result<(), String> {
    for (name, expected, found) in [
        ("groupVersion", wanted, text(new, "apiVersion")),
        ("kind", text(old, "kind"), text(new, "kind")),
    ] {
        if expected != found {
            return Err(format!(
                "invalid {name} (expected {expected}, received {found})"
            ));
        }
    }
    for (name, field) in [("name", "name"), ("namespace", "namespace"), ("UID", "uid")] {
        let [expected, found] = [old, new].map(|object| text(&object["metadata"], field));
        if expected != found {
            return Err(format!("must have the same {name}: {expected} != {found}"));
        }
    }
    Ok(())
}

/// Of the metadata, a webhook may change only labels and annotations.
fn restore_metadata(old: &Value, new: &mut Value) -> Result<(), String> {
    let mut metadata = old["metadata"].clone();
    for field in ["labels", "annotations"] {
        let given = &new["metadata"];
        if !matches!(at(given, field), Value::Null | Value::Object(_)) {
            return Err(format!("invalid metadata.{field} in converted object"));
        }
        for (key, value) in entries(given, field) {
            let Some(value) = value.as_str() else {
                return Err(format!(
                    "metadata.{field}[{key}] must be a string in converted object"
                ));
            };
            let mut problems = names::qualified_name(&key.to_lowercase());
            if field == "labels" {
                problems = [names::qualified_name(key), names::label_value(value)].concat();
            }
            if let Some(problem) = problems.first() {
                return Err(format!(
                    "metadata.{field}: Invalid value: {}: {problem}",
                    go::quote(key)
                ));
            }
        }
        object::copy(given, &mut metadata, field);
    }
    new["metadata"] = metadata;
    Ok(())
}
