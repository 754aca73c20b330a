use serde_json::{Value, json};

use kube_api::resources::CONFIG_MAPS;

#[test]
fn the_number_of_errors_is_limited() {
    let labels: Value = (0..5000).map(|n| (format!("bad key {n}"), "")).collect();
    let object = json!({"metadata": {"name": "a", "labels": labels}});
    assert_eq!(
        crate::rules::validate(&CONFIG_MAPS, &object, None, "").len(),
        1000
    );
}

#[test]
fn a_kind_has_the_rules_of_its_entry() {
    let kind = &kube_api::resources::VALIDATING_ADMISSION_POLICY_BINDINGS;
    let object = json!({"metadata": {"name": "a"}, "spec": {"validationActions": ["Deny"]}});
    let errors = crate::rules::validate(kind, &object, None, "");
    assert_eq!(errors[0].to_string(), "spec.policyName: Required value");
}
