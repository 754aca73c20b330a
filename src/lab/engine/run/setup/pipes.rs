//! The standard streams of a setup step.

use std::{
    collections::VecDeque,
    io::{self, PipeReader, PipeWriter, Write},
    sync::Arc,
    thread,
};

use parking_lot::Mutex;
use sandbox::{OutputPipe, pipe_for_node};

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
    pipe: OutputPipe,
    tail: Arc<Mutex<VecDeque<u8>>>,
}

impl Output {
    pub(crate) fn new(max_bytes: usize) -> io::Result<Self> {
        let tail = Arc::new(Mutex::new(VecDeque::new()));
        let wanted = Arc::downgrade(&tail);
        let (pipe, writer) = OutputPipe::new(move |chunk| {
            // A background process that outlives the step must neither block nor get SIGPIPE.
            if let Some(tail) = wanted.upgrade() {
                let mut tail = tail.lock();
                tail.extend(chunk);
                let excess = tail.len().saturating_sub(max_bytes);
                tail.drain(..excess);
            }
            Ok(())
        })?;
        Ok(Self { writer, pipe, tail })
    }

    pub(crate) fn writer(&self) -> io::Result<PipeWriter> {
        self.writer.try_clone()
    }

    /// What has been written so far. Doesn't wait for background processes that keep the pipe open.
    pub(crate) fn finish(self) -> String {
        self.pipe.drain();
        String::from_utf8_lossy(self.tail.lock().make_contiguous()).into_owned()
    }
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
        assert_eq!(output.finish(), "xend");
        daemon.write_all(text.as_bytes()).expect("still read");
    }
}
