//! Rootless machines built from Linux namespaces.
//!
//! A [`Sandbox`] is a user namespace with its own network. Each of its nodes has mount, PID, UTS,
//! IPC and network namespaces, and a root file system that shares the host's `/usr`. Inside a node,
//! [`container::Container`] runs a process in its own mount namespace. A node's init and tools
//! are other crates, which use [`guest`].
//!
//! All code that forks or enters a namespace lives here. This crate knows nothing about Kubernetes
//! or labs.

mod cgroup;
mod confine;
mod enter;
mod error;
mod features;
mod ids;
mod lifecycle;
mod node;
mod output;
mod owner;
mod paths;
mod process;
mod spec;
mod sys;
mod terminal_filter;
mod tree;
mod userns;
mod window;

pub mod container;
pub mod disk;
pub mod guest;
pub mod meter;
pub mod netlink;

use std::ffi::OsString;
use std::process::ExitCode;

pub use cgroup::probe_cgroups;
pub use error::{Error, Preflight, Result};
pub use features::{check_kernel_features, print_missing_features};
pub use lifecycle::{
    Boot, Holder, MemoryCgroup, NetworkView, NodeProcess, NodeState, Sandbox, copy_session,
    descendants, maps_users, preflight, remove_as_owner, remove_session,
};
pub use netlink::{add_host_address, delete_route, remove_host_address, replace_route};
pub use node::{EnableUnit, writable_trees};
pub use output::OutputPipe;
pub use owner::{Peers, give_to_lab_root, pipe_for_node};
pub use spec::{
    Account, Balancer, Directory, Exec, File, HostBind, NodeSpec, SandboxSpec, Sites, Subnet,
};
#[cfg(target_env = "gnu")]
pub use sys::{open_in_root, remove_default_acl, use_built_in_name_services};
pub use terminal_filter::TerminalFilter;
pub use tree::large_files;
pub use window::{columns, window_size};

/// Runs the internal command `args[0]`, with which kubedrill re-executes itself: `sandbox-supervisor`,
/// `sandbox-enter` or `sandbox-container`. Must be called before any thread is spawned.
pub fn run_internal(args: Vec<OsString>, enable_unit: EnableUnit) -> ExitCode {
    match args.first().and_then(|word| word.to_str()) {
        Some("sandbox-supervisor") => lifecycle::run_supervisor(enable_unit),
        Some("sandbox-enter") => run_enter(&args),
        Some("sandbox-container") => container::run_shim(&args),
        _ => {
            eprintln!("this is an internal command of kubedrill");
            ExitCode::FAILURE
        }
    }
}

/// The `sandbox-enter` program.
fn run_enter(args: &[OsString]) -> ExitCode {
    let outcome = match args.get(1).and_then(|word| word.to_str()) {
        Some("try") => return lifecycle::trial(),
        Some("remove") if args.len() == 3 => {
            return tree::run_as_root(|| tree::remove_tree(args[2].as_ref()));
        }
        Some("copy") if args.len() == 4 => {
            return tree::run_as_root(|| tree::copy_tree(args[2].as_ref(), args[3].as_ref()));
        }
        Some("du") => return tree::run_as_root(|| tree::exec_du(&args[2..])),
        Some("remove-cgroup") if args.len() == 3 => {
            return lifecycle::run_cgroup_remover(args[2].as_ref());
        }
        Some("meter") if args.len() == 3 => meter::serve(&args[2]),
        Some("network") => enter::enter_network(&args[2..]),
        Some("exec") => enter::exec_request(),
        _ => {
            eprintln!("sandbox-enter is an internal command of kubedrill");
            return ExitCode::FAILURE;
        }
    };
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(125)
        }
    }
}
