//! Clients for the lab's running servers, using the grader's own certificates.

mod api;
mod etcd;
mod exec;
mod hash;
mod substitutes;
mod tls;

use std::time::Duration;

pub use api::{Api, Found};
pub use etcd::{Etcd, Identity};
pub use hash::refuses_connections;
pub use substitutes::Substitutes;

/// The time limit for a request. A slower server counts as unreachable.
const TIMEOUT: Duration = Duration::from_secs(5);
