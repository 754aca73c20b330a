//! Where the container runtime listens and keeps its logs.

use std::path::PathBuf;

/// Where containerd listens; here the kubelet does.
pub const SOCKET: &str = "/run/containerd/containerd.sock";

/// Whether an endpoint is the node's; empty is.
///
/// # Errors
/// What clients of the runtime say where nothing listens.
pub fn check_socket(endpoint: &str) -> Result<(), String> {
    let path = endpoint.strip_prefix("unix://").unwrap_or(endpoint);
    let real = path.strip_prefix("/var").unwrap_or(path);
    if path.is_empty() || real == SOCKET {
        return Ok(());
    }
    Err(format!(
        "validate service connection: validate CRI v1 runtime API for endpoint {endpoint:?}: rpc \
         error: code = Unavailable desc = connection error: desc = \"transport: Error while \
         dialing: dial unix {path}: connect: no such file or directory\""
    ))
}

/// Where Pods' logs are.
pub fn log_dir() -> PathBuf {
    "/var/log/pods".into()
}
