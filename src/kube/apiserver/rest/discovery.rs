//! API discovery: `/api`, `/apis`, resource lists, and the aggregated form.

use http::{HeaderMap, Response};
use kube_api::resources::{CUSTOM_RESOURCE_DEFINITIONS, Registry, discovery};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{Body, Context, HandlerResult, json_response};
use crate::app::App;
use crate::request::{Accept, MEDIA_TYPES};
use crate::status::Failure;
use crate::{aggregator, api_services};

const AGGREGATED: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";

/// Whether the client asks for aggregated discovery.
fn wants_aggregated(headers: &HeaderMap) -> bool {
    let accept = headers.get("accept").and_then(|v| v.to_str().ok());
    accept.unwrap_or("").split(',').any(|range| {
        AGGREGATED
            .split(';')
            .all(|wanted| range.split(';').any(|part| part.trim() == wanted))
    })
}

/// A group in aggregated discovery, with the versions of extension servers as they were last seen.
fn aggregated_group(app: &App, registry: &Registry, group: &str, versions: &[&str]) -> Value {
    let mut item = discovery::aggregated_group(registry, group, versions);
    for (index, version) in versions.iter().enumerate() {
        if let Some(service) = super::extension::find(app, &format!("/apis/{group}/{version}")) {
            let known = app.aggregation.discovery.lock();
            item["versions"][index] = match known.get(kube_api::object::name(&service)) {
                Some(current) => Value::clone(current),
                None => api_services::aggregated_version(group, version, None),
            };
        }
    }
    item
}

fn aggregated_response(
    app: &App,
    registry: &Registry,
    groups: &[(&str, Vec<&str>)],
) -> Response<Body> {
    let items: Vec<Value> = groups
        .iter()
        .map(|(group, versions)| aggregated_group(app, registry, group, versions))
        .collect();
    let document = json!({"kind": "APIGroupDiscoveryList",
        "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items});
    let mut response = json_response(200, &document);
    let headers = response.headers_mut();
    headers.insert("content-type", http::HeaderValue::from_static(AGGREGATED));
    headers.insert("vary", http::HeaderValue::from_static("Accept"));
    response
}

/// An `APIResourceList`, with a hash of the version in which each kind is stored.
fn resource_list(registry: &Registry, group: &str, version: &str) -> Option<Value> {
    let mut list = discovery::resource_list(registry, group, version)?;
    for entry in list["resources"].as_array_mut()? {
        if let Some(kind) = registry
            .by_path(group, version, entry["name"].as_str()?)
            .filter(|kind| kind.is_stored())
        {
            let stored = registry.iter().find(|first| first.prefix == kind.prefix)?;
            let hash = Sha256::digest(match &kind.custom {
                Some(custom) => format!("{}/{}", custom.storage_version, kind.kind),
                // Kubernetes still stores these in a version that it no longer serves.
                None if kind.is(&CUSTOM_RESOURCE_DEFINITIONS) => {
                    format!("{}/v1beta1/{}", kind.group, kind.kind)
                }
                None => format!("{}/{}/{}", stored.group, stored.version, stored.kind),
            });
            entry["storageVersionHash"] = go::base64::encode(&hash[..8]).into();
        }
    }
    if group.is_empty() {
        kube_api::object::remove(&mut list, "apiVersion");
    }
    Some(list)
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
        "/metrics",
        "/openapi/v2",
        "/openapi/v3",
        "/readyz",
        "/version",
    ];
    paths.extend(others.map(String::from));
    json!({"paths": paths})
}

/// Handles a discovery path; `None` for any other path.
pub(crate) fn discover(
    context: &Context,
    headers: &HeaderMap,
    path: &str,
) -> Option<HandlerResult> {
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    let registry = context.app.kinds.current();
    let (app, remote) = (&context.app, aggregator::remote_services(&context.app));
    let (core, named) = ([("", vec!["v1"])], api_services::groups(&registry, &remote));
    let document = match (parts.as_slice(), wants_aggregated(headers)) {
        (["api"], true) => return Some(Ok(aggregated_response(app, &registry, &core))),
        (["apis"], true) => return Some(Ok(aggregated_response(app, &registry, &named))),
        (["api"], false) => {
            let settings = &context.app.settings;
            let address = format!("{}:{}", settings.advertise, settings.port);
            json!({"kind": "APIVersions", "versions": ["v1"],
                "serverAddressByClientCIDRs": [{"clientCIDR": "0.0.0.0/0", "serverAddress": address}]})
        }
        (["apis"], false) => {
            let groups: Vec<Value> = named.iter().map(|(g, v)| discovery::group(g, v)).collect();
            json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups})
        }
        (["apis", group], _) => {
            let (_, versions) = named.iter().find(|(name, _)| name == group)?;
            let mut entry = discovery::group(group, versions);
            entry["kind"] = json!("APIGroup");
            entry["apiVersion"] = json!("v1");
            entry
        }
        (["api", version], _) => resource_list(&registry, "", version)?,
        (["apis", group, version], _) => resource_list(&registry, group, version)?,
        ([""], _) => root(&named),
        _ => return None,
    };
    Some(match Accept::parse(headers) {
        Some(accept) => Ok(super::formatted_response(200, &document, accept.format)),
        None => Err(Failure::unsupported_media(
            406,
            "NotAcceptable",
            MEDIA_TYPES,
        )),
    })
}
