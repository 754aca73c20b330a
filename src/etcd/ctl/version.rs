//! The etcd version that these tools are compatible with.

/// The etcd release whose behaviour, files and messages we match.
pub const ETCD: &str = "3.5.16";

/// Version of the API.
pub const API: &str = "3.5";
