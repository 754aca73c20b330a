//! This crate's errors. Each message says what failed, why, and if possible how to fix it.

use std::path::PathBuf;

/// The errors of the sandbox.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The host doesn't allow this user to create namespaces.
    #[error(transparent)]
    Preflight(#[from] Preflight),

    /// A system call or other IO operation failed.
    #[error("could not {what}: {source}")]
    Io {
        /// The step in the infinitive, such as `mount the overlay on /usr`.
        what: String,
        /// The underlying error.
        #[source]
        source: std::io::Error,
    },

    /// A helper process failed with this message.
    #[error("{0}")]
    Child(String),

    /// A sandbox is already running in this session directory.
    #[error(
        "the lab in {} is already running (process {pid}); stop it first, or attach to it",
        dir.display()
    )]
    AlreadyRunning {
        /// The session directory.
        dir: PathBuf,
        /// The supervising process.
        pid: i32,
    },

    /// The sandbox is gone: it was stopped, or its processes were killed.
    #[error("the lab in {} is not running", .0.display())]
    NotRunning(PathBuf),

    /// The specification names no such node.
    #[error("there is no node {name:?}; the nodes are {known}")]
    NoSuchNode {
        /// The name that was asked for.
        name: String,
        /// The names that exist, joined by commas.
        known: String,
    },

    /// The node exists but is switched off.
    #[error("the node {0:?} is down; reboot it first")]
    NodeDown(String),

    /// The specification is invalid.
    #[error("{0}")]
    Spec(String),

    /// The program of a container could not be executed. The text is the one
    /// that a container runtime gives.
    #[error("exec: {argv0:?}: {reason}")]
    Exec {
        /// The program as it was written.
        argv0: String,
        /// Such as `executable file not found in $PATH`.
        reason: String,
    },

    /// The container doesn't exist or was removed.
    #[error("there is no container {0}")]
    NoSuchContainer(String),

    /// A unit file, a request to init or its response is invalid.
    #[error("{0}")]
    Unit(String),
}

/// Why the host can't run a sandbox. Each message says how to fix it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Preflight {
    /// The kernel has this release.
    #[error(
        "labs need Linux 5.14 or newer, but this is {0}: upgrade it (on Windows: `wsl --update`)"
    )]
    OldKernel(String),
    /// These options are off, and no module can add them.
    #[error("the kernel was built without {0}: use a distribution's standard kernel")]
    KernelBuild(String),
    /// Kernel options are off, or their modules can't be loaded.
    #[error(
        "the kernel lacks {options}; install its modules, or reboot if it has just been upgraded"
    )]
    KernelFeatures {
        /// A comma-separated list, such as `CONFIG_NFT_NAT, CONFIG_NFT_MASQ`.
        options: String,
    },
    /// Disabled by the sysctl that Debian and Arch kernels have.
    #[error(
        "unprivileged user namespaces are disabled (kernel.unprivileged_userns_clone = 0): \
         enable them with `sudo sysctl -w kernel.unprivileged_userns_clone=1`"
    )]
    UsernsClone,
    /// The limit on user namespaces is zero.
    #[error(
        "user namespaces are disabled (user.max_user_namespaces = 0): enable them with `sudo \
         sysctl -w user.max_user_namespaces=15000`"
    )]
    MaxUserNamespaces,
    /// Ubuntu's restriction since 23.10.
    #[error(
        "AppArmor allows user namespaces only to programs with a profile: `kubedrill doctor` \
         prints the commands that add one"
    )]
    AppArmor,
    /// The kernel doesn't create user namespaces inside a chroot.
    #[error(
        "user namespaces can't be created in a chroot: run kubedrill outside it, or use a \
         container instead"
    )]
    Chroot,
    /// `/proc`, which is needed to enter namespaces, isn't mounted.
    #[error("/proc is not mounted: mount it with `mount -t proc proc /proc`")]
    NoProc,
    /// The kernel doesn't support the namespace, or seccomp or a container runtime blocks it.
    #[error(
        "could not create a {namespace} namespace ({reason}): if this is a container, start it \
         with `--security-opt seccomp=unconfined --security-opt apparmor=unconfined \
         --security-opt systempaths=unconfined`; otherwise you need a kernel with user \
         namespaces"
    )]
    Refused {
        /// `user`, `mount`, `pid`, `network`, `ipc` or `uts`.
        namespace: &'static str,
        /// The kernel's error.
        reason: String,
    },
    /// The surrounding container masks parts of `/proc`, so the kernel refuses to mount a new one.
    #[error(
        "could not mount a new /proc ({reason}): parts of this container's /proc are masked; \
         start the container with `--security-opt systempaths=unconfined`"
    )]
    MaskedProc {
        /// The kernel's error.
        reason: String,
    },
    /// `newuidmap` is installed but can't map the configured range.
    #[error(
        "could not map users for labs ({reason}): fix your range in /etc/subuid and \
         /etc/subgid, or remove it to run labs with root only"
    )]
    UserMap {
        /// The helper's error message.
        reason: String,
    },
    /// Another step of the check failed.
    #[error("this machine can't run labs: could not {what} ({reason})")]
    Other {
        /// The step in the infinitive.
        what: String,
        /// The kernel's error.
        reason: String,
    },
}

/// The result of most functions here.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Says what was being done when a system call failed.
pub trait Context<T> {
    /// `what` completes the sentence “could not …”.
    fn context(self, what: impl Into<String>) -> Result<T>;
    /// Like [`Context::context`], but builds the text only on failure.
    fn with_context(self, what: impl FnOnce() -> String) -> Result<T>;
}

impl<T, E: Into<std::io::Error>> Context<T> for std::result::Result<T, E> {
    fn context(self, what: impl Into<String>) -> Result<T> {
        self.map_err(|error| Error::Io {
            what: what.into(),
            source: error.into(),
        })
    }

    fn with_context(self, what: impl FnOnce() -> String) -> Result<T> {
        self.map_err(|error| Error::Io {
            what: what(),
            source: error.into(),
        })
    }
}
