//! The `moment` probe.

use std::time::UNIX_EPOCH;

use kube_api::object::{
    annotation, controller_of, is_deleting, list, name, namespace, resource_version, text,
};
use kube_api::{
    request::Target,
    resources::{EVENTS, PODS},
    time,
};
use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{field::Fields, object, process};
use crate::{
    probe::{Probe, ProbeContext, Result},
    substitutes::Substitutes,
    verdict::Outcome,
};

/// How many versions of an object are read. A Node gets one every ten seconds.
const MAX_VERSIONS: usize = 5000;

/// How long after its `renewTime` a Lease may have been stored.
const MAX_WRITE_US: i64 = 1_000_000;

/// Checks what the cluster was like each time that an object got the given fields. Requires
/// `keep_history`, and `then` or `drained`.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct MomentProbe {
    /// The object, such as `node/node01`.
    #[serde(rename = "moment")]
    reference: String,
    /// The object's namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    #[serde(flatten)]
    fields: Fields,
    /// The object is a Node that must have been cordoned, with no Pods left but those of DaemonSets
    /// and static ones. It may be uncordoned once its kubelet has been restarted.
    #[serde(default)]
    drained: bool,
    /// Other objects that must have existed at that moment.
    #[serde(default)]
    then: Vec<Other>,
}

/// An object, and the fields that it must have had.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ object = "deploy/web", image = "nginx:1.27" }"#))]
struct Other {
    /// The object, such as `deploy/web`.
    object: String,
    /// The object's namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    #[serde(flatten)]
    fields: Fields,
}

impl Probe for MomentProbe {
    const KEY: &str = "moment";

    fn default_name(&self) -> String {
        match self.drained {
            true => format!("{} was drained first", self.reference),
            false => format!("{} was changed at the right time", self.reference),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_history(table, Self::KEY);
        require_object(table, Self::KEY, &self.reference);
        self.fields.validate(table, &self.reference);
        for (other, table) in self.then.iter().zip(table.children("then")) {
            require_object(&table, "object", &other.object);
            other.fields.validate(&table, &other.object);
        }
        let missing = |message, label| table.error("", "lab::missing-key", message, label);
        if !["field", "fields", "image"]
            .iter()
            .any(|key| table.has(key))
        {
            missing("nothing marks the moment", "expected `field` or `image`");
        }
        if !self.drained && !table.has("then") {
            missing("there is nothing to check", "expected `then` or `drained`");
        }
        let kind = self.reference.split('/').next().unwrap_or_default();
        if self.drained && !matches!(kind, "no" | "node" | "nodes") {
            let label = "expected `moment` to name a Node";
            table.error("drained", "lab::object", "only nodes are drained", label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = object::location(&self.namespace, &self.reference);
        let versions = self.versions(context, &location).await?;
        let has_fields = |version: &Value| self.fields.check(&location, version, "");
        let matches = Vec::from_iter(versions.iter().map(|one| has_fields(one).is_ok()));
        if !matches.contains(&true) {
            return has_fields(&versions[0]).map(Outcome::passed);
        }
        // Not only the first: a status can be written by hand at a convenient time.
        for change in changes(&matches) {
            self.check_at(context, &versions[change..], &location)
                .await?;
        }
        Ok(Outcome::passed(""))
    }
}

/// The indexes of the versions that match, unlike the one before them. The newest comes first.
fn changes(matches: &[bool]) -> Vec<usize> {
    let is_change = |at: &usize| matches[*at] && matches.get(at + 1) != Some(&true);
    (0..matches.len()).filter(is_change).collect()
}

impl MomentProbe {
    /// Checks the cluster as it was at the first of `versions`.
    async fn check_at(
        &self,
        context: &ProbeContext<'_>,
        versions: &[Value],
        location: &str,
    ) -> Result<()> {
        let moment = revision(&versions[0]);
        for other in &self.then {
            let own = object::location(&other.namespace, &other.object);
            let own = format!("{own}, when {location} was changed");
            match get_at(context, &other.namespace, &other.object, moment).await? {
                Some(found) => other.fields.check(&own, &found, "")?,
                None => return Err(Outcome::failed(own, "it did not exist", "it to exist")),
            };
        }
        if self.drained {
            check_drained(context, versions, location).await?;
        }
        Ok(())
    }

    /// The object's versions since the lab started, the newest first. Never empty.
    async fn versions(&self, context: &ProbeContext<'_>, location: &str) -> Result<Vec<Value>> {
        let mut versions = vec![object::get(context, &self.namespace, &self.reference).await?];
        while let Some(oldest) = versions.last().map(revision)
            && oldest > context.baseline.revision
        {
            if versions.len() > MAX_VERSIONS {
                let reason = format!("it changed more than {MAX_VERSIONS} times");
                return Err(Outcome::error(location, reason));
            }
            match get_at(context, &self.namespace, &self.reference, oldest - 1).await? {
                Some(earlier) => versions.push(earlier),
                None => break,
            }
        }
        Ok(versions)
    }
}

fn revision(object: &Value) -> i64 {
    resource_version(object).parse().unwrap_or(0)
}

/// The items of a collection that a field selector chose at `revision`.
async fn list_at(
    context: &ProbeContext<'_>,
    path: String,
    selector: &str,
    revision: i64,
) -> std::result::Result<Vec<Value>, String> {
    let target = Target::new(path)
        .with("fieldSelector", selector)
        .with("resourceVersion", &revision.to_string())
        .with("resourceVersionMatch", "Exact");
    // They stand for the current versions only.
    let mut api = context.api.clone();
    api.substitutes = Substitutes::default();
    api.list(&target.finish()).await
}

async fn get_at(
    context: &ProbeContext<'_>,
    namespace: &str,
    reference: &str,
    revision: i64,
) -> Result<Option<Value>> {
    let location = object::location(namespace, reference);
    let (kind, name) = reference.split_once('/').unwrap_or((reference, ""));
    let resource = object::find_kind(context, kind, &location).await?;
    let selector = format!("metadata.name={name}");
    let items = list_at(context, resource.path(namespace, ""), &selector, revision).await;
    let mut found = items.map_err(|why| Outcome::error(location, why))?.pop();
    // The items of a list have none.
    if let Some(Value::Object(fields)) = &mut found {
        fields.insert("kind".into(), resource.kind.as_str().into());
    }
    Ok(found)
}

/// The revisions at which a Node may have changed, each with the Node as it was then. `versions`
/// begins with the one that reported the change. A restarted kubelet takes a moment to report, and
/// a script may uncordon its node sooner.
fn occasions(versions: &[Value]) -> Vec<(i64, &Value)> {
    let mut all = vec![(revision(&versions[0]), &versions[0])];
    // Only a status is reported late.
    if matches!(versions, [new, old, ..] if new["status"] == old["status"]) {
        return all;
    }
    for pair in versions.get(1..).unwrap_or_default().windows(2) {
        if pair[0]["status"] != pair[1]["status"] {
            break;
        }
        all.push((revision(&pair[0]) - 1, &pair[1]));
    }
    all
}

async fn check_drained(
    context: &ProbeContext<'_>,
    versions: &[Value],
    location: &str,
) -> Result<()> {
    let mut found = "it was not cordoned".to_owned();
    for (revision, node) in occasions(versions) {
        if node["spec"]["unschedulable"] != true {
            continue;
        }
        let selector = format!("spec.nodeName={}", name(node));
        let pods = list_at(context, PODS.path("", ""), &selector, revision).await;
        let pods = pods.map_err(|why| Outcome::error(location, why))?;
        let Some(pod) = pods.iter().find(|pod| needs_eviction(pod)) else {
            if !was_in_service(context, &versions[0], revision, location).await? {
                return Ok(());
            }
            "it had been uncordoned before its kubelet was restarted".clone_into(&mut found);
            break;
        };
        found = format!("the Pod {}/{} was still on it", namespace(pod), name(pod));
    }
    let location = format!("{location}, when it was changed");
    Err(Outcome::failed(location, found, "a drained node"))
}

/// Whether the history after the revision `drained` shows that the Node was back in service before
/// the start of the kubelet that wrote `reported`.
async fn was_in_service(
    context: &ProbeContext<'_>,
    reported: &Value,
    drained: i64,
    location: &str,
) -> Result<bool> {
    let (node, moment) = (name(reported), revision(reported));
    if drained == moment {
        return Ok(false);
    }
    let written = async |path, selector: &str| {
        let items = list_at(context, path, selector, moment).await;
        let items = items.map_err(|why| Outcome::error(location, why))?;
        Result::Ok(
            items
                .into_iter()
                .filter(move |item| revision(item) > drained),
        )
    };
    // A new kubelet reports before it renews its Lease, and long before a new Pod runs.
    let lease = get_at(context, "kube-node-lease", &format!("lease/{node}"), moment).await?;
    let mut pods = written(PODS.path("", ""), &format!("spec.nodeName={node}")).await?;
    if lease.is_some_and(|lease| revision(&lease) > drained)
        || pods.any(|pod| needs_eviction(&pod) && text(&pod, "status.phase") == "Running")
    {
        return Ok(true);
    }
    let started = kubelet_start_us(context, reported)?;
    // Events and Leases are dated to the microsecond, unlike the uncordoning before them.
    let events = written(EVENTS.path("", ""), "reason=Scheduled").await?;
    let leases = written("/apis/coordination.k8s.io/v1/leases".into(), "").await?;
    let placed = events.filter(|event| text(event, "message").ends_with(&format!(" to {node}")));
    let placed = placed.filter_map(|event| time::parse_micro(text(&event, "eventTime")));
    let renewed = leases.filter_map(|lease| time::parse_micro(text(&lease, "spec.renewTime")));
    let first = placed.chain(renewed.map(|time| time + MAX_WRITE_US)).min();
    Ok(first
        .zip(started)
        .is_some_and(|(first, kubelet)| first < kubelet))
}

/// When the kubelet that wrote `reported` started; `None` if it has been replaced since.
fn kubelet_start_us(context: &ProbeContext<'_>, reported: &Value) -> Result<Option<i64>> {
    let node = name(reported);
    let all = context.node.sandbox.node_processes(node);
    let all = all.map_err(|error| Outcome::sandbox_error(node, &error))?;
    Ok(process::newest(&all, "kubelet").and_then(|kubelet| {
        let started = context.baseline.suspensions.started_at(node, kubelet);
        let started = i64::try_from(started.duration_since(UNIX_EPOCH).ok()?.as_micros()).ok()?;
        let conditions = list(reported, "status.conditions").iter();
        let heartbeat = conditions
            .filter_map(|one| time::parse(text(one, "lastHeartbeatTime")))
            .max()?;
        (started / 1_000_000 <= heartbeat).then_some(started)
    }))
}

fn needs_eviction(pod: &Value) -> bool {
    let stays = controller_of(pod).is_some_and(|owner| text(owner, "kind") == "DaemonSet")
        || !annotation(pod, "kubernetes.io/config.mirror").is_empty();
    let has_ended = matches!(text(pod, "status.phase"), "Succeeded" | "Failed");
    !(stays || has_ended || is_deleting(pod))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_change_to_the_fields_counts() {
        assert_eq!(changes(&[true, true]), [1]);
        assert_eq!(changes(&[true, true, false, true, false]), [1, 3]);
    }

    /// Each row: the revision and status of each version, and the revisions that count.
    #[test]
    fn a_change_happened_after_the_previous_report() {
        for (versions, expected) in [
            (&[(9, "new")][..], &[9][..]),
            (&[(9, "new"), (7, "b"), (3, "a")], &[9]),
            (&[(9, "new"), (7, "b"), (5, "b"), (3, "a")], &[9, 6]),
            (&[(9, "b"), (7, "b"), (5, "b")], &[9]),
        ] {
            let node = |(revision, status): &(i64, &str)| json!({"metadata": {"resourceVersion": revision.to_string()}, "status": status});
            let versions = Vec::from_iter(versions.iter().map(node));
            let found = occasions(&versions).into_iter().map(|(at, _)| at);
            assert_eq!(Vec::from_iter(found), expected);
        }
    }
}
