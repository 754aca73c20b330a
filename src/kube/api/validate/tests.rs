use super::*;
use crate::object::{at, list, remove, set, text};
use crate::resources::{Registry, Resource};
use serde_json::json;

/// An object as the server has it when it checks it.
fn received(sent: &Value) -> (&Resource, Value) {
    let resource = Registry::builtin()
        .by_kind(text(sent, "apiVersion"), text(sent, "kind"))
        .expect("a known kind");
    let mut object = sent.clone();
    resource.decode(&mut object).expect("it can be decoded");
    resource.apply_defaults(&mut object);
    if resource.plural == "jobs" {
        set(&mut object, "metadata.uid", json!("u"));
        crate::defaults::job_selector(&mut object);
    }
    if resource.plural == "services" && text(&object, "spec.type") != "ExternalName" {
        crate::object::set_default(&mut object, "spec.clusterIP", json!("10.96.0.9"));
        let list = json!([at(&object, "spec.clusterIP")]);
        crate::object::set_default(&mut object, "spec.clusterIPs", list);
    }
    (resource, object)
}

fn errors(sent: &Value, old: Option<&Value>) -> Vec<String> {
    let (resource, new) = received(sent);
    let old = old.map(|old| received(old).1);
    let found = resource.validate(&new, old.as_ref());
    found.iter().map(ToString::to_string).collect()
}

/// Sets fields by paths such as `spec.containers[0].image`; null removes one.
fn changed(base: &Value, changes: &Value) -> Value {
    let mut object = base.clone();
    for (path, value) in changes.as_object().into_iter().flatten() {
        let (place, field) = match path.rsplit_once("].") {
            Some((list, field)) => {
                let (list, index) = list.rsplit_once('[').expect("an index");
                let pointer = format!(
                    "/{}/{index}",
                    list.replace("].", "/").replace(['.', '['], "/")
                );
                (object.pointer_mut(&pointer).expect("an item"), field)
            }
            None => (&mut object, path.as_str()),
        };
        if value.is_null() {
            remove(place, field);
        } else {
            set(place, field, value.clone());
        }
    }
    object
}

#[test]
fn what_kubernetes_takes_is_taken() {
    let documents = go::yaml::parse_documents(include_str!("cases/valid.yaml")).expect("YAML");
    for manifest in &documents {
        let name = text(manifest, "metadata.name");
        assert_eq!(errors(manifest, None), [""; 0], "{name}");
        let stored = received(manifest).1;
        assert_eq!(errors(&stored, Some(&stored)), [""; 0], "{name}, unchanged");
    }
}

/// Checks the cases in one file. `base` is a valid object, `set` modifies it, `was` modifies the
/// stored version, and `says` lists the errors from Kubernetes 1.37.
fn check_rows(file: &str) {
    let documents = go::yaml::parse_documents(file).expect("YAML");
    let base = &documents[0]["base"];
    assert_eq!(errors(base, None), [""; 0], "{}", base["kind"]);
    for row in list(&documents[0], "rows") {
        let old = row.get("was").map(|was| received(&changed(base, was)).1);
        let new = changed(old.as_ref().unwrap_or(base), &row["set"]);
        let found = errors(&new, old.as_ref());
        let said: Vec<&str> = list(row, "says").iter().filter_map(Value::as_str).collect();
        // For multi-line errors, the table only has the first line.
        let found: Vec<&str> = found
            .iter()
            .filter_map(|text| text.lines().next())
            .collect();
        assert_eq!(found, said, "{row}");
    }
}

macro_rules! tables {
    ($($name:ident)*) => {$(
        #[test]
        fn $name() {
            check_rows(include_str!(concat!("cases/", stringify!($name), ".yaml")));
        }
    )*};
}

tables! {
    config_map cron_job daemon_set deployment job pod pod_template replica_set
    replication_controller secret service stateful_set
}

#[test]
fn a_refused_change_shows_what_differs() {
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"},
        "spec": {"containers": [{"name": "c", "image": "nginx"}]}});
    let found = errors(&changed(&pod, &json!({"spec.nodeName": "n"})), Some(&pod));
    let (first, diff) = found[0].split_once('\n').expect("lines");
    assert!(first.starts_with(
        "spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,"
    ));
    assert_eq!(
        diff,
        "@@ -43,7 +43,7 @@\n  \"ServiceAccountName\": \"\",\n  \"DeprecatedServiceAccount\": \"\",\n  \"AutomountServiceAccountToken\": null,\n- \"NodeName\": \"\",\n+ \"NodeName\": \"n\",\n  \"HostNetwork\": false,\n  \"HostPID\": false,\n  \"HostIPC\": false,\n"
    );
}
