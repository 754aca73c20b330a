//! The `kube-apiserver` program: flags, certificates, the listener.

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use go::klog;
use kube_api::flags::{Flags, Kind, Table};
use kube_api::resources;
use net::BoxFuture;
use net::http::{Handler, Keepalive, Server, ServerOptions};
use net::tls::ServerConfig;
use serde_json::Value;
use tokio::net::TcpListener;

use crate::app::{App, Caches, Settings};
use crate::authn::Authenticator;
use crate::authz::Authorizer;
use crate::encryption::Encryption;
use crate::etcd::Etcd;
use crate::fresh::Fresh;
use crate::kinds::Kinds;
use crate::token::Tokens;

mod certificates;

const NO_CLOUD: &str = "cloud providers are not implemented";

/// The flags of kube-apiserver that kubeadm's manifest uses, and their neighbours.
const FLAGS: Table = Table {
    own: &[
        ("advertise-address", Kind::Value),
        (
            "allow-privileged",
            Kind::AcceptedSwitch("privileged containers are always allowed"),
        ),
        ("anonymous-auth", Kind::Switch),
        ("api-audiences", Kind::Value),
        (
            "apiserver-count",
            Kind::Accepted("endpoints are merged, not counted"),
        ),
        (
            "audit-log-path",
            Kind::Refused("audit logging is not implemented"),
        ),
        (
            "audit-policy-file",
            Kind::Refused("audit logging is not implemented"),
        ),
        ("authorization-mode", Kind::Value),
        ("bind-address", Kind::Value),
        ("client-ca-file", Kind::Value),
        ("cloud-config", Kind::Refused(NO_CLOUD)),
        ("cloud-provider", Kind::Refused(NO_CLOUD)),
        (
            "default-not-ready-toleration-seconds",
            Kind::Accepted("the default of 300 is used"),
        ),
        (
            "default-unreachable-toleration-seconds",
            Kind::Accepted("the default of 300 is used"),
        ),
        ("disable-admission-plugins", Kind::Value),
        ("enable-admission-plugins", Kind::Value),
        (
            "enable-bootstrap-token-auth",
            Kind::AcceptedSwitch("bootstrap tokens are not implemented"),
        ),
        ("encryption-provider-config", Kind::Value),
        (
            "encryption-provider-config-automatic-reload",
            Kind::Refused("the file is only read at startup"),
        ),
        ("etcd-cafile", Kind::Value),
        ("etcd-certfile", Kind::Value),
        ("etcd-keyfile", Kind::Value),
        (
            "etcd-prefix",
            Kind::Refused("objects always live under /registry"),
        ),
        ("etcd-servers", Kind::Value),
        ("event-ttl", Kind::Duration),
        (
            "feature-gates",
            Kind::Accepted("feature gates are fixed at the 1.32 defaults"),
        ),
        ("kubelet-certificate-authority", Kind::Value),
        ("kubelet-client-certificate", Kind::Value),
        ("kubelet-client-key", Kind::Value),
        ("kubelet-preferred-address-types", Kind::Value),
        ("profiling", Kind::AcceptedSwitch("there is no profiler")),
        (
            "proxy-client-cert-file",
            Kind::Accepted("API aggregation is not implemented"),
        ),
        (
            "proxy-client-key-file",
            Kind::Accepted("API aggregation is not implemented"),
        ),
        (
            "request-timeout",
            Kind::Accepted("requests time out when etcd does not respond"),
        ),
        ("requestheader-allowed-names", Kind::Value),
        ("requestheader-client-ca-file", Kind::Value),
        (
            "requestheader-extra-headers-prefix",
            Kind::Accepted("extra headers are not read"),
        ),
        (
            "requestheader-group-headers",
            Kind::Accepted("the header is always X-Remote-Group"),
        ),
        (
            "requestheader-username-headers",
            Kind::Accepted("the header is always X-Remote-User"),
        ),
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
        (
            "storage-media-type",
            Kind::Accepted("objects are stored as application/json"),
        ),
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
        (
            "token-auth-file",
            Kind::Refused("static tokens are not implemented"),
        ),
    ],
    beyond: include_str!("flags/kube-apiserver.txt"),
};

/// Runs `kube-apiserver`.
pub fn run_apiserver(args: Vec<OsString>) -> ExitCode {
    component::run("kube-apiserver", args, FLAGS, |flags| {
        Box::pin(serve(
            flags,
            Kinds::default(),
            Box::pin(component::terminated()),
        ))
    })
}

/// Runs the server on the caller's runtime until that shuts down, and leaves signals alone. The
/// caller changes what is served through `kinds`. `args` doesn't include the program's name.
///
/// # Errors
/// The flags are invalid or the port is taken.
pub fn embedded(args: Vec<String>, kinds: Kinds) -> BoxFuture<'static, Result<(), String>> {
    Box::pin(async move {
        let flags = FLAGS.parse(&args)?;
        serve(flags, kinds, Box::pin(std::future::pending())).await
    })
}

fn network(text: &str) -> Result<(Ipv4Addr, u8), String> {
    let wrong = || {
        format!(
            "invalid argument \"{text}\" for \"--service-cluster-ip-range\" flag: invalid CIDR address: {text}"
        )
    };
    let first = text.split(',').next().unwrap_or(text);
    let (address, bits) = first.split_once('/').ok_or_else(wrong)?;
    let address: Ipv4Addr = address.parse().map_err(|_| wrong())?;
    let bits: u8 = bits.parse().map_err(|_| wrong())?;
    if bits > 30 {
        return Err(wrong());
    }
    Ok((address, bits))
}

fn settings(flags: &Flags) -> Result<Settings, String> {
    let port = flags.number("secure-port", 6443);
    let address = flags
        .get("advertise-address")
        .or(flags.get("bind-address").filter(|a| *a != "0.0.0.0"))
        .unwrap_or("127.0.0.1");
    let ports = flags
        .get("service-node-port-range")
        .unwrap_or("30000-32767");
    let node_ports = ports
        .split_once('-')
        .and_then(|(a, b)| Some((a.parse().ok()?, b.parse().ok()?)))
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
        event_ttl: i64::try_from(flags.duration_ms("event-ttl", 3_600_000) / 1000).unwrap_or(3600),
        address_types: types,
        disabled_admission: flags.all("disable-admission-plugins"),
        max_token_seconds: i64::try_from(
            flags.duration_ms("service-account-max-token-expiration", 0) / 1000,
        )
        .unwrap_or(0),
    })
}

fn etcd_client(flags: &Flags) -> Result<Etcd, String> {
    let tls = match certificates::roots(flags, "etcd-cafile")? {
        None => None,
        roots => Some(certificates::client(
            flags,
            roots,
            "etcd-certfile",
            "etcd-keyfile",
        )?),
    };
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

/// Checks that a token's namespace, service account and bound Pod still exist.
fn alive(caches: &Arc<Caches>) -> crate::token::Alive {
    let [accounts, pods] =
        [&resources::SERVICE_ACCOUNTS, &resources::PODS].map(|kind| (kind, caches.of(kind)));
    Arc::new(move |claims: &Value| {
        accounts.1.start();
        let bound = &claims["kubernetes.io"];
        let text = |path: &str| kube_api::object::text(bound, path);
        let namespace = text("namespace");
        let key = accounts.0.key(namespace, text("serviceaccount.name"));
        let account = accounts.1.get(&key);
        if account.is_none_or(|a| kube_api::object::uid(&a) != text("serviceaccount.uid")) {
            return false;
        }
        let pod = text("pod.name");
        if pod.is_empty() {
            return true;
        }
        pods.1.start();
        pods.1
            .get(&pods.0.key(namespace, pod))
            .is_some_and(|p| kube_api::object::uid(&p) == text("pod.uid"))
    })
}

/// Plug-ins that are always on here, or whose work is done elsewhere (NodeRestriction
/// by the node authorizer).
const ADMISSION: [&str; 13] = [
    "CertificateApproval",
    "CertificateSigning",
    "CertificateSubjectRestriction",
    "DefaultStorageClass",
    "DefaultTolerationSeconds",
    "LimitRanger",
    "NamespaceLifecycle",
    "NodeRestriction",
    "PersistentVolumeClaimResize",
    "Priority",
    "ServiceAccount",
    "StorageObjectInUseProtection",
    "TaintNodesByCondition",
];

fn check_admission(flags: &Flags) -> Result<(), String> {
    for name in flags.all("enable-admission-plugins") {
        if !ADMISSION.contains(&name.as_str()) {
            return Err(format!(
                "--enable-admission-plugins: plugin {name} is not supported here; supported plugins: {}",
                ADMISSION.join(", ")
            ));
        }
    }
    for name in flags.all("disable-admission-plugins") {
        if name != "ServiceAccount" {
            return Err(format!(
                "--disable-admission-plugins: plugin {name} can't be disabled here"
            ));
        }
    }
    Ok(())
}

fn build(flags: &Flags, kinds: Kinds) -> Result<(App, Fresh<ServerConfig>), String> {
    let modes = flags.all("authorization-mode");
    for mode in &modes {
        if !matches!(mode.as_str(), "AlwaysAllow" | "Node" | "RBAC") {
            return Err(format!(
                "--authorization-mode: {mode} is not supported here; use AlwaysAllow, Node or RBAC"
            ));
        }
    }
    check_admission(flags)?;
    let settings = settings(flags)?;
    let etcd = etcd_client(flags)?;
    let caches = Caches::new(etcd.clone());
    let authenticator = Authenticator::new(
        certificates::clients(flags, "client-ca-file")?,
        certificates::clients(flags, "requestheader-client-ca-file")?,
        flags.all("requestheader-allowed-names"),
        tokens(flags)?.with_alive(alive(&caches)),
        flags.switch("anonymous-auth", true),
    );
    let has = |mode: &str| modes.iter().any(|m| m == mode);
    let authorizer = Authorizer {
        always: modes.is_empty() || has("AlwaysAllow"),
        node: has("Node"),
        rbac: has("RBAC"),
        cluster_roles: caches.of(&resources::CLUSTER_ROLES),
        cluster_bindings: caches.of(&resources::CLUSTER_ROLE_BINDINGS),
        roles: caches.of(&resources::ROLES),
        bindings: caches.of(&resources::ROLE_BINDINGS),
        pods: caches.of(&resources::PODS),
    };
    let server = certificates::server(flags)?;
    let kubelet_tls = certificates::client(
        flags,
        certificates::roots(flags, "kubelet-certificate-authority")?,
        "kubelet-client-certificate",
        "kubelet-client-key",
    )?;
    let app = App::new(
        settings,
        kinds,
        etcd,
        caches,
        authenticator,
        authorizer,
        kubelet_tls,
    );
    Ok((app, server))
}

async fn serve(flags: Flags, kinds: Kinds, mut stop: BoxFuture<'static, ()>) -> Result<(), String> {
    let (app, tls_config) = build(&flags, kinds)?;
    let app = Arc::new(app);
    let bind = flags.get("bind-address").unwrap_or("0.0.0.0");
    let address: SocketAddr = format!("{bind}:{}", app.settings.port)
        .parse()
        .map_err(|_| format!("--bind-address: \"{bind}\" is not an IP address"))?;
    tokio::select! {
        () = wait_for_etcd(&app) => {}
        // Told to stop before it served anything.
        () = &mut stop => return Ok(()),
    }
    let listener = TcpListener::bind(address).await.map_err(|e| {
        let why = format!("listen tcp {address}: bind: {}", go::errno(&e));
        format!("failed to create listener: failed to listen on {address}: {why}")
    })?;
    fill_caches(&app).await;
    tokio::spawn(Arc::clone(&app).drop_unused_caches());
    klog::info(&format!("Serving securely on {address}"));
    let hook = Arc::clone(&app);
    tokio::spawn(async move {
        while let Err(error) = crate::bootstrap::bootstrap(&hook).await {
            klog::warning(&format!("bootstrap objects: {error}"));
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        hook.bootstrapped.store(true, Ordering::Relaxed);
    });
    let accept = async {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    let _ = stream.set_nodelay(true);
                    tokio::spawn(connection(
                        Arc::clone(&app),
                        tls_config.current(),
                        Box::new(stream),
                    ));
                }
                Err(error) => {
                    klog::warning(&format!("accept: {error}"));
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    };
    tokio::select! {
        () = accept => {}
        () = &mut stop => {}
    }
    // Watches end, running requests get a moment.
    app.stopping.send_replace(true);
    tokio::time::sleep(Duration::from_millis(50)).await;
    Ok(())
}

/// Warms the authentication and authorization caches, so that the first requests aren't denied.
/// Gives up quickly if etcd is down.
async fn fill_caches(app: &App) {
    let kinds = [
        &resources::CLUSTER_ROLES,
        &resources::CLUSTER_ROLE_BINDINGS,
        &resources::ROLES,
        &resources::ROLE_BINDINGS,
        &resources::SERVICE_ACCOUNTS,
        &resources::PODS,
    ];
    let filled = kinds.map(|resource| {
        let cache = app.cache(resource);
        async move { cache.wait(0, Duration::from_secs(3)).await }
    });
    futures_util::future::join_all(filled).await;
}

/// Like the reference, waits a while for etcd and then gives up, so that the supervisor sees it
/// fail.
async fn wait_for_etcd(app: &App) {
    for _ in 0..20 {
        if app.etcd.probe(Duration::from_secs(1)).await.is_ok() {
            return;
        }
        for (address, trouble) in app.etcd.troubles() {
            klog::warning(&format!(
                "[core] grpc: addrConn.createTransport failed to connect to {{Addr: {address:?}, \
                 ServerName: {address:?}, }}. Err: {trouble}"
            ));
        }
    }
    klog::fatal("Error creating leases: error creating storage factory: context deadline exceeded");
}

async fn connection(app: Arc<App>, tls: ServerConfig, stream: net::Stream) {
    let Ok(client) = net::tls::accept(tls, stream).await else {
        return;
    };
    let certificates = Arc::new(client.certificates);
    let handler: Handler = Arc::new(move |request| {
        Box::pin(crate::server::handle(
            app.clone(),
            certificates.clone(),
            request,
        ))
    });
    let server = Server::new(ServerOptions {
        max_concurrent_streams: 250,
        keepalive: Some(Keepalive {
            interval: Duration::from_secs(30),
            timeout: Duration::from_secs(20),
        }),
    });
    server.serve(client.stream, handler).await;
}
