//! `apt`, `apt-get`, `apt-cache` and `apt-mark`. Their messages are those of apt 2.6.

mod cache;
mod fetch;
mod install;
pub(crate) mod marks;
mod options;
mod plan;
mod query;
pub(crate) mod sources;
mod summary;
mod update;

use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use crate::database::{self, LockError};
use install::Request;
use options::{Flag, Options, Program};

/// A failure is the text for standard error, whose lines start with `E:`, `W:` or `N:`.
type Result<T = ()> = std::result::Result<T, String>;

/// apt's exit status for any error.
const FAILED: u8 = 100;

const USAGE: &str = include_str!("help.txt").trim_ascii_end();

/// Runs the program `name`, and returns its exit status.
pub(crate) fn run(name: &str, args: &[String]) -> u8 {
    let outcome = Options::parse(name, args).and_then(|options| {
        if options.has(Flag::Version) {
            println!("apt for kubedrill nodes ({})", go::ARCH);
        } else if options.has(Flag::Help) || options.verb.is_empty() {
            println!("{USAGE}");
            return Ok(u8::from(!options.has(Flag::Help)));
        } else {
            dispatch(&options)?;
        }
        Ok(0)
    });
    outcome.unwrap_or_else(|message| {
        if !message.is_empty() {
            eprintln!("{message}");
        }
        if message.is_empty() { 1 } else { FAILED }
    })
}

fn dispatch(options: &Options) -> Result {
    use Program::{Apt, Cache, Get, Mark};
    if options.program == Apt && !io::stdout().is_terminal() {
        eprintln!(
            "\nWARNING: apt does not have a stable CLI interface. Use with caution in scripts.\n"
        );
    }
    match (options.program, options.verb.as_str()) {
        (Apt | Get, "update") => update::run(options),
        (Apt | Get, "install" | "reinstall") => install::run(options, Request::Install),
        (Apt | Get, "remove" | "purge" | "autoremove" | "auto-remove" | "autopurge") => {
            install::run(options, Request::Remove)
        }
        (Apt | Get, "upgrade" | "dist-upgrade" | "full-upgrade") => {
            install::run(options, Request::Upgrade)
        }
        (Apt | Get, "download") => fetch::download_packages(options),
        (Apt | Get, "clean" | "autoclean") => fetch::clean(options),
        (Apt, "list") => query::list(options),
        (Apt | Cache, "search") => query::search(options),
        (Apt | Cache, "show" | "info") => query::show(options),
        (Apt | Cache, "policy") => query::policy(options),
        (Apt | Cache, "depends") => query::depends(options),
        (Cache, "madison") => query::madison(options),
        (Cache, "pkgnames") => query::names(options),
        (Mark, "hold" | "unhold") => marks::hold(options, options.verb == "hold"),
        (Mark, "auto" | "manual") => marks::set_automatic(options, options.verb == "auto"),
        (Mark, "showhold" | "showholds") => marks::show(options, marks::Shown::Held),
        (Mark, "showauto") => marks::show(options, marks::Shown::Automatic),
        (Mark, "showmanual") => marks::show(options, marks::Shown::Manual),
        (_, verb) => Err(format!("E: Invalid operation {verb}")),
    }
}

/// Takes a lock, waiting up to `timeout` for it. The error is apt's first lines about it.
fn lock(path: &str, timeout: Duration) -> std::result::Result<File, (LockError, String)> {
    let start = Instant::now();
    loop {
        let error = match database::lock(path) {
            Ok(file) => return Ok(file),
            Err(error) => error,
        };
        let message = match &error {
            LockError::Open(error) => {
                let (code, reason) = (error.raw_os_error().unwrap_or(0), posix::strerror(error));
                format!("Could not open lock file {path} - open ({code}: {reason})")
            }
            LockError::Held(pid) => {
                let name = sandbox::guest::read_proc(pid, "comm").unwrap_or_default();
                let name = name.trim();
                format!("Could not get lock {path}. It is held by process {pid} ({name})")
            }
        };
        if matches!(error, LockError::Open(_)) || start.elapsed() >= timeout {
            return Err((error, format!("E: {message}")));
        }
        println!("Waiting for cache lock: {message}...");
        std::thread::sleep(Duration::from_secs(1));
    }
}

/// Locks dpkg's database.
fn lock_database(options: &Options) -> Result<File> {
    let path = database::FRONTEND_LOCK;
    lock(path, options.lock_timeout).map_err(|(error, message)| {
        let question = match error {
            LockError::Open(_) => "are you root?",
            LockError::Held(_) => "is another process using it?",
        };
        format!("{message}\nE: Unable to acquire the dpkg frontend lock ({path}), {question}")
    })
}

/// Locks one of apt's directories.
fn lock_directory(directory: &str) -> Result<File> {
    lock(&format!("{directory}/lock"), Duration::ZERO)
        .map_err(|(_, message)| format!("{message}\nE: Unable to lock directory {directory}/"))
}

/// A number of bytes as apt shows it: `1227 B`, `12.3 kB`.
fn size(bytes: u64) -> String {
    let (mut number, mut units) = (bytes as f64, ["B", "kB", "MB", "GB"].as_slice());
    while number >= 10_000.0 && units.len() > 1 {
        (number, units) = (number / 1000.0, &units[1..]);
    }
    let decimals = usize::from(number < 100.0 && units[0] != "B");
    format!("{number:.decimals$} {}", units[0])
}
