//! The `object` probe.

use kube_api::jsonpath::{JsonPath, JsonPathError, relaxed};
use kube_api::resources::Registry;
use lab_format::{Cluster, Table, defaults, names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::snapshot;
use crate::{
    live::Found,
    node::Node,
    probe::{Probe, Result, SETTLE, Scene, stored_uid_is, uid},
    verdict::Outcome,
};

/// Checks a Kubernetes object through the API.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ObjectProbe {
    /// The object, such as `deploy/web`.
    #[serde(rename = "object")]
    reference: String,
    /// The object's namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// If false, the object must not exist.
    #[serde(default = "defaults::yes")]
    exists: bool,
    /// The ready and desired counts that `kubectl get` must show, such as `2/2`.
    #[serde(default)]
    ready: String,
    /// A JSONPath, such as `.data.name`. Requires `value`.
    #[serde(default)]
    field: String,
    /// The exact value that `field` must have.
    #[serde(default)]
    value: String,
    /// The path of a snapshot that must contain the object with the same UID. This rejects an
    /// object that was recreated by hand.
    #[serde(default)]
    same_as_in: String,
    /// The node that has this snapshot. Defaults to the check's node.
    #[serde(default)]
    snapshot_node: String,
}

impl Probe for ObjectProbe {
    const KEY: &str = "object";

    fn default_name(&self) -> String {
        let object = &self.reference;
        match (self.exists, self.ready.as_str()) {
            (false, _) => format!("{object} is gone"),
            (true, "") if self.field.is_empty() => format!("{object} exists"),
            (true, "") => format!("{} of {object} is {}", self.field, self.value),
            (true, ready) => format!("{object} is ready, {ready}"),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        require_object(table, Self::KEY, &self.reference);
        if !self.snapshot_node.is_empty() {
            cluster.require_node(table, "snapshot_node", &self.snapshot_node);
        }
        validate_ready(table, &self.reference, &self.ready);
        validate_field(table, &self.field, &self.value);
        let details = [&self.ready, &self.field, &self.same_as_in];
        if !self.exists && details.iter().any(|detail| !detail.is_empty()) {
            let message = "nothing else can be checked on an object that must not exist";
            table.error("", "lab::object", message, "expected only `exists = false`");
        }
    }

    async fn check(&self, scene: &Scene<'_>) -> Result {
        let place = match self.namespace.as_str() {
            "" => self.reference.clone(),
            namespace => format!("{} in namespace {namespace}", self.reference),
        };
        let (kind, name) = self
            .reference
            .split_once('/')
            .unwrap_or((&self.reference, ""));
        let Some(resource) = Registry::builtin().by_name(kind) else {
            return Err(Outcome::could_not_look(
                place,
                format!("the lab uses an unknown kind: {kind}"),
            ));
        };
        let path = resource.path(&self.namespace, name);
        // Pods become ready, and start anew after a restore; nothing else is waited for.
        let get = async || match scene.api.get(&path).await {
            Ok(Found::Object(object)) if self.exists && !is_ready(self, &object) => {
                let found = format!("{} ready", ready(&object));
                let expected = format!("{} ready", self.ready);
                Err(Outcome::failed(&place, found, expected))
            }
            other => Ok(other),
        };
        let found = scene.patience.until(SETTLE, get).await?;
        let object = match found.map_err(|reason| Outcome::could_not_look(&place, reason))? {
            Found::Missing if self.exists => {
                return Err(Outcome::failed(place, "it does not exist", "it to exist"));
            }
            Found::Missing => {
                let listed = lists_it(scene, &resource.path(&self.namespace, ""), name).await;
                let remark = cache_remark(kind, false, listed);
                return Ok(Outcome::passed(format!("it does not exist{remark}")));
            }
            Found::Object(_) if !self.exists => {
                return Err(Outcome::failed(place, "it exists", "it to be gone"));
            }
            Found::Object(object) => object,
        };
        if !self.same_as_in.is_empty() {
            is_the_one_in(
                scene,
                self,
                &place,
                &resource.key(&self.namespace, name),
                &object,
            )?;
        }
        if !self.field.is_empty() {
            has_value(self, &place, &object)?;
        }
        let listed = lists_it(scene, &resource.path(&self.namespace, ""), name).await;
        let remark = cache_remark(kind, true, listed);
        Ok(Outcome::passed(format!("it exists and is correct{remark}")))
    }
}

/// The kinds for which `kubectl get` shows a ready count.
const HAVE_READY: [&str; 6] = [
    "Pod",
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "ReplicationController",
];

/// Reports a malformed `ready`, or one for a kind without a ready count.
fn validate_ready(table: &Table<'_>, reference: &str, ready: &str) {
    if ready.is_empty() {
        return;
    }
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let halves = ready.split_once('/');
    if !halves.is_some_and(|(ready, wanted)| is_number(ready) && is_number(wanted)) {
        let label = match is_number(ready) {
            true => format!("expected \"{ready}/{ready}\""),
            false => "expected the ready and desired counts, as in \"2/2\"".to_owned(),
        };
        let message = format!("`{ready}` is not a valid ready count");
        table.error("ready", "lab::object", &message, &label);
        return;
    }
    let kind = reference
        .split('/')
        .next()
        .and_then(|kind| Registry::builtin().by_name(kind));
    if let Some(kind) = kind.filter(|one| !HAVE_READY.contains(&one.kind.as_str())) {
        table.error(
            "ready",
            "lab::object",
            &format!("a {} has no ready count", kind.kind),
            &format!(
                "expected no `ready`; it applies to {}",
                HAVE_READY.join(", ")
            ),
        );
    }
}

fn validate_field(table: &Table<'_>, field: &str, value: &str) {
    if field.is_empty() {
        if !value.is_empty() {
            let label = "expected `field` too, as in field = \".data.name\"";
            table.error("value", "lab::object", "`value` requires `field`", label);
        }
        return;
    }
    if !table.has("value") {
        let label = "expected `value` too; use \"\" if the field must be empty";
        table.error("field", "lab::object", "`field` requires `value`", label);
    }
    if let Err(reason) = relaxed(field).and_then(|template| JsonPath::parse(&template)) {
        let message = format!("`{field}` is not a valid JSONPath: {reason}");
        let label = "expected a path as for `kubectl get -o jsonpath`, such as .data.name";
        table.error("field", "lab::object", &message, label);
    }
}

/// Whether the object appears in its list; `None` if listing fails. This doesn't affect the
/// verdict: a single object is read from etcd, but a list from the watch cache.
async fn lists_it(scene: &Scene<'_>, collection: &str, name: &str) -> Option<bool> {
    let Ok(Found::Object(list)) = scene.api.get(collection).await else {
        return None;
    };
    let items = list["items"].as_array()?;
    Some(items.iter().any(|one| one["metadata"]["name"] == name))
}

/// Explains why `kubectl get` disagrees with the grader, if it does.
fn cache_remark(kind: &str, exists: bool, listed: Option<bool>) -> String {
    match (exists, listed) {
        (false, Some(true)) => format!(
            " in etcd (`kubectl get {kind}` still lists it: the API server's watch cache was filled \
             before the restore, and is refreshed when the API server restarts)"
        ),
        (true, Some(false)) => format!(
            " (`kubectl get {kind}` does not list it yet: the API server's watch cache was filled \
             before the restore)"
        ),
        _ => String::new(),
    }
}

/// The value at the probe's field must be the one that is asked for.
fn has_value(probe: &ObjectProbe, place: &str, object: &Value) -> Result<()> {
    let ObjectProbe { field, value, .. } = probe;
    let found = value_at(object, field)
        .map_err(|reason| Outcome::could_not_look(place, format!("{field}: {reason}")))?;
    if found == *value {
        return Ok(());
    }
    let found = match found.as_str() {
        "" => format!("it has no {field}"),
        found => format!("{field} is {found}"),
    };
    Err(Outcome::failed(
        place,
        found,
        format!("{field} to be {value}"),
    ))
}

/// The value at `field`, as `kubectl get -o jsonpath` prints it. Empty if there is none.
///
/// # Errors
/// `field` is not a valid JSONPath.
pub fn value_at(object: &Value, field: &str) -> std::result::Result<String, JsonPathError> {
    JsonPath::parse(&relaxed(field)?)?
        .allow_missing_keys(true)
        .render(object)
}

/// The object must be the very one that a snapshot holds.
fn is_the_one_in(
    scene: &Scene<'_>,
    probe: &ObjectProbe,
    place: &str,
    key: &str,
    object: &Value,
) -> Result<()> {
    let file = &probe.same_as_in;
    let node = Node {
        fabric: scene.node.fabric,
        name: match probe.snapshot_node.as_str() {
            "" => scene.node.name,
            other => other,
        },
    };
    let keyspace = snapshot::read(&node, file, &[key.to_owned()])?;
    let Some(stored) = keyspace.value(key) else {
        let found = format!(
            "{} is not in {file}, so it wasn't restored from there",
            probe.reference
        );
        return Err(Outcome::failed(
            place,
            found,
            format!("the object from {file}"),
        ));
    };
    if !stored_uid_is(stored, &uid(object)) {
        let found = format!(
            "not the object from {file} (UID {}): recreated by hand",
            uid(object)
        );
        return Err(Outcome::failed(
            place,
            found,
            format!("the object from {file}"),
        ));
    }
    Ok(())
}

/// Whether the ready count matches the probe's, if it has one.
fn is_ready(probe: &ObjectProbe, object: &Value) -> bool {
    probe.ready.is_empty() || ready(object) == probe.ready
}

/// `ready/wanted`, as `kubectl get` prints it.
fn ready(object: &Value) -> String {
    let number = |pointer: &str| object.pointer(pointer).and_then(Value::as_u64);
    match object["kind"].as_str() {
        Some("Pod") => {
            let statuses = object
                .pointer("/status/containerStatuses")
                .and_then(Value::as_array);
            let statuses = statuses.map_or(&[][..], Vec::as_slice);
            let ready = statuses.iter().filter(|one| one["ready"] == true).count();
            let all = object.pointer("/spec/containers").and_then(Value::as_array);
            format!("{ready}/{}", all.map_or(0, Vec::len))
        }
        Some("DaemonSet") => format!(
            "{}/{}",
            number("/status/numberReady").unwrap_or(0),
            number("/status/desiredNumberScheduled").unwrap_or(0)
        ),
        _ => format!(
            "{}/{}",
            number("/status/readyReplicas").unwrap_or(0),
            number("/spec/replicas").unwrap_or(1)
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::cache_remark;

    #[test]
    fn says_when_a_list_shows_another_world() {
        assert!(cache_remark("deploy", false, Some(true)).contains("still lists it"));
        assert!(cache_remark("deploy", true, Some(false)).contains("does not list it yet"));
        for agreeing in [
            (true, Some(true)),
            (false, Some(false)),
            (true, None),
            (false, None),
        ] {
            assert_eq!(cache_remark("deploy", agreeing.0, agreeing.1), "");
        }
    }
}
