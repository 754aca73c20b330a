//! Records what works in a lab before a break, and waits for it afterwards.

mod settle;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::SystemTime,
};

use kube_api::object::{list, text};
use lab_format::model::Check;
use serde_json::Value;

use crate::{
    live::{Api, Found, Identity},
    node::Node,
    probe::ProbeContext,
    probes::{answer, handover},
    suspend::{
        Checkpoint, Member,
        workloads::{self, Counts},
    },
};

/// The collections whose objects follow from the Pods.
const DERIVED: [&str; 4] = [
    "/apis/apps/v1/deployments",
    "/apis/apps/v1/statefulsets",
    "/apis/apps/v1/daemonsets",
    "/apis/discovery.k8s.io/v1/endpointslices",
];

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
            found.pods = workloads::count_pods(&pods, &found.kubelets, &BTreeSet::new(), |pod| {
                self.count_ports(pod)
            });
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
        let suspensions = &self.0.baseline.suspensions;
        all.iter()
            .map(|one| {
                (
                    one.name().to_owned(),
                    suspensions.started_at(node.name, one),
                )
            })
            .collect()
    }

    /// The number of TCP ports on which a Pod listens; 0 if it can't be inspected.
    fn count_ports(&self, pod: &Value) -> u64 {
        let count = || {
            let read = |name| fs::read_to_string(format!("/proc/thread-self/net/{name}"));
            let tables = ["tcp", "tcp6"]
                .map(|name| read(name).unwrap_or_default())
                .concat();
            workloads::listening_ports(&tables)
                .collect::<BTreeSet<_>>()
                .len() as u64
        };
        let network = self.0.pod_network(pod).ok().flatten();
        network.map_or(0, |network| network.run(&count).unwrap_or(0))
    }

    async fn member(&self, node: &str) -> Option<Member> {
        let address = *self.0.addresses.get(node)?;
        let identity: Identity = self.0.etcd.identity(address).await.ok()?;
        Some(Member {
            id: identity.member_id,
            leader: identity.leader,
            term: identity.raft_term,
            revision: identity.revision,
        })
    }

    async fn is_api_ready(&self, node: &str) -> bool {
        match self.0.addresses.get(node) {
            Some(address) => self.0.api.with_address(*address).ready().await.is_ok(),
            None => false,
        }
    }

    /// An API server that was ready, and that a break doesn't take away.
    fn api(&self, checkpoint: &Checkpoint) -> Option<Api> {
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

async fn pods(api: &Api) -> Option<Vec<Value>> {
    items(api, "/api/v1/pods").await
}

/// [`workloads::count_derived`] for all objects, by UID.
async fn derived(api: &Api, pods: &[Value]) -> Option<Counts> {
    let mut counts = Counts::new();
    for path in DERIVED {
        for object in items(api, path).await? {
            let uid = text(&object, "metadata.uid").to_owned();
            counts.insert(uid, workloads::count_derived(&object, pods));
        }
    }
    Some(counts)
}
