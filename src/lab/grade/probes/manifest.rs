//! The `manifest` probe, and access to static Pod manifests for other probes.

use changes::normalize::path_on_node;
use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::flags;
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
    let host_path = data_dir.as_deref().and_then(|dir| path_on_node(&pod, dir));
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
            assert_eq!(path_on_node(&pod, dir).as_deref(), path, "{dir}");
        }
    }
}
