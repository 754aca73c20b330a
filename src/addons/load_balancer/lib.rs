//! The add-on `load-balancer`, which works like kube-vip in ARP mode and runs on every node. The
//! first ready one gives LoadBalancer Services addresses from a pool in the nodes' subnet. One node
//! adds each address to its interface, and kube-proxy there forwards the traffic.
#![forbid(unsafe_code)]

use std::{
    collections::BTreeSet, env, ffi::OsString, io, net::Ipv4Addr, ops::RangeInclusive,
    os::fd::AsRawFd, process::ExitCode, sync::Arc, time::Duration,
};

use go::klog;
use kube_api::{
    flags::{Flags, Kind, Table},
    object::{self, at, list, text},
    resources::{ENDPOINT_SLICES, PODS, SERVICES},
};
use kube_client::{Client, Config, Informer, Recorder};
use network::daemon::{Watcher, local_addresses};
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockType};
use serde_json::{Value, json};

const NAME: &str = "load-balancer";
const INTERFACE: &str = "eth0";
const FLAGS: Table = Table {
    own: &[("pool", Kind::Value)],
    other_flags: "",
};

type Pool = RangeInclusive<Ipv4Addr>;

/// The `load-balancer` program.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let runtime = &mut tokio::runtime::Builder::new_current_thread();
    component::run_on(runtime, NAME, args, FLAGS, |flags| Box::pin(serve(flags)))
}

async fn serve(flags: Flags) -> Result<(), String> {
    let pool = flags.get("pool").and_then(|pool| {
        let (first, last) = pool.split_once('-')?;
        Some(first.parse().ok()?..=last.parse().ok()?)
    });
    let client = Client::new(Config::in_cluster(NAME).map_err(|error| error.to_string())?);
    let mut watcher = Watcher::new(client.clone());
    let balancer = Balancer {
        pool: pool.ok_or("--pool must be a range of IPv4 addresses: FIRST-LAST")?,
        node: env::var("NODE_NAME").or(Err("NODE_NAME must be set"))?,
        peers: watcher.watch(&PODS, "labelSelector=k8s-app%3Dload-balancer"),
        services: watcher.watch(&SERVICES, ""),
        slices: watcher.watch(&ENDPOINT_SLICES, ""),
        events: Recorder::start(client.clone(), component::Clock::System, NAME),
        client,
    };
    let work = async {
        watcher.synced().await;
        loop {
            match balancer.sync().await {
                Ok(()) => watcher.changed().await,
                Err(error) => {
                    klog::error_s("Sync failed", &[("err", &error)]);
                    let _ = tokio::time::timeout(Duration::from_secs(1), watcher.changed()).await;
                }
            }
        }
    };
    tokio::select! {
        never = work => never,
        () = component::terminated() => balancer.set_addresses(&[]).map_err(|error| go::errno(&error)),
    }
}

struct Balancer {
    pool: Pool,
    node: String,
    client: Client,
    events: Recorder,
    peers: Arc<Informer>,
    services: Arc<Informer>,
    slices: Arc<Informer>,
}

impl Balancer {
    async fn sync(&self) -> Result<(), String> {
        let mut peers = self.peers.in_namespace("kube-system");
        peers.retain(|pod| object::is_condition_true(pod, "Ready") && !object::is_deleting(pod));
        let nodes: BTreeSet<_> = peers.iter().map(|pod| text(pod, "spec.nodeName")).collect();
        let mut services = self.services.all();
        services.retain(|service| {
            text(service, "spec.type") == "LoadBalancer"
                && text(service, "spec.loadBalancerClass").is_empty()
        });
        let is_ours = |service: &&Arc<Value>| {
            nodes.iter().find(|node| self.can_serve(node, service)) == Some(&&*self.node)
        };
        let ours: Vec<_> = services
            .iter()
            .filter(is_ours)
            .filter_map(|service| assigned_address(service))
            .collect();
        self.set_addresses(&ours)
            .map_err(|error| format!("updating {INTERFACE}: {}", go::errno(&error)))?;
        if nodes.first() == Some(&&*self.node) {
            for (service, address) in allocate(&services, &self.pool) {
                self.publish(service, address)
                    .await
                    .map_err(|error| error.to_string())?;
            }
        }
        Ok(())
    }

    fn can_serve(&self, node: &str, service: &Value) -> bool {
        if text(service, "spec.externalTrafficPolicy") != "Local" {
            return true;
        }
        let slices = self.slices.in_namespace(object::namespace(service));
        slices
            .iter()
            .filter(|slice| {
                object::label(slice, "kubernetes.io/service-name") == object::name(service)
            })
            .flat_map(|slice| list(slice, "endpoints"))
            .any(|endpoint| {
                text(endpoint, "nodeName") == node && at(endpoint, "conditions.ready") != false
            })
    }

    async fn publish(
        &self,
        service: &Value,
        address: Result<Ipv4Addr, String>,
    ) -> kube_client::Result<()> {
        let mut new = SERVICES.with_type_meta(service);
        let ingress = address.iter().map(|ip| json!({"ip": ip})).collect();
        object::set(&mut new, "status.loadBalancer.ingress", ingress);
        if assigned_address(&new) != assigned_address(service) {
            self.services
                .observe(&self.client.update(&SERVICES, &new, "status").await?);
        }
        match address {
            Ok(ip) => self
                .events
                .normal(&new, "IPAllocated", format!("Assigned IP {ip}")),
            Err(reason) => self.events.warning(&new, "AllocationFailed", reason),
        }
        Ok(())
    }

    /// Makes `wanted` the only addresses from the pool that this node has.
    fn set_addresses(&self, wanted: &[Ipv4Addr]) -> io::Result<()> {
        let held = local_addresses()?;
        for ip in held
            .iter()
            .chain(wanted)
            .filter(|ip| self.pool.contains(*ip))
            .collect::<BTreeSet<_>>()
        {
            if !wanted.contains(ip) {
                sandbox::remove_host_address(INTERFACE, *ip)?;
                klog::info_s("Released address", &[("ip", &ip.to_string())]);
            } else if !held.contains(ip) {
                sandbox::add_host_address(INTERFACE, *ip)?;
                announce(*ip)?;
                klog::info_s("Announced address", &[("ip", &ip.to_string())]);
            }
        }
        Ok(())
    }
}

fn assigned_address(service: &Value) -> Option<Ipv4Addr> {
    let ingress = list(service, "status.loadBalancer.ingress").first()?;
    text(ingress, "ip").parse().ok()
}

/// The Services that lack a valid address, each with a free one or the reason why there is none.
fn allocate<'a>(
    services: &'a [Arc<Value>],
    pool: &Pool,
) -> Vec<(&'a Value, Result<Ipv4Addr, String>)> {
    let request = |service: &'a Value| text(service, "spec.loadBalancerIP");
    let mut taken = BTreeSet::new();
    let mut claim = |service, ip: Ipv4Addr| {
        (request(service).is_empty() || request(service).parse() == Ok(ip))
            && pool.contains(&ip)
            && taken.insert(ip)
    };
    let mut pending: Vec<&Value> = services.iter().map(Arc::as_ref).collect();
    pending.retain(|&service| !assigned_address(service).is_some_and(|ip| claim(service, ip)));
    pending.sort_by_key(|service| request(service).is_empty());
    let range = format!("{}-{}", pool.start(), pool.end());
    let choose = |service| {
        let address =
            pool.clone()
                .find(|&ip| claim(service, ip))
                .ok_or_else(|| match request(service) {
                    "" => format!("All addresses in the pool {range} are in use"),
                    ip => format!("{ip} is in use, or not in the pool {range}"),
                });
        (service, address)
    };
    pending.into_iter().map(choose).collect()
}

/// Broadcasts a gratuitous ARP request, so that neighbours forget the address's previous node.
fn announce(ip: Ipv4Addr) -> io::Result<()> {
    /// The EtherType of ARP, and the header of a request for IPv4 over Ethernet.
    const REQUEST: &[u8] = &[8, 6, 0, 1, 8, 0, 6, 4, 0, 1];
    let link = nix::ifaddrs::getifaddrs()?
        .filter(|entry| entry.interface_name == INTERFACE)
        .find_map(|entry| entry.address?.as_link_addr().copied())
        .ok_or(nix::Error::ENODEV)?;
    let (mac, ip) = (link.addr().unwrap_or_default(), ip.octets());
    let frame = [&[0xff; 6], &mac, REQUEST, &mac, &ip, &[0; 6], &ip].concat();
    let raw = socket::socket(
        AddressFamily::Packet,
        SockType::Raw,
        SockFlag::SOCK_CLOEXEC,
        None,
    )?;
    socket::sendto(raw.as_raw_fd(), &frame, &link, MsgFlags::empty())?;
    Ok(())
}
