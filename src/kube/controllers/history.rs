//! ControllerRevisions: the Pod templates that a StatefulSet or DaemonSet has had.
//! (`pkg/controller/history`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, at, int, text};
use kube_api::resources::CONTROLLER_REVISIONS;
use kube_client::Result;
use serde_json::{Value, json};

use super::workload::Workload;
use super::{owner, template};

/// A Pod's revision: the name in a StatefulSet, the hash in a DaemonSet.
pub(crate) const REVISION_LABEL: &str = "controller-revision-hash";

pub(crate) struct History {
    /// The revision of the template in the spec.
    pub newest: Arc<Value>,
    /// The others, oldest first.
    pub older: Vec<Arc<Value>>,
    /// The value for `status.collisionCount`.
    pub collisions: i64,
}

impl History {
    /// Makes the template the newest revision. After a rollback, an old one is renumbered.
    pub(crate) async fn record(set: &Workload<impl Sync>, hash_label: &str) -> Result<Self> {
        let number = |revision: &Arc<Value>| int(revision, "revision").unwrap_or(0);
        let mut older = set.claim(&CONTROLLER_REVISIONS, &|_| true).await?;
        older.sort_by_key(number);
        let mut data = json!({"spec": {"template": at(&set.object, "spec.template")}});
        data["spec"]["template"]["$patch"] = json!("replace");
        let position = older.iter().rposition(|revision| revision["data"] == data);
        let existing = position.map(|position| older.remove(position));
        let next = older.last().map_or(0, number).saturating_add(1);
        let mut collisions = int(&set.object, "status.collisionCount").unwrap_or(0);
        let newest = match existing {
            Some(revision) if number(&revision) >= next => revision,
            Some(revision) => {
                let mut revision = Value::clone(&revision);
                revision["revision"] = json!(next);
                Arc::new(set.update(&CONTROLLER_REVISIONS, &revision).await?)
            }
            None => {
                let revision = json!({"data": data, "revision": next});
                Arc::new(create(set, revision, hash_label, &mut collisions).await?)
            }
        };
        Ok(Self {
            newest,
            older,
            collisions,
        })
    }

    /// Deletes the oldest revisions beyond `revisionHistoryLimit`, except those in use.
    pub(crate) async fn prune(&self, set: &Workload<impl Sync>, pods: &[Arc<Value>]) -> Result<()> {
        for revision in expired(&set.object, &self.older, pods) {
            set.delete(&CONTROLLER_REVISIONS, revision).await?;
        }
        Ok(())
    }
}

fn expired<'a>(set: &Value, older: &'a [Arc<Value>], pods: &[Arc<Value>]) -> Vec<&'a Arc<Value>> {
    let mut used: Vec<_> = pods
        .iter()
        .map(|pod| object::label(pod, REVISION_LABEL))
        .collect();
    used.push(text(set, "status.currentRevision"));
    let is_daemon = set["kind"] == "DaemonSet";
    let mut unused: Vec<_> = older.iter().collect();
    unused.retain(|revision| {
        let hash = object::label(revision, REVISION_LABEL);
        !used.contains(&if is_daemon {
            hash
        } else {
            object::name(revision)
        })
    });
    // Only a DaemonSet counts revisions in use towards the limit. A negative limit keeps all.
    let counted = if is_daemon { older.len() } else { unused.len() };
    let limit = usize::try_from(int(set, "spec.revisionHistoryLimit").unwrap_or(10));
    unused.truncate(limit.map_or(0, |limit| counted.saturating_sub(limit)));
    unused
}

async fn create(
    set: &Workload<impl Sync>,
    mut revision: Value,
    hash_label: &str,
    collisions: &mut i64,
) -> Result<Value> {
    loop {
        let hash = hash(&revision["data"], *collisions);
        let name = format!("{:.223}-{hash}", object::name(&set.object));
        revision["metadata"] = json!({
            "name": name,
            "labels": at(&set.object, "spec.template.metadata.labels"),
            "ownerReferences": [owner(&set.object, set.kind())],
        });
        revision["metadata"]["labels"][hash_label] = json!(hash);
        object::copy(&set.object, &mut revision, "metadata.annotations");
        match set.create(&CONTROLLER_REVISIONS, revision.clone()).await {
            Err(error) if error.is_conflict() => {}
            other => return other,
        }
        let existing = set.fetch(&CONTROLLER_REVISIONS, &name).await?;
        if existing["data"] == revision["data"] {
            return Ok(existing);
        }
        *collisions += 1;
    }
}

/// 32-bit FNV-1, which gives a StatefulSet's revisions the same names as in Kubernetes.
fn hash(data: &Value, collisions: i64) -> String {
    let text = format!("{}{collisions}", go::json::compact(data));
    let step = |hash: u32, byte| hash.wrapping_mul(0x0100_0193) ^ u32::from(byte);
    template::encode(text.bytes().fold(0x811c_9dc5, step))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::samples::pods;

    #[test]
    fn revisions_in_use_are_kept() {
        let revision = |name| json!({"metadata": {"name": name, "labels": {REVISION_LABEL: name}}});
        let older = ["old", "b", "c"].map(revision).map(Arc::new);
        for (kind, limit, current, state, expected) in [
            ("StatefulSet", 1, "", "0", "old b"),
            ("StatefulSet", 1, "", "0 old", "b"),
            ("StatefulSet", 0, "b", "0 old", "c"),
            ("StatefulSet", -1, "", "0", ""),
            ("DaemonSet", 1, "", "0 old", "b c"),
        ] {
            let set = json!({"kind": kind, "spec": {"revisionHistoryLimit": limit}, "status": {"currentRevision": current}});
            let expired = expired(&set, &older, &pods(state));
            let names: Vec<_> = expired.iter().map(|old| object::name(old)).collect();
            assert_eq!(names.join(" "), expected, "{set}");
        }
    }
}
