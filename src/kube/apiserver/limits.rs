//! Limits on the size of request bodies and objects.

use go::json::MAX_DEPTH;
use serde_json::Value;

use crate::status::Failure;

/// The maximum size of a request body, as in Kubernetes.
pub(crate) const MAX_BODY_BYTES: usize = 3 << 20;
/// Kubernetes has neither of these limits, and lets a single body take gigabytes of memory.
pub(crate) const MAX_VALUES: usize = 100_000;
const MAX_LIST_ITEMS: usize = 10_000;

/// Refuses values that would take too long to process, or couldn't be read back from etcd.
pub(crate) fn check_size(value: &Value) -> Result<(), Failure> {
    fn list_items(value: &Value) -> usize {
        match value {
            Value::Array(items) => items.len() + items.iter().map(list_items).sum::<usize>(),
            Value::Object(fields) => fields.values().map(list_items).sum(),
            _ => 0,
        }
    }
    if go::json::depth(value) > MAX_DEPTH {
        return Err(Failure::too_large(&format!(
            "limit is {MAX_DEPTH} levels of nesting"
        )));
    }
    if list_items(value) > MAX_LIST_ITEMS {
        return Err(Failure::too_large(&format!(
            "limit is {MAX_LIST_ITEMS} list items"
        )));
    }
    Ok(())
}
