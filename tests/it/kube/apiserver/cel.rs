//! Admission policies, match conditions, rules in definitions, and conversion webhooks. The
//! language itself is tested in `src/kube/cel`.
//!
//! The answers were recorded from 1.34, with mutating policies in `v1beta1`.

use kube_api::object::{remove, text};
use serde_json::{Value, json};

use super::{access, compare, rows};
use crate::support::apiserver::Setup;

#[test]
fn policies_rules_and_conversions_get_the_reference_answers() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let (url, ca) = runtime.block_on(access::start_webhooks());
    let tables = rows::read("cel/policies") + &rows::read("cel/definitions");
    let table = format!("LET URL {url}\nLET CA {ca}\n{tables}");
    compare("cel", &Setup::default(), &|server| {
        rows::run(server, &table)
    });
}

/// Answers a ConversionReview: the field `old` of v1 is `new` in v2. Two values make it misbehave.
pub(crate) fn convert(mut review: Value) -> Value {
    let mut request = remove(&mut review, "request").expect("a request");
    let wanted = text(&request, "desiredAPIVersion").to_owned();
    let (from, to) = match wanted.ends_with("v1") {
        true => ("new", "old"),
        false => ("old", "new"),
    };
    let mut result = json!({"status": "Success"});
    for object in request["objects"].as_array_mut().expect("a list") {
        object["apiVersion"] = json!(wanted);
        object[to] = remove(object, from).unwrap_or_default();
        match text(object, to) {
            "refuse" => result = json!({"status": "Failure", "message": "refused"}),
            "rename" => object["metadata"]["name"] = json!("other"),
            _ => {}
        }
    }
    review["response"] =
        json!({"uid": request["uid"], "result": result, "convertedObjects": request["objects"]});
    review
}
