//! Negotiates the formats of an authorized request, and passes it to its handler.

use std::sync::Arc;

use http::{HeaderMap, Request};
use kube_api::resources::Registry;
use net::http::Incoming;

use crate::app::App;
use crate::notes::Notes;
use crate::request::{Accept, Protobuf, Query, RequestInfo};
use crate::rest::{Context, HandlerResult, extension, route};
use crate::user::User;

fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers
        .get(name)
        .and_then(|v| v.to_str().ok())
        .unwrap_or("")
}

/// A kind without a protobuf form is served as JSON, which Go's clients accept too.
fn protobuf_support(info: &RequestInfo) -> Protobuf {
    match Registry::builtin().by_path(&info.group, &info.version, &info.resource) {
        Some(kind) if kube_api::protobuf::describes(kind) => Protobuf::Objects,
        _ => Protobuf::Metadata,
    }
}

/// Answers a request that `user` may make.
pub(crate) async fn respond(
    app: Arc<App>,
    user: User,
    info: RequestInfo,
    query: Query,
    notes: Arc<Notes>,
    request: &mut Request<Incoming>,
) -> HandlerResult {
    if let Some(service) = extension::find(&app, &info.path) {
        return Box::pin(extension::serve(&app, &service, &user, &info, request)).await;
    }
    let headers = request.headers();
    // Discovery forms carry parameters that no object has.
    let special = !info.is_resource;
    let accept = match Accept::negotiate(headers, protobuf_support(&info)) {
        Some(accept) => accept,
        None if special
            || matches!(
                info.subresource.as_str(),
                "log" | "exec" | "attach" | "portforward" | "proxy"
            ) =>
        {
            Accept::DEFAULT
        }
        None => return Err(route::not_acceptable(header(headers, "accept"))),
    };
    let agent = header(headers, "user-agent")
        .split('/')
        .next()
        .unwrap_or("")
        .to_string();
    let content_type = header(headers, "content-type")
        .split(';')
        .next()
        .unwrap_or("")
        .trim()
        .to_string();
    let context = Context {
        app,
        user,
        info,
        query,
        accept,
        agent,
        content_type,
        notes,
    };
    route::route(&context, request).await
}
