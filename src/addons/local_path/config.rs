//! `config.json`: where volumes go, and how their directories are made.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use serde::Deserialize;

/// The entry of `nodePathMap` for all nodes that have none.
const ANY_NODE: &str = "DEFAULT_PATH_FOR_NON_LISTED_NODES";
const DEFAULT_TIMEOUT_S: u32 = 120;

/// The whole file.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Config {
    /// If not empty, it runs instead of the ConfigMap's script `setup`.
    pub setup_command: String,
    /// If not empty, it runs instead of the ConfigMap's script `teardown`.
    pub teardown_command: String,
    cmd_timeout_seconds: u32,
    #[serde(flatten)]
    paths: Paths,
    storage_class_configs: BTreeMap<String, Paths>,
}

/// The directories that hold the volumes of a class.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Paths {
    node_path_map: Vec<NodePaths>,
    shared_file_system_path: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct NodePaths {
    node: String,
    paths: Vec<String>,
}

impl Config {
    /// Reads and checks the text of the file.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let config: Self = serde_json::from_str(text).map_err(|error| error.to_string())?;
        (config.storage_class_configs.values())
            .chain([&config.paths])
            .try_for_each(Paths::check)
            .map_err(|why| format!("StorageClass config canonicalization failed: {why}"))?;
        Ok(config)
    }

    /// How long a helper Pod may take.
    pub(crate) fn timeout_s(&self) -> u32 {
        match self.cmd_timeout_seconds {
            0 => DEFAULT_TIMEOUT_S,
            seconds => seconds,
        }
    }

    /// The directories for a StorageClass.
    pub(crate) fn paths(&self, class: &str) -> Result<&Paths, String> {
        let paths = match self.storage_class_configs.get(class) {
            Some(paths) => paths,
            None if self.storage_class_configs.is_empty() => &self.paths,
            None => {
                return Err(format!(
                    "BUG: Got request for unexpected storage class {class}"
                ));
            }
        };
        let problem = match (paths.node_path_map.is_empty(), paths.is_shared()) {
            (true, false) => "unconfigured",
            (false, true) => "defined. Please make sure only one is in use",
            _ => return Ok(paths),
        };
        Err(format!(
            "both nodePathMap and sharedFileSystemPath are {problem}"
        ))
    }
}

impl Paths {
    fn check(&self) -> Result<(), String> {
        for (index, NodePaths { node, paths }) in self.node_path_map.iter().enumerate() {
            if self.node_path_map[..index]
                .iter()
                .any(|old| old.node == *node)
            {
                return Err(format!("duplicate node {node}"));
            }
            for (index, path) in paths.iter().enumerate() {
                if !path.starts_with('/') {
                    return Err(format!(
                        "path must start with / for path {path} on node {node}"
                    ));
                } else if clean(path) == "/" {
                    return Err(format!("cannot use root ('/') as path on node {node}"));
                } else if paths[..index].iter().any(|old| clean(old) == clean(path)) {
                    return Err(format!("duplicate path {path} on node {node}"));
                }
            }
        }
        Ok(())
    }

    /// Whether all nodes have the same file system there.
    pub(crate) fn is_shared(&self) -> bool {
        !self.shared_file_system_path.is_empty()
    }

    /// The directory for a new volume: `wanted`, or if that is empty, any that the node has.
    pub(crate) fn choose(&self, node: &str, wanted: &str) -> Result<&str, String> {
        if self.is_shared() {
            return Ok(&self.shared_file_system_path);
        }
        let entry = |name: &str| self.node_path_map.iter().find(|entry| entry.node == name);
        let Some(NodePaths { paths, .. }) = entry(node).or_else(|| entry(ANY_NODE)) else {
            return Err(format!(
                "config doesn't contain node {node}, and no {ANY_NODE} available"
            ));
        };
        if paths.is_empty() {
            return Err(format!("no local path available on node {node}"));
        }
        let path = match wanted {
            "" => paths.get(usize::from_le_bytes(component::random()) % paths.len()),
            _ => paths.iter().find(|path| clean(path) == wanted),
        };
        path.map(String::as_str)
            .ok_or_else(|| format!("config doesn't contain path {wanted} on node {node}"))
    }
}

/// An absolute path without `.`, `..` and needless slashes.
pub(crate) fn clean(path: &str) -> String {
    let mut cleaned = PathBuf::new();
    for component in Path::new(path).components() {
        match component {
            Component::ParentDir => _ = cleaned.pop(),
            other => cleaned.push(other),
        }
    }
    cleaned.to_string_lossy().into_owned()
}
