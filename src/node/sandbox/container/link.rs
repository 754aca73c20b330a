//! The routed veth pair between a node and one of its Pods.

use std::{fs, net::Ipv4Addr, os::fd::AsFd, path::Path};

use super::pod::on_new_thread;
use crate::enter::join_namespace;
use crate::error::{Context as _, Result};
use crate::netlink::Netlink;

/// A pair, by the name of the node's end.
pub struct PodLink(pub String);

impl PodLink {
    /// Creates it, with `interface` in the network namespace at `netns`. The node's end gets the
    /// address `gateway`, and becomes the Pod's default route.
    pub fn create(
        &self,
        netns: &Path,
        interface: &str,
        address: Ipv4Addr,
        gateway: Ipv4Addr,
    ) -> Result<()> {
        fs::write("/proc/sys/net/ipv4/ip_forward", "1").context("enable forwarding")?;
        self.create_pair(netns, interface, address, gateway)
    }

    /// Like [`PodLink::create`], but leaves the node's settings alone.
    pub(crate) fn create_pair(
        &self,
        netns: &Path,
        interface: &str,
        address: Ipv4Addr,
        gateway: Ipv4Addr,
    ) -> Result<()> {
        let namespace = fs::File::open(netns).context("open the Pod's network namespace")?;
        let node = Netlink::open().context("open a netlink socket")?;
        node.add_routed_veth(&self.0, interface, namespace.as_fd())
            .context("create a veth pair")?;
        on_new_thread(&mut || {
            join_namespace(netns)?;
            let pod = Netlink::open().context("open a netlink socket")?;
            configure(&pod, interface, address, gateway)?;
            pod.add_default_route(interface, gateway)
                .context("add the default route")
        })?;
        configure(&node, &self.0, gateway, address)
    }

    /// Removes it, if it exists.
    pub fn remove(&self) -> Result<()> {
        match Netlink::open().and_then(|netlink| netlink.remove(&self.0)) {
            Err(error) if error.raw_os_error() == Some(libc::ENODEV) => Ok(()),
            outcome => outcome.context("remove a veth pair"),
        }
    }
}

fn configure(netlink: &Netlink, name: &str, own: Ipv4Addr, peer: Ipv4Addr) -> Result<()> {
    netlink
        .add_address(name, own, 32)
        .and_then(|()| netlink.up(name))
        .and_then(|()| netlink.add_route(name, peer, 32, None))
        .with_context(|| format!("configure {name}"))
}
