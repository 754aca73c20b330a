//! Namespaces that several containers share. Bind mounts keep them alive, so they need no process.

use std::fs;
use std::net::{Ipv4Addr, Ipv6Addr, TcpStream};
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, umount2};
use nix::sched::{CloneFlags, unshare};
use serde::{Deserialize, Serialize};

use super::root::{BASE_FLAGS, new};
use crate::enter::join_namespace;
use crate::error::{Context as _, Error, Result};
use crate::netlink::{Netlink, limit_orphaned_connections};
use crate::node::{bind, ensure_dir};
use crate::tree::remove_tree;

/// The network, UTS and IPC namespaces of a Pod, and its `/dev/shm`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PodNamespaces {
    /// A directory of their own, which must not survive a reboot.
    pub dir: PathBuf,
    /// The file for the network namespace. `None` means the node's network and host name.
    pub network: Option<PathBuf>,
    /// Whether to use the node's IPC namespace and `/dev/shm`.
    pub host_ipc: bool,
}

impl PodNamespaces {
    fn files(&self) -> Vec<(&'static str, CloneFlags, PathBuf)> {
        let mut files = Vec::new();
        if let Some(network) = &self.network {
            files.push(("net", CloneFlags::CLONE_NEWNET, network.clone()));
            files.push(("uts", CloneFlags::CLONE_NEWUTS, self.dir.join("uts")));
        }
        if !self.host_ipc {
            files.push(("ipc", CloneFlags::CLONE_NEWIPC, self.dir.join("ipc")));
        }
        files
    }

    pub(super) fn shared_memory(&self) -> PathBuf {
        self.dir.join("shm")
    }

    /// Creates them, with the loopback interface up. Call [`PodNamespaces::remove`] on failure too.
    pub fn create(&self, hostname: &str) -> Result<()> {
        ensure_dir(&self.dir, 0o700)?;
        if !self.host_ipc {
            ensure_dir(&self.shared_memory(), 0o755)?;
            new(
                "tmpfs",
                &self.shared_memory(),
                BASE_FLAGS | MsFlags::MS_NOEXEC,
                "mode=1777,size=64m",
            )?;
        }
        on_new_thread(&mut || {
            for (kind, flag, file) in self.files() {
                let what = || format!("create the {kind} namespace");
                unshare(flag).with_context(what)?;
                fs::create_dir_all(file.parent().unwrap_or(&self.dir)).with_context(what)?;
                fs::write(&file, "").with_context(what)?;
                bind(&Path::new("/proc/thread-self/ns").join(kind), &file, false)?;
            }
            if self.network.is_some() {
                nix::unistd::sethostname(hostname).context("set the host name")?;
                Netlink::open()
                    .and_then(|netlink| netlink.up("lo"))
                    .context("bring up lo")?;
                limit_orphaned_connections();
            }
            Ok(())
        })
    }

    /// Moves the calling thread into them.
    pub(super) fn join(&self) -> Result<()> {
        self.files()
            .iter()
            .try_for_each(|(_, _, file)| join_namespace(file))
    }

    /// Sets kernel parameters, given as paths below `/proc/sys`. The caller checks that they belong
    /// to a namespace of the Pod.
    pub fn set_sysctls(&self, sysctls: &[(String, String)]) -> Result<()> {
        on_new_thread(&mut || {
            self.join()?;
            sysctls.iter().try_for_each(|(name, value)| {
                let path = format!("/proc/sys/{name}");
                fs::write(&path, value).with_context(|| format!("write {path}"))
            })
        })
    }

    /// Connects to a port on the Pod's loopback interface, by IPv4 or else IPv6.
    pub fn connect(&self, port: u16) -> std::io::Result<TcpStream> {
        let mut stream = Err(std::io::ErrorKind::NotConnected.into());
        on_new_thread(&mut || {
            self.join()?;
            stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
                .or_else(|error| TcpStream::connect((Ipv6Addr::LOCALHOST, port)).or(Err(error)));
            Ok(())
        })
        .map_err(std::io::Error::other)?;
        stream
    }

    /// Releases whichever of them exist.
    pub fn remove(&self) -> Result<()> {
        let files = self.files().into_iter().map(|(_, _, file)| file);
        for path in files.chain([self.shared_memory(), self.dir.clone()]) {
            // If it stays mounted, the removal reports that.
            let _ = umount2(&path, MntFlags::MNT_DETACH);
            remove_tree(&path).with_context(|| format!("remove {}", path.display()))?;
        }
        Ok(())
    }
}

/// These namespaces are per thread, so a thread that changes them must not be used again.
pub(super) fn on_new_thread(work: &mut (dyn FnMut() -> Result<()> + Send)) -> Result<()> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new()
            .spawn_scoped(scope, work)
            .context("start a thread")?;
        thread
            .join()
            .unwrap_or_else(|_| Err(Error::Child("a thread panicked".to_owned())))
    })
}
