//! PID 1 of the sandbox: owns the bridge, creates the nodes and reaps orphans. When it dies, the
//! kernel kills all nodes.

use std::collections::HashMap;
use std::fs;
use std::io::{Read as _, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::mount::{MsFlags, mount};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use super::protocol::{Command, Event, Link};
use crate::error::{Context as _, Error, Result};
use crate::ids::IdMap;
use crate::netlink::{Netlink, mac_address};
use crate::node::{self, EXIT_REBOOT, EnableUnit, Plan};
use crate::paths::STAGING_DIR;
use crate::spec::{NodeSpec, SandboxSpec};
use crate::{cgroup, sys};

/// The bridge's name.
const BRIDGE: &str = "kubedrill0";
/// The timeout for booting a node, which usually takes about 30 ms.
const BOOT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long units may take to stop before a reboot.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

struct Node {
    spec: NodeSpec,
    /// The PID of its init in this namespace; `None` while it is down.
    pid: Option<Pid>,
    /// The cgroup of the current boot.
    cgroup: Option<PathBuf>,
    /// How many times it has booted, used to give each veth a unique name.
    boots: u32,
}

struct Pid1<'a> {
    spec: &'a SandboxSpec,
    ids: &'a IdMap,
    /// The parent of the nodes' cgroups, if the sandbox has one.
    cgroup: Option<PathBuf>,
    link: Link,
    netlink: Netlink,
    nodes: Vec<Node>,
    ssh_key: String,
    enable_unit: EnableUnit,
}

/// The process's main function. Returns when the supervisor is gone or the start fails.
pub(super) fn run(
    spec: &SandboxSpec,
    ids: &IdMap,
    has_cgroup: bool,
    link: Link,
    enable_unit: EnableUnit,
) {
    if let Err(error) = start(spec, ids, &link).and_then(|netlink| {
        let nodes = spec.nodes.iter().map(|node| Node {
            spec: node.clone(),
            pid: None,
            cgroup: None,
            boots: 0,
        });
        let mut inside = Pid1 {
            spec,
            ids,
            cgroup: has_cgroup.then(mount_cgroup).transpose()?,
            nodes: nodes.collect(),
            ssh_key: node::random_id()?,
            enable_unit,
            netlink,
            link: link.try_clone()?,
        };
        inside.boot_all()?;
        inside.serve()
    }) {
        let _ = link.send(&Event::Failed(error.to_string()), None);
    }
}

fn start(spec: &SandboxSpec, ids: &IdMap, link: &Link) -> Result<Netlink> {
    sys::set_dumpable(true).context("set the dumpable flag")?;
    link.send(&Event::WantsMap, None)
        .context("ask for a user map")?;
    match link.receive::<Command>().context("wait for a user map")? {
        Some((Command::Go, _)) => {}
        _ => return Err(Error::Child("the supervisor exited".to_owned())),
    }
    mount(
        None::<&str>,
        "/",
        None::<&str>,
        MsFlags::MS_REC | MsFlags::MS_PRIVATE,
        None::<&str>,
    )
    .context("make mounts private")?;
    // Open everything while we are still the invoking user: the lab's root may not have access.
    let opened = open_all(spec)?;
    crate::userns::become_root().context("become root of the lab")?;
    sys::set_dumpable(true).context("set the dumpable flag")?;
    sys::die_with_parent().context("set the parent-death signal")?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>).map_err(|error| {
        Error::from(crate::error::Preflight::MaskedProc {
            reason: error.to_string(),
        })
    })?;
    cgroup::forbid_namespaces()?;
    stage(opened, ids)?;
    let netlink = Netlink::open().context("open a netlink socket in the sandbox")?;
    let what = "create the sandbox's bridge";
    netlink.up("lo").context(what)?;
    let gateway = spec.subnet.gateway();
    netlink
        .add_bridge(BRIDGE, mac_address(gateway))
        .context(what)?;
    netlink
        .add_address(BRIDGE, gateway, spec.subnet.prefix)
        .context(what)?;
    netlink.up(BRIDGE).context(what)?;
    for node in &spec.nodes {
        for (subnet, gateway) in node
            .routes
            .iter()
            .filter(|(_, gateway)| *gateway == node.address)
        {
            netlink
                .replace_route(subnet.host(0), subnet.prefix, *gateway)
                .context("add a route in the sandbox")?;
        }
    }
    // With forwarding on and no route out, connections to the internet fail at once instead of
    // timing out.
    let _ = fs::write("/proc/sys/net/ipv4/ip_forward", "1");
    crate::netlink::limit_orphaned_connections();
    super::name_server::start(spec).context("start the name server")?;
    if let Some(balancer) = &spec.balancer {
        super::balancer::start(balancer).context("start the load balancer")?;
    }
    Ok(netlink)
}

/// An open host path and its name in the staging directory.
struct OpenedPath {
    fd: OwnedFd,
    name: PathBuf,
    /// Whether the lab's root must be able to execute it.
    program: bool,
}

fn open_all(spec: &SandboxSpec) -> Result<Vec<OpenedPath>> {
    let mut opened = Vec::new();
    let mut open = |path: &Path, name: String, program: bool| -> Result<()> {
        opened.push(OpenedPath {
            fd: node::open_path(path)?,
            name: name.into(),
            program,
        });
        Ok(())
    };
    for node in &spec.nodes {
        let own = spec.session_dir.join("nodes").join(&node.name);
        open(&own, format!("nodes/{}", node.name), false)?;
        // Once a file is deleted or replaced on the host, it can't be bind-mounted any more, but a
        // directory in which it is already mounted can.
        let library = format!("library-{}", node.name);
        open(&spec.program, format!("{library}/kubedrill"), true)?;
        for (name, path) in &node.binaries {
            open(path, format!("{library}/bin/{name}"), true)?;
        }
        for (index, wanted) in node.binds.iter().enumerate() {
            open(&wanted.host, format!("bind-{}-{index}", node.name), false)?;
        }
    }
    Ok(opened)
}

fn mount_cgroup() -> Result<PathBuf> {
    let (dir, kind) = (Path::new(STAGING_DIR).join("cgroup"), Some("cgroup2"));
    node::ensure_dir(&dir, 0o755)?;
    mount(kind, &dir, kind, MsFlags::empty(), None::<&str>)
        .context("mount the sandbox's cgroup")?;
    cgroup::create_for_nodes(&dir)
}

/// Mounts the host paths that nodes need into the staging directory.
fn stage(opened: Vec<OpenedPath>, ids: &IdMap) -> Result<()> {
    mount(
        Some("tmpfs"),
        STAGING_DIR,
        Some("tmpfs"),
        MsFlags::MS_NOSUID,
        Some("mode=755"),
    )
    .context("mount the staging directory")?;
    let mut copies = HashMap::new();
    for OpenedPath { fd, name, program } in opened {
        let source = node::path_of(&fd);
        let target = Path::new(STAGING_DIR).join(&name);
        let found =
            fs::metadata(&source).with_context(|| format!("stat the host's {}", name.display()))?;
        if found.is_dir() {
            fs::create_dir_all(&target).context("populate the staging directory")?;
            node::bind(&source, &target, true)?;
            continue;
        }
        // The lab's root may be a different host user from the file's owner.
        let readable = found.permissions().mode() & 0o005 == 0o005;
        if program && ids.root().0 != nix::unistd::getuid().as_raw() && !readable {
            let name = name.file_name().unwrap_or_default().display();
            return Err(Error::Spec(format!(
                "the program {name} must be readable and executable for everyone (chmod a+rx)"
            )));
        }
        for parent in target.ancestors().skip(1).collect::<Vec<_>>().iter().rev() {
            node::ensure_dir(parent, 0o755)?;
        }
        let what = || format!("stage the host's {}", name.display());
        fs::File::create(&target).with_context(what)?;
        if node::bind(&source, &target, false).is_err() {
            // It was already replaced, but can still be read. All nodes share one copy.
            let copy = copies.entry((found.dev(), found.ino()));
            let copy = copy.or_insert_with(|| target.clone());
            if *copy == target {
                fs::copy(&source, &target).with_context(what)?;
            }
            node::bind(copy, &target, false)?;
        }
        if program {
            node::remount_bind(&target, libc::MS_RDONLY | libc::MS_NOSUID | libc::MS_NODEV)?;
        }
    }
    Ok(())
}

impl Pid1<'_> {
    /// Boots all nodes at the same time.
    fn boot_all(&mut self) -> Result<()> {
        let mut booting = Vec::new();
        for index in 0..self.nodes.len() {
            if !self.nodes[index].spec.is_off {
                booting.push((index, self.fork_node(index)?));
            }
        }
        for (index, channel) in &mut booting {
            self.connect_node(*index, channel)?;
        }
        for (index, channel) in &mut booting {
            self.await_node(*index, channel)?;
        }
        self.link
            .send(&Event::Started, None)
            .context("report to the supervisor")
    }

    fn boot(&mut self, index: usize) -> Result<()> {
        let mut channel = self.fork_node(index)?;
        self.connect_node(index, &mut channel)?;
        self.await_node(index, &mut channel)
    }

    /// Boots a node. On failure, kills it instead of leaving it half started.
    fn boot_or_kill(&mut self, index: usize) -> Result<()> {
        self.boot(index).inspect_err(|_| {
            let _ = self.stop_node(index, Duration::ZERO);
        })
    }

    fn fork_node(&mut self, index: usize) -> Result<UnixStream> {
        let (ours, theirs) = UnixStream::pair().context("create a channel")?;
        let namespaces = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID;
        // A new one for each boot, because the node may have frozen or limited the last.
        let Node { spec, boots, .. } = &self.nodes[index];
        let name = format!("{}-{boots}", spec.name);
        let cgroup = self.cgroup.as_ref().map(|parent| parent.join(name));
        let Some(pid) = sys::fork_into(namespaces).context("create a node's namespaces")? else {
            drop(ours);
            let plan = Plan {
                node: spec,
                cgroup,
                nodes: &self.spec.nodes,
                subnet: self.spec.subnet,
                stage: Path::new(STAGING_DIR),
                has_users: self.ids.has_users(),
                max_processes: self.spec.max_processes,
                ssh_key: &self.ssh_key,
                ca: self.spec.sites.as_ref().map(|sites| sites.ca.as_str()),
                enable_unit: self.enable_unit,
            };
            let channel = OwnedFd::from(theirs);
            let error = node::become_node(&plan, &channel);
            let text = format!("e{error}");
            let _ = fs::File::from(channel).write_all(text.as_bytes());
            std::process::exit(1);
        };
        self.nodes[index].pid = Some(Pid::from_raw(pid));
        self.nodes[index].boots += 1;
        self.nodes[index].cgroup = cgroup;
        Ok(ours)
    }

    /// Gives a booting node its user map and its network interface.
    fn connect_node(&mut self, index: usize, channel: &mut UnixStream) -> Result<()> {
        self.expect_byte(index, channel, b'u')?;
        let node = &self.nodes[index];
        let pid = node
            .pid
            .ok_or_else(|| Error::NodeDown(node.spec.name.clone()))?
            .as_raw();
        self.ids
            .identity()
            .write(pid)
            .context("write a node's user map")?;
        // Use a new name on each boot, because the kernel removes the old veth asynchronously.
        let name = format!("node{index}.{}", node.boots);
        self.netlink
            .add_veth(&name, BRIDGE, "eth0", pid, mac_address(node.spec.address))
            .with_context(|| format!("link the node {} to the bridge", node.spec.name))?;
        channel.write_all(b"g").context("release a node")
    }

    fn await_node(&mut self, index: usize, channel: &mut UnixStream) -> Result<()> {
        self.expect_byte(index, channel, b'r')?;
        let node = &self.nodes[index];
        self.link
            .send(
                &Event::Up(node.spec.name.clone()),
                node.pid.map(Pid::as_raw),
            )
            .context("report to the supervisor")
    }

    /// Expects the byte `wanted` from a booting node. Any other byte starts an error message.
    fn expect_byte(&self, index: usize, channel: &mut UnixStream, wanted: u8) -> Result<()> {
        channel
            .set_read_timeout(Some(BOOT_TIMEOUT))
            .context("wait for a node")?;
        let name = &self.nodes[index].spec.name;
        let mut byte = [0];
        channel.read_exact(&mut byte).map_err(|error| {
            Error::Child(match error.kind() {
                std::io::ErrorKind::WouldBlock => format!(
                    "timed out after {} s waiting for the node {name} to boot",
                    BOOT_TIMEOUT.as_secs()
                ),
                _ => format!("the node {name} died while booting ({error})"),
            })
        })?;
        if byte[0] == wanted {
            return Ok(());
        }
        let mut text = String::new();
        let _ = channel.read_to_string(&mut text);
        Err(Error::Child(format!(
            "the node {name} did not boot: {text}"
        )))
    }

    /// Carries out orders and reaps processes until the supervisor is gone.
    fn serve(&mut self) -> Result<()> {
        let mut mask = SigSet::empty();
        mask.add(Signal::SIGCHLD);
        mask.thread_block().context("watch child processes")?;
        let signals = SignalFd::with_flags(&mask, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)
            .context("watch child processes")?;
        self.reap()?;
        loop {
            let mut fds = [
                PollFd::new(self.link.as_fd(), PollFlags::POLLIN),
                PollFd::new(signals.as_fd(), PollFlags::POLLIN),
            ];
            match poll(&mut fds, PollTimeout::NONE) {
                Ok(_) | Err(nix::errno::Errno::EINTR) => {}
                Err(error) => return Err(error).context("wait for events"),
            }
            let ready = |fd: &PollFd<'_>| fd.any().unwrap_or(false);
            let (order, ended) = (ready(&fds[0]), ready(&fds[1]));
            if ended {
                while signals.read_signal().ok().flatten().is_some() {}
                self.reap()?;
            }
            if order {
                match self
                    .link
                    .receive::<Command>()
                    .context("read from the supervisor")?
                {
                    None => return Ok(()),
                    Some((order, _)) => {
                        let done = self
                            .handle_command(&order)
                            .map_err(|error| error.to_string());
                        self.link.send(&Event::Done(done), None).context("answer")?;
                    }
                }
            }
        }
    }

    fn handle_command(&mut self, order: &Command) -> Result<()> {
        let find = |nodes: &[Node], name: &str| {
            nodes
                .iter()
                .position(|node| node.spec.name == *name)
                .ok_or_else(|| Error::NoSuchNode {
                    name: name.to_owned(),
                    known: nodes
                        .iter()
                        .map(|n| n.spec.name.as_str())
                        .collect::<Vec<_>>()
                        .join(", "),
                })
        };
        match order {
            Command::Go => Ok(()),
            Command::Settle => self.reap(),
            Command::Kill(name) => {
                let index = find(&self.nodes, name)?;
                self.stop_node(index, Duration::ZERO)
            }
            Command::Boot(name) => {
                let index = find(&self.nodes, name)?;
                self.stop_node(index, STOP_TIMEOUT)?;
                self.boot_or_kill(index)
            }
        }
    }

    /// Asks a node to shut down, kills it after `limit`, and waits for it to exit.
    fn stop_node(&mut self, index: usize, limit: Duration) -> Result<()> {
        let Some(pid) = self.nodes[index].pid else {
            return Ok(());
        };
        let deadline = Instant::now() + limit;
        if !limit.is_zero() {
            let _ = kill(pid, Signal::SIGTERM);
            while Instant::now() < deadline {
                if waitpid(pid, Some(WaitPidFlag::WNOHANG))
                    .is_ok_and(|status| status != WaitStatus::StillAlive)
                {
                    return self.record_exit(index);
                }
                std::thread::sleep(Duration::from_millis(5));
            }
        }
        let _ = kill(pid, Signal::SIGKILL);
        let _ = waitpid(pid, None);
        self.record_exit(index)
    }

    fn record_exit(&mut self, index: usize) -> Result<()> {
        let node = &mut self.nodes[index];
        node.pid = None;
        if let Some(dir) = node.cgroup.take() {
            cgroup::remove(&dir);
        }
        // The veth has usually disappeared with the node's network namespace.
        let _ = self.netlink.remove(&format!("node{index}.{}", node.boots));
        self.link
            .send(&Event::Down(node.spec.name.clone()), None)
            .context("report to the supervisor")
    }

    /// Reaps orphans and exited nodes, and reboots the nodes that asked for it.
    fn reap(&mut self) -> Result<()> {
        loop {
            let (pid, status) = match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::Exited(pid, status)) => (pid, Some(status)),
                Ok(WaitStatus::Signaled(pid, ..)) => (pid, None),
                Ok(WaitStatus::StillAlive) | Err(_) => return Ok(()),
                Ok(_) => continue,
            };
            let Some(index) = self.nodes.iter().position(|node| node.pid == Some(pid)) else {
                continue;
            };
            self.record_exit(index)?;
            if status == Some(EXIT_REBOOT) {
                // A node that fails to boot stays down; its init log says why.
                let _ = self.boot_or_kill(index);
            }
        }
    }
}
