//! Where a node keeps kubedrill's own files.

/// The directory of kubedrill and the replacement binaries on a node.
pub(crate) const LIBRARY: &str = "/usr/local/lib/kubedrill";

/// The program within [`LIBRARY`].
pub(crate) const PROGRAM: &str = "/usr/local/lib/kubedrill/kubedrill";

/// Exists from the moment at which the node begins to shut down.
pub(crate) const SHUTDOWN_MARKER: &str = "/run/kubedrill/shutdown";
