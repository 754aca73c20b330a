//! The HTTP endpoints of the client and metrics ports.

pub(crate) mod client;
pub(crate) mod gateway;
pub(crate) mod gauges;
mod health;
