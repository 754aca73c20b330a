//! NamespaceLifecycle and its predecessors, NamespaceExists and NamespaceAutoProvision.

use kube_api::object;
use kube_api::resources::NAMESPACES;
use serde_json::json;

use super::{Request, Verdict};
use crate::status::Failure;

/// Protects the system namespaces, and keeps new objects out of missing and terminating ones.
pub(crate) async fn lifecycle(request: &Request<'_>) -> Verdict {
    let name = request.namespace;
    if !request.is_create()
        && request.resource.is(&NAMESPACES)
        && matches!(
            request.name.as_str(),
            "default" | "kube-system" | "kube-public"
        )
    {
        return Err(request.forbidden("this namespace may not be deleted"));
    }
    if !request.is_create() || !request.resource.namespaced {
        return Ok(());
    }
    let namespace = request
        .find(&NAMESPACES, name)
        .await?
        .ok_or_else(|| Failure::not_found(&NAMESPACES, name))?;
    if !object::is_deleting(&namespace) {
        return Ok(());
    }
    let mut failure = request.forbidden(format!(
        "unable to create new content in namespace {name} because it is being terminated"
    ));
    failure.details["causes"] = json!([{"reason": "NamespaceTerminating",
        "message": format!("namespace {name} is being terminated"), "field": "metadata.namespace"}]);
    Err(failure)
}

pub(crate) async fn exists(request: &Request<'_>) -> Verdict {
    if is_missing(request).await? {
        return Err(Failure::not_found(&NAMESPACES, request.namespace));
    }
    Ok(())
}

pub(crate) async fn provision(request: &Request<'_>) -> Verdict {
    if request.dry_run || !is_missing(request).await? {
        return Ok(());
    }
    let namespace = crate::bootstrap::with_server_fields(
        &NAMESPACES,
        json!({"metadata": {"name": request.namespace}}),
    );
    let errors = validation::validate(&NAMESPACES, &namespace, None, "");
    if !errors.is_empty() {
        return Err(
            request.forbidden(Failure::invalid(&NAMESPACES, request.namespace, &errors).message)
        );
    }
    Ok(crate::bootstrap::ensure(request.app, &NAMESPACES, &namespace, |_, _| None).await?)
}

async fn is_missing(request: &Request<'_>) -> Result<bool, Failure> {
    Ok(request.resource.namespaced
        && request
            .find(&NAMESPACES, request.namespace)
            .await?
            .is_none())
}
