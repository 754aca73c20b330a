use serde_json::json;

use super::*;
use crate::table::Column;

fn by_name(name: &str) -> Option<&Resource> {
    Registry::builtin().by_name(name).map(AsRef::as_ref)
}

#[test]
fn names_resolve_as_people_type_them() {
    for (typed, plural) in [
        ("po", "pods"),
        ("Deployment", "deployments"),
        ("deploy.apps", "deployments"),
        ("deployments.v1.apps", "deployments"),
        ("no", "nodes"),
        ("ev", "events"),
    ] {
        assert_eq!(
            by_name(typed).map(|r| r.plural.as_str()),
            Some(plural),
            "{typed}"
        );
    }
    assert_eq!(by_name("ev").map(|r| r.group.as_str()), Some(""));
    assert_eq!(
        by_name("events.events.k8s.io").map(|r| r.group.as_str()),
        Some("events.k8s.io")
    );
    for typo in [
        "",
        "widgets",
        "podz",
        "pods.apps",
        "deploy.v2.apps",
        "deploy.v1apps",
    ] {
        assert_eq!(by_name(typo), None, "{typo}");
    }
}

#[test]
fn etcd_keys_match_upstream() {
    let key = |name: &str, ns: &str, n: &str| by_name(name).map(|r| r.key(ns, n));
    assert_eq!(
        key("svc", "default", "kubernetes").as_deref(),
        Some("/registry/services/specs/default/kubernetes")
    );
    assert_eq!(
        key("no", "", "node01").as_deref(),
        Some("/registry/minions/node01")
    );
    assert_eq!(
        key("ing", "a", "b").as_deref(),
        Some("/registry/ingress/a/b")
    );
}

fn custom(api_version: &str, kind: &str, plural: &str) -> Resource {
    Resource::custom(api_version, kind, plural, json!({"type": "object"}))
}

#[test]
fn builtin_kinds_are_consistent() {
    let all = Registry::builtin().iter().as_slice();
    for (index, resource) in all.iter().enumerate() {
        assert_eq!(resource.printer.column_error(), None, "{resource:?}");
        for earlier in &all[..index] {
            assert_eq!(registry::conflict(resource, earlier), None, "{resource:?}");
        }
    }
}

#[test]
fn kinds_are_registered() {
    let mut registry = Registry::builtin().clone();
    let [v2, v1] = ["a.io/v2", "a.io/v1"].map(|version| {
        let resource = Arc::new(custom(version, "Service", "services"));
        registry.register(Arc::clone(&resource)).unwrap();
        resource
    });
    assert_eq!(registry.by_name("services"), Some(&*SERVICES));
    assert_eq!(registry.by_name("services.a.io"), Some(&v2));
    assert_eq!(v1.key("ns", "x"), "/registry/a.io/services/ns/x");
    assert_eq!(
        registry.stored().len(),
        Registry::builtin().stored().len() + 1
    );
}

#[test]
fn malformed_and_conflicting_kinds_are_rejected() {
    let mut registry = Registry::builtin().clone();
    registry
        .register(custom("a.io/v1", "Cat", "cats").into())
        .unwrap();
    let (dogs, size) = (
        || custom("a.io/v1", "Dog", "dogs"),
        || Column::new("Size", "integer"),
    );
    for (resource, reason) in [
        (custom("a.io/v1", "Cat", "cats"), "already registered"),
        (custom("a.io/v2", "Dog", "cats"), "differs from version v1"),
        (custom("apps/v2", "Deployment", "deployments"), "differs"),
        (dogs().short_names(&["cat"]), "already used by cats.a.io"),
        (
            custom("secrets/v1", "Dog", "default"),
            "overlap with secrets",
        ),
        (custom("a.io/v1", "Dog", "../dogs"), "invalid name"),
        (custom("v1", "Dog", "dogs"), "invalid name"),
        (dogs().columns(&[size()]), "no path"),
        (dogs().columns(&[size().at(".a[")]), "column \"Size\""),
    ] {
        let error = registry
            .register(resource.into())
            .expect_err(reason)
            .to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn both_forms_of_discovery_round_trip() {
    let served = Registry::builtin();
    let (mut aggregated, mut legacy) = (Registry::default(), Registry::default());
    for (group, versions) in served.groups() {
        let item = discovery::aggregated_group(served, group, &versions);
        discovery::read_aggregated(&mut aggregated, &json!({"items": [item]}));
        for version in versions {
            let list = discovery::resource_list(served, group, version).unwrap();
            discovery::read_resource_list(&mut legacy, &join_api_version(group, version), &list);
        }
    }
    let summary = |registry: &Registry| -> Vec<Value> {
        let rows = registry.iter().map(|r| {
            let names: Vec<_> = r.names().collect();
            let subresources: Vec<_> = r.subresources.iter().map(|sub| &sub.name).collect();
            json!([
                r.path("ns", ""),
                r.kind,
                names,
                r.categories,
                r.verbs,
                subresources
            ])
        });
        rows.collect()
    };
    assert_eq!(summary(&aggregated), summary(served));
    assert_eq!(summary(&legacy), summary(served));
}

/// The example in `book/src/extending.md`.
#[test]
fn one_entry_makes_a_builtin_kind() {
    use crate::table::{AGE, cells, string};
    let kind = builder::from_schema("admissionregistration.v1.ValidatingAdmissionPolicyBinding")
        .category("api-extensions")
        .generation()
        .columns(&[string("PolicyName").at(".spec.policyName"), AGE]);
    assert_eq!(
        kind.key("", "a"),
        "/registry/validatingadmissionpolicybindings/a"
    );
    let mut object = json!({"metadata": {"name": "a"}, "spec": {"policy": "p"}});
    assert_eq!(kind.decode(&mut object).unwrap(), ["spec.policy"]);
    object["spec"]["policyName"] = json!("p");
    assert_eq!(cells(&kind.printer, &object, 0)[..2], ["a", "p"]);
}
