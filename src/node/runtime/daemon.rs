//! Startup and shutdown. Containers keep running without the daemon.

use std::fs;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cri::Result;
use net::http::{Handler, Server};
use tokio::net::{TcpListener, UnixListener};
use tokio::signal::unix::{SignalKind, signal};

use crate::config::Config;
use crate::log::{self, Context as _};
use crate::state::{Runtime, spawn};
use crate::{containers, rpc, streams};

pub(crate) fn run(config: Config) -> Result<(), String> {
    let executor = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| error.to_string())?;
    let outcome = executor.block_on(serve(config));
    // A handler may be waiting out a long grace period.
    executor.shutdown_background();
    outcome.map_err(|error| error.message().to_owned())
}

async fn serve(config: Config) -> Result<()> {
    let start = Instant::now();
    log::info("starting containerd");
    let mut terminate = signal(SignalKind::terminate()).failed_to("handle signals")?;
    let _locks = (lock(&config.root)?, lock(&config.state)?);
    let address = config.address.clone();
    let listener = listen(&address)
        .map_err(|error| {
            format!(
                "listen unix {}: bind: {}",
                address.display(),
                go::errno(&error)
            )
        })
        .failed_to("get listener for main endpoint")?;
    let tcp = TcpListener::bind(&config.stream_address)
        .await
        .failed_to("start streaming server")?;
    let runtime = Arc::new(Runtime::load(config)?);
    containers::recover(&runtime)?;

    let streams = Arc::new(streams::Server::new(
        runtime.clone(),
        tcp.local_addr().failed_to("start streaming server")?,
    ));
    let shared = streams.clone();
    spawn(Server::default().listen(
        tcp,
        None,
        Arc::new(move |request| Box::pin(std::future::ready(shared.respond(request)))),
    ));
    let handler: Handler = Arc::new(move |request| {
        Box::pin(rpc::handle_request(
            runtime.clone(),
            streams.clone(),
            request,
        ))
    });
    spawn(Box::pin(accept(listener, handler)));

    log::info(&format!(
        "containerd successfully booted in {:.6}s",
        start.elapsed().as_secs_f64()
    ));
    if let Some(path) = std::env::var_os("NOTIFY_SOCKET") {
        UnixDatagram::unbound()
            .and_then(|socket| socket.send_to(b"READY=1", path))
            .failed_to("notify systemd")?;
    }
    terminate.recv().await;
    log::info("Stop CRI service");
    let _ = fs::remove_file(address);
    Ok(())
}

/// Creates a directory for root alone, and keeps other daemons out of it.
fn lock(dir: &Path) -> Result<fs::File> {
    let what = format!("lock {}", dir.display());
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .failed_to(&what)?;
    let file = fs::File::open(dir).failed_to(&what)?;
    file.try_lock()
        .or(Err("another containerd is using it"))
        .failed_to(&what)?;
    Ok(file)
}

fn listen(path: &Path) -> std::io::Result<UnixListener> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    if UnixStream::connect(path).is_err() {
        // A killed daemon leaves its socket behind.
        let _ = fs::remove_file(path);
    }
    let listener = UnixListener::bind(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o660))?;
    Ok(listener)
}

async fn accept(listener: UnixListener, handler: Handler) {
    loop {
        let handler = handler.clone();
        match listener.accept().await {
            Ok((stream, _)) => spawn(Box::pin(async {
                Server::default().serve(Box::new(stream), handler).await
            })),
            // Usually the process is out of file descriptors until a connection closes.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}
