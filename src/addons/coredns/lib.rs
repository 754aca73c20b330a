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

/// Runs `program`: `dig`, `host`, `nslookup`, or else `coredns`. Returns the exit status, or a
/// message for standard error.
pub fn run(program: &str, args: &[String]) -> Result<u8, String> {
    let work: net::BoxFuture<'_, Result<u8, String>> = match program {
        "dig" => Box::pin(tools::dig::run(args)),
        "host" => Box::pin(tools::host::run(args)),
        "nslookup" => Box::pin(tools::nslookup::run(args)),
        _ => Box::pin(coredns::run(args)),
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let runtime =
        runtime.map_err(|error| format!("{program}: cannot start the async runtime: {error}"))?;
    runtime.block_on(work)
}
