//! API discovery, which runs before types are resolved, as in upstream kubectl. Results are cached
//! for six hours in `~/.kube/cache/discovery/HOST_PORT`. This is why an unreachable server produces
//! one error line with a fresh cache and six without.
//!
//! Reference: `client-go/discovery/cached` of Kubernetes 1.37.

use crate::cx::Cx;
use crate::error::{Error, Outcome};
use crate::files::write_atomically;
use go::quote;
use kube_api::object::{list, strings, text};
use kube_api::resources::{Registry, discovery};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;

const CACHE_TTL: Duration = Duration::from_secs(6 * 3600);

/// Like [`fetch_groups`], unless the cache is fresh.
///
/// # Errors
/// The last attempt's error.
pub(crate) async fn ensure_cached(cx: &Cx, tries: usize) -> Outcome {
    let file = cache_path(cx)?;
    let fresh = std::fs::metadata(&file)
        .and_then(|meta| meta.modified())
        .is_ok_and(|at| at.elapsed().is_ok_and(|age| age < CACHE_TTL));
    match fresh {
        true => Ok(()),
        false => fetch_groups(cx, tries).await,
    }
}

/// Fetches the server's groups, logging each failed attempt. `tries` is the number of attempts that
/// upstream kubectl makes for the same command.
///
/// # Errors
/// The last attempt's error.
pub(crate) async fn fetch_groups(cx: &Cx, tries: usize) -> Outcome {
    let file = cache_path(cx)?;
    let mut last = Ok(());
    for _ in 0..tries {
        match discover(cx).await {
            Ok(all) => {
                let groups = go::json::compact(&groups(all));
                // Without the cache the next command asks again: nothing is lost.
                let _ = write_atomically(&file, groups.as_bytes());
                return Ok(());
            }
            // A user who can't run discovery may still be allowed to run the command.
            Err(e) if matches!(e.reason(), "Forbidden" | "NotFound") => return Ok(()),
            Err(e) => {
                let why = e.to_string();
                let place = go::klog::header('E', "memcache.go:381");
                eprintln!(
                    "{place} \"Couldn't get current server API group list\" err={}",
                    quote(&why)
                );
                last = Err(e);
            }
        }
    }
    last
}

/// The cache file, at the same path as in upstream kubectl.
fn cache_path(cx: &Cx) -> Outcome<PathBuf> {
    let root = match cx.text("cache-dir") {
        "" => match std::env::var_os("KUBECACHEDIR") {
            Some(directory) => PathBuf::from(directory),
            None => PathBuf::from(std::env::var_os("HOME").unwrap_or_default()).join(".kube/cache"),
        },
        directory => PathBuf::from(directory),
    };
    let safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.');
    let host = cx.client()?.host.replace(|c| !safe(c), "_");
    Ok(root.join("discovery").join(host).join("servergroups.json"))
}

/// The groups with their versions, in the server's order.
fn groups(all: &Registry) -> Value {
    let groups: Vec<Value> = all
        .groups()
        .iter()
        .map(|(name, versions)| discovery::group(name, versions))
        .collect();
    json!({"apiVersion": "v1", "groups": groups, "kind": "APIGroupList"})
}

/// Fetches the OpenAPI schemas before any manifest is sent.
///
/// # Errors
/// The server doesn't respond. This is reported as a validation error.
pub(crate) async fn schemas(cx: &Cx, source: &str) -> Outcome {
    let path = "/openapi/v3?timeout=32s";
    let refused = |e: Error| {
        // Upstream kubectl falls back to the older version before it gives up.
        let why = e.to_string().replace("/openapi/v3", "/openapi/v2");
        Error::Message(format!(
            "error validating {}: error validating data: failed to download openapi: {why}; if you choose to ignore these errors, turn validation off with --validate=false",
            quote(source)
        ))
    };
    match cx.client()?.get(path).await {
        Err(e) if !matches!(e.reason(), "Forbidden" | "NotFound") => Err(refused(e)),
        _ => Ok(()),
    }
}

/// Everything the server serves, in its order.
///
/// # Errors
/// The server does not answer.
pub(crate) async fn discover(cx: &Cx) -> Outcome<&Registry> {
    if let Some(known) = cx.discovered.get() {
        return Ok(known);
    }
    let client = cx.client()?;
    let mut found = Registry::default();
    for path in ["/api", "/apis"] {
        let limited = format!("{path}?timeout=32s");
        let answer = client.get_as(&limited, discovery::ACCEPT).await?;
        if text(&answer, "kind") == "APIGroupDiscoveryList" {
            discovery::read_aggregated(&mut found, &answer);
        } else {
            discover_unaggregated(cx, path, &answer, &mut found).await?;
        }
    }
    Ok(cx.discovered.get_or_init(|| found))
}

async fn discover_unaggregated(
    cx: &Cx,
    path: &str,
    answer: &Value,
    found: &mut Registry,
) -> Outcome {
    let client = cx.client()?;
    let versions: Vec<String> = if path == "/api" {
        strings(answer, "versions").map(str::to_owned).collect()
    } else {
        list(answer, "groups")
            .iter()
            .flat_map(|g| list(g, "versions"))
            .map(|v| text(v, "groupVersion").to_owned())
            .collect()
    };
    for version in versions {
        let Ok(resources) = client.get(&format!("{path}/{version}")).await else {
            continue;
        };
        discovery::read_resource_list(found, &version, &resources);
    }
    Ok(())
}
