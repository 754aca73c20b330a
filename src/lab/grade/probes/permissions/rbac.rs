//! Compares what roles and bindings grant a user with what a lab asks for.

use std::slice;

use kube_api::object::{list, name, namespace, text};
use kube_api::{rbac::cover, resources::Registry};
use serde_json::{Value, json};

/// How large all of a user's rules may be once their lists are multiplied out.
const MAX_EXPANDED_BYTES: usize = 32 << 20;

/// A user with all of their groups.
pub(crate) struct Subject<'a> {
    pub user: &'a str,
    pub groups: Vec<String>,
}

/// A `PolicyRule`, and where it applies.
#[derive(Clone)]
pub(crate) struct Grant {
    /// Empty for the whole cluster.
    pub namespace: String,
    pub rule: Value,
}

/// Why a user's permissions are wrong. Permissions are phrases such as `get pods in shop`.
#[derive(Debug)]
pub(crate) enum Difference {
    Missing(String),
    Extra { what: String, binding: String },
    TooLarge,
}

/// The first permission in `required` that `subject` lacks, or else the first that it has beyond
/// `required`, `optional` and the defaults. `roles` and `bindings` include the cluster-wide kinds.
pub(crate) fn compare(
    subject: &Subject<'_>,
    roles: &[Value],
    bindings: &[Value],
    required: &[Grant],
    optional: &[Grant],
) -> Option<Difference> {
    let (mut held, mut sources, mut bytes) = (Vec::new(), Vec::new(), 0_usize);
    for binding in bindings.iter().filter(|one| subject.is_bound_by(one)) {
        let rules = rules(binding, roles);
        bytes = bytes.saturating_add(cover::expanded_bytes(rules));
        if bytes > MAX_EXPANDED_BYTES {
            return Some(Difference::TooLarge);
        }
        for rule in rules {
            let (namespace, rule) = (namespace(binding).to_owned(), rule.clone());
            held.push(Grant { namespace, rule });
            sources.push(binding);
        }
    }
    for grant in required {
        if let Some(missing) = uncovered(&held, grant).next() {
            return Some(Difference::Missing(describe(&missing, &grant.namespace)));
        }
    }
    let permitted = [required, optional, &defaults()].concat();
    held.iter().zip(sources).find_map(|(grant, binding)| {
        let extra = uncovered(&permitted, grant).find(|one| has_effect(one, &grant.namespace))?;
        let binding = match namespace(binding) {
            "" => format!("the ClusterRoleBinding {}", name(binding)),
            namespace => format!("the RoleBinding {namespace}/{}", name(binding)),
        };
        let what = describe(&extra, &grant.namespace);
        Some(Difference::Extra { what, binding })
    })
}

impl Subject<'_> {
    fn is_bound_by(&self, binding: &Value) -> bool {
        list(binding, "subjects")
            .iter()
            .any(|subject| match user_name(subject, binding) {
                Some(user) => user == self.user,
                None => self.groups.iter().any(|group| subject["name"] == **group),
            })
    }

    /// All that `bindings` grant it.
    pub(crate) fn grants(&self, roles: &[Value], bindings: &[Value]) -> Vec<Grant> {
        let own = bindings.iter().filter(|one| self.is_bound_by(one));
        own.flat_map(|binding| {
            rules(binding, roles).iter().map(move |rule| Grant {
                namespace: namespace(binding).into(),
                rule: rule.clone(),
            })
        })
        .collect()
    }
}

/// The user that a subject of `binding` stands for; `None` for a group.
pub(crate) fn user_name(subject: &Value, binding: &Value) -> Option<String> {
    let name = text(subject, "name");
    match (text(subject, "kind"), text(subject, "namespace")) {
        ("User", _) => Some(name.into()),
        ("ServiceAccount", "") => Some(format!(
            "system:serviceaccount:{}:{name}",
            namespace(binding)
        )),
        ("ServiceAccount", home) => Some(format!("system:serviceaccount:{home}:{name}")),
        _ => None,
    }
}

/// The rules of a binding's role; none if the role doesn't exist.
pub(crate) fn rules<'a>(binding: &Value, roles: &'a [Value]) -> &'a [Value] {
    let home = match text(binding, "roleRef.kind") {
        "ClusterRole" => "",
        _ => namespace(binding),
    };
    let wanted = text(binding, "roleRef.name");
    let role = roles
        .iter()
        .find(|role| name(role) == wanted && namespace(role) == home);
    role.map_or(&[], |role| list(role, "rules"))
}

/// The parts of `wanted` that `grants` don't include, as rules with one verb and one target.
fn uncovered(grants: &[Grant], wanted: &Grant) -> impl Iterator<Item = Value> + use<> {
    let rules: Vec<Value> = grants
        .iter()
        .filter(|grant| grant.namespace.is_empty() || grant.namespace == wanted.namespace)
        .map(|grant| grant.rule.clone())
        .collect();
    let missing = cover::missing(&rules, slice::from_ref(&wanted.rule));
    missing.into_iter().map(|one| one.to_rule())
}

/// What a new cluster grants every user or service account. The roles aren't read from the
/// cluster, where a learner could widen them.
fn defaults() -> Vec<Grant> {
    let rules = [
        json!({"verbs": ["create"], "apiGroups": ["authorization.k8s.io"],
            "resources": ["selfsubjectaccessreviews", "selfsubjectrulesreviews"]}),
        json!({"verbs": ["create"], "apiGroups": ["authentication.k8s.io"],
            "resources": ["selfsubjectreviews"]}),
        json!({"verbs": ["get", "list", "watch"], "apiGroups": ["certificates.k8s.io"],
            "resources": ["clustertrustbundles"]}),
        json!({"verbs": ["get"], "nonResourceURLs": [
            "/api", "/api/*", "/apis", "/apis/*", "/healthz", "/livez", "/openapi", "/openapi/*",
            "/readyz", "/version", "/version/", "/.well-known/openid-configuration",
            "/.well-known/openid-configuration/", "/openid/v1/jwks", "/openid/v1/jwks/"]}),
    ];
    let everywhere = |rule| Grant {
        namespace: String::new(),
        rule,
    };
    rules.map(everywhere).into()
}

fn first<'a>(rule: &'a Value, field: &str) -> &'a str {
    rule[field][0].as_str().unwrap_or_default()
}

fn plural(resource: &str) -> &str {
    resource.split('/').next().unwrap_or_default()
}

/// Whether this is a built-in resource, or a subresource of one, that has no namespace.
pub(crate) fn is_cluster_scoped(group: &str, resource: &str) -> bool {
    let mut all = Registry::builtin().iter();
    all.any(|one| one.group == group && one.plural == plural(resource) && !one.namespaced)
}

/// Whether any request can use a permission that is granted in `namespace`. A rule for two groups
/// and two resources, for example, also names pairs that don't exist, such as `pods.apps`.
fn has_effect(permission: &Value, namespace: &str) -> bool {
    if !permission["nonResourceURLs"].is_null() {
        return namespace.is_empty();
    }
    let group = first(permission, "apiGroups");
    let plural = plural(first(permission, "resources"));
    let all = || Registry::builtin().iter();
    let is_in_wrong_group = (group == "extensions" || all().any(|one| one.group == group))
        && all().any(|one| one.plural == plural)
        && !all().any(|one| one.plural == plural && one.group == group);
    // A namespace counts as being in itself, and ClusterRoles can be bound in one.
    let is_out_of_reach = !namespace.is_empty()
        && is_cluster_scoped(group, plural)
        && !matches!(plural, "namespaces" | "clusterroles");
    !is_in_wrong_group && !is_out_of_reach
}

fn describe(permission: &Value, namespace: &str) -> String {
    let verb = match first(permission, "verbs") {
        "*" => "use any verb on",
        verb => verb,
    };
    if let Some(url) = permission["nonResourceURLs"][0].as_str() {
        return format!("{verb} the URL {url}");
    }
    let group = first(permission, "apiGroups");
    let resource = first(permission, "resources");
    let (plural, subresource) = resource.split_at(plural(resource).len());
    let mut description = match (plural, group) {
        ("*", "*") if subresource.is_empty() => format!("{verb} all resources"),
        (_, "") => format!("{verb} {resource}"),
        _ => format!("{verb} {plural}.{group}{subresource}"),
    };
    if let Some(name) = permission["resourceNames"][0].as_str() {
        description += &format!(" named {name}");
    }
    match namespace {
        "" if is_cluster_scoped(group, resource) => description,
        "" => format!("{description} in all namespaces"),
        _ => format!("{description} in {namespace}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `VERBS GROUPS RESOURCES [NAMES]` or `VERBS URLS`; `core` is the core group.
    fn rule(text: &str) -> Value {
        let text = text.replace("core", "");
        let words: Vec<Vec<_>> = text.split(' ').map(|w| w.split(',').collect()).collect();
        match &words[..] {
            [verbs, urls] => json!({"verbs": verbs, "nonResourceURLs": urls}),
            _ => json!({"verbs": words[0], "apiGroups": words[1], "resources": words[2],
                "resourceNames": words.get(3)}),
        }
    }

    /// The result for the account `a/bot`, which must get and list Pods in `a` and may get the
    /// ConfigMap `c` there. A binding is `NAMESPACE|SUBJECT|RULE`, and has a ClusterRole of its own.
    fn verdict(bound: &[&str]) -> String {
        let (mut roles, mut bindings) = (Vec::new(), Vec::new());
        for (index, line) in bound.iter().enumerate() {
            let parts: Vec<_> = line.split('|').collect();
            let (kind, who) = parts[1].split_once('=').unwrap();
            let name = format!("b{index}");
            roles.push(json!({"metadata": {"name": name, "namespace": "a"},
                "rules": [rule("* * *")]}));
            roles.push(json!({"metadata": {"name": name}, "rules": [rule(parts[2])]}));
            bindings.push(json!({"metadata": {"name": name, "namespace": parts[0]},
                "subjects": [{"kind": kind, "name": who}],
                "roleRef": {"kind": "ClusterRole", "name": name}}));
        }
        let subject = Subject {
            user: "system:serviceaccount:a:bot",
            groups: vec!["all".into()],
        };
        let grant = |text| {
            let (namespace, rule) = ("a".into(), rule(text));
            [Grant { namespace, rule }]
        };
        let (required, optional) = (grant("get,list core pods"), grant("get core configmaps c"));
        match compare(&subject, &roles, &bindings, &required, &optional) {
            None => String::new(),
            Some(Difference::Missing(what)) => format!("lacks {what}"),
            Some(Difference::Extra { what, .. }) => what,
            Some(Difference::TooLarge) => "too large".into(),
        }
    }

    #[test]
    fn required_permissions_can_come_from_any_bindings() {
        let get = "a|ServiceAccount=bot|get core pods";
        let lacks = "lacks list pods in a";
        for (second, expected) in [
            ("a|Group=all|list core pods", ""),
            ("a|User=system:serviceaccount:a:bot|list core pods", ""),
            ("a|User=bot|list core pods", lacks),
            ("a|Group=other|list core pods", lacks),
            ("b|Group=all|list core pods", lacks),
            ("a|Group=all|list apps pods", lacks),
            ("a|Group=all|list core pods web", lacks),
            ("|Group=all|list core pods", "list pods in all namespaces"),
            ("a|Group=all|* core pods", "use any verb on pods in a"),
        ] {
            assert_eq!(verdict(&[get, second]), expected, "{second}");
        }
    }

    #[test]
    fn anything_else_that_has_an_effect_is_extra() {
        let many = vec!["x"; 100].join(",");
        let huge = format!("a|Group=all|{many} {many} {many}");
        for (second, expected) in [
            ("a|Group=all|get core configmaps c", ""),
            ("a|Group=all|get core configmaps", "get configmaps in a"),
            ("a|Group=all|get core secrets s", "get secrets named s in a"),
            ("a|Group=all|get core pods/log", "get pods/log in a"),
            ("a|Group=all|get apps */scale", "get *.apps/scale in a"),
            ("a|Group=all|get * *", "get all resources in a"),
            ("a|Group=all|get core,apps,extensions pods", ""),
            ("a|Group=all|get x.io pods", "get pods.x.io in a"),
            ("b|Group=all|get core pods", "get pods in b"),
            ("b|ServiceAccount=bot|get core pods", ""),
            ("a|Group=all|get core nodes", ""),
            ("|Group=all|get core nodes", "get nodes"),
            ("a|Group=all|get core namespaces", "get namespaces in a"),
            (
                "|Group=all|impersonate core users",
                "impersonate users in all namespaces",
            ),
            ("|Group=all|get /apis/*,/version", ""),
            ("|Group=all|get /*", "get the URL /*"),
            ("a|Group=all|get /metrics", ""),
            (&huge, "too large"),
        ] {
            let right = "a|ServiceAccount=bot|get,list core pods";
            assert_eq!(verdict(&[right, second]), expected, "{second}");
        }
    }
}
