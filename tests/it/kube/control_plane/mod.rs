//! Our API server, controllers and scheduler, driven by kubectl. In live mode, kubectl and
//! etcd are upstream's; otherwise they are ours.

mod access;
mod certificate_requests;
mod custom_kinds;
mod immutable;
mod namespaces;
mod safeguards;
mod settings;

use testkit::wait_until;

use crate::support;
use crate::support::control_plane::ControlPlane;

const SHOP: &str = "apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - {name: web, image: 'nginx:1.27', env: [{name: A, value: '1'}]}
";

/// What a learner does with a Deployment, from creation to deletion.
fn manage_a_deployment(version: &str) {
    let cluster = ControlPlane::start();
    let ok = |args: &[&str]| cluster.ok(version, args);
    ok(&[
        "create",
        "deploy",
        "before",
        "--image=nginx",
        "--replicas=2",
    ]);
    ok(&["rollout", "status", "deploy/before", "--timeout=120s"]);
    let row = ok(&["get", "deploy", "before", "--no-headers"]);
    let cells: Vec<&str> = row.split_whitespace().take(4).collect();
    assert_eq!(cells, ["before", "2/2", "2", "2"]);
    let described = ok(&["describe", "deploy", "before"]);
    assert!(
        described.contains("2 desired | 2 updated | 2 total | 2 available | 0 unavailable"),
        "{described}"
    );
    ok(&["scale", "deploy", "before", "--replicas=3"]);
    ok(&["set", "image", "deploy/before", "nginx=nginx:2"]);
    ok(&["rollout", "status", "deploy/before", "--timeout=120s"]);
    assert_eq!(
        ok(&[
            "get",
            "deploy",
            "before",
            "-o",
            "jsonpath={.status.readyReplicas}"
        ]),
        "3"
    );
    ok(&["rollout", "undo", "deploy/before"]);
    ok(&["rollout", "status", "deploy/before", "--timeout=120s"]);
    assert_eq!(
        ok(&[
            "get",
            "deploy",
            "before",
            "-o",
            "jsonpath={.spec.template.spec.containers[0].image}"
        ]),
        "nginx"
    );

    let file = cluster.write("shop.yaml", SHOP);
    assert_eq!(ok(&["apply", "-f", &file]), "deployment.apps/shop created");
    assert_eq!(
        ok(&["apply", "-f", &file]),
        "deployment.apps/shop unchanged"
    );
    // Client-side apply keeps what others set, and takes out what the file had before.
    ok(&[
        "patch",
        "deploy",
        "shop",
        "-p",
        r#"{"spec":{"template":{"spec":{"containers":[{"name":"web","env":[{"name":"B","value":"2"}]}]}}}}"#,
    ]);
    let file = cluster.write(
        "shop.yaml",
        &SHOP
            .replace("nginx:1.27", "nginx:1.28")
            .replace("name: A", "name: C"),
    );
    assert_eq!(
        ok(&["apply", "-f", &file]),
        "deployment.apps/shop configured"
    );
    assert_eq!(
        ok(&[
            "get",
            "deploy",
            "shop",
            "-o",
            "jsonpath={.spec.template.spec.containers[0].env[*].name} {.spec.template.spec.containers[0].image}"
        ]),
        "C B nginx:1.28"
    );
    let edited = cluster
        .command(version, "admin", &["edit", "deploy", "shop"])
        .env("EDITOR", "sed -i s/nginx:1.28/nginx:1.29/")
        .output()
        .expect("kubectl runs");
    assert_eq!(
        String::from_utf8_lossy(&edited.stdout),
        "deployment.apps/shop edited\n"
    );
    ok(&["expose", "deploy", "shop", "--port=80"]);
    wait_until("the Service has endpoints", || {
        cluster.ok(
            version,
            &[
                "get",
                "ep",
                "shop",
                "--ignore-not-found",
                "-o",
                "jsonpath={.subsets[0].addresses[0].ip}",
            ],
        ) == "10.244.0.2"
    });
    ok(&["delete", "deploy", "before", "shop"]);
    wait_until("the Pods of deleted Deployments are gone", || {
        cluster
            .ok(version, &["get", "rs,pods", "-o", "name"])
            .is_empty()
    });
    ok(&["create", "ns", "lab"]);
    ok(&["create", "cm", "-n", "lab", "a", "--from-literal=b=c"]);
    ok(&["delete", "ns", "lab"]);
    assert!(
        cluster
            .err(version, &["get", "ns", "lab"])
            .contains("(NotFound): namespaces \"lab\" not found")
    );
}

#[test]
fn kubectl_manages_a_deployment() {
    manage_a_deployment("k1.37");
}

#[test]
#[ignore = "needs upstream kubectl 1.20"]
fn kubectl_1_20_manages_a_deployment() {
    manage_a_deployment("k1.20");
}

#[test]
fn error_messages_match_the_reference() {
    let cluster = ControlPlane::start();
    let bad = cluster.write(
        "bad.yaml",
        &SHOP.replace("replicas: 1", "replicas: 1\n  foo: 1"),
    );
    let typed = cluster.write("typed.yaml", &SHOP.replace("replicas: 1", "replicas: two"));
    let other = cluster.write(
        "other.yaml",
        &SHOP.replace(
            "labels: {app: shop}}\n    spec",
            "labels: {app: x}}\n    spec",
        ),
    );
    for (args, text) in [
        (vec!["get", "pods", "nope"], "Error from server (NotFound): pods \"nope\" not found".to_string()),
        (vec!["get", "widgets"], "error: the server doesn't have a resource type \"widgets\"".to_string()),
        (vec!["delete", "ns", "default"], "Error from server (Forbidden): namespaces \"default\" is forbidden: this namespace may not be deleted".to_string()),
        (vec!["create", "cm", "x", "-n", "nope"], "error: failed to create configmap: namespaces \"nope\" not found".to_string()),
        (vec!["get", "secrets", "--as=jane"], "Error from server (Forbidden): secrets is forbidden: User \"jane\" cannot list resource \"secrets\" in API group \"\" in the namespace \"default\"".to_string()),
        (vec!["create", "-f", &bad], format!("Error from server (BadRequest): error when creating \"{bad}\": Deployment in version \"v1\" cannot be handled as a Deployment: strict decoding error: unknown field \"spec.foo\"")),
        (vec!["create", "-f", &typed], format!("Error from server (BadRequest): error when creating \"{typed}\": Deployment in version \"v1\" cannot be handled as a Deployment: json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32")),
        (vec!["create", "-f", &other], "The Deployment \"shop\" is invalid: spec.template.metadata.labels: Invalid value: {\"app\":\"x\"}: `selector` does not match template `labels`".to_string()),
    ] {
        assert_eq!(cluster.err("k1.37", &args), text, "{args:?}");
    }
    cluster.ok("k1.37", &["cordon", "node01"]);
    cluster.ok("k1.37", &["run", "stuck", "--image=x"]);
    wait_until("the scheduler says why", || {
        cluster.ok("k1.37", &["get", "events", "-o", "jsonpath={.items[*].message}"]).contains(
            "0/1 nodes are available: 1 node(s) were unschedulable. preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.",
        )
    });
}

#[test]
fn service_account_tokens_grant_only_their_permissions() {
    let cluster = ControlPlane::start();
    cluster.ok("k1.37", &["create", "sa", "robot"]);
    cluster.ok(
        "k1.37",
        &[
            "create",
            "role",
            "reader",
            "--verb=get,list",
            "--resource=pods",
        ],
    );
    cluster.ok(
        "k1.37",
        &[
            "create",
            "rolebinding",
            "robot",
            "--role=reader",
            "--serviceaccount=default:robot",
        ],
    );
    let token = cluster.ok("k1.37", &["create", "token", "robot"]);
    let config = format!(
        "apiVersion: v1\nkind: Config\nclusters: [{{name: k, cluster: {{server: 'https://127.0.0.1:{}', certificate-authority: {}}}}}]\nusers: [{{name: u, user: {{token: {token}}}}}]\ncontexts: [{{name: c, context: {{cluster: k, user: u}}}}]\ncurrent-context: c\n",
        cluster.server.port,
        cluster.file("ca.crt")
    );
    cluster.write("robot.conf", &config);
    let robot = |args: &[&str]| {
        cluster
            .command("k1.37", "robot", args)
            .output()
            .expect("kubectl runs")
    };
    assert!(robot(&["get", "pods"]).status.success());
    let refused = robot(&["get", "nodes"]);
    assert_eq!(
        String::from_utf8_lossy(&refused.stderr),
        "Error from server (Forbidden): nodes is forbidden: User \"system:serviceaccount:default:robot\" cannot list resource \"nodes\" in API group \"\" at the cluster scope\n"
    );
    cluster.ok("k1.37", &["delete", "sa", "robot"]);
    wait_until("the token of a deleted account is no good", || {
        String::from_utf8_lossy(&robot(&["get", "pods"]).stderr).contains("Unauthorized")
    });
    let jane = cluster
        .command("k1.37", "jane", &["auth", "can-i", "list", "pods"])
        .output()
        .expect("kubectl runs");
    assert_eq!(String::from_utf8_lossy(&jane.stdout), "no\n");
}

#[test]
fn the_api_server_is_stale_after_an_etcd_restore_until_it_restarts() {
    let mut cluster = ControlPlane::start();
    let version = "k1.37";
    cluster.ok(
        version,
        &[
            "create",
            "deploy",
            "before",
            "--image=nginx",
            "--replicas=2",
        ],
    );
    cluster.ok(
        version,
        &["rollout", "status", "deploy/before", "--timeout=120s"],
    );
    let snapshot = cluster.file("snapshot.db");
    cluster
        .server
        .etcd()
        .etcdctl(&["snapshot", "save", &snapshot]);
    cluster.ok(version, &["delete", "deploy", "before"]);
    cluster.ok(version, &["create", "deploy", "after", "--image=nginx"]);
    cluster.ok(
        version,
        &["rollout", "status", "deploy/after", "--timeout=120s"],
    );
    cluster.server.etcd().kill();
    let livez = cluster.err(version, &["get", "--raw", "/livez"]);
    assert!(livez.contains("[-]etcd failed: reason withheld"), "{livez}");
    let peer = format!("http://127.0.0.1:{}", cluster.server.etcd().peer);
    let restored = support::peer("3.5/etcdutl")
        .args([
            "snapshot",
            "restore",
            &snapshot,
            "--data-dir",
            &cluster.file("restored"),
        ])
        .args([
            "--name",
            "default",
            "--initial-cluster",
            &format!("default={peer}"),
        ])
        .args(["--initial-advertise-peer-urls", &peer])
        .output()
        .expect("etcdutl runs");
    assert!(restored.status.success());
    cluster.server.etcd().data = cluster.server.file("restored");
    cluster.server.etcd().spawn(&[]);
    wait_until("etcd is back", || {
        cluster
            .kubectl(version, &["get", "--raw", "/livez"])
            .status
            .success()
    });
    // Lists come from the watch cache, which still has the state from before the restore.
    assert_eq!(
        cluster.ok(version, &["get", "deploy", "-o", "name"]),
        "deployment.apps/after"
    );
    cluster.server.restart();
    assert_eq!(
        cluster.ok(version, &["get", "deploy", "-o", "name"]),
        "deployment.apps/before"
    );
    cluster.ok(
        version,
        &["rollout", "status", "deploy/before", "--timeout=120s"],
    );
}
