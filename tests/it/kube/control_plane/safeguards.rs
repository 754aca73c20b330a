//! The API server's safeguards: privilege escalation, accidental deletion, storage in use, and
//! outdated certificates.

use testkit::wait_until;

use crate::support::certificates::Certificates;
use crate::support::control_plane::ControlPlane;

const VERSION: &str = "k1.37";

/// Runs kubectl as jane, and returns standard output and standard error.
fn jane(cluster: &ControlPlane, args: &[&str]) -> String {
    let done = cluster.command(VERSION, "jane", args).output();
    let done = done.expect("kubectl runs");
    let text = [done.stdout, done.stderr].concat();
    String::from_utf8_lossy(&text).trim_end().to_owned()
}

#[test]
fn rbac_prevents_privilege_escalation() {
    let cluster = ControlPlane::start();
    let ok = |args: &[&str]| cluster.ok(VERSION, args);
    let verbs = "--verb=create,get,update,patch,delete";
    ok(&[
        "create",
        "role",
        "writer",
        verbs,
        "--resource=roles,rolebindings",
    ]);
    ok(&["create", "role", "reader", "--verb=get", "--resource=pods"]);
    for role in ["writer", "reader"] {
        let role = format!("--role={role}");
        ok(&["create", "rolebinding", &role[7..], &role, "--user=jane"]);
    }
    wait_until("jane has her rights", || {
        jane(&cluster, &["auth", "can-i", "create", "rolebindings"]) == "yes"
    });
    let own = "user \"jane\" (groups=[\"dev\" \"system:authenticated\"]) is attempting to grant RBAC permissions not currently held:\n";
    let refused = |what: &str, missing: &str| {
        let group = "rbac.authorization.k8s.io";
        let (kind, name) = what.split_once(' ').expect("kind and name");
        format!("{kind}.{group} \"{name}\" is forbidden: {own}{missing}")
    };
    let wider = r#"[{"op":"add","path":"/rules/0/verbs/-","value":"list"}]"#;
    for (args, expected) in [
        (
            "create rolebinding me --clusterrole=cluster-admin --user=jane",
            refused(
                "rolebindings me",
                "{APIGroups:[\"*\"], Resources:[\"*\"], Verbs:[\"*\"]}\n{NonResourceURLs:[\"*\"], Verbs:[\"*\"]}",
            ),
        ),
        (
            "create rolebinding me --role=none --user=jane",
            "rolebindings.rbac.authorization.k8s.io \"none\" not found".to_owned(),
        ),
        (
            "create rolebinding you --role=reader --user=joe",
            "rolebinding.rbac.authorization.k8s.io/you created".to_owned(),
        ),
        (
            "create role spy --verb=get,list --resource=secrets",
            refused(
                "roles spy",
                "{APIGroups:[\"\"], Resources:[\"secrets\"], Verbs:[\"get\" \"list\"]}",
            ),
        ),
        (
            "create role less --verb=get --resource=pods --resource-name=a",
            "role.rbac.authorization.k8s.io/less created".to_owned(),
        ),
        // It gives nothing that she lacks.
        (
            "label role writer a=b",
            "role.rbac.authorization.k8s.io/writer labeled".to_owned(),
        ),
    ] {
        let args: Vec<&str> = args.split(' ').collect();
        let got = jane(&cluster, &args);
        assert!(got.ends_with(&expected), "{args:?}\n{got}");
    }
    let patched = jane(
        &cluster,
        &["patch", "role", "reader", "--type=json", "-p", wider],
    );
    let lists = "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"list\"]}";
    assert!(
        patched.ends_with(&refused("roles reader", lists)),
        "{patched}"
    );
    let spy = cluster.write(
        "spy.yaml",
        "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: spy}\nrules: [{apiGroups: [''], resources: [pods], verbs: [list]}]\n",
    );
    let applied = jane(&cluster, &["apply", "--server-side", "-f", &spy]);
    assert!(applied.ends_with(&refused("roles spy", lists)), "{applied}");
    // The verbs `escalate` and `bind` allow both.
    let verbs = "--verb=escalate,bind";
    ok(&["create", "role", "trusted", verbs, "--resource=roles"]);
    ok(&[
        "create",
        "rolebinding",
        "trusted",
        "--role=trusted",
        "--user=jane",
    ]);
    wait_until("jane is trusted", || {
        jane(&cluster, &["apply", "--server-side", "-f", &spy]).ends_with("serverside-applied")
    });
    let bound = ["create", "rolebinding", "spy", "--role=spy", "--user=joe"];
    assert!(jane(&cluster, &bound).ends_with("created"));
    // `patch` doesn't imply `create`, and approving a request needs permission for its signer.
    ok(&[
        "create",
        "role",
        "patcher",
        "--verb=get,patch",
        "--resource=configmaps",
    ]);
    ok(&[
        "create",
        "rolebinding",
        "patcher",
        "--role=patcher",
        "--user=jane",
    ]);
    let map = cluster.write(
        "map.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: new}\n",
    );
    wait_until("a patch makes nothing new", || {
        jane(&cluster, &["apply", "--server-side", "-f", &map]).ends_with(
            "configmaps \"new\" is forbidden: User \"jane\" cannot create resource \"configmaps\" in API group \"\" in the namespace \"default\"",
        )
    });
    // Roles are put together from others by their labels.
    ok(&[
        "create",
        "clusterrole",
        "nodes",
        "--verb=get",
        "--resource=nodes",
    ]);
    let label = "rbac.authorization.k8s.io/aggregate-to-view=true";
    ok(&["label", "clusterrole", "nodes", label]);
    wait_until("view, edit and admin have the new rule", || {
        ["view", "edit", "admin"].iter().all(|role| {
            cluster
                .ok(VERSION, &["get", "clusterrole", role, "-o", "json"])
                .contains("\"nodes\"")
        })
    });
}

#[test]
fn misspelt_options_and_objects_in_use_prevent_deletion() {
    let mut cluster = ControlPlane::start();
    let ok = |args: &[&str]| cluster.ok(VERSION, args);
    ok(&["create", "configmap", "a"]);
    ok(&["create", "namespace", "aaa"]);
    let maps = "/api/v1/namespaces/default/configmaps";
    for (path, expected) in [
        (
            format!("{maps}/a?dryRun=x"),
            "is invalid: dryRun: Unsupported value: [\"x\"]: supported values: \"All\"",
        ),
        (
            format!("{maps}?propagationPolicy=Sideways"),
            "propagationPolicy: Unsupported value: \"Sideways\": supported values: \"Foreground\", \"Background\", \"Orphan\", \"nil\"",
        ),
        (
            "/api/v1/namespaces".to_owned(),
            "the server does not allow this method on the requested resource",
        ),
    ] {
        let error = cluster.err(VERSION, &["delete", "--raw", &path]);
        assert!(error.ends_with(expected), "{path}\n{error}");
    }
    let body = cluster.write("b.json", r#"{"metadata":{"name":"b"}}"#);
    let path = format!("{maps}?dryRun=true");
    let error = cluster.err(VERSION, &["create", "--raw", &path, "-f", &body]);
    assert!(
        error.ends_with(
            "is invalid: dryRun: Unsupported value: [\"true\"]: supported values: \"All\""
        ),
        "{error}"
    );
    let names = ["get", "cm,ns", "-o", "name"];
    let there = ok(&names);
    assert!(there.contains("configmap/a") && !there.contains("configmap/b"));
    let phase = "jsonpath={.status.phase}";
    assert_eq!(ok(&["get", "ns", "aaa", "-o", phase]), "Active");
    // A claim and its volume stay as long as a Pod uses the claim.
    let storage = "apiVersion: v1
kind: PersistentVolume
metadata: {name: v}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /srv}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: c}
spec: {accessModes: [ReadWriteOnce], storageClassName: '', resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: user}
spec: {containers: [{name: a, image: nginx}], volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]}
";
    let file = cluster.write("storage.yaml", storage);
    ok(&["apply", "-f", &file]);
    ok(&[
        "wait",
        "--for=condition=Ready",
        "pod/user",
        "--timeout=120s",
    ]);
    wait_until("the volume is bound", || {
        cluster.ok(VERSION, &["get", "pv", "v", "-o", phase]) == "Bound"
    });
    ok(&["delete", "pvc/c", "pv/v", "--wait=false"]);
    // The controllers have seen it once they have handled a later change.
    ok(&["create", "deploy", "later", "--image=nginx"]);
    ok(&["rollout", "status", "deploy/later", "--timeout=120s"]);
    let finalizers = "jsonpath={.metadata.deletionTimestamp}{.metadata.finalizers}";
    for (what, finalizer) in [
        ("pvc/c", "Z[\"kubernetes.io/pvc-protection\"]"),
        ("pv/v", "Z[\"kubernetes.io/pv-protection\"]"),
    ] {
        let shown = ok(&["get", what, "-o", finalizers]);
        assert!(shown.ends_with(finalizer), "{shown}");
    }
    ok(&["delete", "pod", "user"]);
    ok(&["wait", "--for=delete", "pvc/c", "pv/v", "--timeout=120s"]);
    // The first Pod after a start is treated like any later one.
    let limits = "apiVersion: v1
kind: LimitRange
metadata: {name: small}
spec: {limits: [{type: Container, default: {cpu: 200m}}]}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: usual}
value: 7
globalDefault: true
";
    let file = cluster.write("limits.yaml", limits);
    ok(&["apply", "-f", &file]);
    cluster.server.restart();
    cluster.ok(VERSION, &["run", "first", "--image=nginx"]);
    let path = "jsonpath={.spec.priority} {.spec.containers[0].resources.limits.cpu} {.metadata.annotations}";
    assert_eq!(
        cluster.ok(VERSION, &["get", "pod", "first", "-o", path]),
        "7 200m {\"kubernetes.io/limit-ranger\":\"LimitRanger plugin set: cpu request for container first; cpu limit for container first\"}"
    );
}

#[test]
fn autoscalers_are_served_in_both_versions_and_certificates_renewed() {
    let cluster = ControlPlane::start();
    for version in ["k1.20", "k1.32", "k1.37"] {
        let name = format!("web{}", &version[3..]);
        cluster.ok(version, &["create", "deploy", &name, "--image=nginx"]);
        let target = format!("deploy/{name}");
        let scaled = ["autoscale", &target, "--min=1", "--max=3"];
        assert_eq!(
            cluster.ok(version, &scaled),
            format!("horizontalpodautoscaler.autoscaling/{name} autoscaled")
        );
        let row = cluster.ok(version, &["get", "hpa", &name, "--no-headers"]);
        assert!(row.contains("cpu: <unknown>/80%"), "{row}");
    }
    let file = cluster.write(
        "hpa.yaml",
        "apiVersion: autoscaling/v1\nkind: HorizontalPodAutoscaler\nmetadata: {name: old}\nspec: {maxReplicas: 2, targetCPUUtilizationPercentage: 60, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web20}}\n",
    );
    cluster.ok(VERSION, &["apply", "-f", &file]);
    for (kind, path, expected) in [
        (
            "horizontalpodautoscalers.v1.autoscaling",
            "{.apiVersion} {.spec.targetCPUUtilizationPercentage}",
            "autoscaling/v1 60",
        ),
        (
            "horizontalpodautoscalers.v2.autoscaling",
            "{.apiVersion} {.spec.metrics[0].resource.target.averageUtilization}",
            "autoscaling/v2 60",
        ),
    ] {
        let path = format!("jsonpath={path}");
        assert_eq!(
            cluster.ok(VERSION, &["get", kind, "old", "-o", &path]),
            expected
        );
    }
    // Another authority for everybody: server and clients know each other by the new files.
    Certificates::for_kubernetes(cluster.server.dir());
    assert_eq!(
        cluster.ok(VERSION, &["get", "hpa", "old", "-o", "name"]),
        "horizontalpodautoscaler.autoscaling/old"
    );
}
