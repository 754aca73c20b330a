//! The `manifest` probe, and access to static Pod manifests for other probes.

use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{field::clean_path, flags};
use crate::{
    node::Node,
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Where a stacked member's manifest is.
pub(crate) const ETCD_MANIFEST: &str = "/etc/kubernetes/manifests/etcd.yaml";

/// Checks a static Pod's manifest.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ManifestProbe {
    /// The path of the manifest.
    #[serde(rename = "manifest")]
    path: String,
    /// The name of a hostPath volume. Requires `host_path`.
    #[serde(default)]
    volume: String,
    /// The path that this volume must have.
    #[serde(default)]
    host_path: String,
    /// Flags that the first container must have, as `--name=value`.
    #[serde(default)]
    flags: Vec<String>,
    /// It must be equivalent to what it was before the lab's faults. Formatting and order don't
    /// matter, and a path in a flag counts as the file on the node that it leads to.
    #[serde(default)]
    unchanged: bool,
    /// What `unchanged` ignores: flags such as `--etcd-servers`, and fields of any depth such as
    /// `mountPath`. Check their effect instead.
    #[serde(default)]
    except: Vec<String>,
}

impl Probe for ManifestProbe {
    const KEY: &str = "manifest";

    fn default_name(&self) -> String {
        match self.volume.as_str() {
            "" => format!("{} is correct", self.path),
            volume => format!("{} mounts {volume} from {}", self.path, self.host_path),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        table.require_absolute(Self::KEY, &self.path);
        if self.volume.is_empty() != self.host_path.is_empty() {
            let message = "`volume` and `host_path` must be used together";
            table.error("", "lab::manifest", message, "expected both or neither");
        }
        if !self.except.is_empty() && !self.unchanged {
            let (message, label) = ("`except` requires `unchanged`", "expected unchanged = true");
            table.error("except", "lab::manifest", message, label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = context.node.location(&self.path);
        let pod = read(&context.node, &self.path)?;
        if !self.volume.is_empty() {
            let found = host_path(&pod, &self.volume);
            if found.as_deref().map(trim) != Some(trim(&self.host_path)) {
                let found = match found {
                    Some(path) => format!("the volume {} is the hostPath {path}", self.volume),
                    None => format!("there is no hostPath volume {}", self.volume),
                };
                let expected = format!("the hostPath {}", self.host_path);
                return Err(Outcome::failed(location, found, expected));
            }
        }
        if self.unchanged {
            is_unchanged(context, &location, &pod, &self.except)?;
        }
        let command = command(&pod);
        if let Some(flag) = self.flags.iter().find(|flag| !flags::has(&command, flag)) {
            let name = flag.split('=').next().unwrap_or(flag);
            let found = flags::value_of(&command, name)
                .map_or_else(|| format!("no {name}"), |value| format!("{name}={value}"));
            return Err(Outcome::failed(location, found, flag.clone()));
        }
        Ok(Outcome::passed(""))
    }
}

/// The node's kubeadm manifests by `node:path`, skipping unreadable ones.
pub(crate) fn all(node: &Node<'_>) -> Vec<(String, Value)> {
    const NAMES: [&str; 4] = [
        "etcd",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-scheduler",
    ];
    NAMES
        .into_iter()
        .map(|name| format!("/etc/kubernetes/manifests/{name}.yaml"))
        .filter_map(|path| Some((node.location(&path), read(node, &path).ok()?)))
        .collect()
}

fn is_unchanged(
    context: &ProbeContext<'_>,
    location: &str,
    pod: &Value,
    except: &[String],
) -> Result<()> {
    let Some(before) = context.baseline.manifests.get(location) else {
        let reason = "it did not exist when the lab started";
        return Err(Outcome::grader_error(location, reason));
    };
    match difference(&meaning(before, except), &meaning(pod, except), "") {
        None => Ok(()),
        Some(difference) => Err(Outcome::failed(
            location,
            difference,
            "the original manifest",
        )),
    }
}

/// The Pod in one spelling, without `except`. The first container's flags become top-level keys.
fn meaning(pod: &Value, except: &[String]) -> Value {
    let mut pod = pod.clone();
    tidy(&mut pod, &[]);
    let pod = &pod;
    let (mut flags, mut rest) = (Map::new(), Vec::new());
    let mut words = command(pod).into_iter().peekable();
    while let Some(word) = words.next() {
        let Some((name, inline)) = go::flag::split(word) else {
            rest.push(word);
            continue;
        };
        let value = inline.or_else(|| words.next_if(|next| !next.starts_with('-')));
        let value = flag_value(pod, value.unwrap_or("true"));
        flags.insert(format!("--{name}"), value.into());
    }
    let mut plain = pod.clone();
    if let Some(Value::Object(container)) = plain.pointer_mut("/spec/containers/0") {
        container.remove("args");
        container.insert("command".into(), rest.into());
    }
    if let Value::Object(plain) = &mut plain {
        plain.extend(flags);
    }
    tidy(&mut plain, except);
    plain
}

/// Sorts a list of URLs, and follows a path to the node.
fn flag_value(pod: &Value, value: &str) -> String {
    if value.starts_with('/') {
        let path = clean_path(value);
        return mounted_at(pod, &path).map_or_else(
            || format!("{path}, which isn't mounted"),
            |at| clean_path(&at),
        );
    }
    let mut items: Vec<&str> = value.split(',').collect();
    if items.iter().all(|item| item.contains("://")) {
        items.sort_unstable();
    }
    items.join(",")
}

/// Removes the keys in `except`, and cleans the paths of volumes and mounts.
fn tidy(value: &mut Value, except: &[String]) {
    for pointer in ["/mountPath", "/hostPath/path"] {
        if let Some(Value::String(path)) = value.pointer_mut(pointer) {
            *path = clean_path(path);
        }
    }
    match value {
        Value::Object(map) => {
            map.retain(|key, _| !except.contains(key));
            map.values_mut().for_each(|inner| tidy(inner, except));
        }
        Value::Array(list) => list.iter_mut().for_each(|inner| tidy(inner, except)),
        _ => {}
    }
}

/// The first place where two objects differ, in words. Volumes, mounts and variables may come in
/// any order.
fn difference(before: &Value, now: &Value, path: &str) -> Option<String> {
    let at = |key: &str| match path {
        "" => key.to_owned(),
        path => format!("{path}.{key}"),
    };
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            let gone = before.iter().find_map(|(key, value)| match now.get(key) {
                // `status: {}` and the like say nothing.
                None if is_empty(value) => None,
                None => Some(format!("{} is gone", at(key))),
                Some(other) => difference(value, other, &at(key)),
            });
            let new = || {
                now.iter()
                    .find(|(key, value)| !before.contains_key(*key) && !is_empty(value))
                    .map(|(key, value)| format!("{} is new: {value}", at(key)))
            };
            gone.or_else(new)
        }
        (Value::Array(before), Value::Array(now)) if before.iter().all(Value::is_string) => {
            let missing = before.iter().find(|word| !now.contains(word));
            let extra = now.iter().find(|word| !before.contains(word));
            match (missing, extra) {
                (None, None) => None,
                (_, Some(extra)) => Some(format!("{extra} in {path}")),
                (Some(missing), None) => Some(format!("{path} without {missing}")),
            }
        }
        (Value::Array(before), Value::Array(now)) if before.len() == now.len() => {
            let pairs = sorted(before).into_iter().zip(sorted(now));
            pairs.enumerate().find_map(|(number, (one, other))| {
                difference(one, other, &format!("{path}[{number}]"))
            })
        }
        (Value::Array(before), Value::Array(now)) => Some(format!(
            "{} entries in {path} instead of {}",
            now.len(),
            before.len()
        )),
        (before, now) if before == now => None,
        (_, now) => Some(format!("{now} at {path}")),
    }
}

/// Sorts entries by mount path and name. Entries with neither keep their order.
fn sorted(list: &[Value]) -> Vec<&Value> {
    let mut entries: Vec<&Value> = list.iter().collect();
    entries.sort_by_key(|entry| {
        let text = |key: &str| entry[key].as_str().unwrap_or_default();
        (text("mountPath"), text("name"))
    });
    entries
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(map) => map.is_empty(),
        Value::Array(list) => list.is_empty(),
        _ => false,
    }
}

fn trim(path: &str) -> &str {
    path.trim_end_matches('/')
}

/// Where etcd stores its data, according to its manifest.
pub(crate) struct EtcdData {
    /// The flag's value; `None` if the manifest is not there or has no such flag.
    pub data_dir: Option<String>,
    /// What is mounted there from the host.
    pub host_path: Option<String>,
}

/// Reads where the node's etcd keeps its data.
///
/// # Errors
/// The manifest is unreadable or invalid.
pub(crate) fn etcd_data(node: &Node<'_>) -> Result<EtcdData> {
    let pod = read(node, ETCD_MANIFEST)?;
    let data_dir = flags::value_of(&command(&pod), "--data-dir").map(str::to_owned);
    let host_path = data_dir.as_deref().and_then(|dir| mounted_at(&pod, dir));
    Ok(EtcdData {
        data_dir,
        host_path,
    })
}

fn read(node: &Node<'_>, path: &str) -> Result<Value> {
    let expected = "the manifest of a static Pod";
    let text = node.required_text(path, expected)?;
    let mut documents = go::yaml::parse_documents(&text)
        .map_err(|error| Outcome::failed(node.location(path), error.to_string(), expected))?;
    match documents.pop() {
        Some(pod) if documents.is_empty() => Ok(pod),
        _ => Err(Outcome::failed(
            node.location(path),
            "not exactly one YAML document",
            expected,
        )),
    }
}

fn command(pod: &Value) -> Vec<&str> {
    let words = |field| {
        pod.pointer(&format!("/spec/containers/0/{field}"))
            .and_then(Value::as_array)
    };
    [words("command"), words("args")]
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

fn list<'a>(pod: &'a Value, pointer: &str) -> &'a [Value] {
    pod.pointer(pointer)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

fn host_path(pod: &Value, volume: &str) -> Option<String> {
    list(pod, "/spec/volumes")
        .iter()
        .find(|one| one["name"].as_str() == Some(volume))?
        .pointer("/hostPath/path")?
        .as_str()
        .map(str::to_owned)
}

/// The host's path that the first container sees at `dir`: the mount that covers it
/// most closely, with the rest of the path appended.
fn mounted_at(pod: &Value, dir: &str) -> Option<String> {
    let dir = trim(dir);
    list(pod, "/spec/containers/0/volumeMounts")
        .iter()
        .filter_map(|mount| {
            let at = trim(mount["mountPath"].as_str()?);
            let rest = dir
                .strip_prefix(at)
                .filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
            let host = host_path(pod, mount["name"].as_str()?)?;
            Some((at.len(), format!("{}{rest}", trim(&host))))
        })
        .max()
        .map(|(_, path)| path)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn manifests_are_compared_semantically() {
        let before = json!({"a": {"command": ["e", "--x=1", "--y=2"], "n": 1}, "status": {}});
        for (now, found) in [
            (
                json!({"a": {"n": 1, "command": ["e", "--y=2", "--x=1"]}}),
                None,
            ),
            (
                json!({"a": {"n": 1, "command": ["e", "--x=3", "--y=2"]}}),
                Some("\"--x=3\" in a.command"),
            ),
            (
                json!({"a": {"n": 1, "command": ["e", "--x=1"]}}),
                Some("a.command without \"--y=2\""),
            ),
            (
                json!({"a": {"n": 2, "command": ["e", "--x=1", "--y=2"]}}),
                Some("2 at a.n"),
            ),
            (
                json!({"a": {"n": 1, "command": ["e", "--x=1", "--y=2"]}, "b": 1}),
                Some("b is new: 1"),
            ),
            (json!({}), Some("a is gone")),
            (
                json!({"a": {"command": ["e", "--x=1", "--y=2"], "n": 1}, "v": []}),
                None,
            ),
        ] {
            assert_eq!(difference(&before, &now, "").as_deref(), found, "{now}");
        }
    }

    #[test]
    fn only_the_meaning_of_flags_and_paths_counts() {
        let pod = |row: &str| {
            let words: Vec<&str> = row.split(' ').collect();
            json!({"spec": {
                "volumes": [{"name": "v", "hostPath": {"path": words[0]}}],
                "containers": [{
                    "volumeMounts": [{"name": "v", "mountPath": words[1]}],
                    "command": ["etcd"],
                    "args": words[2..],
                }],
            }})
        };
        let before = pod("/h /m --d=/m/x --u=s://a,s://b --on=true");
        for (now, except, same) in [
            ("/h/ //m/. --on --u s://b,s://a --d=/m//x/", "", true),
            ("/h /m --d=/y --d=/m/x --u=s://a,s://b --on", "", true),
            ("/h /m --d=/m/x --d=/y --u=s://a,s://b --on", "", false),
            ("/h /m --d=/h/x --u=s://a,s://b --on", "", false),
            ("/g /m --d=/m/x --u=s://a,s://b --on", "", false),
            ("/h /m --d=/m/x --u=s://c --on", "", false),
            ("/h /m --d=/m/x --u=s://c --on", "--u", true),
            ("/h /m --d=/m/x --u=s://c", "--u", false),
            ("/h /n --d=/n/x --u=s://a,s://b --on", "", false),
            ("/h /n --d=/n/x --u=s://a,s://b --on", "mountPath", true),
            ("/h /n --d=/m/x --u=s://a,s://b --on", "mountPath", false),
        ] {
            let plain = |pod| meaning(pod, &[except.to_owned()]);
            let changed = pod(now);
            let found = difference(&plain(&before), &plain(&changed), "");
            assert_eq!(found.is_none(), same, "{now}: {found:?}");
        }
    }

    #[test]
    fn volumes_may_come_in_any_order() {
        let mount = |name: &str, path: &str| json!({"name": name, "mountPath": path});
        let before = json!({"v": [mount("a", "/a"), mount("b", "/b")]});
        let swapped = json!({"v": [mount("b", "/b"), mount("a", "/a")]});
        let other = json!({"v": [mount("b", "/b"), mount("a", "/c")]});
        assert_eq!(difference(&before, &swapped, ""), None);
        assert!(difference(&before, &other, "").is_some());
    }

    #[test]
    fn the_closest_mount_wins() {
        let pod = json!({"spec": {
            "containers": [{"volumeMounts": [
                {"name": "var", "mountPath": "/var/lib/"},
                {"name": "data", "mountPath": "/var/lib/etcd"},
                {"name": "gone", "mountPath": "/var/lib/etcd/deep"},
            ]}],
            "volumes": [
                {"name": "var", "hostPath": {"path": "/host"}},
                {"name": "data", "hostPath": {"path": "/restored/"}},
            ],
        }});
        for (dir, path) in [
            ("/var/lib/etcd", Some("/restored")),
            ("/var/lib/etcd/", Some("/restored")),
            ("/var/lib/etcd/x", Some("/restored/x")),
            ("/var/lib/etcd-restore", Some("/host/etcd-restore")),
            ("/srv", None),
        ] {
            assert_eq!(mounted_at(&pod, dir).as_deref(), path, "{dir}");
        }
    }
}
