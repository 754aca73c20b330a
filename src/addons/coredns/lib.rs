//! The cluster's name server `coredns`, and BIND's lookup tools `dig`, `host` and `nslookup`.
//!
//! References: CoreDNS 1.14 and BIND 9.18. Each program refuses by name what it doesn't implement.
#![forbid(unsafe_code)]

mod chain;
mod config;
mod coredns;
mod corefile;
mod exchange;
mod listen;
mod message;
mod name;
mod plugins;
mod record;
mod tools;

use std::ffi::OsString;
use std::process::ExitCode;

/// Runs the program that `args[0]` names: `dig`, `host`, `nslookup`, or else `coredns`.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let mut args = args.iter().map(|arg| arg.to_string_lossy().into_owned());
    let (program, args) = (args.next().unwrap_or_default(), args.collect::<Vec<_>>());
    let work: net::BoxFuture<'_, Result<u8, String>> = match program.as_str() {
        "dig" => Box::pin(tools::dig::run(&args)),
        "host" => Box::pin(tools::host::run(&args)),
        "nslookup" => Box::pin(tools::nslookup::run(&args)),
        _ => Box::pin(coredns::run(&args)),
    };
    let outcome = match tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime.block_on(work),
        Err(error) => Err(format!(
            "{program}: cannot start the async runtime: {error}"
        )),
    };
    ExitCode::from(outcome.unwrap_or_else(|message| {
        eprintln!("{message}");
        1
    }))
}
