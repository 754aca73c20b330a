//! The CronJob controller. (`pkg/controller/cronjob`, 1.37.)

use std::sync::Arc;

use kube_api::cron::{self, Zone};
use kube_api::object::{self, at, int, is_condition_true, list, text};
use kube_api::resources::{CRON_JOBS, JOBS};
use kube_api::time::rfc3339;
use kube_client::Result;
use serde_json::{Value, json};

use super::views::{ConcurrencyPolicy, CronJob, Job, time_at};
use super::workload::{self, Workload, set_or_omit};
use super::{Shared, owned_by, owner};

const SCHEDULED_AT: &str = "batch.kubernetes.io/cronjob-scheduled-timestamp";
const TOO_MANY_MISSED: &str = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew";
const ALREADY_ACTIVE: &str =
    "Not starting job because prior execution is running and concurrency policy is Forbid";

/// Remembers the schedule that the previous sync saw.
type Context = Workload<Option<[String; 2]>>;

pub(crate) fn start(shared: &Arc<Shared>) {
    workload::start(shared, "cronjob-controller", &CRON_JOBS, &[&JOBS], |cron| {
        Box::pin(sync(cron))
    });
}

async fn sync(cron: &mut Context) -> Result<()> {
    let jobs = cron.children(&JOBS);
    let mut status = cron.object["status"].clone();
    let mut active = still_active(cron, &jobs).await?;
    let successes = jobs
        .iter()
        .filter_map(|job| time_at(job, "status.completionTime"));
    if let Some(time) = successes
        .chain(time_at(&status, "lastSuccessfulTime"))
        .max()
    {
        status["lastSuccessfulTime"] = json!(rfc3339(time));
    }
    let started = start_if_due(cron, &mut active).await;
    if let Ok(Some(time)) = started {
        status["lastScheduleTime"] = json!(rfc3339(time));
    }
    set_or_omit(&mut status, "active", json!(active));
    cron.write_status(status).await?;
    for job in expired(&cron.object, &jobs) {
        delete(cron, job).await?;
    }
    started.map(drop)
}

/// The references in `status.active`, without Jobs that have finished or disappeared.
async fn still_active(cron: &Context, jobs: &[Arc<Value>]) -> Result<Vec<Value>> {
    let mut active = Vec::new();
    for reference in list(&cron.object, "status.active") {
        let name = text(reference, "name");
        let job = match jobs.iter().find(|job| reference["uid"] == object::uid(job)) {
            Some(job) => Ok(Arc::clone(job)),
            None => cron.fetch(&JOBS, name).await.map(Arc::new),
        };
        match job.map(|job| Job(&job).outcome().map(|end| text(end, "type").to_owned())) {
            Ok(None) => active.push(reference.clone()),
            Ok(Some(end)) => cron.note(
                "SawCompletedJob",
                &format!("Saw completed job: {name}, condition: {end}"),
            ),
            Err(error) if error.is_not_found() => {
                cron.note("MissingJob", &format!("Active job went missing: {name}"))
            }
            Err(error) => return Err(error),
        }
    }
    for job in jobs.iter().filter(|job| Job(job).outcome().is_none()) {
        // A scheduled Job can be missing from the list just because a cache lags behind.
        if object::annotation(job, SCHEDULED_AT).is_empty() {
            let message = "Saw a job that the controller did not create or forgot";
            cron.warn(
                "UnexpectedJob",
                &format!("{message}: {}", object::name(job)),
            );
        }
    }
    Ok(active)
}

/// The finished Jobs beyond the history limits.
fn expired<'a>(cron: &Value, jobs: &'a [Arc<Value>]) -> Vec<&'a Arc<Value>> {
    let mut expired = Vec::new();
    for (end, limit) in [
        ("Complete", "spec.successfulJobsHistoryLimit"),
        ("Failed", "spec.failedJobsHistoryLimit"),
    ] {
        let mut jobs: Vec<_> = jobs
            .iter()
            .filter(|job| is_condition_true(job, end))
            .collect();
        jobs.sort_by_key(|job| (text(job, "status.startTime"), object::name(job)));
        let limit = int(cron, limit).and_then(|limit| usize::try_from(limit).ok());
        jobs.truncate(limit.map_or(0, |limit| jobs.len().saturating_sub(limit)));
        expired.extend(jobs.into_iter().filter(|job| !object::is_deleting(job)));
    }
    expired
}

/// Where a CronJob stands in its schedule.
struct Timing {
    zone: Zone,
    /// The scheduled time to start a Job for. Of several missed ones, only the last is made up.
    due: Option<i64>,
    missed_many: bool,
    next: Option<i64>,
}

/// Fails with the reason and message of a warning.
fn timing(cron: &Value, now: i64) -> std::result::Result<Timing, (&'static str, String)> {
    let [line, name] = CronJob(cron).schedule();
    let unknown = || format!("invalid timeZone: {name:?}: unknown time zone {name}");
    let zone = Zone::from_name(name).ok_or_else(|| ("UnknownTimeZone", unknown()))?;

    let unparseable = |why| format!("unparseable schedule: {line:?} : {why}");
    let schedule = cron::parse(line).map_err(|why| ("UnparseableSchedule", unparseable(why)))?;

    let created = time_at(cron, "metadata.creationTimestamp").unwrap_or(now);
    let last = time_at(cron, "status.lastScheduleTime").unwrap_or(created);
    let deadline = int(cron, "spec.startingDeadlineSeconds");
    let since = deadline.map_or(last, |seconds| last.max(now.saturating_sub(seconds.max(0))));
    let Some(first) = schedule.next(&zone, since) else {
        let why = "time difference between two schedules is less than 1 second";
        return Err((
            "InvalidSchedule",
            format!("invalid schedule: {line} : {why}"),
        ));
    };
    // Kubernetes estimates the number of missed starts from the first interval.
    let second = schedule.next(&zone, first);
    Ok(Timing {
        due: schedule.latest(&zone, since, now),
        missed_many: second.is_some_and(|second| (now - first) / (second - first) >= 100),
        next: schedule.next(&zone, schedule.latest(&zone, last, now).unwrap_or(last)),
        zone,
    })
}

/// Returns the scheduled time of the Job that it started, if any.
async fn start_if_due(cron: &mut Context, active: &mut Vec<Value>) -> Result<Option<i64>> {
    let view = CronJob(&cron.object);
    let previous = cron.state.replace(view.schedule().map(String::from));
    if view.is_suspended() || object::is_deleting(&cron.object) {
        return Ok(None);
    }
    let timing = timing(&cron.object, cron.now);
    let Ok(timing) = timing.map_err(|(reason, message)| cron.warn(reason, &message)) else {
        return Ok(None);
    };
    if let Some(next) = timing.next {
        cron.wake_at(next);
    }
    // Editing the schedule doesn't start a Job by itself.
    let Some(due) = timing
        .due
        .filter(|_| previous.is_none() || previous == cron.state)
    else {
        return Ok(None);
    };
    if timing.missed_many {
        cron.warn("TooManyMissedTimes", TOO_MANY_MISSED);
    }
    let job = job_for(&cron.object, &timing.zone, due);
    if active
        .iter()
        .any(|other| other["name"] == object::name(&job))
    {
        return Ok(None);
    }
    let policy = CronJob(&cron.object).concurrency_policy();
    if policy == ConcurrencyPolicy::Forbid && !active.is_empty() {
        cron.note("JobAlreadyActive", ALREADY_ACTIVE);
        return Ok(None);
    }
    while policy == ConcurrencyPolicy::Replace
        && let Some(reference) = active.last()
    {
        delete(cron, &json!({"metadata": reference})).await?;
        active.pop();
    }
    let job = create(cron, job).await?;
    if !owned_by(&job, object::uid(&cron.object)) {
        return Ok(None);
    }
    let mut reference = json!({"apiVersion": JOBS.api_version(), "kind": JOBS.kind});
    for field in ["name", "namespace", "resourceVersion", "uid"] {
        object::copy(&job["metadata"], &mut reference, field);
    }
    active.push(reference);
    Ok(Some(due))
}

/// The name contains the scheduled minute, so that a retry can't start a second Job.
fn job_for(cron: &Value, zone: &Zone, time: i64) -> Value {
    let name = format!("{}-{}", object::name(cron), time / 60);
    let mut job = json!({"metadata": {"name": name, "ownerReferences": [owner(cron, &CRON_JOBS)]}});
    for path in ["metadata.labels", "metadata.annotations", "spec"] {
        object::copy(at(cron, "spec.jobTemplate"), &mut job, path);
    }
    object::set_annotation(&mut job, SCHEDULED_AT, &zone.rfc3339(time));
    job
}

/// Creates a Job, or returns the existing one of that name.
async fn create(cron: &Context, job: Value) -> Result<Value> {
    let name = object::name(&job).to_owned();
    let created = cron.create(&JOBS, job).await;
    match &created {
        Ok(_) => cron.note("SuccessfulCreate", &format!("Created job {name}")),
        Err(error) if error.is_conflict() => return cron.fetch(&JOBS, &name).await,
        Err(error) => cron.warn("FailedCreate", &format!("Error creating job: {error}")),
    }
    created
}

async fn delete(cron: &Context, job: &Value) -> Result<()> {
    let (name, deleted) = (object::name(job), cron.delete(&JOBS, job).await);
    match &deleted {
        Ok(true) => cron.note("SuccessfulDelete", &format!("Deleted job {name}")),
        Ok(false) => {}
        Err(error) => cron.warn("FailedDelete", &format!("Deleted job: {error}")),
    }
    deleted.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::samples::with_spec;

    #[test]
    fn only_the_last_missed_start_is_due() {
        #[rustfmt::skip]
        let table = [
            ("'* * * * *'", 59, None, 60, false),
            ("'* * * * *'", 60, Some(60), 120, false),
            ("'* * * * *'", 6059, Some(6000), 6060, false),
            ("'* * * * *'", 6060, Some(6060), 6120, true),
            ("'* * * * *', startingDeadlineSeconds: 10", 6069, Some(6060), 6120, false),
            ("'* * * * *', startingDeadlineSeconds: 10", 6070, None, 6120, false),
            ("'@every 90s'", 200, Some(180), 270, false),
            ("'0 10 * * *', timeZone: Asia/Tokyo", 4000, Some(3600), 90_000, false),
        ];
        for (spec, now, due, next, missed_many) in table {
            let found = timing(&with_spec(&format!("schedule: {spec}")), now).unwrap();
            let found = (found.due, found.next, found.missed_many);
            assert_eq!(found, (due, Some(next), missed_many), "{spec} at {now}");
        }
    }
}
