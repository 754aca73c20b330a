//! Subresources that are not simply parts of the object: binding, eviction,
//! token, approval.

use component::{now, uuid};
use kube_api::object::{self, at, set, text};
use kube_api::resources::Resource;
use kube_api::validate::FieldError;
use serde_json::{Value, json};

use super::codec::parse;
use super::{Answer, Context, delete, formatted};
use crate::status::{self, Failure};

/// POST of `pods/<name>/binding`, which assigns a Pod to a node.
pub async fn bind(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let binding = parse(context, bytes)?;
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
    let eviction = parse(context, bytes)?;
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

/// POST of `serviceaccounts/<name>/token`.
pub async fn token(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let mut request = parse(context, bytes)?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let found = context.app.read(resource, namespace, name).await?;
    let (account, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    let tokens = &context.app.authenticator.tokens;
    let wanted = object::int(&request, "spec.expirationSeconds").unwrap_or(3600);
    if wanted < 600 {
        let error = FieldError::invalid(
            "spec.expirationSeconds",
            &json!(wanted),
            "may not specify a duration less than 10 minutes",
        );
        return Err(Failure::invalid_kind(
            "authentication.k8s.io",
            "TokenRequest",
            "",
            &[error],
        ));
    }
    let limit = context.app.settings.max_token_seconds;
    let seconds = if limit > 0 { wanted.min(limit) } else { wanted };
    let mut audiences = at(&request, "spec.audiences").clone();
    if !audiences.is_array() || object::list(&request, "spec.audiences").is_empty() {
        audiences = json!(tokens.audiences);
    }
    let issued = now();
    let mut bound = json!({"namespace": namespace,
        "serviceaccount": {"name": name, "uid": object::uid(&account)}});
    let reference = at(&request, "spec.boundObjectRef");
    if reference.is_object() {
        let kind = text(reference, "kind").to_lowercase();
        bound[&kind] = json!({"name": text(reference, "name"), "uid": text(reference, "uid")});
    }
    let claims = json!({"iss": tokens.issuer(), "sub": format!("system:serviceaccount:{namespace}:{name}"),
        "aud": audiences, "exp": issued + seconds, "iat": issued, "nbf": issued, "jti": uuid(),
        "kubernetes.io": bound});
    let signed = tokens
        .sign(&claims)
        .ok_or_else(|| Failure::internal("no --service-account-signing-key-file"))?;
    set(&mut request, "kind", json!("TokenRequest"));
    set(
        &mut request,
        "apiVersion",
        json!("authentication.k8s.io/v1"),
    );
    set(
        &mut request,
        "metadata",
        json!({"name": name, "namespace": namespace,
        "creationTimestamp": kube_api::time::rfc3339(issued)}),
    );
    set(&mut request, "spec.audiences", audiences);
    set(&mut request, "spec.expirationSeconds", json!(seconds));
    object::set_default(&mut request, "spec.boundObjectRef", Value::Null);
    set(
        &mut request,
        "status",
        json!({"token": signed,
        "expirationTimestamp": kube_api::time::rfc3339(issued + seconds)}),
    );
    Ok(formatted(201, &request, context.accept.yaml))
}
