//! `ETCDCTL_API=2 etcdctl`: the commands of etcd's v2 API (`etcdctl/ctlv2`, `client/v2`,
//! 3.5.16).
//!
//! `app` dispatches the command line like `urfave/cli` 1.22, `commands.txt` has the commands and
//! flags, `command` implements them, `client` handles failover, and `http` sends single requests.

mod app;
mod client;
mod command;
mod flags;
mod go_json;
mod help;
mod http;
mod keys;
mod password;
mod response;

use std::{ffi::OsString, process::ExitCode};

use app::Context;

/// Writes a line to standard output. Unlike `println!` it doesn't panic on a closed pipe.
macro_rules! say {
    ($($text:tt)*) => {{
        let line = format!($($text)*) + "\n";
        let _ = std::io::Write::write_all(&mut std::io::stdout(), line.as_bytes());
    }};
}
pub(crate) use say;

/// A command failure: the exact text for standard error, and the exit status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ExitError {
    code: u8,
    text: String,
}

impl ExitError {
    /// Prints one line.
    pub(crate) fn line(code: u8, text: impl std::fmt::Display) -> Self {
        Self {
            code,
            text: format!("{text}\n"),
        }
    }

    /// Prints `Error:  …` (`handleError`), and each member's failure if the cluster failed.
    pub(crate) fn error(code: u8, failure: &client::Failure) -> Self {
        let detail = match failure {
            client::Failure::Cluster(all) => client::detail(all) + "\n",
            _ => String::new(),
        };
        Self {
            code,
            text: format!("Error:  {failure}\n{detail}"),
        }
    }

    /// Prints nothing.
    pub(crate) fn silent(code: u8) -> Self {
        Self {
            code,
            text: String::new(),
        }
    }
}

/// Exit statuses (`pkg/cobrautl/error.go`).
mod code {
    pub(crate) const ERROR: u8 = 1;
    pub(crate) const BAD_CONNECTION: u8 = 2;
    pub(crate) const NO_SUCH_HELP: u8 = 3;
    pub(crate) const SERVER_ERROR: u8 = 4;
    pub(crate) const NOT_HEALTHY: u8 = 5;
    pub(crate) const BAD_ARGS: u8 = 128;
}

/// Runs the command line; `args[0]` is the name it was called by.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let words: Vec<String> = args
        .iter()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    match app::run(&words) {
        Ok(()) => ExitCode::SUCCESS,
        Err(end) => {
            let _ = std::io::Write::write_all(&mut std::io::stderr(), end.text.as_bytes());
            ExitCode::from(end.code)
        }
    }
}

/// The last release with the v2 API.
const VERSION: &str = etcd_version::Minor::V3_5.version();
