//! The `kube-apiserver` program: flags, certificates, the listener.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use component::log;
use component::token::Tokens;
use ipnet::Ipv4Net;
use kube_api::flags::{Flags, Kind, Table};
use kube_api::resources;
use kube_api::storage::MediaType;
use net::BoxFuture;
use net::http::{Handler, Keepalive, Server, ServerOptions};
use net::tls::ServerConfig;
use tokio::net::TcpListener;

use crate::app::{Aggregation, App, Settings};
use crate::audit::Auditor;
use crate::authn::Authenticator;
use crate::authz::Authorizer;
use crate::caches::Caches;
use crate::encryption::Encryption;
use crate::etcd::Etcd;
use crate::filters::{self, Peer};
use crate::kinds::Kinds;
use crate::reloading::Reloading;
use crate::{admission, aggregator, bootstrap, definitions};

mod certificates;
mod checks;

/// The flags of kube-apiserver that kubeadm's manifest uses, and their neighbours.
const FLAGS: Table = Table {
    own: &[
        ("admission-control-config-file", Kind::Value),
        ("advertise-address", Kind::Value),
        ("aggregator-reject-forwarding-redirect", Kind::Switch),
        ("allow-privileged", Kind::Switch),
        ("anonymous-auth", Kind::Switch),
        ("api-audiences", Kind::Value),
        (
            "apiserver-count",
            Kind::Accepted("endpoints follow the servers' leases"),
        ),
        ("audit-log-compress", Kind::Switch),
        ("audit-log-format", Kind::Value),
        ("audit-log-maxage", Kind::Int),
        ("audit-log-maxbackup", Kind::Int),
        ("audit-log-maxsize", Kind::Int),
        ("audit-log-mode", Kind::Value),
        ("audit-log-path", Kind::Value),
        ("audit-policy-file", Kind::Value),
        ("authentication-token-webhook-cache-ttl", Kind::Duration),
        ("authentication-token-webhook-config-file", Kind::Value),
        ("authentication-token-webhook-version", Kind::Value),
        ("authorization-config", Kind::Value),
        ("authorization-mode", Kind::Value),
        ("authorization-policy-file", Kind::Value),
        ("authorization-webhook-cache-authorized-ttl", Kind::Duration),
        (
            "authorization-webhook-cache-unauthorized-ttl",
            Kind::Duration,
        ),
        ("authorization-webhook-config-file", Kind::Value),
        ("authorization-webhook-version", Kind::Value),
        ("bind-address", Kind::Value),
        ("client-ca-file", Kind::Value),
        ("default-not-ready-toleration-seconds", Kind::Int),
        ("default-unreachable-toleration-seconds", Kind::Int),
        ("disable-admission-plugins", Kind::Value),
        ("enable-admission-plugins", Kind::Value),
        ("enable-aggregator-routing", Kind::Switch),
        ("enable-bootstrap-token-auth", Kind::Switch),
        ("encryption-provider-config", Kind::Value),
        (
            "encryption-provider-config-automatic-reload",
            Kind::Refused("the file is only read at startup"),
        ),
        ("etcd-cafile", Kind::Value),
        ("etcd-certfile", Kind::Value),
        ("etcd-compaction-interval", Kind::Duration),
        ("etcd-keyfile", Kind::Value),
        (
            "etcd-prefix",
            Kind::Refused("objects always live under /registry"),
        ),
        ("etcd-servers", Kind::Value),
        ("event-ttl", Kind::Duration),
        (
            "feature-gates",
            Kind::Accepted("the gates are checked, but keep their defaults"),
        ),
        ("kubelet-certificate-authority", Kind::Value),
        ("kubelet-client-certificate", Kind::Value),
        ("kubelet-client-key", Kind::Value),
        ("kubelet-preferred-address-types", Kind::Value),
        ("profiling", Kind::AcceptedSwitch("there is no profiler")),
        ("proxy-client-cert-file", Kind::Value),
        ("proxy-client-key-file", Kind::Value),
        ("request-timeout", Kind::Duration),
        ("requestheader-allowed-names", Kind::Value),
        ("requestheader-client-ca-file", Kind::Value),
        ("requestheader-extra-headers-prefix", Kind::Value),
        ("requestheader-group-headers", Kind::Value),
        ("requestheader-uid-headers", Kind::Value),
        ("requestheader-username-headers", Kind::Value),
        (
            "runtime-config",
            Kind::Accepted("the served versions are fixed"),
        ),
        ("secure-port", Kind::Int),
        ("service-account-issuer", Kind::Value),
        ("service-account-key-file", Kind::Value),
        (
            "service-account-lookup",
            Kind::AcceptedSwitch("accounts are always looked up"),
        ),
        ("service-account-max-token-expiration", Kind::Duration),
        ("service-account-signing-key-file", Kind::Value),
        ("service-cluster-ip-range", Kind::Value),
        ("service-node-port-range", Kind::Value),
        (
            "shutdown-delay-duration",
            Kind::Accepted("the server shuts down immediately"),
        ),
        (
            "storage-backend",
            Kind::Accepted("the backend is always etcd3"),
        ),
        ("storage-media-type", Kind::Value),
        ("tls-cert-file", Kind::Value),
        (
            "tls-cipher-suites",
            Kind::Accepted("the cipher suites are fixed"),
        ),
        (
            "tls-min-version",
            Kind::Accepted("the minimum is always TLS 1.2"),
        ),
        ("tls-private-key-file", Kind::Value),
        ("token-auth-file", Kind::Value),
    ],
    other_flags: include_str!("../flags/kube-apiserver.txt"),
};

/// Runs `kube-apiserver`.
pub fn run_apiserver(args: Vec<OsString>) -> ExitCode {
    component::run("kube-apiserver", args, FLAGS, |flags| {
        Box::pin(serve(flags, Box::pin(component::terminated())))
    })
}

fn network(text: &str) -> Result<Ipv4Net, String> {
    let too_small = "error determining service IP ranges for primary service cidr: \
        the service cluster IP range must be at least 8 IP addresses";
    match text.split(',').next().unwrap_or(text).parse::<Ipv4Net>() {
        Ok(network) if network.prefix_len() <= 29 => Ok(network.trunc()),
        Ok(_) => Err(too_small.into()),
        Err(_) => Err("service-cluster-ip-range[0] is not a valid cidr".into()),
    }
}

fn settings(flags: &Flags) -> Result<Settings, String> {
    validation::allow_privileged(flags.switch("allow-privileged", false));
    let port = flags.number("secure-port", 6443);
    let address = flags
        .get("advertise-address")
        .or(flags.get("bind-address").filter(|a| *a != "0.0.0.0"))
        .unwrap_or("127.0.0.1");
    let ports = flags
        .get("service-node-port-range")
        .unwrap_or("30000-32767");
    let (first, last) = ports.split_once(['-', '+']).unwrap_or((ports, ports));
    let node_ports = (first.parse::<u16>().ok())
        .zip(last.parse().ok())
        .and_then(|(a, b)| {
            Some((
                a,
                if ports.contains('+') {
                    a.checked_add(b)?
                } else {
                    b
                },
            ))
        })
        .filter(|(a, b): &(u16, u16)| a <= b)
        .ok_or_else(|| {
            format!("invalid argument \"{ports}\" for \"--service-node-port-range\" flag")
        })?;
    let mut types = flags.all("kubelet-preferred-address-types");
    if types.is_empty() {
        types = [
            "Hostname",
            "InternalDNS",
            "InternalIP",
            "ExternalDNS",
            "ExternalIP",
        ]
        .map(String::from)
        .to_vec();
    }
    Ok(Settings {
        advertise: address
            .parse()
            .map_err(|_| format!("--advertise-address: \"{address}\" is not an IPv4 address"))?,
        port: u16::try_from(port)
            .map_err(|_| "--secure-port must be between 1 and 65535".to_string())?,
        service_network: network(
            flags
                .get("service-cluster-ip-range")
                .unwrap_or("10.0.0.0/24"),
        )?,
        node_ports,
        storage: storage_media_type(flags)?,
        request_timeout: Duration::from_millis(flags.duration_ms("request-timeout", 60_000)),
        event_ttl: i64::try_from(flags.duration_ms("event-ttl", 3_600_000) / 1000).unwrap_or(3600),
        address_types: types,
        max_token_seconds: i64::try_from(
            flags.duration_ms("service-account-max-token-expiration", 0) / 1000,
        )
        .unwrap_or(0),
    })
}

fn storage_media_type(flags: &Flags) -> Result<MediaType, String> {
    match flags.get("storage-media-type") {
        None | Some(kube_api::protobuf::MEDIA_TYPE) => Ok(MediaType::Protobuf),
        Some("application/json") => Ok(MediaType::Json),
        Some("application/yaml") => {
            Err("--storage-media-type=application/yaml is not supported by kubedrill".to_owned())
        }
        Some(other) => Err(format!(
            "--storage-media-type {} invalid, allowed values: application/json, \
             application/vnd.kubernetes.protobuf, application/yaml",
            go::quote(other)
        )),
    }
}

fn etcd_client(flags: &Flags) -> Result<Etcd, String> {
    let tls =
        certificates::etcd(flags).map_err(|e| format!("error creating storage factory: {e}"))?;
    let etcd = Etcd::new(&flags.all("etcd-servers"), tls)?;
    Ok(match flags.get("encryption-provider-config") {
        Some(path) => etcd.with_encryption(Encryption::load(Path::new(path))?),
        None => etcd,
    })
}

fn tokens(flags: &Flags) -> Result<Tokens, String> {
    let read =
        |path: &str| std::fs::read(path).map_err(|e| format!("open {path}: {}", go::errno(&e)));
    let signing = flags
        .get("service-account-signing-key-file")
        .map(read)
        .transpose()?;
    let verifying = flags
        .all("service-account-key-file")
        .iter()
        .map(|path| read(path))
        .collect::<Result<Vec<_>, _>>()?;
    Tokens::new(
        signing.as_deref(),
        &verifying,
        flags.all("service-account-issuer"),
        flags.all("api-audiences"),
    )
    .map_err(|e| format!("service account keys: {e}"))
}

fn aggregation(flags: &Flags) -> Result<Aggregation, String> {
    let lists = [
        "extra-headers-prefix",
        "group-headers",
        "uid-headers",
        "username-headers",
    ];
    let headers = lists.map(|list| flags.all(&format!("requestheader-{list}")));
    let headers = headers.iter().flatten().filter(|name| !name.is_empty());
    Ok(Aggregation {
        identity: certificates::front_proxy(flags)?,
        identity_headers: headers.map(|name| name.to_lowercase()).collect(),
        routes_to_endpoints: flags.switch("enable-aggregator-routing", false),
        rejects_redirects: flags.switch("aggregator-reject-forwarding-redirect", true),
        discovery: parking_lot::Mutex::default(),
    })
}

fn build(flags: &Flags) -> Result<(App, Reloading<ServerConfig>), String> {
    let settings = settings(flags)?;
    let etcd = etcd_client(flags)?;
    let caches = Caches::new(etcd.clone());
    let server = certificates::server(flags)?;
    let kubelet_tls = certificates::client(
        flags,
        certificates::roots(flags, "kubelet-certificate-authority")?,
        "kubelet-client-certificate",
        "kubelet-client-key",
    )?;
    let app = App {
        authorizer: Authorizer::new(flags, Arc::clone(&caches))?,
        authenticator: Authenticator::new(flags, tokens(flags)?, Arc::clone(&caches))?,
        auditor: Auditor::new(flags)?,
        admission: admission::configure(flags)?,
        settings,
        kinds: Kinds::default(),
        definitions: tokio::sync::Mutex::default(),
        etcd,
        caches,
        kubelet_tls,
        aggregation: aggregation(flags)?,
        bootstrapped: false.into(),
        allocation: tokio::sync::Mutex::new(()),
        stopping: tokio::sync::watch::Sender::new(false),
    };
    Ok((app, server))
}

async fn serve(flags: Flags, mut stop: BoxFuture<'static, ()>) -> Result<(), String> {
    checks::check(&flags)?;
    log::info("server.go", &format!("Version: {}", component::version()));
    log::runtime_settings("server.go");
    let (app, tls_config) = build(&flags)?;
    let app = Arc::new(app);
    let bind = flags.get("bind-address").unwrap_or("0.0.0.0");
    let address: SocketAddr = format!("{bind}:{}", app.settings.port)
        .parse()
        .map_err(|_| format!("--bind-address: \"{bind}\" is not an IP address"))?;
    tokio::select! {
        reached = wait_for_etcd(&app) => reached?,
        // Told to stop before it served anything.
        () = &mut stop => return Ok(()),
    }
    let listener = TcpListener::bind(address).await.map_err(|e| {
        let why = format!("listen tcp {address}: bind: {}", go::errno(&e));
        format!("failed to create listener: failed to listen on {address}: {why}")
    })?;
    log::info_s("shared_informer.go", "Waiting for caches to sync", &[]);
    warm_caches(&app).await;
    log::info_s("shared_informer.go", "Caches are synced", &[]);
    definitions::start(&app).await;
    aggregator::start(&app);
    let interval = Duration::from_millis(flags.duration_ms("etcd-compaction-interval", 300_000));
    tokio::spawn(app.etcd.clone().compact_every(interval));
    // Clients that arrive before the default roles exist would be refused, and back off.
    let _ = tokio::time::timeout(
        Duration::from_secs(2),
        tokio::spawn(populate(Arc::clone(&app), flags)),
    )
    .await;
    log::info(
        "secure_serving.go",
        &format!("Serving securely on {address}"),
    );
    let accept = async {
        loop {
            match listener.accept().await {
                Ok((stream, from)) => {
                    let _ = stream.set_nodelay(true);
                    tokio::spawn(connection(
                        Arc::clone(&app),
                        tls_config.current(),
                        Box::new(stream),
                        from,
                    ));
                }
                Err(error) => {
                    let why = go::errno(&error);
                    log::info(
                        "log.go",
                        &format!("http: Accept error: accept tcp {address}: {why}"),
                    );
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    };
    tokio::select! {
        () = accept => {}
        () = &mut stop => {}
    }
    log::info(
        "secure_serving.go",
        &format!("Stopped listening on {address}"),
    );
    // Watches end, running requests get a moment.
    app.stopping.send_replace(true);
    tokio::time::sleep(Duration::from_millis(50)).await;
    Ok(())
}

/// Creates the objects that every cluster has.
async fn populate(app: Arc<App>, flags: Flags) {
    while let Err(error) = bootstrap::bootstrap(&app).await {
        log::unhandled(
            "storage_rbac.go",
            &format!("unable to initialize clusterroles: {error}"),
        );
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let message = "all system priority classes are created successfully or already exist.";
    log::info("storage_scheduling.go", message);
    app.bootstrapped.store(true, Ordering::Relaxed);
    tokio::spawn(bootstrap::addresses::maintain(Arc::clone(&app)));
    tokio::spawn(bootstrap::maintain(Arc::clone(&app)));
    tokio::spawn(async move { bootstrap::identity::publish(&app, &flags).await });
}

/// Warms the authentication and authorization caches, so that the first requests aren't denied.
/// Gives up quickly if etcd is down.
async fn warm_caches(app: &App) {
    let kinds = [
        &resources::CLUSTER_ROLES,
        &resources::CLUSTER_ROLE_BINDINGS,
        &resources::ROLES,
        &resources::ROLE_BINDINGS,
        &resources::SERVICE_ACCOUNTS,
        &resources::SERVICES,
        &resources::API_SERVICES,
        &resources::PODS,
        &resources::NAMESPACES,
        &resources::CUSTOM_RESOURCE_DEFINITIONS,
        &resources::RESOURCE_QUOTAS,
        &resources::MUTATING_WEBHOOK_CONFIGURATIONS,
        &resources::VALIDATING_WEBHOOK_CONFIGURATIONS,
    ];
    let filled = kinds.map(|resource| {
        let cache = app.cache(resource);
        async move { cache.wait(0, Duration::from_secs(3)).await }
    });
    futures_util::future::join_all(filled).await;
}

/// Like the reference, waits a while for etcd and then gives up, so that the supervisor sees it
/// fail.
async fn wait_for_etcd(app: &App) -> Result<(), String> {
    for _ in 0..20 {
        if app.etcd.probe(Duration::from_secs(1)).await.is_ok() {
            return Ok(());
        }
        for (address, cause) in app.etcd.endpoint_errors() {
            log::warning(
                "logging.go",
                &format!(
                    "[core] grpc: addrConn.createTransport failed to connect to {{Addr: {address:?}, \
                 ServerName: {address:?}, }}. Err: {cause}"
                ),
            );
        }
    }
    Err(
        "error creating storage factory: etcd grpc connection not ready: context deadline exceeded"
            .into(),
    )
}

async fn connection(app: Arc<App>, tls: ServerConfig, stream: net::Stream, from: SocketAddr) {
    let client = match net::tls::accept(tls, stream).await {
        Ok(client) => client,
        Err(error) => {
            // Other errors come from port checks, which only connect.
            if error.cause == Some(net::Cause::Alert) {
                let text = format!("http: TLS handshake error from {from}: {error}");
                log::info("log.go", &text);
            }
            return;
        }
    };
    let peer = Arc::new(Peer {
        address: from.ip(),
        certificates: client.certificates,
    });
    let handler: Handler =
        Arc::new(move |request| Box::pin(filters::handle(app.clone(), peer.clone(), request)));
    let server = Server::new(ServerOptions {
        max_concurrent_streams: 250,
        keepalive: Some(Keepalive {
            interval: Duration::from_secs(30),
            timeout: Duration::from_secs(20),
        }),
    });
    server.serve(client.stream, handler).await;
}
