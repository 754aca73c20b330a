//! The trait that probes implement, what they can inspect, and helpers that they share.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use changes::{Snapshot, Source};
use lab_format::{Cluster, Table};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{
    keyspace::Keyspace,
    live::{Api, Etcd, Identity},
    messages::stored_at,
    node::Node,
    request::{Baseline, Certificates},
    retry_budget::RetryBudget,
    run::CommandOutput,
    verdict::Outcome,
};

/// A key that every cluster has. The object's random UID identifies the cluster.
pub(crate) const KUBE_SYSTEM: &str = "/registry/namespaces/kube-system";

/// How long to wait for a component to restart, or for a Pod to become ready.
pub(crate) const SETTLE_TIMEOUT: Duration = Duration::from_secs(3);

/// The error is an outcome too, so `?` ends a probe early with its finding.
pub(crate) type Result<T = Outcome> = std::result::Result<T, Outcome>;

/// A kind of check. The struct's fields are the keys of `[[task.check]]`, and its doc comments
/// become the reference page; [`lab_format::schema`] lists the supported types.
pub(crate) trait Probe: DeserializeOwned + JsonSchema {
    /// The key that selects this probe. It must be a required field, and unique among all probes.
    const KEY: &str;

    /// What passing means, for checks that have no `name`.
    fn default_name(&self) -> String;

    /// Reports errors in the lab file that the field types don't catch.
    fn validate(&self, _table: &Table<'_>, _cluster: Cluster) {}

    /// A command to run on the node first, and its time limit in seconds. The result is in
    /// [`ProbeContext::ran`].
    fn command(&self) -> Option<(Exec, u32)> {
        None
    }

    /// The state that it compares if it is a check of `node`. That is recorded in the [`Baseline`], and
    /// read again for [`ProbeContext::now`].
    fn sources(&self, _node: &str) -> Vec<Source> {
        Vec::new()
    }

    /// Inspects the lab without changing it.
    async fn check(&self, context: &ProbeContext<'_>) -> Result;
}

/// Everything a probe can inspect.
pub(crate) struct ProbeContext<'a> {
    pub node: Node<'a>,
    /// The addresses of all nodes.
    pub addresses: &'a BTreeMap<String, Ipv4Addr>,
    pub address: Ipv4Addr,
    /// False in an etcd-only lab.
    pub has_kubernetes: bool,
    pub baseline: &'a Baseline,
    /// The current state of the probe's [`Probe::sources`].
    pub now: &'a Snapshot,
    pub etcd: &'a Etcd,
    pub api: &'a Api,
    /// The waiting budget that all checks share.
    pub retry_budget: &'a RetryBudget,
    /// Includes the CAs that the grader trusts.
    pub certificates: &'a Certificates,
    /// How the command of this check ended, if it has one.
    pub ran: Option<&'a CommandOutput>,
}

impl ProbeContext<'_> {
    /// Identifies the etcd member at `address`, retrying for a few seconds.
    ///
    /// # Errors
    /// Why it didn't answer.
    pub(crate) async fn identity(
        &self,
        address: Ipv4Addr,
    ) -> std::result::Result<Identity, String> {
        let ask = async || self.etcd.identity(address).await;
        self.retry_budget.retry(SETTLE_TIMEOUT, ask).await
    }

    /// The network as a Pod's containers see it; `None` if none of them runs.
    ///
    /// # Errors
    /// The Pod's node is down, or can't be inspected.
    pub(crate) fn pod_network(&self, pod: &Value) -> sandbox::Result<Option<sandbox::NetworkView>> {
        // The kubelet mounts these files from the Pod's directory into each container.
        let directory = format!("/{}/", uid(pod));
        let has_mount = |source: &str, point: &str| {
            source.contains(&directory) && matches!(point, "/etc/hosts" | "/dev/termination-log")
        };
        let node = kube_api::object::text(pod, "spec.nodeName");
        self.node.sandbox.container_network(node, &has_mount)
    }

    /// Every node of the lab.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        self.addresses.keys().map(|name| Node {
            sandbox: self.node.sandbox,
            name,
        })
    }
}

/// The UID of an object; empty if it has none.
pub(crate) fn uid(object: &Value) -> String {
    object
        .pointer("/metadata/uid")
        .and_then(Value::as_str)
        .unwrap_or_default()
        .to_owned()
}

/// Whether a stored object has the UID `wanted`.
pub(crate) fn has_uid(stored: &[u8], wanted: &str) -> bool {
    kube_api::storage::decode(stored).is_some_and(|object| uid(&object) == wanted)
}

/// Fails unless the keyspace contains all of `holds` and none of `lacks`.
pub(crate) fn check_keys(
    location: &str,
    keyspace: &Keyspace,
    holds: &[String],
    lacks: &[String],
) -> Result<()> {
    let missing = holds.iter().filter(|key| keyspace.value(key).is_none());
    let unwanted = lacks.iter().filter(|key| keyspace.value(key).is_some());
    let wrong: Vec<String> = missing
        .map(|key| format!("{} is not in it", stored_at(key)))
        .chain(unwanted.map(|key| format!("{} is in it", stored_at(key))))
        .collect();
    if wrong.is_empty() {
        return Ok(());
    }
    let found = wrong.join(", ");
    let names = |keys: &[String]| Vec::from_iter(keys.iter().map(|key| stored_at(key))).join(", ");
    let expected = match (names(holds).as_str(), names(lacks).as_str()) {
        ("", lacks) => format!("data without {lacks}"),
        (holds, "") => format!("data that includes {holds}"),
        (holds, lacks) => format!("data that includes {holds} but not {lacks}"),
    };
    Err(Outcome::failed(location, found, expected))
}
