//! Custom kinds together with the controllers, watches and etcd.

use serde_json::{Value, json};
use testkit::{ensure, eventually, wait_until};

use crate::support::Running;
use crate::support::control_plane::ControlPlane;

const VERSION: &str = "k1.37";
const DEFINE: &str = "apply -f tests/it/kube/kubectl/widgets.yaml";

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// The command line that applies a widget.
fn widget(cluster: &ControlPlane, name: &str, size: u32) -> String {
    let object = json!({"apiVersion": "example.com/v1", "kind": "Widget",
        "metadata": {"name": name}, "spec": {"size": size}});
    format!(
        "apply -f {}",
        cluster.write("object.json", &object.to_string())
    )
}

#[test]
fn controllers_work_on_custom_kinds() {
    let cluster = ControlPlane::start();
    let ok = |line: &str| cluster.ok(VERSION, &words(line));
    let shows = |line: &str, expected: &str| wait_until(line, || ok(line) == expected);
    let own = |owner: &str, dependent: &str| {
        let owner: Value = serde_json::from_str(&ok(&format!("get {owner} -o json"))).unwrap();
        let patch = json!({"metadata": {"ownerReferences": [{"apiVersion": owner["apiVersion"],
            "kind": owner["kind"], "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}]}});
        ok(&format!("patch {dependent} --type=merge -p {patch}"));
    };
    ok(DEFINE);
    for name in ["a", "b", "c"] {
        ok(&widget(&cluster, name, 1));
        ok(&format!("create configmap {name}"));
    }
    own("cm/a", "wg/a");
    own("wg/b", "cm/b");
    own("wg/c", "cm/c");
    ok("delete cm/a wg/b --cascade=foreground --timeout=120s");
    shows(
        "get wg/a cm/b cm/c --ignore-not-found -o name",
        "configmap/c",
    );

    ok("create namespace doomed");
    ok(&format!("{} -n doomed", widget(&cluster, "d", 1)));
    ok("create quota q -n doomed --hard=count/widgets.example.com=1");
    shows("get quota q -n doomed -o jsonpath={.status.used.*}", "1");
    let refusal = cluster.err(
        VERSION,
        &words(&format!("{} -n doomed", widget(&cluster, "e", 1))),
    );
    assert!(refusal.contains("exceeded quota"), "{refusal}");
    ok("delete namespace doomed --timeout=120s");
    assert_eq!(ok("get wg -A -o jsonpath={.items[*].metadata.name}"), "c");

    ok("delete crd widgets.example.com --timeout=120s");
    shows("get cm/c --ignore-not-found -o name", "");
}

#[test]
fn a_custom_kind_survives_a_restart_and_is_watched_until_it_is_deleted() {
    let mut cluster = ControlPlane::start();
    cluster.ok(VERSION, &words(DEFINE));
    cluster.ok(VERSION, &words(&widget(&cluster, "a", 1)));
    cluster.server.restart();
    let ok = |line: &str| cluster.ok(VERSION, &words(line));

    let args = words("get widgets --watch --output-watch-events --no-headers");
    let watch = Running::start(&mut cluster.command(VERSION, "admin", &args));
    let sees = |events: &str| {
        eventually(events, || {
            ensure(words(&watch.stdout()) == words(events), watch.output())
        })
    };
    sees("ADDED a 1");
    ok(&widget(&cluster, "a", 2));
    ok(&widget(&cluster, "b", 3));
    ok("delete widget a");
    sees("ADDED a 1  MODIFIED a 2  ADDED b 3  DELETED a 2");

    ok("delete crd widgets.example.com --timeout=120s");
    watch.wait();
    for path in ["/apis", "/openapi/v3"] {
        assert!(!ok(&format!("get --raw {path}")).contains("example.com"));
    }

    ok(DEFINE);
    ok(&widget(&cluster, "c", 4));
    assert_eq!(ok("get wg -o jsonpath={.items[*].metadata.name}"), "c");
}
