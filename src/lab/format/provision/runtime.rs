//! The container runtime and the Pod network of Kubernetes nodes.

use std::net::Ipv4Addr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::{fs, io};

use sandbox::{File, HostBind, NodeSpec, Subnet};

use super::Error;
use crate::session::Session;

/// The Pod CIDR that the kubelet at this address registers.
fn pod_subnet(node: Ipv4Addr) -> Subnet {
    Subnet {
        address: Ipv4Addr::new(10, 244, node.octets()[3], 0),
        prefix: 24,
    }
}

/// Creates an empty image store that nodes can read, whatever the umask.
fn create_store(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(dir)?;
    fs::set_permissions(dir, fs::Permissions::from_mode(0o755))
}

/// Gives each node containerd, the user's images, a CNI plugin and routes to the others' Pods.
pub fn install(nodes: &mut [NodeSpec], session: &Session) -> Result<(), Error> {
    let images = session.images_dir();
    create_store(&images).map_err(|source| Error::Write {
        path: images.clone(),
        source,
    })?;
    let addresses: Vec<Ipv4Addr> = nodes.iter().map(|node| node.address).collect();
    for node in nodes {
        let Subnet { address, prefix } = pod_subnet(node.address);
        node.applets.push("containerd".into());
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
            File::new(
                "/etc/cni/net.d/10-ptp.conflist",
                include_str!("ptp.conflist").replace("@SUBNET@", &format!("{address}/{prefix}")),
            ),
            File::new("/opt/cni/bin/ptp", "#!/usr/local/bin/kubedrill ptp\n").mode(0o755),
        ]);
        node.binds.push(HostBind {
            host: images.clone(),
            node: "/run/kubedrill/images".into(),
            read_only: true,
        });
        let others = addresses.iter().filter(|other| **other != node.address);
        node.routes = others.map(|other| (pod_subnet(*other), *other)).collect();
    }
    Ok(())
}
