//! The HTTP listeners and handlers.

pub mod client;
pub mod gateway;
pub mod gauges;
mod grpc_counts;
mod health;
pub mod peer;
pub mod serve;
pub mod v2;

pub(crate) use grpc_counts::time_calls;
