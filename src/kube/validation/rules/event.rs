//! Validation of Events and Leases. (`pkg/apis/{core,coordination}/validation`, 1.37.)

use super::field::Field;
use super::qualified_name;

/// An Event as it is stored. `strict` is the newer API's check of a new one.
pub(crate) fn event(event: &Field<'_>, strict: bool) {
    let (own, about) = (
        event.text_at("metadata.namespace"),
        event.at("involvedObject.namespace"),
    );
    let newer = !event.at("eventTime").is_empty();
    let fits = match about.text() {
        "" => matches!(own, "" | "default") || (newer && own == "kube-system"),
        namespace => newer || own == namespace,
    };
    if !fits {
        about.invalid("does not match event.namespace");
    }
    if newer {
        let name = if strict {
            "reportingController"
        } else {
            "reportingComponent"
        };
        let reporter = event.at("reportingComponent").with_path(name);
        reporter.required("");
        reporter.format(qualified_name);
        for (field, most) in [
            ("reportingInstance", 128),
            ("action", 128),
            ("reason", 128),
            ("message", 1024),
        ] {
            let field = event.at(field);
            if most < 1024 {
                field.required("");
            }
            if field.text().len() > most {
                let why = format!("can have at most {most} characters");
                field.invalid_as(&"".into(), &why);
            }
        }
    }
    if strict {
        events_v1_rules(event);
    }
}

/// What `events.k8s.io` requires in addition.
fn events_v1_rules(event: &Field<'_>) {
    let series = event.at("series");
    if series.is_set() && (event.old.is_none() || series.changed()) {
        if series.int_at("count") < 2 {
            series
                .at("count")
                .invalid_as(&"".into(), "should be at least 2");
        }
        series.require_fields(&["lastObservedTime"]);
    }
    for (field, kind) in [
        ("involvedObject", "ObjectReference"),
        ("reason", "s"),
        ("message", "s"),
        ("source", "EventSource"),
        ("firstTimestamp", "t"),
        ("lastTimestamp", "t"),
        ("count", "i"),
        ("type", "s"),
        ("eventTime", "t"),
        ("action", "s"),
        ("related", "*ObjectReference"),
    ] {
        event.at(field).immutable_typed(kind);
    }
    event
        .at("reportingComponent")
        .with_path("reportingController")
        .immutable();
    event.at("reportingInstance").immutable();
    if event.old.is_none() {
        event.at("eventTime").required("");
        let kind = event.text_at("type");
        if !matches!(kind, "Normal" | "Warning") {
            let why = format!("has invalid value: {kind}");
            event.at("type").invalid_as(&"".into(), &why);
        }
        for field in ["firstTimestamp", "lastTimestamp", "count", "source"] {
            if !event.at(field).is_empty() {
                event.at(field).invalid_as(&"".into(), "needs to be unset");
            }
        }
    }
}

/// A Lease.
pub(crate) fn lease(lease: &Field<'_>) {
    let spec = lease.at("spec");
    let seconds = spec.at("leaseDurationSeconds");
    if seconds.value.as_i64().is_some_and(|seconds| seconds <= 0) {
        seconds.invalid("must be greater than 0");
    }
    spec.at("leaseTransitions").at_least(0);
}
