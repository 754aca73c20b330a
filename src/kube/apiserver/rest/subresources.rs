//! Subresources that are not simply parts of the object: scale, binding, eviction,
//! token, approval.

use component::{now, uuid};
use http::Method;
use kube_api::object::{self, at, set, text};
use kube_api::resources::Resource;
use kube_api::selector::selector_text;
use kube_api::validate::FieldError;
use serde_json::{Value, json};

use super::create::parse;
use super::update::change;
use super::{Answer, Context, delete, formatted};
use crate::status::{self, Failure};

/// The `Scale` of a workload.
fn scale_of(object: &Value) -> Value {
    let selector = at(object, "spec.selector");
    let selector = if selector["matchLabels"].is_object() || selector["matchExpressions"].is_array()
    {
        selector_text(selector)
    } else {
        // A ReplicationController's selector is a plain map.
        selector_text(&json!({"matchLabels": selector}))
    };
    let meta = |field: &str| at(object, &format!("metadata.{field}")).clone();
    json!({"kind": "Scale", "apiVersion": "autoscaling/v1",
        "metadata": {"name": meta("name"), "namespace": meta("namespace"), "uid": meta("uid"),
            "resourceVersion": meta("resourceVersion"), "creationTimestamp": meta("creationTimestamp")},
        "spec": {"replicas": object::int(object, "spec.replicas").unwrap_or(0)},
        "status": {"replicas": object::int(object, "status.replicas").unwrap_or(0),
            "selector": selector}})
}

/// GET, PUT and PATCH of `…/scale`.
pub async fn scale(
    context: &Context,
    resource: &Resource,
    method: &Method,
    bytes: &[u8],
) -> Answer {
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    if *method == Method::GET {
        let found = context.app.read(resource, namespace, name).await?;
        let (object, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
        return Ok(formatted(200, &scale_of(&object), context.accept.yaml));
    }
    let patch: Value = if context.content_type == "application/apply-patch+yaml" {
        let text = String::from_utf8_lossy(bytes);
        go::yaml::parse_documents(&text)
            .map_err(|e| Failure::bad_request(e.to_string()))?
            .into_iter()
            .next()
            .unwrap_or(Value::Null)
    } else {
        match context.content_type.as_str() {
            ""
            | "application/json"
            | "application/yaml"
            | "application/vnd.kubernetes.protobuf" => parse(context, bytes)?,
            _ => serde_json::from_slice(bytes).map_err(|e| Failure::bad_request(e.to_string()))?,
        }
    };
    let put = *method == Method::PUT;
    let version = object::resource_version(&patch).to_string();
    let retry = version.is_empty() || !put;
    let mut make = |old: &Value| {
        let current = scale_of(old);
        let wanted = if put {
            patch.clone()
        } else if context.content_type == "application/json-patch+json" {
            kube_api::patch::json_patch(&current, &patch)
                .map_err(|e| Failure::bad_request(e.to_string()))?
        } else {
            kube_api::patch::merge_patch(&current, &patch)
        };
        let replicas = match at(&wanted, "spec.replicas") {
            Value::Null => 0,
            Value::Number(n) if n.is_i64() => n.as_i64().unwrap_or(0),
            _ => {
                return Err(Failure::bad_request(
                    "Scale in version \"v1\" cannot be handled as a Scale: json: cannot unmarshal string into Go struct field ScaleSpec.spec.replicas of type int32",
                ));
            }
        };
        if replicas < 0 {
            let error = FieldError::invalid(
                "spec.replicas",
                &json!(replicas),
                "must be greater than or equal to 0",
            );
            return Err(Failure::invalid_kind(
                "autoscaling",
                "Scale",
                name,
                &[error],
            ));
        }
        let mut new = old.clone();
        set(&mut new, "spec.replicas", json!(replicas));
        let given = object::resource_version(&wanted);
        if given.is_empty() {
            object::remove(&mut new, "metadata.resourceVersion");
        } else {
            set(&mut new, "metadata.resourceVersion", json!(given));
        }
        Ok(new)
    };
    let changed = change(context, resource, retry, &mut make).await?;
    Ok(formatted(200, &scale_of(&changed), context.accept.yaml))
}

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

/// Like [`change`], but without the split of spec and status and without validation.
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
