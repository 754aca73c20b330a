//! The lifecycle of the member and its listeners (`embed.StartEtcd`, `embed.Etcd.Close`).

#[cfg(test)]
pub(super) mod harness;

use std::{fmt::Display, process::ExitCode, sync::Arc, time::Duration};

use etcd_legacy::v2_http::V2Handler;
use etcd_server::{
    http::{
        peer,
        serve::{
            Http2, Listener, Routes, Stop, TlsEndpoint, UnexpectedTls, handler,
            serve as serve_connections,
        },
    },
    info, log, rpc,
    server::{EtcdError, Server, SystemClock},
    transport::{PeerNetwork, Settings},
    warn,
};
use go::url::Url;
use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    task::JoinSet,
};

use super::{
    auto_tls::with_certificates,
    discovery, fatal,
    ports::{ClientPort, Ports, open},
    startup_log::{log_close, log_start, log_urls},
};
use crate::{
    flags::Options,
    http::{
        client::{ClientHandler, monitoring},
        gateway::Gateway,
        gauges,
    },
    rpc::SERVICES,
};

/// How long in-flight requests may take during shutdown.
const GRACE: Duration = Duration::from_secs(2);

/// Why the member failed to start or stopped.
pub(super) struct Failure {
    pub(super) caller: &'static str,
    pub(super) message: &'static str,
    pub(super) error: String,
    /// Whether a new member logs "failed to start etcd" before the fatal line.
    warns_first: bool,
    /// Set where the reference panics.
    panic: Option<Box<EtcdError>>,
}

impl Failure {
    pub(super) fn start(error: impl Display) -> Self {
        Self {
            warns_first: true,
            ..Self::fatal("etcdmain/etcd.go:204", "discovery failed", &error)
        }
    }

    pub(super) fn fatal(caller: &'static str, message: &'static str, error: &dyn Display) -> Self {
        Self {
            caller,
            message,
            error: error.to_string(),
            warns_first: false,
            panic: None,
        }
    }

    /// A startup failure.
    fn member(error: EtcdError) -> Self {
        Self {
            panic: Some(Box::new(error.clone())),
            ..Self::start(error)
        }
    }

    pub(super) fn listener(error: impl Display) -> Self {
        Self::fatal("etcdmain/etcd.go:219", "listener failed", &error)
    }
}

/// Serves until a signal or a fatal error.
pub(super) async fn serve(options: &Options, initialized: bool) -> ExitCode {
    let (mut terminate, mut interrupt) = match (
        signal(SignalKind::terminate()),
        signal(SignalKind::interrupt()),
    ) {
        (Ok(terminate), Ok(interrupt)) => (terminate, interrupt),
        (Err(error), _) | (_, Err(error)) => {
            return fail(
                options,
                initialized,
                &Failure::start(format!("cannot install signal handlers: {error}")),
            );
        }
    };
    let options = &match with_certificates(options) {
        Ok(options) => options,
        Err(failure) => return fail(options, initialized, &failure),
    };
    let starting = async {
        let ports = open(options).await?;
        let discovered = Box::pin(discovery::resolve(options)).await?;
        log_start(&discovered, initialized);
        start(&discovered, ports).await
    };
    let running = tokio::select! {
        running = starting => running,
        (name, code) = wait_for_signal(&mut terminate, &mut interrupt) => {
            info!("osutil/interrupt_unix.go:64", "received signal; shutting down", "signal" => name);
            return ExitCode::from(code);
        }
    };
    let mut running = match running {
        Ok(running) => running,
        Err(failure) => return fail(options, initialized, &failure),
    };
    let ended = tokio::select! {
        ended = running.wait_for_end() => ended,
        (name, code) = wait_for_signal(&mut terminate, &mut interrupt) => End::Signal(name, code),
    };
    finish(options, running, ended).await
}

enum End {
    Signal(&'static str, u8),
    Removed,
    Stopped(Option<EtcdError>),
}

/// Waits for a signal and returns its name and the corresponding exit status.
async fn wait_for_signal(terminate: &mut Signal, interrupt: &mut Signal) -> (&'static str, u8) {
    let (name, code) = tokio::select! {
        _ = terminate.recv() => ("terminated", 143),
        _ = interrupt.recv() => ("interrupt", 130),
    };
    // PID 1 can't die from the signal, so it exits with 0.
    (name, if std::process::id() == 1 { 0 } else { code })
}

/// Reports an error on which etcd would panic; `None` for other errors.
fn panicked(error: &EtcdError) -> Option<ExitCode> {
    let EtcdError::Panic {
        caller,
        message,
        path,
        error,
    } = error
    else {
        return None;
    };
    let fields = [("path", path), ("error", error)];
    let fields = fields
        .iter()
        .filter_map(|(name, value)| Some((*name, log::field(value.as_ref()?))));
    let fields: Vec<_> = fields.collect();
    log::write(log::Level::Panic, None, caller, message, &fields);
    eprintln!("panic: {message}");
    Some(ExitCode::from(2))
}

fn fail(options: &Options, initialized: bool, failure: &Failure) -> ExitCode {
    if let Some(code) = failure.panic.as_deref().and_then(panicked) {
        return code;
    }
    log_close(options, "embed/etcd.go:378", "closing etcd server");
    log_close(options, "embed/etcd.go:380", "closed etcd server");
    if !initialized && failure.warns_first {
        warn!("etcdmain/etcd.go:146", "failed to start etcd", "error" => failure.error);
    }
    fatal(
        failure.caller,
        failure.message,
        &[("error", log::field(&failure.error))],
    );
    ExitCode::FAILURE
}

/// A running member.
struct Running {
    grpc: rpc::Context,
    server: Server,
    network: PeerNetwork,
    clients: (Stop, JoinSet<()>),
    peers: (Stop, JoinSet<()>, Vec<String>),
}

async fn start(options: &Options, ports: Ports) -> Result<Running, Failure> {
    if let (true, Some(stage)) = (options.enable_v2, &options.server.v2_deprecation) {
        return Err(Failure::start(format!(
            "--enable-v2 and --v2-deprecation={stage} are mutually exclusive"
        )));
    }
    // Plain HTTP between peers needs neither certificate nor CA.
    let secure_peers = options
        .server
        .initial_cluster
        .iter()
        .any(|(_, url)| url.starts_with("https://"));
    let tls = match options.peer_tls.client_config() {
        Ok(config) => Some(config),
        Err(error) if secure_peers || !options.peer_tls.is_empty() => {
            return Err(Failure::start(error));
        }
        Err(_) => None,
    };
    let network = PeerNetwork::new(Settings {
        tls,
        peer_urls: options.server.peer_urls.clone(),
        dial_timeout: Duration::from_secs(1) + Duration::from_millis(options.server.election_ms),
        read_timeout: options.raft_read_timeout,
        write_timeout: options.raft_write_timeout,
    });
    let server = Server::start(
        options.server.clone(),
        Arc::new(network.clone()),
        Arc::new(SystemClock::default()),
    )
    .await
    .map_err(Failure::member)?;
    tokio::spawn(gauges::follow_leader(server.clone()));
    if options.extensive_metrics {
        rpc::time_calls();
    }
    let grpc = rpc::Context::new(server.clone(), options.watch_progress_interval, SERVICES);
    let peers = serve_peers(options, &server, &network, &grpc, ports.peers)?;
    let mut clients = (Stop::default(), JoinSet::new());
    serve_metrics(options, &server, ports.metrics, &mut clients);
    log_urls(options, &server);
    let (stopping, mut removed) = (server.stopping(), network.removed());
    let mut running = Running {
        grpc: grpc.clone(),
        server: server.clone(),
        network,
        clients,
        peers,
    };
    tokio::select! {
        ready = server.ready() => ready.map_err(Failure::member)?,
        () = stopping.cancelled() => return Ok(running),
        // The cluster has thrown this member out; it will never be ready.
        _ = removed.wait_for(|removed| *removed) => return Ok(running),
    }
    serve_clients(options, &server, &grpc, ports.clients, &mut running.clients);
    etcd_server::notify_ready();
    Ok(running)
}

fn http2(options: &Options) -> Http2 {
    let (interval, timeout) = (options.keepalive_interval, options.keepalive_timeout);
    Http2 {
        max_concurrent_streams: options.max_concurrent_streams,
        keepalive: (!interval.is_zero() && !timeout.is_zero())
            .then_some(net::http::Keepalive { interval, timeout }),
    }
}

fn serve_peers(
    options: &Options,
    server: &Server,
    network: &PeerNetwork,
    grpc: &rpc::Context,
    ports: Vec<(Listener, Option<TlsEndpoint>)>,
) -> Result<(Stop, JoinSet<()>, Vec<String>), Failure> {
    let transport = network
        .transport()
        .ok_or_else(|| Failure::start("the member did not start its peer transport"))?;
    let http = peer::handler(server.clone(), transport);
    let (stop, mut tasks, mut addresses) = (Stop::default(), JoinSet::new(), Vec::new());
    for (listener, tls) in ports {
        let address = listener.address();
        info!("embed/etcd.go:600", "serving peer traffic", "address" => address);
        info!("embed/etcd.go:572", "cmux::serve", "address" => address);
        addresses.push(address);
        tasks.spawn(serve_connections(
            listener,
            tls,
            UnexpectedTls::BadRequest,
            http2(options),
            Routes {
                grpc: Some(grpc.clone()),
                http: http.clone(),
            },
            stop.clone(),
        ));
    }
    Ok((stop, tasks, addresses))
}

fn serve_clients(
    options: &Options,
    server: &Server,
    grpc: &rpc::Context,
    ports: Vec<ClientPort>,
    clients: &mut (Stop, JoinSet<()>),
) {
    if !options.client_tls.is_empty() {
        info!(
            "embed/etcd.go:735", "starting with client TLS",
            "tls-info" => options.client_tls.to_string(), "cipher-suites" => options.cipher_suites,
        );
    }
    if options.enable_v2 {
        warn!(
            "embed/etcd.go:742",
            "Flag `enable-v2` is deprecated and will get removed in etcd 3.6."
        );
    }
    let split = ports.iter().any(|port| port.http_only);
    for port in ports {
        info!("embed/serve.go:104", "ready to serve client requests");
        let client = Arc::new(ClientHandler {
            server: server.clone(),
            http: port.http_only || !split,
            gateway: options
                .grpc_gateway
                .then(|| Gateway::new(grpc.clone(), options.max_concurrent_streams)),
            v2: options.enable_v2.then(|| V2Handler::new(server.clone())),
            pprof: options.enable_pprof,
            cors: options.cors.clone(),
            host_whitelist: options.host_whitelist.clone(),
        });
        let traffic = match (split, port.http_only) {
            (true, true) => "http",
            (true, false) => "grpc",
            (false, _) => "grpc+http",
        };
        let address = port.listener.address();
        if port.tls.is_some() {
            info!("embed/serve.go:250", "serving client traffic securely", "traffic" => traffic, "address" => address);
        }
        if port.tls.as_ref().is_none_or(|tls| tls.optional) {
            info!(
                "embed/serve.go:188", "serving client traffic insecurely; this is strongly discouraged!",
                "traffic" => traffic, "address" => address,
            );
        }
        let http = handler(move |request| Arc::clone(&client).handle(request));
        clients.1.spawn(serve_connections(
            port.listener,
            port.tls,
            UnexpectedTls::Close,
            http2(options),
            Routes {
                grpc: (!port.http_only).then(|| grpc.clone()),
                http,
            },
            clients.0.clone(),
        ));
    }
}

fn serve_metrics(
    options: &Options,
    server: &Server,
    ports: Vec<(Url, Listener, Option<TlsEndpoint>)>,
    clients: &mut (Stop, JoinSet<()>),
) {
    for (url, listener, tls) in ports {
        info!("embed/etcd.go:871", "serving metrics", "address" => url.to_string());
        let server = server.clone();
        let http = handler(move |request| {
            let server = server.clone();
            async move { monitoring(&server, request).await }
        });
        clients.1.spawn(serve_connections(
            listener,
            tls,
            UnexpectedTls::BadRequest,
            http2(options),
            Routes { grpc: None, http },
            clients.0.clone(),
        ));
    }
}

impl Running {
    async fn wait_for_end(&mut self) -> End {
        let mut removed = self.network.removed();
        tokio::select! {
            failure = self.server.stopped() => End::Stopped(failure),
            Ok(_) = removed.wait_for(|removed| *removed) => End::Removed,
        }
    }
}

async fn finish(options: &Options, mut running: Running, ended: End) -> ExitCode {
    let code = match ended {
        End::Signal(name, code) => {
            info!("osutil/interrupt_unix.go:64", "received signal; shutting down", "signal" => name);
            ExitCode::from(code)
        }
        End::Removed | End::Stopped(Some(EtcdError::Removed)) => {
            let error = EtcdError::Removed.to_string();
            warn!("etcdserver/server.go:1157", "server error", "error" => error);
            warn!(
                "etcdserver/server.go:1158",
                "data-dir used by this member must be removed"
            );
            ExitCode::SUCCESS
        }
        End::Stopped(Some(error)) => panicked(&error).unwrap_or_else(|| {
            fatal(
                "etcdserver/server.go:1139",
                "server error",
                &[("error", log::field(error.to_string()))],
            );
            ExitCode::FAILURE
        }),
        End::Stopped(None) => ExitCode::SUCCESS,
    };
    log_close(options, "embed/etcd.go:378", "closing etcd server");
    // Transfer leadership before stopping, to minimise disruption to clients.
    running.server.transfer_leadership().await;
    running.clients.0.graceful.cancel();
    running.grpc.close_streams();
    if running.server.leader() != 0 {
        // A client can't safely retry a write that is cut off, so let those in flight finish.
        let closed = async { while running.clients.1.join_next().await.is_some() {} };
        let limit = Duration::from_millis(options.server.election_ms);
        let _ = tokio::time::timeout(limit, closed).await;
    }
    let member = running.server.clone();
    let stopping = tokio::spawn(async move { member.stop().await });
    drain(&mut running.clients.1, &running.clients.0).await;
    // No timeout here: the member is flushing to disk.
    let _ = stopping.await;
    for address in &running.peers.2 {
        info!("embed/etcd.go:582", "stopping serving peer traffic", "address" => address);
    }
    running.peers.0.graceful.cancel();
    drain(&mut running.peers.1, &running.peers.0).await;
    for address in &running.peers.2 {
        info!("embed/etcd.go:587", "stopped serving peer traffic", "address" => address);
    }
    log_close(options, "embed/etcd.go:380", "closed etcd server");
    code
}

/// Waits for connections to end, and cuts those that do not.
async fn drain(tasks: &mut JoinSet<()>, stop: &Stop) {
    let all = async { while tasks.join_next().await.is_some() {} };
    if tokio::time::timeout(GRACE, all).await.is_err() {
        stop.now.cancel();
        while tasks.join_next().await.is_some() {}
    }
}
