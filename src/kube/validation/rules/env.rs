//! Validation of environment variables and downward API references.

use serde_json::Value;

use super::field::{Field, Rules};
use super::names::{
    config_key, dns_label, dns_subdomain, no_backsteps, qualified_name, variable_name,
};
use kube_api::quantity::Quantity;

/// Checks `env` and `envFrom` of a container.
pub(super) fn variables(container: &Field<'_>) {
    for variable in container.items("env") {
        if variable.at("name").required("") {
            variable.at("name").format(variable_name);
        }
        value_from(&variable);
    }
    let list = container.at("envFrom");
    for source in container.items("envFrom") {
        if !source.text_at("prefix").is_empty() {
            source.at("prefix").format(variable_name);
        }
        let kinds = ["configMapRef", "secretRef"].map(|kind| source.at(kind));
        for reference in kinds.iter().filter(|kind| kind.is_set()) {
            if reference.at("name").required("") {
                reference
                    .at("name")
                    .format(|name| dns_subdomain(&super::metadata::as_prefix(name)));
            }
        }
        match kinds.iter().filter(|kind| kind.is_set()).count() {
            0 => list.invalid_as(
                &"".into(),
                "must specify one of: `configMapRef` or `secretRef`",
            ),
            1 => {}
            _ => list.invalid_as(
                &"".into(),
                "may not have more than one field specified at a time",
            ),
        }
    }
}

fn value_from(variable: &Field<'_>) {
    const FIELDS: [&str; 9] = [
        "metadata.name",
        "metadata.namespace",
        "metadata.uid",
        "spec.nodeName",
        "spec.serviceAccountName",
        "status.hostIP",
        "status.hostIPs",
        "status.podIP",
        "status.podIPs",
    ];
    let from = variable.at("valueFrom");
    if !from.is_set() {
        return;
    }
    let kinds: [(&str, Rules); 5] = [
        ("fieldRef", |field| field_ref(field, &FIELDS)),
        ("resourceFieldRef", |field| resource_ref(field, false)),
        ("configMapKeyRef", key_ref),
        ("secretKeyRef", key_ref),
        ("fileKeyRef", file_ref),
    ];
    let mut count = 0;
    for (kind, rules) in kinds {
        let source = from.at(kind);
        if source.is_set() {
            count += 1;
            rules(&source);
        }
    }
    let wrong = match count {
        0 => {
            "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`"
        }
        _ if !variable.text_at("value").is_empty() => {
            "may not be specified when `value` is not empty"
        }
        1 => return,
        _ => "may not have more than one field specified at a time",
    };
    from.invalid_as(&"".into(), wrong);
}

fn key_ref(reference: &Field<'_>) {
    reference.at("name").format(dns_subdomain);
    if reference.at("key").required("") {
        reference.at("key").format(config_key);
    }
}

/// A field of the Pod, `metadata.labels['app']` or one of `allowed`.
pub(super) fn field_ref(reference: &Field<'_>, allowed: &[&str]) {
    const KNOWN: [&str; 14] = [
        "metadata.annotations",
        "metadata.labels",
        "metadata.name",
        "metadata.namespace",
        "metadata.uid",
        "spec.nodeName",
        "spec.restartPolicy",
        "spec.serviceAccountName",
        "spec.schedulerName",
        "status.phase",
        "status.hostIP",
        "status.hostIPs",
        "status.podIP",
        "status.podIPs",
    ];
    let path = reference.at("fieldPath");
    if !reference.at("apiVersion").required("") || !path.required("") {
        return;
    }
    let version = reference.text_at("apiVersion");
    if version != "v1" {
        return path.invalid(&format!(
            "error converting fieldPath: unsupported pod version: {version}"
        ));
    }
    let text = path.text();
    let key = text
        .strip_suffix("']")
        .and_then(|text| text.split_once("['"));
    match key {
        Some(("metadata.annotations", key)) => {
            for problem in qualified_name(&key.to_lowercase()) {
                reference.invalid_as(&key.to_lowercase().into(), &problem);
            }
        }
        Some(("metadata.labels", key)) => {
            for problem in qualified_name(key) {
                reference.invalid_as(&key.into(), &problem);
            }
        }
        Some(_) => path.invalid(&format!(
            "error converting fieldPath: field label does not support subscript: {text}"
        )),
        None if text == "spec.host" => path.with_value(&"spec.nodeName".into()).one_of(allowed),
        None if !KNOWN.contains(&text) => path.invalid(&format!(
            "error converting fieldPath: field label not supported: {text}"
        )),
        None => path.one_of(allowed),
    }
}

/// Checks a `resourceFieldRef`. In a volume it must name the container.
pub(super) fn resource_ref(reference: &Field<'_>, volume: bool) {
    const RESOURCES: [&str; 6] = [
        "limits.cpu",
        "limits.ephemeral-storage",
        "limits.memory",
        "requests.cpu",
        "requests.ephemeral-storage",
        "requests.memory",
    ];
    let resource = reference.at("resource");
    let name = resource.text();
    let huge = ["requests.hugepages-", "limits.hugepages-"]
        .iter()
        .any(|prefix| name.starts_with(prefix));
    if volume && reference.text_at("containerName").is_empty() {
        reference.at("containerName").missing("");
    } else if resource.required("") && !huge {
        resource.one_of(&RESOURCES);
    }
    divisor(reference, name.split_once('.').map_or("", |(_, kind)| kind));
}

fn divisor(reference: &Field<'_>, kind: &str) {
    const SIZES: [&str; 13] = [
        "1", "1k", "1M", "1G", "1T", "1P", "1E", "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei",
    ];
    let divisor = reference.at("divisor");
    let Some(value) = divisor.quantity().filter(|value| *value != Quantity::ZERO) else {
        return;
    };
    let (allowed, of): (&[&str], &str) = match kind {
        "cpu" => (&["1m", "1"], "cpu"),
        "memory" => (&SIZES, "memory"),
        "ephemeral-storage" => (&SIZES, "local ephemeral storage"),
        _ if kind.starts_with("hugepages-") => (&SIZES, "hugepages"),
        _ => return,
    };
    if !allowed.contains(&value.to_string().as_str()) {
        let list = if kind == "cpu" {
            allowed.join(" and ")
        } else {
            allowed.join(", ")
        };
        divisor.invalid_as(
            &Value::from(reference.text_at("resource")),
            &format!("only divisor's values {list} are supported with the {of} resource"),
        );
    }
}

fn file_ref(reference: &Field<'_>) {
    reference.at("key").required_as(variable_name);
    reference.at("volumeName").required_as(dns_label);
    reference.at("path").required_as(no_backsteps);
}

/// Files with variables must be in `emptyDir` volumes.
pub(super) fn file_volumes(spec: &Field<'_>) {
    let volumes = kube_api::object::list(spec.value, "volumes");
    for variable in super::container::all(spec)
        .iter()
        .flat_map(|container| container.items("env"))
    {
        let name = variable.at("valueFrom.fileKeyRef.volumeName");
        if !name.is_set() {
            continue;
        }
        match volumes.iter().rfind(|volume| volume["name"] == *name.value) {
            None => name.not_found(""),
            Some(volume) if volume["emptyDir"].is_null() => {
                name.invalid("referenced volume must be of type emptyDir")
            }
            Some(_) => {}
        }
    }
}
