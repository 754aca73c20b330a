//! Waits for the kubelet and the control plane.

use std::time::{Duration, Instant};

use kube_api::object::{int, list, strings, text};
use kube_client::Client;
use serde_json::Value;

use crate::config::{Config, host_port};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, aggregate};
use crate::phases::manifests::Component;
use crate::{cli, host, paths};

const KUBELET_ADVICE: &str = "
Unfortunately, an error has occurred, likely caused by:
\t- The kubelet is not running
\t- The kubelet is unhealthy due to a misconfiguration of the node in some way (required cgroups disabled)

If you are on a systemd-powered system, you can try to troubleshoot the error with the following commands:
\t- 'systemctl status kubelet'
\t- 'journalctl -xeu kubelet'
";

/// Repeats `attempt` until it succeeds, often at first. After `timeout`, returns its last error.
pub(crate) fn poll<T>(timeout: Duration, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let (start, mut logged) = (Instant::now(), String::new());
    loop {
        match attempt() {
            Err(error) if start.elapsed() < timeout => {
                if cli::verbosity() > 0 && error != logged {
                    host::print_error(&format!(
                        "{} Retrying due to error: {error}\n",
                        go::klog::header('I', "poll.go:53")
                    ));
                    logged = error;
                }
            }
            outcome => return outcome,
        }
        std::thread::sleep(
            (start.elapsed() / 30).clamp(Duration::from_millis(25), Duration::from_millis(500)),
        );
    }
}

fn status(client: &Client, path: &str) -> Result<u16> {
    let response = host::block_on(client.send(http::Method::GET, path, &[], Default::default()));
    Ok(response
        .map_err(|error| error.to_string())?
        .status()
        .as_u16())
}

/// Says how to find out what is wrong with the kubelet, and returns `error`.
pub(crate) fn with_kubelet_advice(error: String) -> String {
    say!("{KUBELET_ADVICE}");
    error
}

/// Waits until the kubelet with this configuration is healthy.
pub(crate) fn for_kubelet(kubelet: &Value, timeout: Duration, is_dry_run: bool) -> Result {
    let port = int(kubelet, "healthzPort").unwrap_or(0);
    let server = format!(
        "http://{}",
        host_port(text(kubelet, "healthzBindAddress"), port)
    );
    if is_dry_run {
        say!("[dryrun] Would make sure the kubelet returns 'ok' at {server}/healthz");
        return Ok(());
    }
    if port == 0 {
        say!(
            "[kubelet-check] Skipping the kubelet health check because the healthz port is set to 0"
        );
        return Ok(());
    }
    say!(
        "[kubelet-check] Waiting for a healthy kubelet at {server}/healthz. This can take up to {}",
        go::duration(timeout)
    );
    let (start, client) = (Instant::now(), Credentials::anonymous(&server).client()?);
    let outcome = poll(timeout, || {
        match status(&client, "/healthz").context("error")? {
            200 => Ok(()),
            other => Err(format!("status code: {other}")),
        }
    });
    let not = if outcome.is_ok() { "" } else { "not " };
    say!(
        "[kubelet-check] The kubelet is {not}healthy after {}",
        go::duration(start.elapsed())
    );
    outcome.map_err(|cause| with_kubelet_advice(format!("failed while waiting for the kubelet to start: The HTTP call equal to 'curl -sSL {server}/healthz' returned {cause}\n")))
}

/// The server and the path of a component's health check, as its manifest has them.
fn health_check(component: Component, config: &Config) -> Result<(String, &'static str)> {
    let path = format!("{}/{}.yaml", paths::MANIFESTS, component.name());
    let manifest = host::read(&path).context(format!("failed to read manifest for {path:?}"))?;
    let pod = go::yaml::parse_one(&manifest)
        .context(format!("failed to unmarshal manifest for {path:?}"))?;
    let command = Vec::from_iter(
        list(&pod, "spec.containers")
            .iter()
            .flat_map(|container| strings(container, "command")),
    );
    let (address_flag, address, port, path) = match component {
        Component::ApiServer => (
            "advertise-address",
            config.init.endpoint.advertise_address.as_str(),
            "6443",
            "/livez",
        ),
        Component::ControllerManager => ("bind-address", "127.0.0.1", "10257", "/healthz"),
        Component::Scheduler => ("bind-address", "127.0.0.1", "10259", "/livez"),
    };
    let flag = |name, default| go::pflag::lookup(&command, name).unwrap_or(default);
    Ok((
        format!(
            "https://{}",
            host_port(flag(address_flag, address), flag("secure-port", port))
        ),
        path,
    ))
}

fn for_component(
    name: &str,
    client: &Client,
    server: &str,
    path: &str,
    timeout: Duration,
) -> Result {
    let (start, failed) = (
        Instant::now(),
        format!("{name} check failed at {server}{path}"),
    );
    let outcome = poll(timeout, || match status(client, path).context(&failed)? {
        200 => Ok(()),
        other => Err(format!("{failed} with status: {other}")),
    });
    let not = if outcome.is_ok() { "" } else { "not " };
    say!(
        "[control-plane-check] {name} is {not}healthy after {}",
        go::duration(start.elapsed())
    );
    outcome
}

fn for_components(config: &Config, api_server: &Client) -> Result {
    let timeout = config.init.timeouts.control_plane;
    let mut checks = Vec::new();
    for component in Component::ALL {
        let (server, path) = health_check(component, config)?;
        let client = match component {
            Component::ApiServer => api_server.clone(),
            _ => Credentials::anonymous(&server)
                .with_cluster("insecure-skip-tls-verify", true)
                .client()?,
        };
        checks.push((component.name(), client, server, path));
    }
    say!(
        "[control-plane-check] Waiting for healthy control plane components. This can take up to {timeout}"
    );
    for (name, _, server, path) in &checks {
        say!("[control-plane-check] Checking {name} at {server}{path}");
    }
    let threads = checks.into_iter().map(|(name, client, server, path)| {
        std::thread::spawn(move || for_component(name, &client, &server, path, timeout.into()))
    });
    aggregate(
        Vec::from_iter(threads)
            .into_iter()
            .filter_map(|thread| thread.join().ok()?.err())
            .collect(),
    )
}

/// Waits until this node's API server, controller manager and scheduler are healthy.
pub(crate) fn for_control_plane(config: &Config, api_server: &Client) -> Result {
    let outcome = for_components(config, api_server);
    if outcome.is_err() {
        let crictl = format!("crictl --runtime-endpoint {}", config.init.node.cri_socket);
        say!(
            "
A control plane component may have crashed or exited when started by the container runtime.
To troubleshoot, list all containers using your preferred container runtimes CLI.
Here is one example how you may list all running Kubernetes containers by using crictl:
\t- '{crictl} ps -a | grep kube | grep -v pause'
\tOnce you have found the failing container, you can inspect its logs with:
\t- '{crictl} logs CONTAINERID'
"
        );
    }
    outcome.context("failed while waiting for the control plane to start")
}
