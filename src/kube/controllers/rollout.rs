//! The arithmetic of a rolling update, without IO.
//! (`pkg/controller/deployment/rolling.go` and `util/deployment_util.go`, 1.32.)

use kube_api::object::at;
use serde_json::Value;

use crate::views::Deployment;

/// A number or a percentage of `total`, rounded up or down. Like any count of Pods, it fits in
/// 32 bits.
pub(crate) fn resolve(value: &Value, total: i64, up: bool) -> i64 {
    let rounding = if up { 99 } else { 0 };
    let count = match value {
        Value::Number(n) => n.as_i64().unwrap_or(0),
        Value::String(text) => match text.strip_suffix('%').and_then(|p| p.parse::<i64>().ok()) {
            Some(percent) => percent.saturating_mul(total).saturating_add(rounding) / 100,
            None => text.parse().unwrap_or(0),
        },
        _ => 0,
    };
    count.clamp(0, i32::MAX.into())
}

/// `maxSurge` and `maxUnavailable` as Pod counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    /// Pods allowed above the desired count.
    pub surge: i64,
    /// Pods that may be unavailable.
    pub unavailable: i64,
}

/// A Deployment's limits. Both are zero for the Recreate strategy.
pub(crate) fn limits(deployment: Deployment<'_>) -> Limits {
    if deployment.is_recreate() {
        return Limits::default();
    }
    let replicas = deployment.replicas();
    let rolling = at(deployment.0, "spec.strategy.rollingUpdate");
    let surge = resolve(at(rolling, "maxSurge"), replicas, true);
    let mut unavailable = resolve(at(rolling, "maxUnavailable"), replicas, false);
    if surge == 0 && unavailable == 0 {
        // If both were zero, the rollout could never progress.
        unavailable = 1;
    }
    Limits {
        surge,
        unavailable: unavailable.min(replicas),
    }
}

/// The size of the new ReplicaSet: as large as surge allows while `total` Pods are
/// wanted by all ReplicaSets together.
pub(crate) fn grow(current: i64, total: i64, replicas: i64, limits: Limits) -> i64 {
    let most = replicas + limits.surge;
    if total >= most {
        return current;
    }
    current + (most - total).min(replicas - current)
}

/// An old ReplicaSet: wanted and available Pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OldReplicaSet {
    /// `spec.replicas`.
    pub wanted: i64,
    /// `status.availableReplicas`.
    pub available: i64,
}

/// The new sizes of the old ReplicaSets (oldest first): unhealthy Pods go first, then
/// as many as availability allows.
pub(crate) fn shrink(
    old: &[OldReplicaSet],
    new_wanted: i64,
    new_available: i64,
    replicas: i64,
    limits: Limits,
) -> Vec<i64> {
    let mut sizes: Vec<i64> = old.iter().map(|o| o.wanted).collect();
    let min_available = replicas - limits.unavailable;
    let all: i64 = sizes.iter().sum::<i64>() + new_wanted;
    let mut budget = all - min_available - (new_wanted - new_available);
    if budget <= 0 {
        return sizes;
    }
    for (size, set) in sizes.iter_mut().zip(old) {
        let unhealthy = (*size - set.available).max(0).min(budget);
        *size -= unhealthy;
        budget -= unhealthy;
    }
    let available: i64 = old.iter().map(|o| o.available).sum::<i64>() + new_available;
    let mut down = (available - min_available).max(0);
    for size in &mut sizes {
        let step = (*size).min(down);
        *size -= step;
        down -= step;
    }
    sizes
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn percentages_round_up_or_down() {
        assert_eq!(resolve(&json!("25%"), 2, true), 1);
        assert_eq!(resolve(&json!("25%"), 2, false), 0);
        assert_eq!(resolve(&json!(3), 2, false), 3);
    }

    #[test]
    fn a_rolling_update_keeps_minimum_availability() {
        let limits = Limits {
            surge: 1,
            unavailable: 0,
        };
        assert_eq!(grow(0, 2, 2, limits), 1);
        let old = [OldReplicaSet {
            wanted: 2,
            available: 2,
        }];
        assert_eq!(shrink(&old, 1, 0, 2, limits), [2]);
        assert_eq!(shrink(&old, 1, 1, 2, limits), [1]);
        let broken = [OldReplicaSet {
            wanted: 2,
            available: 0,
        }];
        assert_eq!(
            shrink(
                &broken,
                1,
                0,
                2,
                Limits {
                    surge: 1,
                    unavailable: 1
                }
            ),
            [1]
        );
    }
}
