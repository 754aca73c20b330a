//! Starts the grader process and builds a report from its results.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, BufRead, BufReader, Write},
    path::Path,
    process::{Command, Stdio},
    time::SystemTime,
};

use changes::{Snapshot, Source};
use lab_format::{
    Lab,
    model::{Check, Task},
};
use sandbox::Sandbox;

use crate::{
    node::Node,
    probes,
    request::{Baseline, Certificates, GradeRequest, GraderMessage},
    run, shell, slow_host, state,
    substitutes::Substitutes,
    suspend::{Checkpoint, Step, Suspensions},
    topology::{Topology, adopt_authorities},
    verdict::{CheckReport, Outcome, Provenance, Report, TaskReport},
};

/// The argument that makes kubedrill run as the grader process.
pub const SUBCOMMAND: &str = "grade-inside";

/// The files that the grader expects in its directory.
pub const CERTIFICATE_FILES: [&str; 6] = [
    "etcd-ca.crt",
    "etcd-client.crt",
    "etcd-client.key",
    "api-ca.crt",
    "api-client.crt",
    "api-client.key",
];

/// Why a lab could not be graded.
#[derive(Debug, thiserror::Error)]
pub enum GradeError {
    /// The lab's nodes could not be reached.
    #[error("could not access the lab: {0}")]
    Sandbox(#[from] sandbox::Error),
    /// The grader's process could not be started.
    #[error("could not start the grader: {0}")]
    Process(#[from] io::Error),
    /// The grader gave no result, for this reason.
    #[error("could not check: {0}")]
    Failed(String),
}

/// What a grade depends on, besides the lab and its state.
#[derive(Debug, Default)]
pub struct GradeOptions {
    /// The cost of the hints taken, by task.
    pub hint_cost_percent: BTreeMap<String, u32>,
    /// What the grader is shown in the place of stored objects. Empty except in `verify --mutate`.
    pub substitutes: Substitutes,
}

/// The parts of a [`GradeRequest`] that say what to do.
#[derive(Clone, Default)]
struct Work {
    baseline: Option<Baseline>,
    step: Option<Step>,
    checks: Vec<Check>,
    sources: BTreeSet<Source>,
    substitutes: Substitutes,
}

/// The state that the rules of `lab` compare.
pub fn sources_of(lab: &Lab) -> BTreeSet<Source> {
    let checks = lab.tasks.iter().flat_map(|task| &task.checks);
    checks.flat_map(probes::sources_for).collect()
}

/// Reads the current state of `sources`. It doesn't wait for a server that is down.
///
/// # Errors
/// The grader process failed.
pub fn snapshot(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    sources: &BTreeSet<Source>,
) -> Result<Snapshot, GradeError> {
    if sources.is_empty() {
        return Ok(Snapshot::default());
    }
    let work = Work {
        baseline: Some(Baseline::default()),
        step: Some(Step::Snapshot),
        sources: sources.clone(),
        ..Work::default()
    };
    match send(sandbox, grader_dir, topology, work, &|_| ())? {
        GraderMessage::Snapshot(snapshot) => Ok(snapshot),
        GraderMessage::Error(reason) => Err(GradeError::Failed(reason)),
        _ => Err(GradeError::Failed("the grader recorded no state".into())),
    }
}

/// Records the initial state with a snapshot of `sources`, before the lab's faults.
///
/// # Errors
/// etcd or the API server is unreachable.
pub fn record_baseline(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    sources: &BTreeSet<Source>,
) -> Result<Baseline, GradeError> {
    let work = Work {
        sources: sources.clone(),
        ..Work::default()
    };
    match send(sandbox, grader_dir, topology, work, &|_| ())? {
        GraderMessage::Baseline(mut baseline) => {
            // Without one of these, a rule could never be checked.
            let recorded = &mut baseline.before_faults;
            let unread = sources
                .iter()
                .filter(|source| recorded.entries(source).is_err())
                .cloned()
                .collect();
            recorded.update(snapshot(sandbox, grader_dir, topology, &unread)?);
            for source in &unread {
                let failed =
                    |reason| GradeError::Failed(format!("{}: {reason}", source.item(&source.root)));
                recorded.entries(source).map_err(failed)?;
            }
            Ok(*baseline)
        }
        GraderMessage::Error(reason) => Err(GradeError::Failed(reason)),
        _ => Err(GradeError::Failed(
            "the grader recorded no initial state".into(),
        )),
    }
}

/// Records what works in a lab that the learner is leaving.
///
/// # Errors
/// The grader process failed.
pub fn leave(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    baseline: &Baseline,
    lab: &Lab,
) -> Result<Checkpoint, GradeError> {
    let checks = lab.tasks.iter().flat_map(|task| &task.checks);
    let answers = checks.filter(|check| check.probe.get("answer").is_some());
    let work = Work {
        baseline: Some(baseline.clone()),
        step: Some(Step::Leave),
        checks: answers.cloned().collect(),
        ..Work::default()
    };
    match send(sandbox, grader_dir, topology, work, &|_| ())? {
        GraderMessage::Left(checkpoint) => Ok(checkpoint),
        GraderMessage::Error(reason) => Err(GradeError::Failed(reason)),
        _ => Err(GradeError::Failed("the grader recorded no state".into())),
    }
}

/// Waits, for a limited time, until a resumed lab is as it was `left`. Returns the new value of
/// [`Baseline::breaks`].
///
/// # Errors
/// The grader process failed.
pub fn resume(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    baseline: &Baseline,
    left: Option<Checkpoint>,
    booted_at: SystemTime,
) -> Result<Suspensions, GradeError> {
    let left = left.map(Box::new);
    let work = Work {
        baseline: Some(baseline.clone()),
        step: Some(Step::Resume { left, booted_at }),
        ..Work::default()
    };
    match send(sandbox, grader_dir, topology, work, &|_| ())? {
        GraderMessage::Resumed(suspensions) => Ok(suspensions),
        GraderMessage::Error(reason) => Err(GradeError::Failed(reason)),
        _ => Err(GradeError::Failed("the grader recorded no break".into())),
    }
}

/// Grades the lab's current state. `on_check` is called with the name of each check as it starts.
///
/// # Errors
/// The grader process failed. Individual checks that could not be made are in the report.
pub fn grade(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    baseline: &Baseline,
    lab: &Lab,
    options: &GradeOptions,
    on_check: &dyn Fn(&str),
) -> Result<Report, GradeError> {
    let checks: Vec<Check> = lab
        .tasks
        .iter()
        .flat_map(|task| task.checks.clone())
        .collect();
    let work = Work {
        baseline: Some(baseline.clone()),
        step: None,
        sources: sources_of(lab),
        checks,
        substitutes: options.substitutes.clone(),
    };
    let attempt = || match send(sandbox, grader_dir, topology, work.clone(), on_check)? {
        GraderMessage::Outcomes(outcomes) => Ok(outcomes),
        GraderMessage::Error(reason) => Err(GradeError::Failed(reason)),
        _ => Err(GradeError::Failed("the grader returned no results".into())),
    };
    let mut outcomes = slow_host::run(sandbox, attempt)?.into_iter();
    let missing = || Outcome::grader_error("the grader", "it returned no result for this check");
    let tasks: Vec<TaskReport> = lab
        .tasks
        .iter()
        .map(|task| {
            let checks = task
                .checks
                .iter()
                .map(|check| check_report(task, check, outcomes.next().unwrap_or_else(missing)))
                .collect();
            let hints = options.hint_cost_percent.get(&task.id).copied();
            TaskReport::new(&task.id, task.points, hints.unwrap_or(0), checks)
        })
        .collect();
    Ok(report(lab, tasks))
}

fn check_report(task: &Task, check: &Check, mut outcome: Outcome) -> CheckReport {
    if let Outcome::Failed { expected, .. } = &mut outcome
        && !check.expected.is_empty()
    {
        expected.clone_from(&check.expected);
    }
    if !check.symptom.is_empty() {
        outcome = outcome.reduced_to(&check.symptom);
    }
    let has_shares = task.checks.iter().any(|check| check.percent > 0);
    let cost = match outcome {
        Outcome::Failed { .. } if check.is_rule => {
            "This is a rule: breaking it costs all of the task's points."
        }
        Outcome::Failed { .. } if has_shares && check.percent == 0 => {
            "Without this, the task's other parts earn no points."
        }
        _ => "",
    };
    CheckReport {
        cost: cost.into(),
        percent: Some(check.percent).filter(|percent| *percent > 0),
        ..CheckReport::new(&check.name, outcome)
    }
}

// The locations of failures that no check found. Saved results have no other mark for such
// failures, so these values are part of their format.
const STOPPED_NODES: &str = "the nodes";
const REJECTED_SUBMISSION: &str = "the submission";

/// Whether `report` comes from [`limit_exceeded`] or [`rejected`], which fail every check without
/// running it.
pub fn was_not_checked(report: &Report) -> bool {
    let mut checks = report.tasks.iter().flat_map(|task| &task.checks);
    !report.remark.is_empty()
        && checks.all(|check| match &check.outcome {
            Outcome::Failed { location, .. } => {
                matches!(location.as_str(), STOPPED_NODES | REJECTED_SUBMISSION)
            }
            _ => false,
        })
}

/// The report for a run whose nodes were stopped because it exceeded a limit.
pub fn limit_exceeded(lab: &Lab, limit: &str) -> Report {
    let outcome = Outcome::failed(STOPPED_NODES, limit, "a run within its limits");
    all_failed(lab, &outcome, format!("{limit}; the nodes were stopped"))
}

/// The report for a submission that was not run because of what kind of file it is.
pub fn rejected(lab: &Lab, reason: &str) -> Report {
    let outcome = Outcome::failed(REJECTED_SUBMISSION, reason, "one script or manifest");
    all_failed(lab, &outcome, format!("it was not run: {reason}"))
}

fn all_failed(lab: &Lab, outcome: &Outcome, remark: String) -> Report {
    let tasks = lab
        .tasks
        .iter()
        .map(|task| {
            let judged = |check: &Check| CheckReport::new(&check.name, outcome.clone());
            let checks = task.checks.iter().map(judged).collect();
            TaskReport::new(&task.id, task.points, 0, checks)
        })
        .collect();
    Report {
        remark,
        ..report(lab, tasks)
    }
}

fn report(lab: &Lab, tasks: Vec<TaskReport>) -> Report {
    Report {
        lab: lab.id.to_string(),
        title: lab.title.clone(),
        seed: lab.seed,
        provenance: Provenance::new(&lab.dir, &lab.sha256),
        given: lab.given.clone(),
        points: lab.points(),
        earned_hundredths: tasks.iter().map(|task| task.earned_hundredths).sum(),
        tasks,
        remark: String::new(),
        helped: Vec::new(),
    }
}

pub(crate) fn read_certificates(grader_dir: &Path) -> io::Result<Certificates> {
    let read = |name: &str| Ok((name.to_owned(), fs::read_to_string(grader_dir.join(name))?));
    CERTIFICATE_FILES.into_iter().map(read).collect()
}

fn send(
    sandbox: &Sandbox,
    grader_dir: &Path,
    topology: &Topology,
    work: Work,
    on_check: &dyn Fn(&str),
) -> Result<GraderMessage, GradeError> {
    let checks = work.checks;
    let names: Vec<String> = checks.iter().map(|check| check.name.clone()).collect();
    let mut certificates = read_certificates(grader_dir)?;
    let control_planes = topology.ranked_control_planes(sandbox);
    let source = control_planes.first().filter(|_| topology.accepts_new_ca);
    let has_new_ca =
        source.is_some_and(|name| adopt_authorities(&mut certificates, &Node { sandbox, name }));
    // As on the nodes, only a control plane has one, for its own API server.
    let kubeconfig = |node: &String| {
        let address = topology.addresses.get(node);
        let address = address.filter(|_| node.starts_with("controlplane"))?;
        Some(shell::kubeconfig(&certificates, *address))
    };
    let sources = Vec::from_iter(work.sources);
    let request = GradeRequest {
        sandbox_dir: sandbox.session_dir().to_owned(),
        certificates: certificates.clone(),
        addresses: topology.addresses.clone(),
        control_planes: control_planes.into_iter().map(String::from).collect(),
        is_initialized: topology.is_initialized,
        has_new_ca,
        members: topology.members.clone(),
        baseline: work.baseline,
        substitutes: work.substitutes,
        step: work.step,
        read_on_nodes: state::read_on_nodes(sandbox, &sources).map_err(GradeError::Failed)?,
        sources,
        ran: checks
            .iter()
            .map(|check| {
                on_check(&check.name);
                let (exec, seconds) = probes::command_for(check)?;
                let script = shell::script(&exec, kubeconfig(&check.node).as_deref());
                Some(run::on_node(sandbox, &check.node, script, seconds))
            })
            .collect(),
        checks,
    };
    exchange(sandbox, &request, &|at| {
        on_check(names.get(at).map_or("", String::as_str));
    })
}

/// Runs the grader process. `on_check` is called with the index of each check as it starts.
fn exchange(
    sandbox: &Sandbox,
    request: &GradeRequest,
    on_check: &dyn Fn(usize),
) -> Result<GraderMessage, GradeError> {
    // This path works even if a new build has replaced the executable.
    let mut command = Command::new("/proc/self/exe");
    command.arg(SUBCOMMAND);
    let mut child = sandbox
        .enter_network(&command)?
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let text = serde_json::to_vec(request).map_err(io::Error::other)?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the process died early, its error output is reported below.
        let _ = stdin.write_all(&text);
    }
    let stderr = run::drain(child.stderr.take());
    let mut answer = None;
    if let Some(stdout) = child.stdout.take() {
        for line in BufReader::new(stdout).lines() {
            // Treat a read error as the end of the output.
            let Ok(line) = line else { break };
            match serde_json::from_str(&line) {
                Ok(GraderMessage::Checking(at)) => on_check(at),
                Ok(last) => answer = Some(last),
                // A process that dies while it writes has no answer.
                Err(_) => answer = None,
            }
        }
    }
    let status = child.wait()?;
    answer.ok_or_else(|| {
        let stderr = stderr.join().unwrap_or_default();
        let stderr = stderr.trim();
        GradeError::Failed(format!("the grader exited with {status}: {stderr}"))
    })
}
