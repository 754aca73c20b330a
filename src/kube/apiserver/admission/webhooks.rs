//! MutatingAdmissionWebhook and ValidatingAdmissionWebhook.

use std::time::Duration;

use go::quote;
use kube_api::kubeconfig::ResolvedContext;
use kube_api::object::{self, at, entries, flag, int, list, map, strings, text};
use kube_api::resources::{self, NAMESPACES, Resource};
use kube_api::selector::LabelSelector;
use serde_json::{Value, json};

use super::{Operation, Request, Verdict};
use crate::authz::non_empty;
use crate::status::Failure;
use crate::webhook::Webhook;

pub async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let hooks = matching_webhooks(request, &resources::MUTATING_WEBHOOK_CONFIGURATIONS).await?;
    let mut reinvocable = Vec::new();
    for hook in &hooks {
        if let Some(response) = call(request, hook, object).await? {
            patch(request, hook, &response, object)?;
            if hook["reinvocationPolicy"] == "IfNeeded" {
                reinvocable.push((hook, object.clone()));
            }
        }
    }
    for (hook, seen) in reinvocable {
        if seen != *object
            && let Some(response) = call(request, hook, object).await?
        {
            patch(request, hook, &response, object)?;
        }
    }
    Ok(())
}

pub async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    for hook in matching_webhooks(request, &resources::VALIDATING_WEBHOOK_CONFIGURATIONS).await? {
        call(request, &hook, object).await?;
    }
    Ok(())
}

/// The webhooks with a rule for this request.
async fn matching_webhooks(request: &Request<'_>, kind: &Resource) -> Result<Vec<Value>, Failure> {
    // A broken webhook must not prevent its own removal.
    if request.resource.group == kind.group {
        return Ok(Vec::new());
    }
    let configurations = request.list(kind).await?;
    let hooks = configurations.iter().flat_map(|own| list(own, "webhooks"));
    Ok(hooks
        .filter(|hook| {
            list(hook, "rules")
                .iter()
                .any(|rule| matches(rule, request))
        })
        .cloned()
        .collect())
}

fn matches(rule: &Value, request: &Request<'_>) -> bool {
    let kind = request.resource;
    let covers = |pattern: &str, value: &str| pattern == "*" || pattern == value;
    let has = |field: &str, value: &str| strings(rule, field).any(|pattern| covers(pattern, value));
    has("operations", request.operation.name())
        && has("apiGroups", &kind.group)
        && has("apiVersions", &kind.version)
        && rule["scope"]
            != if kind.namespaced {
                "Cluster"
            } else {
                "Namespaced"
            }
        && strings(rule, "resources").any(|pattern| {
            let (plural, subresource) = pattern.split_once('/').unwrap_or((pattern, ""));
            covers(plural, &kind.plural) && covers(subresource, request.subresource)
        })
}

async fn is_selected(request: &Request<'_>, hook: &Value, new: &Value) -> Result<bool, Failure> {
    let selects = |field: &str, object: &Value| {
        hook[field].is_null()
            || LabelSelector::from_object(&hook[field]).matches(at(object, "metadata.labels"))
    };
    let in_namespace = if request.resource.namespaced {
        let namespace = request.find(&NAMESPACES, request.namespace).await?;
        selects("namespaceSelector", &namespace.unwrap_or_default())
    } else {
        !request.resource.is(&NAMESPACES)
            || selects(
                "namespaceSelector",
                if new.is_null() { request.old } else { new },
            )
    };
    Ok(in_namespace
        && [new, request.old]
            .iter()
            .any(|object| !object.is_null() && selects("objectSelector", object)))
}

/// The response of a webhook that allows the request; `None` if it was skipped or failed open.
async fn call(
    request: &Request<'_>,
    hook: &Value,
    object: &Value,
) -> Result<Option<Value>, Failure> {
    if !is_selected(request, hook, object).await? {
        return Ok(None);
    }
    let name = text(hook, "name");
    let response = match Box::pin(exchange(request, hook, object)).await {
        Ok(response) => response,
        Err(error) => {
            let error = format!("failed calling webhook {}: {error}", quote(name));
            if hook["failurePolicy"] != "Ignore" {
                return Err(Failure::internal(error));
            }
            go::klog::warning(&format!(
                "Failed calling webhook, failing open {name}: {error}"
            ));
            return Ok(None);
        }
    };
    for warning in strings(&response, "warnings") {
        request.notes.warn(warning.to_owned());
    }
    for (key, value) in entries(&response, "auditAnnotations") {
        request
            .notes
            .annotate(&format!("{name}/{key}"), value.as_str().unwrap_or(""));
    }
    if flag(&response, "allowed") {
        Ok(Some(response))
    } else {
        Err(denial(name, &response["status"]))
    }
}

fn denial(name: &str, status: &Value) -> Failure {
    let explanation = match (text(status, "message"), text(status, "reason")) {
        ("", "") => " without explanation".to_owned(),
        ("", why) | (why, _) => format!(": {why}"),
    };
    let code = int(status, "code").unwrap_or(0).clamp(400, 599) as u16;
    let reason = [
        "BadRequest",
        "Conflict",
        "Forbidden",
        "InternalError",
        "Invalid",
    ]
    .into_iter()
    .find(|known| status["reason"] == *known);
    let message = format!(
        "admission webhook {} denied the request{explanation}",
        quote(name)
    );
    let details = map(status, "details")
        .cloned()
        .map_or(Value::Null, Value::Object);
    Failure {
        details,
        ..Failure::new(code, reason.unwrap_or(""), message)
    }
}

async fn exchange(request: &Request<'_>, hook: &Value, object: &Value) -> Result<Value, String> {
    if !list(hook, "matchConditions").is_empty() {
        return Err("matchConditions need CEL, which kubedrill does not implement".into());
    }
    let version = strings(hook, "admissionReviewVersions")
        .find(|version| matches!(*version, "v1" | "v1beta1"))
        .unwrap_or("v1");
    let uid = component::uuid();
    let review = json!({"apiVersion": format!("admission.k8s.io/{version}"), "kind": "AdmissionReview",
        "request": review_request(request, &uid, object)});
    let answer = connect(request, hook)
        .await?
        .post(&review)
        .await
        .map_err(|e| format!("failed to call webhook: {e}"))?;
    let response = &answer["response"];
    let type_of = |own: &Value| {
        format!(
            "{}, Kind={}",
            own["apiVersion"].as_str().unwrap_or("/"),
            text(own, "kind")
        )
    };
    let problem = match text(response, "uid") {
        _ if !response.is_object() => "webhook response was absent".to_owned(),
        _ if version != "v1" => return Ok(response.clone()),
        other if other != uid => format!("expected response.uid={uid:?}, got {}", quote(other)),
        _ if type_of(&answer) != type_of(&review) => format!(
            "expected webhook response of {}, got {}",
            type_of(&review),
            type_of(&answer)
        ),
        _ if !text(response, "patch").is_empty() && response["patchType"].is_null() => {
            "webhook returned response.patch but not response.patchType".to_owned()
        }
        _ => return Ok(response.clone()),
    };
    Err(format!("received invalid webhook response: {problem}"))
}

async fn connect(request: &Request<'_>, hook: &Value) -> Result<Webhook, String> {
    let client = &hook["clientConfig"];
    let mut context = ResolvedContext::default();
    let mut set = |key: &str, value: &str| context.cluster.insert(key.to_owned(), json!(value));
    set("server", text(client, "url"));
    set("certificate-authority-data", text(client, "caBundle"));
    let seconds = int(hook, "timeoutSeconds").unwrap_or(10).unsigned_abs();
    let mut alias = None;
    if client["service"].is_object() {
        let [namespace, name, path] =
            ["namespace", "name", "path"].map(|field| text(&client["service"], field));
        let (host, port) = (
            format!("{name}.{namespace}.svc"),
            int(client, "service.port").unwrap_or(443),
        );
        let Some(service) = request
            .app
            .caches
            .find(&resources::SERVICES, namespace, name)
            .await
        else {
            let url = format!(
                "https://{host}:{port}/{}?timeout={seconds}s",
                path.trim_start_matches('/')
            );
            return Err(format!(
                "failed to call webhook: Post {url:?}: service {name:?} not found"
            ));
        };
        let address = at(&service, "spec.externalName")
            .as_str()
            .unwrap_or(text(&service, "spec.clusterIP"));
        set("server", &format!("https://{address}:{port}{path}"));
        set("tls-server-name", &host);
        alias = Some(format!("https://{host}:{port}"));
    }
    let config = kube_client::Config::from_context(&context, "kube-apiserver-admission")
        .map_err(|e| format!("could not get REST client: {e}"))?;
    let mut webhook = Webhook::new(config, Duration::from_secs(seconds), [Duration::ZERO; 2]);
    webhook.alias = alias;
    Ok(webhook)
}

/// The object as clients see it. The bodies of subresources such as `eviction` need no conversion.
fn served_object(kind: &Resource, object: &Value) -> Value {
    if object["kind"] == kind.kind {
        kind.to_served(object)
    } else {
        object.clone()
    }
}

/// The `request` of an AdmissionReview.
fn review_request(request: &Request<'_>, uid: &str, new: &Value) -> Value {
    let kind = request.resource;
    let (new, old) = (served_object(kind, new), served_object(kind, request.old));
    let subject = if new.is_null() { &old } else { &new };
    let name = if request.subresource.is_empty() {
        object::name(subject)
    } else {
        &request.name
    };
    let mut described = non_empty(&[
        ("uid", uid),
        ("name", name),
        ("namespace", request.namespace),
        ("operation", request.operation.name()),
        ("subResource", request.subresource),
        ("requestSubResource", request.subresource),
    ]);
    let api_version = text(subject, "apiVersion");
    let (group, version) = kube_api::resources::split_api_version(api_version);
    for [kind_field, resource_field] in [["kind", "resource"], ["requestKind", "requestResource"]] {
        described[kind_field] =
            json!({"group": group, "version": version, "kind": subject["kind"]});
        described[resource_field] =
            json!({"group": kind.group, "version": kind.version, "resource": kind.plural});
    }
    let options = |kind: &str| json!({"apiVersion": "meta.k8s.io/v1", "kind": kind});
    described["options"] = match request.operation {
        Operation::Create => options("CreateOptions"),
        Operation::Update => options("UpdateOptions"),
        Operation::Delete => options("DeleteOptions"),
        Operation::Connect => Value::Null,
    };
    described["userInfo"] = request.user.to_value();
    described["dryRun"] = json!(request.dry_run);
    described["object"] = new;
    described["oldObject"] = old;
    described
}

/// Applies a response's JSON patch, if it has one.
fn patch(request: &Request<'_>, hook: &Value, response: &Value, object: &mut Value) -> Verdict {
    let bytes = go::base64::decode(text(response, "patch")).map_err(Failure::internal)?;
    if bytes.is_empty() || bytes == b"[]" {
        return Ok(());
    }
    if object.is_null() {
        return Err(Failure::internal(format!(
            "admission webhook {} attempted to modify the object, which is not supported for this operation",
            hook["name"]
        )));
    }
    let operations = serde_json::from_slice(&bytes).map_err(Failure::internal)?;
    let kind = request.resource;
    let mut patched = kube_api::patch::json_patch(&served_object(kind, object), &operations)
        .map_err(Failure::internal)?;
    if !patched.is_object() || patched["kind"] != object["kind"] {
        return Err(Failure::internal(format!(
            "admission webhook {} changed the kind of the object",
            hook["name"]
        )));
    }
    if patched["kind"] == kind.kind {
        kind.decode(&mut patched).map_err(Failure::internal)?;
        patched = kind.to_stored(patched);
        kind.apply_defaults(&mut patched);
    }
    *object = patched;
    Ok(())
}
