//! Decides a StatefulSet's next steps and its status, without IO.

use std::collections::BTreeMap;

use std::sync::Arc;

use kube_api::object::{self, at, is_deleting};
use kube_client::{Phase, Pod};
use serde_json::{Value, json};

use crate::history::REVISION_LABEL;
use crate::rollout::resolve;
use crate::views::{StatefulSet, min_ready_s};
use crate::workload::{BURST, count, set_counts};

/// The numbers are ordinals.
pub(crate) enum Step<'a> {
    Create(i64),
    /// Bring the Pod's labels and claims up to date.
    Maintain(i64, &'a Value),
    Delete(&'a Value),
}

type ByOrdinal<'a> = BTreeMap<i64, &'a Value>;

/// Fills gaps from the bottom, scales down from the top, and then rolls out the revision `update`.
/// Unless the policy is `Parallel`, each step waits for the one before it to take effect.
pub(crate) fn steps<'a>(
    set: StatefulSet<'_>,
    pods: &'a [Arc<Value>],
    update: &str,
    now: i64,
) -> Vec<Step<'a>> {
    let ordered = set.is_ordered();
    let is_up =
        |pod: &Value| Pod(pod).is_active() && Pod(pod).is_available(min_ready_s(set.0), now);
    let numbered = pods
        .iter()
        .filter_map(|pod| Some((set.ordinal(pod)?, pod.as_ref())));
    let (kept, surplus): (ByOrdinal<'_>, ByOrdinal<'_>) =
        numbered.partition(|(ordinal, _)| set.ordinals().contains(ordinal));
    let mut steps = Vec::new();
    for ordinal in set.ordinals().take(kept.len() + BURST) {
        let pod = kept.get(&ordinal).copied();
        match pod {
            None => steps.push(Step::Create(ordinal)),
            Some(pod) if Pod(pod).is_finished() && !is_deleting(pod) => {
                steps.push(Step::Delete(pod))
            }
            Some(pod) => steps.push(Step::Maintain(ordinal, pod)),
        }
        if ordered && !pod.is_some_and(is_up) {
            return steps;
        }
    }

    steps.extend(
        surplus
            .iter()
            .map(|(&ordinal, pod)| Step::Maintain(ordinal, pod)),
    );
    let down = surplus.values().filter(|pod| !is_up(pod)).count();
    for &pod in surplus.values().rev() {
        if !is_deleting(pod) && (!ordered || is_up(pod) || down == 1) {
            steps.push(Step::Delete(pod));
        }
        if ordered {
            return steps;
        }
    }

    let limit = at(set.0, "spec.updateStrategy.rollingUpdate.maxUnavailable");
    let down = set.replicas() - count(kept.values().filter(|pod| is_up(pod)));
    let mut budget = resolve(limit, set.replicas(), false).max(1) - down;
    let first = set.ordinals().start + set.partition().unwrap_or(0);
    for (_, &pod) in kept.range(first..).rev() {
        let outdated = Pod(pod).is_active() && object::label(pod, REVISION_LABEL) != update;
        if set.is_rolling() && outdated && (budget > 0 || !is_up(pod)) {
            budget -= i64::from(is_up(pod));
            steps.push(Step::Delete(pod));
        }
    }
    steps
}

/// `current` and `update` name the revisions before and after the rollout.
pub(crate) fn status(
    set: StatefulSet<'_>,
    pods: &[Arc<Value>],
    current: &str,
    update: &str,
    now: i64,
) -> Value {
    let at_revision = |name| {
        count(
            pods.iter()
                .filter(|pod| !is_deleting(pod) && object::label(pod, REVISION_LABEL) == name),
        )
    };
    let ready = || {
        pods.iter()
            .filter(|pod| Pod(pod).is_in(Phase::Running) && Pod(pod).is_ready())
    };
    let rolled_out = [count(pods), count(ready()), at_revision(update)] == [set.replicas(); 3];
    let current = if rolled_out { update } else { current };
    let mut status = json!({
        "availableReplicas": count(ready().filter(|pod| Pod(pod).is_available(min_ready_s(set.0), now))),
        "currentRevision": current,
        "observedGeneration": at(set.0, "metadata.generation"),
        "replicas": pods.len(),
        "updateRevision": update,
    });
    set_counts(
        &mut status,
        &[
            ("currentReplicas", at_revision(current)),
            ("readyReplicas", count(ready())),
            ("updatedReplicas", at_revision(update)),
        ],
    );
    object::copy(&set.0["status"], &mut status, "conditions");
    status
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::samples::{NOW, pods, with_spec};

    #[test]
    fn pods_are_created_and_deleted_in_order() {
        const PARALLEL: &str = "podManagementPolicy: Parallel";
        const TWO: &str = "updateStrategy: {rollingUpdate: {maxUnavailable: 2}}";
        let parallel_two = format!("{PARALLEL}, {TWO}");
        #[rustfmt::skip]
        let table = [
            ("", "", "+0"),
            ("", "0 pending", ""),
            ("", "0, 2 old, 3", "+1"),
            ("", "0, 1 failed", "-1"),
            ("minReadySeconds: 5", "0 recent", ""),
            ("", "0, 1, 2 old, 9, 10", "-10"),
            ("", "0, 1, 2, 3, 4 deleted", ""),
            ("", "0, 1, 2, 3, 4 pending", "-4"),
            ("", "0, 1, 2, 3 pending, 4 pending", ""),
            ("", "0 old, 1 old, 2", "-1"),
            // After a rollback, the broken Pod has to be deleted by hand.
            ("", "0, 1, 2 old pending", ""),
            (PARALLEL, "0 old, 1, 2 old pending", "-2"),
            (PARALLEL, "1 old, 3, 4", "+0 +2 -4 -3"),
            (TWO, "0 old, 1 old, 2 old", "-2 -1"),
            (TWO, "0 old, 1, 2 pending", ""),
            (&parallel_two, "0 old, 1 old, 2 pending", "-1"),
            ("updateStrategy: {type: OnDelete}", "0 old, 1 old, 2 old", ""),
            ("ordinals: {start: 5}, updateStrategy: {rollingUpdate: {partition: 2}}", "5 old, 6 old, 7", ""),
        ];
        for (spec, state, expected) in table {
            let (set, pods) = (with_spec(&format!("replicas: 3, {spec}")), pods(state));
            let found = steps(StatefulSet(&set), &pods, "new", NOW)
                .into_iter()
                .filter_map(|step| match step {
                    Step::Create(ordinal) => Some(format!("+{ordinal}")),
                    Step::Delete(pod) => Some(object::name(pod)[1..].to_owned()),
                    Step::Maintain(..) => None,
                });
            assert_eq!(Vec::from_iter(found).join(" "), expected, "{spec}: {state}");
        }
    }
}
