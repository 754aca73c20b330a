//! Checks evictions against PodDisruptionBudgets. (`pkg/registry/core/pod/storage/eviction.go`,
//! 1.32.)

use std::sync::Arc;

use component::now;
use kube_api::object::{self, at, int, set, text};
use kube_api::resources::{self, Resource};
use kube_api::selector::LabelSelector;
use serde_json::{Value, json};

use super::Context;
use crate::etcd::WriteResult;
use crate::status::Failure;

/// Maximum number of attempts to update a budget on conflict.
const MAX_ATTEMPTS: usize = 20;

/// Allows the eviction, and takes it off the budget, or refuses it.
///
/// # Errors
/// The budget is exhausted, or the Pod matches several budgets.
pub(crate) async fn allow(context: &Context, pod: &Value, dry_run: bool) -> Result<(), Failure> {
    let over = matches!(
        text(pod, "status.phase"),
        "Succeeded" | "Failed" | "Pending"
    );
    let budgets = &resources::POD_DISRUPTION_BUDGETS;
    if over || object::is_deleting(pod) {
        return Ok(());
    }
    let cache = context.app.synced_cache(budgets).await?;
    let all = cache
        .list(&budgets.key_prefix(object::namespace(pod)))
        .items;
    let mine: Vec<&Arc<Value>> = all
        .iter()
        .filter(|budget| {
            LabelSelector::from_object(at(budget, "spec.selector"))
                .matches(at(pod, "metadata.labels"))
        })
        .collect();
    match mine[..] {
        [] => Ok(()),
        [budget] => take_disruption(context, budgets, object::name(budget), pod, dry_run).await,
        _ => Err(Failure::new(
            500,
            "InternalError",
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
        )),
    }
}

/// Takes one disruption off the budget as it is now.
async fn take_disruption(
    context: &Context,
    budgets: &Resource,
    name: &str,
    pod: &Value,
    dry_run: bool,
) -> Result<(), Failure> {
    let namespace = object::namespace(pod);
    for _ in 0..MAX_ATTEMPTS {
        let Some((budget, revision)) = context.app.read(budgets, namespace, name).await? else {
            return Ok(());
        };
        let Some(less) = decremented_budget(&budget, pod)? else {
            return Ok(());
        };
        if dry_run {
            return Ok(());
        }
        let key = budgets.key(namespace, name);
        let written = context
            .app
            .etcd
            .put(&key, context.app.encode(budgets, &less), revision, 0)
            .await?;
        if let WriteResult::Done(_) = written {
            return Ok(());
        }
    }
    Err(Failure::modified(budgets, name))
}

/// The budget after the eviction; `None` if an unhealthy Pod can be evicted without counting.
fn decremented_budget(budget: &Value, pod: &Value) -> Result<Option<Value>, Failure> {
    let status = |field: &str| int(budget, &format!("status.{field}")).unwrap_or(0);
    let name = object::name(budget);
    if !object::is_condition_true(pod, "Ready") {
        let always = text(budget, "spec.unhealthyPodEvictionPolicy") == "AlwaysAllow";
        let healthy =
            status("desiredHealthy") > 0 && status("currentHealthy") >= status("desiredHealthy");
        if always || healthy {
            return Ok(None);
        }
    }
    if status("observedGeneration") < int(budget, "metadata.generation").unwrap_or(0) {
        return Err(budget_error(
            format!("The disruption budget {name} is still being processed by the server."),
            10,
        ));
    }
    let allowed = status("disruptionsAllowed");
    if allowed < 1 {
        return Err(budget_error(
            format!(
                "The disruption budget {name} needs {} healthy pods and has {} currently",
                status("desiredHealthy"),
                status("currentHealthy")
            ),
            0,
        ));
    }
    let mut less = budget.clone();
    object::remove(&mut less, "metadata.resourceVersion");
    set(&mut less, "status.disruptionsAllowed", json!(allowed - 1));
    if allowed == 1 {
        let conditions = at(&less, "status.conditions").clone();
        if conditions.is_array() {
            object::set_condition(
                &mut less,
                json!({"type": "DisruptionAllowed", "status": "False", "reason": "InsufficientPods",
                    "message": "", "observedGeneration": status("observedGeneration"),
                    "lastTransitionTime": kube_api::time::rfc3339(now())}),
            );
        }
    }
    let mut evicted = object::map(budget, "status.disruptedPods")
        .cloned()
        .unwrap_or_default();
    evicted.insert(
        object::name(pod).to_owned(),
        json!(kube_api::time::rfc3339(now())),
    );
    set(&mut less, "status.disruptedPods", Value::Object(evicted));
    Ok(Some(less))
}

fn budget_error(cause: String, seconds: i64) -> Failure {
    let mut details = json!({"causes": [{"reason": "DisruptionBudget", "message": cause}]});
    if seconds > 0 {
        details["retryAfterSeconds"] = json!(seconds);
    }
    Failure {
        details,
        ..Failure::new(
            429,
            "TooManyRequests",
            "Cannot evict pod as it would violate the pod's disruption budget.",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn budget(allowed: i64, healthy: i64, desired: i64) -> Value {
        json!({"metadata": {"name": "b", "generation": 1}, "status": {"observedGeneration": 1,
            "disruptionsAllowed": allowed, "currentHealthy": healthy, "desiredHealthy": desired}})
    }

    fn pod(ready: &str) -> Value {
        json!({"metadata": {"name": "p"}, "status": {"phase": "Running",
            "conditions": [{"type": "Ready", "status": ready}]}})
    }

    #[test]
    fn an_eviction_decrements_the_budget() {
        let less = decremented_budget(&budget(2, 4, 2), &pod("True"))
            .unwrap()
            .unwrap();
        assert_eq!(int(&less, "status.disruptionsAllowed"), Some(1));
        assert!(
            object::map(&less, "status.disruptedPods")
                .unwrap()
                .contains_key("p")
        );
    }

    #[test]
    fn an_exhausted_budget_refuses_with_its_requirement() {
        let refused = decremented_budget(&budget(0, 2, 2), &pod("True")).unwrap_err();
        assert_eq!(refused.code, 429);
        assert_eq!(
            text(&refused.details["causes"][0], "message"),
            "The disruption budget b needs 2 healthy pods and has 2 currently"
        );
        let mut changed = budget(1, 3, 2);
        set(&mut changed, "metadata.generation", json!(2));
        let refused = decremented_budget(&changed, &pod("True")).unwrap_err();
        assert_eq!(
            text(&refused.details["causes"][0], "message"),
            "The disruption budget b is still being processed by the server."
        );
    }

    #[test]
    fn an_unhealthy_pod_is_evicted_if_enough_others_are_healthy() {
        assert!(
            decremented_budget(&budget(0, 2, 2), &pod("False"))
                .unwrap()
                .is_none()
        );
        assert!(decremented_budget(&budget(0, 1, 2), &pod("False")).is_err());
        let mut always = budget(0, 1, 2);
        set(
            &mut always,
            "spec.unhealthyPodEvictionPolicy",
            json!("AlwaysAllow"),
        );
        assert!(
            decremented_budget(&always, &pod("False"))
                .unwrap()
                .is_none()
        );
    }
}
