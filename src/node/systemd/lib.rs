//! A node's init: reaps orphans, runs services like systemd, writes the journal and serves
//! `systemctl`.
#![forbid(unsafe_code)]

mod group;
mod invocation;
mod journal;
mod journalctl;
mod manager;
mod power;
mod protocol;
mod report;
mod requests;
mod service;
mod spawn;
mod syntax;
mod systemctl;
mod unit;

use std::fs;
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::os::unix::fs::symlink;
use std::os::unix::net::{UnixDatagram, UnixListener, UnixStream};
use std::path::Path;
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, UnixCredentials, recvmsg, setsockopt, sockopt,
};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use sandbox::guest::{self, Context as _};
use sandbox::{Error, Result};

use manager::Manager;
use protocol::CONTROL_SOCKET;
use requests::Waiter;
use service::{Exit, Phase};
use unit::Unit;

pub use journalctl::run as run_journalctl;
pub use power::run as run_power;
pub use report::run as run_unit_report;
pub use systemctl::{run as run_systemctl, run_service};

/// The socket for sd_notify(3).
pub(crate) const NOTIFY_SOCKET: &str = "/run/systemd/notify";
/// How long services may take to stop when the node goes down.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the remaining processes get to exit after SIGTERM.
const FINAL_KILL_TIMEOUT: Duration = Duration::from_millis(1500);

struct Init {
    manager: Manager,
    /// Those whose requests haven't been read yet, oldest first.
    clients: Vec<UnixStream>,
    waiters: Vec<Waiter>,
    /// During shutdown: the deadline, and whether to reboot.
    shutdown: Option<(Instant, bool)>,
    /// The process that listens for `ssh`.
    sshd: Option<(i32, Instant)>,
    /// Where ordinary users ask for `sudo`.
    sudo: UnixListener,
}

/// Enables a unit of the specification, before init runs.
pub fn enable_at_first_boot(name: &str) -> Result<()> {
    let name = unit::full_name(name);
    let unit = Unit::load(&name)?
        .ok_or_else(|| Error::Unit(format!("could not enable {name}: no such unit file")))?;
    for (link, target) in enabling_links(&unit) {
        if let Some(parent) = link.parent() {
            fs::create_dir_all(parent).context("enable a unit")?;
        }
        let _ = fs::remove_file(&link);
        symlink(&target, &link).with_context(|| format!("enable {name}"))?;
    }
    Ok(())
}

/// The symlinks that enable a unit, with their targets.
fn enabling_links(unit: &Unit) -> Vec<(std::path::PathBuf, std::path::PathBuf)> {
    let base = Path::new("/etc/systemd/system");
    let of = |targets: &[String], kind: &str| -> Vec<_> {
        targets
            .iter()
            .map(|target| {
                (
                    base.join(format!("{target}.{kind}")).join(&unit.name),
                    unit.path.clone(),
                )
            })
            .collect()
    };
    let mut links = of(&unit.wanted_by, "wants");
    links.extend(of(&unit.required_by, "requires"));
    links.extend(
        unit.aliases
            .iter()
            .map(|alias| (base.join(alias), unit.path.clone())),
    );
    links
}

/// The `sandbox-init` program.
pub fn run_init() -> posix::Outcome {
    serve().map_err(|error| error.to_string())
}

fn serve() -> Result<u8> {
    let _ = nix::unistd::setsid();
    guest::ignore_signals(&[Signal::SIGPIPE, Signal::SIGHUP]);
    let mut mask = SigSet::empty();
    for signal in [Signal::SIGCHLD, Signal::SIGTERM, Signal::SIGINT] {
        mask.add(signal);
    }
    mask.thread_block().context("watch for signals")?;
    let signals = SignalFd::with_flags(&mask, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)
        .context("watch for signals")?;
    fs::create_dir_all("/run/systemd/system").context("create /run/systemd")?;
    let listener = UnixListener::bind(CONTROL_SOCKET).context("listen for systemctl")?;
    let notify = UnixDatagram::bind(NOTIFY_SOCKET).context("listen for services")?;
    let everyone = std::os::unix::fs::PermissionsExt::from_mode(0o666);
    let _ = fs::set_permissions(NOTIFY_SOCKET, fs::Permissions::clone(&everyone));
    let _ = fs::set_permissions(CONTROL_SOCKET, everyone);
    notify
        .set_nonblocking(true)
        .context("listen for services")?;
    setsockopt(&notify, sockopt::PassCred, &true).context("listen for services")?;
    let mut init = Init {
        manager: Manager::new(),
        clients: Vec::new(),
        waiters: Vec::new(),
        shutdown: None,
        sshd: start_sshd(),
        sudo: node_tools::listen_for_sudo().context("listen for sudo")?,
    };
    init.manager.set_up_kernel();
    init.manager.start_enabled();
    guest::report_ready();
    loop {
        init.wait(&signals, &listener, &notify)?;
        if let Some((limit, reboot)) = init.shutdown
            && (init.manager.all_stopped() || Instant::now() >= limit)
        {
            terminate_all();
            let code = if reboot { guest::EXIT_REBOOT } else { 0 };
            return Ok(code as u8);
        }
    }
}

/// Starts the `ssh` server. The node still boots if that fails.
fn start_sshd() -> Option<(i32, Instant)> {
    let pid = node_tools::start_sshd().ok()?;
    Some((pid as i32, Instant::now()))
}

/// Ends the shells and scripts that were started from the host, so that none goes on after its
/// `reboot`. Their parents are outside the node, and so have no PID in it.
fn hang_up_sessions() {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    for pid in entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()) {
        let status = guest::read_proc(pid, "status").unwrap_or_default();
        if pid != 1 && status.lines().any(|line| line == "PPid:\t0") {
            let _ = kill(Pid::from_raw(pid), Signal::SIGHUP);
        }
    }
}

/// Ends every other process of the node.
fn terminate_all() {
    let everyone = Pid::from_raw(-1);
    let _ = kill(everyone, Signal::SIGTERM);
    let deadline = Instant::now() + FINAL_KILL_TIMEOUT;
    while Instant::now() < deadline {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Err(_) => return,
            Ok(WaitStatus::StillAlive) => std::thread::sleep(Duration::from_millis(5)),
            Ok(_) => {}
        }
    }
    // Any survivors die with PID 1.
}

impl Init {
    /// Waits for something to happen and deals with it.
    fn wait(
        &mut self,
        signals: &SignalFd,
        listener: &UnixListener,
        notify: &UnixDatagram,
    ) -> Result<()> {
        let mut fds = vec![
            PollFd::new(signals.as_fd(), PollFlags::POLLIN),
            PollFd::new(listener.as_fd(), PollFlags::POLLIN),
            PollFd::new(notify.as_fd(), PollFlags::POLLIN),
            PollFd::new(self.sudo.as_fd(), PollFlags::POLLIN),
        ];
        let pipes = self.manager.pipes.iter();
        fds.extend(pipes.map(|pipe| PollFd::new(pipe.file.as_fd(), PollFlags::POLLIN)));
        let sockets = self.manager.unserved_sockets();
        let first_socket = fds.len();
        fds.extend(
            sockets
                .iter()
                .map(|(_, fd)| PollFd::new(*fd, PollFlags::POLLIN)),
        );
        let (first_client, clients) = (fds.len(), self.clients.iter());
        fds.extend(clients.map(|client| PollFd::new(client.as_fd(), PollFlags::POLLIN)));
        match poll(&mut fds, self.poll_timeout()) {
            Ok(_) | Err(nix::errno::Errno::EINTR) => {}
            Err(error) => return Err(error).context("wait for events"),
        }
        let ready: Vec<bool> = fds.iter().map(|fd| fd.any().unwrap_or(false)).collect();
        drop(fds);
        let wanted = sockets.iter().zip(&ready[first_socket..]);
        let wanted = wanted.filter(|(_, is_ready)| **is_ready);
        let wanted: Vec<String> = wanted.map(|((name, _), _)| (*name).to_owned()).collect();
        for index in (4..first_socket).rev().filter(|index| ready[*index]) {
            self.manager.pump(index - 4);
        }
        if ready[3] {
            node_tools::accept_sudo(&self.sudo);
        }
        if ready[2] {
            self.read_notifications(notify);
        }
        if ready[0] {
            while let Ok(Some(info)) = signals.read_signal() {
                if info.ssi_signo as i32 != libc::SIGCHLD {
                    self.begin_shutdown(false);
                }
            }
            self.reap();
        }
        if let Some(index) = ready[first_client..].iter().position(|is_ready| *is_ready) {
            let client = self.clients.remove(index);
            self.serve_client(client);
        }
        if ready[1] {
            self.accept(listener);
        }
        wanted.iter().for_each(|name| self.manager.activate(name));
        self.manager.tick();
        self.manager.recheck();
        self.manager.start_waiting();
        self.manager.rearm();
        self.respond_to_waiters();
        if self.waiters.is_empty() {
            self.manager.unload_unused();
        }
        Ok(())
    }

    fn poll_timeout(&self) -> PollTimeout {
        let shutdown = self.shutdown.map(|(limit, _)| limit);
        // Poll while services are stopping, since not all their processes are our children.
        let stopping = self
            .manager
            .services
            .values()
            .any(|service| matches!(service.phase, Phase::StopSignal | Phase::StopKill));
        let soon = stopping.then(|| Instant::now() + Duration::from_millis(20));
        let next = [self.manager.next_deadline(), shutdown, soon]
            .into_iter()
            .flatten()
            .min();
        match next {
            None => PollTimeout::NONE,
            Some(then) => {
                let left = then.saturating_duration_since(Instant::now());
                PollTimeout::try_from(left + Duration::from_millis(1)).unwrap_or(PollTimeout::MAX)
            }
        }
    }

    fn begin_shutdown(&mut self, reboot: bool) {
        if self.shutdown.is_none() {
            self.shutdown = Some((Instant::now() + SHUTDOWN_TIMEOUT, reboot));
            let _ = fs::write(guest::SHUTDOWN_MARKER, "");
            hang_up_sessions();
            self.manager.stop_all();
        }
    }

    fn reap(&mut self) {
        let mut ends = Vec::new();
        loop {
            match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::StillAlive) | Err(_) => break,
                Ok(status) => ends.extend(Exit::from_status(status)),
            }
        }
        for end in ends {
            // Restart sshd unless it exited at once, which it would do again.
            if let Some((pid, since)) = self.sshd
                && pid == end.pid
            {
                let again = self.shutdown.is_none() && since.elapsed() > Duration::from_secs(1);
                self.sshd = if again { start_sshd() } else { None };
            }
            self.manager.handle_exit(&end);
        }
    }

    fn read_notifications(&mut self, notify: &UnixDatagram) {
        loop {
            let mut bytes = [0; 4096];
            let mut space = nix::cmsg_space!(UnixCredentials);
            let mut data = [std::io::IoSliceMut::new(&mut bytes)];
            let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_CMSG_CLOEXEC;
            let received = recvmsg::<()>(notify.as_raw_fd(), &mut data, Some(&mut space), flags)
                .map(|message| {
                    let pid = message.cmsgs().ok().and_then(|mut controls| {
                        controls.find_map(|control| match control {
                            ControlMessageOwned::ScmCredentials(who) => Some(who.pid()),
                            _ => None,
                        })
                    });
                    (message.bytes, pid)
                });
            let Ok((length, pid)) = received else { return };
            if let Some(pid) = pid {
                let text = String::from_utf8_lossy(&bytes[..length]).into_owned();
                self.manager.handle_notification(pid, &text);
            }
        }
    }
}
