//! The path from a container's processes to `kubectl top`: the kubelet, metrics-server and the
//! aggregation layer.

use crate::support::lab::run_on;

#[test]
fn metrics_server_is_installed_and_repaired() {
    run_on("workers = 0\naddons = []", include_str!("metrics/top.rows"));
}
