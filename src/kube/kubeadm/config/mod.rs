//! kubeadm's configuration: the types, their defaults and their validation.

pub mod components;
mod field;
pub(crate) mod secrets;
mod types;
pub(crate) mod validate;

use std::fmt;
use std::net::IpAddr;

use kube_api::version::Version;
use pki::key::Algorithm;
use serde_json::Value;

pub use field::Duration;
pub(crate) use field::Field;
pub use types::*;

use crate::paths::CRI_SOCKET;

/// The only version of the configuration's API.
pub const API_VERSION: &str = "kubeadm.k8s.io/v1beta4";

/// The label and the taint of a control plane.
pub const CONTROL_PLANE_ROLE: &str = "node-role.kubernetes.io/control-plane";

/// The values of `encryptionAlgorithm`.
const ALGORITHMS: [(&str, Algorithm); 5] = [
    ("ECDSA-P256", Algorithm::EcdsaP256),
    ("ECDSA-P384", Algorithm::EcdsaP384),
    ("RSA-2048", Algorithm::Rsa2048),
    ("RSA-3072", Algorithm::Rsa3072),
    ("RSA-4096", Algorithm::Rsa4096),
];

/// Everything that the phases need to know about a cluster and one of its nodes.
#[derive(Debug, Clone, PartialEq)]
pub struct Config {
    /// kubeadm's own version, which decides the tags of etcd, CoreDNS and pause.
    pub kubeadm: Version,
    /// The settings of this node.
    pub init: InitConfiguration,
    /// The settings that all nodes share.
    pub cluster: ClusterConfiguration,
    /// The user's KubeletConfiguration, or null. [`components::kubelet`] adds the defaults.
    pub kubelet: Value,
    /// The user's KubeProxyConfiguration, or null. [`components::kube_proxy`] adds the defaults.
    pub proxy: Value,
}

impl Config {
    /// The defaults for a control plane of this version, with local etcd and containerd.
    pub fn new(version: Version, node: &str, address: &str) -> Self {
        let mut config = Self {
            kubeadm: version,
            init: InitConfiguration::default(),
            cluster: ClusterConfiguration::default(),
            kubelet: Value::Null,
            proxy: Value::Null,
        };
        config.cluster.kubernetes_version = version.to_string();
        config.cluster.etcd.local = Some(LocalEtcd::default());
        config.init.node.name = node.into();
        config.init.node.cri_socket = CRI_SOCKET.into();
        config.init.endpoint.advertise_address = address.into();
        config
    }

    /// The URL of this node's API server.
    pub fn local_url(&self) -> String {
        format!("https://{}", self.init.endpoint)
    }

    /// The URL of the control plane's endpoint, or else of this node's API server.
    pub fn cluster_url(&self) -> String {
        let endpoint = &self.cluster.control_plane_endpoint;
        match go::url::split_host_port(endpoint) {
            _ if endpoint.is_empty() => self.local_url(),
            Some(_) => format!("https://{endpoint}"),
            None => format!(
                "https://{}",
                host_port(endpoint, self.init.endpoint.bind_port)
            ),
        }
    }
}

impl ClusterConfiguration {
    /// The type of new keys.
    pub fn algorithm(&self) -> Algorithm {
        let known = ALGORITHMS
            .iter()
            .find(|known| known.0 == self.encryption_algorithm);
        known.map_or(Algorithm::Rsa2048, |known| known.1)
    }

    /// An address in the first Service subnet: 1 is the API's, and 10 is the DNS server's.
    pub fn service_address(&self, index: u8) -> Option<IpAddr> {
        let first = self.networking.service_subnet.split(',').next()?;
        Some(match first.trim().parse::<ipnet::IpNet>().ok()?.network() {
            IpAddr::V4(base) => IpAddr::V4(base.to_bits().checked_add(index.into())?.into()),
            IpAddr::V6(base) => IpAddr::V6(base.to_bits().checked_add(index.into())?.into()),
        })
    }
}

impl APIEndpoint {
    /// The URL of a port on the same address.
    pub fn url_of(&self, port: i64) -> String {
        format!("https://{}", host_port(&self.advertise_address, port))
    }

    /// The loopback address of the same family.
    pub fn loopback(&self) -> &'static str {
        if self.advertise_address.contains(':') {
            "::1"
        } else {
            "127.0.0.1"
        }
    }
}

impl fmt::Display for APIEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&host_port(&self.advertise_address, self.bind_port))
    }
}

impl Taint {
    /// The taint that keeps workloads off a control plane.
    pub fn control_plane() -> Self {
        Self {
            key: CONTROL_PLANE_ROLE.into(),
            effect: "NoSchedule".into(),
            ..Self::default()
        }
    }
}

impl fmt::Display for Taint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = |sign, text: &str| {
            if text.is_empty() {
                String::new()
            } else {
                format!("{sign}{text}")
            }
        };
        write!(
            f,
            "{}{}{}",
            self.key,
            part('=', &self.value),
            part(':', &self.effect)
        )
    }
}

impl Arg {
    /// The flag `--name=value`.
    pub fn new(name: &str, value: impl ToString) -> Self {
        Self {
            name: name.into(),
            value: value.to_string(),
        }
    }

    /// The last value of a flag.
    pub fn find<'a>(args: &'a [Self], name: &str) -> Option<&'a str> {
        args.iter()
            .rfind(|arg| arg.name == name)
            .map(|arg| arg.value.as_str())
    }

    /// The flags of `base` that `extra` doesn't replace, sorted, and then `extra`.
    pub fn merge(mut base: Vec<Self>, extra: &[Self]) -> Vec<String> {
        base.retain(|arg| Self::find(extra, &arg.name).is_none());
        base.sort_by(|a, b| a.name.cmp(&b.name));
        base.iter()
            .chain(extra)
            .map(|arg| format!("--{}={}", arg.name, arg.value))
            .collect()
    }
}

/// `host:port`, with brackets around an IPv6 address.
pub fn host_port(host: &str, port: impl fmt::Display) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

/// The major, minor and patch number of a version such as `v1.2.3` or `1.2.3-rc.0`.
pub fn version_numbers(text: &str) -> Option<[u32; 3]> {
    let numbers = text
        .strip_prefix('v')
        .unwrap_or(text)
        .split(['-', '+'])
        .next()?;
    let numbers: Option<Vec<u32>> = numbers.split('.').map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

/// The name of a configuration's kind.
pub(crate) fn kind<T: Field>() -> String {
    T::go_type().replace("v1beta4.", "")
}

/// A configuration as a YAML document.
pub(crate) fn to_yaml<T: Field>(configuration: &T) -> String {
    let mut value = configuration.encode();
    value["apiVersion"] = API_VERSION.into();
    value["kind"] = kind::<T>().into();
    go::yaml::to_string(&value)
}
