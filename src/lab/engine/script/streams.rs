//! Connects a script's shell to a front end, always through pipes: a node could reopen any file.

use std::{
    io::{self, BufRead, PipeWriter, Write},
    process::{Child, Command, ExitStatus},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use sandbox::OutputPipe;

use super::shell::Rewriter;

/// Where a script comes from, and where its output goes.
pub struct Streams {
    /// The script. Each line runs as soon as it has arrived.
    pub script: Box<dyn BufRead + Send>,
    /// `None` sends standard output to `stderr` through the same pipe, which keeps their order.
    pub stdout: Option<Box<dyn Write + Send>>,
    /// Receives standard error. The script goes on if a write fails.
    pub stderr: Box<dyn Write + Send>,
}

impl Streams {
    /// Runs the script without limits. `shell` is a node's command for [`super::shell::exec`].
    ///
    /// # Errors
    /// The shell can't be spawned or waited for.
    pub fn run(self, shell: Command) -> io::Result<ExitStatus> {
        let (mut child, output) = self.spawn(shell, u64::MAX)?;
        child.wait().inspect(|_| output.drain())
    }

    /// Starts the script. Output after the first `max_bytes` or so is counted, but discarded.
    pub(crate) fn spawn(self, mut shell: Command, max_bytes: u64) -> io::Result<(Child, Output)> {
        let mut output = Output::default();
        let stderr = output.pipe_to(self.stderr, max_bytes)?;
        let stdout = match self.stdout {
            Some(stdout) => output.pipe_to(stdout, max_bytes)?,
            None => stderr.try_clone()?,
        };
        let (stdin, writer) = io::pipe()?;
        thread::spawn(move || send(self.script, writer));
        let child = shell.stdin(stdin).stdout(stdout).stderr(stderr).spawn()?;
        Ok((child, output))
    }
}

/// Sends each line as it arrives. Fails if the shell ends before the script.
fn send(script: impl BufRead, mut shell: PipeWriter) -> io::Result<()> {
    let mut rewriter = Rewriter::default();
    for line in script.split(b'\n') {
        shell.write_all(&rewriter.line(&line?))?;
    }
    shell.write_all(&rewriter.finish())
}

/// The output of a script that has started.
#[derive(Default)]
pub(crate) struct Output {
    pipes: Vec<OutputPipe>,
    printed_bytes: Arc<AtomicU64>,
}

impl Output {
    fn pipe_to(&mut self, mut to: Box<dyn Write + Send>, max_bytes: u64) -> io::Result<PipeWriter> {
        let printed_bytes = Arc::clone(&self.printed_bytes);
        let (pipe, writer) = OutputPipe::new(move |chunk| {
            if printed_bytes.fetch_add(chunk.len() as u64, Ordering::Relaxed) <= max_bytes {
                // Keep the script running even if the reader is gone.
                let _ = to.write_all(chunk);
            }
            Ok(())
        })?;
        self.pipes.push(pipe);
        Ok(writer)
    }

    pub(crate) fn printed_bytes(&self) -> u64 {
        self.printed_bytes.load(Ordering::Relaxed)
    }

    /// Copies what has been written so far. Background processes may go on writing.
    pub(crate) fn drain(&self) {
        self.pipes.iter().for_each(OutputPipe::drain);
    }
}
