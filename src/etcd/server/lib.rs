//! The core of an etcd member: raft, storage, peers, and the path of a client's request.
//!
//! This crate is fully optimised, which makes it slow to compile. Code that runs rarely belongs in
//! `etcd/daemon`. An `async fn` is compiled in the crate that awaits it: those that only the daemon
//! calls cost little here, and the request path must be handed out as boxed futures.

#![forbid(unsafe_code)]

pub mod answer;
mod clock;
mod error;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod http;
pub mod log;
pub mod member_metrics;
mod network;
mod notify;
mod progress;
mod raft;
pub mod rpc;
mod rt;
pub mod schema;
pub mod server;
#[cfg(test)]
mod testing;
pub mod tls;
mod token;
pub mod transport;
mod v2_stats;

pub use notify::notify_ready;
