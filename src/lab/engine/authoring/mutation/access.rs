//! Mutations that change who may do or reach what. They are made for real.

use kube_api::{
    object::{list, name, set, text},
    selector::LabelSelector,
};
use lab_format::free::Fact;
use serde_json::{Value, json};

use super::{Mutation, SolvedObject};

/// Collects the mutations of one object.
struct Edits<'a> {
    solved: &'a SolvedObject<'a>,
    object: &'a Value,
    mutations: Vec<Mutation>,
}

impl Edits<'_> {
    /// Adds the mutation that `edit` makes at `pointer`, unless it changes nothing.
    fn add(&mut self, fact: Fact, change: String, pointer: &str, edit: impl FnOnce(&mut Value)) {
        let mut changed = self.object.clone();
        if let Some(part) = changed.pointer_mut(pointer) {
            edit(part);
        }
        if changed != *self.object {
            self.mutations
                .push(self.solved.replacement(fact, change, &changed));
        }
    }

    /// Adds the mutation that appends `item` to the list at `pointer`, unless it is there.
    fn append(&mut self, fact: Fact, change: String, pointer: &str, item: Value) {
        self.add(fact, change, pointer, |list| match list {
            Value::Array(items) if !items.contains(&item) && !items.contains(&json!("*")) => {
                items.push(item);
            }
            _ => {}
        });
    }

    fn role(&mut self) {
        let fact = Fact::Permissions;
        for at in 0..list(self.object, "rules").len() {
            let (number, rule) = (at + 1, format!("/rules/{at}"));
            let change = format!("also allows deletecollection in rule {number}");
            self.append(
                fact,
                change,
                &format!("{rule}/verbs"),
                json!("deletecollection"),
            );
            let change = format!("allows all names in rule {number}");
            self.add(fact, change, &rule, |rule| remove(rule, "resourceNames"));
        }
        let rule = json!({"apiGroups": ["batch"], "resources": ["cronjobs"], "verbs": ["patch"]});
        self.append(fact, "also allows patching CronJobs".into(), "/rules", rule);
    }

    fn binding(&mut self) {
        let group = "rbac.authorization.k8s.io";
        let subject = json!({"apiGroup": group, "kind": "Group", "name": "system:authenticated"});
        let change = "also binds every authenticated user".into();
        self.append(Fact::Permissions, change, "/subjects", subject);
        let subject = json!({"apiGroup": group, "kind": "User", "name": "stranger"});
        self.append(
            Fact::Permissions,
            "also binds another user".into(),
            "/subjects",
            subject,
        );
    }

    /// Lets each listener that selects namespaces admit one that doesn't exist yet.
    fn gateway(&mut self) {
        const LABEL: &str = "kubernetes.io/metadata.name";
        let namespaces = self
            .solved
            .all
            .iter()
            .filter(|one| one["kind"] == "Namespace");
        for (at, listener) in list(self.object, "spec.listeners").iter().enumerate() {
            let change = format!(
                "admits new namespaces to the listener {}",
                text(listener, "name")
            );
            let pointer = format!("/spec/listeners/{at}/allowedRoutes/namespaces/selector");
            self.add(Fact::Peers, change, &pointer, |selector| {
                let own = LabelSelector::from_object(selector);
                let others = namespaces.clone().filter(|one| !own.matches(&one["metadata"]["labels"]));
                let others = Vec::from_iter(others.map(name));
                *selector = json!({"matchExpressions": [{"key": LABEL, "operator": "NotIn", "values": others}]});
            });
        }
    }

    fn network_policy(&mut self) {
        for (direction, peers) in [("ingress", "from"), ("egress", "to")] {
            for (at, rule) in list(&self.object["spec"], direction).iter().enumerate() {
                let pointer = format!("/spec/{direction}/{at}");
                let place = format!("{direction} rule {}", at + 1);
                for (index, peer) in list(rule, peers).iter().enumerate() {
                    let place = format!("peer {} of {place}", index + 1);
                    self.peer(peer, &format!("{pointer}/{peers}/{index}"), &place);
                }
                let change = format!("admits all ports in {place}");
                self.add(Fact::Ports, change, &pointer, |rule| remove(rule, "ports"));
                if let Some(mut port) = list(rule, "ports").first().cloned() {
                    let other = if port["protocol"] == "UDP" {
                        "TCP"
                    } else {
                        "UDP"
                    };
                    set(&mut port, "protocol", other.into());
                    let change = format!("also admits {other} in {place}");
                    self.append(Fact::Ports, change, &format!("{pointer}/ports"), port);
                }
            }
        }
    }

    fn peer(&mut self, peer: &Value, pointer: &str, place: &str) {
        if peer.get("ipBlock").is_some() {
            let change = format!("admits all addresses in {place}");
            let widen = |peer: &mut Value| *peer = json!({"ipBlock": {"cidr": "0.0.0.0/0"}});
            return self.add(Fact::Peers, change, pointer, widen);
        }
        let change = format!("admits all namespaces in {place}");
        let widen = |peer: &mut Value| set(peer, "namespaceSelector", json!({}));
        self.add(Fact::Peers, change, pointer, widen);
        let change = format!("admits all Pods in {place}");
        let widen = |selector: &mut Value| *selector = json!({});
        self.add(
            Fact::Peers,
            change,
            &format!("{pointer}/podSelector"),
            widen,
        );
    }

    fn service(&mut self) {
        // Clients of a headless Service connect to the Pods' own ports.
        if text(self.object, "spec.clusterIP") == "None" {
            return;
        }
        for (at, port) in list(self.object, "spec.ports").iter().enumerate() {
            let change = format!("has the port 61234 instead of {}", port["port"]);
            let pointer = format!("/spec/ports/{at}/port");
            self.add(Fact::Ports, change, &pointer, |port| *port = 61234.into());
        }
    }
}

fn remove(table: &mut Value, key: &str) {
    kube_api::object::remove(table, key);
}

pub(super) fn mutations(solved: &SolvedObject<'_>) -> Vec<Mutation> {
    let (object, mutations) = (solved.object, Vec::new());
    let mut edits = Edits {
        solved,
        object,
        mutations,
    };
    match text(object, "kind") {
        "Role" | "ClusterRole" => edits.role(),
        "RoleBinding" | "ClusterRoleBinding" => edits.binding(),
        "NetworkPolicy" => edits.network_policy(),
        "Gateway" => edits.gateway(),
        "Service" => edits.service(),
        _ => {}
    }
    edits.mutations
}
