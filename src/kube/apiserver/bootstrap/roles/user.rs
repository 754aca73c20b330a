//! The user-facing roles `view`, `edit` and `admin`. They are aggregated, so that add-ons can
//! extend them.

use std::sync::Arc;

use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::{READ, READ_WRITE, WRITE, role, rule};

/// The label that makes a ClusterRole part of `view`, `edit` or `admin`.
fn part_of(name: &str) -> String {
    format!("rbac.authorization.k8s.io/aggregate-to-{name}")
}

/// The three roles and their `aggregate-to` roles. `admin` includes `edit`, which includes `view`.
pub fn all() -> Vec<(Arc<Resource>, Value)> {
    let mut all = Vec::new();
    for (name, larger, rules) in [
        ("view", "edit", view()),
        ("edit", "admin", edit()),
        ("admin", "", admin()),
    ] {
        let (kind, mut whole) = role(name, Vec::new());
        if let Some(object) = whole.as_object_mut() {
            // The aggregation controller fills these in.
            object.remove("rules");
        }
        let selector = json!({"matchLabels": {part_of(name): "true"}});
        whole["aggregationRule"] = json!({"clusterRoleSelectors": [selector]});
        if !larger.is_empty() {
            whole["metadata"]["labels"][part_of(larger)] = json!("true");
        }
        let (_, mut own) = role(&format!("system:aggregate-to-{name}"), rules);
        own["metadata"]["labels"][part_of(name)] = json!("true");
        all.extend([(kind.clone(), whole), (kind, own)]);
    }
    all
}

fn view() -> Vec<Value> {
    let core = "pods replicationcontrollers replicationcontrollers/scale serviceaccounts services \
                services/status endpoints persistentvolumeclaims persistentvolumeclaims/status \
                configmaps";
    let state = "limitranges resourcequotas bindings pods/status resourcequotas/status \
                 namespaces/status replicationcontrollers/status pods/log";
    let apps = "controllerrevisions statefulsets statefulsets/status statefulsets/scale \
                daemonsets daemonsets/status deployments deployments/status deployments/scale \
                replicasets replicasets/status replicasets/scale";
    let extensions = "daemonsets daemonsets/status deployments deployments/scale \
                      deployments/status ingresses ingresses/status replicasets \
                      replicasets/scale replicasets/status replicationcontrollers/scale \
                      networkpolicies";
    let scalers = "horizontalpodautoscalers horizontalpodautoscalers/status";
    let budgets = "poddisruptionbudgets poddisruptionbudgets/status";
    [
        ("", core),
        ("", state),
        ("", "namespaces"),
        (" events.k8s.io", "events"),
        ("discovery.k8s.io", "endpointslices"),
        ("apps", apps),
        ("autoscaling", scalers),
        ("batch", "jobs cronjobs cronjobs/status jobs/status"),
        ("extensions", extensions),
        ("policy", budgets),
        (
            "networking.k8s.io",
            "networkpolicies ingresses ingresses/status",
        ),
        (
            "resource.k8s.io",
            "resourceclaims resourceclaims/status resourceclaimtemplates",
        ),
    ]
    .map(|(groups, resources)| of(groups, resources, READ))
    .to_vec()
}

fn edit() -> Vec<Value> {
    let inside = "pods/attach pods/proxy pods/exec pods/portforward secrets services/proxy";
    let core = "replicationcontrollers replicationcontrollers/scale serviceaccounts services \
                services/proxy persistentvolumeclaims configmaps secrets";
    let apps = "statefulsets statefulsets/scale daemonsets deployments deployments/scale \
                deployments/rollback replicasets replicasets/scale";
    let extensions = "daemonsets deployments deployments/scale deployments/rollback ingresses \
                      replicasets replicasets/scale replicationcontrollers/scale networkpolicies";
    let pods = "pods pods/attach pods/proxy pods/exec pods/portforward";
    [
        ("", inside, READ),
        ("", "serviceaccounts", &["impersonate"]),
        ("", pods, WRITE),
        ("", "pods/eviction", &["create"]),
        ("", core, WRITE),
        ("", "serviceaccounts/token", &["create"]),
        (" events.k8s.io", "events", WRITE),
        ("apps", apps, WRITE),
        ("autoscaling", "horizontalpodautoscalers", WRITE),
        ("batch", "jobs cronjobs", WRITE),
        ("extensions", extensions, WRITE),
        ("policy", "poddisruptionbudgets", WRITE),
        ("networking.k8s.io", "networkpolicies ingresses", WRITE),
        ("coordination.k8s.io", "leases", READ_WRITE),
        (
            "resource.k8s.io",
            "resourceclaims resourceclaimtemplates",
            WRITE,
        ),
    ]
    .map(|(groups, resources, verbs)| of(groups, resources, verbs))
    .to_vec()
}

fn admin() -> Vec<Value> {
    vec![
        of(
            "authorization.k8s.io",
            "localsubjectaccessreviews",
            &["create"],
        ),
        of(
            "rbac.authorization.k8s.io",
            "roles rolebindings",
            READ_WRITE,
        ),
    ]
}

/// Builds a rule from space-separated lists. The empty string is the core group.
fn of(groups: &str, resources: &str, verbs: &[&str]) -> Value {
    let groups: Vec<&str> = groups.split(' ').collect();
    let mut resources: Vec<&str> = resources.split_whitespace().collect();
    resources.sort_unstable();
    rule(&groups, &resources, verbs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_role_is_part_of_the_next() {
        let all = all();
        let labels = |name: &str| {
            let found = all
                .iter()
                .find(|(_, role)| kube_api::object::name(role) == name);
            let labels = found.map(|(_, role)| role["metadata"]["labels"].clone());
            labels.unwrap_or_default()
        };
        assert_eq!(labels("view")[part_of("edit")], "true");
        assert_eq!(labels("edit")[part_of("admin")], "true");
        assert_eq!(labels("system:aggregate-to-view")[part_of("view")], "true");
    }
}
