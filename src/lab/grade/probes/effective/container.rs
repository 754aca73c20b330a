//! A container's variables and volumes.

use std::{collections::BTreeMap, path::Path};

use kube_api::object::{int, list, map, name, strings, text};
use kube_api::{jsonpath::to_text, pattern};
use serde_json::Value;

use super::{Related, secret};
use changes::value::clean_path;

/// The container with this name, or for an empty name the first. Null if there is none.
pub(super) fn find<'a>(pod: &'a Value, wanted: &str) -> &'a Value {
    let all = ["spec.containers", "spec.initContainers"].map(|path| list(pod, path));
    let is_wanted = |one: &&Value| wanted.is_empty() || one["name"] == wanted;
    all.into_iter()
        .flatten()
        .find(is_wanted)
        .unwrap_or(&Value::Null)
}

/// The command line of a container, or of a probe's `exec`.
pub(super) fn command(of: &Value) -> String {
    let words = Vec::from_iter(strings(of, "command").chain(strings(of, "args")));
    let is_shell = |pair: &[&str]| pair[0].ends_with("sh") && pair[1].starts_with('-');
    let script = words
        .windows(2)
        .position(is_shell)
        .and_then(|at| words[at + 1..].iter().find(|word| !word.starts_with('-')));
    let line = script.map_or_else(
        || words.join(" "),
        |script| script.trim().replace(['"', '\''], "").replace('\n', "; "),
    );
    let mut words = line.trim_end_matches(';').split_whitespace();
    let mut programs = words.by_ref().filter_map(|word| word.rsplit('/').next());
    let program = programs.find(|name| !["exec", "env", "busybox"].contains(name));
    Vec::from_iter(program.into_iter().chain(words)).join(" ")
}

pub(super) fn probe(container: &Value, probe: &Value) -> Option<String> {
    let number = |key| int(probe, key).unwrap_or(0);
    let failing_seconds = number("periodSeconds").saturating_mul(number("failureThreshold"));
    if failing_seconds.saturating_add(number("initialDelaySeconds")) > 600 {
        return None;
    }
    let url = |scheme: &str, target: &Value| {
        let named = list(container, "ports")
            .iter()
            .find(|port| port["name"] == target["port"]);
        let port = to_text(named.map_or(&target["port"], |port| &port["containerPort"]));
        let host = target["host"].as_str().unwrap_or("localhost");
        format!("{scheme}://{host}:{port}")
    };
    if let Some(get) = probe.get("httpGet") {
        return Some(format!(
            "{}/{}",
            url("http", get),
            text(get, "path").trim_start_matches('/')
        ));
    }
    if let Some(socket) = probe.get("tcpSocket") {
        return Some(url("tcp", socket));
    }
    let line = command(probe.get("exec")?);
    let ends_well = pattern::compile(r"(^|\|\||;) *(true|:|exit 0|echo[^;|>&]*) *(#.*)?$").ok()?;
    let exits_early = line.contains("exit 1") || line.contains("set -e");
    (exits_early || !ends_well.is_match(&line)).then_some(line)
}

pub(super) struct Variable {
    pub value: String,
    pub source: String,
}

/// The variables that the Pod's spec gives to a container. Later definitions win. `None` if they
/// take too much memory.
pub(super) fn environment(
    pod: &Value,
    container: &Value,
    related: &Related,
) -> Option<BTreeMap<String, Variable>> {
    const MAX_BYTES: usize = 16 << 20;
    const ENTRY_BYTES: usize = 100;
    let left_bytes = std::cell::Cell::new(Some(MAX_BYTES));
    let count = |text: &str| {
        left_bytes.set(left_bytes.get()?.checked_sub(ENTRY_BYTES + text.len()));
        left_bytes.get()
    };
    let read = |kind: &str, reference: &Value| {
        let plural = format!("{kind}s");
        let found = related
            .beside(pod, &plural)
            .find(|one| reference["name"] == name(one));
        let data = found.and_then(|one| map(one, "data")).into_iter().flatten();
        BTreeMap::from_iter(data.filter_map(|(key, value)| {
            count(value.as_str()?)?;
            let value = match kind {
                "secret" => secret::plain(value)?,
                _ => value.as_str()?.to_owned(),
            };
            let source = format!("{kind}/{}", text(reference, "name"));
            Some((key.clone(), Variable { value, source }))
        }))
    };
    let mut all = BTreeMap::new();
    for from in list(container, "envFrom") {
        for (kind, field) in [("configmap", "configMapRef"), ("secret", "secretRef")] {
            count("")?;
            let found = read(kind, &from[field])
                .into_iter()
                .take_while(|_| count(text(from, "prefix")).is_some());
            all.extend(found.map(|(key, one)| (format!("{}{key}", text(from, "prefix")), one)));
        }
    }
    for entry in list(container, "env") {
        let from = &entry["valueFrom"];
        let key = |kind, reference| read(kind, reference).remove(text(reference, "key"));
        let variable = match (from.get("configMapKeyRef"), from.get("secretKeyRef")) {
            (Some(reference), _) => key("configmap", reference),
            (_, Some(reference)) => key("secret", reference),
            _ if from.is_null() => Some(literal(text(entry, "value"), &all)),
            _ => Some(Variable {
                value: text(pod, text(from, "fieldRef.fieldPath")).into(),
                source: "field".into(),
            }),
        };
        count(variable.as_ref().map_or("", |one| &one.value))?;
        all.extend(variable.map(|one| (text(entry, "name").to_owned(), one)));
    }
    count("").map(|_| all)
}

/// A value that is just `$(OTHER)` stands for that variable. Other references stay as they are.
fn literal(value: &str, earlier: &BTreeMap<String, Variable>) -> Variable {
    let other = value
        .strip_prefix("$(")
        .and_then(|rest| earlier.get(rest.strip_suffix(')')?));
    Variable {
        value: other.map_or(value, |one| &one.value).into(),
        source: other.map_or("literal", |one| &one.source).into(),
    }
}

/// The sources of the innermost volume that holds `path`. A projected volume can have several.
pub(super) fn mount(
    pod: &Value,
    container: &Value,
    path: &str,
    is_exact: bool,
) -> Option<Vec<String>> {
    let point = |mount: &Value| Path::new("/").join(text(mount, "mountPath"));
    let holds = |mount: &&Value| match is_exact {
        true => Path::new(path) == point(mount),
        false => Path::new(path).starts_with(point(mount)),
    };
    let mounts = list(container, "volumeMounts").iter().filter(holds);
    let mount = mounts.max_by_key(|one| point(one).components().count())?;
    let volume = list(pod, "spec.volumes")
        .iter()
        .find(|one| one["name"] == mount["name"])?;
    let parts = match list(volume, "projected.sources") {
        [] => std::slice::from_ref(volume),
        parts => parts,
    };
    let sources = parts.iter().filter_map(Value::as_object).flatten();
    let describe = |(kind, source): (&String, &Value)| {
        let field = |key| text(source, key);
        Some(match kind.as_str() {
            "name" => return None,
            "persistentVolumeClaim" => format!("pvc/{}", field("claimName")),
            "configMap" => format!("configmap/{}", field("name")),
            "secret" => format!("secret/{}{}", field("secretName"), field("name")),
            "hostPath" => format!("hostPath{}", clean_path(field("path"))),
            _ => format!("{kind}/{}", text(volume, "name")),
        })
    };
    Some(sources.filter_map(describe).collect())
}
