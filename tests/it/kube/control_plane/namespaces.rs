//! Deleting namespaces.

use testkit::wait_until;

use crate::support::control_plane::ControlPlane;

const VERSION: &str = "k1.37";

/// `kubectl delete -f` deletes the Namespace first, and fails if the controller is quicker to delete
/// the rest. As in a real cluster, kubectl has five seconds; only a slower one may fail. The
/// controllers' `timing_tests` prove that period.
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
    let output = cluster.kubectl(VERSION, &["delete", "-f", &file, "--timeout=120s"]);
    let deleted = b"namespace \"app\" deleted\n";
    assert!(output.stdout.starts_with(deleted), "{output:?}");
    wait_until("the namespace is gone", || {
        let get = ["get", "-f", &file, "--ignore-not-found"];
        cluster.ok(VERSION, &get).is_empty()
    });
}
