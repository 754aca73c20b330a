//! What the API server decides itself when an object is written: which parts a request may change,
//! the initial status, the generation. (`pkg/registry/*/*/strategy.go`, 1.37.)

use serde_json::{Value, json};

use crate::defaults::items_mut;
use crate::object::{
    self, annotation, at, condition, copy, flag, int, list, remove, set, set_annotation,
    set_default, text,
};

pub(crate) mod pod;

/// The circumstances of a write.
pub(crate) struct WriteContext<'a> {
    /// The stored object; `None` on creation.
    pub(crate) old: Option<&'a Value>,
    /// Empty for the object itself.
    pub(crate) subresource: &'a str,
    pub(crate) now: &'a str,
}

/// What a kind does in addition to `Resource::prepare`.
pub(crate) type Strategy = fn(&mut Value, &WriteContext<'_>);

/// The fields that describe the desired state.
pub(crate) fn desired_state(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    const OTHERS: [&str; 4] = ["apiVersion", "kind", "metadata", "status"];
    let fields = object.as_object().into_iter().flatten();
    fields.filter(|(field, _)| !OTHERS.contains(&field.as_str()))
}

/// Keeps the stored value of a field that the request left out.
pub(crate) fn inherit(old: &Value, new: &mut Value, path: &str) {
    if at(new, path).is_null() {
        copy(old, new, path);
    }
}

pub(crate) fn keep_metadata(old: &Value, new: &mut Value) {
    for field in [
        "labels",
        "annotations",
        "finalizers",
        "ownerReferences",
        "deletionTimestamp",
    ] {
        copy(old, new, &format!("metadata.{field}"));
    }
}

pub(crate) fn next_generation(new: &mut Value, old: &Value) {
    let generation = int(old, "metadata.generation").unwrap_or(0);
    set(
        new,
        "metadata.generation",
        generation.saturating_add(1).into(),
    );
}

/// Starts a new generation if the field at `path` changes.
pub(crate) fn bump_generation_on_change(new: &mut Value, write: &WriteContext<'_>, path: &str) {
    if let Some(old) = write.old.filter(|old| at(old, path) != at(new, path)) {
        next_generation(new, old);
    }
}

/// For kinds whose metadata can't be changed through `status`.
pub(crate) fn status_only(new: &mut Value, write: &WriteContext<'_>) {
    if let (Some(old), "status") = (write.old, write.subresource) {
        keep_metadata(old, new);
    }
}

pub(crate) fn api_service(new: &mut Value, write: &WriteContext<'_>) {
    status_only(new, write);
    let is_marked = condition(new, "Available").is_some_and(|found| found["reason"] == "Local");
    if write.subresource.is_empty() && at(new, "spec.service").is_null() && !is_marked {
        let available = json!({"type": "Available", "status": "True", "reason": "Local",
            "message": "Local APIServices are always available", "lastTransitionTime": write.now});
        object::set_condition(new, available);
    }
}

pub(crate) fn deployment(new: &mut Value, write: &WriteContext<'_>) {
    match (write.old, write.subresource) {
        (Some(old), "status") => copy(old, new, "metadata.labels"),
        // The controller has to copy annotations to the ReplicaSet.
        _ => bump_generation_on_change(new, write, "metadata.annotations"),
    }
}

pub(crate) fn daemon_set(new: &mut Value, write: &WriteContext<'_>) {
    const KEY: &str = "deprecated.daemonset.template.generation";
    let old = write.old.unwrap_or(new);
    let generation: i64 = annotation(old, KEY).parse().unwrap_or(1).max(1);
    let changed = at(old, "spec.template") != at(new, "spec.template");
    set_annotation(
        new,
        KEY,
        &generation.saturating_add(changed.into()).to_string(),
    );
}

/// Generates a new Job's selector and Pod labels, unless `manualSelector` is set.
pub(crate) fn job(new: &mut Value, write: &WriteContext<'_>) {
    const LABELS: &str = "spec.template.metadata.labels";
    if write.old.is_some() || flag(new, "spec.manualSelector") {
        return;
    }
    let (name, uid) = (json!(object::name(new)), json!(object::uid(new)));
    // A Job without labels of its own shares those of its template. An invalid name is
    // reported only there.
    let shared = at(new, "metadata.labels") == at(new, LABELS)
        && crate::names::label_value(object::name(new)).is_empty();
    for (path, label, value) in [
        (LABELS, "job-name", &name),
        (LABELS, "controller-uid", &uid),
        (LABELS, "batch.kubernetes.io/job-name", &name),
        (LABELS, "batch.kubernetes.io/controller-uid", &uid),
        (
            "spec.selector.matchLabels",
            "batch.kubernetes.io/controller-uid",
            &uid,
        ),
    ] {
        add_entry(new, path, label, value.clone());
    }
    if shared {
        set(new, "metadata.labels", at(new, LABELS).clone());
    }
}

/// Adds a key to the map at `path`, unless it is there.
fn add_entry(object: &mut Value, path: &str, key: &str, value: Value) {
    set_default(object, path, json!({}));
    if let Some(Value::Object(map)) = crate::defaults::field(object, path) {
        map.entry(key).or_insert(value);
    }
}

fn push(object: &mut Value, path: &str, item: Value) {
    set_default(object, path, json!([]));
    if let Some(Value::Array(items)) = crate::defaults::field(object, path) {
        items.push(item);
    }
}

pub(crate) fn namespace(new: &mut Value, write: &WriteContext<'_>) {
    const FINALIZERS: &str = "spec.finalizers";
    let own = json!("kubernetes");
    match write.old {
        None if !list(new, FINALIZERS).contains(&own) => push(new, FINALIZERS, own),
        Some(old) if write.subresource != "finalize" => copy(old, new, FINALIZERS),
        _ => {}
    }
}

pub(crate) fn service(new: &mut Value, write: &WriteContext<'_>) {
    if write.subresource.is_empty() && text(new, "spec.type") != "LoadBalancer" {
        set(new, "status.loadBalancer", json!({}));
    }
    let policy = text(new, "spec.internalTrafficPolicy");
    if text(new, "spec.type") == "ExternalName" && matches!(policy, "Cluster" | "Local") {
        remove(new, "spec.internalTrafficPolicy");
    }
}

pub(crate) fn persistent_volume(new: &mut Value, write: &WriteContext<'_>) {
    const SINCE: &str = "status.lastPhaseTransitionTime";
    let old = write.old.unwrap_or(&Value::Null);
    inherit(old, new, SINCE);
    if at(old, "status.phase") != at(new, "status.phase") && at(old, SINCE) == at(new, SINCE) {
        set(new, SINCE, write.now.into());
    }
}

/// Keeps `dataSource` and `dataSourceRef` in sync. On its own, the older `dataSource` is dropped
/// unless it refers to a claim or snapshot.
pub(crate) fn claim(new: &mut Value, write: &WriteContext<'_>) {
    const SOURCE: &str = "spec.dataSource";
    const REFERENCE: &str = "spec.dataSourceRef";
    let in_use = write.old.is_some_and(|old| at(old, SOURCE).is_object());
    // Sources in other namespaces are behind a feature gate.
    if !in_use && !text(new, "spec.dataSourceRef.namespace").is_empty() {
        remove(new, REFERENCE);
    }
    let [source, mut reference] = [SOURCE, REFERENCE].map(|path| at(new, path).clone());
    let known = matches!(
        (text(&source, "apiGroup"), text(&source, "kind")),
        ("", "PersistentVolumeClaim") | ("snapshot.storage.k8s.io", "VolumeSnapshot")
    );
    remove(&mut reference, "namespace");
    match (source.is_object(), reference.is_object()) {
        (true, false) if known || in_use => set(new, REFERENCE, source),
        (true, false) => drop(remove(new, SOURCE)),
        (false, true) => set(new, SOURCE, reference),
        _ => {}
    }
}

/// A request can't be changed, and only `approval` approves or denies it.
pub(crate) fn signing_request(new: &mut Value, write: &WriteContext<'_>) {
    let Some(old) = write.old else { return };
    copy(old, new, "spec");
    if write.subresource == "approval" {
        copy(old, new, "status.certificate");
    }
    for this in items_mut(new, "status.conditions") {
        let decides = matches!(text(this, "type"), "Approved" | "Denied");
        match condition(old, text(this, "type")) {
            Some(before) if decides && write.subresource == "status" => this.clone_from(before),
            Some(before) if at(before, "status") == at(this, "status") => {
                inherit(before, this, "lastTransitionTime")
            }
            _ => {}
        }
        set_default(this, "lastTransitionTime", write.now.into());
        set_default(this, "lastUpdateTime", write.now.into());
    }
}

/// A PriorityClass stays in its first generation.
pub(crate) fn priority_class(new: &mut Value, _: &WriteContext<'_>) {
    set(new, "metadata.generation", json!(1));
}
