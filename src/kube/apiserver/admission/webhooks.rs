//! MutatingAdmissionWebhook and ValidatingAdmissionWebhook.

use std::time::Duration;

use go::quote;
use kube_api::object::{entries, flag, int, list, map, strings, text};
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};

use super::expressions::Expressions;
use super::matching::{View, is_selected};
use super::{Request, Verdict};
use crate::status::Failure;
use crate::webhook::{Unusable, Webhook};

pub(crate) async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let hooks = matching_webhooks(request, &resources::MUTATING_WEBHOOK_CONFIGURATIONS).await?;
    let mut reinvocable = Vec::new();
    for (hook, view) in &hooks {
        if let Some(response) = call(view, hook, object).await? {
            patch(view, hook, &response, object).await?;
            if hook["reinvocationPolicy"] == "IfNeeded" {
                reinvocable.push((hook, view, object.clone()));
            }
        }
    }
    for (hook, view, seen) in reinvocable {
        if seen != *object
            && let Some(response) = call(view, hook, object).await?
        {
            patch(view, hook, &response, object).await?;
        }
    }
    Ok(())
}

pub(crate) async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    let hooks = matching_webhooks(request, &resources::VALIDATING_WEBHOOK_CONFIGURATIONS).await?;
    for (hook, view) in &hooks {
        call(view, hook, object).await?;
    }
    Ok(())
}

/// The webhooks with a rule for this request.
async fn matching_webhooks<'a>(
    request: &'a Request<'a>,
    kind: &Resource,
) -> Result<Vec<(Value, View<'a>)>, Failure> {
    // A broken webhook must not prevent its own removal.
    if request.resource.group == kind.group {
        return Ok(Vec::new());
    }
    let configurations = request.list(kind).await?;
    let hooks = configurations.iter().flat_map(|own| list(own, "webhooks"));
    Ok(hooks
        .filter_map(|hook| View::matching(request, hook, "rules").map(|view| (hook.clone(), view)))
        .collect())
}

async fn meets_conditions(
    request: &Request<'_>,
    hook: &Value,
    described: &Value,
) -> Result<bool, Failure> {
    if list(hook, "matchConditions").is_empty() {
        return Ok(true);
    }
    match Expressions::new(request, described)
        .conditions_hold(hook)
        .await
    {
        Ok(hold) => Ok(hold),
        Err(_) if hook["failurePolicy"] == "Ignore" => Ok(false),
        Err(why) => Err(request.forbidden(why)),
    }
}

/// The response of a webhook that allows the request; `None` if it was skipped or failed open.
async fn call(view: &View<'_>, hook: &Value, object: &Value) -> Result<Option<Value>, Failure> {
    let request = view.request;
    if !is_selected(request, hook, object).await? {
        return Ok(None);
    }
    let described = view.describe(object).await?;
    if !Box::pin(meets_conditions(request, hook, &described)).await? {
        return Ok(None);
    }
    let name = text(hook, "name");
    let response = match Box::pin(exchange(request, hook, described)).await {
        Ok(response) => response,
        Err(error) => {
            let error = format!("failed calling webhook {}: {error}", quote(name));
            if hook["failurePolicy"] != "Ignore" {
                return Err(Failure::internal(error));
            }
            component::log::warning(
                "dispatcher.go",
                &format!("Failed calling webhook, failing open {name}: {error}"),
            );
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

async fn exchange(
    request: &Request<'_>,
    hook: &Value,
    mut described: Value,
) -> Result<Value, String> {
    let version = strings(hook, "admissionReviewVersions")
        .find(|version| matches!(*version, "v1" | "v1beta1"))
        .unwrap_or("v1");
    let uid = component::uuid();
    described["uid"] = json!(uid);
    let review = json!({"apiVersion": format!("admission.k8s.io/{version}"), "kind": "AdmissionReview",
        "request": described});
    let timeout = Duration::from_secs(int(hook, "timeoutSeconds").unwrap_or(10).unsigned_abs());
    let failed = |why: String| format!("failed to call webhook: {why}");
    let webhook =
        Webhook::from_client_config(&request.app.caches, &hook["clientConfig"], timeout).await;
    let webhook = webhook.map_err(|error| match error {
        Unusable::Config(_) => error.to_string(),
        Unusable::NoService { .. } => failed(error.to_string()),
    })?;
    let answer = webhook.post(&review).await.map_err(failed)?;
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

/// Applies a response's JSON patch, if it has one.
async fn patch(view: &View<'_>, hook: &Value, response: &Value, object: &mut Value) -> Verdict {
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
    let patched = kube_api::patch::json_patch(&view.show(object).await?, &operations)
        .map_err(Failure::internal)?;
    if !patched.is_object() || patched["kind"] != object["kind"] {
        return Err(Failure::internal(format!(
            "admission webhook {} changed the kind of the object",
            hook["name"]
        )));
    }
    *object = view.restore(patched).await?;
    Ok(())
}
