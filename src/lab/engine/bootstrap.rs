//! Waits for a lab's cluster to come up, and runs its setup steps with timeouts.

use std::{
    iter::once,
    net::Ipv4Addr,
    thread,
    time::{Duration, Instant},
};

use grade::topology::Topology;
use lab_format::model::{Cluster, Lab, Network, Setup};
use sandbox::{Exec, Sandbox};

use crate::{
    Error, Event, OnEvent,
    event::notify_if_slow,
    provision::{self, Step, addons},
    session::Session,
};

use pipes::Output;

mod pipes;

const RETRY: &str = include_str!("bootstrap/retry.sh");

/// Writes standard input to the file `$1`.
const COPY: &str = r#"mkdir -p "${1%/*}/" && cat >"$1""#;

/// A lab's nodes while they start.
pub struct Starting<'a> {
    pub sandbox: &'a Sandbox,
    pub topology: &'a Topology,
    pub cluster: Cluster,
}

impl Starting<'_> {
    /// After the first boot: waits until etcd, the API servers and the nodes are up, and installs
    /// the add-ons.
    pub fn initialize(&self, lab: &Lab, session: &Session) -> Result<(), Error> {
        self.await_etcd()?;
        let cluster = self.cluster;
        let Some(config) = provision::initial_config(lab) else {
            return Ok(());
        };
        let path = session.grader_dir().join("api-ca.crt");
        let ca = std::fs::read_to_string(&path).map_err(Error::io("read", &path))?;
        let addons = addons::install(cluster, &config).map_err(Error::Failed)?;
        self.run(once(provision::bootstrap(&config, &ca)).chain(addons))?;
        if cluster.network != Network::Ptp {
            // A node that registers again gets its Pod CIDR from the controller manager.
            for node in cluster.joined_nodes() {
                let forget = Exec::new(["rm", provision::POD_CIDR_FILE]);
                run_builtin_step(self.sandbox, &node, "starting the cluster", &forget)?;
            }
        }
        self.run(addons::wait(cluster))
    }

    /// Stops the kubelets and resets the statuses of all Pods, so that the nodes can be copied.
    pub fn suspend(&self) -> Result<(), Error> {
        // The setup may have let further machines join.
        let cluster = self.cluster;
        for node in [cluster.control_plane_names(), cluster.worker_names()].concat() {
            let stop = Exec::bash("! systemctl cat kubelet >/dev/null || systemctl stop kubelet");
            run_builtin_step(self.sandbox, &node, "stopping the kubelet", &stop)?;
        }
        self.run([Step {
            name: "preparing the cluster to be copied".into(),
            script: include_str!("bootstrap/suspend.sh"),
            input: String::new(),
        }])
    }

    /// After booting a copy: waits until all that worked before [`Self::suspend`] works again.
    pub fn resume(&self) -> Result<(), Error> {
        self.await_etcd()?;
        let resume = Step {
            name: "starting a copy of the cluster".into(),
            script: include_str!("bootstrap/resume.sh"),
            input: String::new(),
        };
        self.run(once(resume).chain(addons::wait(self.cluster)))
    }

    fn await_etcd(&self) -> Result<(), Error> {
        let first = self.topology.members.first();
        let Some(first) = first.filter(|_| self.cluster.etcd > 0) else {
            return Ok(());
        };
        let script = [RETRY, include_str!("bootstrap/await-etcd.sh")].concat();
        run_builtin_step(self.sandbox, first, "starting etcd", &Exec::bash(&script))
    }

    fn addresses(&self, names: &[String]) -> Vec<Ipv4Addr> {
        let addresses = names.iter().map(|name| self.topology.addresses.get(name));
        addresses.flatten().copied().collect()
    }

    /// Runs the steps on the first control plane, if the lab starts with a cluster.
    fn run(&self, steps: impl IntoIterator<Item = Step>) -> Result<(), Error> {
        let control_planes = self.cluster.joined_control_planes();
        let Some(node) = control_planes.first() else {
            return Ok(());
        };
        let addresses = |names: &[String]| {
            let addresses = self.addresses(names);
            let texts: Vec<String> = addresses.iter().map(Ipv4Addr::to_string).collect();
            texts.join(" ")
        };
        let nodes = self.cluster.joined_nodes();
        let has_network = self.cluster.network == Network::Ptp;
        let env = vec![
            ("NODES".into(), nodes.join(" ")),
            ("NODE_IPS".into(), addresses(&nodes)),
            ("CONTROL_PLANES".into(), control_planes.join(" ")),
            ("OTHER_APIS".into(), addresses(&control_planes[1..])),
            ("HAS_NETWORK".into(), has_network.to_string()),
        ];
        steps.into_iter().try_for_each(|step| {
            let script = [RETRY, include_str!("bootstrap/cluster.sh"), step.script].concat();
            let exec = Exec {
                env: env.clone(),
                ..Exec::bash(&script)
            };
            run_step(
                self.sandbox,
                node,
                &step.name,
                &exec,
                &step.input,
                TIMEOUT_SECONDS,
            )
        })
    }
}

/// Waits for the API server after a resume or a reboot. A timeout is not an error, because the
/// student may be in the middle of a repair.
pub fn await_api(sandbox: &Sandbox, node: &str, on_event: OnEvent<'_>) {
    const WAIT: &str = "export KUBECONFIG=/etc/kubernetes/super-admin.conf
        [ -e $KUBECONFIG ] || KUBECONFIG=/etc/kubernetes/admin.conf
        cd /etc/kubernetes/manifests 2>/dev/null || exit 0
        ls etcd.yaml kube-apiserver.yaml >/dev/null 2>&1 || exit 0
        deadline=$((SECONDS + 15))
        until kubectl --request-timeout=2s get --raw=/readyz >/dev/null 2>&1; do
          [ $SECONDS -lt $deadline ] || exit 1
          sleep 0.05
        done";
    // A healthy cluster responds within a second, so explain any longer wait.
    let quiet = Duration::from_secs(2);
    let waited = notify_if_slow(quiet, Event::AwaitingApi, on_event, || {
        // The student may have replaced these programs with some that never end.
        let exec = Exec::bash(WAIT);
        run_step(sandbox, node, "waiting for the API", &exec, "", 20)
    });
    if waited.is_err() {
        on_event(Event::ApiUnavailable);
    }
}

/// Runs one setup step. `step` is its name in error messages.
///
/// # Errors
/// It failed or timed out.
pub fn run_setup(
    sandbox: &Sandbox,
    setup: &Setup,
    step: &str,
    env: Vec<(String, String)>,
) -> Result<(), Error> {
    let exec = match (&setup.apply, &setup.copy) {
        (Some(_), _) => Exec::bash(include_str!("bootstrap/apply.sh")),
        (_, Some(_)) => Exec::new(["bash", "-c", COPY, "bash", &setup.to]),
        _ => Exec {
            // The script has the lab's secret values, and every account can read a command line.
            env: [env, vec![("KUBEDRILL_SETUP".into(), setup.run.clone())]].concat(),
            ..Exec::bash(r#"eval "unset KUBEDRILL_SETUP; $KUBEDRILL_SETUP""#)
        },
    };
    run_step(
        sandbox,
        &setup.node,
        step,
        &exec,
        &setup.contents,
        setup.seconds,
    )?;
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
        run_builtin_step(sandbox, &setup.node, &step, &wait)?;
    }
    Ok(())
}

/// Runs one of kubedrill's own setup commands, with the default timeout.
fn run_builtin_step(sandbox: &Sandbox, node: &str, step: &str, exec: &Exec) -> Result<(), Error> {
    run_step(sandbox, node, step, exec, "", TIMEOUT_SECONDS)
}

/// The default timeout: more than any built-in step takes on a busy machine.
const TIMEOUT_SECONDS: u32 = 600;

const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(50);

/// How much of a failed step's output is shown.
const QUOTED_BYTES: usize = 16 << 10;

/// More than the JSON of all objects in a lab.
const MAX_OUTPUT_BYTES: usize = 64 << 20;

/// Runs a setup command, and kills it after `seconds`.
pub fn run_step(
    sandbox: &Sandbox,
    node: &str,
    step: &str,
    exec: &Exec,
    input: impl AsRef<[u8]>,
    seconds: u32,
) -> Result<(), Error> {
    run_into(None, sandbox, node, step, exec, input, seconds)
}

/// Runs a command with the default timeout, and returns its standard output.
pub fn output_of(sandbox: &Sandbox, node: &str, exec: &Exec, input: &str) -> Result<String, Error> {
    let step = format!("`{}`", exec.argv.join(" "));
    output_within(sandbox, node, &step, exec, input, TIMEOUT_SECONDS)
}

/// Like [`run_step`], but returns the standard output.
pub fn output_within(
    sandbox: &Sandbox,
    node: &str,
    step: &str,
    exec: &Exec,
    input: &str,
    seconds: u32,
) -> Result<String, Error> {
    let io_error = Error::io("run a command on", node);
    let stdout = Output::new(MAX_OUTPUT_BYTES).map_err(io_error)?;
    run_into(Some(&stdout), sandbox, node, step, exec, input, seconds)?;
    stdout.finish().map_err(io_error)
}

/// Without `stdout`, an error quotes the standard output too.
fn run_into(
    stdout: Option<&Output>,
    sandbox: &Sandbox,
    node: &str,
    step: &str,
    exec: &Exec,
    input: impl AsRef<[u8]>,
    seconds: u32,
) -> Result<(), Error> {
    let io_error = Error::io("run a command on", node);
    let printed = Output::new(QUOTED_BYTES).map_err(io_error)?;
    let mut child = sandbox
        .command(node, exec)?
        .stdin(pipes::input(input.as_ref()).map_err(io_error)?)
        .stdout(stdout.unwrap_or(&printed).writer().map_err(io_error)?)
        .stderr(printed.writer().map_err(io_error)?)
        .spawn()
        .map_err(io_error)?;
    let begun = Instant::now();
    let status = loop {
        match child.try_wait().map_err(io_error)? {
            Some(status) => break Some(status),
            None if begun.elapsed() > Duration::from_secs(u64::from(seconds)) => {
                // Killing it kills the process in the node.
                let _ = child.kill();
                let _ = child.wait();
                break None;
            }
            // Long steps are polled less often.
            None => thread::sleep((begun.elapsed() / 64).clamp(MIN_PAUSE, MAX_PAUSE)),
        }
    };
    tracing::debug!(node, step, ?status, "a setup command ended");
    if status.is_some_and(|status| status.success()) {
        return Ok(());
    }
    let output = printed.finish().map_err(io_error)?;
    let output = output.trim().to_owned();
    let (step, node) = (step.to_owned(), node.to_owned());
    Err(match status {
        Some(status) => Error::Setup {
            step,
            node,
            status: status.to_string(),
            output,
        },
        None => Error::SetupTimeout {
            step,
            node,
            seconds,
            output,
        },
    })
}
