//! Runs a lab in a child process with a temporary home directory, for `verify` and `grade`.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::File,
    io::{self, Seek, Write},
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use grade::{Report, verdict::escape_controls};
use lab_format::Lab;
use serde::de::DeserializeOwned;

use crate::{
    error::{Error, status},
    host,
    run::limits::{self, Limits},
    state::{
        private,
        session::{BinaryOverrides, Session},
    },
};

/// How much of the end of a run's output is kept.
const TRANSCRIPT_BYTES: u64 = 1 << 20;

/// The result of a run.
#[derive(Debug)]
pub struct Run<T> {
    pub report: T,
    /// All output except the grade.
    pub transcript: String,
    pub took: Duration,
}

/// A home directory for sessions that is deleted on drop.
pub struct TemporaryHome(tempfile::TempDir);

impl TemporaryHome {
    /// # Errors
    /// It can't be created.
    pub fn new() -> Result<Self, Error> {
        private::temporary_dir()
            .map(Self)
            .map_err(Error::io("create", "a temporary directory for the lab"))
    }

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
pub fn run(
    lab: &Lab,
    template: Option<&Session>,
    script: &[u8],
    limits: &Limits,
    overrides: &BinaryOverrides,
) -> Result<Run<Report>, Error> {
    let mut args = start_args(&lab.dir, &lab.given);
    if let Some(template) = template {
        args.extend(["--copy-from".into(), template.home().into()]);
    }
    for task in &lab.tasks {
        args.push(format!("--only-task={}", task.id).into());
    }
    args.extend(limit_args(limits));
    run_program(&args, lab.seed, script, overrides)
}

pub(crate) fn limit_args(limits: &Limits) -> Vec<OsString> {
    let mut args = Vec::new();
    for (flag, limit) in [
        ("--time-limit", limits.time_limit),
        ("--output-limit", limits.output_limit),
        ("--memory-limit", limits.memory_limit),
        ("--disk-limit", limits.disk_limit),
    ] {
        args.extend([flag.into(), limit.to_string().into()]);
    }
    args
}

pub(crate) fn start_args(dir: &Path, given: &BTreeMap<String, String>) -> Vec<OsString> {
    let mut args = vec!["start".into(), dir.into(), "--discard".into()];
    for (name, value) in given {
        args.extend(["--set".into(), format!("{name}={value}").into()]);
    }
    args
}

/// A kubedrill command that keeps its sessions in `home`, and ends with the calling thread.
pub(crate) fn command(
    args: &[OsString],
    seed: u64,
    overrides: &BinaryOverrides,
    home: &TemporaryHome,
) -> Command {
    // This is the running binary even if a new build has replaced the file.
    let mut command = Command::new("/proc/self/exe");
    let resumes = args.iter().any(|arg| arg == "--resume");
    let (mut args, mut private) = (args.iter(), vec![format!("--seed={seed}")]);
    while let Some(arg) = args.next() {
        match arg == "--set" {
            true => private.extend(
                args.next()
                    .map(|value| format!("--set={}", value.display())),
            ),
            false => _ = command.arg(arg),
        }
    }
    command
        .args((!resumes).then_some("--again"))
        .args(["--format", "json"])
        .env(
            host::PRIVATE_ARGS,
            serde_json::Value::from(private).to_string(),
        )
        .env_remove(host::SECRET)
        .env("KUBEDRILL_HOME", home.path())
        .env(host::PARENT, std::process::id().to_string());
    for (flag, path) in overrides.flags() {
        command.arg(flag).arg(path);
    }
    tracing::debug!(?command, "starting an isolated run");
    command
}

/// The end of a run's output.
pub(crate) fn transcript(log: &mut File) -> io::Result<String> {
    limits::tail(log, TRANSCRIPT_BYTES)
}

/// Runs a kubedrill command in a temporary home directory with `script` as its standard input, and
/// parses the grade that it prints.
///
/// # Errors
/// The run produced no grade.
pub fn run_program<T: DeserializeOwned>(
    args: &[OsString],
    seed: u64,
    script: &[u8],
    overrides: &BinaryOverrides,
) -> Result<Run<T>, Error> {
    run_in(&TemporaryHome::new()?, args, seed, script, overrides)
}

/// Like [`run_program`], in a home directory that outlasts the run.
pub(crate) fn run_in<T: DeserializeOwned>(
    home: &TemporaryHome,
    args: &[OsString],
    seed: u64,
    script: &[u8],
    overrides: &BinaryOverrides,
) -> Result<Run<T>, Error> {
    let io = |what| Error::io(what, "a run of the lab");
    let begun = Instant::now();
    let mut input = tempfile::tempfile().map_err(io("write the script of"))?;
    input.write_all(script).map_err(io("write the script of"))?;
    input.rewind().map_err(io("write the script of"))?;
    let mut log = tempfile::tempfile().map_err(io("capture the output of"))?;
    let output = command(args, seed, overrides, home)
        .stdin(input)
        .stdout(Stdio::piped())
        .stderr(log.try_clone().map_err(io("capture the output of"))?)
        .output()
        .map_err(io("start"))?;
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
