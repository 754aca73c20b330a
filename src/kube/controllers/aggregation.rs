//! Aggregates ClusterRoles from the roles that they select by label.
//! (`pkg/controller/clusterroleaggregation`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, at, list, set};
use kube_api::resources;
use kube_api::selector::LabelSelector;
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::Shared;

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    let store = shared.store(&resources::CLUSTER_ROLES);
    let all = Arc::downgrade(&store);
    store.on_change(move |_, _| {
        // Any role may select this one, and there are few, so check them all.
        for role in all.upgrade().iter().flat_map(|store| store.all()) {
            if at(&role, "aggregationRule").is_object() {
                wake.add(object::name(&role));
            }
        }
    });
    shared.work("clusterroleaggregation", &queue, 2, sync);
}

async fn sync(shared: Arc<Shared>, name: String) -> Result<()> {
    let store = shared.store(&resources::CLUSTER_ROLES);
    store.synced().await;
    let Some(role) = store.get(&name) else {
        return Ok(());
    };
    let rules = aggregated_rules(&role, &store.all());
    if !at(&role, "aggregationRule").is_object() || rules == list(&role, "rules") {
        return Ok(());
    }
    let mut new = (*role).clone();
    set(&mut new, "rules", json!(rules));
    store.observe(&shared.client.update(&store.resource, &new, "").await?);
    Ok(())
}

/// The rules of all roles that `role` selects, in the order of selectors and names, each once.
fn aggregated_rules(role: &Value, all: &[Arc<Value>]) -> Vec<Value> {
    let mut rules: Vec<Value> = Vec::new();
    for selector in list(role, "aggregationRule.clusterRoleSelectors") {
        let selector = LabelSelector::from_object(selector);
        let others = all.iter().filter(|other| {
            object::name(other) != object::name(role)
                && selector.matches(at(other, "metadata.labels"))
        });
        for rule in others.flat_map(|other| list(other, "rules")) {
            if !rules.contains(rule) {
                rules.push(rule.clone());
            }
        }
    }
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_of_selected_roles_are_aggregated() {
        let rule = |what: &str| json!({"apiGroups": [""], "resources": [what], "verbs": ["get"]});
        let role = |name: &str, label: &str, rules: Value| {
            Arc::new(json!({"metadata": {"name": name, "labels": {label: "true"}}, "rules": rules}))
        };
        let mut view = (*role("view", "to-view", json!([rule("old")]))).clone();
        view["aggregationRule"] = json!({"clusterRoleSelectors": [
            {"matchLabels": {"to-view": "true"}}, {"matchLabels": {"more": "true"}}]});
        let all = [
            role("a", "more", json!([rule("nodes"), rule("pods")])),
            role("b", "to-view", json!([rule("pods")])),
            role("c", "to-edit", json!([rule("secrets")])),
            Arc::new(view.clone()),
        ];
        assert_eq!(aggregated_rules(&view, &all), [rule("pods"), rule("nodes")]);
    }
}
