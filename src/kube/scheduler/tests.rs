//! What recordings can't show: timing, failures, and changes since the reference's release.

use std::time::Duration;

use kube_api::object::{self, text};
use kube_api::resources::{NODES, PODS};
use kube_testkit::FakeApi;

use crate::config::{Config, Plugin, Point};

pub(crate) const NODE: &str = "status: {allocatable: {cpu: '4', memory: 4Gi, pods: '110'}}";

fn config(fields: &str) -> Result<Config, String> {
    let kind = "apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration";
    Config::parse(&format!("{{{kind}, {fields}}}"))
}

/// Starts a scheduler with these fields in its configuration.
pub(crate) fn start(api: &FakeApi, fields: &str) {
    crate::cycle::start(api.client(), api.clock(), config(fields).unwrap());
}

/// Creates a Pod that stays terminating until `finish`.
fn pod(api: &FakeApi, name: &str, priority: i64, requests: &str) {
    let spec = format!(
        "metadata: {{finalizers: [f]}}, spec: {{schedulerName: default-scheduler, \
         priority: {priority}, containers: [{{resources: {{requests: {{{requests}}}}}}}]}}"
    );
    api.create(&PODS, name, &spec);
}

fn finish(api: &FakeApi, name: &str) {
    api.patch(&PODS, name, "metadata: {finalizers: null}");
}

/// `pod=node` for each Pod, with `?` for a nominated node and `!` if it is terminating.
fn placement(api: &FakeApi) -> String {
    let describe = |pod: &serde_json::Value| {
        let (name, nominated) = (object::name(pod), text(pod, "status.nominatedNodeName"));
        match text(pod, "spec.nodeName") {
            "" if !nominated.is_empty() => format!("{name}={nominated}?"),
            node if object::is_deleting(pod) => format!("{name}={node}!"),
            node => format!("{name}={node}"),
        }
    };
    Vec::from_iter(api.list(&PODS).iter().map(describe)).join(" ")
}

#[tokio::test(start_paused = true)]
async fn a_failed_binding_is_retried_with_back_off() {
    let api = FakeApi::default();
    api.create(&NODES, "p", NODE);
    pod(&api, "a", 0, "cpu: '4'");
    api.fail_requests(Some("/binding"));
    start(&api, "");
    api.run_until(30.0).await;
    let attempts_s = [0, 1, 3, 7, 15, 25];
    assert_eq!(api.failed_requests(), attempts_s.map(Duration::from_secs));

    api.fail_requests(None);
    api.run_until(34.9).await;
    assert_eq!(placement(&api), "a=");
    api.run_until(35.1).await;
    assert_eq!(placement(&api), "a=p");
}

#[tokio::test(start_paused = true)]
async fn an_unschedulable_pod_is_bound_as_soon_as_a_node_appears() {
    let api = FakeApi::default();
    start(&api, "");
    api.run_until(5.0).await;
    pod(&api, "a", 0, "");
    api.run_until(3600.0).await;
    let condition = &api.list(&PODS)[0]["status"]["conditions"][0];
    assert_eq!(condition["reason"], "Unschedulable");
    assert_eq!(condition["lastTransitionTime"], "2027-01-15T08:00:05Z");
    api.create(&NODES, "p", NODE);
    api.run_until(3600.001).await;
    assert_eq!(placement(&api), "a=p");
}

#[tokio::test(start_paused = true)]
async fn waiting_pods_go_by_priority_and_then_by_arrival() {
    let api = FakeApi::default();
    start(&api, "");
    for (second, (name, priority)) in (1..).zip([("d", 1), ("c", 2), ("b", 2), ("a", 3)]) {
        pod(&api, name, priority, "cpu: '2'");
        api.run_until(f64::from(second)).await;
    }
    api.create(&NODES, "p", NODE);
    api.run_until(5.0).await;
    assert_eq!(placement(&api), "a=p b= c=p d=");
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_preemption_goes_on_and_keeps_the_room_for_its_pod() {
    let api = FakeApi::default();
    api.create(&NODES, "p", NODE);
    pod(&api, "a", 1, "cpu: '2'");
    pod(&api, "b", 2, "cpu: '2'");
    start(&api, "");
    api.run_until(1.0).await;
    api.fail_requests(Some("/b/status"));
    pod(&api, "high", 9, "cpu: '4'");
    api.run_until(1.5).await;
    assert_eq!(placement(&api), "a=p b=p high=p?");
    let condition = &api.get(&PODS, "high").unwrap()["status"]["conditions"][0];
    assert_eq!(
        condition["message"],
        "0/1 nodes are available: 1 Insufficient cpu. preemption: found a potential placement \
         for pod on node p, preempting 2 victims"
    );
    api.fail_requests(None);
    api.run_until(3.0).await;
    finish(&api, "a");
    pod(&api, "c", 1, "cpu: '2'");
    api.run_until(4.0).await;
    assert_eq!(placement(&api), "b=p! c= high=p?");
    finish(&api, "b");
    api.run_until(5.0).await;
    assert_eq!(placement(&api), "c= high=p");
}

#[tokio::test(start_paused = true)]
async fn a_pod_prefers_the_node_whose_balance_it_improves() {
    let api = FakeApi::default();
    for (node, requests) in [
        ("m", "cpu: '2', memory: '0'"),
        ("p", "cpu: '0', memory: 2Gi"),
    ] {
        api.create(&NODES, node, NODE);
        pod(&api, node, 0, requests);
        api.patch(&PODS, node, &format!("spec: {{nodeName: '{node}'}}"));
    }
    pod(&api, "a", 0, "cpu: '1', memory: '0'");
    start(&api, "");
    api.run_until(1.0).await;
    assert_eq!(placement(&api), "a=p m=m p=p");
}

#[test]
fn plugins_are_merged_with_the_defaults() {
    let plugins = "multiPoint: {disabled: [{name: ImageLocality}]}, score: {\
        enabled: [{name: NodeAffinity, weight: 7}], disabled: [{name: VolumeBinding}]}";
    let config = config(&format!("profiles: [{{plugins: {{{plugins}}}}}]")).unwrap();
    assert_eq!(
        Vec::from_iter(config.profiles[0].plugins(Point::Score)),
        [
            (Plugin::NodeAffinity, 7),
            (Plugin::TaintToleration, 3),
            (Plugin::NodeResourcesFit, 1),
            (Plugin::PodTopologySpread, 2),
            (Plugin::InterPodAffinity, 2),
            (Plugin::NodeResourcesBalancedAllocation, 1),
        ]
    );
}

#[test]
fn mistakes_in_the_configuration_are_named() {
    let profile = |fields: &str| format!("profiles: [{{{fields}}}]");
    let args = |name: &str, args: &str| {
        profile(&format!(
            "pluginConfig: [{{name: {name}, args: {{{args}}}}}]"
        ))
    };
    #[rustfmt::skip]
    let rows = [
        ("extenders: [{}]".to_owned(), "extenders is not supported"),
        ("profiles: 1".into(), "profiles: Invalid value: 1: must be a list"),
        ("profiles: [{}, {}]".into(), "profiles[0].schedulerName: Required value"),
        ("profiles: [{schedulerName: a}, {schedulerName: a}]".into(), "profiles[1].schedulerName: Duplicate"),
        ("podMaxBackoffSeconds: 9223372036854775807".into(), "not in valid range"),
        ("leaderElection: {resourceNamespace: a}".into(), "leaderElection.resourceNamespace: Unsupported"),
        (profile("name: a"), "unknown field \"profiles[0].name\""),
        (profile("plugins: {score: {enabled: [{name: Mine}]}}"), "plugin \"Mine\" does not exist"),
        (profile("plugins: {score: {enabled: [{name: NodePorts}]}}"), "does not extend"),
        (profile("plugins: {multiPoint: {disabled: [{name: '*'}]}}"), "plugins.queueSort: Required"),
        (profile("plugins: {preScore: {disabled: [{name: '*'}]}}"), "must also run at preScore"),
        (args("VolumeBinding", ""), "pluginConfig[0].args is not supported"),
        (args("NodeResourcesFit", "scoringStrategy: {type: Most}"), "type: Unsupported value: \"Most\""),
        (args("NodeResourcesFit", "scoringStrategy: {type: RequestedToCapacityRatio}"), "shape: Required"),
        (args("PodTopologySpread", "defaultConstraints: [{}]"), "defaultingType: Invalid"),
    ];
    for (fields, expected) in rows {
        let error = config(&fields).err().unwrap_or_default();
        assert!(error.contains(expected), "{fields}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_shrinking_pod_holds_its_room_until_the_kubelet_has_resized_it() {
    let api = FakeApi::default();
    api.create(&NODES, "p", NODE);
    pod(&api, "a", 0, "cpu: '1'");
    api.patch(&PODS, "a", "spec: {nodeName: p}");
    let allocate = |cpu: &str| {
        let status = format!("{{allocatedResources: {{cpu: '{cpu}'}}}}");
        api.patch(
            &PODS,
            "a",
            &format!("status: {{containerStatuses: [{status}]}}"),
        );
    };
    allocate("3");
    pod(&api, "b", 0, "cpu: '2'");
    start(&api, "");
    api.run_until(30.0).await;
    assert_eq!(placement(&api), "a=p b=");

    allocate("1");
    api.run_until(45.0).await;
    assert_eq!(placement(&api), "a=p b=p");
}
