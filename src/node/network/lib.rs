//! A node's network: CNI plugins, the daemons of Calico and Flannel, kube-proxy, and nftables.
#![forbid(unsafe_code)]

mod agent;
mod calico_node;
mod cni;
mod daemon;
mod features;
mod felix;
mod flanneld;
mod iproute;
mod load_balancer;
mod netfilter;
pub mod nft;
mod operator;
mod policy;
mod proxy;

pub use calico_node::run_calico_node;
pub use cni::run_plugin;
pub use features::run as run_kernel_features;
pub use flanneld::run_flanneld;
pub use iproute::{run_ip, run_ss};
pub use load_balancer::run as run_load_balancer;
pub use nft::command::run as run_nft;
pub use operator::run as run_tigera_operator;
pub use proxy::run as run_kube_proxy;
