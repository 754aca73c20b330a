//! Jobs, CronJobs, StatefulSets, DaemonSets, ReplicationControllers, endpoints and volumes,
//! compared with kube-controller-manager.
//!
//! Each scenario in `workloads.rows` is a test of that name; list a new one in `scenarios!` below.
//! It has a namespace, and an object in it named `w`. Volumes have
//! no namespace, so `volumes.rows` is a single scenario. The answer to a step is what has changed
//! once everything has settled. The test plays the kubelet.
//!
//! | step | meaning |
//! |---|---|
//! | `create PLURAL SPEC` | creates `w`, with a Pod template and a selector |
//! | `spec FIELDS`, `status FIELDS` | patches it |
//! | `ready POD`, `restart POD`, `exit POD CODE`, `disrupt POD` | writes the status of an unfinished Pod whose name starts with POD |
//! | `pod pN [SPEC]` | creates an unready Pod with the address 192.0.2.N |
//! | `endpoints SUBSETS` | writes the Endpoints `w` |
//! | `volume NAME SPEC`, `claim NAME SPEC` | creates one, by default with 1Gi and ReadWriteOnce |
//! | `post PLURAL FIELDS`, `patch PLURAL/NAME FIELDS` | creates or patches any object |
//! | `reap` | finishes the deletion of terminating Pods |
//! | `delete PLURAL NAME [POLICY]` | deletes an object whose name starts with NAME |
//! | `kubectl ARGS` | also records the output; in live mode, this is upstream kubectl |

use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use kube_api::object::{self, at, list, text};
use kube_api::patch::merge_patch;
use regex_lite::Regex;
use serde_json::{Value, json};
use testkit::{Transcript, built};

use crate::support::apiserver::{ADMIN, Request, Server, Setup};
use crate::support::side::Side;
use crate::support::{self, Running};

/// Only for recording: the reference has settled after this long without a change. It batches
/// updates for a second.
const QUIET: Duration = Duration::from_secs(5);
/// Early enough for every back-off to have expired.
const LONG_AGO: &str = "2020-01-01T00:00:00Z";
const WORKLOAD_CONTROLLERS: &str = "--controllers=job,cronjob,statefulset,daemonset,ttl-after-finished,\
    garbagecollector,pvc-protection,replicationcontroller,endpoint,endpointslice,endpointslicemirroring";
const VOLUME_CONTROLLERS: &str = "--controllers=persistentvolume-binder,ephemeral-volume,\
    pv-protection,pvc-protection,garbagecollector";
const TEMPLATE: &str = "metadata: {labels: {app: w}}, \
    spec: {containers: [{name: c, image: v1, args: ['a && b > c']}]}";

fn yaml(fields: &str) -> Value {
    go::yaml::parse_one(&format!("{{{fields}}}")).unwrap_or_else(|why| panic!("{fields}: {why}"))
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

fn call(server: &Server, method: &str, path: &str, body: &Value) -> Value {
    let body = if body.is_null() {
        String::new()
    } else {
        body.to_string()
    };
    let response = server.send(&Request::new(method, path, body));
    assert!(response.status < 300, "{path}: {}", response.json());
    response.json()
}

struct Scenario<'a> {
    server: &'a Server,
    side: Side,
    kubeconfig: &'a std::path::Path,
    namespace: &'a str,
    /// The plural of the kind under test.
    kind: &'a str,
    state: Vec<String>,
}

impl<'a> Scenario<'a> {
    /// `path` starts with a plural.
    fn call(&self, method: &str, path: &str, body: &Value) -> Value {
        let own = format!("v1/namespaces/{}", self.namespace);
        let base = match path.split('/').next() {
            Some("jobs" | "cronjobs") => format!("apis/batch/{own}"),
            Some("statefulsets" | "daemonsets" | "controllerrevisions") => {
                format!("apis/apps/{own}")
            }
            Some("endpointslices") => format!("apis/discovery.k8s.io/{own}"),
            Some("storageclasses") => "apis/storage.k8s.io/v1".into(),
            Some("persistentvolumes") => "api/v1".into(),
            _ => format!("api/{own}"),
        };
        let path = format!("/{base}/{path}");
        call(self.server, method, &path, body)
    }

    /// Objects in an order that doesn't depend on generated names.
    fn objects(&self, kind: &str, prefix: &str) -> Vec<Value> {
        let mut all = list(&self.call("GET", kind, &Value::Null), "items").to_vec();
        all.retain(|object| object::name(object).starts_with(prefix));
        all.sort_by_cached_key(|object| self.describe(kind, object));
        all
    }

    fn perform(&mut self, step: &'a str) -> Option<String> {
        let (verb, rest) = first_word(step);
        let (first, more) = first_word(rest);
        let own = format!("{}/w", self.kind);
        match verb {
            "create" => self.create(first, more),
            "spec" => _ = self.call("STRATEGIC", &own, &json!({"spec": yaml(rest)})),
            "status" => _ = self.call("MERGE", &(own + "/status"), &json!({"status": yaml(rest)})),
            "delete" => {
                let (prefix, policy) = more.split_once(' ').unwrap_or((more, "Background"));
                let path = format!("{first}/{}", object::name(&self.objects(first, prefix)[0]));
                self.call("DELETE", &path, &json!({"propagationPolicy": policy}));
            }
            "pod" => self.create_pod(first, more),
            "volume" | "claim" => self.create_storage(verb, first, more),
            "post" => _ = self.call("POST", first, &yaml(more)),
            "patch" => _ = self.call("MERGE", first, &yaml(more)),
            "endpoints" => {
                let metadata = "metadata: {name: w, labels: {a: b}}";
                self.call(
                    "PUT",
                    "endpoints/w",
                    &yaml(&format!("{metadata}, subsets: [{rest}]")),
                );
            }
            "reap" => {
                for pod in self
                    .objects("pods", "")
                    .into_iter()
                    .filter(object::is_deleting)
                {
                    let path = format!("pods/{}", object::name(&pod));
                    self.call("DELETE", &path, &json!({"gracePeriodSeconds": 0}));
                }
            }
            "kubectl" => return Some(self.kubectl(rest)),
            _ => self.report(verb, first, more.parse().unwrap_or(137)),
        }
        None
    }

    fn create(&mut self, kind: &'a str, fields: &str) {
        self.kind = kind;
        let mut spec = json!({"template": yaml(TEMPLATE)});
        if kind.ends_with("jobs") {
            spec["template"]["spec"]["restartPolicy"] = json!("Never");
        } else if kind != "replicationcontrollers" {
            spec["selector"] = yaml("matchLabels: {app: w}");
        }
        if kind == "cronjobs" {
            spec = json!({"jobTemplate": {"spec": spec}});
        } else if kind == "services" {
            spec = json!({});
        }
        let object = json!({"metadata": {"name": "w"}, "spec": merge_patch(&spec, &yaml(fields))});
        self.call("POST", kind, &object);
    }

    fn create_storage(&mut self, verb: &str, name: &str, fields: &str) {
        self.kind = "persistentvolumes";
        let (plural, own) = match verb {
            "volume" => (
                self.kind,
                "capacity: {storage: 1Gi}, hostPath: {path: /mnt/v}",
            ),
            _ => (
                "persistentvolumeclaims",
                "resources: {requests: {storage: 1Gi}}",
            ),
        };
        let spec = yaml(&format!("accessModes: [ReadWriteOnce], {own}"));
        let object = json!({"metadata": {"name": name}, "spec": merge_patch(&spec, &yaml(fields))});
        self.call("POST", plural, &object);
    }

    fn create_pod(&self, name: &str, fields: &str) {
        let own = yaml(&format!(
            "metadata: {{name: {name}}}, spec: {{nodeName: n1, {fields}}}"
        ));
        self.call("POST", "pods", &merge_patch(&yaml(TEMPLATE), &own));
        let status = json!({"status": {"podIP": name.replace('p', "192.0.2.")}});
        self.call("MERGE", &format!("pods/{name}/status"), &status);

        // Once the manager has collected a later Pod, it knows this one, and the next step can rely on that.
        let marker = yaml(
            "metadata: {name: marker, ownerReferences: [{apiVersion: v1, kind: Pod, name: gone, uid: gone}]},
            spec: {containers: [{name: c, image: v1}]}",
        );
        self.call("POST", "pods", &marker);
        testkit::wait_until("the marker to be collected", || {
            self.objects("pods", "marker").is_empty()
        });
    }

    fn report(&self, verb: &str, prefix: &str, code: i64) {
        let pods = self.objects("pods", prefix);
        let in_phase = |phase| pods.iter().find(|pod| text(pod, "status.phase") == phase);
        let pod = in_phase("Pending").or(in_phase("Running")).expect(prefix);
        let path = format!("pods/{}", object::name(pod));
        if at(pod, "spec.nodeName").is_null() {
            let target = json!({"name": wanted_node(pod).unwrap_or("n1")});
            let binding = json!({"metadata": {"name": object::name(pod)}, "target": target});
            self.call("POST", &format!("{path}/binding"), &binding);
        }
        let ended = json!({"terminated": {"exitCode": code, "finishedAt": LONG_AGO}});
        let (phase, condition, state) = match verb {
            "ready" | "restart" => ("Running", "Ready", json!({"running": {}})),
            "exit" if code == 0 => ("Succeeded", "Initialized", ended),
            "exit" => ("Failed", "Initialized", ended),
            "disrupt" => ("Failed", "DisruptionTarget", ended),
            _ => panic!("unknown step {verb}"),
        };
        let restarts = i64::from(verb == "restart");
        let patch = json!({"status": {
            "phase": phase,
            "conditions": [{"type": condition, "status": "True", "lastTransitionTime": LONG_AGO}],
            "containerStatuses": [{"name": "c", "state": state, "restartCount": restarts}],
        }});
        self.call("MERGE", &format!("{path}/status"), &patch);
    }

    fn kubectl(&self, args: &str) -> String {
        let mut command = support::peer("k1.37/kubectl");
        command.args(["-n", self.namespace]).args(args.split(' '));
        command
            .env("KUBECONFIG", self.kubeconfig)
            .env("HOME", self.server.file(""));
        let ended = support::run(&mut command, "");
        format!("{}{}exit {}", ended.stdout, ended.stderr, ended.status)
    }

    /// One line for each aspect of an object.
    fn describe(&self, kind: &str, object: &Value) -> Vec<String> {
        let mut aspects = Vec::new();
        let mut show = |paths: &str| {
            let values = paths
                .split(' ')
                .map(|path| at(object, path))
                .filter(|value| !value.is_null());
            aspects.push(values.map(Value::to_string).collect::<Vec<_>>().join(" "));
        };
        show("metadata.labels metadata.annotations spec.hostname spec.subdomain spec.volumes");
        show("metadata.ownerReferences");
        match kind {
            "events" => return vec![self.describe_event(object)],
            "endpoints" | "endpointslices" => return describe_endpoints(kind, object),
            "pods" => {
                show("status.phase metadata.finalizers metadata.deletionGracePeriodSeconds");
                let container = &object["spec"]["containers"][0];
                aspects.push(
                    json!([container["image"], container["env"], wanted_node(object)]).to_string(),
                );
            }
            "controllerrevisions" => show("revision"),
            _ if self.kind == "persistentvolumes" => {
                show("spec.claimRef spec.volumeName spec.storageClassName");
                show("status.phase status.message status.accessModes status.capacity");
            }
            _ => show("status"),
        }
        let name = mask_names(object::name(object));
        aspects.retain(|aspect| !aspect.is_empty());
        // A DaemonSet's hash is that of a Go struct, which we can't reproduce.
        let hash = object::label(object, "controller-revision-hash");
        let lines = aspects
            .iter()
            .map(|aspect| format!("{kind}/{name} {aspect}"));
        if self.kind == "daemonsets" && !hash.is_empty() {
            return lines.map(|line| line.replace(hash, "HASH")).collect();
        }
        lines.collect()
    }

    fn describe_event(&self, event: &Value) -> String {
        let paths = ["source.component", "involvedObject.name", "type", "reason"];
        let mut message = text(event, "message").to_owned();
        // Kubernetes has capitalised these since the reference's release.
        if self.side == Side::Theirs && self.kind == "statefulsets" {
            message[..1].make_ascii_uppercase();
        }
        format!(
            "event {}: {message}",
            paths.map(|path| text(event, path)).join(" ")
        )
    }

    fn snapshot(&self) -> Vec<String> {
        let children: &[&str] = match self.kind {
            "cronjobs" => &["jobs"],
            "statefulsets" => &["controllerrevisions", "persistentvolumeclaims"],
            "daemonsets" => &["controllerrevisions"],
            "services" => &["endpoints", "endpointslices"],
            "persistentvolumes" => &["persistentvolumeclaims"],
            _ => &[],
        };
        let mut lines = Vec::new();
        for kind in [self.kind, "pods", "events"].iter().chain(children) {
            for object in list(&self.call("GET", kind, &Value::Null), "items") {
                lines.extend(self.describe(kind, object));
            }
        }
        lines
    }

    /// The lines that are new in `now`, and those that are gone.
    fn changes(&self, now: &[String]) -> Vec<String> {
        let mask = |lines: Vec<String>| -> Vec<String> {
            lines
                .iter()
                .map(|line| mask_names(&crate::support::apiserver::mask(line)).replace('"', ""))
                .collect()
        };
        let (gone, new) = (
            mask(without(&self.state, now)),
            mask(without(now, &self.state)),
        );
        let mut lines: Vec<_> = without(&gone, &new)
            .iter()
            .map(|line| format!("< {line}"))
            .collect();
        lines.extend(without(&new, &gone).iter().map(|line| format!("> {line}")));
        lines.sort();
        lines
    }

    /// Performs a step, and waits for the expected answer or, while recording, until nothing changes.
    fn answer(&mut self, step: &'a str, expected: Option<&str>) -> String {
        let output = self.perform(step);
        let (mut last, mut since) = (Vec::new(), Instant::now());
        // An unchanged state is the right answer only if the controllers have had time to be wrong.
        if expected == Some("") {
            thread::sleep(Duration::from_millis(200));
        }
        let polled = testkit::poll(|| {
            let now = self.snapshot();
            let answer = [output.as_slice(), &self.changes(&now)].concat().join("\n");
            if now != last {
                (last, since) = (now, Instant::now());
            }
            let settled = match expected {
                Some(expected) => Transcript::of("", &answer).answer("") == expected,
                None => since.elapsed() > QUIET,
            };
            if settled { Ok(answer) } else { Err(answer) }
        });
        self.state = last;
        polled.unwrap_or_else(|wrong| wrong)
    }

    /// Returns the steps with their answers, up to the first that differs from the recording.
    fn run(mut self, steps: &'a str, recorded: Option<&Transcript>) -> Vec<(String, String)> {
        let namespace = json!({"metadata": {"name": self.namespace}});
        if self.namespace != "default" {
            call(self.server, "POST", "/api/v1/namespaces", &namespace);
        }
        let mut answers = Vec::new();
        for (number, step) in steps
            .lines()
            .filter(|line| !line.starts_with('#'))
            .enumerate()
        {
            let question = format!("{} {}: {step}", self.namespace, number + 1);
            let expected = recorded.map(|recorded| recorded.answer(&question));
            let answer = self.answer(step, expected);
            let differs =
                expected.is_some_and(|text| Transcript::of("", &answer).answer("") != text);
            answers.push((question, answer));
            if differs {
                break;
            }
        }
        answers
    }
}

/// One line for the metadata, and one for each address, because their order is arbitrary.
fn describe_endpoints(kind: &str, object: &Value) -> Vec<String> {
    let [labels, owners, family] =
        ["metadata.labels", "metadata.ownerReferences", "addressType"].map(|path| at(object, path));
    let mut lines = vec![format!("{kind} {labels} {owners} {family}")];
    for group in list(object, "subsets").iter().chain([object]) {
        let mut ports: Vec<_> = list(group, "ports").iter().map(Value::to_string).collect();
        ports.sort();
        for field in ["addresses", "notReadyAddresses", "endpoints"] {
            for address in list(group, field) {
                lines.push(format!("{kind} {field} {address} {}", ports.join(" ")));
            }
        }
    }
    lines
}

fn mask_names(text: &str) -> String {
    static GENERATED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\b(w-(\d+-)?)[a-z0-9]{5}\b").expect("a pattern"));
    GENERATED.replace_all(text, "${1}*").into()
}

/// The difference of two multisets.
fn without(lines: &[String], others: &[String]) -> Vec<String> {
    let mut left = lines.to_vec();
    for other in others {
        if let Some(position) = left.iter().position(|line| line == other) {
            left.swap_remove(position);
        }
    }
    left
}

/// The node that a DaemonSet's Pod is meant for.
fn wanted_node(pod: &Value) -> Option<&str> {
    let required =
        &pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"];
    required["nodeSelectorTerms"][0]["matchFields"][0]["values"][0].as_str()
}

fn start_manager(server: &Server, side: Side, controllers: &str) -> Running {
    let (program, first) = match side {
        Side::Theirs => (
            built::reference("k1.34/kube-controller-manager"),
            "--pvclaimbinder-sync-period=1s",
        ),
        _ => (support::program(), "kube-controller-manager"),
    };
    let mut command = Command::new(program);
    command
        .args([
            first,
            controllers,
            "--secure-port=0",
            "--leader-elect=false",
        ])
        .args(["--use-service-account-credentials", "--kubeconfig"])
        .arg(server.kubeconfig("system:kube-controller-manager"));
    if side == Side::Theirs {
        command.arg("-v=1");
    }
    let mut manager = Running::start(&mut command);
    if side == Side::Theirs {
        manager.await_text("Proceeding to collect garbage");
    }
    manager
}

/// An API server with some controllers. Scenarios that run at the same time share one.
struct Controllers {
    manager: Running,
    kubeconfig: PathBuf,
    server: Server,
}

impl Controllers {
    fn start(side: Side, flag: &str) -> Self {
        let setup = Setup {
            flags: &["--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"],
            ..Setup::default()
        };
        let server = Server::start(side, &setup);
        call(
            &server,
            "POST",
            "/api/v1/nodes",
            &json!({"metadata": {"name": "n1"}}),
        );
        Self {
            manager: start_manager(&server, side, flag),
            kubeconfig: server.kubeconfig(ADMIN),
            server,
        }
    }

    /// Our workload controllers, which stop when their last scenario ends.
    fn shared() -> Arc<Self> {
        static SHARED: Mutex<Weak<Controllers>> = Mutex::new(Weak::new());
        let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
        shared.upgrade().unwrap_or_else(|| {
            let started = Arc::new(Self::start(Side::Ours, WORKLOAD_CONTROLLERS));
            *shared = Arc::downgrade(&started);
            started
        })
    }

    fn run(
        &self,
        side: Side,
        table: &str,
        name: &str,
        recorded: Option<&Transcript>,
    ) -> Transcript {
        let table = table.replace("\n  ", " ");
        let head = format!("{name}:\n");
        let steps = table
            .split("\n\n")
            .find_map(|block| block.strip_prefix(&head));
        let scenario = Scenario {
            server: &self.server,
            side,
            kubeconfig: &self.kubeconfig,
            namespace: name,
            kind: "",
            state: Vec::new(),
        };
        let answers = scenario.run(steps.expect("a scenario of that name"), recorded);
        eprintln!("{}", self.manager.output());
        answers.into_iter().collect()
    }
}

const WORKLOADS: &str = include_str!("workloads.rows");

fn compare(test: &str) {
    let name = &test.replace('_', "-");
    let theirs = built::recorded(&format!("controllers/workloads/{name}"), || {
        Controllers::start(Side::Theirs, WORKLOAD_CONTROLLERS).run(
            Side::Theirs,
            WORKLOADS,
            name,
            None,
        )
    });
    let ours = Controllers::shared().run(Side::Ours, WORKLOADS, name, Some(&theirs));
    ours.assert_matches(&theirs);
}

/// Makes a test of each scenario in `workloads.rows`.
macro_rules! scenarios {
    ($($name:ident)*) => {
        $(
            #[test]
            fn $name() {
                compare(stringify!($name));
            }
        )*

        #[test]
        fn every_scenario_is_a_test() {
            let names = WORKLOADS.split("\n\n").map(|block| block.split(':').next());
            let names = Vec::from_iter(names.flatten().map(|name| name.replace('-', "_")));
            assert_eq!(names, [$(stringify!($name)),*]);
        }
    };
}

scenarios! {
    completions
    work_queue
    backoff_limit
    restarts
    deadline
    suspend
    nothing_to_do
    replacement
    indexed
    per_index
    max_failed_indexes
    failure_policy
    failure_condition
    success_policy
    cron_history
    cron_concurrency
    cron_never
    ordered
    claims
    adoption
    daemon
    finished_daemon
    endpoints
    headless
    missing_port
    mirroring
    replication
}

#[test]
fn volumes_are_bound_and_reclaimed_as_by_the_reference() {
    let run = |side, recorded| {
        let table = include_str!("volumes.rows");
        Controllers::start(side, VOLUME_CONTROLLERS).run(side, table, "default", recorded)
    };
    let theirs = built::recorded("controllers/volumes", || run(Side::Theirs, None));
    run(Side::Ours, Some(&theirs)).assert_matches(&theirs);
}
