//! The certificates in `/etc/kubernetes/pki`.

use std::net::IpAddr;

use pki::certificate::Usage::{ClientAuth, ServerAuth};
use pki::certificate::{Pair, Subject, Validity};
use pki::key::{self, KeyPair};

use super::File;
use crate::config::{Config, Duration, validate};
use crate::error::Result;
use crate::paths::join;

/// A certificate that kubeadm creates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cert {
    /// `ca.crt`: the cluster's CA.
    Ca,
    /// `apiserver.crt`: the API server's serving certificate.
    ApiServer,
    /// `apiserver-kubelet-client.crt`: the API server as a client of kubelets.
    KubeletClient,
    /// `front-proxy-ca.crt`: the CA of the aggregation layer.
    FrontProxyCa,
    /// `front-proxy-client.crt`: the API server as a client of aggregated servers.
    FrontProxyClient,
    /// `etcd/ca.crt`: etcd's CA.
    EtcdCa,
    /// `etcd/server.crt`: a member's serving certificate.
    EtcdServer,
    /// `etcd/peer.crt`: for connections between members.
    EtcdPeer,
    /// `etcd/healthcheck-client.crt`: a client certificate for health checks.
    EtcdHealthcheck,
    /// `apiserver-etcd-client.crt`: the API server as a client of etcd.
    EtcdClient,
}

use Cert::*;

impl Cert {
    /// In the order in which they are created: each CA comes before what it signs.
    pub const ALL: [Self; 10] = [
        Ca,
        ApiServer,
        KubeletClient,
        FrontProxyCa,
        FrontProxyClient,
        EtcdCa,
        EtcdServer,
        EtcdPeer,
        EtcdHealthcheck,
        EtcdClient,
    ];

    /// Its name in commands.
    pub fn name(self) -> &'static str {
        match self {
            Ca => "ca",
            ApiServer => "apiserver",
            KubeletClient => "apiserver-kubelet-client",
            FrontProxyCa => "front-proxy-ca",
            FrontProxyClient => "front-proxy-client",
            EtcdCa => "etcd-ca",
            EtcdServer => "etcd-server",
            EtcdPeer => "etcd-peer",
            EtcdHealthcheck => "etcd-healthcheck-client",
            EtcdClient => "apiserver-etcd-client",
        }
    }

    /// The path of its files in the certificates' directory, without `.crt` or `.key`.
    pub fn base_name(self) -> String {
        match self.name().strip_prefix("etcd-") {
            Some(rest) => format!("etcd/{rest}"),
            None => self.name().into(),
        }
    }

    /// How kubeadm's messages describe it.
    pub fn description(self) -> &'static str {
        match self {
            Ca => "the cluster's CA",
            FrontProxyCa => "the front proxy's CA",
            EtcdCa => "etcd's CA",
            ApiServer => "certificate for serving the Kubernetes API",
            KubeletClient => "certificate for the API server to connect to kubelet",
            FrontProxyClient => "certificate for the front proxy client",
            EtcdServer => "certificate for serving etcd",
            EtcdPeer => "certificate for etcd nodes to communicate with each other",
            EtcdHealthcheck => "certificate for liveness probes to healthcheck etcd",
            EtcdClient => "certificate the apiserver uses to access etcd",
        }
    }

    /// The CA that signs it; `None` for a CA.
    pub fn authority(self) -> Option<Self> {
        match self {
            Ca | FrontProxyCa | EtcdCa => None,
            ApiServer | KubeletClient => Some(Ca),
            FrontProxyClient => Some(FrontProxyCa),
            EtcdServer | EtcdPeer | EtcdHealthcheck | EtcdClient => Some(EtcdCa),
        }
    }

    /// Whether kubeadm creates it only for a local etcd.
    pub fn is_for_etcd(self) -> bool {
        self.authority().unwrap_or(self) == EtcdCa
    }

    /// Its names and usages on the configuration's node.
    pub fn subject(self, config: &Config) -> Subject {
        let node = config.init.node.name.as_str();
        let client = |name| (name, Vec::new(), vec![ClientAuth]);
        let authority = |name: &'static str| (name, vec![name.to_owned()], Vec::new());
        let (name, mut hosts, usages) = match self {
            Ca => authority("kubernetes"),
            FrontProxyCa | EtcdCa => authority(self.name()),
            ApiServer => ("kube-apiserver", api_server_hosts(config), vec![ServerAuth]),
            EtcdServer | EtcdPeer => (node, self.etcd_hosts(config), vec![ServerAuth, ClientAuth]),
            KubeletClient => client("kube-apiserver-kubelet-client"),
            FrontProxyClient => client("front-proxy-client"),
            EtcdHealthcheck => client("kube-etcd-healthcheck-client"),
            EtcdClient => client("kube-apiserver-etcd-client"),
        };
        // The names are sorted, and the addresses keep their order.
        hosts.sort_by_key(|host| host.parse::<IpAddr>().map(drop).map_err(|_| host.clone()));
        let mut seen = std::collections::BTreeSet::new();
        hosts.retain(|host| seen.insert(host.clone()));
        Subject {
            name: name.into(),
            groups: Vec::new(),
            hosts,
            usages,
        }
    }

    fn etcd_hosts(self, config: &Config) -> Vec<String> {
        let own = [
            &config.init.node.name,
            "localhost",
            &config.init.endpoint.advertise_address,
            "127.0.0.1",
            "::1",
        ];
        let extra = config
            .cluster
            .etcd
            .local
            .iter()
            .flat_map(|local| match self {
                EtcdServer => &local.server_cert_sans,
                _ => &local.peer_cert_sans,
            });
        own.into_iter()
            .map(String::from)
            .chain(extra.cloned())
            .collect()
    }

    /// Creates it for `key`, valid from `now`, in Unix seconds. A CA needs no `authority`.
    pub fn issue(
        self,
        config: &Config,
        key: &KeyPair,
        authority: Option<&Pair>,
        now: i64,
    ) -> Result<Pair> {
        let period = match self.authority() {
            Some(_) => config.cluster.certificate_validity,
            None => config.cluster.ca_validity,
        };
        let pair = self
            .subject(config)
            .certify(key, authority, validity(now, period));
        pair.map_err(|error| format!("unable to sign certificate: {error}"))
    }

    /// Its key and its certificate, in the certificates' directory.
    pub fn files(self, directory: &str, pair: &Pair) -> [File; 2] {
        let base = join(directory, &self.base_name());
        [
            File::private(format!("{base}.key"), &pair.key),
            File::public(format!("{base}.crt"), &pair.cert),
        ]
    }
}

fn api_server_hosts(config: &Config) -> Vec<String> {
    let cluster = &config.cluster;
    let full_name = format!("kubernetes.default.svc.{}", cluster.networking.dns_domain);
    let names = [
        &config.init.node.name,
        "kubernetes",
        "kubernetes.default",
        "kubernetes.default.svc",
        &full_name,
    ];
    let mut hosts = names.map(String::from).to_vec();
    hosts.extend(
        cluster
            .service_address(1)
            .map(|address| address.to_string()),
    );
    hosts.push(config.init.endpoint.advertise_address.clone());
    hosts.extend(
        validate::endpoint(&cluster.control_plane_endpoint).map(|(host, _)| host.to_owned()),
    );
    hosts.extend(cluster.api_server.cert_sans.iter().cloned());
    hosts
}

/// A period that starts five minutes before `now`, for clocks that are a little behind.
pub fn validity(now: i64, period: Duration) -> Validity {
    Validity {
        until: now + period.seconds(),
        ..Validity::days_from(now, 0)
    }
}

/// The key that signs service accounts' tokens, and its public key.
pub fn service_account_files(directory: &str, key: &KeyPair) -> [File; 2] {
    [
        File::private(join(directory, "sa.key"), key::pem(key)),
        File::private(join(directory, "sa.pub"), key.public_key_pem()),
    ]
}
