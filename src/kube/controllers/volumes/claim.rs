//! Finds a volume for a claim, keeps them bound, or says why that can't be.

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::volumes::{
    best_match, claim_names, default_class, is_free_for, is_reserved, mismatch, reserve,
    waits_for_pod,
};
use kube_client::{Pod, Result};
use serde_json::{Value, json};

use super::{BOUND_BY_CONTROLLER, Binder};

const BIND_COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// Set by the scheduler, when a claim that waits for a Pod is to be provisioned.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

pub(crate) fn was_bound(claim: &Value) -> bool {
    !object::annotation(claim, BIND_COMPLETED).is_empty()
}

impl Binder {
    pub(super) async fn sync_claim(&self, claim: &Value) -> Result<()> {
        let name = text(claim, "spec.volumeName");
        let volume = self.volumes.get(name);
        if was_bound(claim) {
            return self.keep_bound(claim, volume.as_deref()).await;
        }
        if object::is_deleting(claim) {
            return Ok(());
        }
        if name.is_empty() {
            return self.find_volume(claim).await;
        }
        let Some(volume) = volume else {
            return Ok(());
        };
        if !is_free_for(claim, &volume) {
            let message = format!("volume {name:?} already bound to a different claim.");
            self.warn(claim, "FailedBinding", &message);
        } else if let Some(why) = mismatch(claim, &volume).filter(|_| !is_reserved(&volume)) {
            let message = format!("Cannot bind to requested volume {name:?}: {why}");
            self.warn(claim, "VolumeMismatch", &message);
        } else if !object::is_deleting(&volume) {
            self.bind(&volume, claim).await?;
        }
        Ok(())
    }

    async fn keep_bound(&self, claim: &Value, volume: Option<&Value>) -> Result<()> {
        let (reason, message) = match volume {
            Some(volume) if !is_reserved(volume) || is_owned_by(volume, claim) => {
                return self.bind(volume, claim).await;
            }
            Some(_) => (
                "ClaimMisbound",
                "Two claims are bound to the same volume, this one is bound incorrectly",
            ),
            None => (
                "ClaimLost",
                "Bound claim has lost its PersistentVolume. Data on the volume is lost!",
            ),
        };
        if text(claim, "status.phase") != "Lost" {
            let mut lost = self.claims.resource.with_type_meta(claim);
            lost["status"] = json!({"phase": "Lost"});
            self.write(&self.claims, claim, lost.clone(), "status")
                .await?;
            self.events.warning(&lost, reason, message);
        }
        Ok(())
    }

    async fn find_volume(&self, claim: &Value) -> Result<()> {
        let class = self.classes.get(text(claim, "spec.storageClassName"));
        let waits = waits_for_pod(claim, class.as_deref());
        let mut volumes = self.volumes.all();
        // The scheduler reserves a volume for a claim that waits.
        volumes.retain(|volume| !waits || is_reserved(volume));
        if let Some(volume) = closest(claim, volumes) {
            return self.bind(&volume, claim).await;
        }
        let mut new = claim.clone();
        if waits && object::annotation(claim, SELECTED_NODE).is_empty() {
            self.explain_wait(claim);
        } else if !text(claim, "spec.storageClassName").is_empty() {
            self.ask_provisioner(&mut new, class.as_deref());
        } else if at(claim, "spec.storageClassName").is_null()
            && let Some(class) = default_class(self.classes.all().iter().map(|class| &**class))
        {
            new["spec"]["storageClassName"] = json!(object::name(class));
        } else {
            let message =
                "no persistent volumes available for this claim and no storage class is set";
            self.note(claim, "FailedBinding", message);
        }
        self.write(&self.claims, claim, new, "").await.map(drop)
    }

    fn explain_wait(&self, claim: &Value) {
        let mut pods = self.pods.in_namespace(object::namespace(claim));
        pods.retain(|pod| {
            Pod(pod).node_name().is_none()
                && !Pod(pod).is_finished()
                && claim_names(pod).any(|name| name == object::name(claim))
        });
        if pods.is_empty() {
            let message = "waiting for first consumer to be created before binding";
            return self.note(claim, "WaitForFirstConsumer", message);
        }
        let noun = if pods.len() == 1 { "pod" } else { "pods" };
        let names = Vec::from_iter(pods.iter().map(|pod| object::name(pod))).join(",");
        let message = format!("waiting for {noun} {names} to be scheduled");
        self.note(claim, "WaitForPodScheduled", &message);
    }

    /// Marks the claim for the external provisioner of its class.
    fn ask_provisioner(&self, claim: &mut Value, class: Option<&Value>) {
        let Some(name) = class.map(|class| text(class, "provisioner")) else {
            let class = text(claim, "spec.storageClassName");
            let message = format!("storageclass.storage.k8s.io {class:?} not found");
            return self.warn(claim, "ProvisioningFailed", &message);
        };
        if name.starts_with("kubernetes.io/") {
            let message = format!("no volume plugin matched name: {name}");
            return self.warn(claim, "ProvisioningFailed", &message);
        }
        for prefix in ["volume", "volume.beta"] {
            let key = format!("{prefix}.kubernetes.io/storage-provisioner");
            object::set_annotation(claim, &key, name);
        }
        let message = format!(
            "Waiting for a volume to be created either by the external provisioner '{name}' or \
             manually by the system administrator. If volume creation is delayed, please verify \
             that the provisioner is running and correctly registered."
        );
        self.note(claim, "ExternalProvisioning", &message);
    }

    /// Does what is left to do of binding. The volume comes first, since claims may compete for it.
    async fn bind(&self, volume: &Value, claim: &Value) -> Result<()> {
        let owned = match is_owned_by(volume, claim) {
            true => volume.clone(),
            false => reserve(volume, claim),
        };
        let volume = self.write(&self.volumes, volume, owned, "").await?;
        let volume = self.set_phase(&volume, "Bound", "").await?;

        let mut named = claim.clone();
        object::set_annotation(&mut named, BIND_COMPLETED, "yes");
        if text(claim, "spec.volumeName").is_empty() {
            named["spec"]["volumeName"] = json!(object::name(&volume));
            object::set_annotation(&mut named, BOUND_BY_CONTROLLER, "yes");
        }
        let claim = self.write(&self.claims, claim, named, "").await?;
        let mut bound = claim.clone();
        bound["status"]["accessModes"] = volume["spec"]["accessModes"].clone();
        if text(&claim, "status.phase") != "Bound" {
            bound["status"]["phase"] = json!("Bound");
            bound["status"]["capacity"] = volume["spec"]["capacity"].clone();
        }
        let written = self.write(&self.claims, &claim, bound, "status");
        written.await.map(drop)
    }

    fn note(&self, claim: &Value, reason: &str, message: &str) {
        if let Some(claim) = self.unreported(claim, message) {
            self.events.normal(&claim, reason, message);
        }
    }

    fn warn(&self, claim: &Value, reason: &str, message: &str) {
        if let Some(claim) = self.unreported(claim, message) {
            self.events.warning(&claim, reason, message);
        }
    }

    /// The subject of an event, unless it already has one with this message.
    fn unreported(&self, claim: &Value, message: &str) -> Option<Value> {
        let key = (object::uid(claim).to_owned(), message.to_owned());
        let is_new = self.reported.lock().insert(key);
        is_new.then(|| self.claims.resource.with_type_meta(claim))
    }
}

fn is_owned_by(volume: &Value, claim: &Value) -> bool {
    text(volume, "spec.claimRef.uid") == object::uid(claim)
}

/// The best of the matching volumes that have the fewest access modes.
fn closest(claim: &Value, mut volumes: Vec<Arc<Value>>) -> Option<Arc<Value>> {
    let modes = |volume: &Arc<Value>| list(volume, "spec.accessModes").len();
    volumes.sort_by_key(modes);
    let mut groups = volumes.chunk_by(|one, other| modes(one) == modes(other));
    groups.find_map(|group| best_match(claim, group))
}
