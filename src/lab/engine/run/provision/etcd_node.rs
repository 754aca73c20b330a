//! External etcd machines, set up as in kubeadm's "Set up a High Availability etcd Cluster" and
//! etcd's "Run etcd as a systemd service": programs in `/usr/local/bin`, the user `etcd`,
//! certificates in `/etc/kubernetes/pki/etcd`, data in `/var/lib/etcd`, the unit `etcd.service`.

use std::net::Ipv4Addr;

use grade::programs::Place;
use kubeadm::{config::Config, phases::certs::Cert};
use sandbox::{Account, Directory, File, NodeSpec};

use super::{Result, authorities::Authorities, node_file};

const DATA_DIR: &str = "/var/lib/etcd";
const UNIT: &str = "etcd.service";

/// The ID of the user `etcd`: the first one that `useradd --system` picks.
pub(crate) const UID: u32 = 999;

/// Installs what a member needs to start. `uid` is that of the user `etcd`; 0 means that only root
/// can be mapped, so root owns everything.
///
/// # Errors
/// Certificates can't be made.
pub(crate) fn prepare(
    node: &mut NodeSpec,
    authorities: &Authorities,
    config: &Config,
    uid: u32,
) -> Result<()> {
    node.programs
        .extend(Place::Etcd.programs().map(str::to_owned));
    if uid != 0 {
        node.users.push(Account {
            name: "etcd".into(),
            uid,
            home: DATA_DIR.into(),
        });
    }
    node.directories.push(Directory {
        path: DATA_DIR.into(),
        mode: 0o700,
        uid,
    });
    let mut files = vec![authorities.public_file(Cert::EtcdCa)];
    for cert in [Cert::EtcdServer, Cert::EtcdPeer, Cert::EtcdHealthcheck] {
        files.extend(authorities.files(cert, config)?);
    }
    let files = files.into_iter().map(node_file);
    node.files.extend(files.map(|file| File { uid, ..file }));
    Ok(())
}

/// Configures a prepared machine to boot as one of `members`, which are written `NAME=PEER_URL`.
pub(crate) fn enable(node: &mut NodeSpec, members: &[String], has_users: bool) {
    let unit = unit(&node.name, node.address, members, has_users);
    node.files
        .push(File::new(format!("/etc/systemd/system/{UNIT}"), unit));
    node.units.push(UNIT.into());
}

fn unit(name: &str, address: Ipv4Addr, members: &[String], has_users: bool) -> String {
    format!(
        include_str!("etcd.service"),
        name = name,
        address = address,
        user = if has_users { "User=etcd\n" } else { "" },
        cluster = members.join(","),
        data_dir = DATA_DIR,
    )
}
