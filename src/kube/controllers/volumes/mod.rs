//! Binds claims to PersistentVolumes, and reclaims those whose claims are gone
//! (`pkg/controller/volume/persistentvolume`, 1.37). Provisioning is left to external programs.

use std::collections::HashSet;
use std::sync::Arc;

use kube_api::object::{self, text};
use kube_api::resources::{PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES};
use kube_api::volumes::claim_names;
use kube_client::{Informer, Queue, Recorder, Result, work};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::Shared;
use super::workload::set_or_omit;

mod claim;
pub(crate) mod ephemeral;
pub(crate) mod expand;
mod reclaim;

/// A single queue key, because a freed volume could match any claim.
const ALL: &str = "all";
const BOUND_BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";

struct Binder {
    shared: Arc<Shared>,
    volumes: Arc<Informer>,
    claims: Arc<Informer>,
    classes: Arc<Informer>,
    pods: Arc<Informer>,
    events: Recorder,
    /// The events already recorded for pending claims, by UID and message.
    reported: Mutex<HashSet<(String, String)>>,
}

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let binder = Arc::new(Binder {
        shared: Arc::clone(shared),
        volumes: shared.store(&PERSISTENT_VOLUMES),
        claims: shared.store(&PERSISTENT_VOLUME_CLAIMS),
        classes: shared.store(&STORAGE_CLASSES),
        pods: shared.store(&PODS),
        events: shared.events.for_component("persistentvolume-controller"),
        reported: Mutex::default(),
    });
    let queue = Queue::new();
    for store in [&binder.volumes, &binder.claims, &binder.classes] {
        let wake = Arc::clone(&queue);
        store.on_change(move |_, _| wake.add(ALL));
    }
    let wake = Arc::clone(&queue);
    binder.pods.on_change(move |old, new| {
        let matters = |pod| claim_names(pod).next().is_some() || reclaim::is_recycler(pod);
        if new.or(old).is_some_and(matters) {
            wake.add(ALL);
        }
    });
    work("persistentvolume", &queue, 1, move |_| {
        let binder = Arc::clone(&binder);
        async move { binder.sync().await }
    });
}

impl Binder {
    async fn sync(&self) -> Result<()> {
        for store in [&self.volumes, &self.claims, &self.classes, &self.pods] {
            store.synced().await;
        }
        let mut claims = self.claims.all();
        let uids = HashSet::<&str>::from_iter(claims.iter().map(|claim| object::uid(claim)));
        self.reported
            .lock()
            .retain(|(uid, _)| uids.contains(&**uid));
        // A claim gets its own volume back before another can take it.
        claims.sort_by_key(|claim| !claim::was_bound(claim));
        // One failure must not hold up the others.
        let mut outcome = Ok(());
        for claim in claims {
            outcome = outcome.and(self.sync_claim(&claim).await);
        }
        for volume in self.volumes.all() {
            outcome = outcome.and(self.sync_volume(&volume).await);
        }
        outcome
    }

    async fn sync_volume(&self, volume: &Value) -> Result<()> {
        let owner = &volume["spec"]["claimRef"];
        if text(owner, "uid").is_empty() {
            return self.set_phase(volume, "Available", "").await.map(drop);
        }
        let (namespace, name) = (text(owner, "namespace"), text(owner, "name"));
        let is_owner = |claim: &Value| object::uid(claim) == text(owner, "uid");
        let claim = self.claims.get(&format!("{namespace}/{name}"));
        if let Some(claim) = claim.filter(|claim| is_owner(claim)) {
            return match text(&claim, "spec.volumeName") {
                "" => Ok(()),
                name if name == object::name(volume) => {
                    self.set_phase(volume, "Bound", "").await.map(drop)
                }
                // The claim found another volume while this one was being provisioned.
                _ if reclaim::is_disposable(volume) => self.release(volume).await,
                _ => self.unbind(volume).await,
            };
        }
        if matches!(text(volume, "status.phase"), "Released" | "Failed") {
            return self.reclaim(volume).await;
        }
        // Reclaiming destroys data, so make sure that the cache isn't merely behind.
        let client = &self.shared.client;
        match client.get(&self.claims.resource, namespace, name).await {
            Ok(claim) if is_owner(&claim) => Ok(()),
            Err(error) if !error.is_not_found() => Err(error),
            _ => self.set_phase(volume, "Released", "").await.map(drop),
        }
    }

    async fn release(&self, volume: &Value) -> Result<()> {
        match text(volume, "status.phase") {
            "Released" | "Failed" => self.reclaim(volume).await,
            _ => self.set_phase(volume, "Released", "").await.map(drop),
        }
    }

    /// Makes a volume available again. A reservation made by a user stays.
    async fn unbind(&self, volume: &Value) -> Result<()> {
        let mut free = volume.clone();
        let annotations = free["metadata"]["annotations"].as_object_mut();
        match annotations.and_then(|all| all.remove(BOUND_BY_CONTROLLER)) {
            Some(_) => object::remove(&mut free, "spec.claimRef"),
            None => object::remove(&mut free, "spec.claimRef.uid"),
        };
        self.write(&self.volumes, volume, free, "").await.map(drop)
    }

    async fn set_phase(&self, volume: &Value, phase: &str, message: &str) -> Result<Value> {
        let mut new = volume.clone();
        if text(volume, "status.phase") != phase {
            new["status"]["phase"] = json!(phase);
            set_or_omit(&mut new, "status.message", json!(message));
        }
        self.write(&self.volumes, volume, new, "status").await
    }

    /// Updates an object or its subresource, unless nothing has changed. Returns the result.
    async fn write(&self, store: &Informer, old: &Value, new: Value, sub: &str) -> Result<Value> {
        if new == *old {
            return Ok(new);
        }
        let client = &self.shared.client;
        let written = client.update(&store.resource, &new, sub).await?;
        store.observe(&written);
        Ok(written)
    }
}
