//! PodSecurity: applies the Pod Security Standards that a namespace's labels choose.
//!
//! Source: `k8s.io/pod-security-admission` (0.37).

use std::collections::BTreeMap;

use kube_api::object::{self, at, strings, text};
use kube_api::resources::{NAMESPACES, PODS};
use serde_json::Value;
use validation::FieldError;

use super::{Request, Verdict};
use crate::config_file::{self, aggregate};
use crate::references::containers;
use crate::status::Failure;

mod checks;

/// The resources that the plugin looks at.
pub(crate) const RESOURCES: &str = "namespaces pods pods/ephemeralcontainers podtemplates \
    replicationcontrollers replicasets deployments statefulsets daemonsets jobs cronjobs";
const PREFIX: &str = "pod-security.kubernetes.io/";
const MODES: [&str; 3] = ["enforce", "audit", "warn"];
const LATEST: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Level {
    Privileged,
    Baseline,
    Restricted,
}

/// A level as a minor version of Kubernetes defined it.
#[derive(Clone, Copy, PartialEq)]
struct Standard {
    level: Level,
    minor: u32,
}

impl std::fmt::Display for Standard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let level = ["privileged", "baseline", "restricted"][self.level as usize];
        match self.minor {
            LATEST => write!(f, "{level}:latest"),
            minor => write!(f, "{level}:v1.{minor}"),
        }
    }
}

/// A standard for each of [`MODES`], and the errors in the settings that chose them.
type Policy = ([Standard; 3], Vec<FieldError>);

/// Overrides standards with the settings `{prefix}MODE` and `{prefix}MODE-version`.
fn parse(
    mut standards: [Standard; 3],
    settings: &Value,
    prefix: &str,
    path: fn(&str) -> String,
) -> Policy {
    let mut errors = Vec::new();
    let mut invalid =
        |key: &str, detail| errors.push(FieldError::invalid(path(key), &settings[key], detail));
    for (mode, standard) in MODES.into_iter().zip(&mut standards) {
        let key = format!("{prefix}{mode}");
        standard.level = match settings[&key].as_str() {
            None => standard.level,
            Some("privileged") => Level::Privileged,
            Some("baseline") => Level::Baseline,
            Some("restricted") => Level::Restricted,
            Some(_) => {
                invalid(&key, "must be one of privileged, baseline, restricted");
                if mode == "enforce" {
                    Level::Restricted
                } else {
                    Level::Privileged
                }
            }
        };
        let key = format!("{key}-version");
        if let Some(version) = settings[&key].as_str() {
            standard.minor = version.trim_start_matches("v1.").parse().unwrap_or(LATEST);
            if version != "latest" && version != format!("v1.{}", standard.minor) {
                invalid(&key, "must be \"latest\" or \"v1.x\"");
                standard.minor = LATEST;
            }
        }
    }
    (standards, errors)
}

fn defaults(config: &Value) -> Policy {
    let open = Standard {
        level: Level::Privileged,
        minor: LATEST,
    };
    parse([open; 3], &config["defaults"], "", str::to_owned)
}

fn policy(config: &Value, namespace: &Value) -> Policy {
    let labels = at(namespace, "metadata.labels");
    let ([enforce, audit, mut warn], errors) = parse(defaults(config).0, labels, PREFIX, |key| {
        format!("metadata.labels[{key}]")
    });
    if has_label(namespace, "enforce")
        && !has_label(namespace, "warn")
        && enforce.level > warn.level
    {
        warn.level = enforce.level;
        if !has_label(namespace, "warn-version") {
            warn.minor = enforce.minor;
        }
    }
    ([enforce, audit, warn], errors)
}

fn has_label(namespace: &Value, name: &str) -> bool {
    at(namespace, "metadata.labels")[format!("{PREFIX}{name}")].is_string()
}

fn is_exempt(config: &Value, list: &str, name: &str) -> bool {
    !name.is_empty() && strings(&config["exemptions"], list).any(|exempt| exempt == name)
}

/// Checks a PodSecurityConfiguration, which may be null.
pub(crate) fn check_config(config: &Value) -> Result<(), String> {
    let versions = [
        "pod-security.admission.config.k8s.io/v1",
        "pod-security.admission.config.k8s.io/v1beta1",
        "pod-security.admission.config.k8s.io/v1alpha1",
    ];
    if !config.is_null() {
        config_file::check_type(config, "PodSecurityConfiguration", &versions)
            .map_err(|e| format!("couldn't init admission plugin \"PodSecurity\": {e}"))?;
    }
    // Unlike a label's error, this one doesn't repeat the value.
    let brief = |error: &FieldError| {
        let detail = error.message.rsplit(": ").next().unwrap_or("");
        format!("{}: {detail}", error.field)
    };
    let errors: Vec<String> = defaults(config).1.iter().map(brief).collect();
    aggregate(&errors).map_err(|e| format!("failed to initialize admission plugin \"PodSecurity\": PodSecurity configuration error: {e}"))
}

pub(crate) async fn validate(request: &Request<'_>, new: &Value) -> Verdict {
    let config = &request.app.admission.configs["PodSecurity"];
    let pod = match request.resource.plural.as_str() {
        "namespaces" => return validate_namespace(request, config, new).await,
        "pods" => new,
        "podtemplates" => &new["template"],
        "cronjobs" => at(new, "spec.jobTemplate.spec.template"),
        _ => at(new, "spec.template"),
    };
    let annotate =
        |key: &str, value: &str| request.notes.annotate(&format!("{PREFIX}{key}"), value);
    for (reason, list, name) in [
        ("namespace", "namespaces", request.namespace),
        ("user", "usernames", &request.user.name),
        (
            "runtimeClass",
            "runtimeClasses",
            text(pod, "spec.runtimeClassName"),
        ),
    ] {
        if is_exempt(config, list, name) {
            annotate("exempt", reason);
            return Ok(());
        }
    }
    let is_pod = request.resource.is(&PODS);
    let images = |pod| {
        containers(pod)
            .into_iter()
            .map(|container| &container["image"])
    };
    if is_pod && images(request.old).eq(images(new)) {
        return Ok(());
    }
    let namespace = request
        .find(&NAMESPACES, request.namespace)
        .await?
        .unwrap_or_default();
    let ([enforce, audit, warn], _) = policy(config, &namespace);
    let violations = |standard: Standard| {
        let all: Vec<String> = checks::evaluate(standard, pod)
            .iter()
            .map(|(reason, detail)| format!("{reason} ({detail})"))
            .collect();
        (!all.is_empty()).then(|| format!("PodSecurity \"{standard}\": {}", all.join(", ")))
    };
    if let Some(found) = violations(audit) {
        annotate("audit-violations", &format!("would violate {found}"));
    }
    if is_pod {
        annotate("enforce-policy", &enforce.to_string());
        if let Some(found) = violations(enforce) {
            return Err(request.forbidden(format!("violates {found}")));
        }
    }
    if let Some(found) = violations(warn) {
        request.notes.warn(format!("would violate {found}"));
    }
    Ok(())
}

/// Validates a namespace's labels, and warns about the Pods that a stricter level would refuse.
async fn validate_namespace(request: &Request<'_>, config: &Value, namespace: &Value) -> Verdict {
    let name = request.name.as_str();
    let (standards @ [enforce, ..], errors) = policy(config, namespace);
    let ([before, ..], old_errors) = policy(config, request.old);
    if !errors.is_empty() && aggregate(&errors) != aggregate(&old_errors) {
        return Err(Failure::invalid(&NAMESPACES, name, &errors));
    }
    let stricter = enforce.level != Level::Privileged
        && (enforce.level > before.level || enforce.minor != before.minor);
    if is_exempt(config, "namespaces", name) {
        let chosen = MODES
            .iter()
            .zip(standards)
            .filter(|(mode, own)| own.level != Level::Privileged && has_label(namespace, mode));
        let chosen: Vec<String> = chosen.map(|(mode, own)| format!("{mode}={own}")).collect();
        if (stricter || request.is_create())
            && !chosen.is_empty()
            && standards != defaults(config).0
        {
            request.notes.warn(format!("namespace {name:?} is exempt from Pod Security, and the policy ({}) will be ignored", chosen.join(", ")));
        }
    } else if stricter && !request.is_create() {
        let pods = request
            .app
            .synced_cache(&PODS)
            .await?
            .list(&PODS.key_prefix(name))
            .items;
        let mut by_reasons = BTreeMap::<String, Vec<&str>>::new();
        for pod in pods
            .iter()
            .filter(|pod| !is_exempt(config, "runtimeClasses", text(pod, "spec.runtimeClassName")))
        {
            let reasons: Vec<&str> = checks::evaluate(enforce, pod)
                .iter()
                .map(|found| found.0)
                .collect();
            if !reasons.is_empty() {
                by_reasons
                    .entry(reasons.join(", "))
                    .or_default()
                    .push(object::name(pod));
            }
        }
        let mut warnings: Vec<String> = by_reasons
            .iter()
            .map(|(reasons, names)| match names.len() - 1 {
                0 => format!("{}: {reasons}", names[0]),
                1 => format!("{} (and 1 other pod): {reasons}", names[0]),
                others => format!("{} (and {others} other pods): {reasons}", names[0]),
            })
            .collect();
        warnings.sort();
        if !warnings.is_empty() {
            request.notes.warn(format!("existing pods in namespace {name:?} violate the new PodSecurity enforce level \"{enforce}\""));
        }
        request.notes.warnings.lock().extend(warnings);
    }
    Ok(())
}
