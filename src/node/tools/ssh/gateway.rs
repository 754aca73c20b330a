//! `ssh` on an exam's `base`. Its hosts have networks of their own, so the client hands its standard
//! streams to the kubedrill outside, which runs the command on the host.
//!
//! The client sends the streams, a [`Login`] as a line of JSON, and then a byte whenever its
//! terminal is resized. Each line that it gets back is an [`Answer`].

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;

use nix::sys::signal::{SigSet, Signal};
use sandbox::guest;
use serde::{Deserialize, Serialize};

/// Exists only on `base`.
pub const SOCKET: &str = "/run/kubedrill-lab/ssh.sock";

/// The exit status of `ssh` itself failing.
pub const FAILED: u8 = 255;

/// What to run, and where.
#[derive(Debug, Serialize, Deserialize)]
pub struct Login {
    pub host: String,
    pub user: String,
    /// A command for the user's shell; `None` starts a login shell.
    pub command: Option<String>,
    /// The value of `TERM`; `None` for no terminal.
    pub term: Option<String>,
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
    let closed = || format!("Connection to {} closed by remote host.", login.host);
    let stream = connect(login, no_input).map_err(|error| {
        let reason = posix::strerror(&error);
        format!("ssh: connect to host {} port 22: {reason}", login.host)
    })?;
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

fn connect(login: &Login, no_input: bool) -> io::Result<UnixStream> {
    let mut stream = UnixStream::connect(SOCKET)?;
    let input = match no_input {
        true => File::open("/dev/null")?.into(),
        false => io::stdin().as_fd().try_clone_to_owned()?,
    };
    let (output, error) = (io::stdout(), io::stderr());
    guest::send_fds(&stream, &[input.as_fd(), output.as_fd(), error.as_fd()])?;
    stream.write_all((serde_json::to_string(login)? + "\n").as_bytes())?;
    let resized = SigSet::from(Signal::SIGWINCH);
    resized.thread_block()?;
    let mut notifier = stream.try_clone()?;
    std::thread::Builder::new()
        .spawn(move || while resized.wait().is_ok() && notifier.write_all(b"w").is_ok() {})?;
    Ok(stream)
}
