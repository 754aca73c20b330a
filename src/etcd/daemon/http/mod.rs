//! The HTTP endpoints of the client and metrics ports.

pub mod client;
pub mod gateway;
pub mod gauges;
mod health;
