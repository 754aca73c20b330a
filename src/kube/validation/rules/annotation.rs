//! Validation of the annotations that mean something on Pods and Pod templates.

pub(super) use kube_api::security_profile::{APP_ARMOR, profile};
use serde_json::Value;

use super::container::all;
use super::field::Field;
use super::names::descending_path;

/// Followed by a container's name.
pub(super) const CONTAINER_SECCOMP: &str = "container.seccomp.security.alpha.kubernetes.io/";
pub(super) const POD_SECCOMP: &str = "seccomp.security.alpha.kubernetes.io/pod";
pub(super) const MIRROR: &str = "kubernetes.io/config.mirror";

fn keys(annotations: &Value) -> impl Iterator<Item = &String> {
    annotations
        .as_object()
        .into_iter()
        .flat_map(|map| map.keys())
}

/// Checks the annotations' values.
pub(super) fn values(annotations: &Field<'_>, spec: &Field<'_>) {
    if annotations.key(MIRROR).is_set() && spec.at("nodeName").is_empty() {
        annotations
            .key(MIRROR)
            .invalid("must set spec.nodeName if mirror pod annotation is set");
    }
    let cost = annotations.key("controller.kubernetes.io/pod-deletion-cost");
    let padded = cost.text() != "0" && cost.text().starts_with(['+', '0']);
    if cost.is_set() && (padded || cost.text().parse::<i32>().is_err()) {
        cost.invalid("must be a 32bit integer");
    }
    for key in keys(annotations.value)
        .filter(|key| *key == POD_SECCOMP || key.starts_with(CONTAINER_SECCOMP))
    {
        let name = annotations.at(key).with_value(&annotations.value[key]);
        if let Some(path) = name.text().strip_prefix("localhost/") {
            name.with_value(&path.into()).format(descending_path);
        } else if name.text() != "docker/default" && profile(name.text()).is_none() {
            name.invalid("must be a valid seccomp profile");
        }
    }
    let containers = all(spec);
    for key in keys(annotations.value) {
        let Some(container) = key.strip_prefix(APP_ARMOR) else {
            continue;
        };
        let name = annotations.key(key);
        if !containers
            .iter()
            .any(|other| other.text_at("name") == container)
        {
            name.invalid_as(&container.into(), "container not found");
        }
        if !name.is_empty() && profile(name.text()).is_none() {
            name.invalid(&format!(
                "invalid AppArmor profile name: {}",
                go::quote(name.text())
            ));
        }
    }
}

/// Some annotations of a Pod are immutable.
pub(super) fn changes(annotations: &Field<'_>) {
    for key in keys(annotations.old_value()).chain(keys(annotations.value)) {
        let what = match key.as_str() {
            MIRROR => "mirror pod annotation",
            _ if key.starts_with(APP_ARMOR) => "AppArmor annotations",
            _ => continue,
        };
        let entry = annotations.key(key);
        let verb = if entry.old_value().is_null() {
            "add"
        } else {
            "remove or update"
        };
        if entry.changed() {
            entry.forbidden(&format!("may not {verb} {what}"));
        }
    }
}

/// Profiles that are given both as an annotation and as a field must agree.
pub(super) fn profiles(annotations: &Field<'_>, spec: &Field<'_>) {
    const SECCOMP: &str = "securityContext.seccompProfile";
    const APP_ARMOR_FIELD: &str = "securityContext.appArmorProfile";
    require_same_profile(&annotations.key(POD_SECCOMP), &spec.at(SECCOMP), "seccomp");
    let of = |prefix: &str, container: &Field<'_>| {
        annotations.key(&format!("{prefix}{}", container.text_at("name")))
    };
    for container in all(spec) {
        require_same_profile(
            &of(CONTAINER_SECCOMP, &container),
            &container.at(SECCOMP),
            "seccomp",
        );
    }
    for container in all(spec)
        .iter()
        .filter(|_| spec.text_at("os.name") != "windows")
    {
        let own = container.at(APP_ARMOR_FIELD);
        let effective = if own.is_set() {
            own
        } else {
            own.with_value(spec.at(APP_ARMOR_FIELD).value)
        };
        require_same_profile(&of(APP_ARMOR, container), &effective, "apparmor");
    }
}

fn require_same_profile(annotation: &Field<'_>, field: &Field<'_>, what: &str) {
    if !annotation.is_set()
        || !matches!(
            field.text_at("type"),
            "Localhost" | "RuntimeDefault" | "Unconfined"
        )
    {
        return;
    }
    let named = match annotation.text() {
        "docker/default" => profile("runtime/default"),
        name => profile(name),
    };
    let named = named.unwrap_or_default();
    if named["type"] != field.value["type"] {
        field
            .at("type")
            .forbidden(&format!("{what} type in annotation and field must match"));
    } else if named["type"] == "Localhost" && named != *field.value {
        field.at("localhostProfile").forbidden(&format!(
            "{what} profile in annotation and field must match"
        ));
    }
}
