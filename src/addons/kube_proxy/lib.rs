//! `kube-proxy`. After every change to Services or EndpointSlices it computes the node's whole
//! nftables table, and the [`Installer`] sends the differences. `iptables-save` shows that table.
#![forbid(unsafe_code)]

mod config;
mod conntrack;
mod health;
mod iptables;
mod iptables_list;
mod rules;
mod services;

use std::{
    ffi::OsString,
    io,
    net::Ipv4Addr,
    process::ExitCode,
    sync::Arc,
    time::{Duration, Instant},
};

use component::log;
use kube_api::{
    flags::Flags,
    object::{list, strings, text},
    resources::{ENDPOINT_SLICES, NODES, SERVICE_CIDRS, SERVICES},
};
use kube_client::{Client, Informer};
use network::{
    daemon::{Watcher, local_addresses},
    nft::{Installer, parse_cidr},
};
use serde_json::Value;
use tokio::{sync::mpsc, time::timeout};

use config::Config;
use health::{Health, SyncRequest};
pub use iptables::run as run_iptables_save;
pub use iptables_list::run as run_iptables;

const NAME: &str = "kube-proxy";
const RETRY_PERIOD: Duration = Duration::from_secs(30);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
const ROUTE_LOCALNET: &str = "/proc/sys/net/ipv4/conf/all/route_localnet";

/// The `kube-proxy` program.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let runtime = &mut tokio::runtime::Builder::new_current_thread();
    component::run_on(runtime, NAME, args, config::FLAGS, |flags| {
        Box::pin(async move {
            tokio::select! {
                result = serve(&flags) => result,
                () = component::terminated() => Ok(()),
            }
        })
    })
}

async fn serve(flags: &Flags) -> Result<(), String> {
    let config = Config::load(flags)?;
    if flags.switch("cleanup", false) {
        return Installer::new()
            .and_then(|installer| installer.delete(rules::TABLE))
            .map_err(|error| {
                format!(
                    "encountered an error while tearing down rules: {}",
                    go::errno(&error)
                )
            });
    }
    let verbose = flags
        .get("v")
        .is_some_and(|level| !matches!(level, "0" | "1"));
    let mut proxy = Proxy::start(config).await.inspect_err(|error| {
        log::error_s("server.go", "Error running ProxyServer", &[("err", error)])
    })?;
    let mut request: Option<SyncRequest> = None;
    loop {
        let start = Instant::now();
        if let Err(error) = proxy.sync() {
            log::error_s(
                "proxier.go",
                "nftables sync failed",
                &[("err", &go::errno(&error))],
            );
            log::info_s(
                "proxier.go",
                "Sync failed",
                &[("retryingTime", &format!("{RETRY_PERIOD:?}"))],
            );
            proxy.health.sync_failed();
            drop(request);
            request = proxy.next_reason_to_sync(RETRY_PERIOD).await;
            continue;
        }
        if let Some(request) = request {
            // The client may have given up.
            let _ = request.send(());
        }
        let elapsed = start.elapsed();
        if verbose {
            log::info_s(
                "proxier.go",
                "SyncProxyRules complete",
                &[("ipFamily", "IPv4"), ("elapsed", &format!("{elapsed:?}"))],
            );
        }
        // Batches a burst of changes, without the full second of `minSyncPeriod`.
        tokio::time::sleep(elapsed).await;
        request = proxy.next_reason_to_sync(Installer::RESYNC_PERIOD).await;
    }
}

fn connect(kubeconfig: &str) -> Result<Client, String> {
    if kubeconfig.is_empty() {
        let message = "Neither kubeconfig file nor master URL was specified, falling back to \
            in-cluster config";
        log::info_s("server.go", message, &[]);
        return kube_client::Config::in_cluster(NAME)
            .map(Client::new)
            .map_err(|error| error.to_string());
    }
    std::fs::metadata(kubeconfig)
        .map_err(|error| format!("stat {kubeconfig}: {}", go::errno(&error)))?;
    Client::from_kubeconfig(kubeconfig.as_ref(), NAME)
}

fn node_ip(node: &Value) -> Option<Ipv4Addr> {
    let mut addresses = list(node, "status.addresses").iter();
    addresses.find_map(|address| text(address, "address").parse().ok())
}

struct Proxy {
    config: Config,
    client: Client,
    watcher: Watcher,
    sync_requests: mpsc::Receiver<SyncRequest>,
    nodes: Arc<Informer>,
    services: Arc<Informer>,
    slices: Arc<Informer>,
    /// Only the nftables mode has rules for these.
    service_cidrs: Option<Arc<Informer>>,
    installer: Installer,
    conntrack: conntrack::Cleaner,
    health: Health,
}

impl Proxy {
    /// Returns once the caches are filled. Until then, the previous process's rules stay in place.
    async fn start(config: Config) -> Result<Self, String> {
        let client = connect(&config.kubeconfig)?;
        let mut watcher = Watcher::new(client.clone());
        let name = kube_api::request::escape(&config.node);
        let nodes = watcher.watch(&NODES, &format!("fieldSelector=metadata.name%3D{name}"));
        watcher.synced().await;
        match nodes.get(&config.node).as_deref().and_then(node_ip) {
            Some(ip) => log::info(
                "server.go",
                &format!(r#""Successfully retrieved NodeIPs" NodeIPs=["{ip}"]"#),
            ),
            None => {
                let message = "Can't determine this node's IP, assuming loopback; if this is \
                    incorrect, please set the --bind-address flag";
                log::info_s("server.go", message, &[]);
            }
        }
        let message = "kube-proxy running in single-stack mode";
        log::info_s("server.go", message, &[("ipFamily", "IPv4")]);
        if config.mode != "nftables" {
            let message = "kubedrill implements every proxy mode with nftables";
            log::info_s("server.go", message, &[("mode", &config.mode)]);
        }
        log::info_s("server_linux.go", "Using nftables Proxier", &[]);
        let installer = Installer::new().map_err(|error| {
            format!(
                "unable to create proxier: could not use nftables: {}",
                go::errno(&error)
            )
        })?;
        let version = component::version().to_string();
        log::info_s("server.go", "Version info", &[("version", &version)]);
        let (sender, sync_requests) = mpsc::channel(1);
        let health = Health::start(&config, sender);
        log::info_s("config.go", "Starting service config controller", &[]);
        let services = watcher.watch(
            &SERVICES,
            "labelSelector=%21service.kubernetes.io%2Fservice-proxy-name",
        );
        log::info_s(
            "config.go",
            "Starting endpoint slice config controller",
            &[],
        );
        let slices = watcher.watch(&ENDPOINT_SLICES, "");
        let service_cidrs = (config.mode == "nftables").then(|| watcher.watch(&SERVICE_CIDRS, ""));
        watcher.synced().await;
        log::info_s("shared_informer.go", "Caches are synced", &[]);
        Ok(Proxy {
            config,
            client,
            watcher,
            sync_requests,
            nodes,
            services,
            slices,
            service_cidrs,
            installer,
            conntrack: conntrack::Cleaner::default(),
            health,
        })
    }

    /// Waits for a change or a request, but at most for `period`. Returns a request only once the
    /// caches are up to date.
    async fn next_reason_to_sync(&mut self, period: Duration) -> Option<SyncRequest> {
        let request = tokio::select! {
            _ = timeout(period, self.watcher.changed()) => return None,
            Some(request) = self.sync_requests.recv() => request,
        };
        let update = async {
            self.services.catch_up(&self.client).await?;
            self.slices.catch_up(&self.client).await
        };
        matches!(timeout(CATCH_UP_TIMEOUT, update).await, Ok(Ok(()))).then_some(request)
    }

    fn sync(&mut self) -> io::Result<()> {
        let node = self.nodes.get(&self.config.node).unwrap_or_else(|| {
            Arc::new(serde_json::json!({"metadata": {"name": self.config.node}}))
        });
        let settings = self.settings(&node)?;
        let ports = services::service_ports(&self.services.all(), &self.slices.all(), &node);
        self.installer.apply(rules::table(&ports, &settings))?;
        // Only now, because the rules must keep other machines away from localhost.
        if settings.node_port_ips.contains(&Ipv4Addr::LOCALHOST)
            && let Err(error) = std::fs::write(ROUTE_LOCALNET, "1")
        {
            let cause = go::errno(&error);
            log::error_s(
                "proxier.go",
                "Failed to set route_localnet",
                &[("err", &cause)],
            );
        }
        if let Err(error) = self.conntrack.clean(&ports, &settings.node_port_ips) {
            log::error_s(
                "cleanup.go",
                "Failed to clear all conntrack entries",
                &[("err", &go::errno(&error))],
            );
        }
        self.health.synced(&ports);
        Ok(())
    }

    fn settings(&self, node: &Value) -> io::Result<rules::Settings> {
        let config = &self.config;
        let node_ip = node_ip(node).unwrap_or(Ipv4Addr::LOCALHOST);
        let is_selected = |ip| {
            let selects = |range: &String| match range.as_str() {
                "all" => true,
                "localhost" => ip == Ipv4Addr::LOCALHOST,
                "primary" => ip == node_ip,
                range => parse_cidr(range).is_some_and(|range| range.contains(&ip)),
            };
            match &config.node_port_addresses[..] {
                [] => ip == node_ip,
                ranges => ranges.iter().any(selects),
            }
        };
        let mut node_port_ips = local_addresses()?;
        node_port_ips.retain(|ip| !ip.is_loopback() && is_selected(*ip));
        if config.localhost_node_ports
            && (config.node_port_addresses.is_empty() || is_selected(Ipv4Addr::LOCALHOST))
        {
            node_port_ips.push(Ipv4Addr::LOCALHOST);
        }
        let mut service_cidrs = Vec::new();
        for object in self
            .service_cidrs
            .iter()
            .flat_map(|informer| informer.all())
        {
            service_cidrs.extend(strings(&object, "spec.cidrs").filter_map(parse_cidr));
        }
        Ok(rules::Settings {
            service_cidrs,
            node_ip,
            node_port_ips,
            pod_cidr: match config.detect_local_mode.as_str() {
                "NodeCIDR" => parse_cidr(text(node, "spec.podCIDR")),
                _ => config.cluster_cidr,
            },
            masquerade_all: config.masquerade_all,
            masquerade_mark: config.masquerade_mark,
        })
    }
}
