//! Jobs, CronJobs, StatefulSets, DaemonSets, endpoints and volumes, compared with
//! kube-controller-manager.
//!
//! Each scenario in `workloads.rows` has a namespace, and an object in it named `w`. Volumes have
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

use std::process::Command;
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, Instant};

use kube_api::object::{self, at, list, text};
use kube_api::patch::merge_patch;
use regex_lite::Regex;
use serde_json::{Value, json};
use testkit::{Transcript, built};

use crate::kube::apiserver::rows;
use crate::kube::apiserver::server::{ADMIN, Request, Server, Setup, Side};
use crate::support::{self, Running};

/// The reference has settled after this long without a change. It batches updates for a second.
const QUIET: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(60);
/// Early enough for every back-off to have expired.
const LONG_AGO: &str = "2020-01-01T00:00:00Z";
const WORKLOAD_CONTROLLERS: &str = "--controllers=job,cronjob,statefulset,daemonset,ttl-after-finished,\
    garbagecollector,pvc-protection,endpoint,endpointslice,endpointslicemirroring";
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
        } else {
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
                .map(|line| mask_names(&rows::mask(line)).replace('"', ""))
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

    /// Performs a step, and waits for the expected answer or else until nothing changes any more.
    fn answer(&mut self, step: &'a str, expected: Option<&str>) -> String {
        let output = self.perform(step);
        let (mut last, mut since, start) = (Vec::new(), Instant::now(), Instant::now());
        loop {
            thread::sleep((start.elapsed() / 2).clamp(Duration::from_millis(15), QUIET / 4));
            let now = self.snapshot();
            let answer = [output.as_slice(), &self.changes(&now)].concat().join("\n");
            if now != last {
                (last, since) = (now, Instant::now());
            }
            let settled = match expected {
                Some(expected) => Transcript::of("", &answer).answer("") == expected,
                None => since.elapsed() > QUIET,
            };
            if settled || start.elapsed() > TIMEOUT {
                self.state = last;
                return answer;
            }
        }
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
        Side::Ours => (support::program(), "kube-controller-manager"),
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

fn run(side: Side, table: &str, controllers: &str, recorded: Option<&Transcript>) -> Transcript {
    let setup = Setup {
        flags: &["--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"],
        ..Setup::default()
    };
    let server = &Server::start(side, &setup);
    let node = json!({"metadata": {"name": "n1"}});
    call(server, "POST", "/api/v1/nodes", &node);
    let manager = start_manager(server, side, controllers);
    let kubeconfig = &server.kubeconfig(ADMIN);
    let table = rows::read(&format!("../{table}")).replace("\n  ", " ");
    let mut transcript = Transcript::default();
    thread::scope(|scope| {
        let threads = table.split("\n\n").map(|block| {
            let (namespace, steps) = block.split_once(":\n").expect("a scenario's name");
            let scenario = Scenario {
                server,
                side,
                kubeconfig,
                namespace,
                kind: "",
                state: Vec::new(),
            };
            scope.spawn(move || scenario.run(steps, recorded))
        });
        for thread in threads.collect::<Vec<_>>() {
            for (question, answer) in thread.join().expect("the scenario runs") {
                transcript.add(question, answer);
            }
        }
    });
    if side == Side::Ours {
        eprintln!("{}", manager.so_far());
    }
    transcript
}

fn compare(table: &str, controllers: &str) {
    let record = || run(Side::Theirs, table, controllers, None);
    let theirs = built::recorded(&format!("controllers/{table}"), record);
    run(Side::Ours, table, controllers, Some(&theirs)).assert_matches(&theirs);
}

#[test]
fn controllers_act_like_the_reference() {
    compare("workloads", WORKLOAD_CONTROLLERS);
}

#[test]
fn volumes_are_bound_and_reclaimed_as_by_the_reference() {
    compare("volumes", VOLUME_CONTROLLERS);
}
