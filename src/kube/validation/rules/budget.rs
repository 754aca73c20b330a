//! Validation of PodDisruptionBudgets. (`pkg/apis/policy/validation`, 1.37.)

use super::field::Field;
use super::format::{INVALID_PERCENT, percent};
use super::internal;

/// A PodDisruptionBudget.
pub(crate) fn budget(budget: &Field<'_>) {
    let spec = budget.at("spec");
    let limits = ["minAvailable", "maxUnavailable"].map(|field| spec.at(field));
    if limits.iter().all(Field::is_set) {
        spec.invalid_text(
            &internal::json("PodDisruptionBudgetSpec", spec.value),
            "minAvailable and maxUnavailable cannot be both set",
        );
    }
    for limit in limits.iter().filter(|limit| limit.is_set()) {
        count_or_percent(limit);
    }
    spec.at("selector").selector();
    spec.at("unhealthyPodEvictionPolicy")
        .one_of(&["AlwaysAllow", "IfHealthyBudget"]);
}

/// A non-negative number, or a percentage of at most 100%.
fn count_or_percent(limit: &Field<'_>) {
    limit.at_least(0);
    if !limit.value.is_string() {
        return;
    }
    match percent(limit.text()) {
        None => limit.invalid(INVALID_PERCENT),
        Some(101..) => limit.invalid("must not be greater than 100%"),
        Some(_) => {}
    }
}
