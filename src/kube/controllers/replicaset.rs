//! The ReplicaSet controller: maintains the desired number of Pods. (`pkg/controller/replicaset`,
//! 1.32.)

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use component::now;
use futures_util::future::join_all;
use kube_api::object::{self, at, int, set, text};
use kube_api::resources;
use kube_api::selector::LabelSelector;
use kube_client::{Error, Phase, Pod, Queue, Result, Store, work};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::adoption::claim;
use super::{Shared, available, owner, template};

/// Maximum number of Pods to create or delete per sync.
const BURST: usize = 500;

/// Deletions that the watch hasn't confirmed yet. Created Pods go straight into the cache.
#[derive(Default)]
struct Expected {
    uids: HashSet<String>,
    since: Option<Instant>,
}

struct Controller {
    shared: Arc<Shared>,
    sets: Arc<Store>,
    pods: Arc<Store>,
    queue: Arc<Queue>,
    expected: Mutex<HashMap<String, Expected>>,
}

/// Starts the controller.
pub fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let controller = Arc::new(Controller {
        shared: Arc::clone(shared),
        sets: shared.store(&resources::REPLICA_SETS),
        pods: shared.store(&resources::PODS),
        queue: Arc::clone(&queue),
        expected: Mutex::new(HashMap::new()),
    });
    let wake = Arc::clone(&queue);
    controller.sets.on_change(move |old, new| {
        if let Some(set) = new.or(old) {
            wake.add(object::key(set));
        }
    });
    let watcher = Arc::clone(&controller);
    controller
        .pods
        .on_change(move |old, new| watcher.pod_changed(old, new));
    work("replicaset", &queue, 4, move |key| {
        let controller = Arc::clone(&controller);
        async move { controller.sync(&key).await }
    });
}

impl Controller {
    fn pod_changed(&self, old: Option<&Value>, new: Option<&Value>) {
        let Some(pod) = new.or(old) else { return };
        let Some(owner) = object::controller_of(pod) else {
            if new.is_some() {
                for set in self.sets.in_namespace(object::namespace(pod)) {
                    let selector = LabelSelector::from_object(at(&set, "spec.selector"));
                    if selector.matches(at(pod, "metadata.labels")) {
                        self.queue.add(object::key(&set));
                    }
                }
            }
            return;
        };
        if text(owner, "kind") != "ReplicaSet" {
            return;
        }
        let key = format!("{}/{}", object::namespace(pod), text(owner, "name"));
        if new.is_none_or(object::deleting) {
            self.forget_deletion(&key, object::uid(pod));
        }
        self.queue.add(key);
    }

    /// Whether earlier deletions have been seen, so that counting is safe.
    fn satisfied(&self, key: &str) -> bool {
        let expected = self.expected.lock();
        expected.get(key).is_none_or(|e| {
            e.uids.is_empty()
                || e.since
                    .is_none_or(|since| since.elapsed() > Duration::from_secs(300))
        })
    }

    fn expect_deletion(&self, key: &str, uid: &str) {
        let mut expected = self.expected.lock();
        let entry = expected.entry(key.to_string()).or_default();
        entry.uids.insert(uid.to_owned());
        entry.since = Some(Instant::now());
    }

    fn forget_deletion(&self, key: &str, uid: &str) {
        if let Some(entry) = self.expected.lock().get_mut(key) {
            entry.uids.remove(uid);
        }
    }

    async fn sync(&self, key: &str) -> Result<()> {
        self.pods.synced().await;
        let Some(set) = self.sets.get(key) else {
            self.expected.lock().remove(key);
            return Ok(());
        };
        let set = self.sets.resource.typed(&set);
        let mine = self.claim(&set).await?;
        let mut failure = None;
        if self.satisfied(key) && !object::deleting(&set) {
            failure = self.manage(key, &set, &mine).await.err();
        }
        self.status(key, &set, &mine, failure.as_ref()).await?;
        failure.map_or(Ok(()), Err)
    }

    /// The set's active Pods; orphans that match are adopted.
    async fn claim(&self, set: &Value) -> Result<Vec<Arc<Value>>> {
        claim(&self.shared, &self.sets, &self.pods, set, &|pod| {
            Pod(pod).is_active()
        })
        .await
    }

    async fn manage(&self, key: &str, set: &Value, mine: &[Arc<Value>]) -> Result<()> {
        let wanted = usize::try_from(int(set, "spec.replicas").unwrap_or(1)).unwrap_or(0);
        if mine.len() < wanted {
            self.create(set, (wanted - mine.len()).min(BURST)).await
        } else if mine.len() > wanted {
            self.delete(key, set, mine, (mine.len() - wanted).min(BURST))
                .await
        } else {
            Ok(())
        }
    }

    /// Creates Pods in batches that double, so that a template or a quota that refuses them all
    /// costs one request.
    async fn create(&self, set: &Value, count: usize) -> Result<()> {
        let mut created = 0;
        while created < count {
            let size = (created + 1).min(count - created);
            match self.create_batch(set, size).await {
                Err(error) if error.is_terminating() => break,
                outcome => outcome?,
            }
            created += size;
        }
        Ok(())
    }

    async fn create_batch(&self, set: &Value, count: usize) -> Result<()> {
        let events = self.shared.events.of("replicaset-controller");
        let namespace = object::namespace(set);
        let pod = template::pod(
            at(set, "spec.template"),
            namespace,
            object::name(set),
            owner(set, &self.sets.resource),
        );
        let attempts = (0..count).map(|_| {
            self.shared
                .client
                .create(&self.pods.resource, namespace, pod.clone())
        });
        let mut failure = None;
        for result in join_all(attempts).await {
            match result {
                Ok(pod) => {
                    self.pods.observe(&pod);
                    events.normal(
                        set,
                        "SuccessfulCreate",
                        format!("Created pod: {}", object::name(&pod)),
                    );
                }
                Err(error) => {
                    if !error.is_terminating() {
                        events.warning(set, "FailedCreate", format!("Error creating: {error}"));
                    }
                    failure = Some(error);
                }
            }
        }
        failure.map_or(Ok(()), Err)
    }

    async fn delete(
        &self,
        key: &str,
        set: &Value,
        mine: &[Arc<Value>],
        count: usize,
    ) -> Result<()> {
        let mut ranked: Vec<&Arc<Value>> = mine.iter().collect();
        ranked.sort_by_key(|pod| rank(pod));
        let events = self.shared.events.of("replicaset-controller");
        for pod in ranked.into_iter().take(count) {
            let (name, uid) = (object::name(pod), object::uid(pod));
            self.expect_deletion(key, uid);
            let done = self
                .shared
                .client
                .delete(&self.pods.resource, object::namespace(pod), name, uid, "")
                .await;
            match done {
                Ok(()) => events.normal(set, "SuccessfulDelete", format!("Deleted pod: {name}")),
                Err(error) => {
                    self.forget_deletion(key, uid);
                    if !error.is_not_found() {
                        events.warning(set, "FailedDelete", format!("Error deleting: {error}"));
                        return Err(error);
                    }
                }
            }
        }
        Ok(())
    }

    async fn status(
        &self,
        key: &str,
        set: &Value,
        mine: &[Arc<Value>],
        failure: Option<&Error>,
    ) -> Result<()> {
        let labels = LabelSelector::from_object(
            &json!({"matchLabels": at(set, "spec.template.metadata.labels")}),
        );
        let seconds = int(set, "spec.minReadySeconds").unwrap_or(0);
        let (mut labelled, mut ready, mut usable) = (0, 0, 0);
        for pod in mine {
            labelled += i64::from(labels.matches(at(pod, "metadata.labels")));
            ready += i64::from(Pod(pod).is_ready());
            match available(pod, seconds, now()) {
                Ok(()) => usable += 1,
                Err(Some(left)) => self
                    .queue
                    .add_after(key, Duration::from_secs(left.unsigned_abs())),
                Err(None) => {}
            }
        }
        let mut status =
            json!({"replicas": mine.len(), "observedGeneration": at(set, "metadata.generation")});
        for (field, count) in [
            ("fullyLabeledReplicas", labelled),
            ("readyReplicas", ready),
            ("availableReplicas", usable),
        ] {
            if count > 0 {
                status[field] = json!(count);
            }
        }
        if let Some(error) = failure {
            // Keep the first message. Each error names another Pod, and writing it would trigger
            // the next sync without a back-off.
            let before = object::condition(set, "ReplicaFailure").cloned();
            let condition = before.unwrap_or_else(|| {
                json!({"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate",
                    "message": error.to_string(), "lastTransitionTime": kube_api::time::rfc3339(now())})
            });
            status["conditions"] = json!([condition]);
        }
        if *at(set, "status") == status {
            return Ok(());
        }
        let mut new = set.clone();
        set_status(&mut new, status);
        let written = self
            .shared
            .client
            .update(&self.sets.resource, &new, "status")
            .await?;
        self.sets.observe(&written);
        Ok(())
    }
}

fn set_status(object: &mut Value, status: Value) {
    set(object, "status", status);
}

/// The deletion order: unscheduled, pending, unready, younger.
pub fn rank(pod: &Value) -> (bool, u8, bool, i64) {
    let phase = match Pod(pod).phase() {
        Some(Phase::Pending) => 0,
        Some(Phase::Unknown) => 1,
        _ => 2,
    };
    let created = kube_api::time::parse(text(pod, "metadata.creationTimestamp")).unwrap_or(0);
    (
        Pod(pod).node_name().is_some(),
        phase,
        Pod(pod).is_ready(),
        -created,
    )
}
