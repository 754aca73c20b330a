//! Runs a lab in a child process with a temporary home directory, for `verify` and `grade`.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::File,
    io::{self, Seek, Write},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use grade::{Report, verdict::escape_controls};
use serde::de::DeserializeOwned;

use crate::{
    error::{Error, status},
    host,
    limits::{self, Limits},
    session::{BinaryOverrides, Session},
};

/// How much of the end of a run's output is kept.
const TRANSCRIPT_BYTES: u64 = 1 << 20;

/// The result of a run.
#[derive(Debug)]
pub struct Run {
    pub report: Report,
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
        tempfile::Builder::new()
            .prefix("kubedrill-")
            // The lab's users are different users on the host and must be able to traverse it.
            .permissions(std::fs::Permissions::from_mode(0o755))
            .tempdir()
            .map(Self)
            .map_err(|source| Error::Io {
                what: "create",
                path: "a temporary directory for the lab".into(),
                source,
            })
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TemporaryHome {
    fn drop(&mut self) {
        // A run that failed leaves its session, which may have files of other users.
        let sessions = [Session::all(self.path()), Session::all_exams(self.path())];
        for session in sessions.into_iter().flatten().flatten() {
            if let Err(error) = session.remove() {
                tracing::error!(%error, "could not remove a temporary session");
            }
        }
    }
}

/// Starts the lab in `dir` with the variables in `given`, runs `script` on its first node within
/// `limits`, grades it and deletes it.
///
/// # Errors
/// The run produced no grade.
pub fn run(
    dir: &Path,
    seed: u64,
    given: &BTreeMap<String, String>,
    script: &[u8],
    limits: &Limits,
    engine: &BinaryOverrides,
) -> Result<Run, Error> {
    let mut args: Vec<OsString> = vec!["start".into(), dir.into(), "--discard".into()];
    for (flag, limit) in [
        ("--time-limit", limits.time_limit),
        ("--output-limit", limits.output_limit),
        ("--memory-limit", limits.memory_limit),
        ("--disk-limit", limits.disk_limit),
    ] {
        args.extend([flag.into(), limit.to_string().into()]);
    }
    for (name, value) in given {
        args.extend(["--set".into(), format!("{name}={value}").into()]);
    }
    let ran = run_program(&args, seed, script, engine)?;
    Ok(Run {
        report: ran.grade,
        transcript: ran.transcript,
        took: ran.took,
    })
}

/// The result of a command that prints a grade.
#[derive(Debug)]
pub struct Ran<T> {
    pub grade: T,
    /// All output except the grade.
    pub transcript: String,
    pub took: Duration,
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
    engine: &BinaryOverrides,
) -> Result<Ran<T>, Error> {
    let io = |what: &'static str| {
        move |source: io::Error| Error::Io {
            what,
            path: "a run of the lab".into(),
            source,
        }
    };
    let begun = Instant::now();
    let home = TemporaryHome::new()?;
    let mut input = tempfile::tempfile().map_err(io("write the script of"))?;
    input.write_all(script).map_err(io("write the script of"))?;
    input.rewind().map_err(io("write the script of"))?;
    let mut talk = tempfile::tempfile().map_err(io("capture the output of"))?;
    let stderr: File = talk.try_clone().map_err(io("capture the output of"))?;
    // This is the running binary even if a new build has replaced the file.
    let mut command = Command::new("/proc/self/exe");
    command
        .args(args)
        .args(["--again", "--format", "json", "--seed", &seed.to_string()])
        .env("KUBEDRILL_HOME", home.path())
        .env(host::PARENT, std::process::id().to_string())
        .stdin(input)
        .stdout(Stdio::piped())
        .stderr(stderr);
    for (name, path) in &engine.binaries {
        command.arg(format!("--{name}")).arg(path);
    }
    tracing::debug!(?command, "starting an isolated run");
    let output = command.output().map_err(io("start"))?;
    let transcript = limits::tail(&mut talk, TRANSCRIPT_BYTES).map_err(io("read the output of"))?;
    let graded = output
        .status
        .code()
        .is_some_and(|code| code <= i32::from(status::COULD_NOT_CHECK));
    match serde_json::from_slice(&output.stdout) {
        Ok(grade) if graded => Ok(Ran {
            grade,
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
fn quoted(transcript: &str) -> String {
    let lines = transcript.trim().lines();
    let lines: Vec<_> = lines
        .map(|line| format!("  | {}", escape_controls(line)))
        .collect();
    lines.join("\n")
}
