//! Validation of probes and lifecycle hooks.

use super::container::Pod;
use super::field::Field;
use super::format::port_name;
use super::names::header_name;
use kube_api::object::int;

/// Checks the three probes of a container.
pub(super) fn probes(container: &Field<'_>, pod: &Pod<'_>) {
    for name in ["livenessProbe", "readinessProbe", "startupProbe"] {
        let probe = container.at(name);
        if !probe.is_set() {
            continue;
        }
        handler(&probe, pod, &["exec", "httpGet", "tcpSocket", "grpc"]);
        for number in [
            "initialDelaySeconds",
            "timeoutSeconds",
            "periodSeconds",
            "successThreshold",
            "failureThreshold",
        ] {
            probe.at(number).at_least(0);
        }
        let grace = probe.at("terminationGracePeriodSeconds");
        if grace.value.as_i64().is_some_and(|seconds| seconds <= 0) {
            grace.invalid("must be greater than 0");
        }
        if name == "readinessProbe" {
            if grace.is_set() {
                grace.invalid("must not be set for readinessProbes");
            }
        } else if probe.int_at("successThreshold") != 1 {
            probe.at("successThreshold").invalid("must be 1");
        }
    }
}

/// Checks `postStart` and `preStop`.
pub(super) fn lifecycle(container: &Field<'_>, pod: &Pod<'_>) {
    for hook in ["lifecycle.postStart", "lifecycle.preStop"] {
        let hook = container.at(hook);
        if hook.is_set() {
            handler(&hook, pod, &["exec", "httpGet", "tcpSocket", "sleep"]);
        }
    }
}

fn handler(hook: &Field<'_>, pod: &Pod<'_>, kinds: &[&str]) {
    let mut found = false;
    for kind in kinds {
        let action = hook.at(kind);
        if !action.is_set() {
            continue;
        }
        if found {
            action.forbidden("may not specify more than 1 handler type");
            continue;
        }
        found = true;
        match *kind {
            "exec" => {
                action.at("command").required("");
            }
            "httpGet" => http_get(&action),
            "sleep" => sleep(&action, pod),
            _ => port(&action.at("port")),
        }
    }
    if !found {
        hook.missing("must specify a handler type");
    }
}

fn http_get(get: &Field<'_>) {
    get.at("path").required("");
    port(&get.at("port"));
    get.at("scheme").one_of(&["HTTP", "HTTPS"]);
    for header in get.items("httpHeaders") {
        get.at("httpHeaders")
            .with_value(header.at("name").value)
            .format(header_name);
    }
}

fn sleep(action: &Field<'_>, pod: &Pod<'_>) {
    let most = int(pod.spec, "terminationGracePeriodSeconds").unwrap_or(0);
    let seconds = action.int_at("seconds");
    if !(0..=most).contains(&seconds) {
        action.invalid_as(
            &seconds.into(),
            &format!("must be non-negative and less than terminationGracePeriodSeconds ({most})"),
        );
    }
}

/// A port by number or name; a missing one counts as 0.
pub(super) fn port(port: &Field<'_>) {
    if port.value.is_string() {
        port.format(port_name);
    } else if !(1..=65535).contains(&port.value.as_i64().unwrap_or(0)) {
        port.invalid_as(
            &port.value.as_i64().unwrap_or(0).into(),
            "must be between 1 and 65535, inclusive",
        );
    }
}
