//! Reviews: questions about users and permissions, answered and not stored.

use kube_api::object::{at, set, set_default, strings, text};
use kube_api::resources::Resource;
use serde_json::{Value, json};
use validation::FieldError;

use super::{Context, HandlerResult, formatted_response};
use crate::authz::{Attributes, non_empty};
use crate::status::Failure;
use crate::user::User;

/// POST of a review.
pub(crate) async fn review(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let mut object = super::codec::object(context, resource, bytes)?;
    context.notes.record_body(&object);
    set_default(&mut object, "metadata", json!({}));
    if resource.namespaced {
        set(
            &mut object,
            "metadata.namespace",
            json!(context.info.namespace),
        );
    }
    let spec = &object["spec"];
    object["status"] = match resource.kind.as_str() {
        "SelfSubjectAccessReview" => access(context, resource, spec, &context.user).await?,
        "SubjectAccessReview" | "LocalSubjectAccessReview" => {
            access(context, resource, spec, &User::from_value(spec, "user")).await?
        }
        "SelfSubjectRulesReview" => match text(spec, "namespace") {
            "" => return Err(Failure::bad_request("no namespace on request")),
            namespace => {
                let rules = context.app.authorizer.rules(&context.user, namespace).await;
                object["spec"] = json!({});
                rules
            }
        },
        "SelfSubjectReview" => {
            set(
                &mut object,
                "metadata.creationTimestamp",
                json!(kube_api::time::rfc3339(component::now())),
            );
            json!({"userInfo": context.user.to_value()})
        }
        "TokenReview" => token(context, spec).await?,
        _ => return Err(Failure::method_not_allowed()),
    };
    Ok(formatted_response(201, &object, context.accept.format))
}

/// `namespace` is that of a local review, and empty for the others.
fn validate(spec: &Value, user: &User, namespace: &str) -> Vec<FieldError> {
    let (resource, other) = (&spec["resourceAttributes"], &spec["nonResourceAttributes"]);
    let (local, given) = (!namespace.is_empty(), json!(text(resource, "namespace")));
    // Messages show the Go struct.
    let other = &other.as_object().map_or(
        Value::Null,
        |_| json!({"Path": text(other, "path"), "Verb": text(other, "verb")}),
    );
    let mut errors = Vec::new();
    if resource.is_null() == other.is_null() {
        errors.push(FieldError::invalid(
            "spec",
            other,
            "exactly one of nonResourceAttributes or resourceAttributes must be specified",
        ));
    }
    if user.name.is_empty() && user.groups.is_empty() {
        errors.push(FieldError::invalid(
            "spec.user",
            &json!(""),
            "at least one of user or group must be specified",
        ));
    }
    if local && !resource.is_null() && given != namespace {
        errors.push(FieldError::invalid(
            "spec.resourceAttributes.namespace",
            &given,
            "must match metadata.namespace",
        ));
    }
    if local && !other.is_null() {
        errors.push(FieldError::invalid(
            "spec.nonResourceAttributes",
            other,
            "disallowed on this kind of request",
        ));
    }
    errors
}

async fn access(
    context: &Context,
    kind: &Resource,
    spec: &Value,
    user: &User,
) -> Result<Value, Failure> {
    let errors = validate(spec, user, &context.info.namespace);
    if !errors.is_empty() {
        return Err(Failure::invalid_kind(&kind.group, "", "", &errors));
    }
    let asked = spec
        .get("resourceAttributes")
        .unwrap_or(at(spec, "nonResourceAttributes"));
    let get = |field: &str| text(asked, field);
    let wanted = Attributes {
        version: get("version").to_owned(),
        subresource: get("subresource").to_owned(),
        field_selector: get("fieldSelector.rawSelector").to_owned(),
        path: get("path").to_owned(),
        ..Attributes::for_object(
            get("verb"),
            get("group"),
            get("resource"),
            get("namespace"),
            get("name"),
        )
    };
    let decision = context.app.authorizer.authorize(user, &wanted).await;
    let mut status = non_empty(&[
        ("reason", &decision.reason),
        ("evaluationError", &decision.error),
    ]);
    status["allowed"] = json!(decision.allowed);
    if decision.denied {
        status["denied"] = json!(true);
    }
    Ok(status)
}

async fn token(context: &Context, spec: &Value) -> Result<Value, Failure> {
    let authenticator = &context.app.authenticator;
    if text(spec, "token").is_empty() {
        return Err(Failure::bad_request(
            "token is required for TokenReview in authentication",
        ));
    }
    let mut wanted: Vec<String> = strings(spec, "audiences").map(str::to_owned).collect();
    if wanted.is_empty() {
        wanted.clone_from(&authenticator.tokens.audiences);
    }
    Ok(
        match authenticator.token(text(spec, "token"), &wanted).await {
            Ok((user, audiences)) => {
                json!({"authenticated": true, "user": user.to_value(), "audiences": audiences})
            }
            Err(error) => json!({"user": {}, "error": error}),
        },
    )
}
