//! Addresses for LoadBalancer Services. One node adds each address to its interface, and kube-proxy
//! there forwards the traffic.
//!
//! As the add-on `load-balancer`, the program works like kube-vip in ARP mode: it runs on every node,
//! and the first ready one allocates from a fixed pool. It also stands in for MetalLB's controller,
//! which allocates, and for its speakers, which announce.
#![forbid(unsafe_code)]

mod metallb;
mod pool;

use std::{
    collections::BTreeSet, env, ffi::OsString, io, net::Ipv4Addr, os::fd::AsRawFd,
    process::ExitCode, sync::Arc, time::Duration,
};

use component::log;
use kube_api::{
    flags::{Flags, Kind, Table},
    object::{self, at, list, text},
    resources::{ENDPOINT_SLICES, PODS, SERVICES},
};
use kube_client::{Client, Config, Informer, Recorder};
use network::daemon::{Watcher, local_addresses};
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockType, SockaddrStorage};
use serde_json::{Value, json};

use metallb::MetalLb;
use pool::{Allocation, Pool, Request, assigned_address};

const NAME: &str = "load-balancer";
const INTERFACE: &str = "eth0";
const FLAGS: Table = Table {
    own: &[("pool", Kind::Value), ("metallb", Kind::Value)],
    other_flags: "",
};

/// The `load-balancer` program.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let runtime = &mut tokio::runtime::Builder::new_current_thread();
    component::run_on(runtime, NAME, args, FLAGS, |flags| Box::pin(serve(flags)))
}

async fn serve(flags: Flags) -> Result<(), String> {
    let role = match flags.get("metallb") {
        None => Role::AddOn,
        Some("controller") => Role::Controller,
        Some("speaker") => Role::Speaker,
        Some(_) => return Err("--metallb must be controller or speaker".into()),
    };
    let client = Client::new(Config::in_cluster(NAME).map_err(|error| error.to_string())?);
    let mut watcher = Watcher::new(client.clone());
    let (source, peers) = if role == Role::AddOn {
        let pool = flags.get("pool").and_then(Pool::of_range);
        let pool = pool.ok_or("--pool must be a range of IPv4 addresses: FIRST-LAST")?;
        let peers = "labelSelector=k8s-app%3Dload-balancer\
                     &fieldSelector=metadata.namespace%3Dkube-system";
        (Source::Fixed(pool), peers)
    } else {
        let metallb = MetalLb::watch(&mut watcher);
        (Source::MetalLb(metallb), metallb::SPEAKERS)
    };
    let mut balancer = Balancer {
        role,
        source,
        node: env::var("NODE_NAME").or(Err("NODE_NAME must be set"))?,
        peers: watcher.watch(&PODS, peers),
        services: watcher.watch(&SERVICES, ""),
        slices: watcher.watch(&ENDPOINT_SLICES, ""),
        events: Recorder::start(client.clone(), component::Clock::System, NAME),
        announced: BTreeSet::new(),
        client,
    };
    let work = async {
        watcher.synced().await;
        loop {
            let pause = match balancer.sync().await {
                // This brings back an address that was deleted by hand.
                Ok(()) => Duration::from_secs(10),
                Err(error) => {
                    log::error_s("service_controller.go", "Sync failed", &[("err", &error)]);
                    Duration::from_secs(1)
                }
            };
            let _ = tokio::time::timeout(pause, watcher.changed()).await;
        }
    };
    tokio::select! {
        () = work => {}
        () = component::terminated() => {}
    }
    let released = balancer.set_addresses(BTreeSet::new(), &[]);
    released.map_err(|error| go::errno(&error))
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    AddOn,
    Controller,
    Speaker,
}

/// Where the pools come from.
enum Source {
    Fixed(Pool),
    MetalLb(MetalLb),
}

struct Balancer {
    role: Role,
    source: Source,
    node: String,
    client: Client,
    events: Recorder,
    /// The Pods that announce addresses.
    peers: Arc<Informer>,
    services: Arc<Informer>,
    slices: Arc<Informer>,
    announced: BTreeSet<Ipv4Addr>,
}

impl Balancer {
    async fn sync(&mut self) -> Result<(), String> {
        let pools = match &self.source {
            Source::Fixed(pool) => vec![pool.clone()],
            Source::MetalLb(metallb) => metallb.pools(),
        };
        let mut peers = self.peers.all();
        let host_ip = |pod: &Arc<Value>| text(pod, "status.hostIP").parse().ok();
        let node_addresses: Vec<Ipv4Addr> = peers.iter().filter_map(host_ip).collect();
        peers.retain(|pod| object::is_condition_true(pod, "Ready") && !object::is_deleting(pod));
        let nodes: BTreeSet<_> = peers.iter().map(|pod| text(pod, "spec.nodeName")).collect();
        let mut services = self.services.all();
        services.retain(|service| self.manages(service, &pools));
        if self.role != Role::Controller {
            let ours = services.iter().filter_map(|service| {
                // A node's own address needs no announcement, and no other node may take it.
                let ip = assigned_address(service).filter(|ip| !node_addresses.contains(ip))?;
                let pool = pools.iter().find(|pool| pool.contains(ip))?;
                let is_able = |node: &&&str| {
                    self.can_serve(node, service)
                        && match &self.source {
                            Source::Fixed(_) => true,
                            Source::MetalLb(metallb) => metallb.is_advertised(pool, node),
                        }
                };
                (*nodes.iter().find(is_able)? == self.node).then_some(ip)
            });
            let ours = ours.collect();
            self.set_addresses(ours, &pools)
                .map_err(|error| format!("updating {INTERFACE}: {}", go::errno(&error)))?;
        }
        let request = match self.role {
            Role::AddOn if nodes.first() == Some(&&*self.node) => Request::of,
            Role::Controller => metallb::request,
            Role::AddOn | Role::Speaker => return Ok(()),
        };
        for (service, outcome) in pool::allocate(&services, &pools, request) {
            self.publish(service, outcome)
                .await
                .map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// If a cluster has both the add-on and MetalLB, a Service stays with the one that was first.
    fn manages(&self, service: &Value, pools: &[Pool]) -> bool {
        let is_marked = !object::annotation(service, metallb::FROM_POOL).is_empty();
        let is_in_pools = |ip| pools.iter().any(|pool| pool.contains(ip));
        text(service, "spec.type") == "LoadBalancer"
            && text(service, "spec.loadBalancerClass").is_empty()
            && match self.source {
                Source::Fixed(_) => !is_marked,
                Source::MetalLb(_) => {
                    is_marked || assigned_address(service).is_none_or(is_in_pools)
                }
            }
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

    async fn publish(&self, service: &Value, outcome: Allocation<'_>) -> kube_client::Result<()> {
        let old = SERVICES.with_type_meta(service);
        let mut new = old.clone();
        let ingress = outcome.iter().map(|(ip, _)| json!({"ip": ip})).collect();
        if outcome.is_ok() || assigned_address(service).is_some() {
            object::set(&mut new, "status.loadBalancer.ingress", ingress);
        }
        if let (Ok((_, pool)), Source::MetalLb(_)) = (&outcome, &self.source) {
            object::set_annotation(&mut new, metallb::FROM_POOL, &pool.name);
        } else if let Some(annotations) = new.pointer_mut("/metadata/annotations") {
            (annotations.as_object_mut()).and_then(|all| all.remove(metallb::FROM_POOL));
        }
        if new != old {
            self.services
                .observe(&self.client.update(&SERVICES, &new, "status").await?);
        }
        match outcome {
            Ok((ip, _)) => self
                .events
                .normal(&new, "IPAllocated", format!("Assigned IP {ip}")),
            Err(reason) => self.events.warning(&new, "AllocationFailed", reason),
        }
        Ok(())
    }

    /// Makes `wanted` the only addresses that this node announces. `pools` also finds those that an
    /// earlier run left behind.
    fn set_addresses(&mut self, wanted: BTreeSet<Ipv4Addr>, pools: &[Pool]) -> io::Result<()> {
        for ip in added_addresses()?.difference(&wanted) {
            if self.announced.contains(ip) || pools.iter().any(|pool| pool.contains(*ip)) {
                sandbox::remove_host_address(INTERFACE, *ip)?;
                log::info_s(
                    "service_controller.go",
                    "Released address",
                    &[("ip", &ip.to_string())],
                );
            }
        }
        self.announced = wanted;
        let held = local_addresses()?;
        for ip in self.announced.iter().filter(|ip| !held.contains(ip)) {
            sandbox::add_host_address(INTERFACE, *ip)?;
            announce(*ip)?;
            log::info_s(
                "service_controller.go",
                "Announced address",
                &[("ip", &ip.to_string())],
            );
        }
        Ok(())
    }
}

/// The addresses that were added to the interface. Unlike the node's own, they have no subnet.
fn added_addresses() -> io::Result<BTreeSet<Ipv4Addr>> {
    let ip = |address: Option<SockaddrStorage>| Some(address?.as_sockaddr_in()?.ip());
    Ok(nix::ifaddrs::getifaddrs()?
        .filter(|entry| entry.interface_name == INTERFACE)
        .filter(|entry| ip(entry.netmask) == Some(Ipv4Addr::BROADCAST))
        .filter_map(|entry| ip(entry.address))
        .collect())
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
