//! Resolves the type names that users enter to API resources.
//!
//! Kinds that are built in resolve from the table that the API server itself
//! uses; anything else (custom resources) is looked up by discovery.

use crate::cx::Cx;
use crate::discovery::{self, discover};
use crate::error::{Error, Outcome, fail};
use kube_api::object::text;
use kube_api::resources::{Registry, Resource};
use serde_json::Value;
use std::sync::Arc;

/// A built-in or discovered resource.
pub(crate) type SharedResource = Arc<Resource>;

/// Resolves a type name entered by the user.
///
/// # Errors
/// The server has no such resource type.
pub(crate) async fn by_name(cx: &Cx, word: &str) -> Outcome<SharedResource> {
    if let Some(known) = Registry::builtin().by_name(word) {
        return Ok(known.clone());
    }
    let all = discover(cx).await?;
    let (name, group) = word.split_once('.').unwrap_or((word, ""));
    // A group can be abbreviated, as in `roles.rbac`.
    let abbreviated = || {
        all.iter()
            .filter(|res| res.group.starts_with(group))
            .find_map(|res| all.by_name(&format!("{name}.{}", res.group)))
    };
    let unknown = format!(
        "the server doesn't have a resource type {}",
        go::quote(name)
    );
    match all.by_name(word).or_else(abbreviated) {
        Some(found) => Ok(found.clone()),
        None if group.is_empty() => fail(unknown),
        None => fail(format!("{unknown} in group {}", go::quote(group))),
    }
}

/// The resources of a category, or the one that a word means.
///
/// # Errors
/// As [`by_name`].
pub(crate) async fn by_name_or_category(cx: &Cx, word: &str) -> Outcome<Vec<SharedResource>> {
    if Registry::builtin().by_name(word).is_none() {
        let category = Registry::builtin().by_category(word);
        if !category.is_empty() {
            // Custom kinds can join a built-in category.
            let discovered = discover(cx).await.map(|all| all.by_category(word));
            let mut custom = discovered.unwrap_or_default();
            custom.retain(|res| !category.iter().any(|known| known.is(res)));
            return Ok([category, custom].concat());
        }
        discovery::fetch_groups(cx, 3).await?;
        let discovered = discover(cx).await?.by_category(word);
        if !discovered.is_empty() {
            return Ok(discovered);
        }
    }
    Ok(vec![by_name(cx, word).await?])
}

/// The resource of an object from a file.
///
/// # Errors
/// The server does not serve the object's kind.
pub(crate) async fn by_kind(cx: &Cx, object: &Value, source: &str) -> Outcome<SharedResource> {
    let (version, kind) = (text(object, "apiVersion"), text(object, "kind"));
    if let Some(known) = Registry::builtin().by_kind(version, kind) {
        return Ok(known.clone());
    }
    let found = discover(cx).await?.by_kind(version, kind).cloned();
    let quote = go::quote;
    found.ok_or_else(|| {
        Error::Message(format!(
            "resource mapping not found for name: {} namespace: {} from {}: no matches for kind {} in version {}\nensure CRDs are installed first",
            quote(text(object, "metadata.name")),
            quote(text(object, "metadata.namespace")),
            quote(source),
            quote(kind),
            quote(version),
        ))
    })
}

/// `deployment.apps/name`, as results name an object.
pub(crate) fn display(res: &SharedResource, name: &str) -> String {
    format!("{}/{name}", res.qualified_singular())
}

/// Like [`Resource::path`], for a namespace and a name that may contain any character.
pub(crate) fn path(res: &SharedResource, namespace: &str, name: &str) -> String {
    let escape = |segment| kube_api::request::escape(segment).replace("%3A", ":");
    res.path(&escape(namespace), &escape(name))
}
