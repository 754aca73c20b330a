//! The `object` probe.

use std::{slice::from_ref, sync::Arc};

use kube_api::object::list;
use kube_api::resources::{CUSTOM_RESOURCE_DEFINITIONS, Registry, Resource};
use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{effective::require_finished, evidence::corroborate, field::Fields, snapshot};
use crate::{
    live::Found,
    messages,
    node::Node,
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT, has_uid, uid},
    verdict::Outcome,
};

/// Checks a Kubernetes object through the API.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ObjectProbe {
    /// The object, such as `deploy/web`. A custom kind is written as the name of its definition, as
    /// in `gateways.gateway.networking.k8s.io/web`.
    #[serde(rename = "object")]
    reference: String,
    /// The object's namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// If false, the object must not exist.
    #[serde(default = "defaults::yes")]
    exists: bool,
    /// The ready and desired counts that `kubectl get` must show, such as `2/2`. A Deployment's
    /// rollout must have finished.
    #[serde(default)]
    ready: String,
    #[serde(flatten)]
    fields: Fields,
    /// The container that `image` and `effective` are about. By default any, and the first.
    #[serde(default)]
    container: String,
    /// The object must have existed ever since the lab started, and its fields must have been right
    /// all that time. Requires `keep_history`, and a kind that isn't encrypted in etcd.
    #[serde(default)]
    since_start: bool,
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
            (true, "") => self.fields.default_name(object),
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
        match self.since_start {
            true => self.fields.validate(table, &self.reference),
            false => self.fields.validate_live(table, &self.reference),
        }
        if table.has("container") && !table.has("image") && self.fields.effective().next().is_none()
        {
            let message = "`container` requires `image`";
            table.error("container", "lab::object", message, "expected `image` too");
        }
        if self.since_start {
            cluster.require_history(table, "since_start");
        }
        let is_plain =
            self.ready.is_empty() && self.fields.is_empty() && self.same_as_in.is_empty();
        if !self.exists && (self.since_start || !is_plain) {
            let message = "nothing else can be checked on an object that must not exist";
            table.error("", "lab::object", message, "expected only `exists = false`");
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = location(&self.namespace, &self.reference);
        let (kind, name) = self
            .reference
            .split_once('/')
            .unwrap_or((&self.reference, ""));
        let resource = find_kind(context, kind, &location).await?;
        let path = resource.path(&self.namespace, name);
        // Pods become ready, and start anew after a restore; nothing else is waited for.
        let get = async || match context.api.get(&path).await {
            Ok(Found::Object(object)) if self.exists && !is_ready(self, &object) => {
                let found = format!("{} ready", ready(&object));
                let expected = format!("{} ready", self.ready);
                Err(Outcome::failed(&location, found, expected))
            }
            other => Ok(other),
        };
        let found = context.retry_budget.retry(SETTLE_TIMEOUT, get).await?;
        let mut object = match found.map_err(|reason| Outcome::error(&location, reason))? {
            Found::Missing if self.exists => {
                return Err(messages::missing(location, &resource.kind, name));
            }
            Found::Missing => {
                let listed = is_listed(context, &resource.path(&self.namespace, ""), name).await;
                let remark = stale_cache_note(kind, false, listed);
                return Ok(Outcome::passed(format!(
                    "no such {}{remark}",
                    resource.kind
                )));
            }
            Found::Object(_) if !self.exists => {
                let found = format!("the {} exists", resource.kind);
                let expected = format!("no {} named {name}", resource.kind);
                return Err(Outcome::failed(location, found, expected));
            }
            Found::Object(object) if kube_api::object::is_deleting(&object) => {
                return Err(Outcome::failed(
                    location,
                    "it is being deleted",
                    "it to stay",
                ));
            }
            Found::Object(object) => object,
        };
        context.baseline.suspensions.discount_restarts(&mut object);
        sort_containers(
            context,
            &self.namespace,
            &self.reference,
            std::slice::from_mut(&mut object),
        );
        default_requests(&mut object);
        self.check_found(context, &resource, (kind, name), &object)
            .await
    }
}

impl ObjectProbe {
    async fn check_found(
        &self,
        context: &ProbeContext<'_>,
        resource: &Resource,
        (kind, name): (&str, &str),
        object: &Value,
    ) -> Result {
        let location = location(&self.namespace, &self.reference);
        let key = resource.key(&self.namespace, name);
        if !self.same_as_in.is_empty() {
            check_matches_snapshot(context, self, &location, &key, object)?;
        }
        let mut related = self.fields.related(context, &location).await?;
        let seen = self
            .fields
            .check_live(context, &location, object, &self.container, &mut related)
            .await?;
        let paths = self.fields.paths();
        let mut corroborated = corroborate(context, from_ref(object), &self.ready, &paths).await;
        let listed = is_listed(context, &resource.path(&self.namespace, ""), name).await;
        if let (Err(Outcome::Failed { found, .. }), Some(false)) = (&mut corroborated, listed) {
            found.push_str(STALE_CACHE_CAUSE);
        }
        corroborated?;
        if !self.ready.is_empty() {
            require_finished(context, &self.namespace, &self.reference).await?;
        }
        if self.since_start {
            check_since_start(context, self, &location, &key).await?;
        }
        let remark = stale_cache_note(kind, true, listed);
        Ok(Outcome::passed(
            match seen.is_empty() && !remark.is_empty() {
                true => format!("it exists{remark}"),
                false => seen + &remark,
            },
        ))
    }
}

/// Gives a workload's template the requests that its Pods get: a missing one equals its limit.
fn default_requests(workload: &mut Value) {
    let containers = workload.pointer_mut("/spec/template/spec/containers");
    for container in containers
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let given = |key| container.pointer(key)?.as_object().cloned();
        if let Some(mut requests) = given("/resources/limits") {
            requests.extend(given("/resources/requests").unwrap_or_default());
            container["resources"]["requests"] = requests.into();
        }
    }
}

/// Puts the original containers of a workload first, in it or in its Pods, because a patch puts
/// new ones first. Only labs with a rule on objects have recorded the originals.
pub(crate) fn sort_containers(
    context: &ProbeContext<'_>,
    namespace: &str,
    workload: &str,
    objects: &mut [Value],
) {
    let original = workload.split_once('/').and_then(|(kind, name)| {
        let key = Registry::builtin().by_name(kind)?.key(namespace, name);
        context.baseline.before_faults.object(&key).ok()?
    });
    let original = original.unwrap_or_default();
    let originals = list(&original, "spec.template.spec.containers");
    for object in objects {
        let pointer = match object["spec"].get("template") {
            Some(_) => "/spec/template/spec/containers",
            None => "/spec/containers",
        };
        if let Some(Value::Array(all)) = object.pointer_mut(pointer) {
            all.sort_by_key(|one| originals.iter().all(|old| old["name"] != one["name"]));
        }
    }
}

/// A built-in kind, or a custom one by the name of its definition. A missing definition fails even
/// a check that an object is gone, so that a misspelt kind can't pass.
pub(crate) async fn find_kind(
    context: &ProbeContext<'_>,
    kind: &str,
    location: &str,
) -> Result<Arc<Resource>> {
    if let Some(builtin) = Registry::builtin().by_name(kind) {
        return Ok(Arc::clone(builtin));
    }
    let found = context
        .api
        .get(&CUSTOM_RESOURCE_DEFINITIONS.path("", kind))
        .await;
    let served = match found.map_err(|reason| Outcome::error(location, reason))? {
        Found::Object(definition) => kube_api::resources::custom::served_versions(&definition),
        Found::Missing => Vec::new(),
    };
    served.into_iter().next().map(Arc::new).ok_or_else(|| {
        let expected = format!("an established CustomResourceDefinition {kind}");
        Outcome::failed(location, "the cluster does not serve this kind", expected)
    })
}

/// The kinds for which `kubectl get` shows a ready count.
const KINDS_WITH_READY_COUNT: [&str; 6] = [
    "Pod",
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "ReplicationController",
];

/// Reports a malformed `ready`, or one for a kind without a ready count.
pub(crate) fn validate_ready(table: &Table<'_>, reference: &str, ready: &str) {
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
    let word = reference.split('/').next().unwrap_or_default();
    let kind = Registry::builtin()
        .by_name(word)
        .map(|one| one.kind.as_str());
    let kind = kind.or(lab_format::kube_names::is_custom(word).then_some("custom object"));
    if let Some(kind) = kind.filter(|kind| !KINDS_WITH_READY_COUNT.contains(kind)) {
        table.error(
            "ready",
            "lab::object",
            &format!("a {kind} has no ready count"),
            &format!(
                "expected no `ready`; it applies to {}",
                KINDS_WITH_READY_COUNT.join(", ")
            ),
        );
    }
}

/// Whether the object appears in its list; `None` if listing fails. This doesn't affect the
/// verdict: a single object is read from etcd, but a list from the watch cache.
async fn is_listed(context: &ProbeContext<'_>, collection: &str, name: &str) -> Option<bool> {
    let Ok(Found::Object(list)) = context.api.get(collection).await else {
        return None;
    };
    let items = list["items"].as_array()?;
    Some(items.iter().any(|one| one["metadata"]["name"] == name))
}

/// Why the nodes contradict the status of an object that etcd has, but its list lacks.
const STALE_CACHE_CAUSE: &str = "; it is back in etcd, but the API server's watch cache is from \
    before the restore, so controllers and kubelets won't see it until the API server restarts";

/// Explains why `kubectl get` disagrees with the grader, if it does.
fn stale_cache_note(kind: &str, exists: bool, listed: Option<bool>) -> String {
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

/// Names an object in a report.
pub(crate) fn location(namespace: &str, reference: &str) -> String {
    let parts = reference.split_once('/');
    let resource = parts.and_then(|(kind, _)| Registry::builtin().by_name(kind));
    match namespace.is_empty() || resource.is_some_and(|resource| !resource.namespaced) {
        true => reference.to_owned(),
        false => format!("{reference} in namespace {namespace}"),
    }
}

/// Gets `kind/name`. Fails if it doesn't exist.
pub(crate) async fn get(
    context: &ProbeContext<'_>,
    namespace: &str,
    reference: &str,
) -> Result<Value> {
    let location = location(namespace, reference);
    let (kind, name) = reference.split_once('/').unwrap_or((reference, ""));
    let resource = find_kind(context, kind, &location).await?;
    match context.api.get(&resource.path(namespace, name)).await {
        Ok(Found::Object(object)) => Ok(*object),
        Ok(Found::Missing) => Err(messages::missing(location, &resource.kind, name)),
        Err(reason) => Err(Outcome::error(location, reason)),
    }
}

/// The objects of a kind, each with its `kind`. An empty namespace means all.
pub(crate) async fn list_all(
    context: &ProbeContext<'_>,
    namespace: &str,
    kind: &str,
    location: &str,
) -> Result<Vec<Value>> {
    let resource = find_kind(context, kind, location).await?;
    let items = context.api.list(&resource.path(namespace, "")).await;
    let items = items.map_err(|reason| Outcome::error(location, reason))?;
    Ok(items
        .iter()
        .map(|one| resource.with_type_meta(one))
        .collect())
}

/// How many versions of an object `since_start` reads before it gives up.
const MAX_VERSIONS: usize = 2000;

/// Checks every version of the object at `key`, back to the one that the lab started with.
async fn check_since_start(
    context: &ProbeContext<'_>,
    probe: &ObjectProbe,
    location: &str,
    key: &str,
) -> Result<()> {
    let cannot_check = |reason: String| Outcome::error(location, reason);
    let start = context.baseline.revision;
    let mut revision = 0;
    let mut history = context.baseline.suspensions.history();
    for _ in 0..MAX_VERSIONS {
        let stored = context.etcd.get_at(context.address, key, revision).await;
        let stored = stored.map_err(cannot_check)?;
        let Some(stored) = stored.filter(|stored| stored.create_revision <= start) else {
            let found = "it was created after the lab started";
            return Err(Outcome::failed(location, found, "the original object"));
        };
        let object = kube_api::storage::decode(&stored.value).ok_or_else(|| {
            cannot_check("its earlier versions are stored neither as protobuf nor as JSON".into())
        })?;
        let object = history.without_suspensions(stored.mod_revision, object);
        let then = format!("{location}, earlier in this lab");
        probe.fields.check(&then, &object, &probe.container)?;
        if probe.fields.is_empty() || stored.mod_revision <= start {
            return Ok(());
        }
        revision = stored.mod_revision - 1;
    }
    Err(cannot_check(format!(
        "it changed more than {MAX_VERSIONS} times"
    )))
}

/// The object must be the very one that a snapshot holds.
fn check_matches_snapshot(
    context: &ProbeContext<'_>,
    probe: &ObjectProbe,
    location: &str,
    key: &str,
    object: &Value,
) -> Result<()> {
    let file = &probe.same_as_in;
    let node = Node {
        sandbox: context.node.sandbox,
        name: match probe.snapshot_node.as_str() {
            "" => context.node.name,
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
            location,
            found,
            format!("the object from {file}"),
        ));
    };
    if !has_uid(stored, &uid(object)) {
        let found = format!(
            "not the object from {file} (UID {}): recreated by hand",
            uid(object)
        );
        return Err(Outcome::failed(
            location,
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
            // Sidecars count, but other init containers don't.
            let init = list(object, "spec.initContainers").iter();
            let sidecars = init.filter(|one| one["restartPolicy"] == "Always");
            let all = sidecars.chain(list(object, "spec.containers"));
            let names: Vec<_> = all.map(|one| &one["name"]).collect();
            let ready = list(object, "status.initContainerStatuses")
                .iter()
                .chain(list(object, "status.containerStatuses"))
                .filter(|one| one["ready"] == true && names.contains(&&one["name"]));
            format!("{}/{}", ready.count(), names.len())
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
    use super::{ready, stale_cache_note};

    #[test]
    fn the_ready_count_of_a_pod_includes_sidecars() {
        let pod = serde_json::json!({
            "kind": "Pod",
            "spec": {
                "initContainers": [{"name": "init"}, {"name": "side", "restartPolicy": "Always"}],
                "containers": [{"name": "app"}],
            },
            "status": {"initContainerStatuses": [
                {"name": "init", "ready": true},
                {"name": "side", "ready": true},
            ]},
        });
        assert_eq!(ready(&pod), "1/2");
    }

    #[test]
    fn a_stale_list_is_explained() {
        assert!(stale_cache_note("deploy", false, Some(true)).contains("still lists it"));
        assert!(stale_cache_note("deploy", true, Some(false)).contains("does not list it yet"));
        for agreeing in [
            (true, Some(true)),
            (false, Some(false)),
            (true, None),
            (false, None),
        ] {
            assert_eq!(stale_cache_note("deploy", agreeing.0, agreeing.1), "");
        }
    }
}
