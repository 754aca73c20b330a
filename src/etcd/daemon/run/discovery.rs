//! Finds the initial cluster in DNS (`--discovery-srv`, `client/pkg/srv`) or through a discovery
//! service (`--discovery`).

use std::net::SocketAddr;

use etcd_legacy::discovery as service;
use etcd_server::{
    info,
    log::{self, Level},
    server::{ClusterState, Config},
    warn,
};
use net::dns::Resolver;

use super::serving::Failure;
use crate::flags::{Discovery, Options, url};

/// Returns the options with the initial cluster filled in. A member with a log needs none.
pub(super) async fn resolve(options: &Options) -> Result<Options, Failure> {
    let mut resolved = options.clone();
    let config = &mut resolved.server;
    let wal_dir = config
        .wal_dir
        .clone()
        .unwrap_or_else(|| config.data_dir.join("member/wal"));
    match (&options.discovery, wal::exists(&wal_dir)) {
        (None, _) | (Some(Discovery::Srv { .. }), true) => {}
        (Some(Discovery::Srv { domain, suffix }), false) => {
            config.initial_cluster = from_dns(config, domain, suffix).await.map_err(|error| {
                Failure::start(format!("error setting up initial cluster: {error}"))
            })?;
        }
        (Some(Discovery::Service { .. }), true) => warn!("etcdserver/server.go:482",
            "discovery token is ignored since cluster already initialized; valid logs are found",
            "wal-dir" => wal_dir.display().to_string()),
        (Some(Discovery::Service { .. }), false) if config.state == ClusterState::Existing => {
            return Err(Failure::start(
                "discovery URL should not be set when joining existing initial cluster",
            ));
        }
        (
            Some(Discovery::Service {
                url,
                proxy,
                fall_back,
            }),
            false,
        ) => {
            config.token.clone_from(url);
            config.initial_cluster = service::join(config, url, proxy)
                .await
                .map_err(|error| Failure::start(service::explain(config, &error, *fall_back)))?;
        }
    }
    Ok(resolved)
}

async fn from_dns(
    config: &Config,
    domain: &str,
    suffix: &str,
) -> Result<Vec<(String, String)>, String> {
    let (mut nodes, mut errors) = (Vec::new(), Vec::new());
    for (scheme, base, caller) in [
        ("https", "etcd-server-ssl", "embed/config.go:850"),
        ("http", "etcd-server", "embed/config.go:865"),
    ] {
        let service = if suffix.is_empty() {
            base.to_owned()
        } else {
            format!("{base}-{suffix}")
        };
        let error = add_nodes(config, scheme, &service, domain, &mut nodes)
            .await
            .err()
            .map(|error| format!("error querying DNS SRV records for _{service} {error}"));
        let mut fields = vec![
            ("service-scheme", log::field(scheme)),
            ("service-name", log::field(&service)),
            ("server-name", log::field(&config.name)),
            ("discovery-srv", log::field(domain)),
            ("advertise-peer-urls", log::field(&config.peer_urls)),
            ("found-cluster", log::field(&nodes)),
        ];
        fields.extend(error.iter().map(|error| ("error", log::field(error))));
        let message = format!("get cluster for {base} SRV");
        log::write(Level::Info, None, caller, &message, &fields);
        errors.extend(error);
    }
    let error = errors.join("; ");
    if !error.is_empty() {
        warn!("embed/config.go:799", "failed to resolve during SRV discovery", "error" => error);
    }
    if nodes.is_empty() {
        return Err(error);
    }
    for node in &nodes {
        info!("embed/config.go:805", "got bootstrap from DNS for etcd-server", "node" => node);
    }
    let cluster = url::parse_cluster(&nodes.join(","))?;
    if !cluster.iter().any(|(name, _)| *name == config.name) {
        return Err(format!(
            "cannot find local etcd member {:?} in SRV records",
            config.name
        ));
    }
    Ok(cluster)
}

/// Adds `NAME=URL` for each usable record, and fails if there is none. Other members are
/// numbered until they publish their names.
async fn add_nodes(
    config: &Config,
    scheme: &str,
    service: &str,
    domain: &str,
    nodes: &mut Vec<String>,
) -> Result<(), String> {
    let mut own = Vec::new();
    for url in &config.peer_urls {
        let url = go::url::parse_member_url(url)?;
        own.push((address(&url.host).await?, url));
    }
    let (before, mut error) = (nodes.len(), String::new());
    let name = format!("_{service}._tcp.{domain}");
    for record in Resolver::from_file().srv(&name).await? {
        let host = format!("{}:{}", record.host.trim_end_matches('.'), record.port);
        let resolved = address(&host).await;
        match resolved.map(|found| own.iter().find(|(address, _)| *address == found)) {
            Err(failure) => error = failure,
            Ok(Some((_, url))) if url.scheme != scheme => {
                error = format!(
                    "bootstrap at {scheme}://{host} from DNS for {service} has scheme mismatch with expected peer {url}"
                );
            }
            Ok(Some(_)) => nodes.push(format!("{}={scheme}://{host}", config.name)),
            Ok(None) => {
                let own_prefix = format!("{}=", config.name);
                let others = nodes.iter().filter(|node| !node.starts_with(&own_prefix));
                nodes.push(format!("{}={scheme}://{host}", others.count()));
            }
        }
    }
    if nodes.len() > before {
        Ok(())
    } else {
        Err(error)
    }
}

/// Resolves `host:port`, preferring IPv4 as Go does.
async fn address(host: &str) -> Result<SocketAddr, String> {
    let found = tokio::net::lookup_host(host).await.ok();
    found
        .and_then(|addresses| addresses.min_by_key(SocketAddr::is_ipv6))
        .ok_or_else(|| format!("lookup {host}: no such host"))
}
