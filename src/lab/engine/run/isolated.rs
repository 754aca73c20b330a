//! Runs a lab in a child process with a temporary home directory, for `verify` and `grade`.
//!
//! The child reads a [`Job`] from a pipe, as a line of JSON, and then the script. Any account could
//! read a command line, and the child's own children would inherit its environment.

use std::{
    fs::File,
    io::{self, BufRead, Write},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use grade::{Report, verdict::escape_controls};
use lab_format::Lab;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    error::{Error, status},
    host,
    run::{
        limits::{self, Limits},
        request::LabRequest,
        scripted::ScriptOptions,
    },
    state::{
        exam, private,
        session::{BinaryOverrides, Session},
    },
};

/// How much of the end of a run's output is kept.
const TRANSCRIPT_BYTES: u64 = 1 << 20;

/// The only argument of the child.
pub const SUBCOMMAND: &str = "isolated-run";

/// What the child does. It prints the result as JSON, and everything else to standard error.
#[derive(Serialize, Deserialize)]
pub enum Job {
    /// Runs the script in the lab, which is resumed if an earlier job has kept it. Prints the grade.
    Grade(LabRequest, ScriptOptions),
    /// Like [`Self::Grade`], but also grades the lab before the script. Prints both grades.
    GradeBeforeAndAfter(LabRequest, ScriptOptions),
    /// Like [`Self::Grade`], but then also grades mutations of the script's result, except for
    /// this many that an earlier job has tried.
    Mutate(LabRequest, ScriptOptions, usize),
    /// Like [`Self::Grade`], but also prints snapshots from before the script and after the grade.
    GradeAndSnapshot(LabRequest, ScriptOptions),
    /// Makes a template, prints whether it is usable, and keeps it until a signal arrives.
    Template(LabRequest),
    /// Runs the script in the exam with this pack's file. Prints the exam's report.
    Exam(PathBuf, exam::Options),
}

impl Job {
    /// Reads the job and its script, and leaves nothing in `input`.
    ///
    /// # Errors
    /// The input is not from a parent.
    pub fn receive(mut input: impl BufRead) -> io::Result<(Self, Vec<u8>)> {
        let (mut line, mut script) = (String::new(), Vec::new());
        input.read_line(&mut line)?;
        input.read_to_end(&mut script)?;
        Ok((serde_json::from_str(&line)?, script))
    }

    /// Starts a child that keeps its sessions in `home`, and ends with the calling thread.
    pub(crate) fn spawn(
        &self,
        script: &[u8],
        home: &TemporaryHome,
        log: &File,
    ) -> io::Result<Child> {
        let input = [&serde_json::to_vec(self)?[..], b"\n", script].concat();
        tracing::debug!(home = ?home.path(), "starting an isolated run");
        // This is the running binary even if a new build has replaced the file.
        let mut child = Command::new("/proc/self/exe")
            .arg(SUBCOMMAND)
            .env_remove(host::SECRET)
            .env("KUBEDRILL_HOME", home.path())
            .env(host::PARENT, std::process::id().to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log.try_clone()?)
            .spawn()?;
        if let Some(mut stdin) = child.stdin.take() {
            // If the child has failed already, its output says why.
            let _ = stdin.write_all(&input);
        }
        Ok(child)
    }
}

/// The result of a run.
#[derive(Debug)]
pub(crate) struct Run<T> {
    pub report: T,
    /// All output except the grade.
    pub transcript: String,
    pub took: Duration,
}

/// A home directory for sessions that is deleted on drop.
pub struct TemporaryHome(tempfile::TempDir);

impl TemporaryHome {
    /// Creates a private directory in `TMPDIR`.
    ///
    /// # Errors
    /// It can't be created.
    pub fn new() -> Result<Self, Error> {
        private::temporary_dir()
            .map(Self)
            .map_err(Error::io("create", "a temporary directory for the lab"))
    }

    /// The directory, which exists until this value is dropped.
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TemporaryHome {
    fn drop(&mut self) {
        // A run that failed leaves its session, which may have files of other users.
        let sessions = [
            Session::all(self.path()),
            Session::all_exams(self.path()),
            Session::all_damaged(self.path()),
        ];
        for session in sessions.into_iter().flatten().flatten() {
            if let Err(error) = session.remove() {
                tracing::error!(%error, "could not remove a temporary session");
            }
        }
    }
}

/// Starts the lab, or a copy of its `template`. Then runs `script` on
/// its first node within `limits`, grades it and deletes it.
///
/// # Errors
/// The run produced no grade.
pub(crate) fn run(
    lab: &Lab,
    template: Option<&Session>,
    script: &[u8],
    limits: &Limits,
    overrides: &BinaryOverrides,
) -> Result<Run<Report>, Error> {
    let request = LabRequest {
        template_home: template.map(|session| session.home().to_owned()),
        ..LabRequest::same_as(lab, overrides)
    };
    let options = ScriptOptions {
        limits: *limits,
        discard: true,
    };
    run_job(
        &Job::Grade(request, options),
        script,
        &TemporaryHome::new()?,
    )
}

/// The end of a run's output.
pub(crate) fn transcript(log: &mut File) -> io::Result<String> {
    limits::tail(log, TRANSCRIPT_BYTES)
}

/// Has a child do `job`, and parses the grade that it prints.
pub(crate) fn run_job<T: DeserializeOwned>(
    job: &Job,
    script: &[u8],
    home: &TemporaryHome,
) -> Result<Run<T>, Error> {
    let io = |what| Error::io(what, "a run of the lab");
    let begun = Instant::now();
    let mut log = tempfile::tempfile().map_err(io("capture the output of"))?;
    let child = job.spawn(script, home, &log).map_err(io("start"))?;
    let output = child.wait_with_output().map_err(io("wait for"))?;
    let transcript = transcript(&mut log).map_err(io("read the output of"))?;
    let graded = output
        .status
        .code()
        .is_some_and(|code| code <= i32::from(status::COULD_NOT_CHECK));
    match serde_json::from_slice(&output.stdout) {
        Ok(report) if graded => Ok(Run {
            report,
            transcript,
            took: begun.elapsed(),
        }),
        _ => Err(Error::Failed(format!(
            "a run of the lab ended with {} and no grade\n{}",
            output.status,
            quoted(&transcript)
        ))),
    }
}

/// Quotes a run's output, with control characters escaped.
pub(crate) fn quoted(transcript: &str) -> String {
    let lines = transcript.trim().lines();
    let lines: Vec<_> = lines
        .map(|line| format!("  | {}", escape_controls(line)))
        .collect();
    lines.join("\n")
}
