//! Rewrites objects and files so that those with the same meaning have the same structure.

use std::collections::BTreeSet;

use kube_api::object::{self, list, name};
use serde_json::{Map, Value, json};

use crate::{automatic, field::ORDERED, value::clean_path};

/// The maps that mean nothing if they are empty, unlike `podSelector` or `emptyDir`.
const OPTIONAL: [&str; 12] = [
    "metadata",
    "labels",
    "annotations",
    "matchLabels",
    "data",
    "spec",
    "template",
    "resources",
    "securityContext",
    "affinity",
    "nodeSelector",
    "strategy",
];

pub(crate) fn object(mut object: Value) -> Value {
    automatic::remove_fields(&mut object);
    let pod = (object["kind"] == "Pod").then(|| object.clone());
    normalize(&mut object, "", &pod.unwrap_or_default());
    if object["kind"] == "ConfigMap"
        && let Some(Value::Object(files)) = object.get_mut("data")
    {
        for (name, contents) in files {
            let parsed = contents
                .as_str()
                .and_then(|contents| documents(name, contents));
            if let Some([one]) = parsed.as_deref() {
                *contents = one.clone();
                normalize(contents, "", &Value::Null);
            }
        }
    }
    object
}

/// The fields of a file in YAML or JSON, with several objects under `Kind/name`. Any other file is
/// one string.
pub(crate) fn text(path: &str, contents: &str) -> Value {
    let Some(mut all) = documents(path, contents) else {
        return contents.into();
    };
    let count = all.len();
    if count == 1 {
        return object(all.remove(0));
    }
    let named = |one: Value| {
        (
            format!("{}/{}", object::text(&one, "kind"), name(&one)),
            object(one),
        )
    };
    match Map::from_iter(all.into_iter().map(named)) {
        objects if objects.len() == count => objects.into(),
        _ => contents.into(),
    }
}

/// The maps in a file; `None` unless it is meant as YAML or JSON and has nothing else.
pub fn documents(path: &str, contents: &str) -> Option<Vec<Value>> {
    let has_extension = [".yaml", ".yml", ".json"]
        .iter()
        .any(|end| path.ends_with(end));
    if !has_extension && !contents.contains("apiVersion") {
        return None;
    }
    let mut all = go::yaml::parse_documents(contents).ok()?;
    all.retain(|one| !one.is_null());
    (!all.is_empty() && all.iter().all(Value::is_object)).then_some(all)
}

/// `value` is the field `key` of `pod`, which is null for other kinds.
fn normalize(value: &mut Value, key: &str, pod: &Value) {
    match value {
        Value::Array(words) if matches!(key, "command" | "args") => {
            *value = command_line(words, pod)
        }
        Value::Array(entries) => {
            entries
                .iter_mut()
                .for_each(|entry| normalize(entry, key, pod));
            if key == "env" {
                // The last definition of a variable wins.
                let mut names = BTreeSet::<String>::new();
                entries.reverse();
                entries.retain_mut(|entry| {
                    // `$(NAME)` doesn't expand a later variable, and sorting would hide that.
                    let references = object::text(entry, "value").split("$(").skip(1);
                    let mut used = references.filter_map(|rest| rest.split(')').next());
                    if used.any(|name| names.contains(name)) {
                        entry["unexpanded"] = true.into();
                    }
                    entry["name"]
                        .as_str()
                        .is_none_or(|name| names.insert(name.to_owned()))
                });
            }
            if !ORDERED.contains(&key) {
                entries.sort_by_cached_key(Value::to_string);
            }
        }
        Value::Object(fields) => {
            if key.ends_with("elector") {
                prefer_match_labels(fields);
            }
            if key == "tolerations" && fields.get("operator").is_some_and(|one| one == "Equal") {
                fields.remove("operator");
            }
            fields.retain(|key, inner| {
                normalize(inner, key, pod);
                match inner {
                    Value::Array(entries) => !entries.is_empty(),
                    Value::Object(fields) => !(fields.is_empty() && OPTIONAL.contains(&&**key)),
                    other => !other.is_null(),
                }
            });
        }
        Value::String(path) if key == "mountPath" => *path = clean_path(path),
        _ => {}
    }
}

/// Turns each `key in (value)` of a selector into `key=value`.
fn prefer_match_labels(selector: &mut Map<String, Value>) {
    let Some(Value::Array(mut terms)) = selector.get("matchExpressions").cloned() else {
        return;
    };
    if let Value::Object(labels) = selector.entry("matchLabels").or_insert(json!({})) {
        terms.retain(|term| match list(term, "values") {
            [value] if term["operator"] == "In" => {
                labels
                    .entry(object::text(term, "key"))
                    .or_insert(value.clone())
                    != value
            }
            _ => true,
        });
    }
    selector.insert("matchExpressions".into(), terms.into());
}

/// The long flags by name, and the other words under an empty key.
fn command_line(words: &[Value], pod: &Value) -> Value {
    let (mut fields, mut rest) = (Map::new(), Vec::new());
    let mut words = words.iter().map(kube_api::jsonpath::to_text).peekable();
    while let Some(word) = words.next() {
        let Some((name, inline)) = go::flag::split(&word).filter(|_| word.starts_with("--")) else {
            rest.push(if word.contains(' ') {
                format!("{word:?}")
            } else {
                word
            });
            continue;
        };
        let value = inline
            .map(String::from)
            .or_else(|| words.next_if(|next| !next.starts_with('-')));
        let value = flag_value(value.as_deref().unwrap_or("true"), pod);
        fields.insert(format!("--{name}"), value.into());
    }
    if !rest.is_empty() {
        fields.insert(String::new(), rest.join(" ").into());
    }
    Some(fields).filter(|fields| !fields.is_empty()).into()
}

/// Sorts a list of URLs, and follows a path to the node.
fn flag_value(value: &str, pod: &Value) -> String {
    if value.starts_with('/') {
        return path_on_node(pod, value)
            .map_or_else(|| clean_path(value), |path| format!("the node's {path}"));
    }
    let mut items = Vec::from_iter(value.split(','));
    if items.iter().all(|item| item.contains("://")) {
        items.sort_unstable();
    }
    items.join(",")
}

/// The node's path that a Pod's first container sees at `path`; `None` if no hostPath covers it.
pub fn path_on_node(pod: &Value, path: &str) -> Option<String> {
    let path = clean_path(path);
    let through = |mount: &Value| {
        let point = clean_path(mount["mountPath"].as_str()?);
        let rest = path.strip_prefix(point.trim_end_matches('/'));
        let rest = rest.filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
        let volume = list(pod, "spec.volumes")
            .iter()
            .find(|one| one["name"] == mount["name"])?;
        let source = volume["hostPath"]["path"].as_str()?;
        Some((point.len(), clean_path(&format!("{source}{rest}"))))
    };
    let mounts = list(&pod["spec"]["containers"][0], "volumeMounts");
    mounts
        .iter()
        .filter_map(through)
        .max()
        .map(|(_, path)| path)
}
