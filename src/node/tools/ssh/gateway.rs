//! `ssh` on an exam's `base`. Its hosts have networks of their own, so the client hands its standard
//! streams to the kubedrill outside, which runs the command on the host.
//!
//! The client sends the streams, a [`Login`] as a line of JSON, and then a byte whenever its
//! terminal is resized. Each line that it gets back is an [`Answer`]. A login without a terminal
//! takes only pipes, because the host gets the streams themselves.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::FileTypeExt as _;
use std::os::unix::net::UnixStream;
use std::thread;

use nix::sys::signal::{SigSet, Signal};
use sandbox::{OutputPipe, guest};
use serde::{Deserialize, Serialize};

/// Exists only on `base`.
pub const SOCKET: &str = "/run/kubedrill-lab/ssh.sock";

/// The exit status of `ssh` itself failing.
pub const FAILED: u8 = 255;

/// What to run, and where.
#[derive(Debug, Serialize, Deserialize)]
pub struct Login {
    /// The machine to log in to.
    pub host: String,
    /// The user to log in as.
    pub user: String,
    /// A command for the user's shell; `None` starts a login shell.
    pub command: Option<String>,
    /// The value of `TERM`; `None` for no terminal.
    pub term: Option<String>,
}

impl Login {
    /// Whether `stream` may be one of its standard streams. Through a file or a directory, a node
    /// could reach what is outside it. With a terminal, the node gets a new one and none of the streams.
    pub fn takes(&self, stream: &File) -> bool {
        self.term.is_some()
            || stream
                .metadata()
                .is_ok_and(|found| found.file_type().is_fifo())
    }
}

/// A line for the client.
#[derive(Debug, Serialize, Deserialize)]
pub enum Answer {
    /// Why the user has to wait. `-q` hides it.
    Note(String),
    /// The last line, if the command has run.
    Exit(u8),
    /// The last line, if it hasn't, or was cut off.
    Failure(String),
}

/// Logs in, and returns the command's exit status.
pub(super) fn log_in(login: &Login, no_input: bool, is_quiet: bool) -> Result<u8, String> {
    let failed = |error| {
        let reason = posix::strerror(&error);
        format!("ssh: connect to host {} port 22: {reason}", login.host)
    };
    let mut pipes = Vec::new();
    let streams = standard_streams(login, no_input, &mut pipes);
    let stream = streams.and_then(|streams| connect(login, &streams));
    let status = await_exit(stream.map_err(failed)?, login, is_quiet);
    pipes.iter().for_each(OutputPipe::drain);
    status
}

fn await_exit(stream: UnixStream, login: &Login, is_quiet: bool) -> Result<u8, String> {
    let closed = || format!("Connection to {} closed by remote host.", login.host);
    for line in BufReader::new(stream).lines().map_while(Result::ok) {
        match serde_json::from_str(&line).map_err(|_| closed())? {
            Answer::Note(_) if is_quiet => {}
            Answer::Note(text) => eprintln!("{text}"),
            Answer::Failure(text) => return Err(text),
            Answer::Exit(status) => {
                if login.term.is_some() && !is_quiet {
                    eprintln!("Connection to {} closed.", login.host);
                }
                return Ok(status);
            }
        }
    }
    Err(closed())
}

/// The streams to send: ours if the login takes them, and otherwise pipes that threads copy.
fn standard_streams(
    login: &Login,
    no_input: bool,
    pipes: &mut Vec<OutputPipe>,
) -> io::Result<[File; 3]> {
    let duplicate = |fd: BorrowedFd<'_>| fd.try_clone_to_owned().map(File::from);
    let mut input = match no_input {
        true => File::open("/dev/null")?,
        false => duplicate(io::stdin().as_fd())?,
    };
    if !login.takes(&input) {
        let (reader, mut writer) = io::pipe()?;
        let mut ours = std::mem::replace(&mut input, duplicate(reader.as_fd())?);
        // It may wait for input forever, so it isn't joined.
        thread::Builder::new().spawn(move || while copy_chunk(&mut ours, &mut writer) {})?;
    }
    let mut output = |fd: BorrowedFd<'_>| {
        let ours = duplicate(fd)?;
        if login.takes(&ours) {
            return Ok(ours);
        }
        let (pipe, writer) = OutputPipe::new(move |chunk| (&ours).write_all(chunk))?;
        pipes.push(pipe);
        duplicate(writer.as_fd())
    };
    Ok([
        input,
        output(io::stdout().as_fd())?,
        output(io::stderr().as_fd())?,
    ])
}

/// Returns whether to go on. Unlike `io::copy`, it doesn't lock a pipe while it waits for input.
fn copy_chunk(from: &mut impl io::Read, to: &mut impl io::Write) -> bool {
    let mut chunk = [0; 1 << 14];
    matches!(from.read(&mut chunk), Ok(count @ 1..) if to.write_all(&chunk[..count]).is_ok())
}

fn connect(login: &Login, streams: &[File; 3]) -> io::Result<UnixStream> {
    let mut stream = UnixStream::connect(SOCKET)?;
    guest::send_fds(&stream, &streams.each_ref().map(File::as_fd))?;
    stream.write_all((serde_json::to_string(login)? + "\n").as_bytes())?;
    let resized = SigSet::from(Signal::SIGWINCH);
    resized.thread_block()?;
    let mut notifier = stream.try_clone()?;
    thread::Builder::new()
        .spawn(move || while resized.wait().is_ok() && notifier.write_all(b"w").is_ok() {})?;
    Ok(stream)
}
