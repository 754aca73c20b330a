//! The client behind `from_labels`, and the requests to Calico. A guest is a network namespace that
//! is wired up like a Pod's, but has no process and no API object.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::net::Ipv4Addr;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use kube_api::object::{list, name, strings, text};
use kube_api::resources::{NAMESPACES, NODES};
use serde_json::{Map, Value, json};

use super::ConnectProbe;
use super::endpoints::{Source, get};
use crate::{
    probe::{ProbeContext, Result},
    verdict::Outcome,
};

/// The protocol is in `book/src/network.md`.
const CALICO_SOCKET: &str = "/run/calico/felix.sock";
const CALICO_TIMEOUT: Duration = Duration::from_secs(30);
const KUBELET_CONFIG: &str = "/var/lib/kubelet/config.yaml";

/// Guests take turns with this many addresses at the top of the node's range, so that none inherits
/// the labels or tracked connections of the one before.
const ADDRESS_COUNT: u32 = 16;

/// Waits, once per grading, until Calico enforces the policies that the API has. Otherwise a policy
/// that was just applied might not count.
pub(crate) fn await_policies(context: &ProbeContext<'_>) -> Result<()> {
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    if IS_DONE.load(Ordering::Relaxed) {
        return Ok(());
    }
    for node in context.nodes() {
        // Without a running calico-node, the rules stay as they are.
        if let Ok(socket) = node.sandbox.connect_in_node(node.name, CALICO_SOCKET) {
            send_request(node.name, Ok(socket), &json!({}))?;
        }
    }
    IS_DONE.store(true, Ordering::Relaxed);
    Ok(())
}

fn send_request(node: &str, socket: io::Result<UnixStream>, request: &Value) -> Result<UnixStream> {
    let exchange = socket.and_then(|mut socket| {
        let mut response = String::new();
        socket.set_read_timeout(Some(CALICO_TIMEOUT))?;
        socket.write_all(format!("{request}\n").as_bytes())?;
        BufReader::new((&socket).take(500)).read_line(&mut response)?;
        match response.trim_end() {
            "ok" => Ok(socket),
            other => Err(io::Error::other(format!("it answered `{other}`"))),
        }
    });
    exchange.map_err(|error| Outcome::error(format!("calico-node on {node}"), go::errno(&error)))
}

/// Creates a guest on the check's node. It lasts until the result is dropped.
pub(crate) async fn create(context: &ProbeContext<'_>, probe: &ConnectProbe) -> Result<Source> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let (sandbox, home, namespace) = (
        context.node.sandbox,
        context.node.name,
        probe.source_namespace(),
    );
    if get(context, &NAMESPACES.path("", namespace))
        .await?
        .is_null()
    {
        return Err(crate::messages::missing(
            "the cluster",
            "Namespace",
            namespace,
        ));
    }
    let nodes = get(context, &NODES.path("", "")).await?;
    let nodes = list(&nodes, "items");
    let range = nodes
        .iter()
        .find(|node| name(node) == home)
        .and_then(pod_range);
    let (first, last) =
        range.ok_or_else(|| probe.cannot_check(&format!("{home} has no Pod CIDR")))?;
    // If a Pod has this address, the check is retried with the next.
    let address = Ipv4Addr::from(last - COUNT.fetch_add(1, Ordering::Relaxed) % ADDRESS_COUNT);
    let link = format!("cali{:08x}", address.to_bits());
    let network = sandbox.guest_network(home, &link, address, first.into());
    let mut network = network.map_err(|error| probe.cannot_check(&error.to_string()))?;
    network.resolv_conf = resolv_conf(context, namespace)?;

    let labels = probe
        .from_labels
        .split(',')
        .filter_map(|label| label.split_once('='));
    let labels: Map<_, _> = labels
        .map(|(key, value)| (key.trim().into(), value.trim().into()))
        .collect();
    let request = json!({"guest": {
        "metadata": {"namespace": namespace, "labels": labels},
        "status": {"podIP": address},
    }});
    let connect = |node| (node, sandbox.connect_in_node(node, CALICO_SOCKET));
    let sockets: Vec<_> = nodes.iter().map(name).map(connect).collect();
    let has_calico = sockets
        .iter()
        .any(|(_, socket)| !matches!(socket, Err(error) if error.kind() == ErrorKind::NotFound));
    // A node that doesn't know the guest would drop its packets for the wrong reason.
    let sockets = sockets.into_iter().filter(|_| has_calico);
    Ok(Source {
        label: format!("a Pod with {} in namespace {namespace}", probe.from_labels),
        network,
        _registrations: sockets
            .map(|(node, socket)| send_request(node, socket, &request))
            .collect::<Result<_>>()?,
    })
}

/// The first and the last host address of a node's Pod CIDR.
fn pod_range(node: &Value) -> Option<(u32, u32)> {
    let cidr: ipnet::Ipv4Net = text(node, "spec.podCIDR").parse().ok()?;
    let (first, last) = (cidr.network().to_bits(), cidr.broadcast().to_bits());
    (last - first > ADDRESS_COUNT).then(|| (first + 1, last - 1))
}

/// What the kubelet would write for a Pod with the default DNS policy.
fn resolv_conf(context: &ProbeContext<'_>, namespace: &str) -> Result<String> {
    let config = context
        .node
        .text(KUBELET_CONFIG)
        .ok()
        .and_then(|text| go::yaml::parse_one(&text).ok());
    let config = config.ok_or_else(|| {
        context
            .node
            .cannot_check(KUBELET_CONFIG, "it is missing or invalid".into())
    })?;
    let servers: String = strings(&config, "clusterDNS")
        .map(|server| format!("nameserver {server}\n"))
        .collect();
    let domain = text(&config, "clusterDomain");
    Ok(format!(
        "{servers}search {namespace}.svc.{domain} svc.{domain} {domain}\noptions ndots:5\n"
    ))
}
