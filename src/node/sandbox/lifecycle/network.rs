//! Uses the network of a node or Pod from outside, without running any of the node's programs.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::net::Ipv4Addr;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixStream;

use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, UnixAddr, connect, socket};

use super::Sandbox;
use crate::container::PodLink;
use crate::error::{Context as _, Error, Result};
use crate::node::path_of;
use crate::process::Process;
use crate::sys;

/// How much of a resolver file is read.
const MAX_FILE_BYTES: u64 = 1 << 16;

/// A network namespace, and the resolver files of a process in it. The default is the caller's own
/// namespace, without any names.
#[derive(Debug, Default)]
pub struct NetworkView {
    namespace: Option<OwnedFd>,
    /// The text of `/etc/hosts`; empty if there is none.
    pub hosts: String,
    /// The text of `/etc/resolv.conf`; empty if there is none.
    pub resolv_conf: String,
}

impl NetworkView {
    /// `None` if the process has exited.
    fn for_process(process: Process) -> Result<Option<Self>> {
        let open = || -> io::Result<Self> {
            let root = File::open(format!("/proc/{}/root", process.pid))?;
            Ok(Self {
                namespace: Some(File::open(format!("/proc/{}/ns/net", process.pid))?.into()),
                hosts: read(&root, "/etc/hosts")?,
                resolv_conf: read(&root, "/etc/resolv.conf")?,
            })
        };
        match open() {
            // The PID may have been reused by a process of the host.
            _ if !process.is_alive() => Ok(None),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            view => view.map(Some).context("open a network namespace"),
        }
    }

    /// Calls `work` on a new thread in the namespace.
    ///
    /// # Errors
    /// The caller wasn't started with [`Sandbox::enter_network`].
    pub fn run<T: Send>(&self, work: &(dyn Fn() -> T + Sync)) -> Result<T> {
        let enter = || {
            if let Some(namespace) = &self.namespace {
                setns(namespace, CloneFlags::CLONE_NEWNET).context("enter a network namespace")?;
            }
            Ok(work())
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, enter);
            let result = thread.context("start a thread")?.join();
            result.unwrap_or_else(|_| Err(Error::Child("a thread panicked".to_owned())))
        })
    }
}

fn read(root: &File, path: &str) -> io::Result<String> {
    let flags = libc::O_RDONLY | libc::O_NONBLOCK | libc::O_NOCTTY;
    let file = match sys::open_in_root(root.as_fd(), path.as_ref(), flags) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(String::new()),
        file => File::from(file?),
    };
    // Devices, FIFOs and the files in /proc have no size, so they aren't read.
    let size = file.metadata()?.len().min(MAX_FILE_BYTES);
    let mut bytes = Vec::new();
    file.take(size).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

impl Sandbox {
    /// The network as a node sees it.
    ///
    /// # Errors
    /// The node is down, or can't be inspected.
    pub fn node_network(&self, node: &str) -> Result<NetworkView> {
        let down = || Error::NodeDown(node.to_owned());
        let init = self.entry(&self.state()?, node)?.init.ok_or_else(down)?;
        NetworkView::for_process(init)?.ok_or_else(down)
    }

    /// A new namespace that `link` connects to `node` like a Pod's. The kernel removes the link
    /// shortly after the result is dropped.
    ///
    /// # Errors
    /// The node is down, or the name or the address is in use.
    pub fn guest_network(
        &self,
        node: &str,
        link: &str,
        address: Ipv4Addr,
        gateway: Ipv4Addr,
    ) -> Result<NetworkView> {
        let node = self.node_network(node)?;
        let namespace = node.run(&|| -> io::Result<OwnedFd> {
            unshare(CloneFlags::CLONE_NEWNET)?;
            Ok(File::open("/proc/thread-self/ns/net")?.into())
        })?;
        let namespace = namespace.context("create a network namespace")?;
        node.run(&|| {
            PodLink(link.into()).create_pair(path_of(&namespace).as_ref(), "eth0", address, gateway)
        })??;
        Ok(NetworkView {
            namespace: Some(namespace),
            ..NetworkView::default()
        })
    }

    /// Connects to a Unix socket on a running node. Links can't lead out of the node.
    pub fn connect_in_node(&self, node: &str, path: &str) -> io::Result<UnixStream> {
        let entry = self
            .state()
            .and_then(|state| Ok(self.entry(&state, node)?.init));
        let init = entry
            .map_err(io::Error::other)?
            .ok_or(io::ErrorKind::NotFound)?;
        let root = File::open(format!("/proc/{}/root", init.pid))?;
        if !init.is_alive() {
            return Err(io::ErrorKind::NotFound.into());
        }
        let file = sys::open_in_root(root.as_fd(), path.as_ref(), libc::O_PATH)?;
        // A blocking connect would wait forever for a listener whose backlog is full.
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let stream = UnixStream::from(socket(AddressFamily::Unix, SockType::Stream, flags, None)?);
        connect(stream.as_raw_fd(), &UnixAddr::new(&path_of(&file))?)?;
        stream.set_nonblocking(false)?;
        Ok(stream)
    }

    /// The network as a container on `node` sees it; `None` if no container matches. `has_mount`
    /// identifies it, given the source and the mount point of each of its mounts.
    ///
    /// # Errors
    /// The node is down, or can't be inspected.
    pub fn container_network(
        &self,
        node: &str,
        has_mount: &dyn Fn(&str, &str) -> bool,
    ) -> Result<Option<NetworkView>> {
        let matches = |line: &str| {
            let mut fields = line.split(' ').skip(3);
            let mount = fields.next().zip(fields.next());
            mount.is_some_and(|(source, point)| has_mount(source, point))
        };
        let processes = self.node_processes(node)?;
        for process in processes
            .iter()
            .filter_map(|one| Process::from_pid(one.pid))
        {
            let mounts = fs::read(format!("/proc/{}/mountinfo", process.pid)).unwrap_or_default();
            if String::from_utf8_lossy(&mounts).lines().any(matches)
                && let Some(view) = NetworkView::for_process(process)?
            {
                return Ok(Some(view));
            }
        }
        Ok(None)
    }
}
