//! Pod networks: the CNI plugins, Calico with its operator, and Flannel.
#![forbid(unsafe_code)]

mod agent;
mod calico_node;
mod felix;
mod flanneld;
mod operator;
mod plugins;
mod policy;

pub use calico_node::run_calico_node;
pub use flanneld::run_flanneld;
pub use operator::run as run_tigera_operator;
pub use plugins::run_plugin;
