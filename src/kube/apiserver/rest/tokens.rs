//! POST of `serviceaccounts/NAME/token`.
//!
//! Source: `pkg/registry/core/serviceaccount/storage/token.go` (1.37).

use kube_api::object::{self, at, int, list, set, set_default, text};
use kube_api::resources::{NODES, PODS, Resource, SECRETS, TOKEN_REQUESTS};
use kube_api::time::rfc3339;
use serde_json::{Value, json};
use validation::FieldError;

use super::{Context, HandlerResult, admission, formatted_response};
use crate::status::{Failure, kind_details};

/// Issues a token.
pub(crate) async fn issue(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let mut request = admission::admit_posted(context, resource, &TOKEN_REQUESTS, bytes).await?;
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    let found = context.app.read(resource, namespace, name).await?;
    let (account, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    check_account(&request, &account)?;
    let seconds = lifetime_seconds(context, &request)?;
    let tokens = &context.app.authenticator.tokens;
    if list(&request, "spec.audiences").is_empty() {
        set(&mut request, "spec.audiences", json!(tokens.audiences));
    }
    let mut bound = bind(context, at(&request, "spec.boundObjectRef")).await?;
    bound["namespace"] = json!(namespace);
    bound["serviceaccount"] = identity(&account);
    let (issued, id) = (component::now(), component::uuid());
    let claims = json!({"iss": tokens.issuer(), "sub": format!("system:serviceaccount:{namespace}:{name}"),
        "aud": at(&request, "spec.audiences"), "exp": issued + seconds, "iat": issued, "nbf": issued,
        "jti": id, "kubernetes.io": bound});
    let token = tokens
        .sign(&claims)
        .ok_or_else(|| Failure::internal("no --service-account-signing-key-file"))?;
    context.notes.annotate(
        "authentication.kubernetes.io/issued-credential-id",
        &format!("JTI={id}"),
    );
    request["metadata"] = json!({"name": name, "namespace": namespace,
        "uid": object::uid(&account), "creationTimestamp": rfc3339(issued)});
    request["status"] = json!({"token": token, "expirationTimestamp": rfc3339(issued + seconds)});
    set(&mut request, "spec.expirationSeconds", json!(seconds));
    set_default(&mut request, "spec.boundObjectRef", Value::Null);
    Ok(formatted_response(201, &request, context.accept.format))
}

/// A request may name the account that it expects.
fn check_account(request: &Value, account: &Value) -> Result<(), Failure> {
    let (name, given) = (object::name(account), object::name(request));
    if !given.is_empty() && given != name {
        let why = "must match the service account name if specified";
        let error = FieldError::invalid("metadata.name", &given.into(), why);
        return Err(Failure::invalid(&TOKEN_REQUESTS, name, &[error]));
    }
    let (uid, given) = (object::uid(account), object::uid(request));
    if given.is_empty() || given == uid {
        return Ok(());
    }
    let Resource { group, kind, .. } = &*TOKEN_REQUESTS;
    let message = format!(
        "Operation cannot be fulfilled on {kind}.{group} {name:?}: the UID in the token request \
         ({given}) does not match the UID of the service account ({uid})"
    );
    Err(Failure::new(409, "Conflict", message).with_details(kind_details(group, kind, name)))
}

fn lifetime_seconds(context: &Context, request: &Value) -> Result<i64, Failure> {
    let wanted = int(request, "spec.expirationSeconds").unwrap_or(3600);
    let limit = context.app.settings.max_token_seconds;
    let detail = match wanted {
        ..600 => "may not specify a duration less than 10 minutes",
        0x1_0000_0001.. => "may not specify a duration larger than 2^32 seconds",
        _ if limit == 0 || wanted <= limit => return Ok(wanted),
        _ => {
            context.notes.warn(format!(
                "requested expiration of {wanted} seconds shortened to {limit} seconds"
            ));
            return Ok(limit);
        }
    };
    let error = FieldError::invalid("spec.expirationSeconds", &json!(wanted), detail);
    Err(Failure::invalid_kind(
        "authentication.k8s.io",
        "TokenRequest",
        "",
        &[error],
    ))
}

fn identity(object: &Value) -> Value {
    json!({"name": object::name(object), "uid": object::uid(object)})
}

/// The claims that tie a token to the referenced object.
async fn bind(context: &Context, reference: &Value) -> Result<Value, Failure> {
    if reference.is_null() {
        return Ok(json!({}));
    }
    let [version, kind, name, uid] =
        ["apiVersion", "kind", "name", "uid"].map(|field| text(reference, field));
    let (group, version) = kube_api::resources::split_api_version(version);
    let resource = [&PODS, &SECRETS, &NODES]
        .into_iter()
        .find(|own| own.kind == kind && group.is_empty());
    let resource = resource.ok_or_else(|| {
        Failure::bad_request(format!(
            "cannot bind token to object of type {group}/{version}, Kind={kind}"
        ))
    })?;
    let found = context
        .app
        .read(resource, &context.info.namespace, name)
        .await?;
    let (found, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    let account = &context.info.name;
    if resource.is(&PODS) && text(&found, "spec.serviceAccountName") != account {
        return Err(Failure::bad_request(format!(
            "cannot bind token for serviceaccount {account:?} to pod running with different serviceaccount name."
        )));
    }
    if !uid.is_empty() && uid != object::uid(&found) {
        let message = format!(
            "Operation cannot be fulfilled on {kind} {name:?}: the UID in the bound object reference ({uid}) does not match the UID in record. The object might have been deleted and then recreated"
        );
        return Err(Failure {
            details: json!({"kind": kind, "name": name}),
            ..Failure::new(409, "Conflict", message)
        });
    }
    let mut claims = json!({&resource.singular: identity(&found)});
    if let Some(node) = at(&found, "spec.nodeName").as_str() {
        let stored = context.app.lookup(&NODES, "", node).await?;
        claims["node"] = stored.map_or(json!({"name": node}), |node| identity(&node));
    }
    Ok(claims)
}
