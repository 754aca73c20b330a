//! CEL expressions about an object.

use kube_cel::{Error, Evaluator};
use lab_format::Table;
use serde_json::Value;

use crate::{probe::Result, probes::effective::Related, verdict::Outcome};

/// Reports `source`, the value of `key`, unless it compiles.
pub(crate) fn validate(table: &Table<'_>, key: &str, source: &str, has_related: bool) {
    let variables = &["self", "related"][..=usize::from(has_related)];
    if let Err(reason) = kube_cel::compile(source, variables) {
        let reason = reason.lines().next().unwrap_or_default();
        let message = format!("`{key}` is not a valid CEL expression: {reason}");
        let label = "expected an expression such as self.spec.replicas > 1";
        table.error(key, "lab::cel", &message, label);
    }
}

/// The value of an expression; `None` if it has none for this object, as when a key is missing.
pub(crate) fn evaluate(
    location: &str,
    source: &str,
    object: &Value,
    related: &Related,
) -> Result<Option<Value>> {
    let mut evaluator = Evaluator::default();
    evaluator.set_budget(Evaluator::BUDGET);
    evaluator.bind("self", object.into());
    evaluator.bind("related", (&related.lists).into());
    let value = evaluator.evaluate(source);
    match value.and_then(|value| evaluator.to_json(&value)) {
        Ok(value) => Ok(Some(value)),
        Err(Error::Failed(_) | Error::NoOverload) => Ok(None),
        Err(_) => Err(Outcome::error(location, "there is too much data to check")),
    }
}
