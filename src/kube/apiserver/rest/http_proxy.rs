//! The subresource `proxy` of Pods, Services and nodes: passes HTTP requests on to them.

use std::net::IpAddr;

use http::{Method, Request, Response, header};
use kube_api::object::{self, at, int, list, strings, text};
use kube_api::resources::{self, Resource};
use net::Dialer;
use net::http::Incoming;
use net::tls::{self, Trust};
use serde_json::Value;

use super::proxy::{forward, kubelet_address};
use super::{Body, Context, HandlerResult, html_links};
use crate::status::Failure;

/// The largest HTML page that can pass: it is held in memory to rewrite its links.
const MAX_PAGE_BYTES: usize = 32 << 20;

/// The name in the request's path: `NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`.
struct Target<'a> {
    is_tls: bool,
    name: &'a str,
    /// May be empty.
    port: &'a str,
}

impl<'a> Target<'a> {
    fn parse(id: &'a str) -> Option<Self> {
        let (scheme, name, port) = match id.split(':').collect::<Vec<_>>()[..] {
            [name] => ("", name, ""),
            [name, port] => ("", name, port),
            [scheme @ ("" | "http" | "https"), name, port] => (scheme, name, port),
            _ => return None,
        };
        let is_tls = scheme == "https";
        (!name.is_empty()).then_some(Self { is_tls, name, port })
    }

    /// As in Kubernetes, the server's certificate isn't checked.
    fn dialer(&self, host: &str, port: &str) -> Dialer {
        let port = match port {
            "" if self.is_tls => "443",
            "" => "80",
            given => given,
        };
        let tls = self.is_tls.then(|| tls::client(Trust::Any, None));
        Dialer::tcp(&format!("{host}:{port}"), tls)
    }
}

fn unavailable(message: String) -> Failure {
    Failure::new(503, "ServiceUnavailable", message)
}

/// Permission to write a status must not give access to the API server's loopback interface.
fn check_address(host: &str) -> Result<(), Failure> {
    let is_local = match host.parse() {
        Ok(IpAddr::V4(ip)) => ip.is_loopback() || ip.is_unspecified() || ip.is_link_local(),
        Ok(IpAddr::V6(_)) => true,
        Err(_) => matches!(host, "" | "localhost"),
    };
    match is_local {
        true => Err(Failure::bad_request("address not allowed")),
        false => Ok(()),
    }
}

async fn read(context: &Context, kind: &Resource, name: &str) -> Result<Value, Failure> {
    let found = context.app.read(kind, &context.info.namespace, name);
    let (object, _) = found.await?.ok_or_else(|| Failure::not_found(kind, name))?;
    Ok(object)
}

async fn pod(context: &Context, target: &Target<'_>) -> Result<Dialer, Failure> {
    let pod = read(context, &resources::PODS, target.name).await?;
    let address = text(&pod, "status.podIP");
    check_address(address)?;
    let first = list(&pod, "spec.containers")
        .iter()
        .find_map(|container| int(list(container, "ports").first()?, "containerPort"));
    Ok(match first.filter(|_| target.port.is_empty()) {
        Some(port) => target.dialer(address, &port.to_string()),
        None => target.dialer(address, target.port),
    })
}

async fn node(context: &Context, target: &Target<'_>) -> Result<Dialer, Failure> {
    let node = read(context, &resources::NODES, target.name).await?;
    let (host, port) = kubelet_address(context, &node)?;
    check_address(&host)?;
    if !target.port.is_empty() && target.port != port.to_string() {
        return Ok(target.dialer(&host, target.port));
    }
    let tls = context.app.kubelet_tls.current();
    Ok(Dialer::tcp(&format!("{host}:{port}"), Some(tls)))
}

async fn service(context: &Context, target: &Target<'_>) -> Result<Dialer, Failure> {
    let (name, mut port_name) = (target.name, target.port.to_owned());
    if let Ok(number) = target.port.parse::<i64>() {
        let service = read(context, &resources::SERVICES, name).await?;
        let mut ports = list(&service, "spec.ports").iter();
        let missing = format!("no service port {number} found for service {name:?}");
        let port = ports.find(|port| port["port"] == number);
        port_name = text(port.ok_or(unavailable(missing))?, "name").into();
    }
    let choices = endpoints(context, name, &port_name).await;
    let random = getrandom::u32().unwrap_or(0) as usize;
    match choices.get(random % choices.len().max(1)) {
        Some((address, port)) => Ok(target.dialer(address, &port.to_string())),
        None => Err(unavailable(format!(
            "no endpoints available for service {name:?}"
        ))),
    }
}

/// The addresses and ports of a Service's ready endpoints, as far as they are Pods in its namespace.
async fn endpoints(context: &Context, service: &str, port_name: &str) -> Vec<(String, i64)> {
    let (caches, namespace) = (&context.app.caches, &context.info.namespace);
    let slices = caches.list(&resources::ENDPOINT_SLICES, namespace).await;
    let mut found = Vec::new();
    for slice in slices.unwrap_or_default() {
        let port = list(&slice, "ports")
            .iter()
            .filter(|_| object::label(&slice, "kubernetes.io/service-name") == service)
            .find(|port| text(port, "name") == port_name);
        let Some(port) = port.and_then(|port| int(port, "port")) else {
            continue;
        };
        for endpoint in list(&slice, "endpoints") {
            let name = text(endpoint, "targetRef.name");
            if let Some(pod) = caches.find(&resources::PODS, namespace, name).await
                && let address = text(&pod, "status.podIP")
                && strings(endpoint, "addresses").next() == Some(address)
                && check_address(address).is_ok()
                && at(endpoint, "conditions.ready") != false
            {
                found.push((address.to_owned(), port));
            }
        }
    }
    found
}

/// Any method on `…/proxy/PATH`.
pub(crate) async fn serve(
    context: &Context,
    resource: &Resource,
    request: &mut Request<Incoming>,
    body: Vec<u8>,
) -> HandlerResult {
    if context.info.verb.is_empty() && request.method() != Method::OPTIONS {
        return Err(Failure::method_not_allowed());
    }
    let id = &context.info.name;
    let kind = resource.kind.to_lowercase();
    let target = Target::parse(id)
        .ok_or_else(|| Failure::bad_request(format!("invalid {kind} request {id:?}")))?;
    let dialer = match kind.as_str() {
        "pod" => pod(context, &target).await?,
        "node" => node(context, &target).await?,
        _ => service(context, &target).await?,
    };
    // `/api/v1/[namespaces/NAMESPACE/]PLURAL/NAME/proxy`, and the rest with its escapes.
    let (uri, depth) = (
        request.uri().clone(),
        if resource.namespaced { 8 } else { 6 },
    );
    let end = uri.path().match_indices('/').nth(depth - 1);
    let (prefix, path) = uri
        .path()
        .split_at(end.map_or(uri.path().len(), |(at, _)| at));
    let query = uri.query().map_or(String::new(), |text| format!("?{text}"));
    if path.is_empty() && matches!(*request.method(), Method::GET | Method::HEAD) {
        return Response::builder()
            .status(301)
            .header(header::LOCATION, format!("{prefix}/{query}"))
            .body(Body::empty())
            .map_err(Failure::internal);
    }
    let origin = format!("{}://{}", dialer.scheme(), dialer.address);
    let url = format!("{origin}/{}{query}", path.strip_prefix('/').unwrap_or(path));
    let answer = forward(request, dialer, &url, body).await;
    let answer =
        answer.map_err(|error| unavailable(format!("error trying to reach service: {error}")))?;
    let relocate = |url: &str| Some(format!("{prefix}{}", same_origin_path(url, &origin)?));
    let mut response = if is_html(&answer) && request.method() != Method::HEAD {
        let (mut head, page) = answer.into_parts();
        let page = net::http::read(page, MAX_PAGE_BYTES).await;
        let page = page.map_err(|error| unavailable(format!("error reading the page: {error}")))?;
        head.headers.remove(header::CONTENT_LENGTH);
        head.headers.remove(header::TRANSFER_ENCODING);
        let page = match std::str::from_utf8(&page) {
            Ok(text) => super::body(html_links::rewrite(text, &relocate)),
            Err(_) => super::body(page),
        };
        Response::from_parts(head, page)
    } else {
        streaming::client::relay(request.extensions_mut(), answer)
    };
    let headers = response.headers_mut();
    if let Some(location) = headers.get(header::LOCATION)
        && let Some(location) = relocate(location.to_str().unwrap_or_default())
        && let Ok(location) = location.parse()
    {
        headers.insert(header::LOCATION, location);
    }
    Ok(response)
}

fn is_html(answer: &Response<Incoming>) -> bool {
    let media_type = answer.headers().get(header::CONTENT_TYPE);
    media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/html"))
}

/// The path of a URL that stays on the server at `origin`.
fn same_origin_path<'a>(location: &'a str, origin: &str) -> Option<&'a str> {
    let short = origin.trim_end_matches(":80").trim_end_matches(":443");
    [origin, short, ""]
        .into_iter()
        .filter_map(|start| location.strip_prefix(start))
        .find(|path| path.starts_with('/') && !path.starts_with("//"))
}
