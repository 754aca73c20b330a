//! One etcd member, ours or upstream's. [`super::etcd::Cluster`] manages several.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use testkit::{TIMEOUT, ensure, eventually};

use crate::support::endpoint::url;
use crate::support::endpoint::{Endpoint, plain};
use crate::support::etcdctl::varint;
use crate::support::free_port;
use crate::support::process::Process;
use crate::support::side::Side;

/// Commits only when necessary. Between periodic commits, 3.5.16 sometimes reads an outdated user
/// and wrongly denies a request: its read buffer keeps stale entries past its end, and a search
/// that ends there returns one (`server/mvcc/backend/tx_buffer.go`, `Range`).
pub const NO_PERIODIC_COMMITS: &str = "--backend-batch-interval=1h";

/// Makes password hashing fast.
pub const FAST_BCRYPT: &str = "--bcrypt-cost=4";

/// A member, running or not. It is killed when dropped.
pub struct Member {
    pub side: Side,
    pub name: String,
    pub client: u16,
    pub peer: u16,
    /// Holds the log and, by default, the data directory.
    pub dir: tempfile::TempDir,
    pub data: PathBuf,
    /// These override all other flags.
    pub flags: Vec<String>,
    process: Option<Process>,
    /// Where the latest run begins in the log.
    log_offset: usize,
}

impl Member {
    /// A member that isn't started yet.
    pub fn new(side: Side, flags: &[&str]) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        Self {
            side,
            name: "m1".to_owned(),
            client: free_port(),
            peer: free_port(),
            data: dir.path().join("data"),
            dir,
            flags: flags.iter().map(|flag| (*flag).to_owned()).collect(),
            process: None,
            log_offset: 0,
        }
    }

    /// Starts a member that isn't under test; see [`Side::peer`].
    pub fn start(flags: &[&str]) -> Self {
        Self::start_as(Side::peer(), flags)
    }

    /// Starts a new cluster of one member whose IDs have all 16 digits. They derive from its port,
    /// and Go prints no leading zeros, so table columns would otherwise vary in width.
    pub fn start_as(side: Side, flags: &[&str]) -> Self {
        loop {
            let member = Self::start_once(side, flags);
            let digits = |id: &str| id.chars().take_while(char::is_ascii_hexdigit).count();
            if member.ids().iter().all(|id| digits(id) == 16) {
                return member;
            }
        }
    }

    /// Starts a member whose IDs take ten bytes in protobuf, and whose lease IDs have 16 digits:
    /// these begin with the last 15 bits of the member's.
    pub fn start_wide() -> Self {
        loop {
            let member = Self::start(&[]);
            let wide = |id: &String| id.as_str() >= "8" && !id[12..].starts_with(['0', '8']);
            // New members must be able to draw a larger ID than this one.
            let ids = member.ids();
            if ids.iter().all(wide) && ids[0].as_str() < "e" {
                return member;
            }
        }
    }

    /// Starts a new cluster of one member, whatever its IDs are.
    pub fn start_once(side: Side, flags: &[&str]) -> Self {
        let mut member = Self::new(side, flags);
        member.spawn(&[]);
        member.await_ready();
        // The cluster version is a raft entry of its own. The reference logs it when it is
        // applied, and again if the proposer is still waiting.
        member.await_log(&["cluster version is updated", "set initial cluster version"]);
        member
    }

    /// Starts a single member on a data directory, which may exist already.
    pub fn open(side: Side, data: &Path, flags: &[&str]) -> Self {
        Self::open_at(side, data, (free_port(), free_port()), flags)
    }

    /// Like [`Self::open`], on these client and peer ports.
    pub fn open_at(side: Side, data: &Path, ports: (u16, u16), flags: &[&str]) -> Self {
        let mut member = Self::new(side, flags);
        (member.client, member.peer) = ports;
        member.name = "default".to_owned();
        member.data = data.to_owned();
        member.spawn(&[]);
        member.await_ready();
        member
    }

    /// Starts the process without waiting. `shared` are the flags of its cluster.
    pub fn spawn(&mut self, shared: &[String]) {
        let command = self.command(shared);
        self.spawn_command(command);
    }

    /// Like [`Self::spawn`], for a [`Self::command`] that the caller has adjusted.
    pub fn spawn_command(&mut self, mut command: Command) {
        self.log_offset = self.log().len();
        self.process = Some(Process::start_with_log(&mut command, &self.log_path()));
    }

    /// The member's command line. A port uses TLS if a flag gives it a certificate.
    pub fn command(&self, shared: &[String]) -> Command {
        let flags = [shared, &self.flags].concat();
        let has = |name: &str| {
            flags
                .iter()
                .any(|flag| flag.split('=').next() == Some(name))
        };
        let url = |prefix: &str, port: u16| {
            let tls = has(&format!("--{prefix}cert-file")) || has(&format!("--{prefix}auto-tls"));
            format!("{}://127.0.0.1:{port}", if tls { "https" } else { "http" })
        };
        let (client, peer) = (url("", self.client), url("peer-", self.peer));
        let mut command = self.side.etcd();
        for (name, value) in [
            ("--name", &self.name),
            ("--data-dir", &self.data.display().to_string()),
            ("--listen-client-urls", &client),
            ("--advertise-client-urls", &client),
            ("--listen-peer-urls", &peer),
            ("--initial-advertise-peer-urls", &peer),
            ("--initial-cluster", &format!("{}={peer}", self.name)),
        ] {
            if !has(name) {
                command.arg(format!("{name}={value}"));
            }
        }
        command.args(&flags);
        command
    }

    pub fn runs(&self) -> bool {
        self.process.is_some()
    }

    /// Sends SIGKILL, and waits for the exit.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Sends SIGTERM, and waits for the exit.
    #[track_caller]
    pub fn stop(&mut self) {
        self.process.take().expect("it runs").signal("TERM");
    }

    /// Waits until it exits by itself, and returns its exit status.
    #[track_caller]
    pub fn await_exit(&mut self) -> Option<i32> {
        self.process.take().expect("it runs").wait().code()
    }

    pub fn log_path(&self) -> PathBuf {
        self.dir.path().join("log")
    }

    /// The log of all its runs.
    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.log_path()).unwrap_or_default()).into_owned()
    }

    /// Waits until the latest run has logged one of `messages`.
    #[track_caller]
    pub fn await_log(&self, messages: &[&str]) {
        eventually(&messages.join(" or "), || {
            let log = &self.log()[self.log_offset..];
            ensure(messages.iter().any(|message| log.contains(message)), log)
        });
    }

    #[track_caller]
    pub fn await_ready(&self) {
        self.await_log(&["ready to serve client requests"]);
    }

    /// Runs an `etcdctl` command that must succeed, and returns its output.
    #[track_caller]
    pub fn etcdctl(&self, args: &[&str]) -> String {
        let output = Side::peer()
            .program("etcdctl")
            .arg(format!("--endpoints=127.0.0.1:{}", self.client))
            .args(["command", "dial"].map(|kind| format!("--{kind}-timeout={TIMEOUT:?}")))
            .args(args)
            .output()
            .expect("etcdctl runs");
        assert!(output.status.success(), "{args:?}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// The texts after `local-member-id` and `cluster-id` in the log; each starts with the ID.
    pub fn ids(&self) -> Vec<String> {
        let log = self.log();
        let after = |name: &str| -> Vec<String> {
            let before = format!("\"{name}\":\"");
            let texts = log.split(&before).skip(1);
            texts.map(|rest| rest.chars().take(17).collect()).collect()
        };
        [after("local-member-id"), after("cluster-id")].concat()
    }

    /// The texts that differ between two members, and their replacements.
    pub fn masks(&self) -> Vec<(String, &'static str)> {
        let text = self.etcdctl(&["member", "list", "-w", "json"]);
        let number = |name: &str| -> u64 {
            let at = text
                .find(name)
                .unwrap_or_else(|| panic!("no {name} in {text}"))
                + name.len();
            let digits: String = text[at..]
                .chars()
                .take_while(char::is_ascii_digit)
                .collect();
            digits.parse().expect("an ID")
        };
        let (cluster, member) = (number("\"cluster_id\":"), number("\"member_id\":"));
        vec![
            (cluster.to_string(), "CLUSTER"),
            (format!("{cluster:x}"), "CLUSTERX"),
            (member.to_string(), "MEMBER"),
            (format!("{member:x}"), "MEMBERX"),
            (varint(cluster), "CLUSTERV"),
            (varint(member), "MEMBERV"),
            (format!(":{}", self.client), ":CLIENT"),
            (format!(":{}", self.peer), ":PEER"),
        ]
    }
}

/// Makes upstream etcd elect itself sooner.
pub const FAST_ELECTIONS: &str = "--heartbeat-interval=20 --election-timeout=200 --unsafe-no-fsync";

/// A directory and ports, for tests of the command line that start several processes there.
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
             --listen-peer-urls={peer} --initial-advertise-peer-urls={peer} {FAST_ELECTIONS} {flags}"
        );
        Process::spawn(command, self.dir.path(), &line)
    }

    #[track_caller]
    pub fn start(&self, side: Side, flags: &str) -> Process {
        self.spawn(side.etcd(), flags).ready()
    }
}
