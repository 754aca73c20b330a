//! The client's side of exec and attach.

use std::fmt;
use std::future::pending;
use std::io::{self, Read, Write};

use bytes::Bytes;
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::terminal::{DetachKeys, RawTerminal};
use crate::command::{CLOSE, RESIZE, STATUS, STDERR, STDIN, STDOUT};
use crate::link::{Link, Reader};
use net::BoxFuture;

/// The WebSocket subprotocol.
pub const PROTOCOL: &str = "v5.channel.k8s.io";

/// Why a session didn't succeed.
pub enum Error {
    /// The command's exit code, which isn't 0.
    Exit(u8),
    /// The command couldn't run, or the connection broke.
    Remote(String),
    /// The output couldn't be written.
    Local(io::Error),
    /// SIGTERM arrived while the terminal was in raw mode.
    Terminated,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(code) => write!(f, "command terminated with exit code {code}"),
            Self::Remote(message) => f.write_str(message),
            Self::Local(error) => error.fmt(f),
            Self::Terminated => f.write_str("terminated"),
        }
    }
}

/// The local ends of a command's streams.
pub struct Session {
    /// Read by a thread, which may outlive the session.
    pub stdin: Option<Box<dyn Read + Send>>,
    /// Receives the command's standard output.
    pub stdout: Box<dyn Write + Send>,
    /// Receives the command's standard error.
    pub stderr: Box<dyn Write + Send>,
    /// Whether to put the terminal into raw mode and report its size.
    pub tty: bool,
    /// The keys that end the session; `None` passes all input on.
    pub detach_keys: Option<DetachKeys>,
    /// Set once any output has arrived.
    pub has_output: bool,
}

impl Session {
    /// A session on this process's standard streams.
    pub fn from_stdio(stdin: bool, tty: bool) -> Self {
        Self {
            stdin: stdin.then(|| Box::new(io::stdin()) as _),
            stdout: Box::new(io::stdout()),
            stderr: Box::new(io::stderr()),
            tty,
            detach_keys: None,
            has_output: false,
        }
    }

    /// Copies the streams until the command ends or the user detaches.
    pub fn run(&mut self, link: Link) -> BoxFuture<'_, Result<(), Error>> {
        let (stdin, keys) = (self.stdin.take(), self.detach_keys.take());
        Box::pin(async move {
            let terminal = self.tty.then(RawTerminal::enter).flatten();
            // A process that was already running redraws its prompt if the size changes.
            let redraw = keys.is_some();
            tokio::select! {
                biased;
                outcome = watch_terminal(terminal, redraw, &link.outgoing) => {
                    Err(outcome.map_or_else(Error::Local, |()| Error::Terminated))
                }
                () = send_input(stdin, keys, &link.outgoing) => Ok(()),
                outcome = self.receive(link.incoming) => outcome,
            }
        })
    }

    async fn receive(&mut self, mut incoming: Reader) -> Result<(), Error> {
        while let Some(message) = incoming.recv().await {
            let (sink, data) = match &message[..] {
                [STDOUT, data @ ..] => (&mut self.stdout, data),
                [STDERR, data @ ..] => (&mut self.stderr, data),
                [STATUS, status @ ..] if !status.is_empty() => return outcome(status),
                _ => continue,
            };
            self.has_output |= !data.is_empty();
            sink.write_all(data)
                .and_then(|()| sink.flush())
                .map_err(Error::Local)?;
        }
        let cause = "websocket: close 1006 (abnormal closure): unexpected EOF";
        Err(Error::Remote(format!(
            "error reading from error stream: next reader: {cause}"
        )))
    }
}

/// A broken connection is reported by the receiving side.
async fn send(outgoing: &mpsc::Sender<Bytes>, channel: u8, data: &[u8]) {
    let _ = outgoing.send([&[channel], data].concat().into()).await;
}

/// Returns only if the user detaches.
async fn send_input(
    stdin: Option<Box<dyn Read + Send>>,
    mut keys: Option<DetachKeys>,
    outgoing: &mpsc::Sender<Bytes>,
) {
    let Some(mut stdin) = stdin else {
        return pending().await;
    };
    let (sender, mut chunks) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut buffer = vec![0; 32 << 10];
        while let Ok(length @ 1..) = stdin.read(&mut buffer) {
            if sender
                .blocking_send(Bytes::copy_from_slice(&buffer[..length]))
                .is_err()
            {
                return;
            }
        }
    });
    while let Some(mut chunk) = chunks.recv().await {
        if let Some(keys) = &mut keys {
            let Some(passed) = keys.filter(&chunk) else {
                return;
            };
            chunk = passed.into();
        }
        send(outgoing, STDIN, &chunk).await;
    }
    send(outgoing, CLOSE, &[STDIN]).await;
    pending().await
}

/// Reports each new size. Returns on SIGTERM, so that the terminal is restored.
async fn watch_terminal(
    terminal: Option<RawTerminal>,
    mut redraw: bool,
    outgoing: &mpsc::Sender<Bytes>,
) -> io::Result<()> {
    let Some(terminal) = terminal else {
        return pending().await;
    };
    let mut resized = signal(SignalKind::window_change())?;
    let mut terminated = signal(SignalKind::terminate())?;
    loop {
        let (columns, rows) = terminal.size();
        let columns = columns.saturating_add(redraw.into());
        let size = format!(r#"{{"Width":{columns},"Height":{rows}}}"#);
        send(outgoing, RESIZE, size.as_bytes()).await;
        if !std::mem::take(&mut redraw) {
            tokio::select! {
                _ = resized.recv() => {}
                _ = terminated.recv() => return Ok(()),
            }
        }
    }
}

fn outcome(status: &[u8]) -> Result<(), Error> {
    let status: Value = serde_json::from_slice(status).unwrap_or_default();
    if status["status"] == "Success" {
        return Ok(());
    }
    let cause = &status["details"]["causes"][0];
    let message = status["message"]
        .as_str()
        .unwrap_or("error stream protocol error: unknown error");
    Err(match cause["message"].as_str().map(str::parse) {
        Some(Ok(code)) if cause["reason"] == "ExitCode" => Error::Exit(code),
        _ => Error::Remote(message.to_owned()),
    })
}
