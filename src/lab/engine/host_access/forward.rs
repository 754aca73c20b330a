//! Forwards a port of the host's loopback address into a lab.
//!
//! A socket stays in the network where it was created. So a process in the lab's network can accept
//! connections on a listener from the host, while those that it opens itself lead to the nodes. No
//! connection can be opened in the other direction.

use std::{
    io,
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    os::fd::OwnedFd,
    process::{self, Child, Command, Stdio},
    thread,
    time::Duration,
};

use sandbox::Sandbox;

use super::{Access, RETRY_INTERVAL};
use crate::{Error, session::Session};

/// The argument that makes kubedrill call [`relay`]. The parent's process ID and the targets follow,
/// and standard input is the listener.
pub const SUBCOMMAND: &str = "forward-inside";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a lab may be gone before it counts as stopped, and not as starting over.
const RESET_TIMEOUT: Duration = Duration::from_secs(3);

/// A listener on 127.0.0.1.
pub struct Port {
    listener: TcpListener,
    pub number: u16,
}

impl Port {
    /// Listens on `wanted`. Without that, on `preferred` if possible, and otherwise on any port.
    ///
    /// # Errors
    /// The port is in use, or reserved for root.
    pub fn open(wanted: Option<u16>, preferred: u16) -> Result<Self, Error> {
        let bind = |number| -> io::Result<Self> {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, number))?;
            let number = listener.local_addr()?.port();
            Ok(Self { listener, number })
        };
        let port = wanted.map_or_else(|| bind(preferred).or_else(|_| bind(0)), bind);
        port.map_err(|error| {
            let number = wanted.unwrap_or(0);
            Error::Failed(format!("could not listen on 127.0.0.1:{number}: {error}"))
        })
    }
}

/// The process that forwards a port's connections. It ends when this is dropped, and with the thread
/// that started it.
pub(super) struct Forwarder(Child);

impl Forwarder {
    /// Each connection goes to the first of `targets` that accepts it. Failures go to `errors`.
    pub(super) fn start(
        sandbox: &Sandbox,
        port: &Port,
        targets: &[SocketAddr],
        errors: Stdio,
    ) -> Result<Self, Error> {
        let failed = Error::io("start", "the process that forwards the port");
        let mut command = Command::new("/proc/self/exe");
        command.arg(SUBCOMMAND).arg(process::id().to_string());
        command.args(targets.iter().map(ToString::to_string));
        let child = (sandbox.enter_network(&command)?)
            .stdin(OwnedFd::from(port.listener.try_clone().map_err(failed)?))
            .stdout(Stdio::null())
            .stderr(errors)
            .spawn();
        child.map(Self).map_err(failed)
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.0.try_wait(), Ok(None))
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Forwards `port` to `target` until the lab stops. It goes on if the lab starts over.
///
/// # Errors
/// The lab refuses, or the process that forwards fails.
pub fn run(session: &Session, port: &Port, target: SocketAddr) -> Result<(), Error> {
    loop {
        let sandbox = match Access::request(session) {
            Err(_) if !session.is_running() => return Ok(()),
            access => access?.sandbox,
        };
        let mut forwarder = Forwarder::start(&sandbox, port, &[target], Stdio::inherit())?;
        // Each start of the lab has its own network, and its own time in the record.
        let started_at = || session.load().ok().map(|record| record.started_at);
        let first = started_at();
        while sandbox.is_running() && started_at() == first {
            if !forwarder.is_running() && sandbox.is_running() {
                return Err(Error::Failed("the port is no longer forwarded".into()));
            }
            thread::sleep(2 * RETRY_INTERVAL);
        }
        drop(forwarder);
        thread::sleep(RESET_TIMEOUT);
    }
}

/// Connects each client of `listener` to the first of `targets` that accepts it. Never returns.
pub fn relay(listener: &TcpListener, targets: &[SocketAddr], on_error: fn(SocketAddr, &io::Error)) {
    let connect = |target: &SocketAddr| {
        let server = TcpStream::connect_timeout(target, CONNECT_TIMEOUT);
        server.inspect_err(|error| on_error(*target, error)).ok()
    };
    thread::scope(|scope| {
        for client in listener.incoming() {
            let Ok(client) = client else {
                // Don't spin while there are no file descriptors left.
                thread::sleep(RETRY_INTERVAL);
                continue;
            };
            // Without a thread, the client is disconnected.
            let _ = thread::Builder::new().spawn_scoped(scope, move || {
                if let Some(server) = targets.iter().find_map(connect) {
                    thread::scope(|scope| {
                        let upload = || pass(&client, &server);
                        if thread::Builder::new().spawn_scoped(scope, upload).is_ok() {
                            pass(&server, &client);
                        }
                    });
                }
            });
        }
    });
}

/// Copies one direction of a connection. An error also ends the other direction.
fn pass(mut from: &TcpStream, mut to: &TcpStream) {
    let copied = to
        .set_nodelay(true)
        .and_then(|()| io::copy(&mut from, &mut to));
    // The peer may be gone.
    let _ = to.shutdown(copied.map_or(Shutdown::Both, |_| Shutdown::Write));
}
