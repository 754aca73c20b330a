//! HorizontalPodAutoscalers, compared with kube-controller-manager.
//!
//! A row of `autoscaling.rows` is `NAMESPACE | REPLICAS | PODS | FIELDS OF THE SPEC`. By default, the
//! autoscaler keeps a Deployment at 50% of its CPU request. A Pod is `[STATE:]USAGE`, in millicores
//! and MiB, or `none` if it has no metrics. It requests 100m unless it is `unlimited`.
//!
//! The API server is ours on both sides. No other controller runs, so the Pods stay as they are and
//! each row settles. Its answer is the size, the status and the events by then. The rows in the
//! first paragraph run without metrics APIs; for the others, custom resources stand in for them.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant};

use kube_api::object::{self, list, text};
use kube_api::patch::merge_patch;
use serde_json::{Value, json};
use testkit::{Transcript, built};

use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;
use crate::support::{self, Running};

/// Only for recording: the reference has settled after this long without a change.
const QUIET: Duration = Duration::from_secs(20);
const LONG_AGO: &str = "2020-01-01T00:00:00Z";
const AUTOSCALER: &str = "scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: w}, maxReplicas: 20, \
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]";

fn yaml(fields: &str) -> Value {
    go::yaml::parse_one(&format!("{{{fields}}}")).unwrap_or_else(|why| panic!("{fields}: {why}"))
}

fn call(server: &Server, method: &str, path: &str, body: &Value) -> Value {
    let body = body.as_object().map_or(String::new(), |_| body.to_string());
    let response = server.send(&Request::new(method, path, body));
    assert!(response.status < 300, "{path}: {}", response.json());
    response.json()
}

/// The `apiVersion`, plural and kind of a custom resource.
type Custom = [&'static str; 3];
const POD_METRICS: Custom = ["metrics.k8s.io/v1beta1", "pods", "PodMetrics"];
const QUEUE: Custom = [
    "external.metrics.k8s.io/v1beta1",
    "queue",
    "ExternalMetricValue",
];
const WIDGETS: Custom = ["example.com/v1", "widgets", "Widget"];

fn define(server: &Server, [api_version, plural, kind]: Custom) {
    let (group, version) = api_version.split_once('/').expect("a group");
    let definition = yaml(&format!(
        "metadata: {{name: {plural}.{group}, annotations: {{api-approved.kubernetes.io: unapproved}}}}, \
         spec: {{group: {group}, scope: Namespaced, names: {{plural: {plural}, kind: {kind}}}, \
         versions: [{{name: {version}, served: true, storage: true, \
         schema: {{openAPIV3Schema: {{type: object, x-kubernetes-preserve-unknown-fields: true}}}}, \
         subresources: {{scale: {{specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, \
         labelSelectorPath: .spec.selector}}}}}}]}}"
    ));
    let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    call(server, "POST", path, &definition);
    let path = format!("/apis/{api_version}/{plural}");
    server.until(&Request::new("GET", &path, ""), &|got| got.status == 200);
}

struct Scenario<'a> {
    server: &'a Server,
    namespace: &'a str,
    has_metrics: bool,
    target: String,
}

impl Scenario<'_> {
    fn path(&self, api_version: &str, plural: &str) -> String {
        let root = if api_version == "v1" { "api" } else { "apis" };
        let namespace = self.namespace;
        format!("/{root}/{api_version}/namespaces/{namespace}/{plural}")
    }

    fn create(&self, [api_version, plural, kind]: Custom, name: &str, fields: &Value) -> String {
        let head = json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "labels": {"app": "w"}}});
        let path = self.path(api_version, plural);
        call(self.server, "POST", &path, &merge_patch(&head, fields));
        format!("{path}/{name}")
    }

    fn set_up(&mut self, replicas: &str, pods: &str, fields: &str) {
        let namespace = json!({"metadata": {"name": self.namespace}});
        call(self.server, "POST", "/api/v1/namespaces", &namespace);
        self.target = if fields.contains("Widget") {
            let spec = format!("spec: {{replicas: {replicas}, selector: app=w}}");
            self.create(WIDGETS, "w", &yaml(&spec))
        } else {
            let spec = format!(
                "spec: {{replicas: {replicas}, selector: {{matchLabels: {{app: w}}}}, template: \
                 {{metadata: {{labels: {{app: w}}}}, spec: {{containers: [{{name: c, image: v1}}]}}}}}}"
            );
            let path = self.create(["apps/v1", "deployments", "Deployment"], "w", &yaml(&spec));
            let status = yaml(&format!("status: {{replicas: {replicas}}}"));
            call(self.server, "MERGE", &format!("{path}/status"), &status);
            path
        };
        for (index, pod) in pods.split_whitespace().enumerate() {
            let (state, usage) = pod.split_once(':').unwrap_or(("", pod));
            self.create_pod(&format!("p{index}"), state, usage);
        }
        if self.has_metrics && fields.contains("External") {
            self.create(QUEUE, "a", &yaml("value: '10'"));
            self.create(QUEUE, "b", &yaml("value: '20'"));
        }
        let kind = [
            "autoscaling/v2",
            "horizontalpodautoscalers",
            "HorizontalPodAutoscaler",
        ];
        let spec = merge_patch(&yaml(AUTOSCALER), &yaml(fields));
        self.create(kind, "w", &json!({"spec": spec}));
    }

    fn create_pod(&self, name: &str, state: &str, usage: &str) {
        let mut container = json!({"name": "c", "image": "v1"});
        if state != "unlimited" {
            container["resources"] = json!({"requests": {"cpu": "100m"}});
        }
        let spec = json!({"spec": {"containers": [container]}});
        let path = self.create(["v1", "pods", "Pod"], name, &spec);
        let (phase, ready) = match state {
            "pending" => ("Pending", "False"),
            "failed" => ("Failed", "False"),
            "unready" => ("Running", "False"),
            _ => ("Running", "True"),
        };
        let status = json!({"status": {"phase": phase, "startTime": LONG_AGO,
            "conditions": [{"type": "Ready", "status": ready, "lastTransitionTime": LONG_AGO}]}});
        call(self.server, "MERGE", &format!("{path}/status"), &status);
        if self.has_metrics && usage != "none" {
            let usage = json!({"cpu": format!("{usage}m"), "memory": format!("{usage}Mi")});
            let metrics = json!({"timestamp": LONG_AGO, "window": "15s", "containers": [{"name": "c", "usage": usage}]});
            self.create(POD_METRICS, name, &metrics);
        }
    }

    fn state(&self) -> String {
        let get = |path: &str| call(self.server, "GET", path, &Value::Null);
        let autoscaler = get(&self.path("autoscaling/v2", "horizontalpodautoscalers/w"));
        let mut status = autoscaler["status"].clone();
        // The reference's release lacks this field, and the condition `ScaledToZero`.
        object::remove(&mut status, "observedGeneration");
        object::remove(&mut status, "conditions");
        let has_scaled = object::remove(&mut status, "lastScaleTime").is_some();
        let replicas = &get(&self.target)["spec"]["replicas"];
        let mut lines = vec![format!(
            "{replicas} replicas, scaled: {has_scaled}, {status}"
        )];
        let show = |object, paths: [&str; 4]| paths.map(|path| text(object, path)).join(" ");
        let conditions = list(&autoscaler, "status.conditions").iter();
        lines.extend(
            conditions
                .filter(|one| one["type"] != "ScaledToZero")
                .map(|one| show(one, ["type", "status", "reason", "message"])),
        );
        let events = get(&self.path("v1", "events"));
        let events = list(&events, "items").iter();
        lines.extend(BTreeSet::from_iter(events.map(|one| {
            show(one, ["source.component", "type", "reason", "message"])
        })));
        // The reference's release mixes up the parts of this message.
        lines.join("\n").replace(
            "rps: Service on no-custom-api s/",
            "rps on Service no-custom-api/s: ",
        )
    }

    /// Waits for the expected state or, while recording, until nothing has changed for a while.
    fn answer(&self, started: Instant, expected: Option<&str>) -> String {
        let (mut last, mut since) = (self.state(), started);
        let polled = testkit::poll(|| {
            let now = self.state();
            if now != last {
                (last, since) = (now.clone(), Instant::now());
            }
            let settled = match expected {
                // One timeout is enough for all rows.
                Some(_) if started.elapsed() > testkit::TIMEOUT => true,
                Some(expected) => Transcript::of("", &now).answer("") == expected,
                None => since.elapsed() > QUIET,
            };
            if settled { Ok(now) } else { Err(now) }
        });
        polled.unwrap_or_else(|wrong| wrong)
    }
}

fn start_manager(server: &Server, side: Side) -> Running {
    let mut command = match side {
        Side::Theirs => Command::new(built::reference("k1.34/kube-controller-manager")),
        _ => support::our_command("kube-controller-manager"),
    };
    command
        .args([
            "--controllers=horizontalpodautoscaling",
            "--horizontal-pod-autoscaler-sync-period=1s",
            "--horizontal-pod-autoscaler-downscale-stabilization=1h",
            "--kube-api-qps=500",
            "--secure-port=0",
            "--leader-elect=false",
            "--use-service-account-credentials",
            "--kubeconfig",
        ])
        .arg(server.kubeconfig("system:kube-controller-manager"));
    let mut manager = Running::start(&mut command);
    if side == Side::Theirs {
        manager.await_text("Caches are synced");
    }
    manager
}

fn run(side: Side, recorded: Option<&Transcript>) -> Transcript {
    let table = include_str!("autoscaling.rows").replace("\n  ", " ");
    let mut transcript = Transcript::default();
    for (rows, has_metrics) in table.split("\n\n").zip([false, true]) {
        let setup = Setup {
            flags: &["--disable-admission-plugins=ServiceAccount"],
            ..Setup::default()
        };
        let server = Server::start(Side::Ours, &setup);
        if has_metrics {
            for kind in [POD_METRICS, QUEUE, WIDGETS] {
                define(&server, kind);
            }
        }
        let scenarios = Vec::from_iter(rows.lines().map(|row| {
            let cells = Vec::from_iter(row.split('|').map(str::trim));
            let mut scenario = Scenario {
                server: &server,
                namespace: cells[0],
                has_metrics,
                target: String::new(),
            };
            scenario.set_up(cells[1], cells[2], cells[3]);
            (row, scenario)
        }));
        let _manager = start_manager(&server, side);
        let started = Instant::now();
        for (row, scenario) in scenarios {
            let expected = recorded.map(|recorded| recorded.answer(row));
            transcript.add(row, scenario.answer(started, expected));
        }
    }
    transcript
}

#[test]
fn autoscalers_decide_as_the_reference_does() {
    let theirs = built::recorded("controllers/autoscaling", || run(Side::Theirs, None));
    run(Side::Ours, Some(&theirs)).assert_matches(&theirs);
}
