//! The arguments of `playground`.

use clap::Args as Group;
use lab_format::Name;

#[derive(Debug, Group)]
pub(crate) struct Playground {
    /// Its name [default: playground; a script without a name gets a throwaway cluster]
    pub name: Option<Name>,
    #[command(flatten)]
    pub mode: super::StartMode,
    #[command(flatten, next_help_heading = "The cluster")]
    pub shape: Shape,
}

/// The keys of `[cluster]` that have a flag, and `etcd` of `[lab]`.
#[derive(Debug, Group, serde::Serialize)]
pub(crate) struct Shape {
    /// Number of control planes; several get a load balancer [default: 1]
    #[arg(long, value_name = "N")]
    pub control_planes: Option<u8>,
    /// Number of workers [default: 1]
    #[arg(long, value_name = "N")]
    workers: Option<u8>,
    /// Number of external etcd members
    #[arg(long, value_name = "N")]
    etcd: Option<u8>,
    /// How many of the control planes are left for you to set up
    #[arg(long, value_name = "N")]
    unjoined_control_planes: Option<u8>,
    /// How many of the workers are left for you to join
    #[arg(long, value_name = "N")]
    unjoined_workers: Option<u8>,
    /// What those machines have: prepared (the default), runtime or bare
    #[arg(long, value_name = "KIND")]
    unjoined_kind: Option<String>,
    /// Minor release of Kubernetes [default: the newest]
    #[arg(long, value_name = "VERSION")]
    kubernetes: Option<String>,
    /// Minor release of etcd [default: kubeadm's]
    #[arg(long, value_name = "VERSION")]
    etcd_version: Option<String>,
    /// The Pod network: ptp (the default), calico, flannel or none
    #[arg(long)]
    network: Option<String>,
    /// Any of ingress-nginx, gateway, load-balancer, metrics-server, local-path
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    addons: Option<Vec<String>>,
}
