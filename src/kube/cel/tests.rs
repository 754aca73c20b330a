use serde_json::json;

use crate::admission::check_policy;
use crate::{Error, Evaluator, Value};

fn evaluator() -> Evaluator {
    let mut evaluator = Evaluator::default();
    evaluator.set_budget(Evaluator::BUDGET);
    let object = json!({"metadata": {"name": "x"}, "data": {"a": "1"}});
    let request = json!({"operation": "CREATE", "kind": {"kind": "ConfigMap"}});
    evaluator.bind("object", (&object).into());
    evaluator.bind("oldObject", Value::Null);
    evaluator.bind("request", (&request).into());
    evaluator
}

/// What a policy with this validation says when it is created, or else about a ConfigMap.
fn answer(source: &str) -> String {
    let policy = json!({"spec": {"validations": [{"expression": source}]}});
    if let Some(error) = check_policy(&policy).first() {
        let prefix = format!("Invalid value: {}: ", go::quote(source));
        return error.message.replacen(&prefix, "", 1);
    }
    match evaluator().evaluate(source) {
        Ok(value) => matches!(value, Value::Bool(true)).to_string(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn expressions_get_the_answers_of_kubernetes() {
    let mut wrong = Vec::new();
    for entry in include_str!("answers.txt").split("\n$ ").skip(1) {
        let (source, expected) = entry.trim_end().split_once('\n').expect(entry);
        let found = answer(source);
        if found != expected {
            wrong.push(format!("$ {source}\n- {expected}\n+ {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Policies of 1.34 can't use these yet.
#[test]
fn the_newer_list_functions_work() {
    for source in [
        "[2, 1, 2].distinct().sort().reverse() == [2, 1]",
        "[[1], [2]].flatten() == [1, 2] && lists.range(3).slice(1, 3) == [1, 2]",
        "['bb', 'a'].sortBy(s, size(s)) == ['a', 'bb']",
    ] {
        assert_eq!(answer(source), "true", "{source}");
    }
    assert_eq!(
        answer("[1].slice(0, 2) == []"),
        "cannot slice(0, 2), list is length 1"
    );
}

#[test]
fn huge_expressions_and_values_are_refused() {
    let nested = |open: &str, close: &str| format!("{}1{}", open.repeat(400), close.repeat(400));
    let doubled = |step: &str| {
        format!(
            "['0123456789']{} == []",
            format!(".map(x, {step})").repeat(60)
        )
    };
    let cost = Error::CallLimit.to_string();
    for (source, expected) in [
        (nested("(", ")"), "recursion"),
        (nested("[", "]"), "recursion"),
        (nested("f(", ")"), "recursion"),
        (nested("", "+1"), "recursion"),
        (nested("", ".a"), "recursion"),
        ("1".repeat(100_001), "size exceeds limit"),
        (doubled("x + x"), &cost),
        (doubled("x.replace('', x)"), &cost),
        (
            doubled("[x, x]").replace(" == []", ".all(x, x == x)"),
            &cost,
        ),
        (doubled("[[[[[[x]]]]]]"), "nested too deeply"),
        (
            "lists.range(1000).all(a, lists.range(1000).all(b, a + b >= 0))".into(),
            &cost,
        ),
        ("lists.range(9223372036854775807) == []".into(), &cost),
        (
            "'a'.matches('(a{1000}){1000}')".into(),
            "invalid matches argument",
        ),
        ("-9223372036854775808 / -1 == 0".into(), "integer overflow"),
        (
            "timestamp(9223372036854775807) == null".into(),
            "timestamp overflow",
        ),
        ("[0.0 / 0.0, 1.0].sort() == []".into(), "must be comparable"),
    ] {
        let found = answer(&source);
        assert!(found.contains(expected), "{source:.80}: {found:.300}");
    }
}

#[test]
fn variables_are_lazy_and_their_depth_is_limited() {
    let mut evaluator = evaluator();
    evaluator.define("broken", "object.spec");
    evaluator.define("endless", "variables.endless");
    evaluator.define("name", "object.metadata.name");
    let mut run = |source| match evaluator.evaluate(source) {
        Ok(value) => value.type_name().to_owned(),
        Err(error) => error.to_string(),
    };
    assert_eq!(run("[1].map(object, variables.name)[0]"), "string");
    assert_eq!(
        run("variables.broken"),
        "composited variable \"broken\" fails to evaluate: no such key: spec"
    );
    assert!(run("variables.endless").starts_with("composited variable"));
}

#[test]
fn a_broken_rule_shows_only_a_plain_value() {
    let rules = json!([{"rule": "false"}]);
    let schema = json!({"type": "object", "x-kubernetes-validations": rules,
        "properties": {"a": {"type": "string", "x-kubernetes-validations": rules}}});
    let errors = crate::rules::validate(&schema, &json!({"a": "b"}), None, &[]).errors;
    assert_eq!(
        Vec::from_iter(errors.iter().map(ToString::to_string)),
        [
            "<nil>: Invalid value: failed rule: false",
            "a: Invalid value: \"b\": failed rule: false"
        ]
    );
}

/// A panic would end the API server.
#[test]
fn damaged_expressions_cause_no_panic() {
    let sources = include_str!("answers.txt").lines();
    let sources = sources.filter_map(|line| line.strip_prefix("$ "));
    let damage = Vec::from_iter("'\"\\`([{}]).,?:-ä0u \n".chars());
    for (index, source) in sources.enumerate() {
        let mut chars = Vec::from_iter(source.chars().take(40));
        let at = index * 7 % chars.len();
        chars[at] = damage[index % damage.len()];
        let source = String::from_iter(chars);
        assert!(!answer(&source).contains("the parser failed"), "{source}");
    }
}
