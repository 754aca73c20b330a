//! What the programs of the control plane share, like `k8s.io/component-base`: flags,
//! logging, start and shutdown, and the health port.

#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::pin::Pin;
use std::process::ExitCode;

pub mod flags;
pub mod health;
mod host;
pub mod log;

pub use host::{hostname, now, now_micro, random, uuid};

/// The main task of a component. An error is logged and ends the process.
pub type Work = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// Runs a component: reads its flags, makes a runtime, does its work. Exit status 1
/// tells of a failure, 0 of a termination by signal.
pub fn run(
    name: &'static str,
    args: Vec<OsString>,
    table: flags::Table,
    work: fn(flags::Flags) -> Work,
) -> ExitCode {
    let words = args.get(1..).unwrap_or_default();
    if words.iter().any(|w| w == "--help" || w == "-h") {
        println!("Usage:\n  {name} [flags]\n\nFlags:");
        for (flag, kind) in table.own {
            match kind {
                flags::Kind::Refused(why) => println!("      --{flag} (not supported: {why})"),
                flags::Kind::Accepted(why) => println!("      --{flag} (accepted: {why})"),
                _ => println!("      --{flag}"),
            }
        }
        println!("\nOther flags, which are either accepted and ignored, or refused:");
        for (name, flag) in kube_api::known_flags::all(table.beyond) {
            println!("      --{name} ({flag})");
        }
        return ExitCode::SUCCESS;
    }
    if words.iter().any(|w| w == "--version") {
        println!("Kubernetes {}", kube_api::openapi::VERSION);
        return ExitCode::SUCCESS;
    }
    let flags = match flags::Flags::parse(table, words) {
        Ok(flags) => flags,
        Err(error) => {
            eprintln!("Error: {error}");
            return ExitCode::FAILURE;
        }
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("Error: {name}: cannot start the async runtime: {error}");
            return ExitCode::FAILURE;
        }
    };
    match runtime.block_on(work(flags)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            log::error(&kube_api::klog::structured(
                "command failed",
                &[("err", &error)],
            ));
            ExitCode::FAILURE
        }
    }
}

/// Returns when the process is asked to end.
pub async fn terminated() {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut term), Ok(mut int)) = (
        signal(SignalKind::terminate()),
        signal(SignalKind::interrupt()),
    ) else {
        return std::future::pending().await;
    };
    tokio::select! {
        _ = term.recv() => {}
        _ = int.recv() => {}
    }
}

/// Ends a process that has lost its leader lease, as the real components do.
pub fn leadership_lost() -> ! {
    log::error("leaderelection lost");
    std::process::exit(1)
}
