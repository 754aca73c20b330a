//! The addresses of a lab's machines, and the configuration that kubeadm would have been given.

use std::net::Ipv4Addr;

use kubeadm::config::{Arg, Config, ExternalEtcd, LocalEtcd};
use kubeadm::paths::PKI;
use lab_format::Lab;
use sandbox::Subnet;

use super::network;

const POD_SUBNET: &str = "10.244.0.0/16";

/// The last octet of the first control plane's address.
const FIRST_CONTROL_PLANE: u32 = 150;
const FIRST_WORKER: u32 = 160;
/// The last octet of `etcd1`'s address.
const FIRST_ETCD: u32 = 171;

/// A machine of a lab.
pub(crate) struct Machine {
    pub name: String,
    pub address: Ipv4Addr,
}

/// A lab's machines by role, including those that haven't joined.
pub(crate) struct Layout<'a> {
    pub lab: &'a Lab,
    pub control_planes: Vec<Machine>,
    pub workers: Vec<Machine>,
    pub etcd: Vec<Machine>,
}

impl<'a> Layout<'a> {
    pub(crate) fn new(lab: &'a Lab) -> Self {
        let place = |names: Vec<String>, first: u32| {
            let machine = |(name, number)| Machine {
                name,
                address: Subnet::default().host(number),
            };
            names.into_iter().zip(first..).map(machine).collect()
        };
        Self {
            lab,
            control_planes: place(lab.cluster.control_plane_names(), FIRST_CONTROL_PLANE),
            workers: place(lab.cluster.worker_names(), FIRST_WORKER),
            etcd: place(lab.cluster.etcd_names(), FIRST_ETCD),
        }
    }

    /// The control planes that are part of the cluster at the start. The first one created it.
    pub(crate) fn joined_control_planes(&self) -> &[Machine] {
        &self.control_planes[..self.lab.cluster.joined_control_planes().len()]
    }

    /// The machines that run an etcd member at the start.
    pub(crate) fn members(&self) -> &[Machine] {
        match self.lab.cluster.etcd {
            0 => self.joined_control_planes(),
            external => &self.etcd[..external.into()],
        }
    }

    /// `NAME=PEER_URL` of each member.
    pub(crate) fn initial_cluster(&self) -> Vec<String> {
        let entry = |one: &Machine| format!("{}=https://{}:2380", one.name, one.address);
        self.members().iter().map(entry).collect()
    }

    /// kubeadm's configuration on one of the machines.
    pub(crate) fn config(&self, machine: &Machine) -> Config {
        let shape = self.lab.cluster;
        let address = machine.address.to_string();
        let mut config = Config::new(shape.kubernetes.0, &machine.name, &address);
        let cluster = &mut config.cluster;
        cluster.networking.pod_subnet = POD_SUBNET.into();
        // RSA keys take too long to create.
        cluster.encryption_algorithm = "ECDSA-P256".into();
        cluster.control_plane_endpoint = match self.joined_control_planes() {
            _ if shape.control_plane_endpoint => format!("{}:6443", network::BALANCER),
            // kubeadm lets no second control plane join without one.
            [first, _, ..] => format!("{}:6443", first.address),
            _ => String::new(),
        };
        if shape.keep_history {
            let never = Arg::new("etcd-compaction-interval", 0);
            cluster.api_server.extra_args.push(never);
        }
        if shape.etcd > 0 {
            (cluster.etcd.local, cluster.etcd.external) = (None, Some(self.external_etcd()));
        } else if self.lab.etcd != shape.kubernetes.etcd() {
            cluster.etcd.local = Some(LocalEtcd {
                image_tag: format!("{}-0", self.lab.etcd.version()),
                ..LocalEtcd::default()
            });
        }
        config
    }

    fn external_etcd(&self) -> ExternalEtcd {
        let url = |one: &Machine| format!("https://{}:2379", one.address);
        ExternalEtcd {
            endpoints: self.members().iter().map(url).collect(),
            ca_file: format!("{PKI}/etcd/ca.crt"),
            cert_file: format!("{PKI}/apiserver-etcd-client.crt"),
            key_file: format!("{PKI}/apiserver-etcd-client.key"),
            ..ExternalEtcd::default()
        }
    }
}
