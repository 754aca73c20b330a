//! Validation of a Job's status. (`pkg/apis/batch/validation`, 1.37.)

use std::collections::HashSet;

use super::field::Field;
use super::status::counters;
use kube_api::object::{condition, flag, is_condition_true};

/// An update through `status`.
pub(crate) fn status(job: &Field<'_>) {
    let status = job.at("status");
    counters(&status, "active succeeded failed ready terminating");
    let uncounted = status.at("uncountedTerminatedPods");
    let mut seen = HashSet::new();
    for uid in [uncounted.items("succeeded"), uncounted.items("failed")].concat() {
        if uid.is_empty() {
            uid.invalid("must not be empty");
        } else if !seen.insert(uid.text()) {
            uid.duplicate();
        }
    }
    consistency(job, &status);
    no_regression(job, &status);
}

fn consistency(job: &Field<'_>, status: &Field<'_>) {
    let [complete, failed, failing, succeeding] =
        ["Complete", "Failed", "FailureTarget", "SuccessCriteriaMet"]
            .map(|kind| is_condition_true(job.value, kind));
    let never = |broken: bool, what: &str| {
        if broken {
            status
                .at("conditions")
                .invalid_text("", &format!("cannot set {what}"));
        }
    };
    let (start, end) = (status.at("startTime"), status.at("completionTime"));
    never(
        complete && failed,
        "Complete=True and Failed=true conditions",
    );
    never(
        complete && failing,
        "Complete=True and FailureTarget=true conditions",
    );
    if complete {
        end.required("completionTime is required for Complete jobs");
    } else if end.is_set() {
        end.invalid("cannot set completionTime when there is no Complete=True condition");
    }
    // Times in UTC sort as text.
    if end.is_set() && end.text() < start.text() {
        end.invalid("must be equal to or after `startTime`");
    }
    never(
        failed && !failing && !is_condition_true(job.old_value(), "Failed"),
        "Failed=True condition without the FailureTarget=true condition",
    );
    never(
        complete && !succeeding,
        "Complete=True condition without the SuccessCriteriaMet=true condition",
    );
    let none_left = |field: &str| {
        if (complete || failed) && status.int_at(field) > 0 {
            status
                .at(field)
                .invalid(&format!("{field}>0 is invalid for finished job"));
        }
    };
    none_left("active");
    if complete || failed {
        if !flag(job.value, "spec.suspend") || job.at("spec.completions").value != 0 {
            start.required("startTime is required for finished job");
        }
        let uncounted = status.at("uncountedTerminatedPods");
        if !uncounted.is_empty() {
            uncounted.invalid_typed("UncountedTerminatedPods", "must be empty for finished job");
        }
    }
    reported_indexes(&job.at("spec"), status);
    none_left("terminating");
    if status.at("ready").value.as_i64() > Some(status.int_at("active")) {
        status
            .at("ready")
            .invalid("cannot set more ready pods than active");
    }
    never(
        succeeding && failed,
        "SuccessCriteriaMet=True and Failed=true conditions",
    );
    never(
        succeeding && failing,
        "SuccessCriteriaMet=True and FailureTarget=true conditions",
    );
    never(
        complete && !succeeding && job.at("spec.successPolicy").is_set(),
        "Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True",
    );
}

fn reported_indexes(spec: &Field<'_>, status: &Field<'_>) {
    let (completed, failed) = (status.at("completedIndexes"), status.at("failedIndexes"));
    if !completed.changed() && !failed.changed() {
        return;
    }
    let per_index = spec.at("backoffLimitPerIndex").is_set();
    let read = |field, wanted: bool| match spec.at("completions").value.as_i64() {
        Some(count) if wanted => indexes(status, field, count),
        _ => Vec::new(),
    };
    let (good, bad) = (
        read("completedIndexes", true),
        read("failedIndexes", per_index),
    );
    if completed.is_set() && spec.text_at("completionMode") != "Indexed" {
        completed.invalid("cannot set non-empty completedIndexes when non-indexed completion mode");
    }
    if failed.is_set() && !per_index {
        failed.invalid("cannot set non-null failedIndexes when backoffLimitPerIndex is null");
    }
    let overlap = good.iter().find_map(|&(first, last)| {
        let next = bad.get(bad.partition_point(|range| range.1 < first))?;
        (next.0 <= last).then_some(first.max(next.0))
    });
    if let Some(index) = overlap {
        failed.invalid(&format!(
            "failedIndexes and completedIndexes overlap at index: {index}"
        ));
    }
}

/// Checks a list such as `1,3-5`, and returns its inclusive ranges; none if it is invalid.
pub(super) fn indexes(owner: &Field<'_>, field: &str, completions: i64) -> Vec<(i64, i64)> {
    parse_indexes(owner.text_at(field), completions).unwrap_or_else(|why| {
        owner
            .at(field)
            .invalid(&format!("error parsing {field}: {why}"));
        Vec::new()
    })
}

fn parse_indexes(text: &str, completions: i64) -> Result<Vec<(i64, i64)>, String> {
    let index = |text: &str| match text.parse::<i64>() {
        Ok(index) if index < completions => Ok(index),
        Ok(_) => Err(format!("too large index: {text:?}")),
        Err(_) => Err(format!(
            "cannot convert string to integer for index: {text:?}"
        )),
    };
    let ordered = |a: i64, b: i64| {
        (a < b)
            .then_some((a, b))
            .ok_or_else(|| format!("non-increasing order, previous: {a}, current: {b}"))
    };
    let mut ranges: Vec<(i64, i64)> = Vec::new();
    for part in text.split(',').filter(|_| !text.is_empty()) {
        let range = match part.split_once('-') {
            Some((_, last)) if last.contains('-') => {
                return Err(format!(
                    "the fragment {part:?} violates the requirement that an index interval can have at most two parts separated by '-'"
                ));
            }
            Some((first, last)) => ordered(index(first)?, index(last)?)?,
            None => (index(part)?, index(part)?),
        };
        if let Some(previous) = ranges.last() {
            ordered(previous.1, range.0)?;
        }
        ranges.push(range);
    }
    Ok(ranges)
}

/// A Job can't go back.
fn no_regression(job: &Field<'_>, status: &Field<'_>) {
    let conditions = status.at("conditions");
    let disabled =
        |kind| is_condition_true(job.old_value(), kind) && !is_condition_true(job.value, kind);
    for kind in ["Failed", "Complete", "FailureTarget"] {
        if disabled(kind) {
            conditions.invalid_text(
                "",
                &format!("cannot disable the terminal {kind}=True condition"),
            );
        }
    }
    let elastic = job.text_at("spec.completionMode") == "Indexed"
        && job.int_at("spec.completions") == job.int_at("spec.parallelism");
    for (name, may_shrink) in [("failed", false), ("succeeded", elastic)] {
        let (field, count) = (status.at(name), status.int_at(name));
        if !may_shrink && count < field.old_value().as_i64().unwrap_or(0) {
            field.invalid_as(
                &count.into(),
                &format!("cannot decrease the {name} counter"),
            );
        }
    }
    let (start, end) = (status.at("startTime"), status.at("completionTime"));
    if end.is_set() && !end.old_value().is_null() {
        end.immutable();
    }
    let resuming = disabled("Suspended")
        && condition(job.value, "Suspended").is_some_and(|now| now["status"] == "False");
    if start.changed()
        && !start.old_value().is_null()
        && !resuming
        && !flag(job.value, "spec.suspend")
    {
        start.invalid_as(
            start.value,
            "field is immutable for unsuspended job once set",
        );
    }
    if disabled("SuccessCriteriaMet") {
        conditions.invalid_text("", "cannot disable the SuccessCriteriaMet=True condition");
    }
}
