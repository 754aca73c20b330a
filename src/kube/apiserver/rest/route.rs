//! Finds the handler of an authorized request.

use std::sync::Arc;
use std::time::Duration;

use http::{Method, Request, Response};
use http_body_util::BodyExt;
use kube_api::resources::{self, Resource};
use net::http::Incoming;
use serde_json::json;

use super::codec;
use super::{
    Body, Context, HandlerResult, components, create, delete, discovery, health, list, metrics,
    openapi, options, patch, proxy, reviews, subresources, text_response, update, watch,
};
use crate::limits::MAX_BODY_BYTES;
use crate::request::{MEDIA_TYPES, Query, RequestInfo};
use crate::status::{Failure, kind_details};

/// Handles a request within its timeout.
pub(crate) async fn route(context: &Context, request: &mut Request<Incoming>) -> HandlerResult {
    let work = Box::pin(async {
        if context.info.is_resource {
            dispatch(context, request).await
        } else {
            non_resource_path(context, request).await
        }
    });
    if is_stream(&context.info) {
        let response = work.await?;
        return Ok(upgrade_if_asked(&context.info, request, response));
    }
    let limit = context.app.settings.request_timeout;
    let nanos = context
        .query
        .get("timeout")
        .map_or(Ok(0), go::parse_duration);
    let timeout = match nanos {
        Ok(nanos @ 1..) => Duration::from_nanos(nanos.cast_unsigned()).min(limit),
        Ok(_) => limit,
        Err(why) => {
            return Err(Failure::bad_request(format!(
                "invalid timeout specified in the request URL - {why}"
            )));
        }
    };
    tokio::time::timeout(timeout, work)
        .await
        .unwrap_or_else(|_| Err(timed_out()))
}

/// The error for a request that took too long.
pub(crate) fn timed_out() -> Failure {
    let message = "Timeout: request did not complete within the allotted timeout";
    Failure::new(504, "Timeout", message).with_details(json!({}))
}

/// Sends a watch or a log through a WebSocket, if the client asks for one.
fn upgrade_if_asked(
    info: &RequestInfo,
    request: &mut Request<Incoming>,
    response: Response<Body>,
) -> Response<Body> {
    if !streaming::is_websocket(request) || response.status() != 200 {
        response
    } else if info.verb == "watch" {
        streaming::reader::watch(request, response.into_body())
    } else if info.subresource == "log" {
        streaming::reader::log(request, response.into_body())
    } else {
        response
    }
}

/// Whether every media type that the client accepts is a table.
fn accepts_only_tables(request: &Request<Incoming>) -> bool {
    let accept = request.headers().get(http::header::ACCEPT);
    let accept = accept.and_then(|value| value.to_str().ok());
    accept.is_some_and(|types| types.split(',').all(|one| one.contains("as=Table")))
}

/// The error for an `Accept` header that a resource can't satisfy.
pub(crate) fn not_acceptable(accept: &str) -> Failure {
    if MEDIA_TYPES.split(", ").any(|known| accept.contains(known)) {
        return Failure::unsupported_media(406, "NotAcceptable", MEDIA_TYPES);
    }
    let message = format!("406: Not Acceptable\n\nAvailable representations: {MEDIA_TYPES}");
    Failure::new(406, "NotAcceptable", message).with_details(json!({}))
}

/// Whether a request may run for as long as it likes.
pub(crate) fn is_stream(info: &RequestInfo) -> bool {
    info.verb == "watch"
        || matches!(
            info.subresource.as_str(),
            "attach" | "exec" | "log" | "portforward" | "proxy"
        )
}

/// Whether the response should be indented: on request, and for curl, wget and browsers.
pub(crate) fn wants_pretty(request: &Request<Incoming>) -> bool {
    let query = Query::parse(request.uri().query().unwrap_or(""));
    let agent = request
        .headers()
        .get("user-agent")
        .map_or(&[][..], |value| value.as_bytes());
    let pretty = match query.get("pretty") {
        Some(text) => go::strconv::parse_bool(text.as_bytes()).unwrap_or(false),
        None => ["curl", "Wget", "Mozilla"]
            .iter()
            .any(|name| agent.starts_with(name.as_bytes())),
    };
    pretty
        && !is_stream(&RequestInfo::parse(
            request.method(),
            request.uri().path(),
            &query,
        ))
}

/// Indents a response if it is JSON.
pub(crate) async fn indent(response: Response<Body>) -> Response<Body> {
    let (head, body) = response.into_parts();
    let bytes = body.collect().await.unwrap_or_default().to_bytes();
    let body = match serde_json::from_slice(&bytes) {
        Ok(value) => super::body(go::json::indented(&value, "  ")),
        Err(_) => super::body(bytes),
    };
    Response::from_parts(head, body)
}

async fn non_resource_path(context: &Context, request: &Request<Incoming>) -> HandlerResult {
    let (path, headers) = (&context.info.path, request.headers());
    match path.trim_matches('/').split('/').next() {
        Some("healthz" | "livez" | "readyz") => health::health(context, path).await,
        _ if !matches!(*request.method(), Method::GET | Method::HEAD) => {
            Err(Failure::method_not_allowed())
        }
        Some("version") => Ok(health::version()),
        Some("openapi") => openapi::openapi(&context.app.kinds.current(), headers, path),
        Some(".well-known" | "openid") => super::openid::serve(context),
        Some("metrics") => Ok(text_response(200, metrics::metrics(context).await)),
        _ => discovery::discover(context, headers, path).unwrap_or_else(|| unknown_path(context)),
    }
}

/// Only the built-in groups answer an unknown path with a `Status`.
fn unknown_path(context: &Context) -> HandlerResult {
    let parts: Vec<&str> = context.info.path.split('/').collect();
    match parts.as_slice() {
        ["", "api", ..] => Err(Failure::no_such_path()),
        ["", "apis", group, ..]
            if resources::Registry::builtin()
                .iter()
                .any(|kind| kind.group == *group) =>
        {
            Err(Failure::no_such_path())
        }
        _ => super::page_not_found(),
    }
}

fn unsupported_verb(resource: &Resource, verb: &str) -> Failure {
    let message = format!(
        "{verb} is not supported on resources of kind \"{}\"",
        resource.qualified()
    );
    Failure::new(405, "MethodNotAllowed", message).with_details(kind_details(
        &resource.group,
        &resource.plural,
        "",
    ))
}

/// Rewords an error of [`check_path`] for a custom kind.
fn custom_path_error(info: &RequestInfo, resource: &Resource, failure: Failure) -> HandlerResult {
    match failure.code {
        404 | 405 if resource.namespaced == info.namespace.is_empty() => super::page_not_found(),
        404 => Err(Failure::not_found(resource, &info.name)),
        405 => Err(unsupported_verb(resource, &info.verb)),
        _ => Err(failure),
    }
}

/// Checks that a resource has the request's path, and supports its verb there.
fn check_path(info: &RequestInfo, resource: &Resource) -> Result<(), Failure> {
    let by_name = !info.name.is_empty()
        && !matches!(info.verb.as_str(), "list" | "watch" | "deletecollection");
    let across_namespaces = resource.namespaced && info.namespace.is_empty();
    let in_scope = if resource.namespaced {
        !(across_namespaces && by_name)
    } else {
        info.namespace.is_empty()
            || resource.is(&resources::NAMESPACES) && info.namespace == info.name
    };
    let subresource = resource
        .subresources
        .iter()
        .find(|own| own.name == info.subresource);
    let exists = match subresource {
        Some(found) => info.rest.is_empty() || found.name == "proxy",
        None => {
            info.subresource.is_empty()
                && info.rest.is_empty()
                && (!by_name || resource.supports("get"))
        }
    };
    if !in_scope || !exists {
        return Err(Failure::no_such_path());
    }
    let allowed = match (subresource, info.verb.as_str()) {
        // `OPTIONS` has no verb.
        (Some(found), verb) => found.name == "proxy" || found.verbs.contains(&verb),
        (None, "watch") if resource.supports("list") && !resource.supports("watch") => {
            return Err(unsupported_verb(resource, "watch"));
        }
        (None, "create" | "deletecollection") if by_name || across_namespaces => false,
        (None, "update" | "patch") if !by_name => false,
        (None, verb) => resource.supports(verb),
    };
    if !allowed {
        return Err(Failure::method_not_allowed());
    }
    let problems = kube_api::names::path_segment(&info.name);
    if by_name && !problems.is_empty() {
        return Err(Failure::bad_request(format!(
            "Name parameter invalid: {}: {}",
            go::quote(&info.name),
            problems.join(";")
        )));
    }
    Ok(())
}

async fn dispatch(context: &Context, request: &mut Request<Incoming>) -> HandlerResult {
    let (info, registry) = (&context.info, context.app.kinds.current());
    let Some(resource) = registry.by_path(&info.group, &info.version, &info.resource) else {
        return unknown_path(context);
    };
    if resource.is(&resources::COMPONENT_STATUSES) {
        context
            .notes
            .warn("v1 ComponentStatus is deprecated in v1.19+".to_owned());
    } else if resource.is(&resources::ENDPOINTS) {
        let warning = "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice";
        context.notes.warn(warning.to_owned());
    } else if let Some(warning) = resource
        .custom
        .as_ref()
        .and_then(|kind| kind.deprecation.clone())
    {
        context.notes.warn(warning);
    }
    match check_path(info, resource) {
        Err(failure) if !resource.is_builtin() => {
            return custom_path_error(info, resource, failure);
        }
        checked => checked?,
    }
    if !resource.supports("list") && accepts_only_tables(request) {
        return Err(Failure::unsupported_media(
            406,
            "NotAcceptable",
            MEDIA_TYPES,
        ));
    }
    match info.subresource.as_str() {
        "attach" | "exec" | "log" | "portforward" => {
            super::admission::connect(context, resource).await?;
            proxy::to_kubelet(context, resource, request).await
        }
        "proxy" => {
            super::admission::connect(context, resource).await?;
            let body = read_body(request).await?;
            Box::pin(super::http_proxy::serve(context, resource, request, body)).await
        }
        _ => {
            let body = read_body(request).await?;
            options::check(context)?;
            let response = handler(context, resource, &body).await?;
            if resource.is(&resources::CUSTOM_RESOURCE_DEFINITIONS)
                && request.method() != Method::GET
            {
                // The change then applies to the very next request. Failures are retried in the background.
                let _ = Box::pin(context.app.synced_cache(resource)).await;
                let _ = Box::pin(crate::definitions::sync(&context.app)).await;
            }
            Ok(response)
        }
    }
}

fn handler<'a>(
    context: &'a Context,
    resource: &'a Arc<Resource>,
    body: &'a [u8],
) -> net::BoxFuture<'a, HandlerResult> {
    match (
        context.info.verb.as_str(),
        context.info.subresource.as_str(),
    ) {
        _ if resource.is(&resources::COMPONENT_STATUSES) => {
            Box::pin(components::statuses(context, resource))
        }
        _ if resource.is(&resources::BINDINGS) => Box::pin(bind(context, body)),
        _ if !resource.is_stored() => Box::pin(reviews::review(context, resource, body)),
        (_, "binding") => Box::pin(subresources::bind(context, resource, body)),
        (_, "eviction") => Box::pin(subresources::evict(context, resource, body)),
        (_, "token") => Box::pin(super::tokens::issue(context, resource, body)),
        ("create", _) => Box::pin(create::create(context, resource, body)),
        ("update", _) => Box::pin(update::update(context, resource, body)),
        ("patch", _) => Box::pin(patch::patch(context, resource, body)),
        ("delete", _) => Box::pin(delete::delete(context, resource, body)),
        ("deletecollection", _) => Box::pin(delete::delete_collection(context, resource, body)),
        ("list", _) => Box::pin(list::list(context, resource)),
        ("watch", _) => Box::pin(watch::watch(context, resource)),
        _ => Box::pin(list::get(context, resource)),
    }
}

/// POST to `bindings`, the older form of `pods/NAME/binding`.
async fn bind(context: &Context, body: &[u8]) -> HandlerResult {
    let mut inner = context.clone();
    inner.info.name = kube_api::object::name(&codec::parse(context, body)?).to_owned();
    inner.info.resource = "pods".to_owned();
    inner.info.subresource = "binding".to_owned();
    subresources::bind(&inner, &resources::PODS, body).await
}

/// Reads a request's body, up to the limit.
pub(crate) async fn read_body(request: &mut Request<Incoming>) -> Result<Vec<u8>, Failure> {
    let mut body = Vec::new();
    let broken = |error: net::Error| Failure::bad_request(error.to_string());
    while let Some(chunk) = net::http::chunk(request.body_mut()).await.map_err(broken)? {
        if body.len() + chunk.len() > MAX_BODY_BYTES {
            return Err(Failure::too_large(&format!("limit is {MAX_BODY_BYTES}")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}
