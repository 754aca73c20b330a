//! A scheduler in a Pod, beside the default one.

use crate::support;

#[test]
fn a_second_scheduler_runs_as_a_deployment() {
    // The Pod reaches the API server through kube-proxy.
    let shape = "network = 'ptp'";
    support::lab::run_on(shape, include_str!("second_scheduler.rows"));
}
