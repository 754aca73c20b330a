//! The nodes and their Pods. Each change updates the totals, so that placing a Pod doesn't
//! visit the other Pods.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use kube_api::object::{self, at, int, list, strings, text};
use kube_api::pod_resources;
use kube_client::{Node, Pod};
use serde_json::Value;

use self::amounts::Amounts;
pub(crate) use self::terms::Term;
use self::terms::Terms;

mod amounts;
mod terms;

/// A Pod, with what the plugins need in parsed form.
pub(crate) struct PodInfo {
    pub json: Arc<Value>,
    pub key: String,
    pub namespace: String,
    pub priority: i64,
    pub is_deleting: bool,
    pub requests: Amounts,
    pub scored_requests: Amounts,
    pub terms: Terms,
    /// Equal for Pods that spread constraints and affinity can't tell apart.
    group: String,
}

impl PodInfo {
    pub(crate) fn new(json: Arc<Value>) -> Arc<Self> {
        let (namespace, is_deleting) = (object::namespace(&json), object::is_deleting(&json));
        let [labels, near, far] = [
            "metadata.labels",
            "spec.affinity.podAffinity",
            "spec.affinity.podAntiAffinity",
        ]
        .map(|path| at(&json, path));
        Arc::new(Self {
            key: object::key(&json),
            namespace: namespace.to_owned(),
            priority: int(&json, "spec.priority").unwrap_or(0),
            is_deleting,
            requests: Amounts::new(pod_resources::requests_in_use(&json, &BTreeMap::new())),
            scored_requests: Amounts::for_scoring(&json),
            terms: Terms::new(&json),
            group: format!("{namespace} {is_deleting} {labels} {near} {far}"),
            json,
        })
    }

    pub(crate) fn view(&self) -> Pod<'_> {
        Pod(&self.json)
    }

    pub(crate) fn labels(&self) -> &Value {
        self.view().labels()
    }

    pub(crate) fn uid(&self) -> &str {
        object::uid(&self.json)
    }

    /// The node on which room is being made for the Pod; empty if there is none.
    pub(crate) fn nominated_node(&self) -> &str {
        text(&self.json, "status.nominatedNodeName")
    }

    /// Whether two versions of a Pod keep the same Pods off their node.
    pub(crate) fn is_equivalent(&self, other: &Self) -> bool {
        self.uid() == other.uid()
            && self.labels() == other.labels()
            && self.requests == other.requests
    }
}

/// Pods that are imagined to be added to a node (1) or removed from it (-1).
pub(crate) type Changes<'a> = [(&'a PodInfo, i64)];

/// A node and its unfinished Pods.
#[derive(Default)]
pub(crate) struct NodeInfo {
    pub json: Arc<Value>,
    pub name: String,
    pub is_unschedulable: bool,
    pub has_taints: bool,
    pub allocatable: Amounts,
    /// Sizes in bytes, by name.
    pub images: HashMap<String, i64>,
    pub pods: BTreeMap<String, Arc<PodInfo>>,
    pub requested: Amounts,
    pub scored_requested: Amounts,
    labels: Vec<(String, String)>,
    /// The number of Pods by the ID of their group.
    groups: BTreeMap<u64, i64>,
}

impl NodeInfo {
    pub(crate) fn view(&self) -> Node<'_> {
        Node(&self.json)
    }

    pub(crate) fn label(&self, key: &str) -> Option<&str> {
        let found = self.labels.iter().find(|(name, _)| name == key);
        found.map(|(_, value)| value.as_str())
    }

    /// The number of Pods in these groups, whose IDs must be sorted.
    pub(crate) fn count(&self, groups: &[u64]) -> i64 {
        let counted = (self.groups.iter()).filter(|(id, _)| groups.binary_search(id).is_ok());
        counted.map(|(_, count)| count).sum()
    }

    fn update(&mut self, json: Arc<Value>) {
        self.name = object::name(&json).to_owned();
        self.is_unschedulable = Node(&json).is_unschedulable();
        self.has_taints = !Node(&json).taints().is_empty();
        self.allocatable = Amounts::new(pod_resources::read(&json, "status.allocatable"));
        self.labels = object::entries(&json, "metadata.labels")
            .map(|(key, value)| (key.clone(), value.as_str().unwrap_or("").to_owned()))
            .collect();
        self.images.clear();
        for image in list(&json, "status.images") {
            let size = int(image, "sizeBytes").unwrap_or(0);
            let names = strings(image, "names").map(|name| (name.to_owned(), size));
            self.images.extend(names);
        }
        self.json = json;
    }

    fn add(&mut self, Assigned { pod, group, .. }: &Assigned) {
        *self.groups.entry(*group).or_default() += 1;
        self.pods.insert(pod.key.clone(), Arc::clone(pod));
        self.requested.add(&pod.requests, 1);
        self.scored_requested.add(&pod.scored_requests, 1);
    }

    fn remove(&mut self, Assigned { pod, group, .. }: &Assigned) {
        self.groups.entry(*group).and_modify(|count| *count -= 1);
        self.groups.retain(|_, count| *count > 0);
        self.pods.remove(&pod.key);
        self.requested.add(&pod.requests, -1);
        self.scored_requested.add(&pod.scored_requests, -1);
    }
}

/// Pods with the same namespace, labels and affinity, such as those of a ReplicaSet.
pub(crate) struct Group {
    pub id: u64,
    pub sample: Arc<PodInfo>,
    /// By the name of the node.
    pub counts: HashMap<String, i64>,
}

/// A Pod on a node.
pub(crate) struct Assigned {
    pub pod: Arc<PodInfo>,
    pub node: String,
    /// The ID of its group.
    group: u64,
}

impl Assigned {
    /// Whether the watch has yet to confirm the binding.
    pub(crate) fn is_assumed(&self) -> bool {
        self.pod.view().node_name().is_none()
    }
}

#[derive(Default)]
pub(crate) struct Cache {
    pub nodes: BTreeMap<String, NodeInfo>,
    /// Pods that wait for their victims to terminate, by key.
    pub nominated: BTreeMap<String, Arc<PodInfo>>,
    /// By key. This includes Pods whose node doesn't exist.
    assigned: HashMap<String, Assigned>,
    plain_groups: HashMap<String, Group>,
    groups_with_terms: HashMap<String, Group>,
    next_group_id: u64,
}

impl Cache {
    /// Adds or updates a node.
    pub(crate) fn set_node(&mut self, json: Arc<Value>) {
        let name = object::name(&json);
        let node = self.nodes.entry(name.to_owned()).or_insert_with(|| {
            let mut node = NodeInfo::default();
            let here = self.assigned.values().filter(|found| found.node == name);
            here.for_each(|found| node.add(found));
            node
        });
        node.update(json);
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Assigned> {
        self.assigned.get(key)
    }

    pub(crate) fn pods(&self) -> impl Iterator<Item = &PodInfo> {
        self.assigned.values().map(|found| &*found.pod)
    }

    /// Puts a Pod on a node. Returns its previous version.
    pub(crate) fn assign(&mut self, pod: Arc<PodInfo>, node: &str) -> Option<Assigned> {
        let old = self.remove(&pod.key);
        let id = self.next_group_id;
        self.next_group_id += 1;
        let group = self.groups_for(&pod).entry(pod.group.clone());
        let group = group.or_insert_with(|| Group {
            id,
            sample: Arc::clone(&pod),
            counts: HashMap::new(),
        });
        *group.counts.entry(node.to_owned()).or_default() += 1;
        let assigned = Assigned {
            pod,
            node: node.to_owned(),
            group: group.id,
        };
        if let Some(node) = self.nodes.get_mut(node) {
            node.add(&assigned);
        }
        self.assigned.insert(assigned.pod.key.clone(), assigned);
        old
    }

    pub(crate) fn remove(&mut self, key: &str) -> Option<Assigned> {
        let old = self.assigned.remove(key)?;
        if let Some(node) = self.nodes.get_mut(&old.node) {
            node.remove(&old);
        }
        let groups = self.groups_for(&old.pod);
        let counts = &mut groups.get_mut(&old.pod.group)?.counts;
        let count = counts.get_mut(&old.node)?;
        *count -= 1;
        if *count == 0 {
            counts.remove(&old.node);
        }
        if counts.is_empty() {
            groups.remove(&old.pod.group);
        }
        Some(old)
    }

    fn groups_for(&mut self, pod: &PodInfo) -> &mut HashMap<String, Group> {
        match pod.terms.is_empty() {
            true => &mut self.plain_groups,
            false => &mut self.groups_with_terms,
        }
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = &Group> {
        self.plain_groups.values().chain(self.groups_with_terms())
    }

    /// The groups that have affinity or anti-affinity to Pods.
    pub(crate) fn groups_with_terms(&self) -> impl Iterator<Item = &Group> {
        self.groups_with_terms.values()
    }

    /// The nodes that have Pods of a group, and how many.
    pub(crate) fn nodes_of<'a>(
        &'a self,
        group: &'a Group,
    ) -> impl Iterator<Item = (&'a NodeInfo, i64)> {
        let counts = group.counts.iter();
        counts.filter_map(|(name, count)| Some((self.nodes.get(name)?, *count)))
    }
}
