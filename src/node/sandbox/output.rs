//! Copies the output of a command on a node.
//!
//! A node must never hold a descriptor from outside it. Through a terminal it could read what is
//! typed, and a file it could reopen, read, and grow without limit. So commands write to pipes.

use std::io::{self, PipeReader, PipeWriter, Read as _};
use std::os::fd::AsFd as _;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::thread;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::owner::pipe_for_node;

const CHUNK_BYTES: usize = 1 << 16;
/// The most that a pipe can hold, by the kernel's default `pipe-max-size`.
const MAX_PIPE_BYTES: usize = 1 << 20;

/// A pipe that a thread copies for as long as any process can write to it, even after this is dropped.
pub struct OutputPipe(Weak<Stream>);

struct Stream {
    from: PipeReader,
    /// Locked from reading a chunk until it is written.
    to: Mutex<Box<Sink>>,
}

type Sink = dyn FnMut(&[u8]) -> io::Result<()> + Send;

impl OutputPipe {
    /// Also returns the end for the command. `sink` gets each chunk; if it fails, the pipe breaks.
    pub fn new(
        sink: impl FnMut(&[u8]) -> io::Result<()> + Send + 'static,
    ) -> io::Result<(Self, PipeWriter)> {
        let (from, writer) = pipe_for_node()?;
        // A node can reopen the pipe and empty it, so even a read after a poll could block.
        fcntl(&from, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let stream = Arc::new(Stream {
            from,
            to: Mutex::new(Box::new(sink)),
        });
        let pipe = Self(Arc::downgrade(&stream));
        thread::Builder::new().spawn(move || {
            while stream.copy_chunk() != Some(0) {
                let mut fds = [PollFd::new(stream.from.as_fd(), PollFlags::POLLIN)];
                let _ = poll(&mut fds, PollTimeout::NONE);
            }
        })?;
        Ok((pipe, writer))
    }

    /// Copies what has been written so far. It doesn't wait for the end of the output, because a
    /// background process may keep the pipe open.
    pub fn drain(&self) {
        let Some(stream) = self.0.upgrade() else {
            return;
        };
        let mut copied = 0;
        while copied < MAX_PIPE_BYTES
            && let Some(count @ 1..) = stream.copy_chunk()
        {
            copied += count;
        }
    }
}

impl Stream {
    /// Returns the number of bytes: 0 if the copying is over, `None` if there are none yet.
    fn copy_chunk(&self) -> Option<usize> {
        let mut to = self.to.lock().unwrap_or_else(PoisonError::into_inner);
        let mut chunk = [0; CHUNK_BYTES];
        let count = (&self.from).read(&mut chunk).ok()?;
        Some(to(&chunk[..count]).map_or(0, |()| count))
    }
}
