//! `etcdctl` and `etcdutl`, with one file per command.
//!
//! Standard output, standard error and exit statuses match those of the selected minor release, as
//! checked by the side-by-side suite (`tests/it/etcd/etcdctl/`). Only the help texts are
//! our own, in the original layout.

#![forbid(unsafe_code)]

/// Writes a line to standard error. Unlike `eprintln!` it doesn't panic on a closed pipe.
#[macro_export]
macro_rules! tell {
    ($($text:tt)*) => {{
        let line = format!($($text)*);
        let _ = std::io::Write::write_all(&mut std::io::stderr(), format!("{line}\n").as_bytes());
    }};
}

pub mod client;
pub mod command;
pub mod etcdutl;
pub mod exit;
pub mod flags;
mod json;
pub mod log;
pub mod password;
pub mod print;
mod snapshot;
pub mod staging;
mod table;

pub use command::tables::HANDLERS;

use std::ffi::OsString;
use std::process::ExitCode;

/// Runs `etcdctl`; `args[0]` is the name it was called by. `legacy` has the commands that this
/// crate lacks, and `run_v2` takes over if `ETCDCTL_API` is 2.
pub fn run_etcdctl(
    args: Vec<OsString>,
    legacy: &flags::Handlers,
    run_v2: fn(Vec<OsString>) -> ExitCode,
) -> ExitCode {
    let api = std::env::var("ETCDCTL_API")
        .ok()
        .filter(|_| !etcd_version::since_3_6());
    match api.as_deref() {
        None | Some("" | "3") => run(&command::tables::ETCDCTL, legacy, args),
        Some("2") => run_v2(args),
        Some(other) => {
            tell!("unsupported API version: {other}");
            ExitCode::FAILURE
        }
    }
}

/// Runs `etcdutl`. The parameters are as for [`run_etcdctl`].
pub fn run_etcdutl(args: Vec<OsString>, legacy: &flags::Handlers) -> ExitCode {
    run(&command::tables::ETCDUTL, legacy, args)
}

fn run(
    program: &'static flags::Program,
    legacy: &flags::Handlers,
    args: Vec<OsString>,
) -> ExitCode {
    ExitCode::from(flags::run(program, &[HANDLERS, legacy].concat(), args))
}
