//! Immutable fields, and the errors that kubectl shows for them.

use crate::support::control_plane::ControlPlane;

const SHOP: &str = "
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop}
spec:
  serviceName: shop
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - {name: c, image: nginx, volumeMounts: [{name: store, mountPath: /data}]}
  volumeClaimTemplates:
  - metadata: {name: store}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
";

#[test]
fn immutable_fields_cannot_be_changed() {
    let cluster = ControlPlane::start();
    let ok = |args: &[&str]| cluster.ok("k1.37", args);
    let shop = cluster.write("shop.yaml", SHOP);
    assert_eq!(ok(&["apply", "-f", &shop]), "statefulset.apps/shop created");
    ok(&["run", "p", "--image=nginx"]);
    // Admission would restore the default tolerations, but not this one.
    let own = r#"{"spec":{"tolerations":[{"key":"a","operator":"Exists"}]}}"#;
    ok(&["patch", "pod/p", "-p", own]);
    ok(&["create", "job", "j", "--image=busybox", "--", "date"]);
    ok(&["create", "service", "nodeport", "s", "--tcp=80"]);
    let patch = |kind: &str, patch: &str| {
        let args = ["patch", kind, "-p", patch];
        cluster.err("k1.37", &args)
    };
    for (found, said) in [
        (
            patch("pod/p", r#"{"spec":{"nodeName":"other"}}"#),
            "The Pod \"p\" is invalid: spec: Forbidden: pod updates may not change fields other than",
        ),
        (
            patch("pod/p", r#"{"spec":{"tolerations":null}}"#),
            "The Pod \"p\" is invalid: spec.tolerations: Forbidden: existing toleration can not be modified except its tolerationSeconds",
        ),
        (
            cluster.err("k1.37", &["set", "image", "job/j", "j=nginx"]),
            "field is immutable",
        ),
        (
            patch("sts/shop", r#"{"spec":{"serviceName":"other"}}"#),
            "The StatefulSet \"shop\" is invalid: spec.serviceName: Invalid value: \"other\": field is immutable",
        ),
    ] {
        assert!(found.contains(said), "{found}");
    }
    // Changing the type drops the fields that only the old type uses.
    for kind in ["ClusterIP", "LoadBalancer", "NodePort", "ClusterIP"] {
        let patch = format!(r#"{{"spec":{{"type":"{kind}"}}}}"#);
        ok(&["patch", "svc", "s", "-p", &patch]);
    }
    let patch = r#"{"spec":{"type":"ExternalName","externalName":"example.com"}}"#;
    ok(&["patch", "svc", "s", "-p", patch]);
    ok(&["set", "image", "pod/p", "p=nginx:1.29"]);
}
