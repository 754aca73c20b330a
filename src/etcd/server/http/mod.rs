//! Listeners and connections, and the HTTP endpoints of the peer port.

pub mod descriptors;
pub mod peer;
pub mod serve;
