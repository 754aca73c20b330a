//! Placement, conditions and preemption, compared with kube-scheduler on Nodes without kubelets.
//!
//! Each scenario in `scheduler.rows` prepares a cluster, starts a scheduler, and goes on step by
//! step. The answer to a step is the Pods that have changed once everything has settled.
//! kube-scheduler breaks ties at random, so scenarios must not have any.
//!
//! | step | meaning |
//! |---|---|
//! | `node NAME CPUS [FIELDS]` | creates a Node with 2 GiB for each CPU, in the zone that its first letter names |
//! | `pod NAME CPUS [FIELDS]` | creates a Pod that requests as much, with its first letter as the label `app` |
//! | `post PATH FIELDS`, `patch PATH FIELDS`, `delete PATH` | `PATH` starts with a plural |
//! | `start [FIELDS]` | starts the scheduler, with these fields in its profile |
//!
//! Except for `metadata` and `status`, the fields of a Node or a Pod are those of its spec.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

use kube_api::object::{self, list, text};
use kube_api::patch::merge_patch;
use serde_json::{Value, json};
use testkit::{Transcript, built};

use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;
use crate::support::{self, Running};

/// Only for recording: the reference has settled after this long without a change.
const QUIET: Duration = Duration::from_secs(2);

/// What the words in capitals stand for.
#[rustfmt::skip]
const ABBREVIATIONS: [(&str, &str); 11] = [
    ("REQUIRED", "requiredDuringSchedulingIgnoredDuringExecution"),
    ("PREFERRED", "preferredDuringSchedulingIgnoredDuringExecution"),
    ("SPREAD", "topologySpreadConstraints"),
    ("PREFERABLY_BY_ZONE", "maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, ZONE_OF: {matchLabels: {app: w}}"),
    ("BY_ZONE", "maxSkew: 1, whenUnsatisfiable: DoNotSchedule, ZONE_OF: {matchLabels: {app: w}}"),
    ("ZONE_OF", "topologyKey: zone, labelSelector"),
    ("PORT", "containers: [{name: c, image: i, ports: [{containerPort: 80, hostPort: 80}]}]"),
    ("GPU", "containers: [{name: c, image: i, resources: {limits: {example.com/gpu: 1}}}]"),
    ("CLAIM", "volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]"),
    ("OWNED", "metadata: {ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: w, uid: u, controller: true}]}"),
    ("REPLICA_SET", "metadata: {name: w}, spec: {selector: {matchLabels: {app: w}}, template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, image: i}]}}}"),
];

fn yaml(fields: &str) -> Value {
    let expand = |text: String, (short, long): (&str, &str)| text.replace(short, long);
    let fields = ABBREVIATIONS.into_iter().fold(fields.to_owned(), expand);
    go::yaml::parse_one(&format!("{{{fields}}}")).unwrap_or_else(|why| panic!("{fields}: {why}"))
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

fn url(path: &str, namespace: &str) -> String {
    match path.split('/').next() {
        Some("nodes" | "namespaces" | "persistentvolumes") => format!("/api/v1/{path}"),
        Some("replicasets") => format!("/apis/apps/v1/namespaces/{namespace}/{path}"),
        Some("poddisruptionbudgets") => format!("/apis/policy/v1/namespaces/{namespace}/{path}"),
        _ => format!("/api/v1/namespaces/{namespace}/{path}"),
    }
}

/// The object of a step `node` or `pod`.
fn build(verb: &str, words: &str) -> Value {
    let (name, rest) = first_word(words);
    let (cpus, fields) = first_word(rest);
    let (cpus, letter): (u32, _) = (cpus.parse().expect(words), &name[..1]);
    let mut amounts = json!({"cpu": cpus.to_string(), "memory": format!("{}Gi", 2 * cpus)});
    let base = if verb == "node" {
        amounts["pods"] = json!("110");
        let labels = json!({"kubernetes.io/hostname": name, "zone": letter});
        json!({"metadata": {"name": name, "labels": labels}, "status": {"allocatable": amounts}})
    } else {
        let requests = (cpus > 0).then_some(amounts);
        let container = json!({"name": "c", "image": "i", "resources": {"requests": requests}});
        json!({"metadata": {"name": name, "labels": {"app": letter}},
            "spec": {"containers": [container]}})
    };
    let mut changes = json!({"spec": yaml(fields)});
    for key in ["metadata", "status"] {
        changes[key] = object::remove(&mut changes["spec"], key).unwrap_or(json!({}));
    }
    merge_patch(&base, &changes)
}

struct Scenario<'a> {
    server: &'a Server,
    side: Side,
    scheduler: Option<Running>,
    /// The URLs of the objects to remove afterwards.
    created: Vec<String>,
    state: Vec<String>,
}

impl Scenario<'_> {
    fn call(&self, method: &str, url: &str, body: &Value) -> Value {
        let body = Some(body).filter(|body| !body.is_null());
        let request = Request::new(method, url, body.map(Value::to_string).unwrap_or_default());
        let response = self.server.send(&request);
        assert!(response.status < 300, "{url}: {}", response.json());
        response.json()
    }

    fn post(&mut self, plural: &str, new: &Value) {
        let url = url(
            plural,
            new["metadata"]["namespace"].as_str().unwrap_or("default"),
        );
        self.call("POST", &url, new);
        self.created.push(format!("{url}/{}", object::name(new)));
    }

    fn delete(&mut self, url: &str) {
        self.call("DELETE", url, &json!({"gracePeriodSeconds": 0}));
        self.created.retain(|other| other != url);
    }

    fn perform(&mut self, step: &str) {
        let (verb, rest) = first_word(step);
        let (path, fields) = first_word(rest);
        match verb {
            "node" | "pod" => self.post(&format!("{verb}s"), &build(verb, rest)),
            "post" => self.post(path, &yaml(fields)),
            "patch" => _ = self.call("MERGE", &url(path, "default"), &yaml(fields)),
            "delete" => self.delete(&url(path, "default")),
            "start" => self.start(rest),
            _ => panic!("unknown step {step}"),
        }
    }

    fn start(&mut self, profile: &str) {
        let config = json!({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": self.server.kubeconfig("system:kube-scheduler")},
            "leaderElection": {"leaderElect": false}, "profiles": [yaml(profile)],
        });
        let path = self.server.file("scheduler.yaml");
        fs::write(&path, config.to_string()).expect("a file");
        let mut command = support::our_command("kube-scheduler");
        if self.side == Side::Theirs {
            command = Command::new(built::reference("k1.34/kube-scheduler"));
            // The log then has each node's score.
            command.arg("--vmodule=schedule_one=10");
            command.arg("--feature-gates=DynamicResourceAllocation=false");
        }
        command.args(["--secure-port=0", "--config"]).arg(path);
        self.scheduler = Some(Running::start(&mut command));
    }

    /// One line for each Pod.
    fn snapshot(&self) -> Vec<String> {
        let pods = self.call("GET", "/api/v1/pods", &Value::Null);
        let url = "/api/v1/events?fieldSelector=reason=Preempted";
        let events = self.call("GET", url, &Value::Null);
        let describe = |pod: &Value| {
            let message = |kind| object::condition(pod, kind).map(|found| text(found, "message"));
            let nominated = text(pod, "status.nominatedNodeName");
            let mut line = match text(pod, "spec.nodeName") {
                // The message for these has changed since the reference's release.
                "" if !nominated.is_empty() => format!("nominated for {nominated}"),
                "" => message("PodScheduled").unwrap_or("unseen").to_owned(),
                node => format!("on {node}"),
            };
            if object::is_deleting(pod) {
                line += &format!(
                    ", terminating: {}",
                    message("DisruptionTarget").unwrap_or("")
                );
            }
            for event in list(&events, "items") {
                if text(event, "involvedObject.uid") == object::uid(pod) {
                    line += &format!(", {}", support::apiserver::mask(text(event, "message")));
                }
            }
            format!("{} {line}", object::name(pod))
        };
        list(&pods, "items").iter().map(describe).collect()
    }

    /// Waits for the expected answer or, while recording, until nothing changes.
    fn answer(&mut self, expected: Option<&str>) -> String {
        // An unchanged state is the right answer only if the scheduler has had time to be wrong.
        if expected == Some("") {
            thread::sleep(Duration::from_millis(200));
        }
        let (mut last, mut since) = (Vec::new(), Instant::now());
        let polled = testkit::poll(|| {
            let now = self.snapshot();
            let changed = now.iter().filter(|line| !self.state.contains(line));
            let answer = Vec::from_iter(changed.cloned()).join("\n");
            if now != last {
                (last, since) = (now, Instant::now());
            }
            let settled = match expected {
                Some(expected) => answer == expected,
                None => since.elapsed() > QUIET && !answer.contains(" unseen"),
            };
            if settled { Ok(answer) } else { Err(answer) }
        });
        self.state = last;
        polled.unwrap_or_else(|wrong| wrong)
    }

    /// Adds the steps with their answers, and returns whether they were those of the recording.
    fn run(mut self, block: &str, recorded: Option<&Transcript>, answers: &mut Transcript) -> bool {
        let (name, steps) = block.split_once(":\n").expect("a name");
        for (number, step) in steps.lines().enumerate() {
            self.perform(step);
            if self.scheduler.is_none() {
                continue;
            }
            let question = format!("{name} {}: {step}", number + 1);
            let expected = recorded.map(|recorded| recorded.answer(&question));
            let answer = self.answer(expected);
            answers.add(question, &answer);
            if expected.is_some_and(|expected| expected != answer) {
                return false;
            }
        }
        eprintln!("{}", self.scheduler.take().expect("a start").output());
        while let Some(url) = self.created.pop() {
            self.delete(&url);
        }
        true
    }
}

fn run(side: Side, recorded: Option<&Transcript>) -> Transcript {
    let setup = Setup {
        flags: &[
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition,Priority,\
            StorageObjectInUseProtection",
        ],
        ..Setup::default()
    };
    let server = Server::start(Side::Ours, &setup);
    let table = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/kube/scheduler.rows");
    let table = fs::read_to_string(table).expect("the scenarios");
    let mut answers = Transcript::default();
    for block in table.replace("\n  ", " ").split("\n\n") {
        let scenario = Scenario {
            server: &server,
            side,
            scheduler: None,
            created: Vec::new(),
            state: Vec::new(),
        };
        if !scenario.run(block, recorded, &mut answers) {
            break;
        }
    }
    answers
}

#[test]
fn pods_are_placed_and_preempted_as_by_the_reference() {
    let theirs = built::recorded("controllers/scheduler", || run(Side::Theirs, None));
    run(Side::Ours, Some(&theirs)).assert_matches(&theirs);
}
