//! Where the kubelet keeps a Pod's files.

use std::path::PathBuf;

use kube_api::object;
use serde_json::Value;

/// The kubelet's directories below a root, which is `/` on a node.
pub struct Paths(pub PathBuf);

impl Paths {
    /// Holds one directory per Pod, named after its UID.
    pub fn pods(&self) -> PathBuf {
        self.0.join("var/lib/kubelet/pods")
    }

    /// The directory with a Pod's volumes, hosts file and termination messages.
    pub fn pod_dir(&self, pod: &Value) -> PathBuf {
        self.pods().join(object::uid(pod))
    }

    /// The file in which one run of a container leaves its termination message.
    pub fn termination_log(&self, pod: &Value, container: &str, attempt: u32) -> PathBuf {
        let file = format!("containers/{container}/{attempt:08x}");
        self.pod_dir(pod).join(file)
    }

    /// The directory with a Pod's logs.
    pub fn log_dir(&self, pod: &Value) -> PathBuf {
        let (namespace, name, uid) = (object::namespace(pod), object::name(pod), object::uid(pod));
        self.0
            .join(format!("var/log/pods/{namespace}_{name}_{uid}"))
    }

    /// The directory with a link to each container's log.
    pub fn log_links(&self) -> PathBuf {
        self.0.join("var/log/containers")
    }
}
