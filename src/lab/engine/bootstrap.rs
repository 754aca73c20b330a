//! Waits for a lab's cluster to come up, and runs its setup steps with timeouts.

use std::{
    io::{Seek, Write},
    net::Ipv4Addr,
    process::Stdio,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use grade::runner::Topology;
use lab_format::{
    Lab,
    model::{Network, Setup},
};
use sandbox::{Exec, Sandbox};

use crate::{Error, Event, OnEvent, limits, provision};

/// Waits until the external etcd members, the API servers and the nodes are up, and installs the
/// add-ons.
pub fn await_cluster(sandbox: &Sandbox, topology: &Topology, lab: &Lab) -> Result<(), Error> {
    if let Some(first) = topology.members.first().filter(|_| lab.cluster.etcd > 0) {
        let members = Exec::bash(provision::AWAIT_ETCD);
        finish(sandbox, first, "starting etcd", &members)?;
    }
    let Some(control_plane) = &topology.control_plane else {
        return Ok(());
    };
    let addresses = |names: &[String]| -> Vec<Ipv4Addr> {
        let known = names.iter().filter_map(|name| topology.addresses.get(name));
        known.copied().collect()
    };
    let cluster = lab.cluster;
    let control_planes = addresses(&cluster.control_plane_names());
    let external = match cluster.etcd {
        0 => vec![],
        _ => addresses(&topology.members),
    };
    let apis: Vec<String> = control_planes.iter().map(Ipv4Addr::to_string).collect();
    let nodes = cluster.control_planes + cluster.workers;
    let uploads = provision::uploads(cluster.kubernetes.0, &control_planes, &external);
    let bootstrap = Exec {
        env: vec![
            ("NODES".into(), nodes.to_string()),
            ("APIS".into(), apis.join(" ")),
            ("UPLOADS".into(), uploads),
            (
                "HAS_NETWORK".into(),
                (cluster.network == Network::Ptp).to_string(),
            ),
            (
                "CONTROL_PLANES".into(),
                cluster.control_plane_names().join(" "),
            ),
        ],
        ..Exec::bash(provision::BOOTSTRAP)
    };
    finish(sandbox, control_plane, "starting the cluster", &bootstrap)?;
    let workers = addresses(&cluster.worker_names());
    let node_ips: Vec<String> = control_planes
        .iter()
        .chain(&workers)
        .map(Ipv4Addr::to_string)
        .collect();
    for step in provision::addons::steps(cluster, control_planes[0]) {
        let exec = Exec {
            env: vec![("NODE_IPS".into(), node_ips.join(" "))],
            ..Exec::bash(&step.script)
        };
        within(
            sandbox,
            control_plane,
            &step.name,
            &exec,
            &step.input,
            SECONDS,
        )?;
    }
    Ok(())
}

/// Waits for the API server after a resume or a reboot. A timeout is not an error, because the
/// student may be in the middle of a repair.
pub fn await_api(sandbox: &Sandbox, node: &str, on_event: OnEvent<'_>) -> Result<(), Error> {
    const WAIT: &str = "export KUBECONFIG=/etc/kubernetes/super-admin.conf
        cd /etc/kubernetes/manifests 2>/dev/null || exit 0
        ls etcd.yaml kube-apiserver.yaml >/dev/null 2>&1 || exit 0
        deadline=$((SECONDS + 15))
        until kubectl --request-timeout=2s get --raw=/readyz >/dev/null 2>&1; do
          [ $SECONDS -lt $deadline ] || exit 1
          sleep 0.05
        done";
    // A healthy cluster responds within a second, so explain any longer wait.
    let (done, waiting) = mpsc::channel::<()>();
    let mut wait = sandbox.command(node, &Exec::bash(WAIT))?;
    let output = thread::scope(|scope| {
        scope.spawn(move || {
            if waiting.recv_timeout(Duration::from_secs(2)) == Err(RecvTimeoutError::Timeout) {
                on_event(Event::AwaitingApi);
            }
        });
        let _done = done;
        wait.stdin(Stdio::null()).output()
    });
    if !output.is_ok_and(|output| output.status.success()) {
        on_event(Event::ApiUnavailable);
    }
    Ok(())
}

/// Runs one setup step. `step` is its name in error messages.
///
/// # Errors
/// It failed or timed out.
pub fn set_up(
    sandbox: &Sandbox,
    setup: &Setup,
    step: &str,
    env: Vec<(String, String)>,
) -> Result<(), Error> {
    let exec = Exec {
        env,
        ..Exec::bash(&setup.run)
    };
    within(sandbox, &setup.node, step, &exec, "", setup.seconds)?;
    if let Some(until) = &setup.until {
        let wait = Exec::new([
            "kubectl",
            "wait",
            "--timeout=60s",
            &format!("--namespace={}", until.namespace),
            &format!("--for=condition={}", until.condition),
            &until.object,
        ]);
        let step = format!("waiting for {} after {step}", until.object);
        finish(sandbox, &setup.node, &step, &wait)?;
    }
    Ok(())
}

/// Runs one of kubedrill's own setup commands, with the default timeout.
fn finish(sandbox: &Sandbox, node: &str, step: &str, exec: &Exec) -> Result<(), Error> {
    within(sandbox, node, step, exec, "", SECONDS)
}

/// The default timeout: more than any built-in step takes on a busy machine.
const SECONDS: u32 = 600;

/// How much of a failed step's output is shown.
const QUOTED_BYTES: u64 = 16 << 10;

/// Runs a setup command, and kills it after `seconds`.
fn within(
    sandbox: &Sandbox,
    node: &str,
    step: &str,
    exec: &Exec,
    input: &str,
    seconds: u32,
) -> Result<(), Error> {
    let trouble = |source| Error::Io {
        what: "run a command on",
        path: node.into(),
        source,
    };
    // Use a file, because a background process could keep a pipe open forever.
    let mut printed = tempfile::tempfile().map_err(trouble)?;
    let mut stdin = tempfile::tempfile().map_err(trouble)?;
    stdin
        .write_all(input.as_bytes())
        .and_then(|()| stdin.rewind())
        .map_err(trouble)?;
    let mut child = sandbox
        .command(node, exec)?
        .stdin(stdin)
        .stdout(printed.try_clone().map_err(trouble)?)
        .stderr(printed.try_clone().map_err(trouble)?)
        .spawn()
        .map_err(trouble)?;
    let deadline = Instant::now() + Duration::from_secs(u64::from(seconds));
    let status = loop {
        match child.try_wait().map_err(trouble)? {
            Some(status) => break Some(status),
            None if Instant::now() > deadline => {
                // Killing it kills the process in the node.
                let _ = child.kill();
                let _ = child.wait();
                break None;
            }
            None => thread::sleep(Duration::from_millis(2)),
        }
    };
    tracing::debug!(node, step, ?status, "a setup command ended");
    if status.is_some_and(|status| status.success()) {
        return Ok(());
    }
    let output = limits::tail(&mut printed, QUOTED_BYTES).map_err(trouble)?;
    let output = output.trim().to_owned();
    let (step, node) = (step.to_owned(), node.to_owned());
    Err(match status {
        Some(status) => Error::Setup {
            step,
            node,
            status: status.to_string(),
            output,
        },
        None => Error::Endless {
            step,
            node,
            seconds,
            output,
        },
    })
}
