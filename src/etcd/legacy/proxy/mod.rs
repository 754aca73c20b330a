//! etcd's stateless proxies: `etcd gateway` forwards TCP connections, and `etcd grpc-proxy`
//! forwards gRPC calls, with a namespace, a cache and shared watches.

mod cache;
mod discovery;
mod flags;
mod gateway;
mod grpc;
mod kv;
mod members;
mod namespace;
mod routes;
mod start;
mod upstream;
mod watch;

use std::{ffi::OsString, process::ExitCode};

use cobra::Command as _;
use etcd_ctl::flags::Command;
use etcd_server::log::{self, Level, Output};
use go::pflag::FlagSet;

/// Runs the proxy that etcd's command line asks for; `None` if it asks for a member. A proxy
/// only returns if it can't start.
#[must_use]
pub fn run(args: &[OsString]) -> Option<ExitCode> {
    let args = Vec::from_iter(args.iter().map(|arg| arg.to_string_lossy().into_owned()));
    let command = args.get(1)?.as_str();
    let root = Command::parse(include_str!("commands.txt"), etcd_version::Minor::V3_5);
    let proxy = root.children.iter().find(|proxy| proxy.name == command)?;
    let summary = proxy.summary();
    let words = &args[2..];
    let is_start = cobra::first_argument(&FlagSet::new(&[], &[]), words)
        .is_some_and(|at| words[at] == "start");
    let (mut flags, usage) = if is_start {
        (cobra::flag_set(&[&root, proxy]), "start [flags]".to_owned())
    } else {
        (
            FlagSet::new(&[], &[]),
            format!("[command]\n\nAvailable Commands:\n  start       {summary}"),
        )
    };
    let usage = format!(
        "Usage:\n  etcd {command} {usage}\n\nFlags:\n{}",
        flags::describe(&flags)
    );
    if let Err(error) = flags.parse(words) {
        eprint!("Error: {error}\n{usage}\n{error}");
    } else if !is_start || flags.boolean("help") {
        print!("{summary}\n\n{usage}");
        return Some(ExitCode::SUCCESS);
    } else if let Err(error) = serve(&args, &flags) {
        eprintln!("{error}");
    }
    Some(ExitCode::FAILURE)
}

fn serve(args: &[String], flags: &FlagSet) -> Result<(), String> {
    let level = if flags.boolean("debug") {
        Level::Debug
    } else {
        Level::Info
    };
    log::install(level, &[Output::Stderr]).map_err(|error| error.to_string())?;
    etcd_server::http::descriptors::limit();
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    runtime.block_on(async {
        if args[1] == "gateway" {
            etcd_server::info!("etcdmain/gateway.go:103", "Running: ", "args" => args);
            gateway::run(flags).await
        } else {
            start::run(flags).await
        }
    })
}
