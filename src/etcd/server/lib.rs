//! One etcd 3.5 member: raft, storage, peers, gRPC and HTTP.

#![forbid(unsafe_code)]

pub mod answer;
mod clock;
mod error;
pub mod flags;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod http;
pub mod log;
mod member_metrics;
mod network;
mod progress;
mod raft;
mod rpc;
mod rt;
mod run;
mod schema;
pub mod server;
#[cfg(test)]
mod testing;
pub mod tls;
mod token;
pub mod transport;
mod v2_stats;

pub use run::{notify_ready, run};
