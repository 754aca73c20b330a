//! Records what works in a lab.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::SystemTime,
};

use kube_api::object::{list, text};
use lab_format::model::Check;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::workloads::{self, Container, Counts};
use crate::{
    live::{Api, Found, Identity},
    node::Node,
    probe::ProbeContext,
    probes::{answer, handover},
};

/// The collections whose objects follow from the Pods.
const DERIVED: [&str; 4] = [
    "/apis/apps/v1/deployments",
    "/apis/apps/v1/statefulsets",
    "/apis/apps/v1/daemonsets",
    "/apis/discovery.k8s.io/v1/endpointslices",
];

/// An etcd member's view of its cluster.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Member {
    pub id: u64,
    /// 0 if it knows none.
    pub leader: u64,
    pub term: u64,
    pub revision: i64,
}

/// The state of a lab when the student left it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Checkpoint {
    /// When the newest process of each name was started, by node.
    pub(super) processes: BTreeMap<String, BTreeMap<String, SystemTime>>,
    /// The members that answered, by node.
    pub(super) members: BTreeMap<String, Member>,
    /// The nodes whose API server was ready.
    pub(super) api_servers: BTreeSet<String>,
    /// The nodes whose kubelet could report on its Pods.
    pub(super) kubelets: BTreeSet<String>,
    pub(super) containers: BTreeMap<String, Container>,
    pub(super) pods: Counts,
    pub(super) derived: Counts,
    pub(super) handovers: BTreeSet<u64>,
    pub(super) right_answers: BTreeSet<String>,
}

impl Checkpoint {
    /// Whether the etcd member on `node` had no leader. If so, it won't finish starting.
    pub fn lacks_leader(&self, node: &str) -> bool {
        self.members.get(node).is_some_and(|one| one.leader == 0)
    }

    pub(super) fn runs(&self, node: &str, process: &str) -> bool {
        let processes = self.processes.get(node);
        processes.is_some_and(|all| all.contains_key(process))
    }

    /// Whether the node had containers but no kubelet, which alone could start them again.
    pub(super) fn lacks_kubelet(&self, node: &str) -> bool {
        self.runs(node, "containerd") && !self.runs(node, "kubelet")
    }
}

/// Looks at a whole lab. The context's own node doesn't matter.
pub(crate) struct Observer<'a>(pub &'a ProbeContext<'a>);

impl Observer<'_> {
    /// What doesn't answer is left out.
    pub(crate) async fn checkpoint(&self, checks: &[Check]) -> Checkpoint {
        let context = self.0;
        let mut found = Checkpoint::default();
        for node in context.nodes() {
            found
                .processes
                .insert(node.name.to_owned(), self.processes(&node));
        }
        for name in context.addresses.keys() {
            if found.runs(name, "etcd") {
                let member = self.member(name).await;
                found.members.extend(member.map(|one| (name.clone(), one)));
            }
            let has_api = found.runs(name, "kube-apiserver");
            let serves = has_api && self.is_api_ready(name).await;
            if serves {
                found.api_servers.insert(name.clone());
            }
            // A control plane's kubelet talks to its own API server.
            if found.runs(name, "kubelet") && serves == has_api {
                found.kubelets.insert(name.clone());
            }
        }
        if let Some(api) = self.api(&found)
            && let Some(pods) = pods(&api).await
        {
            found.containers = workloads::containers(&pods);
            found.pods = workloads::count_pods(&pods, &found.kubelets, &BTreeSet::new());
            // Without a kubelet, some of the Pods that are counted there won't come back.
            let is_reported = |pod: &Value| match text(pod, "spec.nodeName") {
                "" => true,
                node => found.kubelets.contains(node),
            };
            if pods.iter().all(is_reported) {
                found.derived = derived(&api, &pods).await.unwrap_or_default();
            }
        }
        found.handovers = handover::terms(context).unwrap_or_default();
        for check in checks {
            let right = answer::fingerprint_if_right(check, context).await;
            found.right_answers.extend(right);
        }
        found
    }

    fn processes(&self, node: &Node<'_>) -> BTreeMap<String, SystemTime> {
        let mut all = node.sandbox.node_processes(node.name).unwrap_or_default();
        all.sort_by_key(|process| process.started_at);
        let breaks = &self.0.baseline.breaks;
        all.iter()
            .map(|one| (one.name().to_owned(), breaks.started_at(node.name, one)))
            .collect()
    }

    pub(super) async fn member(&self, node: &str) -> Option<Member> {
        let address = *self.0.addresses.get(node)?;
        let identity: Identity = self.0.etcd.identity(address).await.ok()?;
        Some(Member {
            id: identity.member_id,
            leader: identity.leader,
            term: identity.raft_term,
            revision: identity.revision,
        })
    }

    pub(super) async fn is_api_ready(&self, node: &str) -> bool {
        match self.0.addresses.get(node) {
            Some(address) => self.0.api.with_address(*address).ready().await.is_ok(),
            None => false,
        }
    }

    /// An API server that was ready, and that a break doesn't take away.
    pub(super) fn api(&self, checkpoint: &Checkpoint) -> Option<Api> {
        let mut nodes = checkpoint.api_servers.iter();
        let node = nodes.find(|node| !checkpoint.lacks_kubelet(node))?;
        Some(self.0.api.with_address(*self.0.addresses.get(node)?))
    }
}

async fn items(api: &Api, path: &str) -> Option<Vec<Value>> {
    match api.get(path).await.ok()? {
        Found::Object(all) => Some(list(&all, "items").to_vec()),
        Found::Missing => None,
    }
}

pub(super) async fn pods(api: &Api) -> Option<Vec<Value>> {
    items(api, "/api/v1/pods").await
}

/// [`workloads::count_derived`] for all objects, by UID.
pub(super) async fn derived(api: &Api, pods: &[Value]) -> Option<Counts> {
    let mut counts = Counts::new();
    for path in DERIVED {
        for object in items(api, path).await? {
            let uid = text(&object, "metadata.uid").to_owned();
            counts.insert(uid, workloads::count_derived(&object, pods));
        }
    }
    Some(counts)
}
