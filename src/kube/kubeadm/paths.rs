//! Where kubeadm keeps its files.

/// The directory of the kubeconfigs.
pub const KUBERNETES: &str = "/etc/kubernetes";
/// The default directory of certificates and keys.
pub const PKI: &str = "/etc/kubernetes/pki";
/// The directory of the static Pods.
pub const MANIFESTS: &str = "/etc/kubernetes/manifests";
/// The administrator's kubeconfig.
pub const ADMIN_CONF: &str = "/etc/kubernetes/admin.conf";
/// The kubelet's kubeconfig.
pub const KUBELET_CONF: &str = "/etc/kubernetes/kubelet.conf";
pub(crate) const BOOTSTRAP_KUBELET_CONF: &str = "/etc/kubernetes/bootstrap-kubelet.conf";
/// The kubelet's root directory, which also holds its configuration.
pub const KUBELET: &str = "/var/lib/kubelet";
/// containerd's socket, which is the default.
pub const CRI_SOCKET: &str = "unix:///var/run/containerd/containerd.sock";

/// A path in a directory that may end with a slash.
pub fn join(directory: &str, name: &str) -> String {
    format!("{}/{name}", directory.trim_end_matches('/'))
}
