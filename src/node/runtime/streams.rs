//! The streaming server. Exec, Attach and PortForward return a URL that works once.

use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cri::v1::{AttachRequest, ExecRequest, PortForwardRequest, Url};
use cri::{Result, Status};
use futures_util::future::join;
use http::{Request, Response, StatusCode};
use net::http::{Body, Incoming};
use parking_lot::Mutex;
use sandbox::container::PodNamespaces;
use streaming::Writer;
use streaming::command::{Options, Streams};
use tokio::net::unix::pipe;

use crate::exec;
use crate::log::Context as _;
use crate::records::new_id;
use crate::state::{Runtime, blocking};

const URL_LIFETIME: Duration = Duration::from_secs(60);
const MAX_PENDING: usize = 1000;

enum Action {
    /// `None` attaches to the main process.
    Command(Options, Option<sandbox::Exec>),
    PortForward(PodNamespaces, Vec<u16>),
}

struct Pending {
    path: String,
    issued: Instant,
    /// The container or sandbox.
    id: String,
    action: Action,
}

pub(crate) struct Server {
    runtime: Arc<Runtime>,
    address: std::net::SocketAddr,
    pending: Mutex<Vec<Pending>>,
}

impl Server {
    pub(crate) fn new(runtime: Arc<Runtime>, address: std::net::SocketAddr) -> Self {
        Self {
            runtime,
            address,
            pending: Mutex::default(),
        }
    }

    pub(crate) fn exec(&self, request: ExecRequest) -> Result<Url> {
        let options = Options {
            stdin: request.stdin,
            stdout: request.stdout,
            stderr: request.stderr,
            tty: request.tty,
        };
        let exec = sandbox::Exec {
            tty: request.tty,
            ..sandbox::Exec::new(request.cmd)
        };
        self.command("exec", &request.container_id, options, Some(exec))
    }

    pub(crate) fn attach(&self, request: AttachRequest) -> Result<Url> {
        let options = Options {
            stdin: request.stdin,
            stdout: request.stdout,
            stderr: request.stderr,
            tty: request.tty,
        };
        self.command("attach", &request.container_id, options, None)
    }

    fn command(
        &self,
        verb: &str,
        id: &str,
        options: Options,
        exec: Option<sandbox::Exec>,
    ) -> Result<Url> {
        let task = self.runtime.running_task(id)?;
        if options.tty && options.stderr {
            return Err(Status::invalid_argument(
                "tty and stderr cannot both be true",
            ));
        }
        if !(options.stdin || options.stdout || options.stderr) {
            return Err(Status::invalid_argument(
                "one of stdin, stdout, or stderr must be set",
            ));
        }
        self.issue_url(verb, task.id(), Action::Command(options, exec))
    }

    pub(crate) fn port_forward(&self, request: PortForwardRequest) -> Result<Url> {
        let ports: std::result::Result<_, _> =
            request.port.into_iter().map(u16::try_from).collect();
        let ports = ports.map_err(|_| Status::invalid_argument("a port is out of range"))?;
        let pod = self.runtime.pods.get(&request.pod_sandbox_id)?;
        self.runtime.require_ready(&pod)?;
        self.issue_url(
            "portforward",
            &pod.id,
            Action::PortForward(self.runtime.namespaces(&pod), ports),
        )
    }

    fn issue_url(&self, verb: &str, id: &str, action: Action) -> Result<Url> {
        let path = format!("/{verb}/{:.24}", new_id()?);
        let url = format!("http://{}{path}", self.address);
        let mut pending = self.pending.lock();
        pending.retain(|one| one.issued.elapsed() < URL_LIFETIME);
        if pending.len() >= MAX_PENDING {
            return Err(Status::resource_exhausted(
                "maximum number of in-flight requests exceeded",
            ));
        }
        pending.push(Pending {
            path,
            issued: Instant::now(),
            id: id.to_owned(),
            action,
        });
        Ok(Url { url })
    }

    pub(crate) fn respond(&self, request: Request<Incoming>) -> Response<Body> {
        let found = self
            .pending
            .lock()
            .extract_if(.., |one| one.path == request.uri().path())
            .next();
        let Some(Pending { id, action, .. }) =
            found.filter(|one| one.issued.elapsed() < URL_LIFETIME)
        else {
            return streaming::refuse(StatusCode::NOT_FOUND, "404 page not found");
        };
        let runtime = self.runtime.clone();
        match action {
            Action::Command(options, exec) => streaming::command::serve(
                request,
                options,
                Box::new(|streams| Box::pin(run(runtime, id, exec, streams))),
            ),
            Action::PortForward(pod, ports) => streaming::port_forward::serve(
                request,
                ports,
                Box::new(move |port| Box::pin(connect(id.clone(), pod.clone(), port))),
            ),
        }
    }
}

async fn run(
    runtime: Arc<Runtime>,
    id: String,
    exec: Option<sandbox::Exec>,
    streams: Streams,
) -> Result<i32, String> {
    let (what, outcome) = match exec {
        Some(exec) => (
            "executing command in",
            exec::stream(&runtime, &id, &exec, streams).await,
        ),
        None => (
            "attaching to",
            attach(&runtime, &id, streams).await.map(|()| 0),
        ),
    };
    outcome.map_err(|error| format!("error {what} container: {}", error.message()))
}

/// Ends with the container's output or, unless that closes the container's input, the client's.
async fn attach(runtime: &Runtime, id: &str, streams: Streams) -> Result<()> {
    let Streams {
        stdin,
        stdout,
        stderr,
        mut sizes,
    } = streams;
    let task = Arc::new(runtime.running_task(id)?);
    let spec = task.spec().failed_to("attach")?;
    let (shared, with_stdin) = (task.clone(), spec.stdin && stdin.is_some());
    let attached = blocking(Box::new(move || {
        shared.attach(with_stdin).failed_to("attach")
    }))
    .await?;
    let pipe = attached
        .stdin
        .map(pipe::Sender::from_owned_fd_unchecked)
        .transpose()
        .failed_to("attach")?;
    let input = async {
        if let Some((mut stdin, mut pipe)) = stdin.zip(pipe) {
            streaming::copy_and_shut_down(&mut stdin, &mut pipe).await;
            // A failed write means that the container is exiting, and its output is still to come.
            if (spec.tty || !spec.stdin_once) && task.pid().is_some() {
                return;
            }
        }
        std::future::pending().await
    };
    let resize = async {
        while let Some((columns, rows)) = sizes.receive().await {
            let task = task.clone();
            let _ = blocking(Box::new(move || {
                task.resize(columns, rows).failed_to("resize")
            }))
            .await;
        }
        std::future::pending().await
    };
    tokio::select! {
        (out, err) = join(copy(attached.stdout, stdout), copy(attached.stderr, stderr)) => {
            out.and(err).failed_to("attach")
        }
        () = input => Ok(()),
        () = resize => Ok(()),
    }
}

async fn copy(source: UnixStream, writer: Option<Writer>) -> std::io::Result<()> {
    let mut source = tokio::net::UnixStream::from_std(source)?;
    match writer {
        Some(writer) => writer.send_all(&mut source).await,
        None => drop(tokio::io::copy(&mut source, &mut tokio::io::sink()).await),
    }
    Ok(())
}

async fn connect(id: String, pod: PodNamespaces, port: u16) -> Result<net::Stream, String> {
    let what = format!(
        "connect to localhost:{port} inside namespace {id:?}, IPv4: dial tcp4 127.0.0.1:{port}: connect"
    );
    let dial = move || {
        let stream = pod.connect(port).and_then(|stream| {
            stream.set_nonblocking(true)?;
            tokio::net::TcpStream::from_std(stream)
        });
        stream.map_err(|error| go::errno(&error)).failed_to(&what)
    };
    match blocking(Box::new(dial)).await {
        Ok(stream) => Ok(Box::new(stream)),
        Err(error) => Err(format!(
            "error forwarding port {port} to pod {id}, uid : {}",
            error.message()
        )),
    }
}
