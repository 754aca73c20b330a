use serde_json::json;

use super::*;

fn object(kind: &str, name: &str, spec: Value) -> Value {
    json!({"kind": kind, "metadata": {"name": name, "uid": name}, "spec": spec})
}

fn pod_spec(image: &str) -> Value {
    json!({"containers": [{"name": "main", "image": image, "command": ["echo"]}]})
}

fn keyspace(objects: &[Value]) -> Snapshot {
    let system = object("Namespace", "kube-system", Value::Null);
    let entries = objects.iter().chain([&system]).map(|object| {
        let resource = kube_api::resources::Registry::builtin()
            .by_name(&text(object, "kind").to_lowercase())
            .unwrap();
        (
            resource.key("shop", name(object)),
            Stored::Fields(object.clone()),
        )
    });
    let (source, entries) = (changes::Source::keyspace(), Ok(entries.collect()));
    Snapshot(vec![changes::Section { source, entries }])
}

/// `before` is `None` if etcd was down.
fn object_mutations(before: Option<&[Value]>, solved: &[Value], text: LabText) -> Vec<Mutation> {
    let (before, after) = (before.map(keyspace).unwrap_or_default(), keyspace(solved));
    Solved::new(&before, &after, text).object_mutations()
}

fn changes(before: Option<&[Value]>, solved: &[Value], text: &str) -> Vec<String> {
    let mutations = object_mutations(before, solved, LabText(text.into()));
    let describe = |one: &Mutation| format!("{} {}", one.target, one.change);
    mutations.iter().map(describe).collect()
}

#[test]
fn new_objects_are_mutated_where_the_text_states_a_fact() {
    let deployment = |image| {
        object(
            "Deployment",
            "web",
            json!({"template": {"spec": pod_spec(image)}}),
        )
    };
    let claim = object("PersistentVolumeClaim", "data", json!({"storage": "1Gi"}));
    let rule =
        json!({"from": [{"podSelector": {"matchLabels": {"app": "a"}}}], "ports": [{"port": 80}]});
    let policy = object("NetworkPolicy", "p", json!({"ingress": [rule]}));
    for (object, text, expected) in [
        (
            deployment("nginx:1.27"),
            "Run `nginx:1.27`.",
            &["deployment/web runs nginx:0.1 instead of nginx:1.27"][..],
        ),
        (
            deployment("nginx:1.27"),
            "Run nginx.",
            &["deployment/web runs another-image instead of nginx:1.27"],
        ),
        (deployment("nginx:1.27"), "Run anything.", &[]),
        (
            claim.clone(),
            "Ask for 1Gi.",
            &["persistentvolumeclaim/data has half of 1Gi"],
        ),
        (claim, "Ask for 11Gi.", &[]),
        (
            policy,
            "",
            &[
                "networkpolicy/p admits all namespaces in peer 1 of ingress rule 1",
                "networkpolicy/p admits all Pods in peer 1 of ingress rule 1",
                "networkpolicy/p admits all ports in ingress rule 1",
                "networkpolicy/p also admits UDP in ingress rule 1",
                "networkpolicy/p has matchExpressions for matchLabels",
            ],
        ),
    ] {
        assert_eq!(changes(Some(&[]), &[object], text), expected, "{text}");
    }
}

#[test]
fn only_what_the_solution_touched_or_must_keep_is_mutated() {
    let web = |replicas| [object("Deployment", "web", json!({"replicas": replicas}))];
    let fewer = ["deployment/web has 2 instead of 3 replicas"];
    assert!(changes(Some(&web(3)), &web(3), "web").is_empty());
    assert_eq!(changes(Some(&web(1)), &web(3), ""), fewer);
    assert_eq!(changes(None, &web(3), "`web`"), fewer);
    assert!(changes(None, &web(3), "").is_empty());
    let kept = |text| changes(Some(&web(3)), &web(3), text);
    assert_eq!(
        kept("Expose `web`. Don't change the Deployment."),
        ["deployment/web has another spec.replicas"]
    );
    assert!(kept("Expose the Deployment `web` without changing the Service.").is_empty());
}

#[test]
fn a_workloads_pods_change_with_it() {
    let spec = json!({"replicas": 2, "template": {"spec": pod_spec("redis:7")}});
    let mut all = vec![object("StatefulSet", "db", spec)];
    for (name, owner) in [("db-0", "db"), ("db-1", "db"), ("other-0", "other")] {
        let mut pod = object("Pod", name, pod_spec("redis:7"));
        pod["metadata"]["ownerReferences"] = json!([{"uid": owner, "controller": true}]);
        all.push(pod);
    }
    let mutations = object_mutations(Some(&[]), &all, LabText("redis:7".into()));
    let [Edit::Show(image), Edit::Show(replicas)] = [&mutations[0].edit, &mutations[1].edit] else {
        panic!("{mutations:?}");
    };
    assert_eq!(image.0.keys().collect::<Vec<_>>(), ["db", "db-0", "db-1"]);
    assert_eq!(replicas.0.keys().collect::<Vec<_>>(), ["db", "db-1"]);
    assert_eq!(replicas.0["db-1"], None);

    // Hiding a Pod that is terminating would change nothing.
    all[2]["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    let mutations = object_mutations(Some(&[]), &all, LabText(String::new()));
    let Edit::Show(replicas) = &mutations[0].edit else {
        panic!("{mutations:?}");
    };
    assert_eq!(replicas.0.keys().collect::<Vec<_>>(), ["db", "db-0"]);
}

#[test]
fn a_list_that_the_solution_added_to_loses_an_entry() {
    let node = |taints| [object("Node", "a", json!({"taints": taints}))];
    let (before, after) = (
        node(json!([{"key": "a"}])),
        node(json!([{"key": "a"}, {"key": "b"}])),
    );
    assert_eq!(
        changes(Some(&before), &after, ""),
        ["node/a has lost one of its original taints"]
    );
}
