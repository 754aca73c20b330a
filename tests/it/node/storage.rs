//! Dynamic provisioning with local-path, from a claim to its directory and back.

use crate::support::lab::run_on;

#[test]
fn local_path_provisions_and_deletes_volumes() {
    run_on("", include_str!("storage.rows"));
}
