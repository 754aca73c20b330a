//! What the programs of the control plane share, like `k8s.io/component-base`: the command
//! line, start and shutdown, and the health port.

#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::io::Write as _;
use std::pin::Pin;
use std::process::ExitCode;

use kube_api::flags;

pub mod health;
mod host;

use go::klog;

pub use host::{hostname, now, now_micro, random, uuid};

/// The main task of a component. An error is logged and ends the process.
pub type Work = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// Parses a component's flags, starts a runtime and runs it. Exits with 1 on failure, and 0 when
/// terminated by a signal.
pub fn run(
    name: &'static str,
    args: Vec<OsString>,
    table: flags::Table,
    work: fn(flags::Flags) -> Work,
) -> ExitCode {
    let flags = match parse(name, &args, table) {
        Ok(flags) => flags,
        Err(code) => return code,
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
            klog::error(&go::klog::structured("command failed", &[("err", &error)]));
            ExitCode::FAILURE
        }
    }
}

/// Parses the command line. If the component is not to run, prints the help, the version or the
/// error as `component-base/cli` does, and returns the exit status.
fn parse(name: &str, args: &[OsString], table: flags::Table) -> Result<flags::Flags, ExitCode> {
    let words: Vec<String> = args
        .iter()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let flags = table.parse(&words).map_err(|error| {
        // Only the API server sets cobra's `SilenceUsage`.
        if name != "kube-apiserver" {
            eprintln!("{}", table.usage(name));
        }
        eprintln!("Error: {error}");
        ExitCode::FAILURE
    })?;
    let text = if flags.switch("help", false) {
        table.usage(name)
    } else if flags.args().iter().any(|arg| !arg.is_empty()) {
        let args: Vec<String> = flags.args().iter().map(go::quote).collect();
        eprintln!(
            "Error: \"{name}\" does not take any arguments, got [{}]",
            args.join(" ")
        );
        return Err(ExitCode::FAILURE);
    } else if flags.switch("version", false) {
        format!("Kubernetes {}\n", kube_api::openapi::VERSION)
    } else {
        return Ok(flags);
    };
    // The reader may be gone already (`| head`).
    let _ = std::io::stdout().write_all(text.as_bytes());
    Err(ExitCode::SUCCESS)
}

/// Completes on a termination signal.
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
    klog::error("leaderelection lost");
    std::process::exit(1)
}
