//! The kubeconfig files in `/etc/kubernetes`.

use kube_api::object::set_nonempty;
use pki::certificate::{Certificate, Pair, Subject, Usage, Validity};
use pki::key::KeyPair;
use serde_json::{Value, json};

use crate::config::Config;
use crate::error::{Context as _, Result};

/// A kubeconfig that kubeadm creates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum User {
    /// `admin.conf`, whose rights come from a ClusterRoleBinding.
    Admin,
    /// `super-admin.conf`, whose group `system:masters` bypasses RBAC.
    SuperAdmin,
    /// `kubelet.conf`.
    Kubelet,
    /// `controller-manager.conf`.
    ControllerManager,
    /// `scheduler.conf`.
    Scheduler,
}

impl User {
    /// In the order in which they are created.
    pub const ALL: [Self; 5] = [
        Self::Admin,
        Self::SuperAdmin,
        Self::Kubelet,
        Self::ControllerManager,
        Self::Scheduler,
    ];

    /// The name of its file.
    pub fn file_name(self) -> &'static str {
        match self {
            Self::Admin => "admin.conf",
            Self::SuperAdmin => "super-admin.conf",
            Self::Kubelet => "kubelet.conf",
            Self::ControllerManager => "controller-manager.conf",
            Self::Scheduler => "scheduler.conf",
        }
    }

    /// Whom its certificate names.
    pub fn subject(self, config: &Config) -> Subject {
        match self {
            Self::Admin => client("kubernetes-admin", &["kubeadm:cluster-admins"]),
            Self::SuperAdmin => client("kubernetes-super-admin", &["system:masters"]),
            Self::Kubelet => client(
                &format!("system:node:{}", config.init.node.name),
                &["system:nodes"],
            ),
            Self::ControllerManager => client("system:kube-controller-manager", &[""; 0]),
            Self::Scheduler => client("system:kube-scheduler", &[""; 0]),
        }
    }

    /// The API server that it names. A control plane's components use their own node's.
    pub fn server(self, config: &Config) -> String {
        match self {
            Self::Admin | Self::SuperAdmin => config.cluster_url(),
            _ => config.local_url(),
        }
    }

    /// The text of the file, with a certificate for `key` that the cluster's CA signs at `now`.
    pub fn issue(self, config: &Config, key: &KeyPair, ca: &Pair, now: i64) -> Result<String> {
        let (subject, until) = (
            self.subject(config),
            now + config.cluster.certificate_validity.seconds(),
        );
        let pair = client_pair(&subject, key, ca, until)?;
        Ok(text(
            &config.cluster.cluster_name,
            &self.server(config),
            &ca.cert,
            &subject.name,
            embedded(&pair),
        ))
    }
}

/// The subject of a client certificate.
pub fn client(name: &str, groups: &[impl AsRef<str>]) -> Subject {
    Subject {
        name: name.into(),
        groups: groups.iter().map(|group| group.as_ref().into()).collect(),
        hosts: Vec::new(),
        usages: vec![Usage::ClientAuth],
    }
}

/// The certificate for a kubeconfig, which is valid from the day that its CA is.
pub fn client_pair(subject: &Subject, key: &KeyPair, ca: &Pair, until: i64) -> Result<Pair> {
    let from = Certificate::parse(ca.cert.as_bytes())?.valid.from;
    let pair = subject.certify(key, Some(ca), Validity { from, until });
    pair.context(format!(
        "failure while creating {} client certificate: unable to sign certificate",
        subject.name
    ))
}

/// Credentials that contain a certificate and its key.
pub fn embedded(pair: &Pair) -> Value {
    let mut user = json!({ "client-key-data": go::base64::encode(&pair.key) });
    set_nonempty(
        &mut user,
        "client-certificate-data",
        go::base64::encode(&pair.cert),
    );
    user
}

/// Credentials that name one file with a certificate and its key, which the kubelet renews.
pub fn rotating(path: &str) -> Value {
    json!({ "client-certificate": path, "client-key": path })
}

/// A cluster's entry. `ca` is PEM text.
pub fn cluster(server: &str, ca: &str) -> Value {
    let mut cluster = json!({ "server": server });
    set_nonempty(
        &mut cluster,
        "certificate-authority-data",
        go::base64::encode(ca),
    );
    cluster
}

/// A kubeconfig with one cluster and one user.
pub fn text(cluster_name: &str, server: &str, ca: &str, user: &str, credentials: Value) -> String {
    let context = format!("{user}@{cluster_name}");
    go::yaml::to_string(&json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{ "name": cluster_name, "cluster": cluster(server, ca) }],
        "contexts": [{ "name": context, "context": { "cluster": cluster_name, "user": user } }],
        "current-context": context,
        "users": [{ "name": user, "user": credentials }],
    }))
}
