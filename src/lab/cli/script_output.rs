//! Keeps scripts on nodes away from the user's terminal. A process that held it could read what is
//! typed there, so scripts write to a pipe instead, which is copied through a filter.

use std::{
    io::{self, IsTerminal, Read, Write},
    process::Command,
    sync::mpsc,
    thread,
    time::Duration,
};

use sandbox::TerminalFilter;

/// How long to wait for remaining output after a script exits. Its background processes may keep
/// the pipe open forever.
pub const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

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
pub struct ScriptOutput(mpsc::Receiver<()>);

impl ScriptOutput {
    /// Connects the output streams of `command` to ours. With `only_stderr`, both go to standard
    /// error. Streams that aren't terminals are passed on as they are.
    ///
    /// # Errors
    /// No pipe can be created.
    pub fn connect(command: &mut Command, only_stderr: bool) -> io::Result<Self> {
        let (end, ended) = mpsc::channel();
        let guards_stderr = io::stderr().is_terminal();
        let guards_stdout = match only_stderr {
            true => guards_stderr,
            false => io::stdout().is_terminal(),
        };
        if only_stderr {
            command.stdout(io::stderr());
        }
        if !guards_stdout && !guards_stderr {
            return Ok(Self(ended));
        }
        let (reader, writer) = io::pipe()?;
        if guards_stdout {
            command.stdout(writer.try_clone()?);
        }
        if guards_stderr {
            command.stderr(writer);
        }
        thread::spawn(move || {
            match guards_stderr {
                true => copy(reader, io::stderr()),
                false => copy(reader, io::stdout()),
            }
            drop(end);
        });
        Ok(Self(ended))
    }

    /// Waits for the rest of the output. The command must have been dropped, as it holds the pipe.
    pub fn drain(self) {
        // Nothing is ever sent: the channel closes when the stream has ended.
        let _ = self.0.recv_timeout(DRAIN_TIMEOUT);
    }
}

fn copy(mut reader: impl Read, terminal: impl Write) {
    let mut terminal = Filtered::new(terminal);
    let mut buffer = [0; 1 << 14];
    loop {
        match reader.read(&mut buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Ok(0) | Err(_) => return,
            // Keep the script running even if the terminal is gone.
            Ok(count) => drop(terminal.write_all(&buffer[..count]).and(terminal.flush())),
        }
    }
}

/// The last `max_bytes` of a file of output, which a script may have made very long.
///
/// # Errors
/// It can't be read.
pub fn tail(file: &mut std::fs::File, max_bytes: u64) -> io::Result<String> {
    let start = file.metadata()?.len().saturating_sub(max_bytes);
    io::Seek::seek(file, io::SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
