//! The Deployment controller: keeps one ReplicaSet per template and rolls out between them.
//! (`pkg/controller/deployment`, 1.32.)

use std::sync::Arc;

use kube_api::object::{self, annotation, at, flag, int, set, set_annotation, text};
use kube_api::resources::{DEPLOYMENTS, PODS, REPLICA_SETS};
use kube_client::{Pod, Result};
use serde_json::{Value, json};

use super::rollout::{self, Old};
use super::workload::{self, Workload};
use super::{Shared, owned_by, owner, template, time_at};

mod status;

use status::{complete, status_of};

const REVISION: &str = "deployment.kubernetes.io/revision";
const DESIRED: &str = "deployment.kubernetes.io/desired-replicas";
const MAXIMUM: &str = "deployment.kubernetes.io/max-replicas";

/// Starts the controller.
pub fn start(shared: &Arc<Shared>) {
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
        let Some(owner) = object::controller_of(pod) else {
            return;
        };
        let set = sets.get(&format!(
            "{}/{}",
            object::namespace(pod),
            text(owner, "name")
        ));
        if let Some(deployment) = set.as_deref().and_then(object::controller_of) {
            queue.add(format!(
                "{}/{}",
                object::namespace(pod),
                text(deployment, "name")
            ));
        }
    });
}

fn replicas(object: &Value) -> i64 {
    int(object, "spec.replicas").unwrap_or(0)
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
        let new = find_new(&deployment.object, &sets);
        return write_status(deployment, &sets, new, None).await;
    }
    if let Some(time) = progress_deadline(&deployment.object).filter(|time| *time >= deployment.now)
    {
        deployment.wake_at(time + 1);
    }
    roll(deployment, sets).await
}

/// The last second in which an unfinished rollout must make progress.
fn progress_deadline(deployment: &Value) -> Option<i64> {
    let progress = object::condition(deployment, "Progressing")
        .filter(|progress| progress["reason"] != "NewReplicaSetAvailable")?;
    Some(time_at(progress, "lastUpdateTime")? + int(deployment, "spec.progressDeadlineSeconds")?)
}

fn find_new(deployment: &Value, sets: &[Value]) -> Option<usize> {
    let wanted = template::without_hash(at(deployment, "spec.template"));
    sets.iter()
        .position(|set| template::without_hash(at(set, "spec.template")) == wanted)
}

async fn roll(deployment: &Workload, mut sets: Vec<Value>) -> Result<()> {
    let paused = flag(&deployment.object, "spec.paused");
    let mut progress = None;
    let mut new = find_new(&deployment.object, &sets);
    let highest = sets
        .iter()
        .enumerate()
        .filter(|(index, _)| Some(*index) != new)
        .map(|(_, set)| revision(set))
        .max()
        .unwrap_or(0);
    let recreate = text(&deployment.object, "spec.strategy.type") == "Recreate";
    if let Some(index) = new {
        annotate(deployment, &mut sets[index], highest).await?;
    }
    if scaled(deployment, &mut sets, new, paused).await? {
        return write_status(deployment, &sets, new, None).await;
    }
    if paused {
        return write_status(deployment, &sets, new, None).await;
    }
    if recreate {
        let others: Vec<usize> = (0..sets.len()).filter(|i| Some(*i) != new).collect();
        let mut busy = false;
        for index in others {
            busy |= resize(deployment, &mut sets[index], 0).await?;
            busy |= has_pods(deployment, &sets[index]);
        }
        if busy {
            return write_status(deployment, &sets, new, None).await;
        }
    }
    if new.is_none() {
        let size = first_size(&deployment.object, &sets, recreate);
        let created = create(deployment, highest.saturating_add(1), size).await?;
        progress = Some((
            "NewReplicaSetCreated",
            format!("Created new replica set \"{}\"", object::name(&created)),
        ));
        sets.push(REPLICA_SETS.with_type_meta(&created));
        new = Some(sets.len() - 1);
    }
    let Some(index) = new else { return Ok(()) };
    note_revision(deployment, &sets[index]).await?;
    if recreate {
        resize(deployment, &mut sets[index], replicas(&deployment.object)).await?;
    } else {
        step(deployment, &mut sets, index).await?;
    }
    if complete(&deployment.object, &sets, index) {
        cleanup(deployment, &sets, index).await?;
    }
    write_status(deployment, &sets, new, progress).await
}

fn has_pods(deployment: &Workload, set: &Value) -> bool {
    deployment
        .shared
        .store(&PODS)
        .in_namespace(object::namespace(set))
        .iter()
        .any(|pod| owned_by(pod, object::uid(set)) && !Pod(pod).is_finished())
}

fn first_size(deployment: &Value, sets: &[Value], recreate: bool) -> i64 {
    let wanted = replicas(deployment);
    if recreate {
        return wanted;
    }
    let total: i64 = sets.iter().map(replicas).sum();
    rollout::grow(0, total, wanted, rollout::limits(deployment))
}

async fn create(deployment: &Workload, revision: i64, size: i64) -> Result<Value> {
    let mut salt = int(&deployment.object, "status.collisionCount").unwrap_or(0);
    loop {
        let hash = template::hash(at(&deployment.object, "spec.template"), salt);
        let mut pods = at(&deployment.object, "spec.template").clone();
        let labels = at(&pods, "metadata.labels").clone();
        let mut labels = if labels.is_object() {
            labels
        } else {
            json!({})
        };
        labels[template::HASH_LABEL] = json!(hash);
        set(&mut pods, "metadata.labels", labels.clone());
        let mut selector = at(&deployment.object, "spec.selector").clone();
        if !at(&selector, "matchLabels").is_object() {
            selector["matchLabels"] = json!({});
        }
        selector["matchLabels"][template::HASH_LABEL] = json!(hash);
        let name = format!("{}-{hash}", object::name(&deployment.object));
        let namespace = object::namespace(&deployment.object);
        let mut new = json!({"metadata": {"name": name, "namespace": namespace, "labels": labels,
                    "ownerReferences": [owner(&deployment.object, &DEPLOYMENTS)]},
                "spec": {"replicas": size, "selector": selector, "template": pods}});
        if let Some(seconds) = int(&deployment.object, "spec.minReadySeconds") {
            set(&mut new, "spec.minReadySeconds", json!(seconds));
        }
        copy_annotations(&deployment.object, &mut new);
        set_annotation(&mut new, REVISION, &revision.to_string());
        size_annotations(&deployment.object, &mut new);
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
                let there = deployment.fetch(&REPLICA_SETS, &name).await?;
                let same = template::without_hash(at(&there, "spec.template"))
                    == template::without_hash(at(&deployment.object, "spec.template"));
                if same && owned_by(&there, object::uid(&deployment.object)) {
                    return Ok(there);
                }
                // Hash collision with another template; try the next salt.
                salt += 1;
                let mut bumped = deployment.object.clone();
                set(&mut bumped, "status.collisionCount", json!(salt));
                deployment
                    .shared
                    .client
                    .update(&DEPLOYMENTS, &bumped, "status")
                    .await?;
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

async fn note_revision(deployment: &Workload, new: &Value) -> Result<()> {
    let wanted = annotation(new, REVISION);
    if wanted.is_empty() || annotation(&deployment.object, REVISION) == wanted {
        return Ok(());
    }
    let mut noted = deployment.object.clone();
    object::set_annotation(&mut noted, REVISION, wanted);
    let written = deployment
        .shared
        .client
        .update(&DEPLOYMENTS, &noted, "status")
        .await?;
    deployment.shared.store(&DEPLOYMENTS).observe(&written);
    Ok(())
}

/// If the desired replica count changed, distributes the change across the ReplicaSets.
async fn scaled(
    deployment: &Workload,
    sets: &mut [Value],
    new: Option<usize>,
    paused: bool,
) -> Result<bool> {
    let wanted = replicas(&deployment.object);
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
            let limits = rollout::limits(&deployment.object);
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
    size_annotations(&deployment.object, &mut wanted);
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
async fn step(deployment: &Workload, sets: &mut [Value], new: usize) -> Result<()> {
    let wanted = replicas(&deployment.object);
    let limits = rollout::limits(&deployment.object);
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
    let usable = |set: &Value| int(set, "status.availableReplicas").unwrap_or(0);
    let states: Vec<Old> = old
        .iter()
        .map(|i| Old {
            wanted: replicas(&sets[*i]),
            available: usable(&sets[*i]),
        })
        .collect();
    let sizes = rollout::shrink(
        &states,
        replicas(&sets[new]),
        usable(&sets[new]),
        wanted,
        limits,
    );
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
        let idle = replicas(set) == 0 && int(set, "status.replicas").unwrap_or(0) == 0;
        if !idle {
            continue;
        }
        deployment.delete(&REPLICA_SETS, set).await?;
    }
    Ok(())
}

async fn write_status(
    deployment: &Workload,
    sets: &[Value],
    new: Option<usize>,
    progress: Option<(&str, String)>,
) -> Result<()> {
    let latest = deployment
        .shared
        .store(&DEPLOYMENTS)
        .get(&object::key(&deployment.object));
    let current = latest.map_or_else(
        || deployment.object.clone(),
        |d| DEPLOYMENTS.with_type_meta(&d),
    );
    let status = status_of(&current, &deployment.object, sets, new, progress);
    if *at(&current, "status") == status {
        return Ok(());
    }
    let mut wanted = current;
    set(&mut wanted, "status", status);
    let written = deployment
        .shared
        .client
        .update(&DEPLOYMENTS, &wanted, "status")
        .await?;
    deployment.shared.store(&DEPLOYMENTS).observe(&written);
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

fn size_annotations(deployment: &Value, set: &mut Value) {
    let wanted = replicas(deployment);
    let most = wanted + rollout::limits(deployment).surge;
    set_annotation(set, DESIRED, &wanted.to_string());
    set_annotation(set, MAXIMUM, &most.to_string());
}
