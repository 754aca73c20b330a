//! The container runtime and the Pod network of Kubernetes nodes.

use std::net::Ipv4Addr;

use lab_format::model::Network;
use sandbox::{Directory, File, HostBind, NodeSpec, Subnet};

use crate::session::Session;

/// The plugins of the package `kubernetes-cni` that kubedrill has.
const PLUGINS: &[&str] = &["host-local", "portmap", "ptp"];

/// The Pod CIDR of the node with this index: what it would get if the nodes joined in order.
fn pod_subnet(index: u8) -> Subnet {
    Subnet {
        address: Ipv4Addr::new(10, 244, index, 0),
        prefix: 24,
    }
}

/// The user's image store, as nodes see it.
pub(super) fn images_bind(session: &Session) -> HostBind {
    HostBind {
        host: session.images_dir(),
        node: "/run/kubedrill/images".into(),
        read_only: true,
    }
}

/// The store with the lab's own images, as nodes see it.
pub(super) fn lab_images_bind(session: &Session) -> HostBind {
    HostBind {
        host: session.lab_images_dir(),
        node: "/run/kubedrill/lab-images".into(),
        read_only: true,
    }
}

/// Gives each node containerd, the user's images, the CNI plugins and a Pod CIDR. With `ptp`, it
/// also gets a network configuration and routes to the others' Pods.
pub fn install(nodes: &mut [NodeSpec], session: &Session, network: Network) {
    let routes: Vec<_> = nodes
        .iter()
        .zip(0..)
        .map(|(node, index)| (pod_subnet(index), node.address))
        .collect();
    for (node, (subnet, _)) in nodes.iter_mut().zip(&routes) {
        node.programs.push("containerd".into());
        node.units.push("containerd.service".into());
        node.files.extend([
            File::new(
                "/etc/systemd/system/containerd.service",
                include_str!("containerd.service"),
            ),
            File::new(
                "/etc/containerd/config.toml",
                include_str!("containerd.toml"),
            ),
            File::new("/var/lib/kubedrill/pod-cidr", format!("{subnet}\n")),
        ]);
        for plugin in PLUGINS {
            let script = format!("#!/usr/local/bin/kubedrill {plugin}\n");
            node.files
                .push(File::new(format!("/opt/cni/bin/{plugin}"), script).mode(0o755));
        }
        node.directories.push(Directory {
            path: "/etc/cni/net.d".into(),
            mode: 0o755,
            uid: 0,
        });
        node.binds.push(images_bind(session));
        if network == Network::Ptp {
            let config = include_str!("ptp.conflist").replace("@SUBNET@", &subnet.to_string());
            node.files
                .push(File::new("/etc/cni/net.d/10-ptp.conflist", config));
            node.routes.clone_from(&routes);
        }
    }
}
