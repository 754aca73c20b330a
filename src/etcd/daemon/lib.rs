//! The `etcd` program around the core in `etcd/server`: flags, start and shutdown, the HTTP
//! endpoints and the gRPC services for administrators.
//!
//! This crate is not optimised, so no gRPC read, write or watch may run through it.

#![forbid(unsafe_code)]

mod flags;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod http;
mod rpc;
mod run;
#[cfg(test)]
mod tests;

pub use run::run;
