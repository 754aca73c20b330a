//! What calico-node and flanneld share: startup, routes to the other nodes' Pods, and masquerading.

use std::{net::Ipv4Addr, pin::Pin, process::ExitCode, sync::Arc, time::Duration};

use ipnet::Ipv4Net;
use kube_api::{
    object::{list, name, text},
    resources::NODES,
};
use kube_client::{Client, Config, Informer};
use network::{
    daemon::Watcher,
    nft::{Chain, Field, Hook, Statement, Verdict, parse_cidr},
};
use serde_json::Value;
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};

/// How often the routes are written again while no Node changes.
const RESYNC: Duration = Duration::from_secs(10);

/// Runs a daemon until it fails or is terminated. Its routes and rules outlive it.
pub(crate) fn run(work: Pin<Box<dyn Future<Output = Result<(), String>>>>) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    exit_code(
        runtime
            .map_err(|error| error.to_string())
            .and_then(|runtime| {
                runtime.block_on(async {
                    tokio::select! {
                        outcome = work => outcome,
                        () = component::terminated() => Ok(()),
                    }
                })
            }),
    )
}

/// Logs an error.
pub(crate) fn exit_code(outcome: Result<(), String>) -> ExitCode {
    let Err(message) = outcome else {
        return ExitCode::SUCCESS;
    };
    component::log::error("main.go", &message);
    ExitCode::FAILURE
}

/// A daemon's view of the cluster.
pub(crate) struct Agent {
    pub client: Client,
    /// The name of its node.
    pub node: String,
    pub pod_cidr: Ipv4Net,
    pub nodes: Arc<Informer>,
}

impl Agent {
    /// Connects to the API, and from then on keeps the routes up to date. `variable` holds the
    /// node's name.
    pub(crate) async fn start(program: &str, variable: &str) -> Result<Self, String> {
        let node =
            std::env::var(variable).map_err(|_| format!("env variable {variable} must be set"))?;
        let client = Client::new(Config::in_cluster(program).map_err(|error| error.to_string())?);
        await_service(&client).await;
        let mut watcher = Watcher::new(client.clone());
        let nodes = watcher.watch(&NODES, "");
        watcher.synced().await;
        let own = nodes
            .get(&node)
            .ok_or_else(|| format!("node {node:?} not found"))?;
        let pod_cidr = parse_cidr(text(&own, "spec.podCIDR"))
            .ok_or_else(|| format!("node {node:?} pod cidr not assigned"))?;
        let mut routes = Routes {
            node: node.clone(),
            nodes: nodes.clone(),
            installed: Vec::new(),
        };
        routes.update();
        tokio::spawn(async move {
            loop {
                let _ = timeout(RESYNC, watcher.changed()).await;
                routes.update();
            }
        });
        Ok(Self {
            client,
            node,
            pod_cidr,
            nodes,
        })
    }

    /// A chain that masquerades the local Pods' traffic, unless it goes to one of `pod_networks`.
    pub(crate) fn masquerade(&self, pod_networks: &[Ipv4Net]) -> Chain {
        // After kube-proxy, which has a mark to clear.
        let mut chain = Chain::nat("postrouting", Hook::Postrouting, 110);
        for network in pod_networks {
            chain.rule(vec![
                Statement::InCidr(Field::Destination, *network),
                Statement::Verdict(Verdict::Return),
            ]);
        }
        chain.rule(vec![
            Statement::InCidr(Field::Source, self.pod_cidr),
            Statement::Masquerade,
        ]);
        chain
    }
}

/// Waits a few seconds for kube-proxy, which starts at the same time. A connection that is opened
/// before the API's Service works would hang until it times out.
pub(crate) async fn await_service(client: &Client) {
    const POLL_INTERVAL: Duration = Duration::from_millis(25);
    let url = client.url();
    for _ in 0..200 {
        match timeout(
            POLL_INTERVAL,
            TcpStream::connect(url.trim_start_matches("https://")),
        )
        .await
        {
            Ok(Ok(_)) => return,
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}

struct Routes {
    node: String,
    nodes: Arc<Informer>,
    installed: Vec<(Ipv4Net, Ipv4Addr)>,
}

impl Routes {
    /// Writes every route again, so one that was deleted by hand comes back.
    fn update(&mut self) {
        let nodes = self.nodes.all();
        let others = nodes.iter().filter(|node| name(node) != self.node);
        let wanted: Vec<_> = others.filter_map(|node| route_to(node)).collect();
        for (subnet, gateway) in self
            .installed
            .iter()
            .filter(|route| !wanted.contains(route))
        {
            component::log::info("route_network.go", &format!("Subnet removed: {subnet}"));
            // It may have been deleted by hand.
            let _ = sandbox::delete_route(*subnet, *gateway);
        }
        for route @ (subnet, gateway) in &wanted {
            match sandbox::replace_route(*subnet, *gateway) {
                Ok(()) if self.installed.contains(route) => {}
                Ok(()) => component::log::info(
                    "route_network.go",
                    &format!("Subnet added: {subnet} via {gateway}"),
                ),
                Err(error) => component::log::error(
                    "route_network.go",
                    &format!(
                        "Error adding route to {subnet} via {gateway}: {}",
                        go::errno(&error)
                    ),
                ),
            }
        }
        self.installed = wanted;
    }
}

fn route_to(node: &Value) -> Option<(Ipv4Net, Ipv4Addr)> {
    let internal = list(node, "status.addresses")
        .iter()
        .find(|address| address["type"] == "InternalIP")?;
    parse_cidr(text(node, "spec.podCIDR")).zip(text(internal, "address").parse().ok())
}
