//! Kustomize's strategic merge. It isn't the API server's: it orders lists differently, knows only
//! the kinds of Kubernetes 1.21, and identifies a port by its number and protocol.

use kube_api::object::text;
use serde_json::{Map, Value};

use crate::Result;
use crate::yaml::{node_kind, scalar_text, unquoted, wrong_kind};

/// The API versions whose kinds Kustomize knows. In others, a patch replaces every list.
const KNOWN: &str = "v1 apps/v1 batch/v1 batch/v1beta1 autoscaling/v1 policy/v1 networking.k8s.io/v1 \
    rbac.authorization.k8s.io/v1 storage.k8s.io/v1 scheduling.k8s.io/v1 apiextensions.k8s.io/v1 \
    admissionregistration.k8s.io/v1 apiregistration.k8s.io/v1";

/// Where a value is in an object of a known kind.
#[derive(Clone, Copy)]
struct Place<'a> {
    kind: &'a str,
    /// The field that holds the map with this field.
    parent: &'a str,
    field: &'a str,
}

impl Place<'_> {
    /// The fields that identify the items of the list here; none if the items are scalars.
    /// `None` if a patch replaces the list.
    fn keys(self) -> Option<&'static [&'static str]> {
        let in_container = matches!(
            self.parent,
            "containers" | "initContainers" | "ephemeralContainers"
        );
        Some(match (self.parent, self.field) {
            ("metadata", "finalizers") | ("spec", "podCIDRs") => &[],
            ("metadata", "ownerReferences") => &["uid"],
            (
                "spec",
                "containers"
                | "initContainers"
                | "ephemeralContainers"
                | "volumes"
                | "imagePullSecrets",
            ) if self.kind != "PodSecurityPolicy" => &["name"],
            ("spec", "hostAliases") => &["ip"],
            ("spec", "topologySpreadConstraints") => &["topologyKey", "whenUnsatisfiable"],
            ("spec", "ports") if self.kind == "Service" => &["port", "protocol"],
            ("", "secrets" | "webhooks") => &["name"],
            ("status", "conditions") => &["type"],
            (_, "env") if in_container => &["name"],
            (_, "ports") if in_container => &["containerPort", "protocol"],
            (_, "volumeMounts") if in_container => &["mountPath"],
            (_, "volumeDevices") if in_container => &["devicePath"],
            _ => return None,
        })
    }
}

/// The value of `$patch`.
#[derive(PartialEq)]
enum Directive {
    Merge,
    Replace,
    Delete,
}

fn directive(patch: &Value) -> Result<Directive> {
    match patch.get("$patch").map(scalar_text).as_deref() {
        None | Some("merge") => Ok(Directive::Merge),
        Some("replace") => Ok(Directive::Replace),
        Some("delete") => Ok(Directive::Delete),
        Some(other) => Err(format!("unknown patch strategy '{other}'")),
    }
}

/// The patched object; null if the patch deletes it.
pub(crate) fn merge(object: Value, patch: &Value) -> Result<Value> {
    merge_value(object, patch, None)
}

/// Null stands for a missing value, in `old` and in the result.
fn merge_value(old: Value, patch: &Value, place: Option<Place<'_>>) -> Result<Value> {
    if !old.is_null() && !patch.is_null() && node_kind(&old) != node_kind(patch) {
        return Err(wrong_kind(&old, patch));
    }
    match (patch, place.and_then(Place::keys)) {
        (Value::Object(fields), _) => match directive(patch)? {
            Directive::Merge => merge_map(old, fields, place),
            Directive::Replace => merge_map(Value::Null, fields, place),
            Directive::Delete => Ok(Value::Null),
        },
        (Value::Array(items), Some(keys)) => merge_list(old, items, keys, place),
        // A value keeps the quotes of the one that it replaces.
        (Value::Number(_) | Value::Bool(_), _)
            if old.as_str().is_some_and(|old| !unquoted(old).is_string()) =>
        {
            Ok(scalar_text(patch).into())
        }
        _ => Ok(patch.clone()),
    }
}

fn merge_map(old: Value, patch: &Map<String, Value>, place: Option<Place<'_>>) -> Result<Value> {
    let kind = text(&old, "kind").to_owned();
    let is_known = place.is_none() && KNOWN.split(' ').any(|known| old["apiVersion"] == known);
    let top = Place {
        kind: &kind,
        parent: "",
        field: "",
    };
    let place = place.or(is_known.then_some(top));
    let mut fields = match old {
        Value::Object(fields) => fields,
        _ => Map::new(),
    };
    for (field, part) in patch.iter().filter(|(field, _)| *field != "$patch") {
        let inner = place.map(|place| Place {
            kind: place.kind,
            parent: place.field,
            field,
        });
        let merged = merge_value(fields.remove(field).unwrap_or_default(), part, inner)?;
        if !merged.is_null() {
            fields.insert(field.clone(), merged);
        }
    }
    Ok(fields.into())
}

fn merge_list(
    old: Value,
    patch: &[Value],
    keys: &[&str],
    place: Option<Place<'_>>,
) -> Result<Value> {
    let is_directive = |item: &&Value| {
        item.as_object()
            .is_some_and(|item| item.len() == 1 && item.contains_key("$patch"))
    };
    let mut old = match (
        patch.iter().find(is_directive).map(directive).transpose()?,
        old,
    ) {
        (Some(Directive::Delete), _) => return Ok(Value::Null),
        (None | Some(Directive::Merge), Value::Array(items)) => items,
        _ => Vec::new(),
    };
    let patch = Vec::from_iter(patch.iter().filter(|item| !is_directive(item)));
    if keys.is_empty() {
        old.retain(|item| !patch.contains(&item));
        return Ok(patch.into_iter().cloned().chain(old).collect());
    }
    let part = |item: &Value, at: usize| {
        keys.get(at)
            .map_or(String::new(), |key| scalar_text(&item[key]))
    };
    let has_second_key = old
        .iter()
        .chain(patch.iter().copied())
        .any(|item| !part(item, 1).is_empty());
    // The patch's items come first. With two keys, only the new ones do.
    let mut first = Vec::new();
    for item in patch {
        // An item without its key matches all others, and deletes them.
        if part(item, 0).is_empty() {
            old.clear();
            continue;
        }
        let same = |other: &Value, at| part(other, at) == part(item, at);
        let Some(at) = old
            .iter()
            .position(|other| same(other, 0) && same(other, 1))
        else {
            // An item is ignored if only it, or only its counterpart, has the second key.
            let is_partial = |other: &Value| part(other, 1).is_empty() || part(item, 1).is_empty();
            if !old.iter().any(|other| same(other, 0) && is_partial(other)) {
                first.push(merge_value(Value::Null, item, place)?);
            }
            continue;
        };
        // `$patch: replace` has no effect on a single item.
        if directive(item)? != Directive::Replace {
            old[at] = merge_value(old[at].take(), item, place)?;
        }
        if !has_second_key {
            first.push(old.remove(at));
        }
    }
    Ok(first
        .into_iter()
        .chain(old)
        .filter(|item| !item.is_null())
        .collect())
}
