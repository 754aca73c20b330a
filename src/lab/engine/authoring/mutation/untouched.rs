//! Mutations of what the solution did not touch. Most are only shown to the grader.

use changes::compare_objects;
use kube_api::{
    object::{set, text},
    resources::Registry,
};
use lab_format::free::Fact;
use serde_json::{Value, json};

use super::{Mutation, SolvedObject, workloads};

/// The lists that are easy to replace while adding to them.
const LISTS: [&str; 9] = [
    "containers",
    "volumeMounts",
    "env",
    "ports",
    "listeners",
    "rules",
    "subjects",
    "taints",
    "tolerations",
];

/// How many of an object's settings are altered.
const MAX_SETTINGS: usize = 4;

/// Calls `visit` with `value` and everything in it, each with its JSON pointer.
pub(super) fn walk<'a>(value: &'a Value, pointer: &str, visit: &mut dyn FnMut(&str, &'a Value)) {
    visit(pointer, value);
    for (at, inner) in value.as_array().into_iter().flatten().enumerate() {
        walk(inner, &format!("{pointer}/{at}"), visit);
    }
    for (key, inner) in value.as_object().into_iter().flatten() {
        if !matches!(&**key, "metadata" | "status" | "kind" | "apiVersion") {
            walk(
                inner,
                &format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")),
                visit,
            );
        }
    }
}

/// The last key of a JSON pointer.
pub(super) fn last_key(pointer: &str) -> &str {
    pointer.rsplit('/').next().unwrap_or_default()
}

impl SolvedObject<'_> {
    /// For each list that the solution added to, the mutation that drops an original entry.
    pub(super) fn lost_entries(&self) -> Vec<Mutation> {
        let mut mutations = Vec::new();
        walk(self.object, "", &mut |pointer, value| {
            let old = self
                .before
                .and_then(|before| before.pointer(pointer)?.as_array());
            if let Some((old, new)) = old.zip(value.as_array())
                && LISTS.contains(&last_key(pointer))
                && new.len() > old.len()
                && let Some(kept) = old.iter().find(|entry| new.contains(entry))
            {
                let change = format!("has lost one of its original {}", last_key(pointer));
                let lose = |list: &mut Value| {
                    *list = new.iter().filter(|entry| *entry != kept).cloned().collect()
                };
                // Only real traffic shows what a policy has lost.
                mutations.push(if self.object["kind"] == "NetworkPolicy" {
                    let mut changed = self.object.clone();
                    changed.pointer_mut(pointer).map(lose);
                    self.replacement(Fact::Untouched, change, &changed)
                } else {
                    self.mutation_at(Fact::Untouched, change, pointer, lose)
                });
            }
        });
        mutations
    }

    /// Alters some settings that are still as in `original`, and adds one.
    pub(super) fn other_settings(&self, original: &Value) -> Vec<Mutation> {
        let mut settings = Vec::new();
        walk(self.object, "", &mut |pointer, value| {
            let other = match value {
                Value::Bool(flag) => json!(!flag),
                Value::Number(number) => json!(number.as_i64().unwrap_or(0).saturating_add(1)),
                Value::String(text) if last_key(pointer) != "name" => json!(format!("1{text}")),
                _ => return,
            };
            if original.pointer(pointer) == Some(value) && self.is_explicit(pointer) {
                settings.push((pointer.to_owned(), other));
            }
        });
        let step = settings.len().div_ceil(MAX_SETTINGS).max(1);
        let alter = |(pointer, other): (String, Value)| {
            let change = format!(
                "has another {}",
                pointer[1..].replace('/', ".").replace("~1", "/")
            );
            self.mutation_at(Fact::Untouched, change, &pointer, |value| {
                *value = other.clone()
            })
        };
        settings
            .into_iter()
            .rev()
            .step_by(step)
            .map(alter)
            .chain(self.added_setting())
            .collect()
    }

    /// Whether somebody chose the value at `pointer`, as opposed to the cluster.
    fn is_explicit(&self, pointer: &str) -> bool {
        let mut without = self.object.clone();
        without.pointer_mut(pointer).map(Value::take);
        let resource =
            Registry::builtin().by_kind(text(&without, "apiVersion"), text(&without, "kind"));
        if let Some(resource) = resource.filter(|resource| resource.decode(&mut without).is_ok()) {
            resource.apply_defaults(&mut without);
        }
        !compare_objects(without, self.object.clone()).is_empty()
    }

    fn added_setting(&self) -> Option<Mutation> {
        if text(self.object, "spec.type") == "ClusterIP" {
            let publish = |kind: &mut Value| *kind = "NodePort".into();
            return Some(self.mutation_at(
                Fact::Untouched,
                "is a NodePort".into(),
                "/spec/type",
                publish,
            ));
        }
        let container = workloads::containers(self.object).next()?;
        Some(self.mutation(
            Fact::Untouched,
            "has a limit on ephemeral storage".into(),
            |object| {
                let limit =
                    |own: &mut Value| set(own, "resources.limits.ephemeral-storage", "1Gi".into());
                workloads::edit_container(object, &container["name"], limit);
            },
        ))
    }
}
