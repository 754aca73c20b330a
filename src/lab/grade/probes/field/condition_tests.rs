use serde::Deserialize;
use serde_json::{Value, json};

use super::{Condition, Related};
use crate::{probe::Result, verdict::Outcome};

impl Condition {
    fn check(&self, location: &str, object: &Value) -> Result<String> {
        self.check_with(location, object, "", &Related::default())
    }
}

/// Each row: a condition, then values of `.spec.KEY` that meet it, then values that don't.
/// `null` leaves the key out.
const ROWS: &str = r#"
        a | "value": "1" | 1; "1" | "1000m"; null
        a | "value": "" | null; "" | 0
        a | "set": true | 0 | null
        a | "min": "250m" | "0.25" | "249m"
        a | "min": "1Mi", "max": "1Gi" | "1024Mi" | "1025Mi"
        a | "max": "0" | 0 | null
        a | "max": "30" | "0%" | "25%"
        a | "one_of": ["", "false"] | null; false; [false, false] | true; [false, true]
        a | "one_of": ["x", "y"] | "y" | null; "xy"; []
        a | "values": ["x", "y"] | ["y", "x"] | ["x"]; ["x", "y", "z"]; ["x", "y", "y"]; null
        a | "values": [] | null; [] | ["x"]
        a | "contains": ["get"] | ["list", "get"]; "forget it" | ["forget"]; null
        a | "contains": ["80"] | 80; [80] | 8080
        a | "contains": ["k=v"] | {"k": "v", "l": "w"} | {"k": "vv"}
        a[*] | "contains": ["delete"] | ["delete"] | ["deletecollection"]
        a | "matches": "^sleep \\d+$" | ["sleep", "9"]; "sleep 1" | "sleep x"; null
        a[1] | "value": "y" | ["x", "y"] | ["x"]; null
        a[1] | "value": "" | ["x"] | ["x", "y"]
        mountPath | "contains": ["/data"] | "/data/" | "/data2"
        image[*] | "value": "a b" | ["a:latest", "b"] | ["b", "a"]; ["a"]
        image | "values": ["a:*", "a:1"] | ["a:1", "a:2"] | ["a:2", "a:3"]
        limits | "values": ["cpu=0.5"] | {"cpu": "500m"} | {"cpu": "500m", "memory": "1"}
        selector | "value": "a=b" | {"a": "b"}; {"matchLabels": {"a": "b"}} | {"a": "b", "c": "d"}; {}
        selector | "value": "a=b" | {"matchExpressions": [{"key": "a", "operator": "In", "values": ["b"]}]} | null
        selector | "value": "{}" | {}; {"matchLabels": {}} | null; {"a": "b"}
        selector | "value": "" | null | {}
        selector | "contains": ["a=b,c=d"] | {"a": "b", "c": "d", "e": "f"} | {"a": "b"}; null
    "#;

fn condition(field: &str, keys: &str) -> Condition {
    serde_json::from_str(&format!(r#"{{"field": "{field}", {keys}}}"#)).expect(keys)
}

#[test]
fn conditions_accept_and_reject() {
    for row in ROWS.trim().lines() {
        let cells: Vec<&str> = row.trim().split(" | ").collect();
        let condition = condition(&format!(".spec.{}", cells[0]), cells[1]);
        let key = cells[0].split('[').next().unwrap();
        for (values, passes) in [(cells[2], true), (cells[3], false)] {
            for value in values.split("; ") {
                let object = match serde_json::from_str(value).expect(value) {
                    Value::Null => json!({"spec": {}}),
                    value => json!({"spec": {key: value}}),
                };
                match condition.check("here", &object) {
                    Ok(_) if passes => {}
                    Err(Outcome::Failed { .. }) if !passes => {}
                    other => panic!("{value} in {row}: {other:?}"),
                }
            }
        }
    }
}

#[test]
fn a_short_list_does_not_hide_the_items_of_another() {
    let object = json!({"a": [{"b": [1]}, {"b": [1, 2]}]});
    let outcome = condition(".a[*].b[1]", r#""value": """#).check("here", &object);
    assert!(matches!(outcome, Err(Outcome::Error { .. })), "{outcome:?}");
}

#[test]
fn failures_are_told_in_plain_words() {
    let object = json!({"spec": {"backoffLimit": 7, "modes": ["a", "b"]}});
    for (field, keys, found, expected) in [
        (
            ".spec.backoffLimit",
            r#""one_of": ["", "6"]"#,
            "the backoffLimit is 7",
            "not set or 6",
        ),
        (
            ".spec.modes",
            r#""values": ["a"]"#,
            "the modes are a, b",
            "exactly a",
        ),
        (
            ".spec.x",
            r#""set": true, "label": "the deadline""#,
            "the deadline is not set",
            "any value",
        ),
    ] {
        let outcome = condition(field, keys).check("here", &object);
        assert_eq!(outcome, Err(Outcome::failed("here", found, expected)));
    }
}

#[test]
fn reports_show_neither_expressions_nor_patterns() {
    let object = json!({"a": [1, 2], "b": "x\ny"});
    for (keys, failure) in [
        (json!({"cel": "self.a[0] < self.a[1]"}), None),
        (
            json!({"cel": "size(self.a)", "label": "it", "value": "2"}),
            None,
        ),
        (
            json!({"cel": "self.a == []"}),
            Some(("that is not the case", "")),
        ),
        (json!({"cel": "false", "message": "no"}), Some(("no", ""))),
        (
            json!({"cel": "self.c", "label": "it", "value": ""}),
            Some(("a required setting is missing", "")),
        ),
        (
            json!({"field": ".b", "matches": "^z"}),
            Some(("the b is a text of 2 lines", "")),
        ),
        (
            json!({"field": ".a", "label": "the key in terms", "min": "1", "max": "1"}),
            Some(("the key in terms is 1, 2", "1")),
        ),
    ] {
        let outcome = Condition::deserialize(&keys)
            .unwrap()
            .check("here", &object);
        let failure = failure.map(|(found, expected)| Outcome::failed("here", found, expected));
        assert_eq!(outcome.err(), failure, "{keys}");
    }
}

#[test]
fn an_assertion_that_is_no_boolean_is_the_labs_fault() {
    let condition = Condition::deserialize(json!({"cel": "self.a"})).unwrap();
    let expected = Outcome::grader_error("here", "the lab's `cel` is neither true nor false");
    assert_eq!(condition.check("here", &json!({"a": [1]})), Err(expected));
}
