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
    let user = if has_users { "User=etcd\n" } else { "" };
    let cluster = members.join(",");
    let pki = "/etc/kubernetes/pki/etcd";
    format!(
        "[Unit]\n\
         Description=etcd key-value store\n\
         Documentation=https://etcd.io/docs/\n\
         After=network-online.target\n\
         Wants=network-online.target\n\
         \n\
         [Service]\n\
         {user}\
         Type=notify\n\
         ExecStart=/usr/local/bin/etcd \\\n  \
           --name={name} \\\n  \
           --data-dir={DATA_DIR} \\\n  \
           --listen-client-urls=https://127.0.0.1:2379,https://{address}:2379 \\\n  \
           --advertise-client-urls=https://{address}:2379 \\\n  \
           --listen-peer-urls=https://{address}:2380 \\\n  \
           --initial-advertise-peer-urls=https://{address}:2380 \\\n  \
           --initial-cluster={cluster} \\\n  \
           --initial-cluster-state=new \\\n  \
           --initial-cluster-token=etcd-cluster \\\n  \
           --client-cert-auth \\\n  \
           --trusted-ca-file={pki}/ca.crt \\\n  \
           --cert-file={pki}/server.crt \\\n  \
           --key-file={pki}/server.key \\\n  \
           --peer-client-cert-auth \\\n  \
           --peer-trusted-ca-file={pki}/ca.crt \\\n  \
           --peer-cert-file={pki}/peer.crt \\\n  \
           --peer-key-file={pki}/peer.key\n\
         Restart=always\n\
         RestartSec=5\n\
         LimitNOFILE=65536\n\
         \n\
         [Install]\n\
         WantedBy=multi-user.target\n"
    )
}
