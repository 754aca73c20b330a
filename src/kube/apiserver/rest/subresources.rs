//! Subresources that are not simply parts of the object: binding and eviction.

use component::now;
use kube_api::object::{self, at, set, text};
use kube_api::resources::{BINDINGS, EVICTIONS, Resource};
use serde_json::{Value, json};

use super::{Context, HandlerResult, admission, delete, formatted_response, options};
use crate::status::{self, Failure};

/// POST of `pods/<name>/binding`, which assigns a Pod to a node.
pub(crate) async fn bind(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let binding = admission::admit_posted(context, resource, &BINDINGS, bytes).await?;
    let node = text(&binding, "target.name").to_string();

    check_name(context, &binding, "Binding")?;
    let errors: Vec<String> = validation::binding(&binding)
        .iter()
        .map(ToString::to_string)
        .collect();
    // Kubernetes reports these as a plain error, not as an invalid object.
    match errors.as_slice() {
        [] => {}
        [one] => return Err(Failure::storage(one)),
        all => return Err(Failure::storage(format!("[{}]", all.join(", ")))),
    }
    let uid = object::uid(&binding).to_string();
    let mut make = |old: &Value| {
        check_bindable(resource, old, &uid)?;
        let mut new = old.clone();
        object::remove(&mut new, "status.nominatedNodeName");
        object::remove(&mut new, "metadata.resourceVersion");
        set(&mut new, "spec.nodeName", json!(node));
        for (key, value) in object::entries(&binding, "metadata.annotations") {
            object::set_annotation(&mut new, key, value.as_str().unwrap_or(""));
        }
        for (key, value) in object::entries(&binding, "metadata.labels") {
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
    update_unvalidated(context, resource, &mut make).await?;
    Ok(formatted_response(
        201,
        &status::success(201),
        context.accept.format,
    ))
}

fn check_name(context: &Context, body: &Value, kind: &str) -> Result<(), Failure> {
    if object::name(body) == context.info.name {
        return Ok(());
    }
    Err(Failure::bad_request(format!(
        "name in URL does not match name in {kind} object"
    )))
}

/// `uid` is the one that the Binding expects; empty for any.
fn check_bindable(resource: &Resource, pod: &Value, uid: &str) -> Result<(), Failure> {
    let (name, found, node) = (
        object::name(pod),
        object::uid(pod),
        text(pod, "spec.nodeName"),
    );
    if !uid.is_empty() && uid != found {
        let why =
            format!("Precondition failed: UID in precondition: {uid}, UID in object meta: {found}");
        return Err(Failure::conflict(resource, name, &why));
    }
    let why = if object::is_deleting(pod) {
        "is being deleted, cannot be assigned to a host"
    } else if !node.is_empty() {
        &format!("is already assigned to node {node:?}")
    } else if at(pod, "spec.schedulingGates").is_array() {
        "has non-empty .spec.schedulingGates"
    } else {
        return Ok(());
    };
    let message =
        format!("Operation cannot be fulfilled on pods/binding {name:?}: pod {name} {why}");
    Err(
        Failure::new(409, "Conflict", message).with_details(status::kind_details(
            "",
            "pods/binding",
            name,
        )),
    )
}

/// Like [`super::update::change`], but without the split of spec and status and without validation.
async fn update_unvalidated(
    context: &Context,
    resource: &Resource,
    make: &mut super::update::Updater<'_>,
) -> Result<Value, Failure> {
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    for _ in 0..10 {
        let Some((old, revision)) = context.app.read(resource, namespace, name).await? else {
            return Err(Failure::not_found(resource, name));
        };
        let mut new = make(&old)?;
        if context.query.dry_run()
            || new == old
            || context.app.write(resource, &mut new, revision).await?
        {
            return Ok(new);
        }
    }
    Err(Failure::modified(resource, name))
}

/// POST of `pods/<name>/eviction`.
pub(crate) async fn evict(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let eviction = admission::admit_posted(context, resource, &EVICTIONS, bytes).await?;
    check_name(context, &eviction, "Eviction")?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let found = context.app.read(resource, namespace, name).await?;
    let (pod, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    let options = at(&eviction, "deleteOptions");
    let mut options = if options.is_object() {
        options.clone()
    } else {
        json!({})
    };
    if context.query.dry_run() {
        set(&mut options, "dryRun", json!(["All"]));
    }
    options::check_deletion(&options)?;
    let dry_run = options::is_dry_run(&options);
    super::eviction::allow(context, &pod, dry_run).await?;
    if !dry_run {
        let mut make = |old: &Value| {
            delete::check_preconditions(resource, old, &options)?;
            Ok(with_disruption_condition(old))
        };
        let marked = update_unvalidated(context, resource, &mut make).await?;
        if let Some(version) = options.pointer_mut("/preconditions/resourceVersion") {
            *version = object::resource_version(&marked).into();
        }
    }
    delete::delete_one(context, resource, namespace, name, &options).await?;
    Ok(formatted_response(
        201,
        &status::success(201),
        context.accept.format,
    ))
}

/// The Pod with the condition that tells its controller why it is being deleted.
fn with_disruption_condition(pod: &Value) -> Value {
    let mut pod = pod.clone();
    if !object::is_condition_true(&pod, "DisruptionTarget") {
        let condition = json!({"type": "DisruptionTarget", "status": "True",
            "reason": "EvictionByEvictionAPI", "message": "Eviction API: evicting",
            "lastProbeTime": null, "lastTransitionTime": kube_api::time::rfc3339(now())});
        object::set_condition(&mut pod, condition);
    }
    pod
}
