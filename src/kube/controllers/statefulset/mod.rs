//! The StatefulSet controller. (`pkg/controller/statefulset`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, text};
use kube_api::resources::{
    CONTROLLER_REVISIONS, PERSISTENT_VOLUME_CLAIMS as CLAIMS, PODS, STATEFUL_SETS,
};
use kube_client::{Error, Phase, Pod, Result};
use serde_json::{Value, json};

use super::Shared;
use super::history::History;
use super::views::StatefulSet;
use super::workload::{self, Workload};
use plan::Step;

mod plan;
mod replica;

pub(crate) fn start(shared: &Arc<Shared>) {
    workload::start(
        shared,
        "statefulset-controller",
        &STATEFUL_SETS,
        &[&PODS, &CONTROLLER_REVISIONS, &CLAIMS],
        |set| Box::pin(sync(set)),
    );
}

async fn sync(set: &mut Workload) -> Result<()> {
    if object::is_deleting(&set.object) {
        return Ok(());
    }
    let history = History::record(set, "controller.kubernetes.io/hash").await?;
    let update = &history.newest;
    let current = text(&set.object, "status.currentRevision");
    let current = history
        .older
        .iter()
        .find(|old| object::name(old) == current)
        .unwrap_or(update);
    let view = StatefulSet(&set.object);
    let pods = set.claim(&PODS, &|pod| view.ordinal(pod).is_some()).await?;
    let mut outcome = Ok(());
    for step in plan::steps(view, &pods, object::name(update), set.now) {
        outcome = match step {
            Step::Create(ordinal) if StatefulSet(&set.object).is_held_back(ordinal) => {
                create(set, ordinal, current).await
            }
            Step::Create(ordinal) => create(set, ordinal, update).await,
            Step::Maintain(ordinal, pod) => maintain(set, ordinal, pod).await,
            Step::Delete(pod) => report(set, "Delete", pod, set.delete(&PODS, pod).await.map(drop)),
        };
        if outcome.is_err() {
            break;
        }
    }

    let pods = set.children(&PODS);
    set.wake_when_available(&pods);
    let (current, update) = (object::name(current), object::name(update));
    let mut status = plan::status(StatefulSet(&set.object), &pods, current, update, set.now);
    status["collisionCount"] = json!(history.collisions);
    set.write_status(status).await?;
    history.prune(set, &pods).await?;
    outcome
}

/// `Pod web-0 in StatefulSet web`
fn subject(set: &Workload, pod: &Value) -> String {
    let (pod, set) = (object::name(pod), object::name(&set.object));
    format!("Pod {pod} in StatefulSet {set}")
}

/// Records the outcome of a request as an event, and passes it on.
fn report(set: &Workload, verb: &str, pod: &Value, outcome: Result<()>) -> Result<()> {
    let action = format!("{verb} {}", subject(set, pod));
    match &outcome {
        Ok(()) => set.note(
            &format!("Successful{verb}"),
            &format!("{action} successful"),
        ),
        Err(error) if error.is_conflict() => {}
        Err(error) => set.warn(
            &format!("Failed{verb}"),
            &format!("{action} failed error: {error}"),
        ),
    }
    outcome
}

fn existing_claims(set: &Workload, pod: &Value) -> Vec<Arc<Value>> {
    let (store, wanted) = (set.shared.store(&CLAIMS), replica::claims(&set.object, pod));
    wanted
        .iter()
        .filter_map(|claim| store.get(&object::key(claim)))
        .collect()
}

async fn create(set: &mut Workload, ordinal: i64, revision: &Value) -> Result<()> {
    let pod = replica::pod(&set.object, ordinal, revision);
    if existing_claims(set, &pod)
        .iter()
        .any(|claim| replica::has_stale_owner(claim, &pod))
    {
        // The garbage collector has yet to delete the claims of a Pod that was scaled away.
        set.wake_at(set.now + 1);
        return Ok(());
    }
    let created = async {
        create_claims(set, &pod).await?;
        set.create(&PODS, pod.clone()).await.map(drop)
    };
    report(set, "Create", &pod, created.await)
}

async fn create_claims(set: &Workload, pod: &Value) -> Result<()> {
    let (store, subject) = (set.shared.store(&CLAIMS), subject(set, pod));
    for claim in replica::claims(&set.object, pod) {
        let name = object::name(&claim);
        if let Some(existing) = store.get(&object::key(&claim)) {
            if object::is_deleting(&existing) {
                return Err(Error::Config(format!("pvc {name} is being deleted")));
            }
        } else if let Err(error) = set.create(&CLAIMS, claim.clone()).await {
            if error.is_conflict() {
                return Err(error);
            }
            let message = format!("Create Claim {name} for {subject} failed error: {error}");
            set.warn("FailedCreate", &message);
            return Err(Error::Config(format!(
                "failed to create PVC {name}: {error}"
            )));
        } else {
            set.note(
                "SuccessfulCreate",
                &format!("Create Claim {name} {subject} success"),
            );
        }
    }
    Ok(())
}

/// Restores a Pod's labels and claims, and applies the retention policy to the claims.
async fn maintain(set: &Workload, ordinal: i64, pod: &Value) -> Result<()> {
    let stays = StatefulSet(&set.object).ordinals().contains(&ordinal);
    let pending = Pod(pod).is_in(Phase::Pending);
    if stays && pending {
        create_claims(set, pod).await?;
    }
    let mut pod = PODS.with_type_meta(pod);
    let mut changed = false;
    for claim in existing_claims(set, &pod) {
        if let Some(claim) = replica::with_retention(&set.object, &pod, stays, &claim) {
            set.update(&CLAIMS, &claim).await?;
            changed = !pending;
        }
    }
    if stays && replica::label(&mut pod, ordinal) {
        report(set, "Update", &pod, set.update(&PODS, &pod).await.map(drop))
    } else if stays && changed {
        report(set, "Update", &pod, Ok(()))
    } else {
        Ok(())
    }
}
