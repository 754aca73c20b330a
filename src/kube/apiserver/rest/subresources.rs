//! Subresources that are not simply parts of the object: binding and eviction.

use component::now;
use kube_api::object::{self, at, set, text};
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::codec::parse;
use super::{Answer, Context, delete, formatted};
use crate::admission::Operation;
use crate::status::{self, Failure};

/// POST of `pods/<name>/binding`, which assigns a Pod to a node.
pub async fn bind(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let mut binding = parse(context, bytes)?;
    context
        .admission(Operation::Create, resource, &binding, &Value::Null)
        .admit(&mut binding)
        .await?;
    let node = text(&binding, "target.name").to_string();
    let name = context.info.name.clone();
    if node.is_empty() {
        return Err(Failure::bad_request("target.name is required"));
    }
    let uid = object::uid(&binding).to_string();
    let mut make = |old: &Value| {
        if !uid.is_empty() && uid != object::uid(old) {
            return Err(Failure::conflict(
                resource,
                &name,
                &format!(
                    "Precondition failed: UID in precondition: {uid}, UID in object meta: {}",
                    object::uid(old)
                ),
            ));
        }
        if object::deleting(old) {
            return Err(Failure::conflict(
                resource,
                &name,
                &format!("pod {name} is being deleted, cannot be assigned to a host"),
            ));
        }
        let current = text(old, "spec.nodeName");
        if !current.is_empty() {
            return Err(Failure::conflict(
                resource,
                &name,
                &format!("pod {name} is already assigned to node \"{current}\""),
            ));
        }
        let mut new = old.clone();
        object::remove(&mut new, "metadata.resourceVersion");
        set(&mut new, "spec.nodeName", json!(node));
        for (key, value) in object::map(&binding, "metadata.annotations")
            .into_iter()
            .flatten()
        {
            object::set_annotation(&mut new, key, value.as_str().unwrap_or(""));
        }
        for (key, value) in object::map(&binding, "metadata.labels")
            .into_iter()
            .flatten()
        {
            new["metadata"]["labels"][key] = json!(value.as_str().unwrap_or(""));
        }
        let time = kube_api::time::rfc3339(now());
        object::set_condition(
            &mut new,
            json!({"type": "PodScheduled", "status": "True",
            "lastProbeTime": null, "lastTransitionTime": time}),
        );
        Ok(new)
    };
    // A binding changes both spec and status, so it bypasses the usual separation.
    write_whole(context, resource, &mut make).await?;
    Ok(formatted(201, &status::success(201), context.accept.yaml))
}

/// Like [`super::update::change`], but without the split of spec and status and without validation.
async fn write_whole(
    context: &Context,
    resource: &Resource,
    make: &mut super::update::Make<'_>,
) -> Result<Value, Failure> {
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    for _ in 0..10 {
        let Some((old, revision)) = context.app.read(resource, namespace, name).await? else {
            return Err(Failure::not_found(resource, name));
        };
        let mut new = make(&old)?;
        if context.query.dry_run() {
            return Ok(new);
        }
        let key = resource.key(namespace, name);
        let written = context
            .app
            .etcd
            .put(&key, crate::app::stored(&new), revision, 0)
            .await?;
        if let crate::etcd::Written::Done(revision) = written {
            set(
                &mut new,
                "metadata.resourceVersion",
                json!(revision.to_string()),
            );
            return Ok(new);
        }
    }
    Err(Failure::modified(resource, name))
}

/// POST of `pods/<name>/eviction`.
pub async fn evict(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let mut eviction = parse(context, bytes)?;
    context
        .admission(Operation::Create, resource, &eviction, &Value::Null)
        .admit(&mut eviction)
        .await?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let found = context.app.read(resource, namespace, name).await?;
    let (pod, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    super::eviction::allow(context, &pod).await?;
    let options = at(&eviction, "deleteOptions");
    let mut options = if options.is_object() {
        options.clone()
    } else {
        json!({})
    };
    if context.query.dry_run() {
        set(&mut options, "dryRun", json!(["All"]));
    }
    super::options::check_deletion(&options)?;
    delete::delete_one(context, resource, namespace, name, &options).await?;
    Ok(formatted(201, &status::success(201), context.accept.yaml))
}
