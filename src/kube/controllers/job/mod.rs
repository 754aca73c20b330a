//! The Job controller, and the deletion of finished Jobs. (`pkg/controller/job` and
//! `ttlafterfinished`, 1.37.)
//!
//! A finished Pod is counted exactly once, even across a crash: its UID is written to
//! `status.uncountedTerminatedPods`, then its finalizer is removed, and a later sync moves it from
//! that list to a counter.

use std::sync::Arc;

use kube_api::object::{self, is_condition_true, text};
use kube_api::resources::{JOBS, PODS};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::adoption::{self, JOB_FINALIZER};
use super::views::Job;
use super::workload::{self, Workload};
use super::{Shared, owned_by};

mod indexes;
mod plan;
mod pod;
#[cfg(test)]
mod tests;

type Context = Workload<plan::Failures>;

pub(crate) fn start(shared: &Arc<Shared>) {
    workload::start(shared, "job-controller", &JOBS, &[&PODS], |job| {
        Box::pin(sync(job))
    });
    let (orphans, pods) = (Queue::new(), shared.store(&PODS));
    let wake = Arc::clone(&orphans);
    pods.on_change(move |_, new| {
        if let Some(pod) = new.filter(|pod| pod::is_tracked(pod)) {
            wake.add(object::key(pod));
        }
    });
    let wake = Arc::clone(&orphans);
    shared.store(&JOBS).on_change(move |old, new| {
        if let Some(job) = old.filter(|_| new.is_none_or(|job| Job(job).outcome().is_some())) {
            for pod in pods.in_namespace(object::namespace(job)) {
                if owned_by(&pod, object::uid(job)) {
                    wake.add(object::key(&pod));
                }
            }
        }
    });
    shared.work("job-orphan-pod", &orphans, 1, release_orphan);
}

async fn sync(job: &mut Context) -> Result<()> {
    let view = Job(&job.object);
    if view.outcome().is_some() || view.is_managed_elsewhere() {
        job.state.clear();
        return Ok(());
    }
    let before = job.object.clone();
    let pods = job.claim(&PODS, &|_| true).await?;
    let plan = plan::plan(&before, &pods, &mut job.state, job.now);
    for time in &plan.wake_at {
        job.wake_at(*time);
    }
    let scaled = scale(job, &plan).await;
    if scaled.is_ok() && !(plan.create.is_empty() && plan.surplus.is_empty()) {
        // The changed Pods have queued another sync, whose status will include them.
        return Ok(());
    }
    job.write_status(plan.status).await?;
    record_events(job, &before);
    for pod in plan.release {
        release(&job.shared, pod).await?;
    }
    for pod in plan.terminate {
        job.delete_pod(pod).await?;
    }
    scaled
}

async fn scale(job: &Context, plan: &plan::Plan<'_>) -> Result<()> {
    for pod in &plan.surplus {
        // Without its finalizer, it doesn't count as a failure.
        release(&job.shared, pod).await?;
        job.delete_pod(pod).await?;
    }
    for pod in &plan.create {
        job.create_pod(pod.clone()).await?;
    }
    Ok(())
}

/// Records an event for each condition that has changed.
fn record_events(job: &Context, before: &Value) {
    match [before, &job.object].map(|job| is_condition_true(job, "Suspended")) {
        [false, true] => job.note("Suspended", "Job suspended"),
        [true, false] => job.note("Resumed", "Job resumed"),
        _ => {}
    }
    match Job(&job.object).outcome() {
        Some(end) if end["type"] == "Failed" => job.warn(text(end, "reason"), text(end, "message")),
        Some(_) => job.note("Completed", "Job completed"),
        None => {}
    }
}

/// Removes the tracking finalizer. Fails if the Pod has changed since it was read.
async fn release(shared: &Shared, pod: &Value) -> Result<()> {
    adoption::remove_finalizer(shared, &shared.store(&PODS), pod, JOB_FINALIZER).await
}

/// Releases a Pod that no Job is going to count.
async fn release_orphan(shared: Arc<Shared>, key: String) -> Result<()> {
    let jobs = shared.store(&JOBS);
    jobs.synced().await;
    let Some(pod) = shared
        .store(&PODS)
        .get(&key)
        .filter(|pod| pod::is_tracked(pod))
    else {
        return Ok(());
    };
    if let Some(owner) = object::controller_of(&pod) {
        let key = format!("{}/{}", object::namespace(&pod), text(owner, "name"));
        let job = jobs
            .get(&key)
            .filter(|job| owner["uid"] == object::uid(job));
        if owner["kind"] != "Job"
            || job.is_some_and(|job| {
                Job(&job).outcome().is_none() || Job(&job).is_managed_elsewhere()
            })
        {
            return Ok(());
        }
    }
    release(&shared, &pod).await
}

/// Starts the controller for `ttlSecondsAfterFinished`.
pub(crate) fn start_ttl(shared: &Arc<Shared>) {
    workload::start(shared, "ttl-after-finished-controller", &JOBS, &[], |job| {
        Box::pin(expire(job))
    });
}

async fn expire(job: &mut Workload) -> Result<()> {
    match Job(&job.object)
        .expires_at()
        .filter(|_| !object::is_deleting(&job.object))
    {
        Some(time) if time > job.now => job.wake_at(time),
        Some(_) => {
            // The TTL may have just been extended.
            let unchanged = json!({"resourceVersion": object::resource_version(&job.object)});
            let options = json!({"preconditions": unchanged, "propagationPolicy": "Foreground"});
            let path = JOBS.path(object::namespace(&job.object), object::name(&job.object));
            job.shared.client.delete_path(&path, &options).await?;
        }
        None => {}
    }
    Ok(())
}
