//! Simulated nodes and their Pods. Like a kubelet, each node watches its Pods on a connection of its
//! own. It runs nothing, and reports no status.

use std::ops::Range;
use std::time::{Duration, Instant};

use kube_api::object::{self, text};
use kube_api::resources::{EVENTS, NAMESPACES, NODES, PODS, REPLICA_SETS, SERVICE_ACCOUNTS};
use kube_client::{Client, Config, Lines};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::{PODS_PER_NODE, Result};

const KUBECONFIG: &str = "/etc/kubernetes/super-admin.conf";
const NAMESPACE: &str = "bench";
/// How many Pods are being created at a time.
const WRITERS: usize = 16;
/// How long the control plane may be silent.
const TIMEOUT: Duration = Duration::from_secs(300);
const EVENTS_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// After this long without a new Event, the rest count as dropped.
const EVENTS_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Cluster {
    client: Client,
    /// Without a name.
    pod: Value,
    /// When a node saw a Pod arrive or change.
    seen: mpsc::UnboundedReceiver<Result<Instant>>,
    /// How many Events the earlier Pods have.
    events: usize,
}

impl Cluster {
    /// Creates the nodes, and the ReplicaSet that owns the Pods so that they are spread.
    pub(crate) async fn create(nodes: u32) -> Result<Self> {
        let mut config = Config::from_kubeconfig(KUBECONFIG.as_ref(), "kubedrill-bench")?;
        config.timeout = Some(TIMEOUT);
        let client = Client::new(config.clone());
        let named = |name| json!({"metadata": {"name": name}});
        client.create(&NAMESPACES, "", named(NAMESPACE)).await?;
        (client.create(&SERVICE_ACCOUNTS, NAMESPACE, named("default"))).await?;
        let mut pod = json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{
            "name": "web", "image": "nginx",
            "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}}}]}});
        let owner = json!({"metadata": {"name": "web"},
            "spec": {"selector": {"matchLabels": {"app": "web"}}, "template": pod}});
        let owner = client.create(&REPLICA_SETS, NAMESPACE, owner).await?;
        pod["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet",
            "name": "web", "uid": object::uid(&owner), "controller": true}]);

        config.timeout = None;
        let (report, seen) = mpsc::unbounded_channel();
        for number in 0..nodes {
            add_node(&client, number).await?;
            let path = pods_path(Some(number));
            let list = client.get_path(&path).await?;
            let version = object::resource_version(&list);
            let path = format!("{path}&watch=true&timeoutSeconds=86400&resourceVersion={version}");
            let own = Client::new(config.clone());
            let lines = own.stream(&path, "application/json").await?;
            tokio::spawn(follow(own, lines, report.clone()));
        }
        Ok(Self {
            client,
            pod,
            seen,
            events: 0,
        })
    }

    /// Creates the Pods with these numbers, and waits until their nodes have seen them.
    pub(crate) async fn schedule(&mut self, numbers: Range<u32>) -> Result<()> {
        let mut writers = JoinSet::new();
        for first in 0..WRITERS {
            let (client, mut pod) = (self.client.clone(), PODS.with_type_meta(&self.pod));
            let numbers = numbers.clone().skip(first).step_by(WRITERS);
            writers.spawn(async move {
                let path = PODS.path(NAMESPACE, "");
                for number in numbers {
                    pod["metadata"]["name"] = pod_name(number).into();
                    client.post_path(&path, &pod).await?;
                }
                kube_client::Result::Ok(())
            });
        }
        while let Some(outcome) = writers.join_next().await {
            outcome??;
        }
        for _ in numbers {
            self.next_seen().await?;
        }
        Ok(())
    }

    /// Waits for this many more Events, which a scheduler writes in the background.
    pub(crate) async fn await_events(&mut self, count: usize) -> Result<()> {
        let (wanted, mut last_change) = (self.events + count, Instant::now());
        while self.events < wanted && last_change.elapsed() < EVENTS_TIMEOUT {
            tokio::time::sleep(EVENTS_POLL_INTERVAL).await;
            let page = self.client.list(&EVENTS, NAMESPACE, "limit=1").await?;
            let remaining = object::int(&page, "metadata.remainingItemCount").unwrap_or(0);
            let found = object::list(&page, "items").len() + usize::try_from(remaining)?;
            if found != self.events {
                (self.events, last_change) = (found, Instant::now());
            }
        }
        Ok(())
    }

    /// Labels a Pod. Returns how long it took until its node saw that.
    pub(crate) async fn time_change(&mut self, number: u32) -> Result<Duration> {
        let path = PODS.path(NAMESPACE, &pod_name(number));
        let patch = json!({"metadata": {"labels": {"changed": "true"}}});
        let begun = Instant::now();
        self.client.patch_path(&path, &patch).await?;
        Ok(self.next_seen().await? - begun)
    }

    /// How long it takes to receive all Pods, or those of a node.
    pub(crate) async fn time_list(&self, node: Option<u32>, media_type: &str) -> Result<Duration> {
        let begun = Instant::now();
        let mut body = self.client.stream(&pods_path(node), media_type).await?;
        while body.chunk().await?.is_some() {}
        Ok(begun.elapsed())
    }

    pub(crate) async fn version(&self) -> Result<String> {
        Ok(text(&self.client.get_path("/version").await?, "gitVersion").to_owned())
    }

    async fn next_seen(&mut self) -> Result<Instant> {
        let seen = tokio::time::timeout(TIMEOUT, self.seen.recv()).await;
        let seconds = TIMEOUT.as_secs();
        (seen.ok().flatten()).ok_or_else(|| format!("no node saw a Pod for {seconds} s"))?
    }
}

fn node_name(number: u32) -> String {
    format!("node-{number}")
}

fn pod_name(number: u32) -> String {
    format!("web-{number}")
}

fn pods_path(node: Option<u32>) -> String {
    let selector = |node| format!("?fieldSelector=spec.nodeName%3D{}", node_name(node));
    PODS.path("", "") + &node.map(selector).unwrap_or_default()
}

async fn add_node(client: &Client, number: u32) -> Result<()> {
    let name = node_name(number);
    let labels = json!({"kubernetes.io/hostname": name, "kubernetes.io/os": "linux",
        "topology.kubernetes.io/zone": format!("zone-{}", number % 3)});
    let size = json!({"cpu": "64", "memory": "256Gi", "pods": PODS_PER_NODE.to_string()});
    let node = json!({"metadata": {"name": name, "labels": labels},
        "status": {"capacity": size, "allocatable": size}});
    client.create(&NODES, "", node).await?;
    // A new node is tainted as not ready, and no controller is there to end that.
    let ready = json!({"spec": {"taints": null}});
    client.patch(&NODES, "", &name, "", &ready).await?;
    Ok(())
}

/// Reports each event of a node's watch, and then its end. The client keeps the connection open.
async fn follow(_client: Client, mut lines: Lines, report: mpsc::UnboundedSender<Result<Instant>>) {
    // The receiver is gone only when the run is over.
    while let Ok(Some(line)) = lines.line().await
        && !line.starts_with(br#"{"type":"ERROR""#)
    {
        let _ = report.send(Ok(Instant::now()));
    }
    let _ = report.send(Err("the API server ended a node's watch".into()));
}
