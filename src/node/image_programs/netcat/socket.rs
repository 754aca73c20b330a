//! What BusyBox's and OpenBSD's `nc` share. A connected socket, TCP or UDP, is a [`File`].

use std::fs::File;
use std::io::{self, IsTerminal as _, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{Shutdown, shutdown};

/// A timeout of 0 means none.
pub(crate) fn connect(address: SocketAddr, is_udp: bool, timeout_secs: u16) -> io::Result<File> {
    let socket: OwnedFd = if is_udp {
        let socket = UdpSocket::bind(if address.is_ipv4() {
            "0.0.0.0:0"
        } else {
            "[::]:0"
        })?;
        socket.connect(address)?;
        socket.into()
    } else if timeout_secs == 0 {
        TcpStream::connect(address)?.into()
    } else {
        TcpStream::connect_timeout(&address, Duration::from_secs(timeout_secs.into()))?.into()
    };
    Ok(socket.into())
}

/// Fails if a UDP port is known to be closed. Silence counts as open.
pub(crate) fn probe(mut socket: &File) -> io::Result<()> {
    socket.write_all(b"X")?;
    poll(
        &mut [PollFd::new(socket.as_fd(), PollFlags::POLLIN)],
        250_u8,
    )?;
    socket.write_all(b"X")
}

pub(crate) enum Listener {
    Tcp(TcpListener),
    Udp(UdpSocket),
}

impl Listener {
    pub(crate) fn bind(address: SocketAddr, is_udp: bool) -> io::Result<Self> {
        match is_udp {
            true => UdpSocket::bind(address).map(Self::Udp),
            false => TcpListener::bind(address).map(Self::Tcp),
        }
    }

    /// A UDP listener stays with its first peer.
    pub(crate) fn accept(&self) -> io::Result<(File, SocketAddr)> {
        let (socket, peer): (OwnedFd, _) = match self {
            Self::Tcp(listener) => listener
                .accept()
                .map(|(stream, peer)| (stream.into(), peer))?,
            Self::Udp(socket) => {
                let (_, peer) = socket.peek_from(&mut [0])?;
                socket.connect(peer)?;
                (socket.try_clone()?.into(), peer)
            }
        };
        Ok((socket.into(), peer))
    }
}

/// How to copy between a socket and the standard streams.
pub(crate) struct Relay {
    pub reads_input: bool,
    /// Whether the end of the input is passed on to the peer.
    pub shuts_down: bool,
    /// Whether piped input is still sent once the peer has finished sending.
    pub outlasts_peer: bool,
    /// 0 means no limit.
    pub idle_limit_secs: u16,
    /// How long to go on after the end of the input; `None` means no limit.
    pub linger: Option<Duration>,
}

impl Relay {
    /// Like the real programs, this treats an error as the end of the connection.
    pub(crate) fn run(&self, socket: &File) {
        let _ = self.copy(socket);
    }

    fn copy(&self, mut socket: &File) -> io::Result<()> {
        let (stdin, mut stdout) = (io::stdin(), io::stdout());
        let outlasts_peer = self.outlasts_peer && !stdin.is_terminal();
        let (mut is_sending, mut is_receiving, mut deadline) = (self.reads_input, true, None);
        let (mut buffer, mut pending) = ([0; 16384], Vec::new());
        while is_receiving || !pending.is_empty() || is_sending && outlasts_peer {
            let mut events = PollFlags::empty();
            events.set(PollFlags::POLLIN, is_receiving);
            events.set(PollFlags::POLLOUT, !pending.is_empty());
            let mut fds = [
                PollFd::new(socket.as_fd(), events),
                PollFd::new(stdin.as_fd(), PollFlags::POLLIN),
            ];
            let count = if is_sending && pending.is_empty() {
                2
            } else {
                1
            };
            if poll(&mut fds[..count], self.timeout(deadline))? == 0 {
                break;
            }
            let [network, input] = fds.map(|fd| fd.revents().unwrap_or(PollFlags::POLLERR));
            if network.contains(PollFlags::POLLIN) {
                let size = socket.read(&mut buffer)?;
                stdout.write_all(&buffer[..size])?;
                stdout.flush()?;
                is_receiving = size > 0;
            } else if network == PollFlags::POLLOUT {
                socket.write_all(&std::mem::take(&mut pending))?;
            } else if !network.is_empty() {
                break;
            }
            if !input.is_empty() {
                let size = nix::unistd::read(&stdin, &mut buffer).unwrap_or(0);
                (pending, is_sending) = (buffer[..size].to_vec(), size > 0);
                if !is_sending {
                    deadline = self.linger.map(|linger| Instant::now() + linger);
                    if self.shuts_down {
                        let _ = shutdown(socket.as_raw_fd(), Shutdown::Write);
                    }
                }
            }
        }
        Ok(())
    }

    fn timeout(&self, deadline: Option<Instant>) -> PollTimeout {
        let idle =
            (self.idle_limit_secs > 0).then(|| Duration::from_secs(self.idle_limit_secs.into()));
        let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        left.or(idle)
            .and_then(|limit| limit.try_into().ok())
            .unwrap_or(PollTimeout::NONE)
    }
}
