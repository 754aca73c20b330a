//! A node's network: nftables over netlink, the tools `ip`, `ss` and `nft`, and what the network's
//! daemons share.
#![forbid(unsafe_code)]

pub mod daemon;
mod features;
mod iproute;
pub mod netfilter;
pub mod nft;

pub use features::run as run_kernel_features;
pub use iproute::{run_ip, run_ss};
pub use nft::command::{output as nft_output, run as run_nft};
