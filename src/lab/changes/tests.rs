use kube_api::{
    object::{name, namespace, text},
    resources::Registry,
    storage,
};
use serde_json::json;

use super::*;

fn yaml(text: &str) -> Value {
    go::yaml::parse_documents(&format!("{{{text}}}"))
        .unwrap()
        .remove(0)
}

fn snapshot(source: Source, entries: impl IntoIterator<Item = (String, Stored)>) -> Snapshot {
    let entries = Ok(entries.into_iter().collect());
    Snapshot(vec![Section { source, entries }])
}

/// A keyspace with the object `a` of this kind and with these fields; empty for `-`.
fn keyspace(kind: &str, fields: &str) -> Snapshot {
    let resource = Registry::builtin().by_name(kind).unwrap();
    let entry = (fields != "-").then(|| {
        let mut object = resource.with_type_meta(&yaml(fields));
        kube_api::object::set_default(&mut object, "metadata.name", "a".into());
        object["metadata"]["namespace"] = "shop".into();
        assert_eq!(text(&object, "kind"), resource.kind);
        let bytes = storage::encode(resource, &object, storage::MediaType::Json);
        (
            resource.key(namespace(&object), name(&object)),
            Stored::bytes(&bytes),
        )
    });
    snapshot(Source::keyspace(), entry)
}

fn described(before: &Snapshot, after: &Snapshot) -> String {
    let set = ChangeSet::between(before, after);
    assert!(set.unknown.is_empty(), "{set:?}");
    String::from_iter(set.changes.iter().map(Change::describe))
}

fn rows<const N: usize>(table: &str) -> impl Iterator<Item = [&str; N]> {
    let lines = table.trim().lines();
    lines.map(|line| {
        Vec::from_iter(line.split('|').map(str::trim))
            .try_into()
            .unwrap()
    })
}

/// Each row: a kind, its fields before and after, and the change.
const OBJECTS: &str = "
    deploy | spec: {replicas: 1} | spec: {replicas: 2} | spec.replicas is 2 instead of 1
    deploy | metadata: {uid: a}, status: {replicas: 1} | metadata: {uid: b} |
    deploy | | spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: a}}}} |
    deploy | - | | it is new
    deploy | | - | it was deleted
    pvc | | metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'} | it was deleted
    pvc | spec: {resources: {requests: {storage: 1Gi}}} | spec: {volumeName: v, resources: {requests: {storage: 1024Mi}}} |
    pvc | spec: {volumeName: v} | spec: {volumeName: w} | spec.volumeName is w instead of v
    pod | - | metadata: {ownerReferences: [{controller: true}]} |
    pod | spec: {hostname: a} | metadata: {ownerReferences: [{controller: true}]}, spec: {hostname: b} | spec.hostname is b instead of a
    netpol | - | metadata: {ownerReferences: [{controller: true}]} | it is new
    pod | spec: {env: [{name: a, value: b}]} | spec: {env: [{name: a, value: b}, {name: a, value: c}]} | spec.env.a.value is c instead of b
    node | - | metadata: {labels: {kubernetes.io/os: linux}} |
    node | - | metadata: {labels: {disk: ssd}} | it is new
    lease | - | |
    sa | - | metadata: {name: default} |
    pod | spec: {volumes: [{name: a}, {name: b}]} | spec: {volumes: [{name: b}, {name: a}]} |
    pod | spec: {volumes: [{name: a}, {name: b}]} | spec: {volumes: [{name: b}]} | spec.volumes.a was removed
    pod | spec: {initContainers: [{name: a}, {name: b}]} | spec: {initContainers: [{name: b}, {name: a}]} | spec.initContainers is [{\"name\":\"b\"},{\"name\":\"a\"}] instead of [{\"name\":\"a\"},{\"name\":\"b\"}]
    pod | spec: {containers: [{name: a, image: nginx}]} | spec: {containers: [{name: a, image: 'nginx:latest'}]} |
    pod | spec: {containers: [{name: a, args: [cp, a, b]}]} | spec: {containers: [{name: a, args: [cp, b, a]}]} | spec.containers.a.args is cp b a instead of cp a b
    svc | spec: {clusterIP: 10.0.0.1} | spec: {clusterIP: 10.0.0.2} |
    svc | spec: {clusterIP: 10.0.0.1} | spec: {clusterIP: None} | spec.clusterIP was set to None
    svc | spec: {ports: [{port: 1, targetPort: 2}]} | spec: {ports: [{port: 3, targetPort: 2}]} | spec.ports.1.port is 3 instead of 1
    netpol | spec: {podSelector: {matchLabels: {a: b}}} | spec: {podSelector: {matchExpressions: [{key: a, operator: In, values: [b]}]}} |
    netpol | spec: {podSelector: {}} | spec: {podSelector: {}, ingress: [{}]} | spec.ingress.0 was set to {}
    netpol | spec: {ingress: [{from: [{podSelector: {}}]}]} | spec: {ingress: [{from: [{podSelector: {}, namespaceSelector: {}}]}]} | spec.ingress.0.from.0.namespaceSelector was set to {}
    node | spec: {taints: [{key: a}]} | spec: {taints: [{key: node.kubernetes.io/not-ready}, {key: a}]} |
    secret | data: {a: YQ==} | data: {a: Yg==} | data.a has changed
    cm | data: {a.yaml: 'b: 1'} | data: {a.yaml: '{b: 2} # new'} | data.a.yaml.b is 2 instead of 1
";

#[test]
fn objects_are_compared_by_meaning() {
    for row @ [kind, before, after, change] in rows(OBJECTS) {
        assert_eq!(
            described(&keyspace(kind, before), &keyspace(kind, after)),
            change,
            "{row:?}"
        );
    }
}

#[test]
fn what_could_not_be_read_is_unknown() {
    let readable = keyspace("secret", "");
    let encrypted = [(
        "/registry/secrets/shop/a".into(),
        Stored::bytes(b"k8s:enc:aescbc:"),
    )];
    let down = Section {
        source: Source::keyspace(),
        entries: Err("no answer".into()),
    };
    for other in [
        snapshot(Source::keyspace(), encrypted),
        Snapshot(vec![down]),
    ] {
        for set in [
            ChangeSet::between(&readable, &other),
            ChangeSet::between(&other, &readable),
        ] {
            assert_eq!((set.changes.len(), set.unknown.len()), (0, 1));
        }
    }
}

/// Each row: a static Pod's host path, mount path and flags; the fields to ignore; the verdict.
const MANIFESTS: &str = "
    /h/ //m/. --on --u s://b,s://a --d=/m//x/     | -         | same
    /h /m --d=/y --d=/m/x --u=s://a,s://b --on    | -         | same
    /h /m --d=/m/x --d=/y --u=s://a,s://b --on    | -         | differs
    /h /m --d=/h/x --u=s://a,s://b --on           | -         | differs
    /g /m --d=/m/x --u=s://a,s://b --on           | -         | differs
    /h /m --d=/m/x --u=s://c --on                 | -         | differs
    /h /m --d=/m/x --u=s://c --on                 | --u       | same
    /h /m --d=/m/x --u=s://c                      | --u       | differs
    /h /n --d=/n/x --u=s://a,s://b --on           | -         | differs
    /h /n --d=/n/x --u=s://a,s://b --on           | mountPath | same
    /h /n --d=/m/x --u=s://a,s://b --on           | mountPath | differs
";

#[test]
fn only_the_meaning_of_flags_and_paths_counts() {
    let manifest = |row: &str| {
        let words = Vec::from_iter(row.split(' '));
        let pod = json!({"kind": "Pod", "spec": {
            "volumes": [{"name": "v", "hostPath": {"path": words[0]}}],
            "containers": [{"volumeMounts": [{"name": "v", "mountPath": words[1]}], "args": words[2..]}],
        }});
        normalize::text("etcd.yaml", &pod.to_string())
    };
    let before = manifest("/h /m --d=/m/x --u=s://a,s://b --on=true");
    for [after, except, verdict] in rows(MANIFESTS) {
        let fields = field::compare(&before, &manifest(after));
        assert_eq!(
            fields.iter().all(|one| one.is_within(except)),
            verdict == "same",
            "{after}: {fields:?}"
        );
    }
}

#[test]
fn a_new_field_of_an_old_entry_is_no_new_entry() {
    for [before, after, is_addition] in rows(
        "
        v: [{name: a}] | v: [{name: a}, {name: b, c: {d: 1}}] | true
                       | v: [{name: a}]                       | true
        v: [a]         | v: [a, b]                            | true
        v: [{name: a}] | v: [{name: a, c: 1}]                 | false
        v: [{name: a}] | v: [{name: b}]                       | false
    ",
    ) {
        let fields = field::compare(&yaml(before), &yaml(after));
        assert_eq!(
            fields.iter().all(|one| one.is_added_to("v")).to_string(),
            is_addition,
            "{after}"
        );
    }
}

#[test]
fn patterns_select_items() {
    for [text, selected, other] in rows(
        "
        deploy/web        | /registry/deployments/shop/web    | /registry/deployments/other/web
        svc/*             | /registry/services/specs/shop/a   | /registry/services/endpoints/shop/a
        */*               | /registry/secrets/shop/a          | /registry/minions/a
        node/a            | /registry/minions/a               | /registry/minions/ab
        plans.a.example/b | /registry/a.example/plans/shop/b  | /registry/a.example/runs/shop/b
        key:/a/*          | /a/b/c                            | /ab
        /opt/base/        | /opt/base/a/b                     | /opt/base2
    ",
    ) {
        let pattern = Pattern::parse(text, "shop", "node01").unwrap();
        let matches = |name| pattern.matches(&pattern.source.item(name));
        assert!(matches(selected) && !matches(other), "{text}");
    }
}

#[test]
fn a_long_key_is_not_copied_for_each_value_below_it() {
    let after = json!({"k".repeat(1000): Vec::from_iter(0..1000)});
    assert_eq!(field::compare(&json!({}), &after).len(), 1);
}
