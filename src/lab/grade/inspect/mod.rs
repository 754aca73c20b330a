//! Shows a running lab to its owner: machines, etcd members, Pods and the keyspace.
//!
//! A process in the lab's network answers the queries with the grader's certificates. It only
//! reads. Objects come straight from etcd, without a quorum, so they are there when the API server
//! isn't, and a restore shows at once.

mod cluster;
mod history;
mod keys;
mod members;
mod programs;
mod readable;
pub mod types;
mod worker;

use std::{
    io::{self, BufRead, BufReader, Write},
    os::{fd::OwnedFd, unix::net::UnixStream},
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use sandbox::Sandbox;
use serde::{Serialize, de::DeserializeOwned};

use crate::{GradeError, runner, topology::Topology};
use types::{Cluster, History, HistoryQuery, Keys, KeysQuery};
pub(crate) use worker::run as run_worker;
use worker::{Query, Setup};

/// Follows [`runner::SUBCOMMAND`] to start the process that answers queries.
pub(crate) const ARGUMENT: &str = "inspect";

/// The process has shorter limits of its own, so this expires only if it hangs.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(30);

/// Answers queries about one running lab. Its process starts with the first query, and ends when
/// this is dropped.
pub struct Inspector<'a> {
    sandbox: &'a Sandbox,
    grader_dir: &'a Path,
    topology: &'a Topology,
    process: Option<Process>,
}

impl<'a> Inspector<'a> {
    /// Starts nothing yet.
    pub fn new(sandbox: &'a Sandbox, grader_dir: &'a Path, topology: &'a Topology) -> Self {
        Self {
            sandbox,
            grader_dir,
            topology,
            process: None,
        }
    }

    /// The lab as it is now, however broken.
    ///
    /// # Errors
    /// The process failed.
    pub fn cluster(&mut self) -> Result<Cluster, String> {
        self.ask(&Query::Cluster)
    }

    /// A page of keys.
    ///
    /// # Errors
    /// No member answers, or it refuses the query.
    pub fn keys(&mut self, query: KeysQuery) -> Result<Keys, String> {
        self.ask(&Query::Keys(query))
    }

    /// A key's changes and value.
    ///
    /// # Errors
    /// As for [`Self::keys`].
    pub fn history(&mut self, query: HistoryQuery) -> Result<History, String> {
        self.ask(&Query::History(query))
    }

    /// After a failure of the process, the next query starts a new one.
    fn ask<T: DeserializeOwned>(&mut self, query: &Query) -> Result<T, String> {
        let mut process = match self.process.take() {
            Some(process) => process,
            None => self.start().map_err(|error| error.to_string())?,
        };
        let answer = process.send(query).and_then(|()| process.receive());
        let answer = answer.map_err(|error| format!("could not look at the lab: {error}"))?;
        self.process = Some(process);
        answer
    }

    fn start(&self) -> Result<Process, GradeError> {
        let setup = Setup {
            sandbox_dir: self.sandbox.session_dir().to_owned(),
            certificates: runner::read_certificates(self.grader_dir)?,
            topology: self.topology.clone(),
        };
        let (ours, theirs) = UnixStream::pair()?;
        ours.set_read_timeout(Some(PROCESS_TIMEOUT))?;
        let mut command = Command::new("/proc/self/exe");
        command.args([runner::SUBCOMMAND, ARGUMENT]);
        let child = (self.sandbox.enter_network(&command)?)
            .stdin(OwnedFd::from(theirs.try_clone()?))
            .stdout(OwnedFd::from(theirs))
            .stderr(Stdio::null())
            .spawn()?;
        let stream = BufReader::new(ours);
        let mut process = Process { child, stream };
        process.send(&setup)?;
        Ok(process)
    }
}

/// The process, and the socket on which it takes and gives lines of JSON.
struct Process {
    child: Child,
    stream: BufReader<UnixStream>,
}

impl Process {
    fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let line = serde_json::to_string(message)? + "\n";
        self.stream.get_mut().write_all(line.as_bytes())
    }

    fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut line = String::new();
        self.stream.read_line(&mut line)?;
        Ok(serde_json::from_str(&line)?)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
