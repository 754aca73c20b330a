//! API discovery: `/api`, `/apis`, resource lists, and the aggregated form.

use http::{HeaderMap, Response};
use kube_api::resources::{Registry, discovery};
use serde_json::{Value, json};

use super::{Answer, Body, Context, json_response};
use crate::status::Failure;

/// Whether the client asks for aggregated discovery, and in which version.
fn aggregated(headers: &HeaderMap) -> Option<&'static str> {
    let accept = headers.get("accept").and_then(|v| v.to_str().ok())?;
    accept.split(',').find_map(|range| {
        if !range.contains("as=APIGroupDiscoveryList") {
            return None;
        }
        if range.contains("v=v2beta1") {
            Some("v2beta1")
        } else if range.contains("v=v2") {
            Some("v2")
        } else {
            None
        }
    })
}

fn aggregated_response(
    registry: &Registry,
    version: &str,
    groups: &[(&str, Vec<&str>)],
) -> Response<Body> {
    let items: Vec<Value> = groups
        .iter()
        .map(|(group, versions)| discovery::aggregated_group(registry, group, versions))
        .collect();
    let document = json!({"kind": "APIGroupDiscoveryList",
        "apiVersion": format!("apidiscovery.k8s.io/{version}"), "metadata": {}, "items": items});
    let mut response = json_response(200, &document);
    let headers = response.headers_mut();
    let media =
        format!("application/json;g=apidiscovery.k8s.io;v={version};as=APIGroupDiscoveryList");
    if let Ok(media) = media.parse() {
        headers.insert("content-type", media);
    }
    headers.insert("vary", http::HeaderValue::from_static("Accept"));
    response
}

/// The document at `/`.
fn root(groups: &[(&str, Vec<&str>)]) -> Value {
    let mut paths = ["/api", "/api/v1", "/apis"].map(String::from).to_vec();
    for (group, versions) in groups {
        paths.push(format!("/apis/{group}"));
        paths.extend(versions.iter().map(|v| format!("/apis/{group}/{v}")));
    }
    let others = [
        "/healthz",
        "/livez",
        "/openapi/v2",
        "/openapi/v3",
        "/readyz",
        "/version",
    ];
    paths.extend(others.map(String::from));
    json!({"paths": paths})
}

/// Handles a discovery path; `None` for any other path.
pub fn discover(context: &Context, headers: &HeaderMap, path: &str) -> Option<Answer> {
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    let registry = context.app.kinds.current();
    let (core, named): (Vec<_>, Vec<_>) = registry
        .groups()
        .into_iter()
        .partition(|(group, _)| group.is_empty());
    let document = match (parts.as_slice(), aggregated(headers)) {
        (["api"], Some(form)) => return Some(Ok(aggregated_response(&registry, form, &core))),
        (["apis"], Some(form)) => return Some(Ok(aggregated_response(&registry, form, &named))),
        (["api"], None) => {
            let settings = &context.app.settings;
            let address = format!("{}:{}", settings.advertise, settings.port);
            json!({"kind": "APIVersions", "versions": ["v1"],
                "serverAddressByClientCIDRs": [{"clientCIDR": "0.0.0.0/0", "serverAddress": address}]})
        }
        (["apis"], None) => {
            let groups: Vec<Value> = named.iter().map(|(g, v)| discovery::group(g, v)).collect();
            json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups})
        }
        (["apis", group], _) => {
            let Some((_, versions)) = named.iter().find(|(name, _)| name == group) else {
                return Some(Err(Failure::no_such_path()));
            };
            let mut entry = discovery::group(group, versions);
            entry["kind"] = json!("APIGroup");
            entry["apiVersion"] = json!("v1");
            entry
        }
        (["api", version], _) => discovery::resource_list(&registry, "", version)?,
        (["apis", group, version], _) => discovery::resource_list(&registry, group, version)?,
        ([""], _) => root(&named),
        _ => return None,
    };
    Some(Ok(json_response(200, &document)))
}
