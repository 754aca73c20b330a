//! Copies the output of scripts on nodes to ours.
//!
//! A node must never hold one of our descriptors. Through a terminal it could read what is typed,
//! and a file it could reopen, read and overwrite. So scripts write to pipes.

use std::{
    fs::File,
    io::{self, PipeReader, PipeWriter, Read, Write},
    os::{fd::AsFd, unix::fs::MetadataExt},
    process::Command,
    sync::{Arc, Mutex},
    thread,
};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use sandbox::TerminalFilter;

const CHUNK_BYTES: usize = 1 << 16;
/// The most that a pipe can hold, by the kernel's default `pipe-max-size`.
const MAX_PIPE_BYTES: usize = 1 << 20;

/// A writer that applies a [`TerminalFilter`].
pub struct Filtered<W>(W, TerminalFilter);

impl<W> Filtered<W> {
    pub fn new(stream: W) -> Self {
        Self(stream, TerminalFilter::default())
    }
}

impl<W: Write> Write for Filtered<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write_all(&self.1.apply(bytes))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// The copying of a script's output, which goes on as long as any process writes.
#[derive(Default)]
pub struct ScriptOutput(Vec<Arc<Stream>>);

struct Stream {
    from: PipeReader,
    /// Locked from reading a chunk until it is written.
    to: Mutex<Box<dyn Write + Send>>,
}

impl ScriptOutput {
    /// Connects the output streams of `command` to ours. With `only_stderr`, both go to standard
    /// error. All output is filtered, since it may end up on a terminal, unless it goes to a file.
    ///
    /// # Errors
    /// There are no descriptors left.
    pub fn connect(command: &mut Command, only_stderr: bool) -> io::Result<Self> {
        let stdout = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        let stderr = File::from(io::stderr().as_fd().try_clone_to_owned()?);
        let identity = |file: &File| file.metadata().map(|found| (found.dev(), found.ino()));
        // One pipe keeps the order of both streams.
        let is_shared = only_stderr || identity(&stdout)? == identity(&stderr)?;
        let mut output = Self::default();
        let errors = output.pipe_to(stderr)?;
        command.stdout(match is_shared {
            true => errors.try_clone()?,
            false => output.pipe_to(stdout)?,
        });
        command.stderr(errors);
        Ok(output)
    }

    fn pipe_to(&mut self, file: File) -> io::Result<PipeWriter> {
        let (from, writer) = sandbox::pipe_for_node()?;
        let to: Mutex<Box<dyn Write + Send>> = Mutex::new(match file.metadata()?.is_file() {
            true => Box::new(file),
            false => Box::new(Filtered::new(file)),
        });
        let stream = Arc::new(Stream { from, to });
        self.0.push(Arc::clone(&stream));
        thread::spawn(move || {
            loop {
                if stream.is_ready(PollTimeout::NONE) && stream.copy_chunk() == Some(0) {
                    return;
                }
            }
        });
        Ok(writer)
    }

    /// Copies what has been written so far. Background processes may go on writing.
    pub fn drain(&self) {
        for stream in &self.0 {
            let mut left = MAX_PIPE_BYTES;
            while let Some(count @ 1..) = stream.copy_chunk().filter(|_| left > 0) {
                left = left.saturating_sub(count);
            }
        }
    }
}

impl Stream {
    fn is_ready(&self, timeout: PollTimeout) -> bool {
        let mut pipe = [PollFd::new(self.from.as_fd(), PollFlags::POLLIN)];
        matches!(poll(&mut pipe, timeout), Ok(1..))
    }

    /// Returns the number of bytes: 0 at the end of the output, `None` if there are none yet.
    fn copy_chunk(&self) -> Option<usize> {
        let mut to = self.to.lock().ok()?;
        let mut chunk = vec![0; CHUNK_BYTES];
        let read = self
            .is_ready(PollTimeout::ZERO)
            .then(|| (&self.from).read(&mut chunk));
        let count = read?.ok()?;
        // Keep the script running even if our reader is gone.
        let _ = to.write_all(&chunk[..count]);
        Some(count)
    }
}
