//! Where a node keeps kubedrill's own files.

/// The directory of kubedrill and the replacement binaries on a node.
pub(crate) const LIBRARY: &str = "/usr/local/lib/kubedrill";

/// The program within `LIBRARY`.
pub const PROGRAM: &str = "/usr/local/lib/kubedrill/kubedrill";

/// Where a package puts kubedrill on the host. Nodes never have that file.
pub const INSTALLED_PROGRAM: &str = "/usr/bin/kubedrill";

/// Exists from the moment at which the node begins to shut down.
pub const SHUTDOWN_MARKER: &str = "/run/kubedrill/shutdown";

/// The lab's secret, which only root can read. Without it, any user or Pod could log in as root.
pub const SSH_KEY: &str = "/run/kubedrill/ssh.key";

/// Relative to `/usr`: the file that marks a node's programs as linked into its PATH.
pub(crate) const LINKED_MARKER: &str = "local/lib/.linked";

/// Exists only where a reboot loses the changes to `/usr`. It holds a copy of the files that were
/// installed there, which each boot puts back.
pub const USR_COPY: &str = "/var/lib/kubedrill/usr";

/// The staging directory: it exists on every host, and the sandbox mounts a tmpfs over it.
pub(crate) const STAGING_DIR: &str = "/tmp";

/// The trusted CAs, where most programs look first.
pub(crate) const CA_BUNDLE: &str = "/etc/ssl/certs/ca-certificates.crt";
