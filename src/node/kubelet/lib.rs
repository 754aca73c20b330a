//! The kubelet: runs control plane containers as real processes, simulates other containers, and
//! maintains the Node and its Lease.
//!
//! Namespaces and mounts are left to the `sandbox` crate.
#![forbid(unsafe_code)]

mod backoff;
mod config;
mod cri;
mod crictl;
mod events;
mod files;
mod image;
mod kubeadm;
mod kubelet;
mod ledger;
mod manifest;
mod node;
mod paths;
mod pods;
mod probe;
mod server;
mod simulate;
mod state;
mod status;
mod volumes;
mod worker;

pub use crictl::run_crictl;
pub use kubeadm::run_kubeadm;

use std::{ffi::OsString, net::Ipv4Addr, process::ExitCode, time::Duration};

use kube_client::Client;
use tokio::sync::{mpsc, watch};

use crate::{
    config::Config,
    kubelet::{Kubelet, Sources},
    ledger::Ledger,
    worker::Shared,
};

/// How long to wait for blocking tasks on exit.
const LAST_LIMIT: Duration = Duration::from_secs(1);

/// A node's Pod CIDR: 10.244.N.0/24, where N is the last octet of its address.
fn pod_network(address: Ipv4Addr) -> String {
    format!("10.244.{}.0/24", address.octets()[3])
}

/// The applet `kubelet`; `args[0]` is its name.
pub fn run_kubelet(args: Vec<OsString>) -> ExitCode {
    let args: Vec<String> = args
        .into_iter()
        .skip(1)
        .map(|arg| arg.to_string_lossy().into_owned())
        .collect();
    let flags = config::flags(&args);
    let is_set = |name| flags.as_ref().is_ok_and(|flags| flags.switch(name, false));
    if is_set("help") {
        print!("{}", config::HELP);
        return ExitCode::SUCCESS;
    }
    if is_set("version") {
        println!("Kubernetes {}", component::version());
        return ExitCode::SUCCESS;
    }
    let hostname = nix::unistd::gethostname().unwrap_or_default();
    let config = match flags.and_then(|flags| Config::read(&flags, &hostname.to_string_lossy())) {
        Ok(config) => config,
        Err(reason) => {
            go::klog::error_s("command failed", &[("err", &reason)]);
            return ExitCode::FAILURE;
        }
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .max_blocking_threads(4)
        .enable_all()
        .build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => {
            go::klog::error_s("command failed", &[("err", &error.to_string())]);
            return ExitCode::FAILURE;
        }
    };
    let code = runtime.block_on(run(config));
    // A container that is being started or removed must not delay the exit.
    runtime.shutdown_timeout(LAST_LIMIT);
    code
}

async fn run(config: Config) -> ExitCode {
    let access = match access(&config) {
        Ok(access) => access,
        Err(reason) => {
            go::klog::error_s("command failed", &[("err", &reason)]);
            return ExitCode::FAILURE;
        }
    };
    let client = Client::new(kube_client::Config {
        timeout: Some(std::time::Duration::from_secs(10)),
        ..access
    });
    let (told, told_rx) = mpsc::unbounded_channel();
    let (files, files_rx) = mpsc::unbounded_channel();
    let (changes, changes_rx) = mpsc::unbounded_channel();
    let (statuses, statuses_rx) = mpsc::unbounded_channel();
    let (questions, questions_rx) = mpsc::unbounded_channel();
    let (known, known_rx) = watch::channel(node::Known::default());
    let shared = Shared {
        told,
        recorder: events::Recorder::new(client.clone(), &config.node),
        logs: paths::log_dir(),
        address: config.address.to_string(),
    };
    let ledger = Ledger::open(ledger::PATH.into());
    if !config.manifests.as_os_str().is_empty() {
        let (dir, node) = (config.manifests.clone(), config.node.clone());
        tokio::spawn(files::watch(dir, node, config.file_check, files));
    }
    tokio::spawn(pods::watch(client.clone(), config.node.clone(), changes));
    tokio::spawn(status::run(client.clone(), statuses_rx));
    tokio::spawn(node::run(
        client.clone(),
        config.clone(),
        known,
        shared.recorder.clone(),
    ));
    tokio::spawn(cri::run(questions.clone()));
    tokio::spawn(server::run(config.clone(), questions));
    go::klog::info_s("Started kubelet", &[]);
    let kubelet = Kubelet::new(config, client, shared, statuses, known_rx, ledger);
    let sources = Sources {
        files: files_rx,
        changes: changes_rx,
        told: told_rx,
        questions: questions_rx,
    };
    let mut terminate =
        match tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate()) {
            Ok(terminate) => terminate,
            Err(_) => return ExitCode::FAILURE,
        };
    tokio::select! {
        () = kubelet.run(sources) => ExitCode::FAILURE,
        _ = terminate.recv() => ExitCode::SUCCESS,
    }
}

/// Checks the client CA and loads the kubeconfig. On failure the kubelet exits, and its unit keeps
/// restarting it.
fn access(config: &Config) -> Result<kube_client::Config, String> {
    let stat = |path: &std::path::Path| std::fs::metadata(path).map_err(|error| go::errno(&error));
    if let Err(why) = stat(&config.client_ca)
        && !config.client_ca.as_os_str().is_empty()
    {
        let path = config.client_ca.display();
        return Err(format!(
            "failed to construct kubelet dependencies: unable to load client CA file {path}: open \
             {path}: {why}"
        ));
    }
    if stat(&config.kubeconfig).is_err() {
        return Err(match &config.bootstrap_kubeconfig {
            Some(path) => {
                let why = stat(path)
                    .err()
                    .unwrap_or_else(|| "this kubelet does not support TLS bootstrapping".into());
                format!(
                    "failed to run Kubelet: unable to load bootstrap kubeconfig: stat {}: {why}",
                    path.display()
                )
            }
            None => format!(
                "failed to run Kubelet: invalid kubeconfig: stat {}: no such file or directory",
                config.kubeconfig.display()
            ),
        });
    }
    kube_client::Config::from_kubeconfig(
        &config.kubeconfig,
        &component::version().user_agent("kubelet"),
    )
    .map_err(|error| format!("failed to run Kubelet: invalid kubeconfig: {error}"))
}
