//! Validates Kubernetes names in a lab file: objects, conditions and etcd keys.

use kube_api::resources::Registry;

use crate::{
    diagnostic::{did_you_mean, nearest},
    table::Table,
};

/// The conditions of built-in kinds that people wait for.
const CONDITIONS: [&str; 8] = [
    "Available",
    "Ready",
    "Complete",
    "Failed",
    "Progressing",
    "PodScheduled",
    "Approved",
    "Established",
];

/// Whether `kind` can name a CustomResourceDefinition: `PLURAL.GROUP`, in a group that isn't built
/// in.
pub fn is_custom(kind: &str) -> bool {
    kind.split_once('.').is_some_and(|(_, group)| {
        group.contains('.') && Registry::builtin().iter().all(|one| one.group != group)
    })
}

/// Reports `reference`, the value of `key`, unless it is `kind/name` with a known kind.
pub fn require_object(table: &Table<'_>, key: &str, reference: &str) {
    let parts = reference.split_once('/');
    let is_one =
        |(kind, name): &(&str, &str)| !kind.is_empty() && !name.is_empty() && !name.contains('/');
    let Some((kind, _)) = parts.filter(is_one) else {
        table.error(
            key,
            "lab::object",
            &format!("`{reference}` is not an object reference"),
            "expected kind/name, as in deploy/web",
        );
        return;
    };
    if Registry::builtin().by_name(kind).is_none() && !is_custom(kind) {
        let known = Registry::builtin().iter().flat_map(|one| one.names());
        let known: Vec<&str> = known.collect();
        table.error(
            key,
            "lab::kind",
            &format!("`{kind}` is not a known kind"),
            &did_you_mean(
                kind,
                &known,
                "expected a name from `kubectl api-resources`, as in deploy/web",
            ),
        );
    }
}

/// Reports `name`, the value of the key `namespace`, unless a namespace can have that name.
pub(crate) fn require_namespace(table: &Table<'_>, name: &str) {
    let is_allowed = |one| matches!(one, 'a'..='z' | '0'..='9' | '-');
    if !(1..=63).contains(&name.len())
        || !name.chars().all(is_allowed)
        || name.trim_matches('-') != name
    {
        let message = format!("`{name}` is not a valid name for a namespace");
        let label = "expected at most 63 lowercase letters, digits and hyphens between them";
        table.error("namespace", "lab::object", &message, label);
    }
}

/// Reports a likely typo of a built-in condition. Other names pass, as any kind can add its own.
pub(crate) fn require_condition(table: &Table<'_>, condition: &str) {
    let name = condition.split('=').next().unwrap_or_default();
    if CONDITIONS
        .iter()
        .any(|known| known.eq_ignore_ascii_case(name))
    {
        return;
    }
    if let Some(near) = nearest(name, &CONDITIONS) {
        table.error(
            "condition",
            "lab::condition",
            &format!("unknown condition `{name}`"),
            &format!("did you mean `{near}`?"),
        );
    }
}

/// Reports each of `etcd_keys`, the value of `key`, that doesn't start with a slash.
pub fn require_etcd_keys(table: &Table<'_>, key: &str, etcd_keys: &[String]) {
    for name in etcd_keys.iter().filter(|name| !name.starts_with('/')) {
        let message = format!("`{name}` is not a Kubernetes key");
        let label = "expected /registry/<resource>/<namespace>/<name>";
        table.error(key, "lab::key", &message, label);
    }
}
