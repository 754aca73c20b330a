//! Where the kubelet keeps a Pod's files.

use std::path::{Path, PathBuf};

use kube_api::object;
use serde_json::Value;

use crate::config::Config;

/// The kubelet's directories.
pub(crate) struct Paths {
    /// `/` on a node.
    pub root: PathBuf,
    /// Usually `/var/lib/kubelet`.
    pub kubelet: PathBuf,
    /// Usually `/var/log/pods`.
    pub pod_logs: PathBuf,
}

impl Paths {
    pub(crate) fn new(root: &Path, config: &Config) -> Self {
        let below = |dir: &Path| root.join(dir.strip_prefix("/").unwrap_or(dir));
        Self {
            root: root.into(),
            kubelet: below(&config.root_dir),
            pod_logs: below(&config.pod_logs_dir),
        }
    }

    /// Holds one directory per Pod, named after its UID.
    pub(crate) fn pods(&self) -> PathBuf {
        self.kubelet.join("pods")
    }

    /// The directory with a Pod's volumes, hosts file and termination messages.
    pub(crate) fn pod_dir(&self, pod: &Value) -> PathBuf {
        self.pods().join(object::uid(pod))
    }

    /// The file in which one run of a container leaves its termination message.
    pub(crate) fn termination_log(&self, pod: &Value, container: &str, attempt: u32) -> PathBuf {
        let file = format!("containers/{container}/{attempt:08x}");
        self.pod_dir(pod).join(file)
    }

    /// The directory with a Pod's logs.
    pub(crate) fn log_dir(&self, pod: &Value) -> PathBuf {
        let (namespace, name, uid) = (object::namespace(pod), object::name(pod), object::uid(pod));
        self.pod_logs.join(format!("{namespace}_{name}_{uid}"))
    }

    /// The directory with a link to each container's log.
    pub(crate) fn log_links(&self) -> PathBuf {
        self.root.join("var/log/containers")
    }
}
