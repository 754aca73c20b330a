//! `[cluster]`: the machines of a lab and their names.

use kube_api::version::{RELEASES, Version};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::table::Table;

/// The limit for external members and spare machines together.
const MAX_ETCD_MACHINES: u8 = 7;

/// What is installed on a spare etcd machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Spare {
    /// The programs, the certificates, the user `etcd` and an empty `/var/lib/etcd`.
    #[default]
    Prepared,
    /// Nothing related to etcd.
    Bare,
}

/// What is installed on a Kubernetes machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Installed {
    /// All that `kubeadm init` and `kubeadm join` need. Until then, the kubelet fails and restarts.
    #[default]
    Prepared,
    /// Only containerd.
    Runtime,
    /// Nothing related to Kubernetes. IP forwarding is off.
    Bare,
}

/// A Pod network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Network {
    /// The plugin `ptp` with static routes. It needs no Pods, and ignores NetworkPolicies.
    Ptp,
    /// Calico, which enforces NetworkPolicies.
    Calico,
    /// Flannel, which ignores NetworkPolicies.
    Flannel,
    /// The nodes are NotReady until somebody installs a network. The setup waits for nothing.
    None,
}

/// An optional add-on.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Addon {
    /// An Ingress controller and the IngressClass `nginx`.
    IngressNginx,
    /// The Gateway API, its controller and the GatewayClass `nginx`.
    Gateway,
    /// Addresses for Services of type LoadBalancer.
    LoadBalancer,
    /// The metrics API, for `kubectl top` and autoscalers.
    MetricsServer,
    /// A provisioner of volumes on the nodes' disks, and its StorageClass `local-path`.
    LocalPath,
}

const ADDONS: [Addon; 5] = [
    Addon::IngressNginx,
    Addon::Gateway,
    Addon::LoadBalancer,
    Addon::MetricsServer,
    Addon::LocalPath,
];

/// A set of add-ons.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(from = "Vec<Addon>")]
pub struct Addons([bool; ADDONS.len()]);

impl From<Vec<Addon>> for Addons {
    fn from(chosen: Vec<Addon>) -> Self {
        Self(ADDONS.map(|addon| chosen.contains(&addon)))
    }
}

impl From<Addons> for Vec<Addon> {
    fn from(set: Addons) -> Self {
        let all = ADDONS.into_iter().zip(set.0);
        all.filter_map(|(addon, is_chosen)| is_chosen.then_some(addon))
            .collect()
    }
}

/// A Kubernetes release such as `"1.37"`, which stands for its newest patch release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Kubernetes(pub Version);

impl Kubernetes {
    /// The minor release of etcd that kubeadm installs.
    pub fn etcd(self) -> etcd_version::Minor {
        etcd_version::Minor::from_version(self.0.release.etcd).unwrap_or_default()
    }
}

impl TryFrom<String> for Kubernetes {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let release = RELEASES.iter().find(|release| release.to_string() == name);
        release
            .map(|release| Self(release.latest()))
            .ok_or_else(|| format!("unknown Kubernetes release {name:?}"))
    }
}

impl From<Kubernetes> for String {
    fn from(kubernetes: Kubernetes) -> Self {
        kubernetes.0.release.to_string()
    }
}

impl JsonSchema for Kubernetes {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Kubernetes".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let choices = RELEASES.each_ref().map(|release| {
            let description = format!("Kubernetes {}.", release.latest());
            serde_json::json!({"type": "string", "const": release.to_string(), "description": description})
        });
        schemars::json_schema!({ "oneOf": choices })
    }
}

/// The machines of the lab.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Cluster {
    /// The number of control planes. Each has its own etcd member unless `etcd` is set.
    #[schemars(range(max = 5))]
    pub control_planes: u8,
    /// The number of workers. Without a control plane, the default is 0.
    #[schemars(range(max = 3))]
    pub workers: u8,
    /// How many of the control planes, the last ones, haven't joined the cluster. If none has, there
    /// is no cluster until somebody runs `kubeadm init`.
    #[schemars(range(max = 5))]
    pub unjoined_control_planes: u8,
    /// How many of the workers, the last ones, haven't joined. Without a cluster, the default is all.
    #[schemars(range(max = 3))]
    pub unjoined_workers: u8,
    /// What is installed on the machines that haven't joined.
    #[schemars(extend("x-rule" = "lab::cluster"))]
    pub unjoined_kind: Installed,
    /// Whether there is a load balancer `cluster-endpoint:6443` in front of all control planes. It
    /// is the cluster's `controlPlaneEndpoint`.
    pub control_plane_endpoint: bool,
    /// Whether the control planes keep kubeadm's taint. Without it, they run ordinary Pods.
    pub control_plane_taint: bool,
    /// Whether the grader accepts a cluster with [new CAs](lab-format.md#new-clusters), as after
    /// `kubeadm init`. The default is `true` if the lab starts without a cluster, or with one
    /// that no setup step, fault, `namespace` or `control_plane_taint` has changed.
    pub new_ca: bool,
    /// The number of external etcd members. They run as services, and the API servers use them.
    #[schemars(range(max = MAX_ETCD_MACHINES))]
    pub etcd: u8,
    /// The number of etcd machines without a running member. At most 7 together with `etcd`.
    #[schemars(range(max = MAX_ETCD_MACHINES))]
    pub spare: u8,
    /// What is installed on the spare machines.
    #[schemars(extend("x-rule" = "lab::cluster"))]
    pub spare_kind: Spare,
    /// The Kubernetes release of all nodes.
    pub kubernetes: Kubernetes,
    /// Whether the lab requires users other than root. If the host can't map any, it won't start.
    pub users: bool,
    /// Whether to turn off the API servers' compaction of etcd, for checks that read old revisions.
    pub keep_history: bool,
    /// The Pod network. If this or `addons` is set, the setup waits until kube-proxy, CoreDNS and
    /// all add-ons work. Otherwise they start in the background. Without a cluster, the default is
    /// `none`.
    pub network: Network,
    /// What to install besides kube-proxy and CoreDNS: any of `ingress-nginx`, `gateway`,
    /// `load-balancer`, `metrics-server` and `local-path`.
    #[schemars(with = "Vec<Addon>")]
    pub addons: Addons,
    /// Whether kube-proxy and CoreDNS are installed. `false` is like
    /// `kubeadm init --skip-phases=addon`, and excludes `network` and `addons`.
    pub system_addons: bool,
    /// Whether the lab sets `network` or `addons`.
    #[serde(skip)]
    pub awaits_addons: bool,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            control_planes: 1,
            workers: 1,
            unjoined_control_planes: 0,
            unjoined_workers: 0,
            unjoined_kind: Installed::default(),
            control_plane_endpoint: false,
            control_plane_taint: true,
            new_ca: false,
            etcd: 0,
            spare: 0,
            spare_kind: Spare::default(),
            kubernetes: Kubernetes::default(),
            users: false,
            keep_history: false,
            network: Network::Ptp,
            addons: Addons::default(),
            system_addons: true,
            awaits_addons: false,
        }
    }
}

impl Cluster {
    /// `controlplane`, `controlplane2`…
    pub fn control_plane_names(self) -> Vec<String> {
        (1..=self.control_planes)
            .map(|number| match number {
                1 => "controlplane".to_owned(),
                _ => format!("controlplane{number}"),
            })
            .collect()
    }

    /// Whether the node is a control plane, with its own API server.
    pub fn is_control_plane(name: &str) -> bool {
        name.starts_with("controlplane")
    }

    /// `node01`, `node02`…
    pub fn worker_names(self) -> Vec<String> {
        (1..=self.workers)
            .map(|number| format!("node{number:02}"))
            .collect()
    }

    /// The control planes that are part of the cluster when the lab starts.
    pub fn joined_control_planes(self) -> Vec<String> {
        without_last(self.control_plane_names(), self.unjoined_control_planes)
    }

    /// The control planes and then the workers that are part of the cluster when the lab starts.
    pub fn joined_nodes(self) -> Vec<String> {
        let workers = without_last(self.worker_names(), self.unjoined_workers);
        [self.joined_control_planes(), workers].concat()
    }

    /// Whether a Kubernetes cluster exists before the lab's setup.
    pub fn is_initialized(self) -> bool {
        self.control_planes > self.unjoined_control_planes
    }

    /// `etcd1`, `etcd2`…: the external members first, then the spare machines.
    pub fn etcd_names(self) -> Vec<String> {
        (1..=self.etcd + self.spare)
            .map(|number| format!("etcd{number}"))
            .collect()
    }

    /// The nodes that run an etcd member when the lab starts. May be empty.
    pub fn member_names(self) -> Vec<String> {
        match self.etcd {
            0 => self.joined_control_planes(),
            running => self.etcd_names().drain(..usize::from(running)).collect(),
        }
    }

    /// The names of all nodes: control planes first, then workers, then etcd machines.
    pub fn node_names(self) -> Vec<String> {
        let mut names = self.control_plane_names();
        names.extend(self.worker_names());
        names.extend(self.etcd_names());
        names
    }

    /// Reports `name`, a value of `key`, unless the cluster has such a node.
    pub fn require_node(self, table: &Table<'_>, key: &str, name: &str) {
        let nodes = self.node_names();
        if !nodes.iter().any(|node| node == name) {
            let message = format!("the cluster has no node `{name}`");
            let label = format!("expected one of {}", nodes.join(", "));
            table.error(key, "lab::unknown-node", &message, &label);
        }
    }

    /// Reports `key` if the lab has only etcd machines.
    pub fn require_kubernetes(self, table: &Table<'_>, key: &str) {
        if self.control_planes == 0 {
            let message = format!("`{key}` requires Kubernetes, but this lab has only etcd");
            table.error(
                key,
                "lab::no-api",
                &message,
                "expected a control plane in [cluster]",
            );
        }
    }

    /// Reports a check that reads old revisions in a cluster that compacts them.
    pub fn require_history(self, table: &Table<'_>, key: &str) {
        self.require_kubernetes(table, key);
        if self.control_planes > 0 && !self.keep_history {
            let message = format!("`{key}` reads old revisions, which the API server compacts");
            table.error(
                key,
                "lab::cluster",
                &message,
                "expected `keep_history = true` in [cluster]",
            );
        }
    }

    /// Fills in the defaults that depend on other keys, and reports contradictions. `is_plain` says
    /// that the lab has neither setup steps nor faults.
    pub(crate) fn resolve(&mut self, table: &Table<'_>, is_plain: bool) {
        if !table.has("workers") {
            self.workers = self.workers.min(self.control_planes);
        }
        if !table.has("new_ca") {
            self.new_ca = self.control_planes > 0 && (is_plain || !self.is_initialized());
        }
        for key in ["control_plane_endpoint", "new_ca"] {
            if table.has(key) {
                self.require_kubernetes(table, key);
            }
        }
        self.resolve_unjoined(table);
        if self.control_planes > 0 && !self.is_initialized() {
            self.resolve_without_cluster(table);
        }
        for key in ["network", "addons"]
            .into_iter()
            .filter(|key| table.has(key))
        {
            self.require_kubernetes(table, key);
            self.awaits_addons = true;
        }
        let error = |key, message, label| table.error(key, "lab::cluster", message, label);
        if self.awaits_addons && !self.system_addons {
            let label = "expected true, or neither `network` nor `addons`";
            error("system_addons", "add-ons require kube-proxy", label);
        }
        if self.etcd + self.spare > MAX_ETCD_MACHINES {
            let label = "expected `etcd` and `spare` to add up to at most 7";
            error("spare", "too many etcd machines", label);
        }
        if self.control_planes == 0 && self.workers > 0 {
            let label = "expected 0, or `control_planes` to be at least 1";
            error("workers", "workers require a control plane", label);
        }
        if self.control_planes == 0 && self.etcd + self.spare == 0 {
            let label = "expected a control plane, or etcd machines in `etcd` or `spare`";
            error("control_planes", "the lab has no machines", label);
        }
        if self.spare == 0 && table.has("spare_kind") {
            let label = "expected `spare` to be at least 1";
            error("spare_kind", "`spare_kind` requires a spare machine", label);
        }
    }

    fn resolve_unjoined(self, table: &Table<'_>) {
        for (key, unjoined, all) in [
            (
                "control_planes",
                self.unjoined_control_planes,
                self.control_planes,
            ),
            ("workers", self.unjoined_workers, self.workers),
        ] {
            let own = format!("unjoined_{key}");
            if unjoined > all && table.is_valid(key) {
                let label = format!("expected at most {all}: `{key}` includes them");
                table.error(&own, "lab::cluster", "too many unjoined machines", &label);
            }
        }
        if table.has("unjoined_kind")
            && (self.unjoined_control_planes, self.unjoined_workers) == (0, 0)
        {
            let message = "`unjoined_kind` requires an unjoined machine";
            let label = "expected `unjoined_control_planes` or `unjoined_workers` too";
            table.error("unjoined_kind", "lab::cluster", message, label);
        }
    }

    /// Nothing can have joined, or be installed in, a cluster that doesn't exist.
    fn resolve_without_cluster(&mut self, table: &Table<'_>) {
        if !table.has("unjoined_workers") {
            self.unjoined_workers = self.workers;
        }
        if !table.has("network") {
            self.network = Network::None;
        }
        let needs_pods = matches!(self.network, Network::Calico | Network::Flannel);
        for (key, is_wrong, expected) in [
            (
                "unjoined_workers",
                self.unjoined_workers < self.workers,
                "all workers",
            ),
            ("network", needs_pods, "`none` or `ptp`"),
            ("addons", table.has("addons"), "no add-ons"),
            ("keep_history", self.keep_history, "no such key"),
            ("new_ca", !self.new_ca, "true"),
        ] {
            if is_wrong {
                let label = format!("expected {expected}, or a control plane that has joined");
                let message = "the lab starts without a cluster";
                table.error(key, "lab::cluster", message, &label);
            }
        }
    }
}

fn without_last(mut names: Vec<String>, count: u8) -> Vec<String> {
    names.truncate(names.len().saturating_sub(count.into()));
    names
}
