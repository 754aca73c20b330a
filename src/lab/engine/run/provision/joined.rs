//! The files that `kubeadm init` and `kubeadm join` leave on a node, made by kubeadm's own phases.

use kubeadm::config::{Config, components};
use kubeadm::paths::{CRI_SOCKET, KUBELET, KUBELET_CONF, KUBERNETES, MANIFESTS};
use kubeadm::phases::kubeconfig::{self, User};
use kubeadm::phases::manifests::{self, Component, InitialCluster};
use kubeadm::phases::{File, certs::Cert, kubelet};
use lab_format::Cluster;
use sandbox::{Directory, NodeSpec};
use serde_json::json;

use super::authorities::{Authorities, new_key};
use super::layout::{Layout, Machine};
use super::{Result, node_file};

const CLIENT_CERTIFICATE: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

/// A machine that is part of the cluster when the lab starts.
pub(crate) struct Joined<'a> {
    layout: &'a Layout<'a>,
    authorities: &'a Authorities,
    config: Config,
    /// Whether `kubeadm init` ran on it.
    is_first: bool,
}

impl<'a> Joined<'a> {
    pub(crate) fn new(
        layout: &'a Layout<'a>,
        authorities: &'a Authorities,
        machine: &Machine,
    ) -> Self {
        Self {
            layout,
            authorities,
            config: layout.config(machine),
            is_first: machine.name == layout.control_planes[0].name,
        }
    }

    pub(crate) fn add_files(&self, node: &mut NodeSpec) -> Result<()> {
        match Cluster::is_control_plane(&node.name) {
            true => self.make_control_plane(node),
            false => self.make_worker(node),
        }
    }

    fn make_control_plane(&self, node: &mut NodeSpec) -> Result<()> {
        let (config, machine) = (&self.config, manifests::Machine::default());
        let mut pods = Vec::from(Component::ALL.map(|part| part.pod(config, &machine)));
        if config.cluster.etcd.local.is_some() {
            let members = self.layout.initial_cluster();
            pods.push(manifests::etcd(config, InitialCluster::New(&members)));
            node.directories.push(Directory {
                path: "/var/lib/etcd".into(),
                mode: 0o700,
                uid: 0,
            });
        }
        let mut files = [self.certificates()?, self.kubeconfigs()?].concat();
        files.extend(pods.iter().map(|pod| manifests::file(MANIFESTS, pod)));
        node.files.extend(files.into_iter().map(node_file));
        self.add_kubelet(node, &config.local_url())
    }

    fn make_worker(&self, node: &mut NodeSpec) -> Result<()> {
        let ca = self.authorities.public_file(Cert::Ca);
        node.files.push(node_file(ca));
        let first = self.layout.config(&self.layout.control_planes[0]);
        self.add_kubelet(node, &first.cluster_url())
    }

    fn certificates(&self) -> Result<Vec<File>> {
        let mut files = Vec::from(self.authorities.service_account_files());
        let mut wanted = Vec::from(Cert::ALL);
        if self.config.cluster.etcd.external.is_some() {
            wanted.retain(|cert| !cert.is_for_etcd() || *cert == Cert::EtcdClient);
            files.push(self.authorities.public_file(Cert::EtcdCa));
        }
        for cert in wanted {
            files.extend(self.authorities.files(cert, &self.config)?);
        }
        Ok(files)
    }

    fn kubeconfigs(&self) -> Result<Vec<File>> {
        let mut config = self.config.clone();
        if !self.layout.lab.cluster.control_plane_endpoint {
            // Without a load balancer, this keeps kubectl working when the first API server doesn't.
            config.cluster.control_plane_endpoint.clear();
        }
        let mut users = vec![User::Admin, User::ControllerManager, User::Scheduler];
        users.extend(self.is_first.then_some(User::SuperAdmin));
        let (ca, created) = (self.authorities.of(Cert::Ca), self.authorities.created);
        let mut files = Vec::new();
        for user in users {
            let text = user.issue(&config, &new_key()?, ca, created)?;
            if user == User::Admin {
                files.push(File::private("/root/.kube/config", &text));
            }
            let path = format!("{KUBERNETES}/{}", user.file_name());
            files.push(File::private(path, text));
        }
        Ok(files)
    }

    /// Adds the kubelet's configuration, and the certificates that it would have got by itself.
    fn add_kubelet(&self, node: &mut NodeSpec, server: &str) -> Result<()> {
        let (config, authorities) = (&self.config, self.authorities);
        let subject = User::Kubelet.subject(config);
        let conf = self.kubelet_conf(server, &subject.name);
        let client = authorities.issue(subject, Some(authorities.of(Cert::Ca)))?;
        let created = jiff::Timestamp::from_second(authorities.created).unwrap_or_default();
        let date = created.strftime("%Y-%m-%d-%H-%M-%S").to_string();
        let dated = CLIENT_CERTIFICATE.replace("current", &date);
        let serving = authorities.kubelet_server(&node.name)?;
        let files = [
            kubelet::flags_file(KUBELET, &config.init.node, &node.name, &[]),
            kubelet::instance_file(KUBELET, CRI_SOCKET),
            kubelet::config_file(KUBELET, components::kubelet(config), CRI_SOCKET),
            File::private(KUBELET_CONF, conf),
            File::private(&dated, client.cert + &client.key),
            File::public(format!("{KUBELET}/pki/kubelet.crt"), serving.cert),
            File::private(format!("{KUBELET}/pki/kubelet.key"), serving.key),
        ];
        node.files.extend(files.map(node_file));
        node.links.push((CLIENT_CERTIFICATE.into(), dated.into()));
        Ok(())
    }

    /// `kubeadm init` writes this file. On the other nodes the kubelet does, with names of its own.
    fn kubelet_conf(&self, server: &str, user: &str) -> String {
        let ca = &self.authorities.of(Cert::Ca).cert;
        let credentials = kubeconfig::rotating(CLIENT_CERTIFICATE);
        if self.is_first {
            let cluster = &self.config.cluster.cluster_name;
            return kubeconfig::text(cluster, server, ca, user, credentials);
        }
        let (cluster, user, name) = ("default-cluster", "default-auth", "default-context");
        let context = json!({"cluster": cluster, "namespace": "default", "user": user});
        go::yaml::to_string(&json!({
            "apiVersion": "v1",
            "clusters": [{"cluster": kubeconfig::cluster(server, ca), "name": cluster}],
            "contexts": [{"context": context, "name": name}],
            "current-context": name,
            "kind": "Config",
            "users": [{"name": user, "user": credentials}],
        }))
    }
}
