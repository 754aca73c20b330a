//! The standard streams of a setup step. They are pipes, because a node could make a file of the
//! host grow without limit, even long after the step.

use std::{
    collections::VecDeque,
    io::{self, PipeReader, PipeWriter, Read, Write},
    os::fd::AsFd,
    thread::{self, JoinHandle},
};

use nix::{
    errno::Errno,
    poll::{PollFd, PollFlags, PollTimeout, poll},
};
use sandbox::pipe_for_node;

/// The most that a pipe can hold, by the kernel's default `pipe-max-size`.
const MAX_PIPE_BYTES: usize = 1 << 20;

/// A pipe from which `bytes` can be read.
pub(super) fn input(bytes: &[u8]) -> io::Result<PipeReader> {
    let ((reader, mut writer), bytes) = (pipe_for_node()?, bytes.to_vec());
    // The step need not read all of it.
    thread::spawn(move || writer.write_all(&bytes));
    Ok(reader)
}

/// Collects the end of what is written to a pipe.
pub(super) struct Output {
    writer: PipeWriter,
    /// Closing it ends the collecting.
    collecting: PipeWriter,
    collector: JoinHandle<io::Result<Vec<u8>>>,
}

impl Output {
    pub fn new(max_bytes: usize) -> io::Result<Self> {
        let ((reader, writer), (done, collecting)) = (pipe_for_node()?, io::pipe()?);
        let collector = thread::spawn(move || collect(reader, &done, max_bytes));
        Ok(Self {
            writer,
            collecting,
            collector,
        })
    }

    pub fn writer(&self) -> io::Result<PipeWriter> {
        self.writer.try_clone()
    }

    /// What has been written so far. Doesn't wait for background processes that keep the pipe open.
    pub fn finish(self) -> io::Result<String> {
        drop(self.collecting);
        let bytes = self.collector.join().map_err(|_| io::ErrorKind::Other)??;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

fn collect(mut reader: PipeReader, done: &PipeReader, max_bytes: usize) -> io::Result<Vec<u8>> {
    let (mut tail, mut chunk) = (VecDeque::new(), vec![0; MAX_PIPE_BYTES]);
    let mut is_done = false;
    while !is_done {
        // In this order, whatever was written before the end is seen with it.
        let mut fds = [done.as_fd(), reader.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        match poll(&mut fds, PollTimeout::NONE) {
            Err(Errno::EINTR) => continue,
            polled => polled?,
        };
        let has_output;
        [is_done, has_output] = fds.map(|fd| fd.any() == Some(true));
        if has_output {
            let count = reader.read(&mut chunk)?;
            tail.extend(&chunk[..count]);
            tail.drain(..tail.len().saturating_sub(max_bytes));
        }
    }
    // A background process that goes on writing must neither block nor get SIGPIPE.
    thread::spawn(move || io::copy(&mut reader, &mut io::sink()));
    Ok(tail.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_is_kept_and_a_daemon_can_go_on_writing() {
        let output = Output::new(4).expect("a pipe");
        let mut daemon = output.writer().expect("a pipe");
        let text = "x".repeat(3 << 20) + "end";
        io::copy(&mut input(text.as_bytes()).expect("a pipe"), &mut daemon).expect("copied");
        assert_eq!(output.finish().expect("the output"), "xend");
        daemon.write_all(text.as_bytes()).expect("still read");
    }
}
