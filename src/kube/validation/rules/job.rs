//! Validation of Jobs and CronJobs. (`pkg/apis/batch/validation`, 1.37.)

use std::collections::HashSet;

use serde_json::{Value, json};

use super::field::Field;
use super::names::{dns_label, qualified_name};
use super::workload::immutable_selector;
use super::{internal, pod};
use kube_api::cron;
use kube_api::object::{at, copy, flag, int, is_condition_true, list, remove, text};
use kube_api::selector::LabelSelector;

/// A Job.
pub(crate) fn job(job: &Field<'_>) {
    let spec = job.at("spec");
    if job.old.is_none() {
        generated_selector(job);
    }
    job_spec(&spec);
    let selector = spec.at("selector");
    if !selector.is_set() {
        selector.missing("");
    }
    let before = selector.error_count();
    selector.selector();
    let sound = selector.error_count() == before;
    let labels = spec.at("template.metadata.labels");
    if sound && !LabelSelector::from_object(selector.value).matches(labels.value) {
        labels.invalid_as(labels.value, "`selector` does not match template `labels`");
    }
    if let Some(old) = job.old {
        changes(&spec, old);
    }
    let (name, last) = (job.text_at("metadata.name"), spec.int_at("completions") - 1);
    if spec.text_at("completionMode") == "Indexed" && last >= 0 {
        let host = format!("{name}-{last}");
        if !dns_label(&host).is_empty() {
            job.at("metadata.name").invalid(&format!(
                "will not able to create pod with invalid DNS label: {host}"
            ));
        }
    }
}

/// The labels by which a Job finds its Pods.
const LABELS: [(&str, &str); 4] = [
    ("controller-uid", "metadata.uid"),
    ("job-name", "metadata.name"),
    ("batch.kubernetes.io/controller-uid", "metadata.uid"),
    ("batch.kubernetes.io/job-name", "metadata.name"),
];

/// Without `manualSelector` the selector is made by the server, see
/// `strategy::job`; what a client gave may not differ from it.
fn generated_selector(job: &Field<'_>) {
    let spec = job.at("spec");
    if flag(spec.value, "manualSelector") || !spec.at("selector").is_set() {
        return;
    }
    let meta = spec.at("template.metadata");
    let labels = meta.at("labels");
    let mut wanted = json!({});
    for (label, source) in LABELS {
        let value = text(job.value, source);
        wanted[label] = value.into();
        let here = meta
            .at(&format!("labels[{label}]"))
            .with_value(labels.value);
        match labels.value.get(label).and_then(Value::as_str) {
            None => here.missing(&format!("must be '{value}'")),
            Some(found) if found != value => here.invalid(&format!("must be '{value}'")),
            Some(_) => {}
        }
    }
    let selector = spec.at("selector");
    let sound = super::check(selector.value, None, &|selector| selector.selector()).is_empty();
    if sound && !LabelSelector::from_object(selector.value).matches(&wanted) {
        selector.invalid_typed("LabelSelector", "`selector` not auto-generated");
    }
}

/// The spec of a Job, also in a CronJob.
fn job_spec(spec: &Field<'_>) {
    for field in [
        "parallelism",
        "completions",
        "activeDeadlineSeconds",
        "backoffLimit",
        "ttlSecondsAfterFinished",
        "backoffLimitPerIndex",
        "maxFailedIndexes",
    ] {
        spec.at(field).at_least(0);
    }
    let retries = spec.at("backoffLimitPerIndex");
    if spec.at("maxFailedIndexes").is_set() && !retries.is_set() {
        retries.missing("when maxFailedIndexes is specified");
    }
    if spec.at("managedBy").is_set() {
        super::ingress::domain_path(&spec.at("managedBy"));
        spec.at("managedBy").max_length(63);
    }
    let mode = spec.at("completionMode");
    mode.one_of(&["NonIndexed", "Indexed"]);
    if mode.text() == "Indexed" {
        indexed(spec);
    } else if !mode.is_set() || mode.text() == "NonIndexed" {
        for field in ["backoffLimitPerIndex", "maxFailedIndexes"] {
            if spec.at(field).is_set() {
                spec.at(field).invalid("requires indexed completion mode");
            }
        }
    }
    let failure = spec.at("podFailurePolicy");
    failure.at("rules").at_most_items(20);
    for rule in failure.items("rules") {
        failure_rule(spec, &rule);
    }
    success_policy(spec);
    let replacement = spec.at("podReplacementPolicy");
    if failure.is_set() {
        replacement.one_of(&["Failed"]);
    } else {
        replacement.one_of(&["Failed", "TerminatingOrFailed"]);
    }
    pod::template(&spec.at("template"));
    let policy = spec.at("template.spec.restartPolicy");
    match policy.text() {
        "" | "Always" => policy.missing("valid values: \"OnFailure\", \"Never\""),
        "OnFailure" if failure.is_set() => {
            policy.invalid("only \"Never\" is supported when podFailurePolicy is specified");
        }
        "OnFailure" | "Never" => {}
        _ => policy.unsupported(&["OnFailure", "Never"]),
    }
}

fn indexed(spec: &Field<'_>) {
    const COMPLETIONS_SOFT_LIMIT: i64 = 100_000;
    let completions = spec.at("completions");
    if !completions.is_set() {
        completions.missing("when completion mode is Indexed");
    }
    if spec.int_at("parallelism") > COMPLETIONS_SOFT_LIMIT {
        spec.at("parallelism").invalid(&format!(
            "must be less than or equal to {COMPLETIONS_SOFT_LIMIT} when completion mode is Indexed"
        ));
    }
    let failed = spec.at("maxFailedIndexes");
    if let Some(count) = failed.value.as_i64() {
        if completions.value.as_i64().is_some_and(|all| count > all) {
            failed.invalid("must be less than or equal to completions");
        }
        if count > COMPLETIONS_SOFT_LIMIT {
            failed.invalid(&format!(
                "must be less than or equal to {COMPLETIONS_SOFT_LIMIT}"
            ));
        }
    }
    if spec.int_at("completions") > COMPLETIONS_SOFT_LIMIT
        && spec.at("backoffLimitPerIndex").is_set()
    {
        const MESSAGE: &str = "must be less than or equal to 10000 when completions are above 100000 and used with backoff limit per index";
        failed.required("must be specified when completions is above 100000");
        for field in ["parallelism", "maxFailedIndexes"] {
            if spec.int_at(field) > 10_000 {
                spec.at(field).invalid(MESSAGE);
            }
        }
    }
}

fn failure_rule(spec: &Field<'_>, rule: &Field<'_>) {
    const ACTIONS: [&str; 4] = ["Count", "FailIndex", "FailJob", "Ignore"];
    let (action, codes) = (rule.at("action"), rule.at("onExitCodes"));
    match action.text() {
        "" => action.missing(&format!("valid values: {}", quoted(&ACTIONS))),
        "FailIndex" if !spec.at("backoffLimitPerIndex").is_set() => {
            action.invalid("requires the backoffLimitPerIndex to be set");
        }
        _ => action.one_of(&ACTIONS),
    }
    if codes.is_set() {
        exit_codes(spec, &codes);
    }
    rule.at("onPodConditions").at_most_items(20);
    for condition in rule.items("onPodConditions") {
        condition.at("type").format(qualified_name);
        condition
            .at("status")
            .required_one_of(&["False", "True", "Unknown"]);
    }
    let conditions = !rule.at("onPodConditions").is_empty();
    if codes.is_set() == conditions {
        let word = if conditions {
            "specifying both OnExitCodes and OnPodConditions is not supported"
        } else {
            "specifying one of OnExitCodes and OnPodConditions is required"
        };
        rule.invalid_text("", word);
    }
}

/// Words as Go prints a list of strings.
fn quoted(words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(|word| format!("{word:?}")).collect();
    format!("[{}]", words.join(" "))
}

fn exit_codes(spec: &Field<'_>, codes: &Field<'_>) {
    const OPERATORS: [&str; 2] = ["In", "NotIn"];
    let (operator, container) = (codes.at("operator"), codes.at("containerName"));
    if operator.is_empty() {
        operator.missing(&format!("valid values: {}", quoted(&OPERATORS)));
    } else {
        operator.one_of(&OPERATORS);
    }
    let known = ["containers", "initContainers"]
        .iter()
        .flat_map(|group| list(at(spec.value, "template.spec"), group))
        .any(|other| text(other, "name") == container.text());
    if container.is_set() && !known {
        container
            .invalid("must be one of the container or initContainer names in the pod template");
    }
    let values = codes.at("values");
    let items = codes.items("values");
    if items.is_empty() {
        values.invalid_as(values.value, "at least one value is required");
    }
    values.at_most_items(255);
    let mut seen = HashSet::new();
    for value in &items {
        let number = value.value.as_i64().unwrap_or(0);
        if number == 0 && operator.text() == "In" {
            value.invalid("must not be 0 for the In operator");
        }
        if !seen.insert(number) {
            value.duplicate();
        }
    }
    if !items.is_sorted_by_key(|value| value.value.as_i64()) {
        values.invalid("must be ordered");
    }
}

fn success_policy(spec: &Field<'_>) {
    let policy = spec.at("successPolicy");
    if !policy.is_set() {
        return;
    }
    if spec.text_at("completionMode") != "Indexed" {
        return policy.invalid_text(
            &internal::json("SuccessPolicy", policy.value),
            "requires indexed completion mode",
        );
    }
    policy
        .at("rules")
        .required("at least one rules must be specified when the successPolicy is specified");
    policy.at("rules").at_most_items(20);
    let all = spec.int_at("completions");
    for rule in policy.items("rules") {
        let count = rule.at("succeededCount");
        if !count.is_set() && !rule.at("succeededIndexes").is_set() {
            rule.missing("at least one of succeededCount or succeededIndexes must be specified");
        }
        rule.at("succeededIndexes").max_length(64 * 1024);
        let ranges = super::job_status::indexes(&rule, "succeededIndexes", all);
        count.at_least(0);
        if rule.int_at("succeededCount") > all {
            count.invalid(&format!(
                "must be less than or equal to {all} (the number of specified completions)"
            ));
        }
        let listed: i64 = ranges.iter().map(|(first, last)| last - first + 1).sum();
        if rule.at("succeededIndexes").is_set() && rule.int_at("succeededCount") > listed {
            count.invalid(&format!("must be less than or equal to {listed} (the number of indexes in the specified succeededIndexes field)"));
        }
    }
}

/// Checks a Job's immutable fields.
fn changes(spec: &Field<'_>, old: &Value) {
    let completions = spec.at("completions");
    if spec.text_at("completionMode") != "Indexed" {
        completions.immutable();
    } else if completions.changed()
        && completions.is_set()
        && completions.value != at(spec.value, "parallelism")
    {
        completions.invalid("can only be modified in tandem with spec.parallelism");
    }
    immutable_selector(&spec.at("selector"));
    let idle = at(old, "status.startTime").is_null() || is_condition_true(old, "Suspended");
    if flag(old, "spec.suspend") && idle && int(old, "status.active").unwrap_or(0) == 0 {
        suspended(&spec.at("template.spec"));
    } else {
        spec.at("template").immutable_typed("PodTemplateSpec");
    }
    spec.at("completionMode").immutable();
    spec.at("podFailurePolicy")
        .immutable_typed("*PodFailurePolicy");
    spec.at("backoffLimitPerIndex").immutable();
    spec.at("managedBy").immutable();
    spec.at("successPolicy").immutable_typed("*SuccessPolicy");
}

/// The scheduling constraints and resources of a suspended Job's Pods may change.
fn suspended(spec: &Field<'_>) {
    let mut allowed = spec.old_value().clone();
    for field in [
        "affinity.nodeAffinity",
        "nodeSelector",
        "tolerations",
        "schedulingGates",
    ] {
        copy(spec.value, &mut allowed, field);
    }
    for group in ["containers", "initContainers"] {
        for (old, new) in
            kube_api::defaults::items_mut(&mut allowed, group).zip(list(spec.value, group))
        {
            copy(new, old, "resources");
        }
    }
    let [allowed, wanted] = [allowed, spec.value.clone()].map(|mut spec| {
        if spec["affinity"] == json!({}) {
            remove(&mut spec, "affinity");
        }
        spec
    });
    if allowed != wanted {
        spec.invalid_typed("PodSpec", "field is immutable");
    }
}

/// A CronJob.
pub(crate) fn cron_job(job: &Field<'_>) {
    let spec = job.at("spec");
    let schedule = spec.at("schedule");
    if schedule.declared().required("") {
        schedule.format(cron::syntax_error);
        if schedule.text().contains("TZ") {
            schedule.invalid("cannot use TZ or CRON_TZ in schedule, use timeZone field instead");
        }
    }
    spec.at("startingDeadlineSeconds").at_least(0);
    time_zone(&spec.at("timeZone"));
    let policy = spec.at("concurrencyPolicy");
    if policy.required("") {
        policy.one_of(&["Allow", "Forbid", "Replace"]);
    }
    let template = spec.at("jobTemplate.spec");
    job_spec(&template);
    if template.at("selector").is_set() {
        template
            .at("selector")
            .invalid_typed("LabelSelector", "`selector` will be auto-generated");
    }
    if flag(template.value, "manualSelector") {
        template.at("manualSelector").unsupported(&["nil", "false"]);
    }
    spec.at("successfulJobsHistoryLimit").at_least(0);
    spec.at("failedJobsHistoryLimit").at_least(0);
    let name = job.at("metadata.name");
    if job.old.is_none() && name.text().len() > 52 {
        name.invalid("must be no more than 52 characters");
    }
}

fn time_zone(zone: &Field<'_>) {
    if !zone.is_set() {
        return;
    }
    let name = zone.text();
    if name.is_empty() {
        zone.invalid("timeZone must be nil or non-empty string");
    } else if name.eq_ignore_ascii_case("Local") {
        zone.invalid(
            "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones",
        );
    } else if cron::Zone::from_name(name).is_none() {
        zone.invalid(&format!("unknown time zone {name}"));
    }
}
