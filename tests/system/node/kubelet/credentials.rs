//! How a kubelet gets its certificates from the cluster.

use crate::support::lab::run_on;

#[test]
fn certificates_are_requested_and_only_permitted_ones_are_approved() {
    run_on("workers = 1", include_str!("credentials.rows"));
}
