//! Runs further processes in a container.

use std::process::Stdio;
use std::time::Duration;

use cri::v1::{ExecSyncRequest, ExecSyncResponse};
use cri::{Result, Status};
use sandbox::container::Window;
use streaming::command::Streams;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::log::Context as _;
use crate::state::Runtime;

/// How long to wait for more output after the exit. Background processes may keep the pipes open.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for the size of the client's terminal, so that the program starts with it.
const SIZE_TIMEOUT: Duration = Duration::from_millis(100);
/// The rest is discarded, so that the response fits into one gRPC message.
const MAX_OUTPUT_BYTES: usize = (8 << 20) - 64;
const OPERATION: &str = "exec in container";

/// It is killed when dropped.
struct Process {
    child: Child,
    failure: pipe::Receiver,
}

impl Process {
    fn start(
        runtime: &Runtime,
        id: &str,
        exec: &sandbox::Exec,
        has_stdin: bool,
        size: Option<(u16, u16)>,
    ) -> Result<(Process, Option<Window>)> {
        let task = runtime.running_task(id)?;
        let (theirs, failure) = pipe::pipe().failed_to(OPERATION)?;
        let (command, window) = task
            .exec(exec, theirs.into_nonblocking_fd().failed_to(OPERATION)?)
            .failed_to(OPERATION)?;
        if let (Some(window), Some((columns, rows))) = (&window, size) {
            window.resize(columns, rows);
        }
        let child = Command::from(command)
            .stdin(if has_stdin || exec.tty {
                Stdio::piped()
            } else {
                Stdio::null()
            })
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .failed_to(OPERATION)?;
        Ok((Process { child, failure }, window))
    }

    /// The next piece of standard output (0) or standard error (1); `None` at the end of both.
    async fn read(&mut self) -> Option<(usize, Vec<u8>)> {
        let (mut stdout, mut stderr) = (self.child.stdout.take()?, self.child.stderr.take()?);
        let output = async {
            tokio::select! {
                Some(data) = read_some(&mut stdout) => Some((0, data)),
                Some(data) = read_some(&mut stderr) => Some((1, data)),
                else => None,
            }
        };
        let drained = async {
            let _ = self.child.wait().await;
            tokio::time::sleep(DRAIN_TIMEOUT).await;
        };
        let piece = tokio::select! {
            biased;
            piece = output => piece,
            () = drained => None,
        };
        (self.child.stdout, self.child.stderr) = (Some(stdout), Some(stderr));
        piece
    }

    async fn exit_code(&mut self) -> Result<i32> {
        let status = self.child.wait().await.failed_to(OPERATION)?;
        match read_some(&mut self.failure).await {
            None => Ok(status.code().unwrap_or(137)),
            Some(reason) => Err(String::from_utf8_lossy(&reason)).failed_to(
                "exec in container: failed to start exec: OCI runtime exec failed: exec failed: \
                 unable to start container process",
            ),
        }
    }
}

async fn read_some(source: &mut (dyn AsyncRead + Send + Unpin)) -> Option<Vec<u8>> {
    let mut data = Vec::with_capacity(32 << 10);
    (source.read_buf(&mut data).await.ok()? > 0).then_some(data)
}

/// Runs a command and collects its output.
pub(crate) async fn sync(runtime: &Runtime, request: ExecSyncRequest) -> Result<ExecSyncResponse> {
    let (mut process, _) = Process::start(
        runtime,
        &request.container_id,
        &sandbox::Exec::new(request.cmd),
        false,
        None,
    )?;
    let collect = async {
        let mut outputs = [Vec::new(), Vec::new()];
        while let Some((index, data)) = process.read().await {
            outputs[index].extend_from_slice(&data);
            outputs[index].truncate(MAX_OUTPUT_BYTES);
        }
        let [stdout, stderr] = outputs;
        Ok(ExecSyncResponse {
            stdout,
            stderr,
            exit_code: process.exit_code().await?,
        })
    };
    let limit = match request.timeout {
        seconds @ 1.. => Duration::from_secs(seconds as u64),
        _ => Duration::MAX,
    };
    if let Ok(response) = timeout(limit, collect).await {
        return response;
    }
    process.child.kill().await.failed_to(OPERATION)?;
    let limit = go::duration(limit);
    Err(Status::deadline_exceeded(format!(
        "failed to {OPERATION}: timeout {limit} exceeded: context deadline exceeded"
    )))
}

/// Runs a command with a client's streams, and returns its exit code.
pub(crate) async fn stream(
    runtime: &Runtime,
    id: &str,
    exec: &sandbox::Exec,
    streams: Streams,
) -> Result<i32> {
    let Streams {
        stdin,
        stdout,
        stderr,
        mut sizes,
    } = streams;
    let size = timeout(SIZE_TIMEOUT, sizes.receive()).await.unwrap_or(None);
    let (mut process, window) = Process::start(runtime, id, exec, stdin.is_some(), size)?;
    let mut pipe = process.child.stdin.take();
    let input = async {
        if let Some(mut stdin) = stdin
            && let Some(mut pipe) = pipe.take()
        {
            streaming::copy_and_shut_down(&mut stdin, &mut pipe).await;
        }
    };
    let resize = async {
        while let (Some(window), Some((columns, rows))) = (&window, sizes.receive().await) {
            window.resize(columns, rows);
        }
        std::future::pending::<()>().await;
    };
    let output = async {
        while let Some((index, data)) = process.read().await {
            if let Some(writer) = [&stdout, &stderr][index] {
                writer.send(&data).await;
            }
        }
    };
    tokio::select! {
        () = output => {}
        _ = futures_util::future::join(input, resize) => {}
    }
    process.exit_code().await
}
