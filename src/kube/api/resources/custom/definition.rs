//! The CustomResourceDefinition itself: its defaults, its table row and its status.

use serde_json::{Value, json};

use crate::defaults::{field, items_mut};
use crate::object::{
    self, at, condition, flag, is_condition_true, list, set, set_default, strings, text,
};
use crate::schema::structural::{PRESERVE_UNKNOWN, rewrite};
use crate::strategy::{WriteContext, status_only};

/// The annotation that a definition in one of Kubernetes' own groups needs.
pub const APPROVAL: &str = "api-approved.kubernetes.io";

/// The reason and message of the approval condition; `None` if the group needs no approval.
pub fn approval(definition: &Value) -> Option<(&'static str, String)> {
    let group = format!(".{}", text(definition, "spec.group"));
    if !group.ends_with(".k8s.io") && !group.ends_with(".kubernetes.io") {
        return None;
    }
    let demand = |detail| {
        format!(
            "protected groups must have approval annotation \"{APPROVAL}\"{detail}, see https://github.com/kubernetes/enhancements/pull/1111"
        )
    };
    Some(match object::annotation(definition, APPROVAL) {
        "" => ("MissingAnnotation", demand("")),
        why if why.starts_with("unapproved") => (
            "UnapprovedAnnotation",
            format!("not approved: {}", go::quote(why)),
        ),
        url if url.contains("://") => ("ApprovedAnnotation", format!("approved in {url}")),
        _ => (
            "InvalidAnnotation",
            demand(" with either a URL or a reason starting with \"unapproved\""),
        ),
    })
}

/// Holds a definition until its objects are gone.
pub const FINALIZER: &str = "customresourcecleanup.apiextensions.k8s.io";

pub(crate) fn defaults(definition: &mut Value) {
    let kind = text(definition, "spec.names.kind").to_owned();
    if !kind.is_empty() {
        set_default(
            definition,
            "spec.names.singular",
            kind.to_lowercase().into(),
        );
        set_default(
            definition,
            "spec.names.listKind",
            format!("{kind}List").into(),
        );
    }
    set_default(definition, "spec.conversion.strategy", "None".into());
    let drop_zeros = |schema: &mut Value| {
        const POINTERS: [&str; 4] = [
            "default",
            "example",
            "additionalProperties",
            PRESERVE_UNKNOWN,
        ];
        if let Value::Object(keywords) = schema {
            keywords.retain(|name, value| {
                POINTERS.contains(&name.as_str()) || *value != false && *value != ""
            });
        }
    };
    for schema in
        items_mut(definition, "spec.versions").filter_map(|v| field(v, "schema.openAPIV3Schema"))
    {
        rewrite(schema, &drop_zeros);
    }
}

/// Records the storage version in `status.storedVersions`.
pub(crate) fn strategy(new: &mut Value, write: &WriteContext<'_>) {
    status_only(new, write);
    let mut stored = list(new, "status.storedVersions").to_vec();
    if let Some(version) = list(new, "spec.versions")
        .iter()
        .find(|v| flag(v, "storage"))
        && !stored.contains(&version["name"])
        && (write.subresource.is_empty() || stored.is_empty())
    {
        stored.push(version["name"].clone());
        set(new, "status.storedVersions", stored.into());
    }
}

pub(crate) fn cells(definition: &Value, _now: i64) -> Vec<Value> {
    let served = list(definition, "spec.versions")
        .iter()
        .filter(|v| flag(v, "served"));
    let label = |v| text(v, "name").to_owned() + if flag(v, "storage") { "(storage)" } else { "" };
    let mut versions: Vec<String> = served.map(label).collect();
    versions.sort();
    vec![
        text(definition, "spec.scope").into(),
        versions.join(",").into(),
        text(definition, "metadata.creationTimestamp").into(),
        text(definition, "spec.group").into(),
        text(definition, "spec.names.kind").into(),
        Vec::from_iter(strings(definition, "spec.names.shortNames"))
            .join(",")
            .into(),
        is_condition_true(definition, "Established").into(),
    ]
}

fn set_condition(object: &mut Value, [kind, reason, message]: [&str; 3], holds: bool, now: &str) {
    let status = if holds { "True" } else { "False" };
    let unchanged = condition(object, kind).filter(|old| old["status"] == status);
    let since = unchanged
        .and_then(|old| old["lastTransitionTime"].as_str())
        .unwrap_or(now);
    let new = json!({"type": kind, "status": status, "reason": reason, "message": message,
        "lastTransitionTime": since});
    object::set_condition(object, new);
}

/// Starts the deletion of a definition. `now` is an RFC 3339 time.
pub fn terminate(definition: &mut Value, now: &str) {
    let others = strings(definition, "metadata.finalizers").filter(|name| *name != FINALIZER);
    let finalizers = others.chain([FINALIZER]).collect();
    set(definition, "metadata.finalizers", finalizers);
    set(definition, "metadata.deletionTimestamp", now.into());
    let message =
        "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon";
    set_condition(
        definition,
        ["Terminating", "InstanceDeletionPending", message],
        true,
        now,
    );
}

/// Whether a definition is waiting for its objects to be deleted.
pub fn is_terminating(definition: &Value) -> bool {
    object::is_deleting(definition)
        && strings(definition, "metadata.finalizers").any(|name| name == FINALIZER)
}

/// The status that a definition should have, given the others of its group. `now` is an RFC 3339
/// time.
pub fn status(definition: &Value, others: &[&Value], now: &str) -> Value {
    let mut new = json!({"status": definition["status"]});
    let conflict = accept_names(at(definition, "spec.names"), others, &mut new);
    let mut set = |texts: [&str; 3], holds| set_condition(&mut new, texts, holds, now);
    if let Some((reason, message)) = approval(definition) {
        set(
            ["KubernetesAPIApprovalPolicyConformant", reason, &message],
            reason == "ApprovedAnnotation",
        );
    }
    match &conflict {
        Some((reason, message)) => set(["NamesAccepted", reason, message], false),
        None => set(["NamesAccepted", "NoConflicts", "no conflicts found"], true),
    }
    if conflict.is_none() || is_condition_true(definition, "Established") {
        set(
            [
                "Established",
                "InitialNamesAccepted",
                "the initial names have been accepted",
            ],
            true,
        );
    } else {
        set(
            ["Established", "NotAccepted", "not all names are accepted"],
            false,
        );
    }
    if is_terminating(definition) {
        set(
            [
                "Terminating",
                "InstanceDeletionInProgress",
                "CustomResource deletion is in progress",
            ],
            true,
        );
    } else if object::is_deleting(definition) {
        set(
            [
                "Terminating",
                "InstanceDeletionCompleted",
                "removed all instances",
            ],
            false,
        );
    }
    new["status"].take()
}

/// Copies the names that are free into `new`. Returns the reason and message of the last conflict.
fn accept_names(
    wanted: &Value,
    others: &[&Value],
    new: &mut Value,
) -> Option<(&'static str, String)> {
    const RESOURCES: &[&str] = &["plural", "singular", "shortNames"];
    const KINDS: &[&str] = &["kind", "listKind"];
    fn names<'a>(all: &'a Value, field: &str) -> Vec<&'a str> {
        strings(all, field).chain(all[field].as_str()).collect()
    }
    let (mut accepted, mut conflict) = (at(new, "status.acceptedNames").clone(), None);
    for (field, rivals, reason) in [
        ("plural", RESOURCES, "PluralConflict"),
        ("singular", RESOURCES, "SingularConflict"),
        ("shortNames", RESOURCES, "ShortNamesConflict"),
        ("kind", KINDS, "KindConflict"),
        ("listKind", KINDS, "ListKindConflict"),
        ("categories", &[], ""),
    ] {
        let mut problems = Vec::new();
        for name in names(wanted, field) {
            let has_it = |other: &&Value| {
                let taken = at(other, "status.acceptedNames");
                rivals
                    .iter()
                    .any(|rival| names(taken, rival).contains(&name))
            };
            if !names(&accepted, field).contains(&name) && others.iter().any(has_it) {
                problems.push(format!("\"{name}\" is already in use"));
            }
        }
        match problems.as_slice() {
            [] => object::copy(wanted, &mut accepted, field),
            [only] => conflict = Some((reason, only.clone())),
            all => conflict = Some((reason, format!("[{}]", all.join(", ")))),
        }
    }
    set(new, "status.acceptedNames", accepted);
    conflict
}
