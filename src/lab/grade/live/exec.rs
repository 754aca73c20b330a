//! Runs a command in a container through the API, as `kubectl exec` does.

use std::{io, sync::mpsc};

use kube_client::Client;
use streaming::client::command::{PROTOCOL, Session};
use streaming::{Link, Role};

/// How much of each output stream is kept.
const MAX_OUTPUT_BYTES: usize = 1 << 16;

/// The result of a command.
pub(crate) struct ExecOutput {
    /// The start of standard output and standard error, interleaved.
    pub output: String,
    /// Why it failed; `None` if it exited with 0.
    pub failure: Option<String>,
}

/// Passes on the start of a stream and discards the rest.
struct Capture {
    chunks: mpsc::Sender<Vec<u8>>,
    room_bytes: usize,
}

impl io::Write for Capture {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let kept = &data[..data.len().min(self.room_bytes)];
        self.room_bytes -= kept.len();
        if !kept.is_empty() {
            self.chunks.send(kept.to_vec()).map_err(io::Error::other)?;
        }
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(super) async fn run(client: &Client, path: &str) -> Result<ExecOutput, String> {
    let headers = streaming::client::handshake(PROTOCOL);
    let headers = headers
        .each_ref()
        .map(|(name, value)| (*name, value.as_str()));
    let upgraded = client.upgrade(path, &headers).await;
    let (_, stream) = upgraded.map_err(|error| error.to_string())?;
    let (sender, chunks) = mpsc::channel();
    let capture = || {
        Box::new(Capture {
            chunks: sender.clone(),
            room_bytes: MAX_OUTPUT_BYTES,
        })
    };
    let mut session = Session {
        stdout: capture(),
        stderr: capture(),
        ..Session::from_stdio(false, false)
    };
    let ended = session
        .run(Link::websocket(stream, Role::Client).await)
        .await;
    let output: Vec<u8> = chunks.try_iter().flatten().collect();
    Ok(ExecOutput {
        output: String::from_utf8_lossy(&output).into_owned(),
        failure: ended.err().map(|error| error.to_string()),
    })
}
