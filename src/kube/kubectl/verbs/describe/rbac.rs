//! Roles and their bindings.

use super::Page;
use kube_api::object::{list, strings, text};
use serde_json::Value;

pub(super) fn role(page: &mut Page, object: &Value) {
    page.field("Name", kube_api::object::name(object));
    page.meta(object);
    page.line("PolicyRule:");
    page.table_header("  Resources\tNon-Resource URLs\tResource Names\tVerbs");
    for rule in rules(list(object, "rules")) {
        let (plural, sub) = match rule.resource.split_once('/') {
            Some((plural, sub)) => (plural, format!("/{sub}")),
            None => (rule.resource, String::new()),
        };
        let dot = if rule.group.is_empty() { "" } else { "." };
        page.line(format_args!(
            "  {plural}{dot}{}{sub}\t[{}]\t[{}]\t[{}]",
            rule.group,
            rule.url,
            rule.name,
            rule.verbs.join(" ")
        ));
    }
}

/// The verbs for one resource, or one verb for a URL. Unused fields are empty.
#[derive(Default)]
struct Rule<'a> {
    verbs: Vec<&'a str>,
    group: &'a str,
    resource: &'a str,
    name: &'a str,
    url: &'a str,
}

/// Takes rules apart and joins those for the same resource; sorted by their verbs.
fn rules(all: &[Value]) -> Vec<Rule<'_>> {
    let mut rules: Vec<Rule<'_>> = Vec::new();
    for rule in all {
        let texts = |field: &str| -> Vec<&str> { strings(rule, field).collect() };
        let (verbs, mut names) = (texts("verbs"), texts("resourceNames"));
        if names.is_empty() {
            names.push("");
        }
        for group in texts("apiGroups") {
            for resource in texts("resources") {
                for name in &names {
                    add(&mut rules, &verbs, group, resource, name);
                }
            }
        }
        for url in texts("nonResourceURLs") {
            rules.extend(verbs.iter().map(|verb| Rule {
                verbs: vec![verb],
                url,
                ..Rule::default()
            }));
        }
    }
    rules.sort_by_cached_key(|rule| {
        let verbs = rule.verbs.join(" ");
        let (group, resource, name, url) = (rule.group, rule.resource, rule.name, rule.url);
        format!("{verbs}] {group}] {resource}] {name}] {url}]")
    });
    rules
}

fn add<'a>(
    rules: &mut Vec<Rule<'a>>,
    verbs: &[&'a str],
    group: &'a str,
    resource: &'a str,
    name: &'a str,
) {
    let same =
        |r: &Rule<'_>| r.url.is_empty() && (r.group, r.resource, r.name) == (group, resource, name);
    let at = rules.iter().position(same).unwrap_or_else(|| {
        rules.push(Rule {
            group,
            resource,
            name,
            ..Rule::default()
        });
        rules.len() - 1
    });
    for verb in verbs {
        if !rules[at].verbs.contains(verb) {
            rules[at].verbs.push(verb);
        }
    }
}

pub(super) fn binding(page: &mut Page, object: &Value) {
    page.field("Name", kube_api::object::name(object));
    page.meta(object);
    page.line("Role:");
    page.field("  Kind", text(object, "roleRef.kind"));
    page.field("  Name", text(object, "roleRef.name"));
    page.line("Subjects:");
    page.table_header("  Kind\tName\tNamespace");
    for subject in list(object, "subjects") {
        let cells = ["kind", "name", "namespace"].map(|field| text(subject, field));
        page.line(format_args!("  {}", cells.join("\t")));
    }
}
