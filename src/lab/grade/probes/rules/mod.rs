//! The probes that compare the lab with its state at the start.

pub(crate) mod applied;
pub(crate) mod gains_permissions;
pub(crate) mod unchanged;

use changes::{FieldChange, Snapshot, Source};
use lab_format::Table;

use crate::{
    probe::{ProbeContext, Result},
    verdict::Outcome,
};

/// The state in which the lab opened, and the one before its faults. If there were no faults, or they
/// made `source` unreadable, both are the same.
fn originals<'a>(context: &ProbeContext<'a>, source: &Source) -> Result<[&'a Snapshot; 2]> {
    let (healthy, broken) = (
        &context.baseline.before_faults,
        &context.baseline.after_faults,
    );
    if let Err(reason) = healthy.entries(source) {
        let reason = format!("the original state is unknown: {reason}; start over with `reset`");
        return Err(Outcome::grader_error(
            source.item(&source.root).to_string(),
            reason,
        ));
    }
    Ok([broken.entries(source).map_or(healthy, |_| broken), healthy])
}

/// Whether a label or an annotation was added to the object itself.
fn is_new_label(field: &FieldChange) -> bool {
    let is_own = matches!(&field.path[..], [metadata, _, _] if metadata == "metadata");
    is_own && field.before.is_none()
}

/// Reports patterns of fields that are written as a JSONPath, and so would never match.
fn validate_fields(table: &Table<'_>, key: &str, patterns: &[String]) {
    for pattern in patterns.iter().filter(|one| one.contains(['[', '{', '\\'])) {
        let message = format!("`{pattern}` is not a pattern of fields");
        table.error(
            key,
            "lab::rule",
            &message,
            "expected keys with dots, as in containers.web.image",
        );
    }
}
