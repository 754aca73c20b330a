//! What a lab's sockets share: each connection starts with a request, as a line of JSON.

use std::{
    fs,
    io::{self, BufRead, BufReader, Write},
    os::{
        fd::{AsFd, AsRawFd},
        unix::net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
    time::Duration,
};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use sandbox::Peers;
use serde::{Serialize, de::DeserializeOwned};

/// A client that stalls must not keep others waiting for long. On a busy host, an honest one takes seconds.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn listen(socket: &Path) -> io::Result<UnixListener> {
    // A killed kubedrill may have left a stale socket.
    let _ = fs::remove_file(socket);
    let listener = with_short_path(socket, UnixListener::bind)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Serves the connections of `peers` until the other end of `done` is closed. An error ends only its
/// own connection.
pub(crate) fn serve(
    listener: &UnixListener,
    peers: Peers,
    done: &io::PipeReader,
    mut answer: impl FnMut(&UnixStream) -> io::Result<()>,
) {
    while await_client(listener, done) {
        match listener.accept() {
            Ok((stream, _)) if !peers.admit(&stream) => tracing::debug!("refused another user"),
            Ok((stream, _)) => {
                if let Err(error) = answer(&stream) {
                    tracing::debug!(%error, "a client's connection failed");
                }
            }
            // Don't spin while there are no file descriptors left.
            Err(_) => std::thread::sleep(Duration::from_millis(5)),
        }
    }
}

/// Waits for a connection. Returns false once the other end of `done` is closed.
pub(crate) fn await_client(listener: &impl AsFd, done: &io::PipeReader) -> bool {
    let mut ends = [done.as_fd(), listener.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
    poll(&mut ends, PollTimeout::NONE).is_err() || ends[0].any() != Some(true)
}

/// Reads the request of a new connection, and limits the time of all later writes.
pub(crate) fn read_request<T: DeserializeOwned>(stream: &UnixStream) -> io::Result<T> {
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
    stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;
    let mut line = String::new();
    BufReader::new(io::Read::take(stream, 1 << 16)).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

pub(crate) fn write_line(mut stream: &UnixStream, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    stream.write_all(&line)
}

/// Calls `open` with a path to `socket` through `/proc/self/fd`, which always fits the length limit
/// for socket paths.
pub(crate) fn with_short_path<T>(
    socket: &Path,
    open: fn(PathBuf) -> io::Result<T>,
) -> io::Result<T> {
    let dir = fs::File::open(socket.parent().unwrap_or(Path::new("/")))?;
    let short = PathBuf::from(format!("/proc/self/fd/{}", dir.as_raw_fd()));
    open(short.join(socket.file_name().unwrap_or_default()))
}
