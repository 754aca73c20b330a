//! Starts members on loopback and reads their resource usage.

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use etcd_version::Minor;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

use crate::grpc::Client;
use crate::{Result, proto};

pub(crate) const NO_FSYNC: &[&str] = &["--unsafe-no-fsync"];

/// A `kubedrill` binary, or an `etcd` binary with `etcdctl` and `etcdutl` next to it.
pub(crate) struct Program {
    pub path: PathBuf,
    /// The release that a `kubedrill` binary follows.
    pub minor: Minor,
}

impl Program {
    pub(crate) fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            minor: Minor::default(),
        }
    }

    pub(crate) fn command(&self, tool: &str) -> Command {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        let mut command = Command::new(&self.path);
        if name.starts_with("kubedrill") {
            command
                .arg(tool)
                .env(etcd_version::VARIABLE, self.minor.name());
        } else if tool != "etcd" {
            command = Command::new(self.path.with_file_name(tool));
        }
        command.stdout(Stdio::null()).stderr(Stdio::null());
        command
    }
}

/// A field of `/proc/PID/status`, such as `VmHWM`.
pub(crate) fn memory_mib(process: &Child, field: &str) -> Result<f64> {
    let status = fs::read_to_string(format!("/proc/{}/status", process.id()))?;
    let line = status.lines().find(|line| line.starts_with(field));
    let kib = line.and_then(|line| line.split_whitespace().nth(1));
    Ok(kib.ok_or("the process has exited")?.parse::<f64>()? / 1024.0)
}

/// A running member, which is killed on drop.
pub(crate) struct Member {
    pub process: Child,
    port: u16,
}

impl Member {
    pub(crate) fn connect(&self, connections: usize) -> Result<Client> {
        Client::connect(self.port, connections)
    }

    pub(crate) fn url(&self) -> String {
        url(self.port)
    }

    pub(crate) fn cpu_seconds(&self) -> Result<f64> {
        let clock = nix::time::clock_getcpuclockid(self.pid())?;
        Ok(Duration::from(clock.now()?).as_secs_f64())
    }

    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        Ok(kill(self.pid(), signal)?)
    }

    fn pid(&self) -> Pid {
        Pid::from_raw(self.process.id() as i32)
    }

    /// Waits for the first linearizable read.
    fn wait_until_ready(&mut self, log: &Path) -> Result<()> {
        let (start, request) = (Instant::now(), proto::get(0, false));
        while self
            .connect(1)
            .and_then(|mut client| client.call(proto::RANGE, &request))
            .is_err()
        {
            if self.process.try_wait()?.is_some() || start.elapsed() > Duration::from_secs(120) {
                return Err(format!("etcd didn't start:\n{}", fs::read_to_string(log)?).into());
            }
            thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

pub(crate) struct Cluster {
    /// The leader comes first.
    pub members: Vec<Member>,
    /// From the first exec until every member has served a linearizable read.
    pub startup_ms: f64,
    /// Holds the data directories `m0`, `m1`, …
    pub dir: TempDir,
}

impl Cluster {
    pub(crate) fn start(program: &Program, size: usize, flags: &[&str]) -> Result<Self> {
        Self::start_in(tempfile::tempdir()?, program, size, flags)
    }

    pub(crate) fn start_in(
        dir: TempDir,
        program: &Program,
        size: usize,
        flags: &[&str],
    ) -> Result<Self> {
        let (mut listeners, mut ports) = (Vec::new(), Vec::new());
        for _ in 0..2 * size {
            let listener = TcpListener::bind("127.0.0.1:0")?;
            ports.push(listener.local_addr()?.port());
            listeners.push(listener);
        }
        drop(listeners);
        let peers: Vec<_> = (0..size)
            .map(|at| format!("m{at}={}", url(ports[size + at])))
            .collect();
        let log = |at: usize| dir.path().join(format!("m{at}.log"));
        let (start, mut members) = (Instant::now(), Vec::new());
        for at in 0..size {
            let (name, client, peer) = (format!("m{at}"), url(ports[at]), url(ports[size + at]));
            let process = program
                .command("etcd")
                .args(["--name", &name, "--initial-cluster", &peers.join(",")])
                .args([
                    "--listen-client-urls",
                    &client,
                    "--advertise-client-urls",
                    &client,
                ])
                .args([
                    "--listen-peer-urls",
                    &peer,
                    "--initial-advertise-peer-urls",
                    &peer,
                ])
                .args(["--quota-backend-bytes=8000000000", "--data-dir"])
                .arg(dir.path().join(&name))
                .args(flags)
                .stderr(File::create(log(at))?)
                .spawn()?;
            members.push(Member {
                process,
                port: ports[at],
            });
        }
        for (at, member) in members.iter_mut().enumerate() {
            member.wait_until_ready(&log(at))?;
        }
        let startup_ms = start.elapsed().as_secs_f64() * 1e3;
        for at in 0..size {
            let status = members[at].connect(1)?.call(proto::STATUS, &[])?;
            let (id, leader) = (
                proto::int(proto::bytes(&status, 1), 2),
                proto::int(&status, 4),
            );
            if id == leader {
                members.swap(0, at);
                return Ok(Self {
                    members,
                    startup_ms,
                    dir,
                });
            }
        }
        Err("the cluster has no leader".into())
    }

    pub(crate) fn leader(&self) -> &Member {
        &self.members[0]
    }
}
