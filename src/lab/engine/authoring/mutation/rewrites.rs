//! Rewrites objects in ways that mean the same. The lab must still give full marks.

use changes::value::FieldKind;
use kube_api::{
    object::{entries, list, name, namespace, remove, set, text},
    quantity::Quantity,
};
use lab_format::free::Fact;
use serde_json::{Value, json};

use super::{
    Edit, Mutation, SolvedObject,
    untouched::{last_key, walk},
};

/// The lists whose order has no effect.
const UNORDERED: [&str; 14] = [
    "accessModes",
    "egress",
    "from",
    "ingress",
    "listeners",
    "metrics",
    "policyTypes",
    "ports",
    "resources",
    "subjects",
    "tolerations",
    "verbs",
    "volumeMounts",
    "volumes",
];

/// Returns another spelling of the value at a JSON pointer, if it knows one.
type Rewrite<'a> = &'a dyn Fn(&str, &Value) -> Option<Value>;

fn other_unit(pointer: &str, value: &Value) -> Option<Value> {
    let is_quantity = FieldKind::of(&Vec::from_iter(pointer.split('/'))) == FieldKind::Quantity;
    // The API server would store any other spelling as it is now.
    let text = value
        .as_str()
        .filter(|text| is_quantity && text.ends_with('i'))?;
    Some(Quantity::parse(text)?.value().to_string().into())
}

fn match_expressions(_: &str, selector: &Value) -> Option<Value> {
    // The API server writes a Job's selector.
    selector
        .get("matchLabels")
        .filter(|labels| labels.get("batch.kubernetes.io/controller-uid").is_none())?;
    let terms = entries(selector, "matchLabels")
        .map(|(key, value)| json!({"key": key, "operator": "In", "values": [value]}));
    let terms = terms.chain(list(selector, "matchExpressions").iter().cloned());
    Some(json!({"matchExpressions": Vec::from_iter(terms)}))
}

fn reversed(pointer: &str, value: &Value) -> Option<Value> {
    let entries = value
        .as_array()
        .filter(|_| UNORDERED.contains(&last_key(pointer)))?;
    Some(entries.iter().rev().cloned().collect())
}

fn account_as_user(pointer: &str, value: &Value) -> Option<Value> {
    let mut subjects = value.as_array().filter(|_| pointer == "/subjects")?.clone();
    let account = subjects.iter().find(|one| one["namespace"].is_string())?;
    let user = format!(
        "system:serviceaccount:{}:{}",
        text(account, "namespace"),
        text(account, "name")
    );
    subjects.push(json!({"kind": "User", "name": user}));
    Some(subjects.into())
}

/// Applies `rewrite` everywhere in `object`, from the inside out.
fn apply(object: &mut Value, rewrite: Rewrite<'_>) {
    let mut pointers = Vec::new();
    walk(object, "", &mut |pointer, _| {
        pointers.push(pointer.to_owned())
    });
    for pointer in pointers.iter().rev() {
        if let Some(value) = object.pointer_mut(pointer)
            && let Some(other) = rewrite(pointer, value)
        {
            *value = other;
        }
    }
}

impl SolvedObject<'_> {
    pub(super) fn rewrites(&self) -> Vec<Mutation> {
        let rewrites: [(&str, Rewrite<'_>); 4] = [
            ("gives its sizes in bytes", &other_unit),
            ("has matchExpressions for matchLabels", &match_expressions),
            ("has its lists in reverse order", &reversed),
            ("names its service account as a user too", &account_as_user),
        ];
        let is_binding = self.object.get("subjects").is_some();
        let mutations = rewrites.into_iter().filter_map(|(change, rewrite)| {
            let changed = self.rewritten(rewrite)?;
            Some(match is_binding {
                true => self.replacement(Fact::Spelling, change.into(), &changed),
                false => self.mutation(Fact::Spelling, change.into(), |object| {
                    apply(object, rewrite)
                }),
            })
        });
        mutations.chain(self.single_variables()).collect()
    }

    fn rewritten(&self, rewrite: Rewrite<'_>) -> Option<Value> {
        let mut changed = self.object.clone();
        apply(&mut changed, rewrite);
        (changed != *self.object).then_some(changed)
    }

    /// Replaces an `envFrom` that the solution wrote, and rolls that out.
    fn single_variables(&self) -> Option<Mutation> {
        let changed = self.rewritten(&|pointer, container| {
            let old = self
                .before
                .and_then(|before| before.pointer(pointer)?.get("envFrom"));
            let sources = container
                .get("envFrom")
                .filter(|new| old != Some(new) && pointer.starts_with("/spec/template"))?;
            let variables = sources
                .as_array()?
                .iter()
                .flat_map(|source| self.variables(source));
            let variables = variables
                .chain(list(container, "env").iter().cloned())
                .collect();
            let mut container = container.clone();
            set(&mut container, "env", variables);
            remove(&mut container, "envFrom").map(|_| container)
        })?;
        let mut mutation = self.replacement(Fact::Spelling, "has env for envFrom".into(), &changed);
        if let Edit::Run { script, undo, .. } = &mut mutation.edit {
            *script += &format!(
                "; kubectl -n {} rollout status {} --timeout=120s",
                namespace(self.object),
                mutation.target
            );
            *undo = None;
        }
        (self.object["kind"] != "Job").then_some(mutation)
    }

    /// The entries of `env` that stand for an entry of `envFrom`.
    fn variables(&self, source: &Value) -> Vec<Value> {
        let (kind, field, wanted) = match source.get("secretRef") {
            Some(secret) => ("Secret", "secretKeyRef", text(secret, "name")),
            None => (
                "ConfigMap",
                "configMapKeyRef",
                text(source, "configMapRef.name"),
            ),
        };
        let is_it = |one: &&Value| {
            one["kind"] == kind && name(one) == wanted && namespace(one) == namespace(self.object)
        };
        let keys = self
            .all
            .iter()
            .filter(is_it)
            .flat_map(|one| entries(one, "data"));
        keys.map(|(key, _)| {
            json!({
                "name": format!("{}{key}", text(source, "prefix")),
                "valueFrom": {field: {"name": wanted, "key": key}},
            })
        })
        .collect()
    }
}
