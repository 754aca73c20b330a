//! The loop and the requests that all workload controllers share. Each write goes into the
//! informer's cache at once, so that no sync repeats it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use kube_api::object::{self, at, text};
use kube_api::resources::{PODS, Resource};
use kube_client::{Error, Informer, Pod, Queue, Recorder, Result};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::{Shared, adoption, owned_by, views::min_ready_s};

#[cfg(test)]
pub(crate) mod samples;

/// The most Pods that one sync creates.
pub(crate) const BURST: usize = 500;

/// An object under reconciliation.
pub(crate) struct Workload<M = ()> {
    pub shared: Arc<Shared>,
    /// The object, with `apiVersion` and `kind`.
    pub object: Value,
    /// When this sync began, in seconds since the Unix epoch.
    pub now: i64,
    /// What the controller keeps between syncs; the default at first.
    pub state: M,
    events: Recorder,
    store: Arc<Informer>,
    queue: Arc<Queue>,
    /// Dropping these cancels them, so each sync replaces the timers of the previous one.
    timers: JoinSet<()>,
}

/// Runs `sync` when an object of `kind` or one of its `children` changes. `name` is the source of
/// events. Returns the queue, for further triggers.
pub(crate) fn start<M: Default + PartialEq + Send + 'static>(
    shared: &Arc<Shared>,
    name: &'static str,
    kind: &Arc<Resource>,
    children: &[&Arc<Resource>],
    sync: fn(&mut Workload<M>) -> BoxFuture<'_, Result<()>>,
) -> Arc<Queue> {
    let (queue, store) = (Queue::new(), shared.store(kind));
    let children: Vec<_> = children.iter().map(|kind| shared.store(kind)).collect();
    watch(&queue, &store, &children);
    let known = Mutex::new(HashMap::<String, Workload<M>>::new());
    let context = Arc::new((
        Arc::clone(shared),
        store,
        Arc::clone(&queue),
        children,
        known,
    ));
    kube_client::work(name, &queue, 2, move |key| {
        let context = Arc::clone(&context);
        async move {
            let (shared, store, queue, children, known) = &*context;
            for store in children {
                store.synced().await;
            }
            let previous = known.lock().remove(&key);
            let Some(object) = store.get(&key) else {
                return Ok(());
            };
            let previous = previous.filter(|old| object::uid(&old.object) == object::uid(&object));
            let mut workload = Workload {
                shared: Arc::clone(shared),
                object: store.resource.with_type_meta(&object),
                now: shared.clock.now(),
                state: previous.map(|old| old.state).unwrap_or_default(),
                events: shared.events.for_component(name),
                store: Arc::clone(store),
                queue: Arc::clone(queue),
                timers: JoinSet::new(),
            };
            let outcome = sync(&mut workload).await;
            if workload.state != M::default() || !workload.timers.is_empty() {
                known.lock().insert(key, workload);
            }
            match outcome {
                Err(error) if error.is_terminating() => Ok(()),
                other => other,
            }
        }
    });
    queue
}

fn watch(queue: &Arc<Queue>, owners: &Arc<Informer>, children: &[Arc<Informer>]) {
    let wake = Arc::clone(queue);
    owners.on_change(move |old, new| {
        if let Some(owner) = new.or(old) {
            wake.add(object::key(owner));
        }
    });
    for store in children {
        let (queue, owners) = (Arc::clone(queue), Arc::clone(owners));
        store.on_change(move |old, new| {
            for child in old.into_iter().chain(new) {
                wake_owners(&queue, &owners, child);
            }
        });
    }
}

/// Queues a child's controller, or those that could adopt it.
fn wake_owners(queue: &Queue, owners: &Informer, child: &Value) {
    let namespace = object::namespace(child);
    if let Some(owner) = object::controller_of(child) {
        if text(owner, "kind") == owners.resource.kind {
            queue.add(format!("{namespace}/{}", text(owner, "name")));
        }
        return;
    }
    for owner in owners.in_namespace(namespace) {
        if !at(&owner, "spec.selector").is_null()
            && adoption::selector(&owners.resource, &owner).matches(at(child, "metadata.labels"))
        {
            queue.add(object::key(&owner));
        }
    }
}

impl<M> Workload<M> {
    pub(crate) fn kind(&self) -> &Resource {
        &self.store.resource
    }

    /// Records a normal event.
    pub(crate) fn note(&self, reason: &str, message: &str) {
        self.events.normal(&self.object, reason, message);
    }

    /// Records a warning event.
    pub(crate) fn warn(&self, reason: &str, message: &str) {
        self.events.warning(&self.object, reason, message);
    }

    /// Syncs again at that time, in seconds since the Unix epoch.
    pub(crate) fn wake_at(&mut self, time: i64) {
        let left = time
            .saturating_mul(1_000_000)
            .saturating_sub(self.shared.clock.now_us());
        let (queue, key) = (Arc::clone(&self.queue), object::key(&self.object));
        self.timers.spawn(async move {
            tokio::time::sleep(Duration::from_micros(left.max(0).unsigned_abs())).await;
            queue.add(key);
        });
    }

    /// Syncs again when the next of these Pods has been ready for `minReadySeconds`.
    pub(crate) fn wake_when_available(&mut self, pods: &[Arc<Value>]) {
        let available_at = |pod| Pod(pod).available_at(min_ready_s(&self.object), self.now);
        let times = pods.iter().filter_map(|pod| available_at(pod));
        if let Some(time) = times.filter(|time| *time > self.now).min() {
            self.wake_at(time);
        }
    }

    /// The objects of a kind that this one controls.
    pub(crate) fn children(&self, kind: &Arc<Resource>) -> Vec<Arc<Value>> {
        let mut all = self
            .shared
            .store(kind)
            .in_namespace(object::namespace(&self.object));
        all.retain(|child| owned_by(child, object::uid(&self.object)));
        all
    }

    /// The `eligible` children, after adopting and releasing them by the selector.
    pub(crate) async fn claim(
        &self,
        kind: &Arc<Resource>,
        eligible: &(dyn Fn(&Value) -> bool + Sync),
    ) -> Result<Vec<Arc<Value>>> {
        let all = self.shared.store(kind);
        let mine = adoption::claim(&self.shared, &self.store, &all, &self.object, eligible).await?;
        if !object::is_deleting(&self.object) && !adoption::is_live(&self.store, &self.object) {
            // Don't replace the children that the garbage collector has just taken.
            return Err(Error::Config("the object has just been deleted".into()));
        }
        Ok(mine)
    }

    /// Reads an object in the same namespace, bypassing the cache.
    pub(crate) async fn fetch(&self, kind: &Resource, name: &str) -> Result<Value> {
        let namespace = object::namespace(&self.object);
        self.shared.client.get(kind, namespace, name).await
    }

    pub(crate) async fn create(&self, kind: &Arc<Resource>, child: Value) -> Result<Value> {
        let namespace = object::namespace(&self.object);
        let created = self.shared.client.create(kind, namespace, child).await?;
        self.shared.store(kind).observe(&created);
        Ok(created)
    }

    pub(crate) async fn update(&self, kind: &Arc<Resource>, child: &Value) -> Result<Value> {
        let updated = self.shared.client.update(kind, child, "").await?;
        self.shared.store(kind).observe(&updated);
        Ok(updated)
    }

    /// Returns false if the child was already gone.
    pub(crate) async fn delete(&self, kind: &Arc<Resource>, child: &Value) -> Result<bool> {
        let options = json!({"preconditions": {"uid": object::uid(child)}, "propagationPolicy": "Background"});
        let path = kind.path(object::namespace(child), object::name(child));
        match self.shared.client.delete_path(&path, &options).await {
            Ok(left) if object::is_deleting(&left) => self.shared.store(kind).observe(&left),
            Ok(_) => {}
            Err(error) if error.is_stale() => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Creates a Pod and records the outcome as an event.
    pub(crate) async fn create_pod(&self, pod: Value) -> Result<()> {
        let created = self.create(&PODS, pod).await;
        match created.as_ref().map(object::name) {
            Ok(name) => self.note("SuccessfulCreate", &format!("Created pod: {name}")),
            Err(error) if error.is_terminating() => {}
            Err(error) => self.warn("FailedCreate", &format!("Error creating: {error}")),
        }
        created.map(drop)
    }

    /// Deletes a Pod and records the outcome as an event.
    pub(crate) async fn delete_pod(&self, pod: &Value) -> Result<()> {
        let (name, deleted) = (object::name(pod), self.delete(&PODS, pod).await);
        match &deleted {
            Ok(true) => self.note("SuccessfulDelete", &format!("Deleted pod: {name}")),
            Ok(false) => {}
            Err(error) => self.warn("FailedDelete", &format!("Error deleting: {error}")),
        }
        deleted.map(drop)
    }

    /// Writes the status if it differs. Fails if the object has changed during the sync.
    pub(crate) async fn write_status(&mut self, status: Value) -> Result<()> {
        if self.object["status"] != status {
            self.object["status"] = status;
            self.object = self.update_status(&self.object).await?;
        }
        Ok(())
    }

    /// Writes the status of this version of the object, and returns the result.
    pub(crate) async fn update_status(&self, object: &Value) -> Result<Value> {
        let client = &self.shared.client;
        let written = client.update(self.kind(), object, "status").await?;
        self.store.observe(&written);
        Ok(written)
    }
}

/// The number of items, in the type of the API's integers.
pub(crate) fn count(items: impl IntoIterator) -> i64 {
    i64::try_from(items.into_iter().count()).unwrap_or(i64::MAX)
}

/// Sets a field that the API omits when it is zero or empty.
pub(crate) fn set_or_omit(object: &mut Value, path: &str, value: Value) {
    if value == 0 || value == "" || value == json!([]) {
        object::remove(object, path);
    } else {
        object::set(object, path, value);
    }
}

/// Sets counters that the API omits when they are zero.
pub(crate) fn set_counts(status: &mut Value, counts: &[(&str, i64)]) {
    for (field, count) in counts {
        set_or_omit(status, field, json!(count));
    }
}
