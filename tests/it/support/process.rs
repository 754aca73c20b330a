//! Test harness: one `etcd` process with any command line.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, ExitStatus};

use serde_json::Value;
use tempfile::NamedTempFile;

use crate::support::etcd::{Answer, Endpoint, PATIENCE, Whose, eventually};
use crate::support::free_port;

/// Makes upstream etcd elect itself sooner.
pub const QUICK: &str = "--heartbeat-interval=20 --election-timeout=200 --unsafe-no-fsync";

/// Killed when it is dropped.
pub struct Process {
    pub child: Child,
    log: NamedTempFile,
}

impl Process {
    /// Runs `command` in `dir`, with the words of `line` as further arguments.
    pub fn spawn(mut command: Command, dir: &Path, line: &str) -> Self {
        let log = NamedTempFile::new().expect("a log");
        let output = || log.as_file().try_clone().expect("a descriptor");
        command
            .current_dir(dir)
            .args(line.split_whitespace())
            .stdout(output())
            .stderr(output());
        Self {
            child: command.spawn().expect("a process"),
            log,
        }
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

/// The directory and ports of a member named `m`.
pub struct Site {
    pub dir: tempfile::TempDir,
    pub client: Endpoint,
    pub peer: u16,
}

impl Site {
    pub fn new() -> Self {
        Self {
            dir: tempfile::tempdir().expect("a directory"),
            client: plain(free_port()),
            peer: free_port(),
        }
    }

    /// Later flags override earlier ones.
    pub fn spawn(&self, command: Command, flags: &str) -> Process {
        let [client, peer] = [self.client.port, self.peer].map(url);
        let line = format!(
            "--name=m --listen-client-urls={client} --advertise-client-urls={client} \
             --listen-peer-urls={peer} --initial-advertise-peer-urls={peer} {QUICK} {flags}"
        );
        Process::spawn(command, self.dir.path(), &line)
    }

    #[track_caller]
    pub fn start(&self, whose: Whose, flags: &str) -> Process {
        self.spawn(whose.etcd(), flags).ready()
    }
}

pub fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

pub fn plain(port: u16) -> Endpoint {
    Endpoint { port, tls: None }
}

#[track_caller]
pub fn get(endpoint: &Endpoint, path: &str) -> Answer {
    endpoint.ask(PATIENCE, "GET", path, "").expect(path)
}

/// The value of a series without labels.
#[track_caller]
pub fn metric(endpoint: &Endpoint, path: &str, name: &str) -> String {
    let text = get(endpoint, path).body;
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.expect(name).to_owned()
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
