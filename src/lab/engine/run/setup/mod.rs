//! Runs a lab's setup, and kubedrill's own steps on a node, each with a timeout.

use std::time::Duration;

use lab_format::model::{Lab, Setup};
use sandbox::{Exec, Sandbox};

use crate::{Error, StartStep, run::limits::wait_or_kill};

use pipes::Output;

mod pipes;

/// Writes standard input to the file `$1`.
const COPY: &str = r#"mkdir -p "${1%/*}/" && cat >"$1""#;

const REMOVE_TAINT: &str =
    "role=node-role.kubernetes.io/control-plane; kubectl taint nodes -l $role $role-";

/// Creates the namespace `$1` unless it exists, and waits until it accepts Pods.
const CREATE_NAMESPACE: &str = r#"kubectl create namespace "$1" || kubectl get namespace "$1" || exit
until kubectl -n "$1" get serviceaccount default; do sleep 0.05; done"#;

pub(crate) fn run_setup_steps(
    sandbox: &Sandbox,
    lab: &Lab,
    reach: &dyn Fn(StartStep),
) -> Result<(), Error> {
    prepare(sandbox, lab)?;
    for (at, setup) in lab.setup.iter().enumerate() {
        let (number, total) = (at + 1, lab.setup.len());
        let step = StartStep::Setup { number, total };
        reach(step);
        run_setup(sandbox, setup, &step.to_string(), environment(lab))?;
    }
    Ok(())
}

/// Carries out `control_plane_taint` and the lab's `namespace`.
fn prepare(sandbox: &Sandbox, lab: &Lab) -> Result<(), Error> {
    let run = |step, exec| run_builtin_step(sandbox, "controlplane", step, &exec);
    if !lab.cluster.control_plane_taint {
        run(
            "removing the control planes' taint",
            Exec::bash(REMOVE_TAINT),
        )?;
    }
    if let Some(name) = &lab.namespace {
        let exec = Exec::new(["bash", "-c", CREATE_NAMESPACE, "bash", name]);
        run("creating the lab's namespace", exec)?;
    }
    Ok(())
}

pub(crate) fn environment(lab: &Lab) -> Vec<(String, String)> {
    lab.vars
        .iter()
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect()
}

/// Runs one setup step. `step` is its name in error messages.
///
/// # Errors
/// It failed or timed out.
fn run_setup(
    sandbox: &Sandbox,
    setup: &Setup,
    step: &str,
    env: Vec<(String, String)>,
) -> Result<(), Error> {
    let run =
        |exec, input: &[u8]| run_step(sandbox, &setup.node, step, &exec, input, setup.seconds);
    if setup.apply.is_some() {
        let (script, wait) = (include_str!("apply.sh"), setup.wait.to_string());
        let exec = Exec::new(["bash", "-c", script, "bash", &setup.namespace, &wait]);
        run(exec, &setup.contents)?;
    }
    if setup.copy.is_some() {
        run(
            Exec::new(["bash", "-c", COPY, "bash", &setup.to]),
            &setup.contents,
        )?;
    }
    if !setup.run.is_empty() {
        let exec = Exec {
            // The script has the lab's secret values, and every account can read a command line.
            env: [env, vec![("KUBEDRILL_SETUP".into(), setup.run.clone())]].concat(),
            ..Exec::bash(r#"eval "unset KUBEDRILL_SETUP; $KUBEDRILL_SETUP""#)
        };
        run(exec, &[])?;
    }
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
pub(crate) fn run_builtin_step(
    sandbox: &Sandbox,
    node: &str,
    step: &str,
    exec: &Exec,
) -> Result<(), Error> {
    run_step(sandbox, node, step, exec, "", TIMEOUT_SECONDS)
}

/// The default timeout: more than any built-in step takes on a busy machine.
pub(crate) const TIMEOUT_SECONDS: u32 = 600;

/// How much of a failed step's output is shown.
const QUOTED_BYTES: usize = 16 << 10;

/// Runs a setup command, and kills it after `seconds`.
pub(crate) fn run_step(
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
        .stdout(printed.writer().map_err(io_error)?)
        .stderr(printed.writer().map_err(io_error)?)
        .spawn()
        .map_err(io_error)?;
    let timeout = Duration::from_secs(seconds.into());
    let (status, timed_out) =
        wait_or_kill(&mut child, |ran| (ran > timeout).then_some(())).map_err(io_error)?;
    let status = timed_out.is_none().then_some(status);
    tracing::debug!(node, step, ?status, "a setup command ended");
    if status.is_some_and(|status| status.success()) {
        return Ok(());
    }
    let output = printed.finish().trim().to_owned();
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
