//! The order of the output.

use kube_api::object::{strings, text};
use serde_json::Value;

use crate::Result;
use crate::id::or;
use crate::resource::{Resource, check_unique};

/// Kinds that others tend to need.
const FIRST: &str = "Namespace ResourceQuota StorageClass CustomResourceDefinition ServiceAccount \
    PodSecurityPolicy Role ClusterRole RoleBinding ClusterRoleBinding ConfigMap Secret Endpoints \
    Service LimitRange PriorityClass PersistentVolume PersistentVolumeClaim Deployment StatefulSet \
    CronJob PodDisruptionBudget";
/// Kinds that could keep others from being created.
const LAST: &str = "MutatingWebhookConfiguration ValidatingWebhookConfiguration";

/// Sorts as `sortOptions` says; by kind if that is null.
pub(crate) fn sort(resources: &mut [Resource], options: &Value) -> Result {
    let order = if options.is_null() {
        "legacy"
    } else {
        text(options, "order")
    };
    let [first, last] = match (order, &options["legacySortOptions"]) {
        ("fifo", Value::Null) => return Ok(()),
        ("fifo", _) => {
            return Err("the field 'sortOptions.legacySortOptions' is set but the selected sort order is 'fifo', not 'legacy'".into());
        }
        ("legacy", Value::Null) => [FIRST, LAST].map(|kinds| Vec::from_iter(kinds.split(' '))),
        ("legacy", lists) => {
            ["orderFirst", "orderLast"].map(|key| Vec::from_iter(strings(lists, key)))
        }
        _ => return Err("the field 'sortOptions.order' must be one of [fifo, legacy]".into()),
    };
    resources.sort_by_cached_key(|resource| {
        let id = resource.id();
        let position = |kinds: &[&str]| kinds.iter().rposition(|kind| *kind == id.gvk.kind);
        let rank = position(&last)
            .map(|at| first.len() + 1 + at)
            .or_else(|| position(&first));
        (
            rank.unwrap_or(first.len()),
            format!(
                "{}_{}_{}",
                or(&id.gvk.group, "~G"),
                or(&id.gvk.version, "~V"),
                id.gvk.kind
            ),
            format!("{}|{}", or(&id.namespace, "~X"), id.name),
        )
    });
    check_unique(resources)
        .map_err(|why| format!("SortOrderTransformer: Failed to append to resources: {why}"))
}
