//! Table cells of the kinds that configure priority and fairness.

use serde_json::{Value, json};

use super::{age, number, or_none};
use crate::object::{condition, int, text};

pub(crate) fn flow_schema(object: &Value, now: i64) -> Vec<Value> {
    vec![
        json!(text(object, "spec.priorityLevelConfiguration.name")),
        number(object, "spec.matchingPrecedence"),
        or_none(text(object, "spec.distinguisherMethod.type")),
        age(object, now),
        json!(condition(object, "Dangling").map_or("?", |found| text(found, "status"))),
    ]
}

pub(crate) fn priority_level(object: &Value, now: i64) -> Vec<Value> {
    let limit = |path| int(&object["spec"]["limited"], path).map_or(json!("<none>"), Value::from);
    vec![
        json!(text(object, "spec.type")),
        limit("nominalConcurrencyShares"),
        limit("limitResponse.queuing.queues"),
        limit("limitResponse.queuing.handSize"),
        limit("limitResponse.queuing.queueLengthLimit"),
        age(object, now),
    ]
}
