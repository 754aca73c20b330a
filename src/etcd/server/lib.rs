//! One etcd 3.5 member: raft, storage, peers, gRPC and HTTP.

#![forbid(unsafe_code)]

mod answer;
mod clock;
mod error;
pub mod flags;
pub mod http;
pub mod log;
mod measures;
pub mod metrics;
mod network;
mod progress;
mod raft;
mod rpc;
mod run;
mod schema;
pub mod server;
pub mod tls;
mod token;
pub mod transport;
mod v2_stats;
pub mod version;

pub use run::run;
