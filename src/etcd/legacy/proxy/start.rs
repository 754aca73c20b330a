//! `etcd grpc-proxy start`: flags, certificates and listeners.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
    time::Duration,
};

use crate::pprof;
use etcd_server::{
    http::serve::{
        Handler, Http2, Routes, SocketOptions, Stop, TlsEndpoint, UnexpectedTls, bind, handler,
        serve,
    },
    info,
    tls::{TlsInfo, self_signed},
    warn,
};
use go::pflag::FlagSet;
use go::url::Url;
use net::{
    http::Keepalive,
    tls::{ClientConfig, Names, Trust},
};

use super::{
    discovery,
    flags::{duration, listen_url},
    kv::Kv,
    members::{Registry, sync_endpoints},
    routes::Proxy,
    upstream::{Settings, Upstream},
    watch::Watches,
};

/// Stands in for a disabled keepalive.
const NEVER: Duration = Duration::from_secs(365 * 24 * 3600);

fn text(error: impl ToString) -> String {
    error.to_string()
}

pub(crate) async fn run(flags: &FlagSet) -> Result<(), String> {
    validate(flags)?;
    let tls = listener_tls(flags)?;
    let proxy = Arc::new(connect(flags, tls.as_ref()).await?);
    let shared = Arc::clone(&proxy);
    let http = handler(move |request| Arc::clone(&shared).handle(request));
    listen(flags, &listen_url(flags), tls.as_ref(), http).await?;
    let address = flags.text("listen-addr");
    info!("etcdmain/grpc_proxy.go:417", "listening for gRPC proxy client requests", "address" => address);
    if proxy.pprof {
        info!("etcdmain/grpc_proxy.go:504", "gRPC proxy enabled pprof", "path" => pprof::PATH);
    }
    if !flags.text("metrics-addr").is_empty() {
        let url = go::url::parse_member_url(flags.text("metrics-addr"))?;
        let tls = url.is_secure().then(|| tls.unwrap_or_default());
        let http = handler(move |request| Arc::clone(&proxy).monitoring(request));
        listen(flags, &url, tls.as_ref(), http).await?;
        info!("etcdmain/grpc_proxy.go:571", "gRPC proxy listening for metrics", "address" => url.to_string());
    }
    info!("etcdmain/grpc_proxy.go:267", "started gRPC proxy", "address" => address);
    etcd_server::notify_ready();
    std::future::pending().await
}

fn validate(flags: &FlagSet) -> Result<(), String> {
    match (flags.text("resolver-prefix"), flags.int("resolver-ttl")) {
        ("", 1..) => return Err("invalid resolver-prefix \"\"".into()),
        ("", _) => {}
        (_, ttl @ ..1) => return Err(format!("invalid resolver-ttl {ttl}")),
        _ if flags.text("advertise-client-url").is_empty() => {
            return Err("invalid advertise-client-url \"\"".into());
        }
        _ => {}
    }
    if !flags.text("experimental-leasing-prefix").is_empty() {
        return Err("--experimental-leasing-prefix is not supported by this proxy".into());
    }
    for name in ["grpc-keepalive-min-time", "permit-without-stream"] {
        if flags.changed(name) {
            warn!(
                "etcdmain/grpc_proxy.go:275",
                format!("--{name} has no effect in this proxy")
            );
        }
    }
    Ok(())
}

async fn listen(
    flags: &FlagSet,
    url: &Url,
    tls: Option<&TlsInfo>,
    http: Handler,
) -> Result<(), String> {
    let tls = tls
        .map(|info| TlsEndpoint::new(info, "client", true))
        .transpose()
        .map_err(text)?;
    let listener = bind(url, SocketOptions::default()).await.map_err(text)?;
    let http2 = Http2 {
        max_concurrent_streams: u32::try_from(flags.uint("max-concurrent-streams"))
            .ok()
            .filter(|limit| *limit > 0)
            .unwrap_or(u32::MAX),
        keepalive: duration(flags, "grpc-keepalive-interval")
            .zip(duration(flags, "grpc-keepalive-timeout"))
            .map(|(interval, timeout)| Keepalive { interval, timeout }),
    };
    tokio::spawn(serve(
        listener,
        tls,
        UnexpectedTls::Close,
        http2,
        Routes { grpc: None, http },
        Stop::default(),
    ));
    Ok(())
}

async fn connect(flags: &FlagSet, own_tls: Option<&TlsInfo>) -> Result<Proxy, String> {
    let found = discovery::endpoints(flags, flags.text("cacert")).await?;
    let mut endpoints = Vec::from_iter(found.into_iter().map(|(url, _)| url));
    if endpoints.is_empty() {
        endpoints = flags.list("endpoints").to_vec();
    }
    if endpoints.is_empty() {
        return Err("etcdclient: no available endpoints".into());
    }
    let size = |name| {
        usize::try_from(flags.int(name))
            .ok()
            .filter(|size| *size > 0)
    };
    let settings = Settings {
        tls: member_tls(flags)?,
        keepalive: Keepalive {
            // grpc-go's minimum; members disconnect clients that ping more often.
            interval: duration(flags, "dial-keepalive-time")
                .unwrap_or(NEVER)
                .max(Duration::from_secs(10)),
            timeout: duration(flags, "dial-keepalive-timeout").unwrap_or(NEVER),
        },
        max_send_bytes: size("max-send-bytes").unwrap_or(2 << 20),
        max_receive_bytes: size("max-recv-bytes").unwrap_or(i32::MAX as usize),
    };
    let loopback = Settings {
        tls: own_tls
            .map(TlsInfo::client_config)
            .transpose()
            .map_err(text)?,
        ..settings
    };
    let upstream = Upstream::new(settings, &endpoints);
    if let Some(interval) = duration(flags, "endpoints-auto-sync-interval") {
        tokio::spawn(sync_endpoints(Arc::clone(&upstream), interval));
    }
    let ordered = flags.boolean("experimental-serializable-ordering");
    let kv = Arc::new(Kv::new(upstream, flags.text("namespace"), ordered));
    let registry = Registry {
        kv: Arc::clone(&kv),
        address: flags.text("advertise-client-url").into(),
        prefix: flags.text("resolver-prefix").into(),
    };
    if !registry.prefix.is_empty() {
        tokio::spawn(registry.clone().stay_registered(flags.int("resolver-ttl")));
    }
    Ok(Proxy {
        watches: Watches::new(Arc::clone(&kv)),
        kv,
        registry,
        loopback: (loopback, OnceLock::new()),
        pprof: flags.boolean("enable-pprof"),
    })
}

fn file(flags: &FlagSet, name: &str) -> Option<PathBuf> {
    Some(flags.text(name))
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
}

/// `None` if none of the flags for the CA, the certificate and the key is set.
fn tls_files(flags: &FlagSet, names: [&str; 3]) -> Option<TlsInfo> {
    let [trusted_ca_file, cert_file, key_file] = names.map(|name| file(flags, name));
    let info = TlsInfo {
        trusted_ca_file,
        cert_file,
        key_file,
        ..TlsInfo::default()
    };
    (info != TlsInfo::default()).then_some(info)
}

fn listener_tls(flags: &FlagSet) -> Result<Option<TlsInfo>, String> {
    let info = match tls_files(flags, ["trusted-ca-file", "cert-file", "key-file"]) {
        Some(info) => info,
        None if flags.boolean("auto-tls") => {
            let dir = Path::new(flags.text("data-dir")).join("fixtures/proxy");
            let hosts = [listen_url(flags).hostname().to_owned()];
            self_signed(&dir, &hosts, flags.uint("self-signed-cert-validity")).map_err(text)?
        }
        None => return Ok(None),
    };
    info!("etcdmain/grpc_proxy.go:218", "gRPC proxy server TLS", "tls-info" => info.to_string());
    Ok(Some(TlsInfo {
        cipher_suites: flags.list("listen-cipher-suites").to_vec(),
        crl_file: file(flags, "client-crl-file"),
        ..info
    }))
}

fn member_tls(flags: &FlagSet) -> Result<Option<ClientConfig>, String> {
    let insecure = flags.boolean("insecure-skip-tls-verify");
    let Some(info) =
        tls_files(flags, ["cacert", "cert", "key"]).or(insecure.then(TlsInfo::default))
    else {
        return Ok(None);
    };
    let mut config = info.client_config().map_err(text)?;
    let mut identity = None;
    if let (Some(cert), Some(key)) = (&info.cert_file, &info.key_file) {
        let pair = net::tls::load_key_pair(cert, key).map_err(text)?;
        // Members would take every anonymous client for the user of that name.
        let name = Names::from_der(&pair.cert[0]).common;
        if !name.is_empty() {
            return Err(format!(
                "cert has non empty Common Name ({name}): {}",
                cert.display()
            ));
        }
        identity = Some(pair);
    }
    if insecure {
        warn!(
            "etcdmain/grpc_proxy.go:384",
            "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS certificates. This option should be enabled only for testing purposes."
        );
        config = net::tls::client(Trust::Any, identity);
    }
    info!("etcdmain/grpc_proxy.go:387", "gRPC proxy client TLS", "tls-info" => info.to_string());
    Ok(Some(config))
}
