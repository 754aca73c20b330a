//! Validation of Roles and bindings. (`pkg/apis/rbac/validation`, 1.37.)

use super::field::Field;
use super::{dns_subdomain, path_segment};

const GROUP: &str = "rbac.authorization.k8s.io";

/// A Role (`namespaced`) or a ClusterRole.
pub(crate) fn role(role: &Field<'_>, namespaced: bool) {
    for rule in role.items("rules") {
        rule.at("verbs").declared().required("");
        let (urls, groups, resources) = (
            rule.at("nonResourceURLs"),
            rule.at("apiGroups"),
            rule.at("resources"),
        );
        if urls.is_empty() {
            groups.required("resource rules must supply at least one api group");
            resources.required("resource rules must supply at least one resource");
            continue;
        }
        if namespaced {
            urls.invalid("namespaced rules cannot apply to non-resource URLs");
        }
        if !(groups.is_empty() && resources.is_empty() && rule.at("resourceNames").is_empty()) {
            urls.invalid("rules cannot apply to both regular resources and non-resource URLs");
        }
    }
    let aggregation = role.at("aggregationRule");
    if aggregation.is_set() {
        aggregation
            .at("clusterRoleSelectors")
            .required("at least one clusterRoleSelector required if aggregationRule is non-nil");
    }
    for selector in aggregation.items("clusterRoleSelectors") {
        let before = selector.error_count();
        selector.selector();
        if selector.error_count() > before {
            selector.invalid_text("null", "invalid label selector.");
        }
    }
}

/// A RoleBinding (`namespaced`) or a ClusterRoleBinding.
pub(crate) fn binding(binding: &Field<'_>, namespaced: bool) {
    let kinds: &[&str] = if namespaced {
        &["Role", "ClusterRole"]
    } else {
        &["ClusterRole"]
    };
    let role = binding.at("roleRef");
    role.at("apiGroup").required_one_of(&[GROUP]);
    role.at("kind").required_one_of(kinds);
    role.at("name").format(path_segment);
    for subject in binding.items("subjects") {
        self::subject(&subject, namespaced);
    }
    if role.changed() {
        role.require_fields(&["name"]);
    } else {
        role.declared().require_fields(&["name"]);
    }
    role.immutable_typed("RoleRef");
}

fn subject(subject: &Field<'_>, namespaced: bool) {
    let (name, group) = (subject.at("name"), subject.at("apiGroup"));
    name.declared().required("");
    match subject.text_at("kind") {
        "ServiceAccount" => {
            if !name.is_empty() {
                name.format(dns_subdomain);
            }
            group.required_one_of(&[""]);
            // In a RoleBinding, the namespace defaults to the binding's.
            if !namespaced {
                subject.at("namespace").required("");
            }
        }
        "User" | "Group" => group.required_one_of(&[GROUP]),
        _ => subject
            .at("kind")
            .unsupported(&["ServiceAccount", "User", "Group"]),
    }
}
