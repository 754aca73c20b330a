//! Proxies logs, exec, attach and port-forward to the kubelet's HTTPS port. Upgraded connections
//! are copied byte for byte.

use http::{Request, Response, StatusCode};
use kube_api::object::{self, list, text};
use kube_api::resources::{self, Resource};
use net::Dialer;
use net::http::{Incoming, Pool};
use serde_json::Value;
use tokio_stream::StreamExt;

use super::{Body, Context, HandlerResult};
use crate::status::Failure;

/// Host and port of a node's kubelet.
pub(crate) fn kubelet_address(context: &Context, node: &Value) -> Result<(String, u16), Failure> {
    let addresses = list(node, "status.addresses");
    let address = context.app.settings.address_types.iter().find_map(|kind| {
        addresses
            .iter()
            .find(|a| text(a, "type") == kind)
            .map(|a| text(a, "address").to_string())
    });
    let address = address.ok_or_else(|| {
        Failure::internal(format!(
            "no preferred addresses found; known addresses: {}",
            object::at(node, "status.addresses")
        ))
    })?;
    let port = object::int(node, "status.daemonEndpoints.kubeletEndpoint.Port").unwrap_or(10250);
    Ok((address, u16::try_from(port).unwrap_or(10250)))
}

/// The container a request means: the named one, or the only one.
fn container(context: &Context, pod: &Value) -> Result<String, Failure> {
    let names: Vec<&str> = ["initContainers", "containers", "ephemeralContainers"]
        .iter()
        .flat_map(|group| list(pod, &format!("spec.{group}")))
        .map(|c| text(c, "name"))
        .collect();
    let pod_name = object::name(pod);
    if let Some(wanted) = context.query.get("container") {
        if names.contains(&wanted) {
            return Ok(wanted.to_string());
        }
        return Err(Failure::bad_request(format!(
            "container {wanted} is not valid for pod {pod_name}"
        )));
    }
    match list(pod, "spec.containers") {
        [only] => Ok(text(only, "name").to_owned()),
        _ => Err(Failure::bad_request(format!(
            "a container name must be specified for pod {pod_name}, choose one of: [{}]",
            names.join(" ")
        ))),
    }
}

/// GET of `…/log`, GET and POST of `…/exec`, `…/attach`, `…/portforward`.
pub(crate) async fn to_kubelet(
    context: &Context,
    resource: &Resource,
    request: &mut Request<Incoming>,
) -> HandlerResult {
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    if context.info.subresource == "log" {
        super::options::check_log(context)?;
    }
    let found = context.app.read(resource, namespace, name).await?;
    let (pod, _) = found.ok_or_else(|| Failure::not_found(resource, name))?;
    let node_name = text(&pod, "spec.nodeName");
    let subresource = context.info.subresource.as_str();
    let container_name = if subresource == "portforward" {
        String::new()
    } else {
        container(context, &pod)?
    };
    if node_name.is_empty() {
        if subresource == "log" {
            // The Pod isn't running yet, so the log is empty.
            let mut response = super::text_response(204, "");
            response.headers_mut().clear();
            return Ok(response);
        }
        return Err(Failure::bad_request(format!(
            "pod {name} does not have a host assigned"
        )));
    }
    let nodes = &resources::NODES;
    let Some(node) = context.app.lookup(nodes, "", node_name).await? else {
        // Kubernetes names the wrong kind here.
        return Err(Failure::not_found(resource, node_name));
    };
    let (host, port) = kubelet_address(context, &node)?;
    let path = match subresource {
        "log" => format!("/containerLogs/{namespace}/{name}/{container_name}"),
        "portforward" => format!("/portForward/{namespace}/{name}"),
        other => format!("/{other}/{namespace}/{name}/{container_name}"),
    };
    let query = kubelet_query(request.uri().query().unwrap_or(""), subresource);
    let uri = format!("https://{host}:{port}{path}{query}");
    forward_request(context, request, &host, port, &uri).await
}

/// The kubelet's names of the parameters.
fn kubelet_query(query: &str, subresource: &str) -> String {
    if subresource == "log" {
        let kept: Vec<&str> = query
            .split('&')
            .filter(|p| {
                !p.is_empty()
                    && !p.starts_with("container=")
                    && !p.starts_with("insecureSkipTLSVerifyBackend")
            })
            .collect();
        return if kept.is_empty() {
            String::new()
        } else {
            format!("?{}", kept.join("&"))
        };
    }
    let renamed: Vec<String> = query
        .split('&')
        .filter_map(|pair| {
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            let on = matches!(value, "true" | "1");
            match key {
                "command" => Some(format!("command={value}")),
                "ports" => Some(format!("port={value}")),
                "stdin" if on => Some("input=1".to_string()),
                "stdout" if on => Some("output=1".to_string()),
                "stderr" if on => Some("error=1".to_string()),
                "tty" if on => Some("tty=1".to_string()),
                _ => None,
            }
        })
        .collect();
    format!("?{}", renamed.join("&"))
}

/// Repeats a request at another server, without the client's credentials.
pub(crate) fn forward(
    request: &Request<Incoming>,
    server: Dialer,
    uri: &str,
    body: Vec<u8>,
) -> net::BoxFuture<'static, Result<Response<Incoming>, String>> {
    let mut onward = Request::builder().method(request.method().clone()).uri(uri);
    let upgrade = request.headers().contains_key(http::header::UPGRADE);
    for (name, value) in request.headers() {
        let own = matches!(
            name.as_str(),
            "host" | "authorization" | "content-length" | "transfer-encoding" | "accept-encoding"
        ) || name.as_str().starts_with("impersonate-")
            || name.as_str().starts_with("x-remote-")
            || (!upgrade && matches!(name.as_str(), "connection" | "upgrade"));
        if !own {
            onward = onward.header(name, value);
        }
    }
    Box::pin(async move {
        let onward = onward.body(body.into()).map_err(|e| e.to_string())?;
        let server = Pool::new(server);
        server.send(onward).await.map_err(|e| e.to_string())
    })
}

async fn forward_request(
    context: &Context,
    request: &mut Request<Incoming>,
    host: &str,
    port: u16,
    uri: &str,
) -> HandlerResult {
    let tls = Some(context.app.kubelet_tls.current());
    let kubelet = Dialer::tcp(&format!("{host}:{port}"), tls);
    let upgrade = request.headers().contains_key(http::header::UPGRADE);
    let answer = forward(request, kubelet, uri, Vec::new()).await;
    let answer = answer.map_err(|error| match upgrade {
        true => Failure::new(500, "", format!("error dialing backend: {error}")),
        false => Failure::new(500, "", format!("Get \"{uri}\": {error}")),
    })?;
    if answer.status() == StatusCode::SWITCHING_PROTOCOLS {
        return Ok(streaming::client::relay(request.extensions_mut(), answer));
    }
    let status = answer.status();
    if status.is_client_error() || status.is_server_error() {
        let text = net::http::read(answer.into_body(), usize::MAX)
            .await
            .map_err(Failure::internal)?;
        let raw = String::from_utf8_lossy(&text);
        let text = raw.trim_end().to_string();
        return Err(match serde_json::from_str::<Value>(&text) {
            Ok(status) if status.get("kind").is_some() => Failure::new(
                u16::try_from(object::int(&status, "code").unwrap_or(500)).unwrap_or(500),
                "BadRequest",
                object::text(&status, "message"),
            ),
            _ if !upgrade => log_failure(&context.info.name, status.as_u16(), &raw),
            _ => Failure::new(status.as_u16(), reason(status.as_u16()), text),
        });
    }
    let (parts, incoming) = answer.into_parts();
    // A log that breaks off ends; the client sees the end of the stream.
    let chunks = Body::new(incoming)
        .into_data_stream()
        .take_while(Result::is_ok);
    let mut response = Response::new(Body::from_stream(chunks));
    *response.status_mut() = parts.status;
    if let Some(kind) = parts.headers.get("content-type") {
        response.headers_mut().insert("content-type", kind.clone());
    }
    Ok(response)
}

/// The kubelet's refusal to serve a log, as `GenericHttpResponseChecker` words it.
fn log_failure(pod: &str, code: u16, body: &str) -> Failure {
    let message = match code {
        400 => return Failure::bad_request(body),
        500 => return Failure::internal(body),
        401 => "the server has asked for the client to provide credentials",
        404 => "the server could not find the requested resource",
        _ => body,
    };
    Failure::new(code, reason(code), format!("{message} ( pods/log {pod})"))
}

fn reason(code: u16) -> &'static str {
    match code {
        400 => "BadRequest",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "NotFound",
        _ => "InternalError",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kubelet_gets_the_ports_under_its_own_name() {
        assert_eq!(
            kubelet_query("ports=80%2C81&ports=82&port=1", "portforward"),
            "?port=80%2C81&port=82"
        );
    }
}
