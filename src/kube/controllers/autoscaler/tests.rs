//! What depends on time, and what has changed since the recorded release, with paused time.
//!
//! The fake server ignores groups and subresources. So the Deployment is its own scale, and the Pod
//! its own metrics.

use kube_api::object::{self, int, text};
use kube_api::resources::{DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS as AUTOSCALERS, PODS};
use kube_testkit::FakeApi;

const CPU: &str = "{type: Resource, resource: {name: cpu, target: {averageUtilization: 100}}}";
const LONG_AGO: &str = "2020-01-01T00:00:00Z";

/// A Deployment whose only Pod asks for `proposed` replicas, and its autoscaler `a`.
fn start(replicas: i64, proposed: i64, spec: &str) -> FakeApi {
    let api = FakeApi::default();
    let scale = format!("spec: {{replicas: {replicas}}}, status: {{selector: app=a}}");
    api.create(&DEPLOYMENTS, "d", &scale);
    let pod = "metadata: {labels: {app: a}}, window: 15s, \
        spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}";
    api.create(&PODS, "p", pod);
    start_pod(&api, LONG_AGO);
    propose(&api, proposed);
    create_autoscaler(&api, "a");
    api.patch(&AUTOSCALERS, "a", &format!("spec: {{{spec}}}"));
    let settings = crate::Settings {
        listed: vec!["horizontal-pod-autoscaler-controller".into()],
        ..crate::Settings::default()
    };
    crate::start(api.client(), Vec::new(), settings, api.clock());
    api
}

fn create_autoscaler(api: &FakeApi, name: &str) {
    let target = "{apiVersion: apps/v1, kind: Deployment, name: d}";
    let spec = format!("spec: {{scaleTargetRef: {target}, maxReplicas: 20, metrics: [{CPU}]}}");
    api.create(&AUTOSCALERS, name, &spec);
}

fn start_pod(api: &FakeApi, time: &str) {
    let ready = format!("{{type: Ready, status: 'True', lastTransitionTime: '{time}'}}");
    let status = format!("status: {{phase: Running, startTime: '{time}', conditions: [{ready}]}}");
    api.patch(&PODS, "p", &status);
}

fn propose(api: &FakeApi, replicas: i64) {
    let now = api.clock().rfc3339();
    let usage = format!("timestamp: '{now}', containers: [{{usage: {{cpu: '{replicas}'}}}}]");
    api.patch(&PODS, "p", &usage);
}

/// Checks the Deployment's size at each of these seconds.
async fn expect_sizes(api: &FakeApi, sizes: &[(u32, i64)]) {
    for (seconds, size) in sizes {
        api.run_until(f64::from(*seconds)).await;
        let found = int(&api.list(&DEPLOYMENTS)[0], "spec.replicas");
        assert_eq!(found, Some(*size), "after {seconds} s");
    }
}

fn reason(api: &FakeApi, condition: &str) -> String {
    let autoscaler = api.get(&AUTOSCALERS, "a").unwrap();
    text(object::condition(&autoscaler, condition).unwrap(), "reason").into()
}

#[tokio::test(start_paused = true)]
async fn by_default_it_doubles_in_each_period_and_shrinks_after_five_minutes() {
    let api = start(1, 12, "");
    expect_sizes(&api, &[(1, 4), (14, 4), (16, 8), (31, 12)]).await;
    propose(&api, 2);
    expect_sizes(&api, &[(329, 12)]).await;
    assert_eq!(reason(&api, "AbleToScale"), "ScaleDownStabilized");
    expect_sizes(&api, &[(331, 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_autoscaler_waits_before_it_shrinks() {
    expect_sizes(&start(5, 2, ""), &[(299, 5), (301, 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn policies_limit_the_change_in_their_period() {
    let api = start(
        10,
        2,
        "behavior: {scaleDown: {stabilizationWindowSeconds: 30, policies: [\
         {type: Percent, value: 30, periodSeconds: 60}, {type: Pods, value: 2, periodSeconds: 60}]}}",
    );
    expect_sizes(&api, &[(29, 10), (31, 7), (89, 7), (91, 4)]).await;
    assert_eq!(reason(&api, "ScalingLimited"), "ScaleDownLimit");
    expect_sizes(&api, &[(149, 4), (151, 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_peak_within_the_window_is_not_followed() {
    let api = start(
        2,
        9,
        "behavior: {scaleUp: {stabilizationWindowSeconds: 60, \
         policies: [{type: Pods, value: 10, periodSeconds: 15}]}}",
    );
    expect_sizes(&api, &[(50, 2)]).await;
    assert_eq!(reason(&api, "AbleToScale"), "ScaleUpStabilized");
    propose(&api, 3);
    expect_sizes(&api, &[(61, 3), (200, 3)]).await;
}

#[tokio::test(start_paused = true)]
async fn the_cpu_time_of_a_start_does_not_count() {
    let api = start(1, 3, "");
    start_pod(&api, &api.clock().rfc3339());
    expect_sizes(&api, &[(20, 1)]).await;
    assert_eq!(reason(&api, "ScalingActive"), "FailedGetResourceMetric");
    propose(&api, 3);
    expect_sizes(&api, &[(31, 3)]).await;
}

#[tokio::test(start_paused = true)]
async fn two_autoscalers_for_the_same_pods_both_stop() {
    let api = start(2, 2, "");
    create_autoscaler(&api, "b");
    api.run_until(1.0).await;
    propose(&api, 4);
    expect_sizes(&api, &[(50, 2)]).await;
    assert_eq!(reason(&api, "ScalingActive"), "AmbiguousSelector");
    let client = api.client();
    let deletion = client.delete(&AUTOSCALERS, "default", "b", "", "");
    deletion.await.unwrap();
    expect_sizes(&api, &[(61, 4)]).await;
}

#[tokio::test(start_paused = true)]
async fn it_returns_from_zero_only_if_it_went_there_itself() {
    // The metric `pods` is the Pod's field `value`.
    let spec = "minReplicas: 0, \
        metrics: [{type: External, external: {metric: {name: pods}, target: {value: '1'}}}]";
    let api = start(1, 0, spec);
    expect_sizes(&api, &[(301, 0)]).await;
    api.patch(&PODS, "p", "value: '3'");
    expect_sizes(&api, &[(316, 3)]).await;
    api.patch(&DEPLOYMENTS, "d", "spec: {replicas: 0}");
    expect_sizes(&api, &[(400, 0)]).await;
    assert_eq!(reason(&api, "ScalingActive"), "ScalingDisabled");
}

#[tokio::test(start_paused = true)]
async fn extreme_numbers_do_not_overflow() {
    let most = i32::MAX;
    let policy = format!("[{{type: Percent, value: {most}, periodSeconds: 15}}]");
    let spec = format!("maxReplicas: {most}, behavior: {{scaleUp: {{policies: {policy}}}}}");
    let api = start(1000, i64::MAX, &spec);
    api.patch(&PODS, "p", "window: 2000000h");
    expect_sizes(&api, &[(1, 21_474_837)]).await;
}
