//! The kubelet: runs Pods through a CRI runtime, and maintains the Node and its Lease.
//!
//! Namespaces and mounts are left to the `sandbox` crate.
#![forbid(unsafe_code)]

mod action;
mod address;
mod backoff;
mod config;
mod context;
mod credentials;
mod downward;
mod events;
mod eviction;
mod files;
mod kubelet;
mod logs;
mod manifest;
mod node;
mod paths;
mod pods;
mod probe;
mod runtime;
mod server;
mod spec;
mod startup;
mod state;
mod status;
#[cfg(test)]
mod tests;
mod volumes;
mod worker;

use std::{ffi::OsString, process::ExitCode, sync::Arc, time::Duration};

use component::Clock;
use tokio::sync::watch;

use crate::{config::Config, context::Context, paths::Paths, pods::Pods};

/// How long to wait for blocking tasks on exit.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs `kubelet`; `args[0]` is its name.
pub fn run_kubelet(args: Vec<OsString>) -> ExitCode {
    let args: Vec<String> = args
        .into_iter()
        .skip(1)
        .map(|arg| arg.to_string_lossy().into_owned())
        .collect();
    let flags = config::Flags::parse(&args);
    let is_set = |name| flags.as_ref().is_ok_and(|flags| flags.is_on(name));
    if is_set("help") {
        print!("{}", config::help());
        return ExitCode::SUCCESS;
    }
    if is_set("version") {
        println!("Kubernetes {}", component::version());
        return ExitCode::SUCCESS;
    }
    let config = match flags.and_then(|flags| startup::configure(&flags)) {
        Ok(config) => config,
        Err(reason) => return fail(&reason),
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .max_blocking_threads(4)
        .enable_all()
        .build();
    let outcome = runtime
        .map_err(|error| error.to_string())
        .and_then(|runtime| {
            let outcome = runtime.block_on(run(config, Clock::System));
            // A container that is being started or removed must not delay the exit.
            runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
            outcome
        });
    outcome.map_or_else(|reason| fail(&reason), |()| ExitCode::SUCCESS)
}

fn fail(reason: &str) -> ExitCode {
    component::log::error_s("run.go", "command failed", &[("err", reason)]);
    ExitCode::FAILURE
}

/// Runs until SIGTERM. The containers keep running after that.
async fn run(mut config: Config, clock: Clock) -> Result<(), String> {
    let failed = |why: String| format!("failed to run Kubelet: {why}");
    check_client_ca(&config)?;
    if config.address.is_unspecified() {
        config.address = address::detect(&config.node);
    }
    let (settings, node) = (&config.credentials, &config.node);
    let client = credentials::connect(settings, node, clock)
        .await
        .map_err(failed)?;
    let certificate =
        credentials::ServingCertificate::start(settings, node, config.address, &client, clock)?;
    let (runtime, health) = runtime::connect(&config.runtime_endpoint)
        .await
        .map_err(failed)?;
    let paths = Paths::new("/".as_ref(), &config);
    let resources = startup::prepare(&config, &paths).map_err(failed)?;
    let leftovers = runtime::leftovers(&runtime, &paths)
        .await
        .map_err(|error| failed(cri::describe(error)))?;
    let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())
        .map_err(|error| failed(error.to_string()))?;
    let (health_sender, health) = watch::channel(health);
    let (services_sender, services) = watch::channel(None);
    let pods = Pods::default();
    tokio::spawn(runtime::monitor(runtime.clone(), clock, health_sender));
    tokio::spawn(pods::watch_services(client.clone(), services_sender));

    let recorder = events::Recorder::new(client.clone(), clock, &config.node);
    let context = Arc::new(Context {
        config,
        clock,
        paths,
        resources,
        client,
        runtime,
        recorder,
        health,
        services,
    });
    tokio::spawn(server::run(context.clone(), pods.clone(), certificate));
    component::log::info_s("server.go", "Started kubelet", &[]);
    tokio::select! {
        () = kubelet::run(context, pods, leftovers) => {}
        _ = terminate.recv() => {}
    }
    Ok(())
}

/// On failure the kubelet exits, and its unit keeps restarting it.
fn check_client_ca(config: &Config) -> Result<(), String> {
    if config.client_ca.as_os_str().is_empty() {
        return Ok(());
    }
    let path = config.client_ca.display();
    let failed = |why: &str| {
        format!(
            "failed to construct kubelet dependencies: unable to load client CA file {path}: {why}"
        )
    };
    let pem = std::fs::read(&config.client_ca)
        .map_err(|error| failed(&format!("open {path}: {}", go::errno(&error))))?;
    match net::tls::Roots::from_pem(&pem).is_empty() {
        true => Err(failed(&format!(
            "error reading {path}: data does not contain any valid RSA or ECDSA certificates"
        ))),
        false => Ok(()),
    }
}
