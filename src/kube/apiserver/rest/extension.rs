//! Passes requests on to the extension server that an APIService names.
//!
//! Source: `kube-aggregator/pkg/apiserver/handler_proxy.go` of 0.37.

use std::sync::Arc;

use http::{Request, header};
use kube_api::object;
use kube_api::resources::API_SERVICES;
use net::http::{Incoming, Pool};
use serde_json::Value;

use super::{HandlerResult, route, text_response};
use crate::aggregator::{Backend, on_behalf_of};
use crate::api_services::is_remote;
use crate::app::App;
use crate::request::RequestInfo;
use crate::status::Failure;
use crate::user::User;

/// The client's credentials, and what concerns only its own connection.
const NOT_FORWARDED: [&str; 8] = [
    "accept-encoding",
    "authorization",
    "content-length",
    "host",
    "impersonate-",
    "te",
    "transfer-encoding",
    "x-remote-",
];

/// The APIService of a path, if an extension server answers for it.
pub(crate) fn find(app: &App, path: &str) -> Option<Arc<Value>> {
    let mut parts = path.strip_prefix("/apis/")?.split('/');
    let (group, version) = (parts.next()?, parts.next()?);
    let key = API_SERVICES.key("", &format!("{version}.{group}"));
    let found = app.cache(&API_SERVICES).get(&key);
    found.filter(|service| is_remote(service))
}

fn is_forwarded(app: &App, name: &str, is_upgrade: bool) -> bool {
    let is_named = |own: &&str| name == *own || own.ends_with('-') && name.starts_with(own);
    // Extension servers trust the same headers as this server does.
    let mut trusted = app.aggregation.identity_headers.iter();
    !NOT_FORWARDED.iter().any(is_named)
        && !trusted.any(|own| name.starts_with(own))
        && (is_upgrade || name != "connection")
}

/// Answers a request that `user` may make with the extension server's response.
pub(crate) async fn serve(
    app: &App,
    service: &Value,
    user: &User,
    info: &RequestInfo,
    request: &mut Request<Incoming>,
) -> HandlerResult {
    let dialer = Backend::find(app, service).await.dialer(app).ok();
    let Some(dialer) = dialer.filter(|_| object::is_condition_true(service, "Available")) else {
        return Ok(text_response(503, "service unavailable\n"));
    };
    let is_upgrade = request.headers().contains_key(header::UPGRADE);
    let mut onward = Request::builder()
        .method(request.method())
        .uri(request.uri());
    for (name, value) in request.headers() {
        if is_forwarded(app, name.as_str(), is_upgrade) {
            onward = onward.header(name, value);
        }
    }
    let server = Pool::new(dialer);
    let exchange = async {
        let body = route::read_body(request).await?;
        let onward = on_behalf_of(user, onward).body(body.into());
        let answer = server.send(onward.map_err(Failure::internal)?).await;
        answer.map_err(|error| {
            let message = format!("error trying to reach service: {error}");
            Failure::new(503, "ServiceUnavailable", message)
        })
    };
    let answer = match route::is_stream(info) {
        true => exchange.await?,
        false => tokio::time::timeout(app.settings.request_timeout, exchange)
            .await
            .map_err(|_| route::timed_out())??,
    };
    if app.aggregation.rejects_redirects
        && answer.status().is_redirection()
        && answer.headers().contains_key(header::LOCATION)
    {
        let message = "the backend attempted to redirect this request, which is not permitted";
        return Ok(text_response(502, message));
    }
    let mut response = streaming::client::relay(request.extensions_mut(), answer);
    // The body may yet be indented.
    for name in [header::CONTENT_LENGTH, header::TRANSFER_ENCODING] {
        response.headers_mut().remove(name);
    }
    Ok(response)
}
