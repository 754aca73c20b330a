//! Table cells of admission policies and their bindings.

use serde_json::{Value, json};

use super::age;
use crate::object::{at, list, text};
use crate::selector::selector_text;

const UNSET: &str = "<unset>";

pub(crate) fn policy(object: &Value, now: i64) -> Vec<Value> {
    let count = list(object, "spec.validations").len() + list(object, "spec.mutations").len();
    let parameter = match at(object, "spec.paramKind") {
        Value::Null => UNSET.to_owned(),
        kind => format!("{}/{}", text(kind, "apiVersion"), text(kind, "kind")),
    };
    vec![json!(count), json!(parameter), age(object, now)]
}

pub(crate) fn binding(object: &Value, now: i64) -> Vec<Value> {
    let reference = at(object, "spec.paramRef");
    let parameter = match (text(reference, "namespace"), text(reference, "name")) {
        (_, "") if reference["selector"].is_null() => UNSET.to_owned(),
        (_, "") => selector_text(&reference["selector"]),
        ("", name) => format!("*/{name}"),
        (namespace, name) => format!("{namespace}/{name}"),
    };
    let policy = text(object, "spec.policyName");
    vec![json!(policy), json!(parameter), age(object, now)]
}
