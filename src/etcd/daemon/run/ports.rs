//! Opens the listeners of all ports, with their certificates
//! (`embed.configurePeerListeners`, `embed.configureClientListeners`).

use etcd_legacy::pprof;
use etcd_server::{
    error,
    http::{
        descriptors,
        serve::{Listener, SocketOptions, TlsEndpoint, bind},
    },
    info, log,
};
use go::url::Url;

use super::serving::Failure;
use crate::flags::{Options, url::strings};

/// Listeners and their certificates, before anything is served.
pub(super) struct Ports {
    pub(super) peers: Vec<(Listener, Option<TlsEndpoint>)>,
    pub(super) clients: Vec<ClientPort>,
    pub(super) metrics: Vec<(Url, Listener, Option<TlsEndpoint>)>,
}

pub(super) struct ClientPort {
    pub(super) listener: Listener,
    pub(super) tls: Option<TlsEndpoint>,
    /// Serves nothing but HTTP (`--listen-client-http-urls`).
    pub(super) http_only: bool,
}

pub(super) async fn open(options: &Options) -> Result<Ports, Failure> {
    let sockets = SocketOptions {
        reuse_port: options.reuse_port,
        reuse_address: options.reuse_address,
    };
    if options.reuse_port || options.reuse_address {
        info!(
            "embed/etcd.go:120", "configuring socket options",
            "reuse-address" => options.reuse_address, "reuse-port" => options.reuse_port,
        );
    }
    info!("embed/etcd.go:128", "configuring peer listeners", "listen-peer-urls" => strings(&options.listen_peer));
    let peers = open_peers(options, sockets).await?;
    info!("embed/etcd.go:136", "configuring client listeners", "listen-client-urls" => strings(&options.listen_client));
    let clients = open_clients(options, sockets).await?;
    let mut metrics = Vec::new();
    for url in &options.listen_metrics {
        if url.is_secure() && options.client_tls.is_empty() {
            let text = "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url";
            return Err(Failure::start(text));
        }
        let tls = url
            .is_secure()
            .then(|| TlsEndpoint::new(&options.client_tls, "client", true))
            .transpose();
        let tls = tls.map_err(Failure::start)?;
        metrics.push((
            url.clone(),
            bind(url, sockets).await.map_err(Failure::start)?,
            tls,
        ));
    }
    Ok(Ports {
        peers,
        clients,
        metrics,
    })
}

async fn open_peers(
    options: &Options,
    sockets: SocketOptions,
) -> Result<Vec<(Listener, Option<TlsEndpoint>)>, Failure> {
    let info = &options.peer_tls;
    if !info.is_empty() {
        info!(
            "embed/etcd.go:496", "starting with peer TLS",
            "tls-info" => info.to_string(), "cipher-suites" => options.cipher_suites,
        );
    }
    let mut peers = Vec::new();
    for url in &options.listen_peer {
        if !url.is_secure() {
            warn_insecure(
                url,
                "embed/etcd.go:524",
                "peer-url",
                info,
                "HTTP",
                "--peer-client-cert-auth",
            );
        }
        let opened = async {
            let tls = url
                .is_secure()
                .then(|| TlsEndpoint::new(info, "peer", true))
                .transpose();
            Ok::<_, Failure>((
                tls.map_err(Failure::start)?,
                bind(url, sockets).await.map_err(Failure::start)?,
            ))
        };
        let (tls, listener) = opened.await.inspect_err(|failure| {
            error!("embed/etcd.go:535", "creating peer listener failed", "error" => failure.error);
        })?;
        peers.push((listener, tls));
    }
    Ok(peers)
}

fn warn_insecure(
    url: &Url,
    caller: &'static str,
    key: &'static str,
    info: &etcd_server::tls::TlsInfo,
    scheme: &str,
    flag: &str,
) {
    let fields = [(key, log::field(url.to_string()))];
    if !info.is_empty() {
        let text = format!(
            "scheme is {scheme} while key and cert files are present; ignoring key and cert files"
        );
        log::write(log::Level::Warn, None, caller, &text, &fields);
    }
    if info.client_cert_auth {
        let text = format!(
            "scheme is {scheme} while {flag} is enabled; ignoring client cert auth for this URL"
        );
        log::write(log::Level::Warn, None, caller, &text, &fields);
    }
}

async fn open_clients(
    options: &Options,
    sockets: SocketOptions,
) -> Result<Vec<ClientPort>, Failure> {
    if options.enable_pprof {
        info!("embed/etcd.go:621", "pprof is enabled", "path" => pprof::PATH);
    }
    if descriptors::limit() <= descriptors::RESERVED {
        let error = format!(
            "the limit is {}, and {} are reserved",
            descriptors::limit(),
            descriptors::RESERVED
        );
        let message = "file descriptor limit of etcd process is too low; please set higher";
        return Err(Failure::fatal("embed/etcd.go:685", message, &error));
    }
    let info = &options.client_tls;
    let urls = options.listen_client.iter().map(|url| (url, false));
    let urls: Vec<(&Url, bool)> = urls
        .chain(options.listen_client_http.iter().map(|url| (url, true)))
        .collect();
    for (url, _) in &urls {
        if !url.is_secure() {
            warn_insecure(
                url,
                "embed/etcd.go:629",
                "client-url",
                info,
                "http or unix",
                "--client-cert-auth",
            );
        } else if info.is_empty() {
            return Err(Failure::start(format!(
                "TLS key/cert (--cert-file, --key-file) must be provided for client url {url} with HTTPS scheme"
            )));
        }
    }
    bind_clients(options, &urls, sockets).await
}

/// Opens one listener per address. With URLs of both schemes, it serves TLS and plain text.
async fn bind_clients(
    options: &Options,
    urls: &[(&Url, bool)],
    sockets: SocketOptions,
) -> Result<Vec<ClientPort>, Failure> {
    let mut ports = Vec::new();
    for (at, &(url, http_only)) in urls.iter().enumerate() {
        let same_address =
            |(other, _): &&(&Url, bool)| (&other.host, &other.path) == (&url.host, &url.path);
        match urls[..at].iter().find(same_address) {
            Some((_, other)) if *other == http_only => continue,
            Some(_) => {
                return Err(Failure::start(format!(
                    "cannot bind both --client-listen-urls and --client-listen-http-urls on the same url {url}"
                )));
            }
            None => {}
        }
        let has = |secure| {
            urls.iter()
                .filter(same_address)
                .any(|(url, _)| url.is_secure() == secure)
        };
        let listener = bind(url, sockets).await.map_err(Failure::start)?;
        let tls = has(true).then(|| TlsEndpoint::new(&options.client_tls, "client", false));
        // The reference finds out about its certificates only when it serves.
        let mut tls = tls.transpose().map_err(Failure::listener)?;
        if let Some(tls) = &mut tls {
            tls.optional = has(false);
        }
        ports.push(ClientPort {
            listener,
            tls,
            http_only,
        });
    }
    Ok(ports)
}
