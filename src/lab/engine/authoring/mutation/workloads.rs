//! Mutations of workloads, volumes and quotas. They are only shown to the grader.

use grade::Substitutes;
use kube_api::{
    object::{controller_of, int, is_deleting, list, name, namespace, set, text, uid},
    quantity::Quantity,
};
use lab_format::free::Fact;
use serde_json::{Value, json};

use super::{Edit, Mutation, SolvedObject};

/// Where the kinds of workload have their Pod's spec.
const POD_SPECS: [&str; 3] = [
    "/spec/jobTemplate/spec/template/spec",
    "/spec/template/spec",
    "/spec",
];

pub(super) fn mutations(touched: &SolvedObject<'_>) -> Vec<Mutation> {
    let mut mutations = Vec::new();
    let kind = text(touched.object, "kind");
    for container in containers(touched.object) {
        mutations.extend(touched.other_image(container));
        if matches!(kind, "Job" | "CronJob") && touched.before.is_none() {
            mutations.extend(touched.other_command(container));
        }
    }
    mutations.extend(touched.missing_replica());
    mutations.extend(touched.halved_quantities());
    mutations.extend(touched.wrong_tolerations());
    if kind == "Deployment"
        && touched.object["spec"]["paused"] != true
        && touched
            .text
            .has(&["updates must", "future updates", "a rollout"])
    {
        let pause = |spec: &mut Value| set(spec, "paused", true.into());
        mutations.push(touched.mutation_at(Fact::Suspend, "is paused".into(), "/spec", pause));
    }
    if kind == "CronJob" {
        mutations.extend(touched.cron_job_fields());
    }
    mutations
}

/// The pointers to the lists of containers of a Pod or a workload.
fn container_lists() -> impl Iterator<Item = String> {
    let lists = |spec| ["initContainers", "containers"].map(|list| format!("{spec}/{list}"));
    POD_SPECS.into_iter().flat_map(lists)
}

pub(super) fn containers(object: &Value) -> impl Iterator<Item = &Value> {
    container_lists()
        .filter_map(|pointer| object.pointer(&pointer)?.as_array())
        .flatten()
}

pub(super) fn edit_container(object: &mut Value, name: &Value, edit: impl Fn(&mut Value)) {
    for pointer in container_lists() {
        if let Some(Value::Array(containers)) = object.pointer_mut(&pointer) {
            let named = containers.iter_mut().filter(|one| one["name"] == *name);
            named.for_each(&edit);
        }
    }
}

/// Calls `visit` with each string below `value`.
fn visit_strings(value: &mut Value, visit: &mut impl FnMut(&mut String)) {
    match value {
        Value::String(text) => visit(text),
        Value::Array(items) => items.iter_mut().for_each(|one| visit_strings(one, visit)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|one| visit_strings(one, visit)),
        _ => {}
    }
}

/// A StatefulSet doesn't own its claims, but names them after itself.
pub(super) fn is_claim_of(owner: &Value, claim: &Value) -> bool {
    let prefix = |template| format!("{}-{}-", name(template), name(owner));
    let mut prefixes = list(owner, "spec.volumeClaimTemplates").iter().map(prefix);
    claim["kind"] == "PersistentVolumeClaim"
        && namespace(claim) == namespace(owner)
        && prefixes.any(|prefix| name(claim).starts_with(&prefix))
}

impl SolvedObject<'_> {
    /// Whether `other` is the object, or was made from it.
    fn includes(&self, other: &Value) -> bool {
        let mut owner = Some(other);
        // A Deployment or a CronJob is two steps from its Pods.
        for _ in 0..3 {
            let Some(one) = owner else { break };
            if uid(one) == uid(self.object) {
                return true;
            }
            let reference = controller_of(one).map(|reference| text(reference, "uid"));
            owner = self.all.iter().find(|one| Some(uid(one)) == reference);
        }
        is_claim_of(self.object, other)
    }

    /// Applies `edit` to the object and to everything that was made from it.
    fn substitutes(&self, edit: impl Fn(&mut Value)) -> Substitutes {
        let mut substitutes = Substitutes::default();
        for original in self.all.iter().filter(|other| self.includes(other)) {
            let mut changed = original.clone();
            edit(&mut changed);
            if changed != *original {
                substitutes.0.insert(uid(original).into(), Some(changed));
            }
        }
        substitutes
    }

    pub(super) fn mutation(
        &self,
        fact: Fact,
        change: String,
        edit: impl Fn(&mut Value),
    ) -> Mutation {
        self.with_edit(fact, change, Edit::Show(self.substitutes(edit)))
    }

    /// Edits the value at `pointer`, and the same value in the Pods of a workload.
    pub(super) fn mutation_at(
        &self,
        fact: Fact,
        change: String,
        pointer: &str,
        edit: impl Fn(&mut Value),
    ) -> Mutation {
        self.mutation(fact, change, |object| {
            let in_pod = pointer
                .strip_prefix("/spec/template")
                .filter(|_| object["kind"] == "Pod");
            object.pointer_mut(in_pod.unwrap_or(pointer)).map(&edit);
        })
    }

    /// A running Pod stays on its node even if it doesn't tolerate the node's taints.
    fn wrong_tolerations(&self) -> Option<Mutation> {
        const POINTER: &str = "/spec/template/spec/tolerations";
        let old = self.before.and_then(|before| before.pointer(POINTER));
        self.object
            .pointer(POINTER)
            .filter(|new| old != Some(new) && self.text.has(&["taint"]))?;
        let edit = |all: &mut Value| *all = json!([{"key": "another", "operator": "Exists"}]);
        Some(self.mutation_at(
            Fact::Tolerations,
            "tolerates another taint".into(),
            POINTER,
            edit,
        ))
    }

    /// Only for a new object's image that the text states, or one that the solution changed.
    fn other_image(&self, container: &Value) -> Option<Mutation> {
        let image = text(container, "image");
        let repository = image.rsplit_once(':').map_or(image, |(name, _)| name);
        let was_changed = self.before.is_some_and(|before| {
            containers(before).any(|old| old["name"] == container["name"] && old["image"] != image)
        });
        if self.before.is_some() && !was_changed {
            return None;
        }
        let other = if was_changed || (image != repository && self.text.states(image)) {
            format!("{repository}:0.1")
        } else if self.text.states(repository) {
            "another-image".to_owned()
        } else {
            return None;
        };
        let change = format!("runs {other} instead of {image}");
        Some(self.mutation(Fact::Image, change, |object| {
            let edit = |own: &mut Value| set(own, "image", other.as_str().into());
            edit_container(object, &container["name"], edit);
        }))
    }

    fn other_command(&self, container: &Value) -> Option<Mutation> {
        container.get("command").or(container.get("args"))?;
        let change = format!("runs `true` in the container {}", text(container, "name"));
        Some(self.mutation(Fact::Command, change, |object| {
            edit_container(object, &container["name"], |own| {
                set(own, "command", json!(["true"]));
                kube_api::object::remove(own, "args");
            });
        }))
    }

    fn missing_replica(&self) -> Option<Mutation> {
        let replicas = int(self.object, "spec.replicas").filter(|replicas| *replicas > 1)?;
        let mut substitutes = self.substitutes(|object| {
            for path in [
                "spec.replicas",
                "status.replicas",
                "status.readyReplicas",
                "status.availableReplicas",
                "status.updatedReplicas",
            ] {
                if int(object, path) == Some(replicas) {
                    set(object, path, (replicas - 1).into());
                }
            }
        });
        let is_replica =
            |one: &&Value| one["kind"] == "Pod" && !is_deleting(one) && self.includes(one);
        let last_pod = self.all.iter().rfind(is_replica);
        substitutes
            .0
            .extend(last_pod.map(|pod| (uid(pod).into(), None)));
        let change = format!("has {} instead of {replicas} replicas", replicas - 1);
        let edit = Edit::Show(substitutes);
        Some(self.with_edit(Fact::Replicas, change, edit))
    }

    /// One mutation for each new quantity with a unit that the text states.
    fn halved_quantities(&self) -> Vec<Mutation> {
        let mut stated = std::collections::BTreeMap::new();
        visit_strings(&mut self.object["spec"].clone(), &mut |word| {
            if word.ends_with(char::is_alphabetic) && self.text.states(word) {
                stated.extend(Quantity::parse(word).map(|amount| (word.clone(), amount)));
            }
        });
        if let Some(before) = self.before {
            visit_strings(&mut before["spec"].clone(), &mut |word| {
                stated.remove(word);
            });
        }
        let halve = |(word, amount): (String, Quantity)| {
            let half = format!("{}m", amount.milli() / 2);
            self.mutation(Fact::Quantity, format!("has half of {word}"), |object| {
                visit_strings(object, &mut |own| {
                    if *own == word {
                        own.clone_from(&half);
                    }
                });
            })
        };
        stated.into_iter().map(halve).collect()
    }

    fn cron_job_fields(&self) -> [Mutation; 3] {
        let deadline = "spec.jobTemplate.spec.activeDeadlineSeconds";
        [
            (Fact::Suspend, "is suspended", "spec.suspend", json!(true)),
            (
                Fact::Schedule,
                "runs once a year",
                "spec.schedule",
                json!("@yearly"),
            ),
            (
                Fact::Deadline,
                "stops its runs after 50 s",
                deadline,
                json!(50),
            ),
        ]
        .map(|(fact, change, path, value)| {
            self.mutation(fact, change.into(), |object| {
                if object["kind"] == "CronJob" {
                    set(object, path, value.clone());
                }
            })
        })
    }
}
