//! Scrapes each kubelet in a task of its own. Unlike the original, it also scrapes a kubelet when
//! a container has started there, so that new Pods have metrics within seconds.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use component::log;
use kube_api::flags::Flags;
use kube_api::object::{self, int, list, text};
use kube_api::resources::{NODES, PODS};
use kube_client::{Client, Config, Informer};
use net::Dialer;
use net::tls::{self, ClientConfig, Roots, Trust};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::Notify;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout_at};

use crate::usage::{NodeUsage, Scrape, Usage};

const CLUSTER_CA: &str = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
const DEFAULT_ADDRESS_TYPES: &str = "Hostname,InternalDNS,InternalIP,ExternalDNS,ExternalIP";
/// The least time between two scrapes of a kubelet, and that after the very first one.
const PAUSE: Duration = Duration::from_secs(2);
const FIRST_PAUSE: Duration = Duration::from_millis(20);

/// How kubelets are scraped.
pub(crate) struct Settings {
    resolution: Duration,
    timeout: Duration,
    tls: ClientConfig,
    token_file: Option<PathBuf>,
    address_types: Vec<String>,
    port: i64,
    uses_status_port: bool,
    node_selector: String,
}

impl Settings {
    pub(crate) fn from_flags(
        flags: &Flags,
        token_file: Option<PathBuf>,
    ) -> Result<Settings, String> {
        let duration =
            |name, default_ms| Duration::from_millis(flags.duration_ms(name, default_ms));
        let resolution = duration("metric-resolution", 60_000);
        let timeout = duration("kubelet-request-timeout", 10_000);
        let shown = go::duration(resolution);
        if resolution < Duration::from_secs(10) {
            return Err(format!(
                "metric-resolution should be a time duration at least 10s, but value {shown} provided"
            ));
        }
        if timeout.is_zero() {
            return Err("kubelet-request-timeout should be positive".into());
        }
        if resolution < timeout {
            return Err(format!(
                "metric-resolution should be larger than kubelet-request-timeout, but \
                 metric-resolution value {shown} kubelet-request-timeout value {} provided",
                go::duration(timeout)
            ));
        }
        let mut address_types = flags.all("kubelet-preferred-address-types");
        if address_types.is_empty() {
            address_types = DEFAULT_ADDRESS_TYPES.split(',').map(String::from).collect();
        }
        Ok(Settings {
            resolution,
            timeout,
            tls: kubelet_tls(flags)?,
            token_file,
            address_types,
            port: flags.number("kubelet-port", 10250),
            uses_status_port: flags.switch("kubelet-use-node-status-port", false),
            node_selector: flags.get("node-selector").unwrap_or_default().to_owned(),
        })
    }

    /// The text of a kubelet's `/metrics/resource`.
    async fn scrape(&self, node: &Value) -> Result<String, String> {
        let host = self.address_types.iter().find_map(|kind| {
            let mut addresses = list(node, "status.addresses").iter();
            addresses.find(|address| address["type"] == *kind)
        });
        let types = self.address_types.join(" ");
        let host = host.ok_or_else(|| format!("no address matched types [{types}]"))?;
        let port = int(node, "status.daemonEndpoints.kubeletEndpoint.Port")
            .filter(|port| self.uses_status_port && *port != 0);
        let address = format!("{}:{}", text(host, "address"), port.unwrap_or(self.port));
        let dialer = Dialer::tcp(&address, Some(self.tls.clone()));
        let kubelet = Client::new(Config {
            token_file: self.token_file.clone(),
            timeout: Some(self.timeout),
            ..Config::new(dialer, "metrics-server")
        });
        let (path, headers) = ("/metrics/resource", [("accept", "text/plain")]);
        let answer = kubelet.bytes(http::Method::GET, path, &headers, Default::default());
        match answer.await {
            Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) => Err(match error.code() {
                Some(code) => format!("request failed, status: \"{code}\""),
                None => error.to_string(),
            }),
        }
    }
}

fn kubelet_tls(flags: &Flags) -> Result<ClientConfig, String> {
    let authority = flags.get("kubelet-certificate-authority");
    let trust = match (flags.switch("kubelet-insecure-tls", false), authority) {
        (true, Some(_)) => {
            let both = "--kubelet-certificate-authority and --kubelet-insecure-tls";
            return Err(format!("cannot use both {both}"));
        }
        (true, None) => Trust::Any,
        (false, file) => Trust::Roots(Roots::load(file.unwrap_or(CLUSTER_CA).as_ref())?),
    };
    let identity = match ["kubelet-client-certificate", "kubelet-client-key"].map(|f| flags.get(f))
    {
        [None, None] => None,
        [Some(file), Some(key)] => Some(tls::load_key_pair(file.as_ref(), key.as_ref())?),
        _ => return Err("need both --kubelet-client-key and --kubelet-client-certificate".into()),
    };
    Ok(tls::client(trust, identity))
}

#[derive(Default)]
struct Kubelet {
    usage: Mutex<NodeUsage>,
    containers_changed: Notify,
}

/// The nodes, the running Pods, and what they use.
pub(crate) struct Scraper {
    pub nodes: Arc<Informer>,
    pub pods: Arc<Informer>,
    settings: Settings,
    kubelets: Mutex<BTreeMap<String, (Arc<Kubelet>, AbortHandle)>>,
}

impl Scraper {
    /// Returns once the nodes and the Pods have been listed.
    pub(crate) async fn start(client: &Client, settings: Settings) -> Arc<Scraper> {
        let selector = kube_api::request::escape(&settings.node_selector);
        let scraper = Arc::new(Scraper {
            nodes: Informer::new(&NODES, &format!("labelSelector={selector}")),
            pods: Informer::new(&PODS, "fieldSelector=status.phase%3DRunning"),
            settings,
            kubelets: Mutex::default(),
        });
        let own = Arc::clone(&scraper);
        scraper.nodes.on_change(move |old, new| match (old, new) {
            (None, Some(node)) => own.add(object::name(node)),
            (Some(node), None) => own.remove(object::name(node)),
            _ => {}
        });
        let own = Arc::clone(&scraper);
        scraper.pods.on_change(move |old, new| {
            if let Some(pod) = new
                && old.is_none_or(|old| old["status"] != pod["status"])
                && let Some(kubelet) = own.kubelet(text(pod, "spec.nodeName"))
            {
                kubelet.containers_changed.notify_one();
            }
        });
        for informer in [&scraper.pods, &scraper.nodes] {
            tokio::spawn(Arc::clone(informer).run(client.clone()));
            informer.synced().await;
        }
        scraper
    }

    fn add(self: &Arc<Self>, name: &str) {
        let kubelet = Arc::new(Kubelet::default());
        let task = tokio::spawn(Arc::clone(self).follow(name.to_owned(), Arc::clone(&kubelet)));
        let entry = (kubelet, task.abort_handle());
        self.kubelets.lock().insert(name.to_owned(), entry);
    }

    fn remove(&self, name: &str) {
        if let Some((_, task)) = self.kubelets.lock().remove(name) {
            task.abort();
        }
    }

    fn kubelet(&self, node: &str) -> Option<Arc<Kubelet>> {
        Some(Arc::clone(&self.kubelets.lock().get(node)?.0))
    }

    async fn follow(self: Arc<Self>, name: String, kubelet: Arc<Kubelet>) {
        let (mut due, mut pause) = (Instant::now(), FIRST_PAUSE);
        while let Some(node) = self.nodes.get(&name) {
            let mut scrape = Scrape::Extra;
            if due <= Instant::now() {
                (scrape, due) = (Scrape::Regular, Instant::now() + self.settings.resolution);
            }
            let text = self.settings.scrape(&node).await.unwrap_or_else(|error| {
                log::error_s(
                    "scraper.go",
                    "Failed to scrape node",
                    &[("err", &error), ("node", &name)],
                );
                String::new()
            });
            let now_ms = component::now_micro() / 1000;
            kubelet.usage.lock().update(&text, now_ms, scrape);
            sleep(std::mem::replace(&mut pause, PAUSE)).await;
            let is_settled = kubelet.usage.lock().is_settled();
            if is_settled {
                let _ = timeout_at(due, kubelet.containers_changed.notified()).await;
            }
        }
    }

    /// Whether there is anything to serve.
    pub(crate) fn has_metrics(&self) -> bool {
        let kubelets = self.kubelets.lock();
        kubelets
            .values()
            .any(|(kubelet, _)| kubelet.usage.lock().node().is_some())
    }

    pub(crate) fn node_usage(&self, node: &Value) -> Option<Usage> {
        self.kubelet(object::name(node))?.usage.lock().node()
    }

    /// The usage of a Pod's running containers, by name.
    pub(crate) fn pod_usage(&self, pod: &Value) -> Option<Vec<(String, Usage)>> {
        let kubelet = self.kubelet(text(pod, "spec.nodeName"))?;
        kubelet.usage.lock().pod(&object::key(pod))
    }
}
