//! `create role`, `clusterrole`, `quota`, `priorityclass`, `poddisruptionbudget`.

use super::{create_and_print, single_name, skeleton};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::mapping;
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const RESOURCE_FLAG: Flag = Flag::new(
    "resource",
    Kind::List,
    "",
    "Comma-separated resources that the rule covers, e.g. pods, deployments.apps or pods/log.",
);
const RESOURCE_NAME_FLAG: Flag = Flag::new(
    "resource-name",
    Kind::Array,
    "",
    "Restrict the rule to objects with this name. Can be repeated.",
);
const VERB_FLAG: Flag = Flag::new(
    "verb",
    Kind::List,
    "",
    "Comma-separated verbs to allow: get, list, watch, create, update, patch, delete or *.",
);

#[rustfmt::skip]
pub(crate) static CLUSTERROLE: Command = Command {
    path: "create clusterrole",
    about: "Create a cluster role",
    usage: "NAME --verb=verb --resource=resource.group [--resource-name=resourcename]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        RESOURCE_FLAG, RESOURCE_NAME_FLAG, VERB_FLAG,
        Flag::new("aggregation-rule", Kind::List, "", "Label selector (key=value) for the ClusterRoles to aggregate. Use instead of --verb and --resource."),
        Flag::new("non-resource-url", Kind::List, "", "A non-resource path to grant access to, e.g. /logs. Can be repeated."),
    ]],
    action: Action::Run(|cx| Box::pin(role(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static PODDISRUPTIONBUDGET: Command = Command {
    path: "create poddisruptionbudget",
    aliases: &["pdb"],
    about: "Create a pod disruption budget with the specified name",
    usage: "NAME --selector=SELECTOR --min-available=N",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("max-unavailable", Kind::Text, "", "The number or percentage of Pods that may be unavailable at once."),
        Flag::new("min-available", Kind::Text, "", "The number or percentage of Pods that must remain available."),
        Flag::new("selector", Kind::Text, "", "Label selector (key=value) for the Pods that the budget covers."),
    ]],
    action: Action::Run(|cx| Box::pin(disruption_budget(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static PRIORITYCLASS: Command = Command {
    path: "create priorityclass",
    aliases: &["pc"],
    about: "Create a priority class with the specified name",
    usage: "NAME --value=VALUE --global-default=BOOL",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("description", Kind::Text, "", "A description of when to use the class."),
        Flag::new("global-default", Kind::Bool, "false", "Use this class for Pods that don't specify one."),
        Flag::new("preemption-policy", Kind::Text, "PreemptLowerPriority", "Whether Pods of this class preempt others: PreemptLowerPriority or Never."),
        Flag::new("value", Kind::Int, "0", "The priority. Higher values take precedence."),
    ]],
    action: Action::Run(|cx| Box::pin(priority_class(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static QUOTA: Command = Command {
    path: "create quota",
    aliases: &["resourcequota"],
    about: "Create a quota with the specified name",
    usage: "NAME [--hard=key1=value1,key2=value2] [--scopes=Scope1,Scope2]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("hard", Kind::Text, "", "Comma-separated resource=quantity limits, e.g. pods=5,requests.cpu=2."),
        Flag::new("scopes", Kind::Text, "", "Comma-separated scopes that select the Pods to count, e.g. BestEffort."),
    ]],
    action: Action::Run(|cx| Box::pin(quota(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static ROLE: Command = Command {
    path: "create role",
    about: "Create a role with single rule",
    usage: "NAME --verb=verb --resource=resource.group/subresource [--resource-name=resourcename]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        RESOURCE_FLAG, RESOURCE_NAME_FLAG, VERB_FLAG,
    ]],
    action: Action::Run(|cx| Box::pin(role(cx))),
    ..Command::EMPTY
};

const VERBS: &[&str] = &[
    "get",
    "list",
    "watch",
    "create",
    "update",
    "patch",
    "delete",
    "deletecollection",
    "use",
    "bind",
    "escalate",
    "impersonate",
    "*",
    "proxy",
];

fn unique(words: Vec<&str>) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    for word in words.into_iter().map(str::trim) {
        if !word.is_empty() && !out.iter().any(|known| known == word) {
            out.push(word.to_owned());
        }
    }
    out
}

fn aggregated(cx: &Cx) -> Outcome<Option<Value>> {
    let mut labels = Map::new();
    for pair in cx.flags.list("aggregation-rule") {
        let Some((key, value)) = pair.split_once('=') else {
            return fail(format!(
                "invalid argument {} for \"--aggregation-rule\" flag: malformed pair, expect string=string\nSee 'kubectl {} --help' for usage.",
                go::quote(pair),
                cx.command
            ));
        };
        labels.insert(key.to_owned(), Value::from(value));
    }
    Ok((!labels.is_empty()).then(|| json!({"clusterRoleSelectors": [{"matchLabels": labels}]})))
}

async fn role(cx: &Cx) -> Outcome {
    let cluster = cx.command == "create clusterrole";
    let name = single_name(cx)?;
    let kind = if cluster { "ClusterRole" } else { "Role" };
    let mut object = skeleton("rbac.authorization.k8s.io/v1", kind, name);
    let failure = "";
    if cluster && let Some(rule) = aggregated(cx)? {
        let others = ["verb", "resource", "resource-name", "non-resource-url"];
        if others.iter().any(|flag| cx.flags.is_given(flag)) {
            return fail(
                "aggregation rule must be specified without nonResourceURLs, verbs, resources or resourceNames",
            );
        }
        object["aggregationRule"] = rule;
        object["rules"] = Value::Null;
        return create_and_print(cx, object, failure).await;
    }
    let mut verbs = unique(cx.flags.list("verb"));
    if verbs.is_empty() {
        return fail("at least one verb must be specified");
    }
    if verbs.iter().any(|verb| verb == "*") {
        verbs = vec!["*".to_owned()];
    }
    let urls = if cluster {
        unique(cx.flags.list("non-resource-url"))
    } else {
        Vec::new()
    };
    let resources = cx.flags.list("resource");
    if resources.is_empty() && urls.is_empty() {
        return fail(if cluster {
            "one of resource or nonResourceURL must be specified"
        } else {
            "at least one resource must be specified"
        });
    }
    let mut rules = Vec::new();
    if !resources.is_empty() {
        for verb in &verbs {
            if !VERBS.contains(&verb.as_str()) {
                eprintln!("Warning: '{verb}' is not a standard resource verb");
            }
        }
        rules.extend(resource_rules(cx, &resources, &verbs).await?);
    }
    if !urls.is_empty() {
        rules.push(url_rule(urls, &verbs)?);
    }
    object["rules"] = Value::Array(rules);
    create_and_print(cx, object, failure).await
}

fn url_rule(urls: Vec<String>, verbs: &[String]) -> Outcome<Value> {
    for verb in verbs {
        if !matches!(
            verb.as_str(),
            "*" | "get" | "post" | "put" | "delete" | "patch" | "head" | "options"
        ) {
            return fail(format!("invalid verb: '{verb}' for nonResourceURL"));
        }
    }
    for url in &urls {
        if !url.starts_with('/') && url != "*" {
            return fail("nonResourceURL should start with /");
        }
        if url.find('*').is_some_and(|at| at + 1 != url.len()) {
            return fail("nonResourceURL only supports wildcard matches when '*' is at the end");
        }
    }
    Ok(json!({"nonResourceURLs": urls, "verbs": verbs}))
}

/// Verbs that only apply to certain resources, given as group and plural.
const SPECIAL_VERBS: &[(&str, &[(&str, &str)])] = &[
    (
        "use",
        &[
            ("policy", "podsecuritypolicies"),
            ("extensions", "podsecuritypolicies"),
        ],
    ),
    ("bind", ROLES),
    ("escalate", ROLES),
    (
        "impersonate",
        &[
            ("", "users"),
            ("", "serviceaccounts"),
            ("", "groups"),
            ("authentication.k8s.io", "userextras"),
        ],
    ),
];
const ROLES: &[(&str, &str)] = &[
    ("rbac.authorization.k8s.io", "roles"),
    ("rbac.authorization.k8s.io", "clusterroles"),
];

/// A resource with its group as they are typed, and as the server has them.
async fn named(cx: &Cx, word: &str) -> Outcome<(String, String)> {
    match mapping::by_name(cx, word).await {
        Ok(res) => Ok((res.group.to_owned(), res.plural.to_owned())),
        Err(e) => Err(e.unprefixed()),
    }
}

/// One rule for each API group, by the groups' names.
async fn resource_rules(cx: &Cx, resources: &[&str], verbs: &[String]) -> Outcome<Vec<Value>> {
    discovery::ensure_cached(cx, 2).await?;
    let resources: &[&str] = if resources.contains(&"*") {
        &["*"]
    } else {
        resources
    };
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    // Nothing after a `*` is checked, as in upstream kubectl.
    let mut checked = true;
    for typed in resources {
        let (word, sub) = match typed.split_once('/') {
            Some((word, sub)) => (word, format!("/{sub}")),
            None => (*typed, String::new()),
        };
        let (plural, group) = word.split_once('.').unwrap_or((word, ""));
        if plural.is_empty() && checked {
            return fail("resource must be specified if apiGroup/subresource specified");
        }
        checked &= plural != "*";
        let as_typed = (group.to_owned(), plural.to_owned());
        let found = match plural {
            "*" => Ok(as_typed.clone()),
            _ => named(cx, word).await,
        };
        let known = found.as_ref().unwrap_or(&as_typed);
        let mut special = false;
        for (verb, places) in SPECIAL_VERBS
            .iter()
            .filter(|(verb, _)| checked && has(verbs, verb))
        {
            if !places.contains(&(known.0.as_str(), known.1.as_str())) {
                return fail(format!(
                    "can not perform '{verb}' on '{}' in group '{}'",
                    known.1, known.0
                ));
            }
            special = true;
        }
        let (group, plural) = match found {
            Err(e) if checked && !special => return Err(e),
            found => found.unwrap_or(as_typed),
        };
        let entry = format!("{plural}{sub}");
        let list = groups.entry(group).or_default();
        if !list.contains(&entry) {
            list.push(entry);
        }
    }
    let names = unique(cx.flags.list("resource-name"));
    Ok(groups
        .into_iter()
        .map(|(group, plurals)| {
            let mut rule = json!({"apiGroups": [group], "resources": plurals, "verbs": verbs});
            set_nonempty(&mut rule, "resourceNames", json!(names));
            rule
        })
        .collect())
}

fn has(verbs: &[String], verb: &str) -> bool {
    verbs.iter().any(|known| known == verb)
}

async fn quota(cx: &Cx) -> Outcome {
    let mut object = skeleton("v1", "ResourceQuota", single_name(cx)?);
    let mut hard = Map::new();
    for statement in cx.text("hard").split(',').filter(|s| !s.is_empty()) {
        let Some((resource, amount)) = statement.split_once('=') else {
            return fail(format!(
                "Invalid argument syntax {statement}, expected <resource>=<value>"
            ));
        };
        let Some(amount) = kube_api::quantity::canonical(amount) else {
            return fail(
                "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
            );
        };
        hard.insert(resource.to_owned(), Value::from(amount));
    }
    object["spec"] = json!({});
    set_nonempty(&mut object, "spec.hard", hard);
    let scopes: Vec<&str> = cx
        .text("scopes")
        .split(',')
        .filter(|s| !s.is_empty())
        .collect();
    set_nonempty(&mut object, "spec.scopes", scopes);
    object["status"] = json!({});
    create_and_print(cx, object, "failed to create quota:").await
}

async fn priority_class(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let mut object = skeleton("scheduling.k8s.io/v1", "PriorityClass", name);
    object["value"] = Value::from(cx.flags.int("value"));
    object["preemptionPolicy"] = Value::from(cx.text("preemption-policy"));
    if cx.bool("global-default") {
        object["globalDefault"] = Value::from(true);
    }
    set_nonempty(&mut object, "description", cx.text("description"));
    create_and_print(cx, object, "failed to create priorityclass:").await
}

/// Parses a selector into a `LabelSelector`.
///
/// # Errors
/// The selector is invalid, or can't be expressed as a `LabelSelector`.
pub(crate) fn selector(text: &str) -> Outcome<Value> {
    kube_api::selector::LabelSelector::parse(text).map_err(|e| {
        Error::Message(format!(
            "couldn't parse the selector string {}: {e}",
            go::quote(text)
        ))
    })?;
    let (mut labels, mut expressions) = (Map::new(), Vec::new());
    let mut inside = false;
    let parts = text.split(|c| {
        inside = (inside || c == '(') && c != ')';
        c == ',' && !inside
    });
    for part in parts.map(str::trim).filter(|part| !part.is_empty()) {
        let rule = |key: &str, operator| json!({"key": key.trim(), "operator": operator});
        if part.contains("!=") {
            return fail("\"!=\" is not a valid label selector operator");
        }
        if let Some((head, values)) = part.split_once('(') {
            let mut words = head.split_whitespace();
            let key = words.next().unwrap_or_default();
            let operator = if words.next() == Some("in") {
                "In"
            } else {
                "NotIn"
            };
            let mut found = rule(key, operator);
            let values = values.trim_end_matches(')').split(',').map(str::trim);
            found["values"] = json!(values.collect::<Vec<_>>());
            expressions.push(found);
        } else if let Some((key, value)) = part.split_once('=') {
            let value = value.trim_start_matches('=').trim();
            labels.insert(key.trim().to_owned(), Value::from(value));
        } else if let Some(key) = part.strip_prefix('!') {
            expressions.push(rule(key, "DoesNotExist"));
        } else {
            expressions.push(rule(part, "Exists"));
        }
    }
    let mut selector = json!({});
    set_nonempty(&mut selector, "matchLabels", labels);
    set_nonempty(&mut selector, "matchExpressions", expressions);
    Ok(selector)
}

async fn disruption_budget(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let (least, most) = (cx.text("min-available"), cx.text("max-unavailable"));
    if cx.text("selector").is_empty() {
        return fail("a selector must be specified");
    }
    match (least.is_empty(), most.is_empty()) {
        (true, true) => return fail("one of min-available or max-unavailable must be specified"),
        (false, false) => {
            return fail("min-available and max-unavailable cannot be both specified");
        }
        _ => {}
    }
    for flag in ["min-available", "max-unavailable"] {
        let value = cx.text(flag);
        if !value.is_empty()
            && value
                .strip_suffix('%')
                .unwrap_or(value)
                .parse::<u64>()
                .is_err()
        {
            return fail(format!("invalid format specified for {flag}"));
        }
    }
    let mut object = skeleton("policy/v1", "PodDisruptionBudget", name);
    object["spec"] = json!({"selector": selector(cx.text("selector"))?});
    for (field, text) in [("minAvailable", least), ("maxUnavailable", most)] {
        if !text.is_empty() {
            object["spec"][field] = super::super::int_or_text(text);
        }
    }
    object["status"] = json!({"currentHealthy": 0, "desiredHealthy": 0, "disruptionsAllowed": 0, "expectedPods": 0});
    create_and_print(cx, object, "failed to create poddisruptionbudgets:").await
}

#[cfg(test)]
mod tests {
    use super::selector;
    use serde_json::json;

    #[test]
    fn selectors_are_labels_and_expressions() {
        let found = selector("a=b, c==d,e in (f, g),!h,i").unwrap();
        let want = json!({"matchLabels": {"a": "b", "c": "d"}, "matchExpressions": [
            {"key": "e", "operator": "In", "values": ["f", "g"]},
            {"key": "h", "operator": "DoesNotExist"},
            {"key": "i", "operator": "Exists"},
        ]});
        assert_eq!(found, want);
        assert_eq!(selector("").unwrap(), json!({}));
        for text in ["a!=b", "a=b=c"] {
            assert!(selector(text).is_err(), "{text}");
        }
    }
}
