//! Rules on every kind of state, judged while the API server is down.

use serde_json::Value;

use crate::support::{Home, run};

/// Runs a script in the lab, and returns the reports on its rules.
fn rules_after(script: &str, status: i32) -> Vec<Value> {
    let (home, lab) = (
        Home::new(),
        std::path::absolute("tests/system/lab/rules").unwrap(),
    );
    let mut start = home.kubedrill(["start", "--discard", "--format=json"]);
    let script = [include_str!("rules/common.sh"), script].concat();
    let ended = run(start.arg(lab), &script).expect(status);
    let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    report["tasks"][0]["checks"].as_array().unwrap()[1..].to_vec()
}

#[test]
fn an_equal_state_keeps_the_rules_across_a_restore() {
    let rules = rules_after(include_str!("rules/keeps.sh"), 0);
    assert!(rules.iter().all(|rule| rule["found"] == ""), "{rules:?}");
}

#[test]
fn a_broken_rule_names_the_change_and_its_cost() {
    let expected = [
        "env.MODE.value was set to test",
        "it is 2 instead of 1",
        "it is new",
        "storage is 3Gi instead of 2048Mi",
        "it was deleted",
        "enabled is false instead of true",
        "held is false instead of true",
        "value is 7 instead of",
        "storage is 3Gi instead of 2Gi",
        "the user john may now list endpoints in default",
    ];
    let rules = rules_after(include_str!("rules/breaks.sh"), 1);
    assert_eq!(rules.len(), expected.len());
    for (rule, found) in rules.iter().zip(expected) {
        assert!(rule["found"].to_string().contains(found), "{rule}");
        assert!(
            rule["cost"]
                .to_string()
                .contains("all of the task's points"),
            "{rule}"
        );
    }
}
