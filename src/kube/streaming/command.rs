//! The server's side of exec and attach: versions 4 and 5 of `channel.k8s.io`, and over WebSocket
//! also version 1 and the variants in base64.

use std::time::Duration;

use http::{Request, Response};
use net::BoxFuture;
use net::http::{Body, Incoming};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::link::{Encoding, Framing, Link, QUEUE_LENGTH, Reader, Writer, spawn};
use crate::{spdy, upgrade};

/// SPDY has only the first two.
const PROTOCOLS: [upgrade::Protocol; 6] = [
    ("v5.channel.k8s.io", Encoding::Binary),
    ("v4.channel.k8s.io", Encoding::Binary),
    ("v4.base64.channel.k8s.io", Encoding::Base64Channel),
    ("channel.k8s.io", Encoding::Binary),
    ("base64.channel.k8s.io", Encoding::Base64Channel),
    ("", Encoding::Binary),
];
const STREAM_CREATION_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) const STDIN: u8 = 0;
pub(crate) const STDOUT: u8 = 1;
pub(crate) const STDERR: u8 = 2;
pub(crate) const STATUS: u8 = 3;
pub(crate) const RESIZE: u8 = 4;
/// Followed by the number of the channel to close.
pub(crate) const CLOSE: u8 = 255;

/// The streams that the client asked for.
#[derive(Clone, Copy)]
pub struct Options {
    /// Whether the client sends input.
    pub stdin: bool,
    /// Whether the client wants standard output.
    pub stdout: bool,
    /// Whether the client wants standard error.
    pub stderr: bool,
    /// Whether the command gets a terminal.
    pub tty: bool,
}

/// The streams to a client; `None` for those it didn't ask for.
#[derive(Default)]
pub struct Streams {
    /// The client's input.
    pub stdin: Option<Reader>,
    /// Leads to the client's standard output.
    pub stdout: Option<Writer>,
    /// Leads to the client's standard error.
    pub stderr: Option<Writer>,
    /// The sizes that the client's terminal reports.
    pub sizes: Sizes,
}

/// The sizes of the client's terminal.
#[derive(Default)]
pub struct Sizes {
    reader: Option<Reader>,
    buffer: Vec<u8>,
}

impl Sizes {
    /// The next columns and rows; `None` if there will be no more. Cancel-safe.
    pub async fn receive(&mut self) -> Option<(u16, u16)> {
        loop {
            // The sizes are flat JSON objects.
            while let Some(end) = self.buffer.iter().position(|byte| *byte == b'}') {
                let size: Value = serde_json::from_slice(&self.buffer[..=end]).unwrap_or_default();
                self.buffer.drain(..=end);
                let side = |name: &str| u16::try_from(size[name].as_u64()?).ok();
                if let Some(size) = side("Width").zip(side("Height")) {
                    return Some(size);
                }
            }
            self.buffer.truncate(256);
            self.buffer.extend(self.reader.as_mut()?.recv().await?);
        }
    }
}

/// An exit code, or why the command couldn't run.
pub type ExitResult = Result<i32, String>;

/// Upgrades the connection, calls `run` and sends its outcome. If the client disconnects first,
/// the future is dropped.
pub fn serve(
    mut request: Request<Incoming>,
    options: Options,
    run: Box<dyn FnOnce(Streams) -> BoxFuture<'static, ExitResult> + Send>,
) -> Response<Body> {
    let is_websocket = upgrade::is_websocket(&request);
    let session = move |link, protocol: &'static str| async move {
        let opened = if is_websocket {
            Some(open_channels(link, options).await)
        } else {
            tokio::time::timeout(STREAM_CREATION_TIMEOUT, accept_streams(link, options))
                .await
                .unwrap_or(None)
        };
        let Some((streams, result)) = opened else {
            return;
        };
        let outputs = [streams.stdout.clone(), streams.stderr.clone()];
        let outcome = tokio::select! {
            outcome = run(streams) => outcome,
            () = result.disconnected() => return,
        };
        for output in outputs.into_iter().flatten() {
            output.close().await;
        }
        let status = status(outcome);
        if protocol.starts_with('v') {
            result.send(status.to_string().as_bytes()).await;
        } else if let Some(message) = status["message"].as_str() {
            // Version 1 reports only failures, as text.
            result.send(message.as_bytes()).await;
        }
        result.close().await;
    };
    upgrade::accept(
        &mut request,
        if is_websocket {
            &PROTOCOLS[..]
        } else {
            &PROTOCOLS[..2]
        },
        Box::new(|link, protocol| Box::pin(session(link, protocol))),
    )
}

async fn accept_streams(link: Link, options: Options) -> Option<(Streams, Writer)> {
    let mut session = spdy::Session::new(link);
    let (mut streams, mut result) = (Streams::default(), None);
    let wanted = [
        true,
        options.stdin,
        options.stdout,
        options.stderr,
        options.tty,
    ];
    for _ in 0..wanted.map(u8::from).iter().sum() {
        let stream = session.accept().await?;
        match stream.header("streamtype") {
            "error" => result = Some(stream.writer),
            "stdin" if options.stdin => streams.stdin = Some(stream.reader),
            "stdout" => streams.stdout = Some(stream.writer),
            "stderr" => streams.stderr = Some(stream.writer),
            "resize" => streams.sizes.reader = Some(stream.reader),
            _ => return None,
        }
    }
    Some((streams, result?))
}

async fn open_channels(
    Link {
        mut incoming,
        outgoing,
    }: Link,
    options: Options,
) -> (Streams, Writer) {
    let (input, stdin) = mpsc::channel(QUEUE_LENGTH);
    let (resize, sizes) = mpsc::channel(QUEUE_LENGTH);
    spawn(Box::pin(async move {
        let mut input = Some(input);
        while let Some(message) = incoming.recv().await {
            match (&message[..], &input) {
                ([STDIN, ..], Some(input)) => drop(input.send(message.slice(1..)).await),
                ([RESIZE, ..], _) => drop(resize.send(message.slice(1..)).await),
                ([CLOSE, STDIN], _) => input = None,
                _ => {}
            }
        }
    }));
    let writer = |number| Writer {
        outgoing: outgoing.clone(),
        framing: Framing::Channel(number),
    };
    let streams = Streams {
        stdin: options.stdin.then_some(stdin),
        stdout: options.stdout.then(|| writer(STDOUT)),
        stderr: options.stderr.then(|| writer(STDERR)),
        sizes: Sizes {
            reader: options.tty.then_some(sizes),
            buffer: Vec::new(),
        },
    };
    let result = writer(STATUS);
    // An empty message on the lowest channel tells the client that the connection is ready.
    let lowest = streams
        .stdout
        .as_ref()
        .or(streams.stderr.as_ref())
        .unwrap_or(&result);
    lowest.send(&[]).await;
    (streams, result)
}

fn status(outcome: ExitResult) -> Value {
    match outcome {
        Ok(0) => json!({ "metadata": {}, "status": "Success" }),
        Ok(code) => json!({
            "details": { "causes": [{ "message": code.to_string(), "reason": "ExitCode" }] },
            "message": format!("command terminated with non-zero exit code: exit status {code}"),
            "metadata": {},
            "reason": "NonZeroExitCode",
            "status": "Failure",
        }),
        Err(message) => json!({
            "code": 500,
            "details": { "causes": [{ "message": message }] },
            "message": format!("Internal error occurred: {message}"),
            "metadata": {},
            "reason": "InternalError",
            "status": "Failure",
        }),
    }
}
