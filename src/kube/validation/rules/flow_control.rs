//! Validation of FlowSchemas and PriorityLevelConfigurations. (`pkg/apis/flowcontrol/validation`,
//! 1.37.)

use super::field::Field;
use super::{dns_label, dns_subdomain};

const VERBS: [&str; 9] = [
    "create",
    "delete",
    "deletecollection",
    "get",
    "list",
    "patch",
    "proxy",
    "update",
    "watch",
];

/// A FlowSchema.
pub(crate) fn flow_schema(schema: &Field<'_>) {
    let spec = schema.at("spec");
    let rank = spec.at("matchingPrecedence");
    match rank.value.as_i64() {
        Some(..=0) => rank.invalid("must be a positive value"),
        Some(10_001..) => rank.invalid("must not be greater than 10000"),
        Some(1) if schema.text_at("metadata.name") != "exempt" => {
            rank.invalid("only the schema named 'exempt' may have matchingPrecedence 1");
        }
        _ => {}
    }
    let method = spec.at("distinguisherMethod");
    let kind = method.text_at("type");
    if method.is_set() && !matches!(kind, "ByNamespace" | "ByUser") {
        let shown = format!(r#"{{"Type":{kind:?}}}"#);
        let allowed = ["ByNamespace", "ByUser"];
        method.at("type").unsupported_text(&shown, &allowed);
    }
    let level = spec.at("priorityLevelConfiguration.name");
    if level.required("must reference a priority level") {
        level.format(dns_subdomain);
    }
    for rule in spec.items("rules") {
        let subjects = rule.items("subjects");
        rule.at("subjects")
            .required("subjects must contain at least one value");
        subjects.iter().for_each(subject);
        let lists = ["resourceRules", "nonResourceRules"];
        if lists.iter().all(|list| rule.at(list).is_empty()) {
            rule.missing("at least one of resourceRules and nonResourceRules has to be non-empty");
        }
        rule.items("resourceRules").iter().for_each(resources);
        rule.items("nonResourceRules").iter().for_each(urls);
    }
}

fn subject(subject: &Field<'_>) {
    const KINDS: [(&str, &str); 3] = [
        ("Group", "group"),
        ("ServiceAccount", "serviceAccount"),
        ("User", "user"),
    ];
    let kind = subject.text_at("kind");
    let Some((_, field)) = KINDS.iter().find(|(name, _)| *name == kind) else {
        subject.at("kind").unsupported(&KINDS.map(|(name, _)| name));
        return;
    };
    let given = subject.at(field);
    if given.is_set() {
        given.at("name").required("");
    } else {
        given.missing(&format!(
            "{field} is required when subject kind is '{kind}'"
        ));
    }
    if given.is_set() && kind == "ServiceAccount" {
        let name = given.at("name");
        if !matches!(name.text(), "" | "*") {
            name.format(dns_subdomain);
        }
        let namespace = given.at("namespace");
        if namespace.required("must specify namespace for service account") {
            namespace.format(dns_label);
        }
    }
    for (name, other) in KINDS.iter().filter(|(name, _)| *name != kind) {
        if subject.at(other).is_set() {
            let why = format!("{other} is forbidden when subject kind is not '{name}'");
            subject.at(other).forbidden(&why);
        }
    }
}

/// Checks a list in which `*` must be the only item. Returns whether it lists specific names.
fn names(list: &Field<'_>, missing: &str, others: &str) -> bool {
    let items = list.value.as_array().map_or(&[][..], Vec::as_slice);
    let any = items.iter().any(|item| item == "*");
    if any && items.len() > 1 {
        let why = format!("if '*' is present, must not specify other {others}");
        list.invalid(&why);
    }
    (missing.is_empty() || list.required(missing)) && !any
}

fn verbs(rule: &Field<'_>) {
    let list = rule.at("verbs");
    let known = |verb: &Field<'_>| VERBS.contains(&verb.text());
    if names(&list, "verbs must contain at least one value", "verbs")
        && !rule.items("verbs").iter().all(known)
    {
        list.unsupported(&VERBS);
    }
}

fn resources(rule: &Field<'_>) {
    verbs(rule);
    names(
        &rule.at("apiGroups"),
        "resource rules must supply at least one api group",
        "api groups",
    );
    names(
        &rule.at("resources"),
        "resource rules must supply at least one resource",
        "resources",
    );
    let missing = if rule.at("clusterScope").value == true {
        ""
    } else {
        "resource rules that are not cluster scoped must supply at least one namespace"
    };
    if names(&rule.at("namespaces"), missing, "namespaces") {
        for namespace in rule.items("namespaces") {
            namespace.format(|name| {
                let problems = dns_label(name).into_iter();
                problems.map(|text| {
                    format!("each member of this list must be '*' or a DNS-1123 label; {text}")
                })
            });
        }
    }
}

fn urls(rule: &Field<'_>) {
    verbs(rule);
    let missing = "nonResourceURLs must contain at least one value";
    if !names(&rule.at("nonResourceURLs"), missing, "non-resource URLs") {
        return;
    }
    for url in rule.items("nonResourceURLs") {
        let text = url.text();
        let stars = text.matches('*').count();
        let why = match text {
            "" => "must not be empty",
            "/" => continue,
            _ if !text.starts_with('/') => "must start with slash",
            _ if text.contains(' ') => "must not contain white-space",
            _ if text.contains("//") => "must not contain double slash",
            _ if stars > 1 || (stars == 1 && !text.ends_with("/*")) => {
                "wildcard can only do suffix matching"
            }
            _ => continue,
        };
        url.invalid(why);
    }
}

/// A PriorityLevelConfiguration.
pub(crate) fn priority_level(level: &Field<'_>) {
    let spec = level.at("spec");
    let kind = spec.at("type");
    let exempt = level.text_at("metadata.name") == "exempt";
    if exempt != (kind.text() == "Exempt") {
        kind.invalid("must be 'Exempt' if and only if `name` is 'exempt'");
    }
    if !kind.is_empty() {
        kind.one_of(&["Exempt", "Limited"]);
    }
    for shares in [spec.at("exempt"), spec.at("limited")] {
        let count = shares.at("nominalConcurrencyShares");
        if count.value.as_i64().is_some_and(|count| count < 0) {
            count.invalid("must be a non-negative integer");
        }
    }
    spec.at("exempt.lendablePercent").between(0, 100);
    let limited = spec.at("limited");
    if kind.text() == "Limited" && limited.is_set() {
        limit(&limited);
    }

    let (limited, exempt) = (limited.declared(), spec.at("exempt").declared());
    if exempt.is_set() && kind.text() != "Exempt" {
        exempt.forbidden("");
    }
    required_iff(&limited, kind.text() == "Limited");
    kind.declared().required("");
}

/// A field that must be there if, and only if, `wanted`.
fn required_iff(field: &Field<'_>, wanted: bool) {
    match (wanted, field.is_set()) {
        (true, false) => field.missing(""),
        (false, true) => field.forbidden(""),
        _ => {}
    }
}

fn limit(limited: &Field<'_>) {
    let response = limited.at("limitResponse");
    let (kind, queuing) = (response.at("type"), response.at("queuing"));
    if !kind.is_empty() {
        kind.one_of(&["Queue", "Reject"]);
    }
    if kind.text() == "Queue" && queuing.is_set() {
        let [queues, hand, length] =
            ["queues", "handSize", "queueLengthLimit"].map(|field| queuing.at(field));
        let number = |field: &Field<'_>| field.value.as_i64().unwrap_or(0);
        for field in [&length, &queues, &hand] {
            if number(field) <= 0 {
                field.invalid("must be positive");
            }
        }
        if number(&queues) > 10_000_000 {
            queues.invalid("must not be greater than 10000000");
        }
        if number(&hand) > number(&queues) {
            let why = format!("should not be greater than queues ({})", number(&queues));
            hand.invalid(&why);
        } else if (number(&queues) as f64).log2() * number(&hand) as f64 > 60.0 {
            let (deck, size) = (queues.value, hand.value);
            hand.invalid(&format!("required entropy bits of deckSize {deck} and handSize {size} should not be greater than 60"));
        }
    }
    limited.at("lendablePercent").between(0, 100);
    let borrowed = limited.at("borrowingLimitPercent");
    if borrowed.value.as_i64().is_some_and(|share| share < 0) {
        borrowed.invalid("if specified, must be a non-negative integer");
    }

    required_iff(&queuing.declared(), kind.text() == "Queue");
    kind.declared().required("");
}
