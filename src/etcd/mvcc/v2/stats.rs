//! Success and failure counters for v2 operations (`stats.go`).

use serde::{Deserialize, Serialize};

/// Counters since the store was created. They are persisted with it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(missing_docs, reason = "the names are those of the v2 API")]
pub struct Stats {
    pub gets_success: u64,
    pub gets_fail: u64,
    pub sets_success: u64,
    pub sets_fail: u64,
    pub delete_success: u64,
    pub delete_fail: u64,
    pub update_success: u64,
    pub update_fail: u64,
    pub create_success: u64,
    pub create_fail: u64,
    pub compare_and_swap_success: u64,
    pub compare_and_swap_fail: u64,
    pub compare_and_delete_success: u64,
    pub compare_and_delete_fail: u64,
    pub expire_count: u64,
    /// The number of active watches.
    pub watchers: u64,
}

impl Stats {
    /// The response body of `/v2/stats/store`.
    #[must_use]
    pub fn to_json(&self) -> String {
        go::json::marshal(self)
    }
}
