//! Validation of a Pod's scheduling constraints.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::field::Field;
use super::names::{dns_label, dns_subdomain, label_value, qualified_name};
use kube_api::object::{at, entries, list, text};

/// The effects of taints.
const EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

/// Checks the tolerations of a Pod's spec.
pub(super) fn tolerations(spec: &Field<'_>) {
    for toleration in spec.items("tolerations") {
        let (key, operator) = (toleration.at("key"), toleration.at("operator"));
        let (value, effect) = (toleration.at("value"), toleration.at("effect"));
        if !key.is_empty() {
            key.format(qualified_name);
        } else if operator.text() != "Exists" {
            operator.invalid(
                "operator must be Exists when `key` is empty, which means \"match all values and all keys\"",
            );
        }
        if toleration.at("tolerationSeconds").is_set() && effect.text() != "NoExecute" {
            effect.invalid("effect must be 'NoExecute' when `tolerationSeconds` is set");
        }
        let shown = operator.with_value(value.value);
        match operator.text() {
            "" | "Equal" => {
                let problems = label_value(value.text());
                if !problems.is_empty() {
                    shown.invalid(&problems.join(";"));
                }
            }
            "Exists" if !value.is_empty() => {
                shown.invalid("value must be empty when `operator` is 'Exists'");
            }
            "Exists" => {}
            "Lt" | "Gt" => operator.unsupported(&["Equal", "Exists", "Lt", "Gt"]),
            _ => operator.unsupported(&["Equal", "Exists"]),
        }
        if !effect.is_empty() {
            effect.one_of(&EFFECTS);
        }
    }
}

/// Checks the affinity of a Pod's spec.
pub(super) fn affinity(spec: &Field<'_>) {
    const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
    const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
    let affinity = spec.at("affinity");
    let nodes = affinity.at("nodeAffinity");
    if nodes.at(REQUIRED).is_set() {
        node_selector(&nodes.at(REQUIRED));
    }
    for term in nodes.items(PREFERRED) {
        weight(&term);
        node_term(&term.at("preference"), false);
    }
    for kind in ["podAffinity", "podAntiAffinity"] {
        let pods = affinity.at(kind);
        for term in pods.items(REQUIRED) {
            pod_term(&term);
        }
        for term in pods.items(PREFERRED) {
            weight(&term);
            pod_term(&term.at("podAffinityTerm"));
        }
    }
}

fn weight(term: &Field<'_>) {
    let weight = term.int_at("weight");
    if !(1..=100).contains(&weight) {
        term.at("weight")
            .invalid_as(&weight.into(), "must be in the range 1-100");
    }
}

/// Checks a selector of nodes.
pub(super) fn node_selector(selector: &Field<'_>) {
    selector
        .at("nodeSelectorTerms")
        .required("must have at least one node selector term");
    for term in selector.items("nodeSelectorTerms") {
        node_term(&term, true);
    }
}

fn node_term(term: &Field<'_>, strict: bool) {
    for rule in term.items("matchExpressions") {
        node_rule(&rule, strict);
    }
    for rule in term.items("matchFields") {
        let (key, values) = (rule.at("key"), rule.at("values"));
        match rule.text_at("operator") {
            "In" | "NotIn" if list(rule.value, "values").len() != 1 => values.missing(
                "must be only one value when `operator` is 'In' or 'NotIn' for node field selector",
            ),
            "In" | "NotIn" => {}
            _ => rule.at("operator").invalid("not a valid selector operator"),
        }
        if key.text() != "metadata.name" {
            key.invalid("not a valid field selector key");
            continue;
        }
        for value in rule.items("values") {
            value.format(dns_subdomain);
        }
    }
}

fn node_rule(rule: &Field<'_>, strict: bool) {
    let values = rule.at("values");
    match rule.text_at("operator") {
        "In" | "NotIn" => {
            values.required("must be specified when `operator` is 'In' or 'NotIn'");
        }
        "Exists" | "DoesNotExist" if !values.is_empty() => {
            values.forbidden("may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
        }
        "Exists" | "DoesNotExist" => {}
        "Gt" | "Lt" if list(rule.value, "values").len() != 1 => {
            values.missing("must be specified single value when `operator` is 'Lt' or 'Gt'");
        }
        "Gt" | "Lt" => {}
        _ => rule.at("operator").invalid("not a valid selector operator"),
    }
    rule.at("key").format(qualified_name);
    for value in rule.items("values").iter().filter(|_| strict) {
        value.format(label_value);
    }
}

fn pod_term(term: &Field<'_>) {
    term.at("labelSelector").selector();
    term.at("namespaceSelector").selector();
    for namespace in term.items("namespaces") {
        // The reference says `namespace` here.
        term.at("namespace")
            .with_value(namespace.value)
            .format(dns_label);
    }
    label_keys(term);
    let key = term.at("topologyKey");
    key.required("can not be empty");
    key.format(qualified_name);
}

/// Checks `matchLabelKeys` and `mismatchLabelKeys`.
fn label_keys(term: &Field<'_>) {
    let selector = at(term.value, "labelSelector");
    for field in ["matchLabelKeys", "mismatchLabelKeys"] {
        let keys = term.at(field);
        if !keys.is_empty() && selector.is_null() {
            keys.forbidden("must not be specified when labelSelector is not set");
            continue;
        }
        for key in term.items(field) {
            key.format(qualified_name);
        }
    }
    let wanted = list(term.value, "matchLabelKeys");
    let mut known: HashSet<&str> = entries(selector, "matchLabels")
        .map(|(key, _)| key.as_str())
        .collect();
    for rule in list(selector, "matchExpressions") {
        let key = text(rule, "key");
        if !known.insert(key)
            && let Some(index) = wanted.iter().rposition(|other| other == key)
        {
            term.key(&index.to_string())
                .with_value(at(rule, "key"))
                .invalid("exists in both matchLabelKeys and labelSelector");
        }
    }
    for key in term.items("matchLabelKeys") {
        if list(term.value, "mismatchLabelKeys").contains(key.value) {
            key.invalid("exists in both matchLabelKeys and mismatchLabelKeys");
        }
    }
}

/// Checks the topology spread constraints.
pub(super) fn spread(spec: &Field<'_>) {
    const ACTIONS: [&str; 2] = ["DoNotSchedule", "ScheduleAnyway"];
    let constraints = list(spec.value, "topologySpreadConstraints").iter();
    let last: HashMap<_, usize> = constraints
        .map(|item| (text(item, "topologyKey"), text(item, "whenUnsatisfiable")))
        .zip(0..)
        .collect();
    for (index, constraint) in spec.items("topologySpreadConstraints").iter().enumerate() {
        let (key, action) = (
            constraint.at("topologyKey"),
            constraint.at("whenUnsatisfiable"),
        );
        positive(&constraint.at("maxSkew"), constraint.int_at("maxSkew"));
        key.required("can not be empty");
        if !ACTIONS.contains(&action.text()) {
            action.unsupported(&ACTIONS);
        }
        if last[&(key.text(), action.text())] > index {
            let pair = Value::from(format!("{{{}, {}}}", key.text(), action.text()));
            constraint
                .at("{topologyKey, whenUnsatisfiable}")
                .with_value(&pair)
                .duplicate();
        }
        let domains = constraint.at("minDomains");
        if let Some(number) = domains.value.as_i64() {
            positive(&domains, number);
            if action.text() != "DoNotSchedule" {
                domains.invalid(&format!(
                    "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not {}",
                    action.text()
                ));
            }
        }
        for policy in ["nodeAffinityPolicy", "nodeTaintsPolicy"] {
            constraint.at(policy).one_of(&["Honor", "Ignore"]);
        }
        label_keys(constraint);
        constraint.at("labelSelector").selector();
    }
}

fn positive(field: &Field<'_>, number: i64) {
    if number <= 0 {
        field.invalid_as(&number.into(), "must be greater than zero");
    }
}

/// Checks the scheduling gates.
pub(super) fn gates(spec: &Field<'_>) {
    let mut seen = HashSet::new();
    for gate in spec.items("schedulingGates") {
        let gate = gate.with_value(at(gate.value, "name"));
        gate.format(qualified_name);
        if !seen.insert(gate.text()) {
            gate.duplicate();
        }
    }
}
