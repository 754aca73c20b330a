//! The `process` probe.

use std::{
    fs,
    io::{self, Read},
    os::fd::AsFd,
};

use lab_format::defaults;
use sandbox::NodeProcess;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{data_dir::user_name, flags};
use crate::{
    node::Node,
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a process on the node.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ProcessProbe {
    /// The name of the process, as for `ps -C`.
    #[serde(rename = "process")]
    name: String,
    /// If false, no such process may be running.
    #[serde(default = "defaults::yes")]
    running: bool,
    /// Arguments that it must have. `--name=value` also matches `--name value`, and the last
    /// occurrence counts. For etcd, its environment and its configuration file count too.
    #[serde(default)]
    flags: Vec<String>,
    /// The name of another process that must have started earlier.
    #[serde(default)]
    started_after: String,
    /// The user as whom every process of that name must run.
    #[serde(default)]
    user: String,
    /// It must run in a container that the kubelet started.
    #[serde(default)]
    in_pod: bool,
}

impl Probe for ProcessProbe {
    const KEY: &str = "process";

    fn default_name(&self) -> String {
        match self.running {
            true => format!("{} is running as required", self.name),
            false => format!("{} is not running", self.name),
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("the processes on {}", context.node.name);
        let all = all(context, &location)?;
        let found = newest(&all, &self.name);
        let process = match (found, self.running) {
            (None, false) => return Ok(Outcome::passed(format!("{} is not running", self.name))),
            (None, true) => {
                let found = format!("{} is not running", self.name);
                return Err(Outcome::failed(location, found, "it to be running"));
            }
            (Some(_), false) => {
                let found = format!("{} is running", self.name);
                return Err(Outcome::failed(location, found, "none"));
            }
            (Some(process), true) => process,
        };
        self.check_flags(&context.node, process, &location)?;
        if self.in_pod && !proc_file(process, "mountinfo")?.contains(" /dev/termination-log ") {
            let found = format!("{} runs outside any Pod", self.name);
            return Err(Outcome::failed(location, found, "a Pod's container"));
        }
        for one in all
            .iter()
            .filter(|one| !self.user.is_empty() && one.name() == self.name)
        {
            let user = user(&context.node, one)?;
            if user != self.user {
                return Err(Outcome::failed(
                    location,
                    format!("{} runs as {user}", self.name),
                    format!("the user {}", self.user),
                ));
            }
        }
        if !self.started_after.is_empty() {
            let Some(other) = newest(&all, &self.started_after) else {
                let found = format!("{} is not running", self.started_after);
                return Err(Outcome::failed(location, found, "it to be running"));
            };
            let started = |one| {
                context
                    .baseline
                    .suspensions
                    .started_at(context.node.name, one)
            };
            if started(process) < started(other) {
                let found = format!(
                    "this {} has been running since before {} was started",
                    self.name, self.started_after
                );
                let expected = format!("one that was started after {}", self.started_after);
                return Err(Outcome::failed(location, found, expected));
            }
        }
        Ok(Outcome::passed(format!("{} is running", self.name)))
    }
}

impl ProcessProbe {
    fn check_flags(&self, node: &Node<'_>, process: &NodeProcess, location: &str) -> Result<()> {
        let words = arguments(process);
        for flag in &self.flags {
            let (name, wanted) = flag.split_once('=').unwrap_or((flag, "true"));
            let value = match self.name == "etcd" && name.starts_with("--") {
                true => settings(node, process)?.remove(name),
                false if flags::has(&words, flag) => continue,
                false => flags::value_of(&words, name).map(String::from),
            };
            let found = match value {
                Some(value) if value == wanted => continue,
                Some(value) => format!("{} is running with {name}={value}", self.name),
                None => format!("{} is running without {name}", self.name),
            };
            return Err(Outcome::failed(location, found, flag));
        }
        Ok(())
    }
}

/// A file in the process's directory in `/proc`.
fn proc_file(process: &NodeProcess, name: &str) -> Result<String> {
    let bytes = fs::read(format!("/proc/{}/{name}", process.pid));
    let bytes = bytes.map_err(|error| Outcome::io_error(process.name(), &error))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn user(node: &Node<'_>, process: &NodeProcess) -> Result<String> {
    let effective = |line: &str| {
        line.strip_prefix("Uid:")?
            .split_whitespace()
            .nth(1)?
            .parse()
            .ok()
    };
    let uid = proc_file(process, "status")?.lines().find_map(effective);
    let uid = uid.and_then(|uid| node.sandbox.user_in_node(uid).ok()?);
    let uid = uid.ok_or_else(|| Outcome::error(process.name(), "its user is unknown"))?;
    Ok(user_name(
        &node.required_text("/etc/passwd", "the list of users")?,
        uid,
    ))
}

/// The settings with which a process runs.
pub(crate) fn settings(node: &Node<'_>, process: &NodeProcess) -> Result<flags::Settings> {
    let environment = proc_file(process, "environ")?;
    let pairs = environment
        .split('\0')
        .filter_map(|one| one.split_once('='));
    let environment = pairs
        .map(|(name, value)| (name.into(), value.into()))
        .collect();
    flags::settings(&process.argv, &environment, &|path| {
        read(node, process, path)
    })
}

/// Up to a mebibyte of a file as a process sees it, also in a container.
pub(crate) fn read(node: &Node<'_>, process: &NodeProcess, path: &str) -> Result<String> {
    let read = || {
        let root = fs::File::open(format!("/proc/{}/root", process.pid))?;
        let path = fs::read_link(format!("/proc/{}/cwd", process.pid))?.join(path);
        let file = sandbox::open_in_root(root.as_fd(), &path, libc::O_NONBLOCK | libc::O_NOCTTY)?;
        io::read_to_string(fs::File::from(file).take(1 << 20))
    };
    read().map_err(|error| node.unreadable(path, &error))
}

/// Every process of the check's node.
///
/// # Errors
/// The grader can't see them.
pub(crate) fn all(context: &ProbeContext<'_>, location: &str) -> Result<Vec<NodeProcess>> {
    let seen = context.node.sandbox.node_processes(context.node.name);
    seen.map_err(|error| Outcome::sandbox_error(location, &error))
}

/// The process of that name that was started last.
pub(crate) fn newest<'a>(all: &'a [NodeProcess], name: &str) -> Option<&'a NodeProcess> {
    all.iter()
        .filter(|process| process.name() == name)
        .max_by_key(|process| process.started_at)
}

/// The arguments of a process.
pub(crate) fn arguments(process: &NodeProcess) -> Vec<&str> {
    process.argv.iter().map(String::as_str).collect()
}
