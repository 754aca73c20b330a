//! Clients for the lab's running servers, using the grader's own certificates.

pub(crate) mod api;
mod etcd;
mod exec;
mod hash;
pub(crate) mod tls;

use std::time::Duration;

pub(crate) use api::{Api, Found};
pub(crate) use etcd::error_message;
pub(crate) use etcd::{Etcd, Identity};
pub(crate) use hash::refuses_connections;

/// The time limit for a request. A slower server counts as unreachable.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
