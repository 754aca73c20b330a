//! Listens for the public sites, and starts their server when a client connects. Most labs download
//! nothing, and so never pay for it.

use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{fs, io, io::Write as _, time::Duration};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::paths::STAGING_DIR;
use crate::spec::{NodeSpec, Sites};

/// The address of all sites. It is reserved for documentation (RFC 5737).
pub(super) const ADDRESS: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 80);

pub(super) struct Launcher {
    /// For HTTPS and HTTP.
    listeners: [TcpListener; 2],
    program: PathBuf,
    settings: PathBuf,
    /// [`Sites::DIR`], as this process sees it.
    shared: PathBuf,
    server: Option<Child>,
}

impl Launcher {
    /// The server is run from the copy of the program that `node` gets.
    pub(super) fn listen(sites: &Sites, node: &NodeSpec) -> io::Result<Self> {
        crate::netlink::add_host_address("lo", ADDRESS)?;
        let listen = |port: u16| {
            let listener = TcpListener::bind((ADDRESS, port))?;
            listener.set_nonblocking(true).map(|()| listener)
        };
        let stage = Path::new(STAGING_DIR);
        let settings = stage.join("sites");
        fs::write(&settings, &sites.settings)?;
        let binds = node.binds.iter();
        let index = binds
            .take_while(|it| it.node != Path::new(Sites::DIR))
            .count();
        Ok(Self {
            listeners: [listen(443)?, listen(80)?],
            program: stage.join(format!("library-{}/kubedrill", node.name)),
            settings,
            shared: stage.join(format!("bind-{}-{index}", node.name)),
            server: None,
        })
    }

    /// Whether the host has downloads from the site `name`.
    pub(super) fn serves(&self, name: &str) -> io::Result<bool> {
        let mut host = UnixStream::connect(self.shared.join(Sites::SOCKET))?;
        // Other queries wait meanwhile.
        host.set_read_timeout(Some(Duration::from_secs(3)))?;
        writeln!(host, "{}", serde_json::json!(name))?;
        Ok(serde_json::from_reader(host)?)
    }

    /// What [`Self::advance`] waits for: the end of the server, or else a client.
    pub(super) fn events(&self) -> Vec<PollFd<'_>> {
        match self.server.as_ref().and_then(|child| child.stderr.as_ref()) {
            Some(pipe) => vec![PollFd::new(pipe.as_fd(), PollFlags::empty())],
            None => (self.listeners.iter())
                .map(|listener| PollFd::new(listener.as_fd(), PollFlags::POLLIN))
                .collect(),
        }
    }

    /// Starts or reaps the server, if one of the events has happened.
    pub(super) fn advance(&mut self) {
        if !matches!(poll(&mut self.events(), PollTimeout::ZERO), Ok(1..)) {
            return;
        }
        match self.server.take() {
            Some(mut ended) => drop(ended.wait()),
            None => self.server = self.spawn().ok(),
        }
        if self.server.is_none() {
            // Otherwise a waiting client would have a failing server started over and over.
            for listener in &self.listeners {
                while listener.accept().is_ok() {}
            }
        }
    }

    fn spawn(&self) -> io::Result<Child> {
        let [https, http] = &self.listeners;
        Command::new(&self.program)
            .arg("mirror-server")
            .args([&self.settings, &self.shared])
            .stdin(OwnedFd::from(https.try_clone()?))
            .stdout(OwnedFd::from(http.try_clone()?))
            .stderr(Stdio::piped())
            .spawn()
    }
}
