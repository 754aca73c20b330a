//! Dynamic provisioning with local-path, from a claim to its directory and back.

use crate::support::lab::run_on;

#[test]
fn local_path_provisions_and_deletes_volumes() {
    // The provisioner reaches the API server through kube-proxy.
    run_on("network = 'ptp'", include_str!("storage.rows"));
}
