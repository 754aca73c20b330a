//! Jobs and CronJobs.

use super::page::{Page, capitalized_bool, count, date, or_none, value_or};
use super::pod;
use kube_api::object::{list, text};
use kube_api::selector::selector_text;
use serde_json::Value;

pub(super) fn job(page: &mut Page, object: &Value) {
    let (spec, status) = (&object["spec"], &object["status"]);
    page.name(object);
    page.field("Selector", selector_text(&spec["selector"]));
    page.meta(object);
    pod::controlled_by(page, object);
    page.optional_field("Parallelism", &spec["parallelism"]);
    page.field("Completions", value_or(&spec["completions"], "<unset>"));
    page.optional_field("Completion Mode", &spec["completionMode"]);
    page.optional_field("Suspend", &spec["suspend"]);
    page.optional_field("Backoff Limit", &spec["backoffLimit"]);
    page.optional_field(
        "TTL Seconds After Finished",
        &spec["ttlSecondsAfterFinished"],
    );
    let (began, ended) = (text(status, "startTime"), text(status, "completionTime"));
    if !began.is_empty() {
        page.field("Start Time", date(began));
    }
    if !ended.is_empty() {
        page.field("Completed At", date(ended));
    }
    if let (Some(began), Some(ended)) = (kube_api::time::parse(began), kube_api::time::parse(ended))
    {
        page.field("Duration", kube_api::time::human_duration(ended - began));
    }
    deadline(page, spec);
    let ready = match &status["ready"] {
        Value::Null => String::new(),
        ready => format!(" ({ready} Ready)"),
    };
    page.field(
        "Pods Statuses",
        format_args!(
            "{} Active{ready} / {} Succeeded / {} Failed",
            count(status, "active"),
            count(status, "succeeded"),
            count(status, "failed")
        ),
    );
    if text(spec, "completionMode") == "Indexed" {
        page.field(
            "Completed Indexes",
            indexes(text(status, "completedIndexes")),
        );
    }
    pod::template(page, &spec["template"]);
}

fn deadline(page: &mut Page, spec: &Value) {
    if let Some(seconds) = spec["activeDeadlineSeconds"].as_i64() {
        page.field("Active Deadline Seconds", format_args!("{seconds}s"));
    }
}

/// At most some 50 bytes, cut after a comma.
fn indexes(all: &str) -> String {
    let comma = all.get(50..).and_then(|rest| rest.find(','));
    match comma {
        Some(at) => format!("{}...", &all[..50 + at + 1]),
        None => or_none(all.to_owned()),
    }
}

pub(super) fn cron_job(page: &mut Page, object: &Value) {
    let (spec, status) = (&object["spec"], &object["status"]);
    let unset = |value: &Value| value_or(value, "<unset>");
    page.name(object);
    page.meta(object);
    page.field("Schedule", text(spec, "schedule"));
    page.field("Concurrency Policy", text(spec, "concurrencyPolicy"));
    page.field(
        "Suspend",
        spec["suspend"]
            .as_bool()
            .map_or("<unset>", capitalized_bool),
    );
    page.field("Time Zone", unset(&spec["timeZone"]));
    page.field(
        "Successful Job History Limit",
        unset(&spec["successfulJobsHistoryLimit"]),
    );
    page.field(
        "Failed Job History Limit",
        unset(&spec["failedJobsHistoryLimit"]),
    );
    let late = spec["startingDeadlineSeconds"].as_i64();
    let late = late.map_or("<unset>".to_owned(), |seconds| format!("{seconds}s"));
    page.field("Starting Deadline Seconds", late);
    let job = &spec["jobTemplate"]["spec"];
    page.field(
        "Selector",
        if job["selector"].is_null() {
            "<unset>".to_owned()
        } else {
            selector_text(&job["selector"])
        },
    );
    page.field("Parallelism", unset(&job["parallelism"]));
    page.field("Completions", unset(&job["completions"]));
    deadline(page, job);
    pod::template(page, &job["template"]);
    page.field(
        "Last Schedule Time",
        match text(status, "lastScheduleTime") {
            "" => "<unset>".to_owned(),
            time => date(time),
        },
    );
    let active: Vec<&str> = list(status, "active")
        .iter()
        .map(|job| text(job, "name"))
        .collect();
    page.field("Active Jobs", or_none(active.join(", ")));
}
