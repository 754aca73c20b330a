//! Forwards a port of the host's loopback address into a lab.
//!
//! A socket stays in the network where it was created. So a process in the lab's network can serve
//! connections that were accepted on the host, while those that it opens itself lead to the nodes. No
//! connection can be opened in the other direction, and none by another account of the host.

use std::{
    io,
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    os::{
        fd::{AsFd, OwnedFd},
        unix::net::UnixStream,
    },
    process::{Child, Command, Stdio},
    thread::{self, JoinHandle},
    time::Duration,
};

use nix::unistd::Uid;
use sandbox::{Sandbox, guest};

use super::{Access, RETRY_INTERVAL, peer};
use crate::{Error, run::socket, state::session::Session};

/// The argument that makes kubedrill call [`relay`]. The targets follow, and the connections arrive on
/// standard input.
pub const SUBCOMMAND: &str = "forward-inside";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a lab may be gone before it counts as stopped, and not as starting over.
const RESET_TIMEOUT: Duration = Duration::from_secs(3);

/// A listener on 127.0.0.1.
pub struct Port {
    listener: TcpListener,
    /// The TCP port that the listener is bound to.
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
            listener.set_nonblocking(true)?;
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

/// The process that forwards a port's connections. It ends when this is dropped, and with this process.
pub(super) struct Forwarder {
    child: Child,
    /// The thread that accepts the connections, and the pipe that ends it when closed.
    acceptor: Option<(JoinHandle<()>, io::PipeWriter)>,
}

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
        command.arg(SUBCOMMAND);
        command.args(targets.iter().map(ToString::to_string));
        let listener = port.listener.try_clone().map_err(failed)?;
        let (ours, theirs) = UnixStream::pair().map_err(failed)?;
        let (done, running) = io::pipe().map_err(failed)?;
        let child = (sandbox.enter_network(&command)?)
            .stdin(OwnedFd::from(theirs))
            .stdout(Stdio::null())
            .stderr(errors)
            .spawn()
            .map_err(failed)?;
        let thread = thread::spawn(move || accept(&listener, &ours, &done));
        let acceptor = Some((thread, running));
        Ok(Self { child, acceptor })
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
        if let Some((thread, running)) = self.acceptor.take() {
            drop(running);
            let _ = thread.join();
        }
    }
}

/// Sends this user's connections to `forwarder`. It takes root's too, because port forwarders such as
/// WSL's run as root.
fn accept(listener: &TcpListener, forwarder: &UnixStream, done: &io::PipeReader) {
    while socket::await_client(listener, done) {
        let Ok((client, _)) = listener.accept() else {
            // Don't spin while there are no file descriptors left.
            thread::sleep(RETRY_INTERVAL);
            continue;
        };
        match peer::uid(&client).map(Uid::from_raw) {
            Some(uid) if uid == Uid::effective() || uid.is_root() => {
                // If the process is gone, the client is disconnected.
                let _ = guest::send_fds(forwarder, &[client.as_fd()]);
            }
            uid => tracing::debug!(?uid, "refused another user"),
        }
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

/// Connects each client that arrives on `clients` to the first of `targets` that accepts it. Returns
/// when that socket is closed.
pub fn relay(
    clients: &UnixStream,
    targets: &'static [SocketAddr],
    on_error: fn(SocketAddr, &io::Error),
) {
    let connect = move |target: &SocketAddr| {
        let server = TcpStream::connect_timeout(target, CONNECT_TIMEOUT);
        server.inspect_err(|error| on_error(*target, error)).ok()
    };
    loop {
        let received = match guest::receive_fds(clients) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return,
            received => received,
        };
        // Without a file descriptor or a thread, the client is disconnected.
        for client in received.into_iter().flatten().map(TcpStream::from) {
            let _ = thread::Builder::new().spawn(move || {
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
    }
}

/// Copies one direction of a connection. An error also ends the other direction.
fn pass(mut from: &TcpStream, mut to: &TcpStream) {
    let copied = to
        .set_nodelay(true)
        .and_then(|()| io::copy(&mut from, &mut to));
    // The peer may be gone.
    let _ = to.shutdown(copied.map_or(Shutdown::Both, |_| Shutdown::Write));
}
