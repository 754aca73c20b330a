//! Back-offs, deadlines and evictions: the real controllers against a fake API server, with paused
//! time. Each test looks half a second before and after the moment that matters.

use kube_api::object::{self, list, text};
use kube_api::resources::{
    CRON_JOBS, DEPLOYMENTS, JOBS, LEASES, NAMESPACES, NODES, PODS, Resource,
};
use kube_testkit::FakeApi;

use crate::Settings;

const TEMPLATE: &str =
    "selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {}}";
const READY: &str = "status: {phase: Running, conditions: [{type: Ready, status: 'True'}]}";

pub(crate) fn start(api: &FakeApi, controllers: &str) {
    let settings = Settings {
        listed: controllers
            .split(' ')
            .map(|name| format!("{name}-controller"))
            .collect(),
        node_grace_ms: 50_000,
        ..Settings::default()
    };
    crate::start(api.client(), Vec::new(), settings, api.clock());
}

pub(crate) fn names(api: &FakeApi, kind: &Resource) -> Vec<String> {
    api.list(kind)
        .iter()
        .map(|one| object::name(one).to_owned())
        .collect()
}

/// A field of a condition of the only object of a kind; empty without that condition.
fn condition(api: &FakeApi, kind: &Resource, condition: &str, field: &str) -> String {
    let objects = api.list(kind);
    object::condition(&objects[0], condition)
        .map_or("", |found| text(found, field))
        .to_owned()
}

/// Ends the newest Pod now.
fn finish_pod(api: &FakeApi, phase: &str) {
    let state = format!(
        "{{terminated: {{finishedAt: '{}'}}}}",
        api.clock().rfc3339()
    );
    let status = format!("status: {{phase: {phase}, containerStatuses: [{{state: {state}}}]}}");
    api.patch(&PODS, names(api, &PODS).last().unwrap(), &status);
}

/// A Pod on the node that tolerates every taint; without `seconds`, forever.
fn create_tolerant_pod(api: &FakeApi, name: &str, seconds: &str) {
    let tolerations = format!("[{{operator: Exists, tolerationSeconds: {seconds}}}]");
    api.create(
        &PODS,
        name,
        &format!("spec: {{nodeName: node, tolerations: {tolerations}}}, {READY}"),
    );
}

#[tokio::test(start_paused = true)]
async fn a_node_is_not_ready_one_grace_period_after_its_last_heartbeat() {
    let api = FakeApi::default();
    api.create(&NODES, "node", READY);
    api.create(
        &LEASES,
        "node",
        "metadata: {namespace: kube-node-lease}, spec: {renewTime: a}",
    );
    create_tolerant_pod(&api, "pod", "null");
    start(&api, "node-lifecycle");
    let state = || {
        let taints = list(&api.list(&NODES)[0], "spec.taints").len();
        let [node, pod] = [&NODES, &PODS].map(|kind| condition(&api, kind, "Ready", "status"));
        format!("node {node}, pod {pod}, {taints} taints")
    };
    api.run_until(20.0).await;
    api.patch(&LEASES, "node", "spec: {renewTime: b}");
    api.run_until(69.5).await;
    assert_eq!(state(), "node True, pod True, 0 taints");
    api.run_until(70.5).await;
    assert_eq!(state(), "node Unknown, pod False, 2 taints");
}

#[tokio::test(start_paused = true)]
async fn pods_leave_an_unreachable_node_when_their_toleration_ends() {
    let api = FakeApi::default();
    api.create(&NODES, "node", READY);
    api.create(&PODS, "intolerant", "spec: {nodeName: node}");
    create_tolerant_pod(&api, "300s", "300");
    create_tolerant_pod(&api, "forever", "null");
    start(&api, "node-lifecycle");
    for (time, expected) in [
        (49.5, "300s forever intolerant"),
        (50.5, "300s forever"),
        (349.5, "300s forever"),
        (350.5, "forever"),
        (86_400.0, "forever"),
    ] {
        api.run_until(time).await;
        assert_eq!(names(&api, &PODS).join(" "), expected, "at {time}");
    }
}

#[tokio::test(start_paused = true)]
async fn removing_a_taint_restarts_the_toleration() {
    const TAINT: &str = "spec: {taints: [{key: x, effect: NoExecute}]}";
    let api = FakeApi::default();
    api.create(&NODES, "node", &format!("{TAINT}, {READY}"));
    create_tolerant_pod(&api, "pod", "20");
    start(&api, "node-lifecycle");
    api.run_until(10.0).await;
    api.patch(&NODES, "node", "spec: {taints: null}");
    api.run_until(15.0).await;
    api.patch(&NODES, "node", TAINT);
    api.run_until(34.5).await;
    assert_eq!(names(&api, &PODS), ["pod"]);
    api.run_until(35.5).await;
    assert!(api.list(&PODS).is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_job_replaces_failed_pods_with_back_off() {
    let api = FakeApi::default();
    api.create(
        &JOBS,
        "job",
        &format!("spec: {{backoffLimit: 9, {TEMPLATE}}}"),
    );
    start(&api, "job");
    let mut time = 1.0;
    for (earlier, delay) in [10, 20, 40, 80, 160, 320, 600, 600].into_iter().enumerate() {
        api.run_until(time).await;
        finish_pod(&api, "Failed");
        time += f64::from(delay);
        api.run_until(time - 0.5).await;
        assert_eq!(api.list(&PODS).len(), earlier + 1, "before {delay} s");
        api.run_until(time + 0.5).await;
        assert_eq!(api.list(&PODS).len(), earlier + 2, "after {delay} s");
        time += 1.0;
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_fails_at_its_active_deadline() {
    let api = FakeApi::default();
    api.create(
        &JOBS,
        "job",
        &format!("spec: {{activeDeadlineSeconds: 100, {TEMPLATE}}}"),
    );
    start(&api, "job");
    let state = || {
        (
            condition(&api, &JOBS, "Failed", "reason"),
            api.list(&PODS).len(),
        )
    };
    api.run_until(99.5).await;
    assert_eq!(state(), (String::new(), 1));
    api.run_until(100.5).await;
    assert_eq!(state(), ("DeadlineExceeded".into(), 0));
}

#[tokio::test(start_paused = true)]
async fn a_finished_job_is_deleted_after_its_ttl() {
    let api = FakeApi::default();
    api.create(
        &JOBS,
        "job",
        &format!("spec: {{ttlSecondsAfterFinished: 30, {TEMPLATE}}}"),
    );
    start(&api, "job ttl-after-finished");
    api.run_until(100.0).await;
    finish_pod(&api, "Succeeded");
    api.run_until(129.5).await;
    assert_eq!(condition(&api, &JOBS, "Complete", "status"), "True");
    api.run_until(130.5).await;
    assert!(api.list(&JOBS).is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_rollout_times_out_one_deadline_after_its_last_progress() {
    let api = FakeApi::default();
    api.create(
        &DEPLOYMENTS,
        "web",
        &format!("spec: {{replicas: 2, progressDeadlineSeconds: 600, {TEMPLATE}}}"),
    );
    start(&api, "deployment replicaset");
    let reason = || condition(&api, &DEPLOYMENTS, "Progressing", "reason");
    api.run_until(100.0).await;
    api.patch(&PODS, &names(&api, &PODS)[0], READY);
    // The deadline's last second still counts.
    api.run_until(700.5).await;
    assert_eq!(reason(), "ReplicaSetUpdated");
    api.run_until(701.5).await;
    assert_eq!(reason(), "ProgressDeadlineExceeded");
    api.patch(&PODS, &names(&api, &PODS)[1], READY);
    api.run_until(9000.0).await;
    assert_eq!(reason(), "NewReplicaSetAvailable");
}

#[tokio::test(start_paused = true)]
async fn a_cron_job_skips_a_start_that_is_past_its_deadline() {
    // The controller is down at the first start, after 600 s, and comes back at `resumed`.
    for (resumed, late_jobs) in [(629.0, 1), (630.0, 0)] {
        let api = FakeApi::default();
        let spec = "spec: {schedule: '*/10 * * * *', startingDeadlineSeconds: 30, jobTemplate: {spec: {}}}";
        api.create(&CRON_JOBS, "cron", spec);
        api.run_until(resumed).await;
        start(&api, "cronjob");
        api.run_until(1199.5).await;
        assert_eq!(api.list(&JOBS).len(), late_jobs, "back at {resumed}");
        api.run_until(1200.5).await;
        assert_eq!(api.list(&JOBS).len(), late_jobs + 1, "back at {resumed}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_namespace_is_left_alone_for_five_seconds() {
    let api = FakeApi::default();
    api.create(&NAMESPACES, "app", "metadata: {finalizers: [kept]}");
    // Emptying a namespace begins with reading it, and failed requests are recorded.
    api.fail_requests(Some("/namespaces/app"));
    start(&api, "namespace");
    api.run_until(10.0).await;
    let deleted = format!(
        "metadata: {{deletionTimestamp: '{}'}}",
        api.clock().rfc3339()
    );
    api.patch(&NAMESPACES, "app", &deleted);
    api.run_until(14.5).await;
    assert!(api.failed_requests().is_empty());
    api.run_until(15.5).await;
    assert!(!api.failed_requests().is_empty());
}
