//! Deleting namespaces.

use std::time::{Duration, Instant};

use testkit::wait_until;

use crate::support::control_plane::ControlPlane;

const VERSION: &str = "k1.37";

/// `kubectl delete -f` deletes the Namespace first, and fails if the controller is quicker to delete
/// the rest. As in a real cluster, kubectl has five seconds; only a slower one may fail.
#[test]
fn a_file_that_starts_with_its_namespace_is_deleted() {
    let cluster = ControlPlane::start();
    let mut text = "{apiVersion: v1, kind: Namespace, metadata: {name: app}}\n".to_owned();
    for number in 0..12 {
        let metadata = format!("{{name: c{number}, namespace: app}}");
        text += &format!("---\n{{apiVersion: v1, kind: ConfigMap, metadata: {metadata}}}\n");
    }
    let file = cluster.write("app.yaml", &text);
    cluster.ok(VERSION, &["create", "-f", &file]);
    let start = Instant::now();
    let output = cluster.kubectl(VERSION, &["delete", "-f", &file, "--timeout=120s"]);
    // A lower bound: a slow machine can't make it fail.
    assert!(start.elapsed() >= Duration::from_secs(5), "{output:?}");
    wait_until("the namespace is gone", || {
        let get = ["get", "-f", &file, "--ignore-not-found"];
        cluster.ok(VERSION, &get).is_empty()
    });
}
