//! The specification of a container.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Confinement, Limits, PodNamespaces};
use crate::enter::DEFAULT_PATH;

/// A container's program, environment and file system.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ContainerSpec {
    /// Unique within the node; the kubelet's 64 hexadecimal digits.
    pub id: String,
    /// The program, looked up in the container's PATH, and its arguments.
    pub argv: Vec<String>,
    /// The environment. PATH is added if it is missing.
    pub env: Vec<(String, String)>,
    /// The working directory, created if necessary; empty means `/`.
    pub cwd: PathBuf,
    /// Paths on the node to mount into the container, in this order.
    pub binds: Vec<Bind>,
    /// The file to append the log to, in CRI format. Its directory must exist. Empty means no log.
    pub log: PathBuf,
    /// The user to run as; 0 is the node's root.
    pub uid: u32,
    /// The group.
    pub gid: u32,
    /// Whether it shares the node's PID namespace (`hostPID`).
    pub host_pid: bool,
    /// Whether its own root is read-only (`readOnlyRootFilesystem`).
    pub read_only_root: bool,
    /// Its root file system.
    pub image: ImageRoot,
    /// The namespaces to join.
    pub pod: PodNamespaces,
    /// The file of a PID namespace to join instead of creating one.
    pub pid_namespace: Option<PathBuf>,
    /// What its processes may do.
    pub confinement: Confinement,
    /// Paths to hide, if they exist.
    pub masked_paths: Vec<PathBuf>,
    /// Paths to make read-only, if they exist.
    pub read_only_paths: Vec<PathBuf>,
    /// Whether standard input stays open for clients that attach. Otherwise it is `/dev/null`.
    pub stdin: bool,
    /// Whether standard input ends with that of the first client. Ignored with `tty`.
    pub stdin_once: bool,
    /// Whether its standard streams are a terminal.
    pub tty: bool,
    /// Its share of the node.
    pub limits: Limits,
    /// The cgroup v2 directory to create for it. Without one, the shim enforces the memory limit by
    /// polling, and CPU limits have no effect.
    pub cgroup: Option<PathBuf>,
}

/// A root file system that is an overlay on an image.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ImageRoot {
    /// The flattened image, which is never modified.
    pub tree: PathBuf,
    /// A new directory for the container's changes. The caller removes it.
    pub changes: PathBuf,
    /// Whether to add the node's programs and libraries, and kubedrill itself.
    pub with_node_programs: bool,
}

/// Which way later mounts below a bind mount propagate (mount_namespaces(7)).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Propagation {
    /// Neither way.
    #[default]
    Private,
    /// From the node to the container, if the source is a shared mount.
    Slave,
    /// Both ways, if the source is a shared mount.
    Shared,
}

/// A bind mount from the node into a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bind {
    /// The absolute path on the node, which must exist. The kubelet checks a hostPath's `type`.
    pub host_path: PathBuf,
    /// The absolute path in the container, created if necessary.
    pub mount_path: PathBuf,
    /// Whether the container may only read it.
    pub read_only: bool,
    /// Whether the mounts below it are read-only too.
    pub recursive_read_only: bool,
    /// How later mounts propagate.
    pub propagation: Propagation,
}

impl ContainerSpec {
    /// The environment, with a default for PATH.
    pub(super) fn environment(&self) -> Vec<(String, String)> {
        let mut env = self.env.clone();
        if env.iter().all(|(name, _)| name != "PATH") {
            env.push(("PATH".to_owned(), DEFAULT_PATH.to_owned()));
        }
        env
    }
}
