//! Where the kubelet keeps a Pod's files.

use std::path::PathBuf;

use kube_api::object;
use serde_json::Value;

/// Holds one directory per Pod, named after its UID.
pub const PODS: &str = "/var/lib/kubelet/pods";

/// The directory with a Pod's volumes, hosts file and termination messages.
pub fn pod_dir(pod: &Value) -> PathBuf {
    PathBuf::from(PODS).join(object::uid(pod))
}

/// The file in which one run of a container leaves its termination message.
pub fn termination_log(pod: &Value, container: &str, attempt: u32) -> PathBuf {
    pod_dir(pod).join(format!("containers/{container}/{attempt:08x}"))
}

/// The directory with a Pod's logs.
pub fn log_dir(pod: &Value) -> PathBuf {
    let (namespace, name) = (object::namespace(pod), object::name(pod));
    format!("/var/log/pods/{namespace}_{name}_{}", object::uid(pod)).into()
}
