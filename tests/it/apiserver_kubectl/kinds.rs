//! Kinds that are registered and removed while the API server runs.

use apiserver::Kinds;
use kube_api::resources::{Resource, Subresource};
use kube_api::table::Column;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::{Cluster, Process};

const VERSION: &str = "k1.37";

/// A cluster whose API server runs in this process, on the returned runtime.
fn start() -> (Runtime, Cluster, Kinds) {
    let (mut cluster, kinds) = (Cluster::start(), Kinds::default());
    cluster.apiserver = None;
    let server = apiserver::embedded(cluster.apiserver_args(), kinds.clone());
    let runtime = Runtime::new().unwrap();
    runtime.spawn(async { server.await.unwrap() });
    cluster.wait_until_ready();
    (runtime, cluster, kinds)
}

fn custom(kind: &str, plural: &str) -> Resource {
    let size = json!({"type": "integer", "description": "How big it is."});
    let spec = json!({"type": "object", "properties": {"size": size}});
    let schema = json!({"type": "object", "properties": {"spec": spec}});
    Resource::custom("example.com/v1", kind, plural, schema)
}

fn widgets() -> Resource {
    custom("Widget", "widgets")
        .short(&["wg"])
        .subresources(&[Subresource::STATUS])
        .selectable(&["spec.size"])
        .columns(&[Column::new("Size", "integer").at(".spec.size")])
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// The command line that applies an object.
fn apply(cluster: &Cluster, kind: &str, name: &str, spec: Value) -> String {
    let object = json!({"apiVersion": "example.com/v1", "kind": kind,
        "metadata": {"name": name}, "spec": spec});
    format!(
        "apply -f {}",
        cluster.write("object.json", &object.to_string())
    )
}

#[test]
fn a_registered_kind_is_discovered_served_and_listed() {
    let (_runtime, cluster, kinds) = start();
    let ok = |line: &str| cluster.ok(VERSION, &words(line));
    let fails = |line: &str, reason: &str| {
        let error = cluster.err(VERSION, &words(line));
        assert!(error.contains(reason), "{line}: {error}");
    };
    let widget = |name, spec| apply(&cluster, "Widget", name, spec);
    fails("get widgets", "doesn't have a resource type");

    kinds.register(widgets()).unwrap();
    assert_eq!(
        words(&ok("api-resources --api-group=example.com --no-headers")),
        ["widgets", "wg", "example.com/v1", "true", "Widget"]
    );
    assert!(ok("get --raw /apis/example.com/v1").contains("widgets/status"));
    assert!(ok("explain widget.spec.size").contains("How big it is."));

    ok(&widget("a", json!({"size": 1})));
    ok(&widget("b", json!({"size": 2})));
    ok(&widget("b", json!({"size": 3})));
    assert_eq!(ok("get wg"), "NAME   SIZE\na      1\nb      3");
    assert_eq!(ok("get wg b -o jsonpath={.metadata.generation}"), "2");
    assert_eq!(
        ok("get wg -o name --field-selector spec.size=3"),
        "widget.example.com/b"
    );
    fails(&widget("c", json!({"sise": 1})), "unknown field");
    fails(&widget("c", json!({"size": "big"})), "spec.size");
    // To validate an unknown kind, Google's kubectl would list CRDs, which aren't served.
    let typo = apply(&cluster, "Widgit", "c", json!({}));
    fails(&format!("{typo} --validate=false"), "no matches for kind");
    fails("get --raw /apis/example.com/v1/widgits", "NotFound");

    // Sharing a name with a built-in kind doesn't bring its defaults, admission or validation.
    for (kind, plural) in [
        ("Pod", "pods"),
        ("Service", "services"),
        ("Binding", "bindings"),
    ] {
        kinds.register(custom(kind, plural)).unwrap();
        let line = apply(&cluster, kind, "x", json!({"size": 1}));
        assert_eq!(
            ok(&format!("{line} -o jsonpath={{.spec}}{{.status}}")),
            r#"{"size":1}"#
        );
    }

    // The namespace controller learns of the kind through discovery.
    ok("create namespace doomed");
    ok(&format!("{} -n doomed", widget("d", json!({}))));
    ok("delete namespace doomed --timeout=60s");
    assert_eq!(ok("get wg -A -o jsonpath={.items[*].metadata.name}"), "a b");
}

#[test]
fn a_registered_kind_is_watched_until_it_is_removed() {
    let (_runtime, cluster, kinds) = start();
    let ok = |line: &str| cluster.ok(VERSION, &words(line));
    let widget = |name, size: u32| ok(&apply(&cluster, "Widget", name, json!({"size": size})));
    kinds.register(widgets()).unwrap();
    widget("a", 1);

    let log = cluster.file("watch.log");
    let args = words("get widgets --watch --output-watch-events --no-headers");
    let mut command = cluster.command(VERSION, "admin", &args);
    command.stdout(std::fs::File::create(&log).unwrap());
    let watch = std::cell::RefCell::new(Process(command.spawn().unwrap()));
    let sees = |events: &str| {
        cluster.until(events, |_| {
            words(&std::fs::read_to_string(&log).unwrap()) == words(events)
        })
    };
    sees("ADDED a 1");
    widget("a", 2);
    widget("b", 3);
    ok("delete widget a");
    sees("ADDED a 1  MODIFIED a 2  ADDED b 3  DELETED a 2");

    assert!(kinds.remove(&widgets()));
    cluster.until("the watch ends", |_| {
        watch.borrow_mut().0.try_wait().unwrap().is_some()
    });
    for path in ["/apis", "/openapi/v3"] {
        assert!(!ok(&format!("get --raw {path}")).contains("example.com"));
    }
    let error = cluster.err(VERSION, &words("get --raw /apis/example.com/v1/widgets"));
    assert!(error.contains("NotFound"), "{error}");

    // The objects stayed in etcd, and a new cache picks them up.
    kinds.register(widgets()).unwrap();
    widget("c", 4);
    assert_eq!(ok("get wg -o jsonpath={.items[*].metadata.name}"), "b c");
}
