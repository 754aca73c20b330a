//! Timing and recovery, which the comparison with the real controller can't cover.

use kube_api::object::{self, list, text};
use serde_json::json;

use super::indexes::Indexes;
use super::plan::{Failures, Plan, plan};
use crate::workload::samples::{NOW, pods, with_spec, yaml};

fn summary(plan: &Plan<'_>) -> String {
    let prefixes = plan
        .create
        .iter()
        .map(|pod| text(pod, "metadata.generateName"));
    let mut steps: Vec<_> = prefixes.map(|prefix| format!("create {prefix}")).collect();
    for (verb, pods) in [
        ("drop", &plan.surplus),
        ("release", &plan.release),
        ("stop", &plan.terminate),
    ] {
        steps.extend(
            pods.iter()
                .map(|pod| format!("{verb} {}", object::uid(pod))),
        );
    }
    steps.extend(
        plan.wake_at
            .iter()
            .map(|time| format!("wait {}", time - NOW)),
    );
    steps.extend(
        list(&plan.status, "conditions")
            .iter()
            .map(|c| text(c, "type").to_owned()),
    );
    steps.join(", ")
}

#[test]
fn the_next_step_follows_from_the_job_and_its_pods() {
    const INDEXED: &str = "completionMode: Indexed, completions: 3, parallelism: 2";
    const STARTED: &str = "startTime: '1970-01-01T00:00:00Z'";
    const LISTED: &str = "uncountedTerminatedPods: {succeeded: [u0]}";
    let per_index = format!("{INDEXED}, backoffLimitPerIndex: 1");
    #[rustfmt::skip]
    let table = [
        ("", "", "0 failed recent", "release u0, wait 9"),
        ("", "", "0 deleted recent", "release u0, wait 9"),
        ("", "", "0 failed", "create w-, release u0"),
        ("podReplacementPolicy: Failed", "", "0 deleted", ""),
        ("completions: 2", "", "0 failed recent, 0 succeeded recent", "create w-, release u0, release u1"),
        ("completions: 2", LISTED, "0 succeeded", "create w-, release u0"),
        ("completions: 1", LISTED, "0 succeeded", "release u0, SuccessCriteriaMet"),
        ("completions: 1", LISTED, "0 succeeded released", "SuccessCriteriaMet, Complete"),
        ("completions: 1", LISTED, "", "SuccessCriteriaMet, Complete"),
        ("activeDeadlineSeconds: 10001", STARTED, "0", "wait 1"),
        ("activeDeadlineSeconds: 10000", STARTED, "0", "release u0, stop u0, FailureTarget"),
        ("activeDeadlineSeconds: 1, suspend: true", STARTED, "0", "drop u0, Suspended"),
        ("parallelism: 1", "", "0, 0 pending", "drop u1"),
        (INDEXED, "", "0 pending, 0, 3", "drop u2, drop u0"),
        (INDEXED, "completedIndexes: '1'", "", "create w-0-, create w-2-"),
        (INDEXED, "", "0 failed recent", "release u0, wait 9"),
        (&per_index, "", "0 failed recent", "create w-1-, wait 9"),
        (&per_index, "", "0 failed, 0, 1", "release u0"),
    ];
    for (spec, status, state, expected) in table {
        let (mut job, pods) = (with_spec(spec), pods(state));
        job["status"] = yaml(status);
        let plan = plan(&job, &pods, &mut Failures::new(), NOW);
        assert_eq!(summary(&plan), expected, "{spec}; {status}; {state}");
    }
}

#[test]
fn the_back_off_doubles_and_outlasts_the_pods() {
    let (job, mut failures) = (with_spec("backoffLimit: 99"), Failures::new());
    for (earlier, delay) in [10, 20, 40, 80, 160, 320, 600, 600].into_iter().enumerate() {
        plan(
            &job,
            &pods(&"0 failed recent, ".repeat(earlier + 1)),
            &mut failures,
            NOW,
        );
        assert_eq!(
            plan(&job, &[], &mut failures, NOW).wake_at,
            [NOW - 1 + delay]
        );
    }
}

#[test]
fn suspension_clears_the_start_time() {
    let mut job = with_spec("suspend: true");
    job["status"] = json!({"startTime": "1970-01-01T00:00:00Z"});
    assert!(plan(&job, &[], &mut Failures::new(), NOW).status["startTime"].is_null());
}

#[test]
fn indexes_merge_into_ranges() {
    for (before, index, after, missing) in [
        ("", 1, "1", &[0, 2, 3, 4][..]),
        ("0", 1, "0,1", &[2, 3, 4]),
        ("0,2,3", 1, "0-3", &[4]),
        ("2-2000000000", 0, "0,2-4", &[1]),
        ("1-3,7", 2, "1-3", &[0, 4]),
    ] {
        let mut indexes = Indexes::parse(before, 5);
        indexes.insert(index);
        assert_eq!(indexes.text(), after);
        assert_eq!(Vec::from_iter(indexes.missing(5)), missing);
    }
}
