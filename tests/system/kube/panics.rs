//! A panic ends a daemon, and no number in a workload causes one.

use std::fmt::Write as _;
use std::io::Write as _;
use std::net::TcpStream;
use std::process::Command;

use kube_api::object::{self, text};
use kube_api::resources::{Registry, Resource};
use kube_api::schema::{Struct, Type};
use serde_json::{Value, json};
use testkit::eventually;

use crate::support::lab::{on_cluster, section};
use crate::support::{Running, free_port, program};

#[test]
fn a_panic_in_a_thread_ends_the_daemon() {
    // This server logs each request in the connection's thread, with `println!`, which panics if
    // the write fails.
    let address = format!("127.0.0.1:{}", free_port());
    let mut server = Running::start(
        Command::new("bash")
            .args(["-c", r#"exec -a http-echo "$0" "$@" >/dev/full"#])
            .arg(program())
            .args(["-text=a", "-listen", &address]),
    );
    server.await_text("listening");
    let mut connection = eventually("a listener", || {
        TcpStream::connect(&address).map_err(|error| error.to_string())
    });
    write!(connection, "GET / HTTP/1.0\r\n\r\n").expect("it reads");
    let ended = server.wait().expect(101);
    assert!(ended.stderr.contains("panicked at"), "{ended:?}");
    assert!(!ended.stderr.contains("thread 'main'"), "{ended:?}");
}

/// The values to try in a field. Validation limits many 64-bit fields to 32 bits.
fn extremes(kind: &Type) -> Vec<Value> {
    match kind {
        Type::Integer(32) => vec![json!(i32::MIN), json!(i32::MAX)],
        Type::Integer(_) => vec![json!(i64::MIN), json!(i32::MAX), json!(i64::MAX)],
        Type::IntOrString => vec![
            json!(i32::MIN),
            json!(i32::MAX),
            json!(i64::MAX),
            json!(format!("{}%", i64::MAX)),
        ],
        Type::Quantity => vec![json!("-8Ei"), json!("8Ei")],
        Type::Time => vec![json!("0001-01-01T00:00:01Z"), json!("9999-12-30T00:00:00Z")],
        _ => Vec::new(),
    }
}

/// Copies of `value` that have one extreme each, with its path. Lists and structs that are missing
/// on the way there are taken from `parts`, by the name of their field.
fn variants(kind: &Type, value: &Value, parts: &Value) -> Vec<(String, Value)> {
    let mut all = Vec::new();
    let mut vary = |name: &str, kind: &Type| {
        let old = value.get(name).unwrap_or(&parts[name]);
        for (path, new) in variants(kind, old, parts) {
            let mut value = value.clone();
            value[name] = new;
            all.push((format!(".{name}{path}"), value));
        }
    };
    match kind {
        Type::Struct(shape) => shape
            .fields
            .iter()
            .for_each(|(name, kind)| vary(name, kind)),
        Type::Map(item) => ["cpu", "memory"].iter().for_each(|name| vary(name, item)),
        Type::List(item) => {
            let items = variants(item, &value[0], parts).into_iter();
            all.extend(items.map(|(path, item)| (path, json!([item]))));
        }
        _ => all.extend(
            extremes(kind)
                .into_iter()
                .map(|new| (format!("={new}"), new)),
        ),
    }
    all
}

fn has_pod_spec(shape: &Struct) -> bool {
    let has = |kind: &Type| matches!(kind, Type::Struct(inner) if has_pod_spec(inner));
    shape.short_name() == "PodSpec" || shape.fields.values().any(has)
}

/// What the script reads: objects by the name of their file, and changes of status.
#[derive(Default)]
struct Cases {
    files: std::collections::BTreeMap<&'static str, String>,
    count: usize,
}

impl Cases {
    fn add_line(&mut self, file: &'static str, line: &str) {
        writeln!(self.files.entry(file).or_default(), "{line}").expect("a string");
    }

    fn add_kind(&mut self, kind: &Resource, base: &Value, parts: &Value) {
        let shape = kind.shape().expect("a built-in kind");
        self.add_line("limited", &base.to_string());
        for (path, mut new) in variants(&Type::Struct(shape), base, parts) {
            if path.starts_with(".status.") {
                let (name, patch) = (object::name(base), json!({"status": new["status"]}));
                self.add_line("status", &format!("{}/{name} {patch}", kind.plural));
                continue;
            }
            let multiplies_pods = ["replicas=", "parallelism=", "completions="]
                .iter()
                .any(|field| path.contains(field));
            // A controller only copies its template, and Pods have the same fields. The API server
            // replaces most metadata.
            let file = match path.contains("template.") || path.contains("metadata.") {
                true => "dry-run",
                false if multiplies_pods => "unlimited",
                false => "limited",
            };
            self.count += 1;
            new["metadata"]["name"] = json!(format!("case-{}", self.count));
            new["metadata"]["annotations"]["case"] = json!(format!("{}{path}", kind.kind));
            let own = new.to_string().replace("LABEL", &self.count.to_string());
            self.add_line(file, &own);
        }
    }
}

#[test]
fn extreme_numbers_in_workloads_stop_nothing() {
    let input = go::yaml::parse_one(include_str!("panics/workloads.yaml")).expect("YAML");
    let mut cases = Cases::default();
    for kind in Registry::builtin().stored() {
        let mut bases = object::list(&input, "objects").to_vec();
        bases.retain(|base| text(base, "kind") == kind.kind);
        let is_workload = kind.shape().is_some_and(|shape| has_pod_spec(&shape));
        assert!(!is_workload || !bases.is_empty(), "no {}", kind.kind);
        for base in bases {
            cases.add_kind(&kind, &kind.with_type_meta(&base), &input["parts"]);
        }
    }
    let mut script = "mkdir /root/cases; cd /root/cases\n".to_owned();
    for (file, lines) in &cases.files {
        script += &format!("cat >{file} <<'END'\n{lines}END\n");
    }
    let output = on_cluster("workers = 1", &(script + include_str!("panics/run.sh")));
    assert!(!output.contains("panicked"), "{output}");
    assert!(!output.contains("NEVER"), "{output}");
    let before = section(&output, "daemons before");
    assert_eq!(before.lines().count(), 8, "{output}");
    assert_eq!(section(&output, "daemons after"), before, "{output}");
    // Validation must not have refused everything.
    let accepted = section(&output, "accepted");
    for case in object::strings(&input, "accepted") {
        assert!(
            accepted.lines().any(|line| line == case),
            "{case}\n{output}"
        );
    }
    let too_large = format!("maxSurge={}\n", i64::MAX);
    assert!(!accepted.contains(&too_large), "{output}");
    assert_eq!(section(&output, "controllers"), "work\n", "{output}");
}
