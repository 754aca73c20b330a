//! The HTTP listeners and handlers.

pub mod client;
pub mod descriptors;
pub mod gateway;
pub mod gauges;
mod health;
pub mod peer;
pub mod pprof;
pub mod serve;
pub mod v2;
