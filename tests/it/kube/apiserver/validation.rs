//! Validation, defaults and warnings of every stored kind, from the tables in `validation/`.
//!
//! `object MANIFEST` creates an object. The lines below it are `VERB CHANGES`, where the changes map
//! paths such as `spec.containers.0.image` to new values, and null removes a field or an item.
//!
//! | verb | request |
//! |---|---|
//! | `create`, `put` | POST or PUT of the manifest under the name `new` |
//! | `update` | PUT of the stored object |
//! | `binding`, `eviction` | POST to that subresource |
//! | `status`, `scale`, … | PUT to that subresource |
//!
//! Requests are dry runs unless the verb ends in `!`. A success is recorded as its difference from
//! the created or stored object.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use kube_api::object::{is_condition_true, name, namespace, remove, text};
use kube_api::resources::Registry;
use regex_lite::Regex;
use serde_json::{Value, json};
use testkit::Transcript;

use super::rows;
use crate::support::apiserver::{Request, Server, Setup};

const DEFINITION: &str = "CustomResourceDefinition";
const TABLES: [&str; 6] = [
    "pods",
    "workloads",
    "network",
    "storage",
    "others",
    "definitions",
];

#[test]
fn every_kind_is_validated_as_by_the_reference() {
    // These would add a volume with a random name to Pods, and write the status of FlowSchemas.
    let setup = Setup {
        flags: &[
            "--disable-admission-plugins=ServiceAccount",
            "--enable-priority-and-fairness=false",
        ],
        ..Setup::default()
    };
    super::compare("validation", &setup, &run);
}

/// The object that the current lines are about.
#[derive(Default)]
struct Subject {
    collection: String,
    manifest: Value,
    created: Value,
    stored: Value,
}

fn run(server: &Server) -> Transcript {
    let tables = TABLES
        .map(|name| rows::read(&format!("validation/{name}")))
        .concat();
    let (mut transcript, mut subject) = (Transcript::default(), Subject::default());
    let mut refusals: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    for line in tables
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (verb, body) = line.split_once(' ').expect(line);
        let body = go::yaml::parse_one(body).expect(line);
        let answer = subject.ask(server, verb, &body);
        let [version, kind] = ["apiVersion", "kind"].map(|field| text(&subject.manifest, field));
        let question = if verb == "object" { "object" } else { line };
        transcript.add(
            format!("{kind}/{} {question}", name(&subject.manifest)),
            &answer,
        );
        if answer.starts_with("422") {
            refusals
                .entry(format!("{verb} {version} {kind}"))
                .or_default()
                .insert(answer);
        }
    }
    for resource in Registry::builtin()
        .iter()
        .filter(|resource| resource.is_stored())
    {
        for (verb, least) in [("create", 10), ("update", 3)] {
            let key = format!("{verb} {} {}", resource.api_version(), resource.kind);
            let count = refusals.get(&key).map_or(0, BTreeSet::len);
            assert!(
                count >= least,
                "{key}: the tables need {least} different refusals, but have {count}"
            );
        }
    }
    transcript
}

impl Subject {
    fn ask(&mut self, server: &Server, verb: &str, body: &Value) -> String {
        if verb == "object" {
            let resource =
                Registry::builtin().by_kind(text(body, "apiVersion"), text(body, "kind"));
            let namespace = Some(namespace(body)).filter(|name| !name.is_empty());
            self.collection = resource
                .expect("a built-in kind")
                .path(namespace.unwrap_or("default"), "");
            let (answer, created) = send(server, "POST", &self.collection, body, &Value::Null);
            assert!(answer.starts_with("201"), "{body}: {answer}");
            (self.manifest, self.stored, self.created) = (body.clone(), created.clone(), created);
            if body["kind"] == DEFINITION {
                // The server writes its status right away.
                let get = Request::new("GET", &format!("{}/{}", self.collection, name(body)), "");
                self.stored = server
                    .until(&get, &|got| is_condition_true(&got.json(), "Established"))
                    .json();
                remove(&mut self.stored, "metadata.managedFields");
            }
            return answer;
        }
        let (verb, query) = verb
            .strip_suffix('!')
            .map_or((verb, "?dryRun=All"), |verb| (verb, ""));
        let own = name(&self.manifest);
        let bare = json!({"metadata": {"name": own}});
        let (method, path, base, before) = match verb {
            "create" => (
                "POST",
                String::new(),
                &renamed(&self.manifest),
                &renamed(&self.created),
            ),
            "put" => (
                "PUT",
                "/new".to_owned(),
                &renamed(&self.manifest),
                &renamed(&self.created),
            ),
            "update" => ("PUT", format!("/{own}"), &self.stored, &self.stored),
            "binding" | "eviction" => ("POST", format!("/{own}/{verb}"), &bare, &Value::Null),
            "scale" => ("PUT", format!("/{own}/scale"), &bare, &Value::Null),
            _ => ("PUT", format!("/{own}/{verb}"), &self.stored, &self.stored),
        };
        let path = format!("{}{path}{query}", self.collection);
        let (answer, object) = send(server, method, &path, &changed(base, body), before);
        if query.is_empty() && answer.starts_with("200") {
            self.stored = object;
        }
        answer
    }
}

fn renamed(object: &Value) -> Value {
    let names = match text(object, "kind") {
        DEFINITION => json!({"metadata.name": "news.example.com", "spec.names.plural": "news"}),
        _ => json!({"metadata.name": "new"}),
    };
    changed(object, &names)
}

/// Returns the answer as it is recorded, and the response's body.
fn send(
    server: &Server,
    method: &str,
    path: &str,
    body: &Value,
    before: &Value,
) -> (String, Value) {
    let response = server.send(&Request::new(method, path, body.to_string()));
    let mut object = response.json();
    if response.status >= 300 {
        return (
            mask(&format!("{} {}", response.status, text(&object, "message"))),
            object,
        );
    }
    remove(&mut object, "metadata.managedFields");
    // The fingerprint of the client's certificate, in a CertificateSigningRequest.
    remove(&mut object, "spec.extra");
    let mut lines = vec![response.status.to_string()];
    for warning in response.headers.get_all("warning") {
        let warning = String::from_utf8_lossy(warning.as_bytes());
        if !warning.contains(kube_api::ignored::NO_EFFECT) {
            lines.push(warning.into());
        }
    }
    differences("", Some(before), Some(&object), &mut lines);
    (lines.join("\n"), object)
}

fn differences(path: &str, old: Option<&Value>, new: Option<&Value>, lines: &mut Vec<String>) {
    let show =
        |value: Option<&Value>| value.map_or("removed".into(), |value| mask(&value.to_string()));
    match (old, new) {
        _ if old == new || path == ".metadata.resourceVersion" => {}
        (Some(Value::Object(old)), Some(Value::Object(new))) => {
            for key in BTreeSet::from_iter(old.keys().chain(new.keys())) {
                differences(&format!("{path}.{key}"), old.get(key), new.get(key), lines);
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) => {
            for index in 0..old.len().max(new.len()) {
                differences(
                    &format!("{path}.{index}"),
                    old.get(index),
                    new.get(index),
                    lines,
                );
            }
        }
        _ if show(old) != show(new) => lines.push(format!("{path} {}", show(new))),
        _ => {}
    }
}

/// Also masks allocated cluster IPs and node ports.
fn mask(text: &str) -> String {
    static ALLOCATED: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"\b(10\.(9[6-9]|1[01]\d)\.\d+\.\d+|3[0-2]\d{3})\b").expect("a pattern")
    });
    let text = crate::support::apiserver::mask(text);
    // Searching for these is much faster than matching.
    if ["10.", "30", "31", "32"]
        .iter()
        .any(|hint| text.contains(hint))
    {
        ALLOCATED.replace_all(&text, "ALLOCATED").into()
    } else {
        text
    }
}

fn changed(base: &Value, changes: &Value) -> Value {
    let mut object = base.clone();
    for (path, value) in changes.as_object().expect("a map of paths") {
        let mut steps = path.split('.');
        let last = steps.next_back().expect("a path");
        let parent = steps.fold(&mut object, |parent, step| match step.parse::<usize>() {
            Ok(index) => &mut parent[index],
            Err(_) => &mut parent[step],
        });
        let value = Some(value.clone()).filter(|value| !value.is_null());
        match (parent, last.parse::<usize>(), value) {
            (Value::Array(items), Ok(index), value) => {
                drop(items.splice(index..items.len().min(index + 1), value))
            }
            (parent, _, Some(value)) => parent[last] = value,
            (parent, _, None) => drop(remove(parent, last)),
        }
    }
    object
}
