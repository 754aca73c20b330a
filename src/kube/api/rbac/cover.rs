//! Checks whether one set of RBAC rules covers another, and lists the missing permissions.
//!
//! Source: component-helpers `auth/rbac/validation`, `pkg/registry/rbac/validation` (1.37).

use std::collections::{BTreeMap, BTreeSet};

use crate::object::{list, strings};
use go::quote;
use serde_json::{Value, json};

use super::{has, path_matches};

/// What one verb of a rule is allowed on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Target {
    /// Resources of a group; all of them, or the one of that name.
    Objects {
        group: String,
        resource: String,
        name: Option<String>,
    },
    /// A non-resource path.
    Path(String),
}

/// The smallest part of a rule: one verb on one target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Permission {
    verb: String,
    target: Target,
}

/// Splits a rule into individual permissions.
fn permissions(rule: &Value) -> Vec<Permission> {
    let names: Vec<Option<String>> = match strings(rule, "resourceNames").count() {
        0 => vec![None],
        _ => strings(rule, "resourceNames")
            .map(|name| Some(name.to_owned()))
            .collect(),
    };
    let mut targets = Vec::new();
    for group in strings(rule, "apiGroups") {
        for resource in strings(rule, "resources") {
            targets.push((group, resource));
        }
    }
    let mut found = Vec::new();
    for (group, resource) in targets {
        for verb in strings(rule, "verbs") {
            found.extend(names.iter().map(|name| Permission {
                verb: verb.to_owned(),
                target: Target::Objects {
                    group: group.to_owned(),
                    resource: resource.to_owned(),
                    name: name.clone(),
                },
            }));
        }
    }
    for path in strings(rule, "nonResourceURLs") {
        found.extend(strings(rule, "verbs").map(|verb| Permission {
            verb: verb.to_owned(),
            target: Target::Path(path.to_owned()),
        }));
    }
    found
}

/// Estimates the memory that [`missing`] needs for these rules, which grows with the product of
/// their lists' lengths.
pub fn expanded_bytes(rules: &[Value]) -> usize {
    const BYTES_PER_PERMISSION: usize = 256;
    let sizes = rules.iter().map(|rule| {
        let (mut count, mut bytes) = (1_usize, BYTES_PER_PERMISSION);
        for field in [
            "apiGroups",
            "resources",
            "resourceNames",
            "nonResourceURLs",
            "verbs",
        ] {
            count = count.saturating_mul(list(rule, field).len().max(1));
            bytes += strings(rule, field).map(str::len).max().unwrap_or(0);
        }
        count.saturating_mul(bytes)
    });
    sizes.fold(0, usize::saturating_add)
}

impl Permission {
    /// Whether a rule includes it.
    fn is_allowed_by(&self, rule: &Value) -> bool {
        let names = list(rule, "resourceNames");
        has(rule, "verbs", &self.verb)
            && match &self.target {
                Target::Path(path) => names.is_empty() && path_matches(rule, path),
                Target::Objects {
                    group,
                    resource,
                    name,
                } => {
                    let of_any = resource
                        .split_once('/')
                        .is_some_and(|(_, sub)| has(rule, "resources", &format!("*/{sub}")));
                    let named = name
                        .as_ref()
                        .is_some_and(|name| names.iter().any(|n| n == name.as_str()));
                    has(rule, "apiGroups", group)
                        && (has(rule, "resources", resource) || of_any)
                        && (names.is_empty() || named)
                }
            }
    }

    /// The rule that allows just this.
    pub fn to_rule(&self) -> Value {
        let mut rule = match &self.target {
            Target::Path(path) => json!({"nonResourceURLs": [path]}),
            Target::Objects {
                group,
                resource,
                name,
            } => {
                let mut rule = json!({"apiGroups": [group], "resources": [resource]});
                if let Some(name) = name {
                    rule["resourceNames"] = json!([name]);
                }
                rule
            }
        };
        rule["verbs"] = json!([self.verb]);
        rule
    }
}

/// What the rules `wanted` allow and the rules `held` do not; empty if all is covered.
pub fn missing(held: &[Value], wanted: &[Value]) -> Vec<Permission> {
    let mut rights: Vec<Permission> = wanted.iter().flat_map(permissions).collect();
    rights.retain(|right| !held.iter().any(|rule| right.is_allowed_by(rule)));
    rights
}

/// Formats permissions for the error message: one line per target, sorted.
pub fn describe(rights: &[Permission]) -> String {
    let quoted = |words: &[&str]| {
        let words: Vec<String> = words.iter().map(quote).collect();
        format!("[{}]", words.join(" "))
    };
    let mut objects: BTreeMap<&Target, Vec<&str>> = BTreeMap::new();
    let mut lines = BTreeSet::new();
    for right in rights {
        match &right.target {
            // Only resource permissions are merged.
            Target::Path(path) => {
                let (path, verb) = (quoted(&[path]), quoted(&[&right.verb]));
                lines.insert(format!("{{NonResourceURLs:{path}, Verbs:{verb}}}"));
            }
            target => objects.entry(target).or_default().push(&right.verb),
        }
    }
    for (target, verbs) in objects {
        let Target::Objects {
            group,
            resource,
            name,
        } = target
        else {
            continue;
        };
        let name = name.as_ref().map_or(String::new(), |name| {
            format!(", ResourceNames:{}", quoted(&[name]))
        });
        lines.insert(format!(
            "{{APIGroups:{}, Resources:{}{name}, Verbs:{}}}",
            quoted(&[group]),
            quoted(&[resource]),
            quoted(&verbs)
        ));
    }
    lines.into_iter().collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(groups: &[&str], resources: &[&str], verbs: &[&str]) -> Value {
        json!({"apiGroups": groups, "resources": resources, "verbs": verbs})
    }

    #[test]
    fn missing_permissions_are_listed() {
        let pods = rule(&[""], &["pods"], &["get", "list"]);
        let all = rule(&["*"], &["*"], &["*"]);
        let paths = json!({"nonResourceURLs": ["*"], "verbs": ["*"]});
        let health = json!({"nonResourceURLs": ["/healthz/*"], "verbs": ["get"]});
        let ping = json!({"nonResourceURLs": ["/healthz/ping"], "verbs": ["get"]});
        let mut one = rule(&[""], &["pods"], &["get"]);
        one["resourceNames"] = json!(["a"]);
        for (held, wanted, expected) in [
            (vec![&pods], vec![&pods], ""),
            (vec![&all], vec![&pods, &one], ""),
            (vec![&pods], vec![&one], ""),
            (
                vec![&one],
                vec![&pods],
                r#"{APIGroups:[""], Resources:["pods"], Verbs:["get" "list"]}"#,
            ),
            (
                vec![],
                vec![&one],
                r#"{APIGroups:[""], Resources:["pods"], ResourceNames:["a"], Verbs:["get"]}"#,
            ),
            (
                vec![&pods],
                vec![&paths, &all],
                "{APIGroups:[\"*\"], Resources:[\"*\"], Verbs:[\"*\"]}\n{NonResourceURLs:[\"*\"], Verbs:[\"*\"]}",
            ),
            (vec![&health], vec![&ping], ""),
            (
                vec![&ping],
                vec![&health],
                r#"{NonResourceURLs:["/healthz/*"], Verbs:["get"]}"#,
            ),
        ] {
            let held: Vec<Value> = held.into_iter().cloned().collect();
            let wanted: Vec<Value> = wanted.into_iter().cloned().collect();
            assert_eq!(describe(&missing(&held, &wanted)), expected, "{held:?}");
        }
    }

    #[test]
    fn subresources_of_any_kind_cover_those_of_one() {
        let held = [rule(&["apps"], &["*/scale"], &["*"])];
        let scale = [rule(&["apps"], &["deployments/scale"], &["update"])];
        let whole = [rule(&["apps"], &["deployments"], &["update"])];
        assert!(missing(&held, &scale).is_empty());
        assert_eq!(missing(&held, &whole)[0].to_rule(), whole[0]);
    }
}
