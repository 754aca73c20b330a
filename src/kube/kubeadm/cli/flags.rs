//! The flags that several commands have.

use go::pflag::{Flag, Kind};

use crate::paths;

/// A flag that takes a text and has no default.
pub(crate) const fn text(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Text, "", help)
}

/// A flag that is off unless it is given.
pub(crate) const fn switch(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Bool, "false", help)
}

/// A flag that takes values with commas between them, and may be repeated.
pub(crate) const fn list(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::List, "", help)
}

pub(crate) const ADVERTISE_ADDRESS: Flag = text(
    "apiserver-advertise-address",
    "The address at which others reach this node's API server; otherwise that of the default route",
);
pub(crate) const BIND_PORT: Flag = Flag::new(
    "apiserver-bind-port",
    Kind::Int,
    "6443",
    "The port of this node's API server",
);
pub(crate) const CERT_DIR: Flag =
    text("cert-dir", "The directory with the certificates").default(paths::PKI);
pub(crate) const CERTIFICATE_KEY: Flag = text(
    "certificate-key",
    "The key of the Secret kubeadm-certs: 32 bytes in hexadecimal",
);
pub(crate) const CONFIG: Flag = text("config", "A file with kubeadm's configuration");
pub(crate) const CRI_SOCKET: Flag = text(
    "cri-socket",
    "The container runtime's socket; only needed if there are several, or it is in an unusual place",
);
pub(crate) const DRY_RUN: Flag = switch("dry-run", "Show what would be done, without doing it");
pub(crate) const FEATURE_GATES: Flag = text(
    "feature-gates",
    "kubeadm's own feature gates, as NAME=true|false with commas between them",
);
pub(crate) const IGNORE_PREFLIGHT_ERRORS: Flag = list(
    "ignore-preflight-errors",
    "Checks whose errors count as warnings, such as 'Port-6443,Swap', or 'all'",
);
pub(crate) const IMAGE_REPOSITORY: Flag = text(
    "image-repository",
    "The registry of the control plane's images",
)
.default(kube_api::version::REGISTRY);
pub(crate) const KUBECONFIG: Flag = text(
    "kubeconfig",
    "The kubeconfig with which to reach the cluster",
)
.default(paths::ADMIN_CONF);
pub(crate) const KUBECONFIG_DIR: Flag =
    text("kubeconfig-dir", "The directory to write kubeconfigs to").default(paths::KUBERNETES);
pub(crate) const KUBERNETES_VERSION: Flag =
    text("kubernetes-version", "The version of the control plane").default("stable-1");
pub(crate) const NODE_NAME: Flag = text(
    "node-name",
    "The name of this node; otherwise the host name",
);
pub(crate) const PATCHES: Flag = text(
    "patches",
    "A directory with patches named TARGET[SUFFIX][+strategic|merge|json].yaml or .json. The targets are etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubeletconfiguration, corednsdeployment and kubeproxydaemonset",
);
