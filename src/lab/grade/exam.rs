//! Sends a process to look, and makes a report of what it answers.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, BufRead, BufReader, Write},
    net::Ipv4Addr,
    process::{Command, Stdio},
};

use lab_format::{Lab, model::Check, session::Session};
use sandbox::Fabric;

use crate::{
    assignment::{Answer, Assignment, Certificates, Facts},
    probes, run,
    verdict::{CheckReport, Outcome, Report, TaskReport},
};

/// The first word that makes kubedrill the process that looks.
pub const APPLET: &str = "grade-inside";

/// Why there is no report at all.
#[derive(Debug, thiserror::Error)]
pub enum GradeError {
    #[error("could not look into the lab: {0}")]
    Sandbox(#[from] sandbox::Error),
    #[error("could not send a process to look: {0}")]
    Process(#[from] io::Error),
    #[error("could not look: {0}")]
    Trouble(String),
}

/// What the grader knows of a lab's machines.
#[derive(Debug, Clone)]
pub struct Scene {
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// The first control plane; `None` in a lab of etcd alone.
    pub control_plane: Option<String>,
    /// The nodes on which a member of etcd runs when the lab starts; empty means none.
    pub members: Vec<String>,
}

/// Records what is true now, before the learner is let in.
///
/// # Errors
/// etcd or the API can't be asked.
pub fn record_facts(
    fabric: &Fabric,
    session: &Session,
    scene: &Scene,
) -> Result<Facts, GradeError> {
    match send(fabric, session, scene, None, Vec::new(), &|_| ())? {
        Answer::Facts(facts) => Ok(facts),
        Answer::Trouble(reason) => Err(GradeError::Trouble(reason)),
        _ => Err(GradeError::Trouble("outcomes came instead of facts".into())),
    }
}

/// Grades the lab as it is now. `hint_cost_percent` is what each task's hints cost; `looking`
/// is told the name of each check when it is looked at.
///
/// # Errors
/// No process could be sent to look. Checks that could not look are in the report.
pub fn grade(
    fabric: &Fabric,
    session: &Session,
    scene: &Scene,
    facts: &Facts,
    lab: &Lab,
    hint_cost_percent: &BTreeMap<String, u32>,
    looking: &dyn Fn(&str),
) -> Result<Report, GradeError> {
    let checks: Vec<Check> = lab
        .tasks
        .iter()
        .flat_map(|task| task.checks.clone())
        .collect();
    let facts = Some(facts.clone());
    let mut outcomes = match send(fabric, session, scene, facts, checks, looking)? {
        Answer::Outcomes(outcomes) => outcomes.into_iter(),
        Answer::Trouble(reason) => return Err(GradeError::Trouble(reason)),
        _ => return Err(GradeError::Trouble("no outcomes came".into())),
    };
    let missing = || Outcome::could_not_look("the grader", "it gave no answer for this check");
    let tasks: Vec<TaskReport> = lab
        .tasks
        .iter()
        .map(|task| {
            let checks = task
                .checks
                .iter()
                .map(|check| CheckReport {
                    name: check.name.clone(),
                    outcome: outcomes.next().unwrap_or_else(missing),
                })
                .collect();
            let hints = hint_cost_percent.get(&task.id).copied().unwrap_or(0);
            TaskReport::new(&task.id, task.points, hints, checks)
        })
        .collect();
    Ok(report(lab, tasks))
}

/// The grade of a run that went over a limit so that its nodes had to be ended.
pub fn lost(lab: &Lab, limit: &str) -> Report {
    let outcome = Outcome::failed("the nodes", limit, "a run within its limits");
    let tasks = lab
        .tasks
        .iter()
        .map(|task| {
            let judged = |check: &Check| CheckReport {
                name: check.name.clone(),
                outcome: outcome.clone(),
            };
            let checks = task.checks.iter().map(judged).collect();
            TaskReport::new(&task.id, task.points, 0, checks)
        })
        .collect();
    Report {
        remark: format!("{limit}; the nodes were ended"),
        ..report(lab, tasks)
    }
}

fn report(lab: &Lab, tasks: Vec<TaskReport>) -> Report {
    Report {
        lab: lab.id.clone(),
        title: lab.title.clone(),
        seed: lab.seed,
        points: lab.points(),
        earned_hundredths: tasks.iter().map(|task| task.earned_hundredths).sum(),
        tasks,
        remark: String::new(),
    }
}

fn send(
    fabric: &Fabric,
    session: &Session,
    scene: &Scene,
    facts: Option<Facts>,
    checks: Vec<Check>,
    looking: &dyn Fn(&str),
) -> Result<Answer, GradeError> {
    let names: Vec<String> = checks.iter().map(|check| check.name.clone()).collect();
    let mut certificates = Certificates::new();
    for name in lab_format::provision::GRADER_FILES {
        let text = fs::read_to_string(session.grader_dir().join(name))?;
        certificates.insert(name.to_owned(), text);
    }
    let assignment = Assignment {
        fabric_dir: session.fabric_dir(),
        certificates,
        addresses: scene.addresses.clone(),
        control_plane: scene.control_plane.clone(),
        members: scene.members.clone(),
        facts,
        ran: checks
            .iter()
            .map(|check| {
                looking(&check.name);
                let (exec, seconds) = probes::command_for(check)?;
                Some(run::on_node(fabric, &check.node, &exec, seconds))
            })
            .collect(),
        checks,
    };
    // By this name the kernel finds the program that runs, even when a new build has
    // taken its path meanwhile.
    let mut command = Command::new("/proc/self/exe");
    command.arg(APPLET);
    let mut child = fabric
        .enter_network(&command)?
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let text = serde_json::to_vec(&assignment).map_err(io::Error::other)?;
    if let Some(mut stdin) = child.stdin.take() {
        // A process that died early closes the pipe; its words come below.
        let _ = stdin.write_all(&text);
    }
    let words = run::drain(child.stderr.take());
    let mut answer = None;
    if let Some(stdout) = child.stdout.take() {
        for line in BufReader::new(stdout).lines() {
            // One that can't be read is the end of what it says.
            let Ok(line) = line else { break };
            match serde_json::from_str(&line) {
                Ok(Answer::Looking(at)) => {
                    looking(names.get(at).map_or("", String::as_str));
                }
                Ok(last) => answer = Some(last),
                // A process that dies while it writes has no answer.
                Err(_) => answer = None,
            }
        }
    }
    let status = child.wait()?;
    answer.ok_or_else(|| {
        let words = words.join().unwrap_or_default();
        let words = words.trim();
        GradeError::Trouble(format!("the grader ended with {status}: {words}"))
    })
}
