//! A background process with its output in a file.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use serde_json::Value;
use tempfile::{NamedTempFile, TempPath};
use testkit::eventually;

/// Killed when it is dropped.
pub struct Process {
    pub child: Child,
    log: PathBuf,
    _temporary_log: Option<TempPath>,
}

impl Process {
    /// Runs `command` in `dir`, with the words of `line` as further arguments.
    pub fn spawn(mut command: Command, dir: &Path, line: &str) -> Self {
        Self::start(command.current_dir(dir).args(line.split_whitespace()))
    }

    pub fn start(command: &mut Command) -> Self {
        let log = NamedTempFile::new().expect("a log").into_temp_path();
        let mut process = Self::start_with_log(command, &log);
        process._temporary_log = Some(log);
        process
    }

    /// Appends standard output and standard error to the file `log`.
    pub fn start_with_log(command: &mut Command, log: &Path) -> Self {
        let file = fs::File::options()
            .create(true)
            .append(true)
            .open(log)
            .expect("a log");
        command
            .stdin(Stdio::null())
            .stdout(file.try_clone().expect("a descriptor"))
            .stderr(file);
        Self {
            child: command.spawn().expect("a process"),
            log: log.to_owned(),
            _temporary_log: None,
        }
    }

    pub fn has_exited(&mut self) -> bool {
        self.child.try_wait().expect("a child").is_some()
    }

    /// Standard output and standard error so far.
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).expect("a log")
    }

    /// The complete lines of JSON in the log.
    pub fn records(&self) -> Vec<Value> {
        self.log().lines().flat_map(serde_json::from_str).collect()
    }

    /// Waits for a log record that contains `text`.
    #[track_caller]
    pub fn await_log(&self, text: &str) -> Value {
        eventually(text, || {
            let log = self.log();
            let found = log.lines().find(|line| line.contains(text));
            found
                .and_then(|line| serde_json::from_str(line).ok())
                .ok_or(log)
        })
    }

    #[track_caller]
    pub fn ready(self) -> Self {
        self.await_log("successfully notified init daemon");
        self
    }

    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        eventually("an exit", || {
            self.child
                .try_wait()
                .expect("a child")
                .ok_or_else(|| self.log())
        })
    }

    #[track_caller]
    pub fn signal(&mut self, name: &str) -> ExitStatus {
        testkit::signal(self.child.id(), name);
        self.wait()
    }

    /// Waits for the exit, and returns its status and the last error in the log.
    #[track_caller]
    pub fn failure(mut self) -> String {
        let (status, records) = (self.wait(), self.records());
        let error = records
            .iter()
            .rev()
            .find_map(|record| record["error"].as_str());
        format!("{status}: {}", error.unwrap_or_default())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// `command`, run by a shell after `script`. `shell` ends in `sh`.
pub fn after(shell: &[&str], script: &str, command: &Command) -> Command {
    let mut wrapped = Command::new(shell[0]);
    wrapped
        .args(&shell[1..])
        .args(["-ec", &format!("{script}; exec \"$@\""), "sh"])
        .arg(command.get_program())
        .args(command.get_args());
    wrapped
}
