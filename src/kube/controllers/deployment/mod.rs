//! The Deployment controller: keeps one ReplicaSet per template and rolls out between them.
//! (`pkg/controller/deployment`, 1.32.)

use std::sync::Arc;

use kube_api::object::{self, annotation, at, int, set, set_annotation, text};
use kube_api::resources::{DEPLOYMENTS, PODS, REPLICA_SETS};
use kube_client::{Pod, Result};
use serde_json::{Value, json};

use super::rollout::{self, OldReplicaSet};
use super::views::{Deployment, ReplicaSet, time_at};
use super::workload::{self, Workload};
use super::{Shared, owned_by, owner, template};

mod status;

use status::{Rollout, is_complete};

const REVISION: &str = "deployment.kubernetes.io/revision";
const DESIRED: &str = "deployment.kubernetes.io/desired-replicas";
const MAXIMUM: &str = "deployment.kubernetes.io/max-replicas";

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = workload::start(
        shared,
        "deployment-controller",
        &DEPLOYMENTS,
        &[&REPLICA_SETS],
        |deployment| Box::pin(sync(deployment)),
    );
    // A Recreate waits for the last old Pod to go.
    let sets = shared.store(&REPLICA_SETS);
    shared.store(&PODS).on_change(move |old, new| {
        let (Some(pod), None) = (old, new) else {
            return;
        };
        let owner_key = |child: &Value| {
            let name = text(object::controller_of(child)?, "name");
            Some(format!("{}/{name}", object::namespace(child)))
        };
        if let Some(key) = owner_key(pod).and_then(|key| owner_key(&*sets.get(&key)?)) {
            queue.add(key);
        }
    });
}

fn replicas(set: &Value) -> i64 {
    ReplicaSet(set).replicas()
}

fn view(deployment: &Workload) -> Deployment<'_> {
    Deployment(&deployment.object)
}

fn revision(object: &Value) -> i64 {
    annotation(object, REVISION).parse().unwrap_or(0)
}

async fn sync(deployment: &mut Workload) -> Result<()> {
    let mut sets = deployment.claim(&REPLICA_SETS, &|_| true).await?;
    sets.sort_by_cached_key(|set| {
        ["metadata.creationTimestamp", "metadata.name"].map(|path| text(set, path).to_owned())
    });
    let sets: Vec<Value> = sets
        .iter()
        .map(|set| REPLICA_SETS.with_type_meta(set))
        .collect();
    if object::is_deleting(&deployment.object) {
        let new = find_new(view(deployment), &sets);
        return write_status(deployment, &sets, new, false).await;
    }
    if let Some(time) = progress_deadline(view(deployment)).filter(|time| *time >= deployment.now) {
        deployment.wake_at(time + 1);
    }
    roll_out(deployment, sets).await
}

/// The last second in which an unfinished rollout must make progress.
fn progress_deadline(deployment: Deployment<'_>) -> Option<i64> {
    let progress = object::condition(deployment.0, "Progressing")
        .filter(|progress| progress["reason"] != "NewReplicaSetAvailable")?;
    Some(time_at(progress, "lastUpdateTime")? + deployment.progress_deadline_s()?)
}

fn find_new(deployment: Deployment<'_>, sets: &[Value]) -> Option<usize> {
    let wanted = template::without_hash(deployment.template());
    sets.iter()
        .position(|set| template::without_hash(ReplicaSet(set).template()) == wanted)
}

async fn roll_out(deployment: &Workload, mut sets: Vec<Value>) -> Result<()> {
    let paused = view(deployment).is_paused();

    let mut new = find_new(view(deployment), &sets);
    let highest = sets
        .iter()
        .enumerate()
        .filter(|(index, _)| Some(*index) != new)
        .map(|(_, set)| revision(set))
        .max()
        .unwrap_or(0);
    let recreate = view(deployment).is_recreate();
    if let Some(index) = new {
        annotate(deployment, &mut sets[index], highest).await?;
    }
    if sync_scale(deployment, &mut sets, new, paused).await? || paused {
        return write_status(deployment, &sets, new, false).await;
    }
    if recreate {
        let others: Vec<usize> = (0..sets.len()).filter(|i| Some(*i) != new).collect();
        let mut busy = false;
        for index in others {
            busy |= resize(deployment, &mut sets[index], 0).await?;
            busy |= has_pods(deployment, &sets[index]);
        }
        if busy {
            return write_status(deployment, &sets, new, false).await;
        }
    }
    let is_new = new.is_none();
    if is_new {
        let size = initial_size(view(deployment), &sets);
        let created = create(deployment, highest.saturating_add(1), size).await?;

        sets.push(REPLICA_SETS.with_type_meta(&created));
        new = Some(sets.len() - 1);
    }
    let Some(index) = new else { return Ok(()) };
    copy_revision(deployment, &sets[index]).await?;
    if recreate {
        resize(deployment, &mut sets[index], view(deployment).replicas()).await?;
    } else {
        rolling_update(deployment, &mut sets, index).await?;
    }
    if is_complete(view(deployment), &sets, index) {
        cleanup(deployment, &sets, index).await?;
    }
    write_status(deployment, &sets, new, is_new).await
}

fn has_pods(deployment: &Workload, set: &Value) -> bool {
    deployment
        .shared
        .store(&PODS)
        .in_namespace(object::namespace(set))
        .iter()
        .any(|pod| owned_by(pod, object::uid(set)) && !Pod(pod).is_finished())
}

fn initial_size(deployment: Deployment<'_>, sets: &[Value]) -> i64 {
    let wanted = deployment.replicas();
    if deployment.is_recreate() {
        return wanted;
    }
    let total: i64 = sets.iter().map(replicas).sum();
    rollout::grow(0, total, wanted, rollout::limits(deployment))
}

async fn create(deployment: &Workload, revision: i64, size: i64) -> Result<Value> {
    let mut collisions = int(&deployment.object, "status.collisionCount").unwrap_or(0);
    loop {
        let hash = template::hash(view(deployment).template(), collisions);
        let mut pods = view(deployment).template().clone();
        pods["metadata"]["labels"][template::HASH_LABEL] = json!(hash);
        let labels = at(&pods, "metadata.labels");
        let mut selector = at(&deployment.object, "spec.selector").clone();

        selector["matchLabels"][template::HASH_LABEL] = json!(hash);
        let name = format!("{}-{hash}", object::name(&deployment.object));
        let namespace = object::namespace(&deployment.object);
        let mut new = json!({"metadata": {"name": name, "namespace": namespace, "labels": labels,
                    "ownerReferences": [owner(&deployment.object, &DEPLOYMENTS)]},
                "spec": {"replicas": size, "selector": selector, "template": pods}});
        object::copy(&deployment.object, &mut new, "spec.minReadySeconds");
        copy_annotations(&deployment.object, &mut new);
        set_annotation(&mut new, REVISION, &revision.to_string());
        annotate_size(view(deployment), &mut new);
        match deployment.create(&REPLICA_SETS, new).await {
            Ok(created) => {
                if size > 0 {
                    deployment.note(
                        "ScalingReplicaSet",
                        &format!("Scaled up replica set {name} from 0 to {size}"),
                    );
                }
                return Ok(created);
            }
            Err(error) if error.is_conflict() => {
                let existing = deployment.fetch(&REPLICA_SETS, &name).await?;
                let same = find_new(view(deployment), std::slice::from_ref(&existing)).is_some();
                if same && owned_by(&existing, object::uid(&deployment.object)) {
                    return Ok(existing);
                }
                // Hash collision with another template; try the next collisions.
                collisions += 1;
                let mut bumped = deployment.object.clone();
                set(&mut bumped, "status.collisionCount", json!(collisions));
                let client = &deployment.shared.client;
                client.update(&DEPLOYMENTS, &bumped, "status").await?;
            }
            Err(error) => {
                if !error.is_terminating() {
                    deployment.warn(
                        "ReplicaSetCreateError",
                        &format!("Failed to create new replica set \"{name}\": {error}"),
                    );
                }
                return Err(error);
            }
        }
    }
}

/// Keeps the new ReplicaSet's annotations up to date; its revision is the highest.
async fn annotate(deployment: &Workload, new: &mut Value, highest: i64) -> Result<()> {
    let mut wanted = new.clone();
    copy_annotations(&deployment.object, &mut wanted);
    if revision(new) <= highest {
        set_annotation(
            &mut wanted,
            REVISION,
            &highest.saturating_add(1).to_string(),
        );
    }
    let seconds = at(&deployment.object, "spec.minReadySeconds").clone();
    if at(&wanted, "spec.minReadySeconds") != &seconds && !seconds.is_null() {
        set(&mut wanted, "spec.minReadySeconds", seconds);
    }
    if wanted != *new {
        *new = deployment.update(&REPLICA_SETS, &wanted).await?;
    }
    Ok(())
}

async fn copy_revision(deployment: &Workload, new: &Value) -> Result<()> {
    let wanted = annotation(new, REVISION);
    if wanted.is_empty() || annotation(&deployment.object, REVISION) == wanted {
        return Ok(());
    }
    let mut updated = deployment.object.clone();
    object::set_annotation(&mut updated, REVISION, wanted);
    deployment.update_status(&updated).await.map(drop)
}

/// If the desired replica count changed, distributes the change across the ReplicaSets.
async fn sync_scale(
    deployment: &Workload,
    sets: &mut [Value],
    new: Option<usize>,
    paused: bool,
) -> Result<bool> {
    let wanted = view(deployment).replicas();
    let changed = sets.iter().any(|set| {
        replicas(set) > 0
            && annotation(set, DESIRED)
                .parse::<i64>()
                .is_ok_and(|d| d != wanted)
    });
    if !changed && !paused {
        return Ok(false);
    }
    let running: Vec<usize> = (0..sets.len())
        .filter(|i| replicas(&sets[*i]) > 0)
        .collect();
    match (running.as_slice(), new) {
        ([], Some(only)) if sets.len() == 1 || wanted == 0 => {
            resize(deployment, &mut sets[only], wanted).await?;
        }
        ([only], _) => {
            resize(deployment, &mut sets[*only], wanted).await?;
        }
        ([], _) => {}
        (many, _) => {
            let limits = rollout::limits(view(deployment));
            let most = if wanted > 0 { wanted + limits.surge } else { 0 };
            let total: i64 = many.iter().map(|i| replicas(&sets[*i])).sum();
            let mut left = most - total;
            let grows = left > 0;
            for (position, index) in many.iter().enumerate() {
                let size = replicas(&sets[*index]);
                let share = if position + 1 == many.len() {
                    left
                } else {
                    (most - total)
                        .saturating_mul(size)
                        .saturating_add(total / 2)
                        .div_euclid(total.max(1))
                };
                let share = if grows {
                    share.clamp(0, left.max(0))
                } else {
                    share.clamp(left.min(0), 0).max(-size)
                };
                left -= share;
                resize(deployment, &mut sets[*index], size + share).await?;
            }
        }
    }
    Ok(changed)
}

/// Sets a ReplicaSet's size; true if that changed it.
async fn resize(deployment: &Workload, target: &mut Value, size: i64) -> Result<bool> {
    let before = replicas(target);
    let mut wanted = target.clone();
    set(&mut wanted, "spec.replicas", json!(size));
    annotate_size(view(deployment), &mut wanted);
    if wanted == *target {
        return Ok(false);
    }
    *target = deployment.update(&REPLICA_SETS, &wanted).await?;
    if before != size {
        let direction = if size > before { "up" } else { "down" };
        deployment.note(
            "ScalingReplicaSet",
            &format!(
                "Scaled {direction} replica set {} from {before} to {size}",
                object::name(target)
            ),
        );
    }
    Ok(before != size)
}

/// One step of a rolling update.
async fn rolling_update(deployment: &Workload, sets: &mut [Value], new: usize) -> Result<()> {
    let wanted = view(deployment).replicas();
    let limits = rollout::limits(view(deployment));
    let current = replicas(&sets[new]);
    let total: i64 = sets.iter().map(replicas).sum();
    let size = if current > wanted {
        wanted
    } else {
        rollout::grow(current, total, wanted, limits)
    };
    if resize(deployment, &mut sets[new], size).await? {
        return Ok(());
    }
    let old: Vec<usize> = (0..sets.len())
        .filter(|i| *i != new && replicas(&sets[*i]) > 0)
        .collect();
    if old.is_empty() {
        return Ok(());
    }
    let available = |set: &Value| ReplicaSet(set).available_replicas();
    let states: Vec<OldReplicaSet> = old
        .iter()
        .map(|i| OldReplicaSet {
            wanted: replicas(&sets[*i]),
            available: available(&sets[*i]),
        })
        .collect();
    let new = &sets[new];
    let sizes = rollout::shrink(&states, replicas(new), available(new), wanted, limits);
    for (index, size) in old.into_iter().zip(sizes) {
        resize(deployment, &mut sets[index], size).await?;
    }
    Ok(())
}

/// Deletes old ReplicaSets beyond the history limit.
async fn cleanup(deployment: &Workload, sets: &[Value], new: usize) -> Result<()> {
    let limit = usize::try_from(int(&deployment.object, "spec.revisionHistoryLimit").unwrap_or(10))
        .unwrap_or(0);
    let mut old: Vec<&Value> = sets
        .iter()
        .enumerate()
        .filter(|(index, set)| *index != new && !object::is_deleting(set))
        .map(|(_, set)| set)
        .collect();
    old.sort_by_key(|set| revision(set));
    let count = old.len().saturating_sub(limit);
    for set in old.into_iter().take(count) {
        let idle = replicas(set) == 0 && ReplicaSet(set).current_replicas() == 0;
        if idle {
            deployment.delete(&REPLICA_SETS, set).await?;
        }
    }
    Ok(())
}

async fn write_status(
    deployment: &Workload,
    sets: &[Value],
    new: Option<usize>,
    is_new: bool,
) -> Result<()> {
    let store = deployment.shared.store(&DEPLOYMENTS);
    let latest = store.get(&object::key(&deployment.object));
    let mut current = DEPLOYMENTS.with_type_meta(latest.as_deref().unwrap_or(&deployment.object));
    let rollout = Rollout {
        deployment: view(deployment),
        current: &current,
        sets,
        new,
        is_new,
        now: deployment.shared.clock.now(),
    };
    let status = rollout.status();
    if current["status"] != status {
        current["status"] = status;
        deployment.update_status(&current).await?;
    }
    Ok(())
}

/// Copies a Deployment's annotations to a ReplicaSet, except the bookkeeping ones.
fn copy_annotations(deployment: &Value, set: &mut Value) {
    for (key, value) in object::map(deployment, "metadata.annotations")
        .into_iter()
        .flatten()
    {
        let own = key.starts_with("deployment.kubernetes.io/")
            || key == "kubectl.kubernetes.io/last-applied-configuration"
            || key == "deprecated.deployment.rollback.to";
        if !own {
            set_annotation(set, key, value.as_str().unwrap_or(""));
        }
    }
}

fn annotate_size(deployment: Deployment<'_>, set: &mut Value) {
    let wanted = deployment.replicas();
    let most = wanted + rollout::limits(deployment).surge;
    set_annotation(set, DESIRED, &wanted.to_string());
    set_annotation(set, MAXIMUM, &most.to_string());
}
