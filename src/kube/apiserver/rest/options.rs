//! Parses and validates the options of write requests. Unknown values are rejected, so that a
//! misspelt dry run can't make a real change.
//!
//! Source: apimachinery `apis/meta/v1/validation` (0.37).

use kube_api::object::{self, list, set, text};
use serde_json::{Value, json};
use validation::FieldError;

use super::Context;
use super::codec::{not_registered, parse};
use crate::request::parse_bool;
use crate::status::Failure;

/// The longest name of a field manager in bytes.
const MAX_MANAGER_BYTES: usize = 128;

pub(super) fn fail_if_any(kind: &'static str, errors: &[FieldError]) -> Result<(), Failure> {
    if errors.is_empty() {
        return Ok(());
    }
    Err(Failure::invalid_kind("meta.k8s.io", kind, "", errors))
}

fn dry_run(values: &Value) -> Option<FieldError> {
    let known = values
        .as_array()
        .is_none_or(|values| values.iter().all(|value| value == "All"));
    (!known).then(|| FieldError {
        reason: "FieldValueNotSupported",
        field: "dryRun".to_owned(),
        message: format!("Unsupported value: {values}: supported values: \"All\""),
    })
}

/// Checks the query of a request that creates, updates or patches.
pub(crate) fn check(context: &Context) -> Result<(), Failure> {
    let query = &context.query;
    let kind = match context.info.verb.as_str() {
        "create" => "CreateOptions",
        "update" => "UpdateOptions",
        "patch" => "PatchOptions",
        _ => return Ok(()),
    };
    let mut errors = Vec::new();
    let manager = query.get("fieldManager").unwrap_or("");
    if kind == "PatchOptions" {
        if context.content_type != super::patch::APPLY {
            if !query.all("force").is_empty() {
                let why = "may not be specified for non-apply patch";
                errors.push(FieldError::forbidden("force", why));
            }
        } else if manager.is_empty() {
            let why = "is required for apply patch";
            errors.push(FieldError::required("fieldManager", why));
        }
    }
    if manager.len() > MAX_MANAGER_BYTES {
        errors.push(FieldError {
            reason: "FieldValueTooLong",
            field: "fieldManager".to_owned(),
            message: format!("Too long: may not be more than {MAX_MANAGER_BYTES} bytes"),
        });
    }
    for (at, c) in manager
        .char_indices()
        .filter(|(_, c)| c.is_control())
        .take(MAX_MANAGER_BYTES)
    {
        let why = format!(
            "invalid character U+{:04X} (at position {at})",
            u32::from(c)
        );
        errors.push(FieldError::invalid("fieldManager", &manager.into(), &why));
    }
    errors.extend(dry_run(&json!(query.all("dryRun"))));
    let strictness = ["", "Ignore", "Strict", "Warn"];
    let wanted = query.get("fieldValidation").unwrap_or("");
    if !strictness.contains(&wanted) {
        errors.push(FieldError::unsupported(
            "fieldValidation",
            wanted,
            &strictness,
        ));
    }
    fail_if_any(kind, &errors)
}

/// The checked `DeleteOptions` of a request: its body or, if it has none, its query.
pub(crate) fn for_deletion(context: &Context, bytes: &[u8]) -> Result<Value, Failure> {
    let options = if bytes.is_empty() {
        from_query(context)?
    } else {
        let mut options = parse(context, bytes)?;
        let kind = text(&options, "kind");
        if !matches!(kind, "" | "DeleteOptions") {
            let version = match text(&options, "apiVersion") {
                "" => "meta.k8s.io/v1",
                version => version,
            };
            return Err(Failure::bad_request(not_registered(version, kind)));
        }
        kube_api::schema::decode_as(&kube_api::schema::delete_options(), &mut options)
            .map_err(|error| Failure::bad_request(error.to_string()))?;
        options["kind"] = "DeleteOptions".into();
        kube_api::object::set_default(&mut options, "apiVersion", "meta.k8s.io/__internal".into());
        context.notes.record_body(&options);
        options
    };
    check_deletion(&options)?;
    Ok(options)
}

/// Parses the `resourceVersion` of a query into an etcd revision; 0 if it is empty.
pub(super) fn resource_version(text: &str) -> Result<i64, Failure> {
    match go::strconv::parse_u64(text.as_bytes(), 10) {
        Ok(revision) => Ok(revision.try_into().unwrap_or(i64::MAX)),
        Err(_) if text.is_empty() => Ok(0),
        Err(error) => Err(Failure::storage(format!(
            "resourceVersion: Invalid value: {}: {error}",
            go::quote(text)
        ))),
    }
}

fn from_query(context: &Context) -> Result<Value, Failure> {
    let query = &context.query;
    let mut options = json!({});
    if let Some(seconds) = query.get("gracePeriodSeconds") {
        let seconds: i64 = go::strconv::parse_i64(seconds.as_bytes(), 10)
            .map_err(|error| Failure::bad_request(error.to_string()))?;
        set(&mut options, "gracePeriodSeconds", json!(seconds));
    }
    if let Some(policy) = query.all("propagationPolicy").first() {
        set(&mut options, "propagationPolicy", json!(policy));
    }
    if let Some(orphan) = query.all("orphanDependents").first() {
        set(&mut options, "orphanDependents", json!(parse_bool(orphan)));
    }
    for field in ["uid", "resourceVersion"] {
        if let Some(value) = query.all(field).first() {
            options["preconditions"][field] = json!(value);
        }
    }
    let dry = query.all("dryRun");
    if !dry.is_empty() {
        set(&mut options, "dryRun", json!(dry));
    }
    Ok(options)
}

/// Checks `DeleteOptions`, wherever they come from.
pub(crate) fn check_deletion(options: &Value) -> Result<(), Failure> {
    let mut errors = Vec::new();
    if let Some(policy) = options.get("propagationPolicy").filter(|p| !p.is_null()) {
        if options
            .get("orphanDependents")
            .is_some_and(Value::is_boolean)
        {
            errors.push(FieldError::invalid(
                "propagationPolicy",
                policy,
                "orphanDependents and deletionPropagation cannot be both set",
            ));
        }
        let known = ["Foreground", "Background", "Orphan"];
        let policy = policy.as_str().unwrap_or("");
        if !known.contains(&policy) {
            errors.push(FieldError::unsupported(
                "propagationPolicy",
                policy,
                &["Foreground", "Background", "Orphan", "nil"],
            ));
        }
    }
    errors.extend(dry_run(object::at(options, "dryRun")));
    fail_if_any("DeleteOptions", &errors)
}

/// Whether a deletion is a dry run.
pub(crate) fn is_dry_run(options: &Value) -> bool {
    !list(options, "dryRun").is_empty()
}

/// Checks the options of a request for a container's log.
pub(crate) fn check_log(context: &Context) -> Result<(), Failure> {
    let (query, mut errors) = (&context.query, Vec::new());
    for (name, least, why) in [
        ("tailLines", 0, "must be greater than or equal to 0"),
        ("limitBytes", 1, "must be greater than 0"),
        ("sinceSeconds", 1, "must be greater than 0"),
    ] {
        let Some(given) = query.get(name) else {
            continue;
        };
        let number = go::strconv::parse_i64(given.as_bytes(), 10)
            .map_err(|error| Failure::bad_request(error.to_string()))?;
        if name == "sinceSeconds" && query.get("sinceTime").is_some() {
            let why = "at most one of `sinceTime` or `sinceSeconds` may be specified";
            errors.push(FieldError::forbidden("[]", why));
        } else if number < least {
            errors.push(FieldError::invalid(name, &number.into(), why));
        }
    }
    if errors.is_empty() {
        return Ok(());
    }
    Err(Failure::invalid_kind(
        "",
        "PodLogOptions",
        &context.info.name,
        &errors,
    ))
}
