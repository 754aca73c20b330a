//! The plugin `kubernetes`: its options and informers.

mod lookup;
mod respond;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use kube_api::resources::{ENDPOINT_SLICES, NAMESPACES, PODS, SERVICES};
use kube_client::{Client, Config, Informer};

use super::{BlockSettings, GlobalSettings, OptionalPlugin, require_single_use};
use crate::corefile::{self, Directive, Result, duration, integer};
use crate::name;

const AGENT: &str = "CoreDNS";
const OPTIONS: &str =
    "endpoint_pod_names kubeconfig namespaces noendpoints pods startup_timeout ttl";
const REFUSED_OPTIONS: &str = "apiserver_burst apiserver_max_inflight apiserver_qps endpoint labels \
    multicluster namespace_labels tls";

/// Which names like `10-244-0-5.NAMESPACE.pod` exist.
enum PodMode {
    Disabled,
    Insecure,
    Verified(Arc<Informer>),
}

pub(crate) struct Cluster {
    zones: Vec<String>,
    /// The zone that PTR records point into.
    primary_zone: String,
    fallthrough: Vec<String>,
    /// The namespaces that have names; empty means all.
    exposed: Vec<String>,
    ttl: u32,
    pods: PodMode,
    uses_pod_names: bool,
    hides_empty_services: bool,
    startup_timeout: Duration,
    kubeconfig: Option<String>,
    own_addresses: Vec<Ipv4Addr>,
    namespaces: Arc<Informer>,
    services: Arc<Informer>,
    slices: Option<Arc<Informer>>,
    /// The Unix time of the last change.
    serial: Arc<AtomicU32>,
}

pub(super) fn set_up(
    uses: &[Directive],
    site: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    let zones = corefile::zones(&uses[0].args, &site.zones);
    let primary_zone = zones.iter().find(|zone| !name::is_reverse(zone)).cloned();
    let mut own_addresses = site.addresses.clone();
    if own_addresses.is_empty() {
        own_addresses.extend(super::interfaces().iter().map(|(_, ip)| *ip));
    }
    own_addresses.retain(|ip| !ip.is_loopback());
    let mut cluster = Cluster {
        zones,
        primary_zone: primary_zone.ok_or("non-reverse zone name must be used")?,
        fallthrough: Vec::new(),
        exposed: Vec::new(),
        ttl: 5,
        pods: PodMode::Disabled,
        uses_pod_names: false,
        hides_empty_services: false,
        startup_timeout: Duration::from_secs(5),
        kubeconfig: None,
        own_addresses,
        namespaces: Informer::new(&NAMESPACES, ""),
        services: Informer::new(&SERVICES, ""),
        slices: Some(Informer::new(&ENDPOINT_SLICES, "")),
        serial: Arc::default(),
    };
    uses[0]
        .options
        .iter()
        .try_for_each(|option| cluster.set_option(option))?;
    require_single_use(uses)?;
    let config = match &cluster.kubeconfig {
        Some(path) => Config::from_kubeconfig(path.as_ref(), AGENT),
        None => Config::in_cluster(AGENT),
    };
    let mut config = config.map_err(|error| error.to_string())?;
    // An attempt that starts before kube-proxy has written its rules never gets an answer.
    config.dialer.timeout = Duration::from_millis(500);
    let client = Client::new(config);
    for store in cluster.stores() {
        let serial = cluster.serial.clone();
        store.on_change(move |_, _| serial.store(component::now() as u32, Ordering::Relaxed));
        shared
            .watches
            .push(Box::pin(store.clone().run(client.clone())));
    }
    let cluster = Arc::new(cluster);
    shared.clusters.push(cluster.clone());
    Ok(Some(cluster))
}

impl Cluster {
    fn set_option(&mut self, option: &Directive) -> Result<()> {
        match option.words()[..] {
            ["endpoint_pod_names"] => self.uses_pod_names = true,
            ["fallthrough", ..] => self.fallthrough = option.zones_or_root(),
            ["ignore"] => {}
            ["ignore", "empty_service", ..] => self.hides_empty_services = true,
            ["ignore", other, ..] => {
                return Err(format!("unable to parse ignore value: '{other}'"));
            }
            ["kubeconfig", path] => self.kubeconfig = Some(path.into()),
            ["kubeconfig", _, _] => return Err(corefile::unsupported("kubeconfig FILE CONTEXT")),
            ["namespaces", _, ..] => self.exposed.extend_from_slice(&option.args),
            ["noendpoints"] => self.slices = None,
            ["pods", "disabled"] => self.pods = PodMode::Disabled,
            ["pods", "insecure"] => self.pods = PodMode::Insecure,
            ["pods", "verified"] => self.pods = PodMode::Verified(Informer::new(&PODS, "")),
            ["pods", other] => {
                return Err(format!(
                    "wrong value for pods: {other},  must be one of: disabled, verified, insecure"
                ));
            }
            ["startup_timeout", text, ..] => {
                self.startup_timeout = duration(text)
                    .map_err(|error| format!("failed to parse startup_timeout: {text}, {error}"))?
            }
            ["ttl", text, ..] => match integer(text)? {
                ttl @ 0..=3600 => self.ttl = ttl as u32,
                ttl => return Err(option.error(&format!("ttl must be in range [0, 3600]: {ttl}"))),
            },
            _ => return Err(option.option_error(OPTIONS, REFUSED_OPTIONS)),
        }
        Ok(())
    }

    fn stores(&self) -> Vec<&Arc<Informer>> {
        let mut stores = vec![&self.namespaces, &self.services];
        stores.extend(&self.slices);
        if let PodMode::Verified(pods) = &self.pods {
            stores.push(pods);
        }
        stores
    }

    /// Waits until all objects have been listed once.
    pub(crate) async fn syncs_within(&self, limit: Duration) -> bool {
        let synced = async {
            for store in self.stores() {
                store.synced().await;
            }
        };
        tokio::time::timeout(limit, synced).await.is_ok()
    }

    pub(crate) async fn wait_at_startup(&self) {
        let began = Instant::now();
        while !self
            .syncs_within(self.startup_timeout.min(Duration::from_millis(500)))
            .await
        {
            if began.elapsed() >= self.startup_timeout {
                return println!(
                    "[WARNING] plugin/kubernetes: starting server with unsynced Kubernetes API"
                );
            }
            println!("[INFO] plugin/kubernetes: waiting for Kubernetes API before starting server");
        }
    }
}
