//! Connects the handlers to admission control, and fills in what only the server knows.

use kube_api::object::{self, set};
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};
use tokio::sync::MutexGuard;

use super::{Context, codec, create, services};
use crate::admission::{Operation, Request, name_of};
use crate::authz::{Attributes, Decision};
use crate::status::Failure;

impl Context {
    /// Authorizes this request as if its verb were `create`.
    async fn authorize_as_create(&self) -> (Attributes, Decision) {
        let wanted = Attributes {
            verb: "create".into(),
            ..Attributes::from_request(&self.info, &self.query)
        };
        let decision = self.app.authorizer.authorize(&self.user, &wanted).await;
        (wanted, decision)
    }

    /// Permission to update or patch doesn't imply permission to create.
    pub(crate) async fn authorize_create(&self) -> Result<(), Failure> {
        let (wanted, decision) = self.authorize_as_create().await;
        if decision.allowed {
            Ok(())
        } else {
            Err(wanted.forbidden(&self.user, &decision.reason))
        }
    }

    /// This request as admission sees it. `new` is null for a deletion, `old` for a creation.
    pub(crate) fn admission<'a>(
        &'a self,
        operation: Operation,
        resource: &'a Resource,
        new: &Value,
        old: &'a Value,
    ) -> Request<'a> {
        if matches!(operation, Operation::Create | Operation::Update) {
            self.notes.record_body(new);
        }
        let names = [name_of(old), &self.info.name, name_of(new)];
        Request {
            app: &self.app,
            user: &self.user,
            notes: &self.notes,
            operation,
            resource,
            subresource: &self.info.subresource,
            namespace: if resource.namespaced {
                &self.info.namespace
            } else {
                ""
            },
            name: names
                .into_iter()
                .find(|name| !name.is_empty())
                .unwrap_or("")
                .to_owned(),
            old,
            dry_run: self.query.dry_run(),
        }
    }
}

/// Decodes and admits a body of `kind` that is posted to a subresource of `resource`.
pub(crate) async fn admit_posted(
    context: &Context,
    resource: &Resource,
    kind: &Resource,
    bytes: &[u8],
) -> Result<Value, Failure> {
    let mut body = codec::object(context, kind, bytes)?;
    let request = context.admission(Operation::Create, resource, &body, &Value::Null);
    create::set_namespace(context, resource, &mut body)?;
    request.admit(&mut body).await?;
    Ok(body)
}

/// Admits the deletion of `old`.
pub(crate) async fn delete(
    context: &Context,
    resource: &Resource,
    old: &Value,
    dry_run: bool,
) -> Result<(), Failure> {
    // An eviction was admitted as such.
    if !context.info.subresource.is_empty() {
        return Ok(());
    }
    let request = Request {
        dry_run,
        ..context.admission(Operation::Delete, resource, &Value::Null, old)
    };
    request.admit(&mut Value::Null).await
}

/// Admits a connection to a container or through a proxy. Reading logs needs no admission.
pub(crate) async fn connect(context: &Context, resource: &Resource) -> Result<(), Failure> {
    let kind = match context.info.subresource.as_str() {
        "attach" => "PodAttachOptions",
        "exec" => "PodExecOptions",
        "portforward" => "PodPortForwardOptions",
        "proxy" => {
            let mut options = json!({"apiVersion": "v1", "kind": format!("{}ProxyOptions", resource.kind),
                "path": format!("/{}", context.info.rest)});
            return context
                .admission(Operation::Connect, resource, &options, &Value::Null)
                .admit(&mut options)
                .await;
        }
        _ => return Ok(()),
    };
    // A WebSocket is opened with GET, but permission to read must not be enough to run commands.
    let (_, decision) = context.authorize_as_create().await;
    if !decision.allowed {
        return Err(Failure::forbidden(
            resource,
            &context.info.name,
            &decision.reason,
        ));
    }
    let query = &context.query;
    let mut options = json!({"apiVersion": "v1", "kind": kind,
        "container": query.get("container"), "command": query.all("command")});
    let ports = query.all("ports").join(",");
    let ports = Vec::from_iter(ports.split(',').flat_map(str::parse::<u16>));
    if !ports.is_empty() {
        options["ports"] = json!(ports);
    }
    for stream in ["stdin", "stdout", "stderr", "tty"]
        .into_iter()
        .filter(|stream| query.is_true(stream))
    {
        options[stream] = json!(true);
    }
    context
        .admission(Operation::Connect, resource, &options, &Value::Null)
        .admit(&mut options)
        .await
}

/// Completes a new object. The guard, if any, is held until the object is written.
pub(crate) async fn on_create<'a>(
    context: &'a Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<Option<MutexGuard<'a, ()>>, Failure> {
    if resource.is(&resources::CERTIFICATE_SIGNING_REQUESTS) {
        let user = context.user.to_value();
        for field in ["username", "uid", "groups", "extra"] {
            let path = format!("spec.{field}");
            object::remove(object, &path);
            if let Some(value) = user.get(field) {
                set(object, &path, value.clone());
            }
        }
    }
    allocate(context, resource, object, &Value::Null).await
}

/// Allocates a Service's addresses and ports. The guard is held until it is written. `old` is
/// null for a new object.
pub(crate) async fn allocate<'a>(
    context: &'a Context,
    resource: &Resource,
    object: &mut Value,
    old: &Value,
) -> Result<Option<MutexGuard<'a, ()>>, Failure> {
    if !resource.is(&resources::SERVICES) {
        return Ok(None);
    }
    let guard = context.app.allocation.lock().await;
    services::allocate(context, resource, object, old).await?;
    Ok(Some(guard))
}
