//! `--audit-policy-file`. The first rule that matches a request sets its level.

use go::quote;
use kube_api::object::{flag, list, set_default, strings, text};
use serde_json::{Value, json};
use validation::{FieldError, dns_subdomain};

use crate::authz::{Attributes, path_covers};
use crate::config_file::{self, aggregate};
use crate::user::User;

const LEVELS: [&str; 4] = ["None", "Metadata", "Request", "RequestResponse"];
const STAGES: [&str; 4] = [
    "RequestReceived",
    "ResponseStarted",
    "ResponseComplete",
    "Panic",
];

pub(crate) struct Policy(Value);

/// What to log about a request.
pub(crate) struct Rule {
    pub level: String,
    pub omit_stages: Vec<String>,
    pub omit_managed_fields: bool,
}

impl Policy {
    pub(crate) fn load(path: &str) -> Result<Self, String> {
        let source = config_file::read(path)
            .map_err(|e| format!("failed to read file path {}: {e}", quote(path)))?;
        Self::parse(&source).map_err(|e| format!("{e}: from file {path}"))
    }

    fn parse(source: &str) -> Result<Self, String> {
        let undecodable = |e| format!("failed decoding: {e}");
        let mut policy = config_file::parse(source).map_err(undecodable)?;
        set_default(&mut policy, "kind", json!("Policy"));
        if text(&policy, "apiVersion").is_empty() {
            return Err(
                "unknown group version field audit.k8s.io/__internal, Kind=Policy in policy".into(),
            );
        }
        config_file::check_type(&policy, "Policy", &["audit.k8s.io/v1"]).map_err(undecodable)?;
        check_type(&policy, "v1.Policy", "", "").map_err(undecodable)?;
        let mut errors = validate_stages(&policy, "");
        for (index, rule) in list(&policy, "rules").iter().enumerate() {
            errors.extend(validate_rule(rule, &format!("rules[{index}].")));
        }
        aggregate(&errors)?;
        if list(&policy, "rules").is_empty() {
            return Err("loaded illegal policy with 0 rules".into());
        }
        Ok(Self(policy))
    }

    /// `None` if the request isn't to be logged.
    pub(crate) fn rule_for(&self, user: Option<&User>, wanted: &Attributes) -> Option<Rule> {
        let rule = list(&self.0, "rules")
            .iter()
            .find(|rule| matches(rule, user, wanted))?;
        (rule["level"] != "None").then(|| Rule {
            level: text(rule, "level").to_owned(),
            omit_stages: strings(rule, "omitStages")
                .chain(strings(&self.0, "omitStages"))
                .map(str::to_owned)
                .collect(),
            omit_managed_fields: rule["omitManagedFields"]
                .as_bool()
                .unwrap_or(flag(&self.0, "omitManagedFields")),
        })
    }
}

/// Whether a list is empty or has an item that passes the test.
fn selects(rule: &Value, field: &str, test: &dyn Fn(&str) -> bool) -> bool {
    list(rule, field).is_empty() || strings(rule, field).any(test)
}

fn matches(rule: &Value, user: Option<&User>, wanted: &Attributes) -> bool {
    let is_resource = !wanted.resource.is_empty();
    let groups = list(rule, "resources");
    let covers = |pattern: &str| {
        pattern == "*"
            || pattern == wanted.full_resource()
            || pattern.strip_suffix("/*") == Some(&wanted.resource)
            || pattern.strip_prefix("*/") == Some(&wanted.subresource)
    };
    let in_group = |group: &Value| {
        ["*", &wanted.group].contains(&text(group, "group"))
            && selects(group, "resources", &covers)
            && selects(group, "resourceNames", &|name| name == wanted.name)
    };
    selects(rule, "users", &|name| {
        user.is_some_and(|user| user.name == name)
    }) && selects(rule, "userGroups", &|group| {
        user.is_some_and(|user| user.in_group(group))
    }) && selects(rule, "verbs", &|verb| verb == wanted.verb)
        && selects(rule, "namespaces", &|name| {
            is_resource && name == wanted.namespace
        })
        && selects(rule, "nonResourceURLs", &|pattern| {
            !is_resource && path_covers(pattern, &wanted.path)
        })
        && (groups.is_empty() || is_resource && groups.iter().any(in_group))
}

/// The Go type of a field; `None` for unknown fields, which are ignored.
fn field_type(owner: &str, field: &str) -> Option<&'static str> {
    Some(match (owner, field) {
        ("Policy", "rules") => "[]v1.PolicyRule",
        ("Policy" | "PolicyRule", "omitStages") => "[]v1.Stage",
        ("Policy" | "PolicyRule", "omitManagedFields") => "bool",
        ("PolicyRule", "level") => "v1.Level",
        ("PolicyRule", "resources") => "[]v1.GroupResources",
        ("PolicyRule", "users" | "userGroups" | "verbs" | "namespaces" | "nonResourceURLs")
        | ("GroupResources", "resources" | "resourceNames") => "[]string",
        ("GroupResources", "group") => "string",
        _ => return None,
    })
}

/// Rejects values of the wrong type, such as `verbs: get`, with Go's message.
fn check_type(value: &Value, expected: &str, owner: &str, path: &str) -> Result<(), String> {
    let found = match (value, expected) {
        (Value::Null, _)
        | (Value::Bool(_), "bool")
        | (Value::String(_), "string" | "v1.Level" | "v1.Stage") => return Ok(()),
        (Value::Array(items), _) => match expected.strip_prefix("[]") {
            Some(inner) => {
                return items
                    .iter()
                    .try_for_each(|item| check_type(item, inner, owner, path));
            }
            None => "array",
        },
        (Value::Object(fields), "v1.Policy" | "v1.PolicyRule" | "v1.GroupResources") => {
            let owner = expected.trim_start_matches("v1.");
            return fields.iter().try_for_each(|(name, value)| {
                field_type(owner, name).map_or(Ok(()), |inner| {
                    check_type(value, inner, owner, &format!("{path}.{name}"))
                })
            });
        }
        (Value::Object(_), _) => "object",
        (Value::String(_), _) => "string",
        (Value::Number(_), _) => "number",
        (Value::Bool(_), _) => "bool",
    };
    Err(format!(
        "json: cannot unmarshal {found} into Go struct field {owner}{path} of type {expected}"
    ))
}

fn validate_stages(owner: &Value, prefix: &str) -> Vec<FieldError> {
    let detail = format!("allowed stages are {}", STAGES.join(","));
    strings(owner, "omitStages")
        .enumerate()
        .filter(|(_, stage)| !STAGES.contains(stage))
        .map(|(index, stage)| {
            FieldError::invalid(
                format!("{prefix}omitStages[{index}]"),
                &json!(stage),
                &detail,
            )
        })
        .collect()
}

fn validate_rule(rule: &Value, prefix: &str) -> Vec<FieldError> {
    let invalid = |field: &str, value: &Value, detail: &str| {
        FieldError::invalid(format!("{prefix}{field}"), value, detail)
    };
    let mut errors = match text(rule, "level") {
        "" => vec![FieldError::required(format!("{prefix}level"), "")],
        level if LEVELS.contains(&level) => Vec::new(),
        level => vec![FieldError::unsupported(
            format!("{prefix}level"),
            level,
            &LEVELS,
        )],
    };
    for (index, url) in strings(rule, "nonResourceURLs").enumerate() {
        let field = format!("nonResourceURLs[{index}]");
        if url != "*" && !url.starts_with('/') {
            errors.push(invalid(
                &field,
                &json!(url),
                "non-resource URL rules must begin with a '/' character",
            ));
        }
        if url
            .find('*')
            .is_some_and(|position| position + 1 < url.len())
        {
            errors.push(invalid(
                &field,
                &json!(url),
                "non-resource URL wildcards '*' must be the final character of the rule",
            ));
        }
    }
    let has = |owner: &Value, field: &str| !list(owner, field).is_empty();
    for group in list(rule, "resources") {
        let problems = dns_subdomain(text(group, "group"));
        if !matches!(text(group, "group"), "" | "*") && !problems.is_empty() {
            errors.push(invalid(
                "resources.group",
                &group["group"],
                &problems.join(","),
            ));
        }
        if has(group, "resourceNames") && !has(group, "resources") {
            errors.push(invalid(
                "resources.resourceNames",
                &group["resourceNames"],
                "using resourceNames requires at least one resource",
            ));
        }
    }
    errors.extend(validate_stages(rule, prefix));
    if has(rule, "nonResourceURLs") && (has(rule, "resources") || has(rule, "namespaces")) {
        errors.push(invalid(
            "nonResourceURLs",
            &rule["nonResourceURLs"],
            "rules cannot apply to both regular resources and non-resource URLs",
        ));
    }
    errors
}
