//! Our `kubectl` against upstream's 1.37, live or recorded: the same command lines must give
//! the same standard output, standard error and exit status.
//!
//! Each side gets its own instance of our API server, so rows may change objects. Ages, UIDs,
//! versions and addresses are masked. A row is a line in `kubectl/*.rows`: the
//! command line and, after `<<<`, its standard input, with `\n` for line breaks. `NS` is the
//! name of a namespace or node. A row that starts with `+` is setup, always run by our kubectl.
//!
//! A row whose timeout is meant to expire uses `TIMEOUT` as the duration, and must be repeatable.
//! Avoid output that follows the order of a Go map, such as `label --list` with two labels.

mod clients;
mod coverage;
mod describe;
mod explain;
mod masks;
mod proxy;

use std::fs;
use std::path::Path;
use std::process::Command;

use base64::Engine as _;
use testkit::{Transcript, reference};

use crate::support::apiserver::{Server, Setup};
use crate::support::our_command;
use crate::support::side::{SIDES, Side};
use masks::{is_age, mask, mask_dates, mask_word};

/// What `NS` in a row stands for.
const NAME: &str = "ns-sample";

/// What `TIMEOUT` stands for. On a busy machine a short timeout can expire before the first
/// response, so the next one is tried if the answer isn't the recorded one. None is a whole
/// number of seconds, where it would race with the polling of upstream kubectl.
const TIMEOUTS: [&str; 4] = ["700ms", "2700ms", "5700ms", "20700ms"];

/// Runs clients against an API server of their own, and masks their output.
struct Session {
    server: Server,
}

impl Session {
    fn start() -> Self {
        let setup = Setup {
            flags: &[
                "--advertise-address=127.0.0.1",
                "--allow-privileged",
                "--enable-admission-plugins",
            ],
            ..Setup::default()
        };
        let server = Server::start_on(Side::peer(), Side::Ours, &setup);
        let file = |name: &str| server.file(name).display().to_string();
        let kubeconfig = format!(
            "apiVersion: v1\nkind: Config\ncurrent-context: kubernetes-admin@kubernetes\n\
             clusters: [{{name: kubernetes, cluster: {{server: \"https://127.0.0.1:{}\", certificate-authority: {}}}}}]\n\
             users: [{{name: kubernetes-admin, user: {{client-certificate: {}, client-key: {}}}}}]\n\
             contexts: [{{name: kubernetes-admin@kubernetes, context: {{cluster: kubernetes, user: kubernetes-admin}}}}]\n",
            server.port,
            file("ca.crt"),
            file("admin.crt"),
            file("admin.key")
        );
        fs::write(server.file("config"), kubeconfig).expect("written");
        Self { server }
    }

    fn dir(&self) -> &Path {
        self.server.dir()
    }

    /// A command's output and status, without the parts that vary between runs.
    fn run(&self, side: Side, line: &str, input: Option<&str>) -> (String, String, Option<i32>) {
        let (out, err, code) = self.raw(side, line, input);
        (mask(&self.anonymous(out)), mask(&self.anonymous(err)), code)
    }

    /// Masks this server's directory, port and credentials.
    fn anonymous(&self, mut text: String) -> String {
        for file in ["ca.crt", "admin.crt", "admin.key"] {
            let pem = fs::read(self.dir().join(file)).expect("a file");
            let encoded = base64::engine::general_purpose::STANDARD.encode(pem);
            text = text.replace(&encoded, &format!("BASE64({file})"));
        }
        text.replace(&*self.dir().to_string_lossy(), "DIR")
            .replace(&format!(":{}", self.server.port), ":SECURE")
    }

    /// Adds a row's arguments and environment to a client's command.
    fn prepare(&self, mut command: Command, line: &str) -> Command {
        let dir = self.dir();
        command
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("KUBECONFIG", dir.join("config"))
            .env("HOME", dir)
            .env("TMPDIR", dir)
            .env("KUBE_EDITOR", "sed -i s/nginx:./nginx:9/")
            .env("TZ", "UTC")
            // Upstream kubectl spends a quarter of its short life collecting garbage.
            .env("GOGC", "off")
            .current_dir(dir);
        for word in words(line) {
            match word.as_str() {
                word if word.starts_with("KUBE_EDITOR=") => {
                    command.env("KUBE_EDITOR", word.trim_start_matches("KUBE_EDITOR="))
                }
                "PATH=DIR" => command.env("PATH", dir),
                word => command.arg(word.replace("NS", NAME)),
            };
        }
        command
    }

    fn raw(&self, side: Side, line: &str, input: Option<&str>) -> (String, String, Option<i32>) {
        self.output(kubectl(side), line, input)
    }

    fn output(
        &self,
        program: Command,
        line: &str,
        input: Option<&str>,
    ) -> (String, String, Option<i32>) {
        let input = input.unwrap_or_default().replace("\\n", "\n");
        let output = assert_cmd::Command::from_std(self.prepare(program, line))
            .write_stdin(input.replace("NS", NAME))
            .output()
            .expect("the client runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (
            text(&output.stdout),
            masks::without_delays(&text(&output.stderr)),
            output.status.code(),
        )
    }

    /// Replaces `UID(TYPE/NAME)` with that object's UID.
    fn with_uid(&self, input: &str) -> String {
        let Some((object, _)) = input
            .split_once("UID(")
            .and_then(|(_, rest)| rest.split_once(')'))
        else {
            return input.to_owned();
        };
        let line = format!("get {object} -o jsonpath={{.metadata.uid}}");
        input.replace(
            &format!("UID({object})"),
            &self.raw(Side::Ours, &line, None).0,
        )
    }

    /// Runs a row with `TIMEOUT`. `expected` is `None` while recording.
    fn expire(&self, side: Side, row: &str, expected: Option<&str>) -> String {
        let mut answer = String::new();
        for timeout in &TIMEOUTS[usize::from(expected.is_none())..] {
            let (out, err, code) = self.run(side, &row.replace("TIMEOUT", timeout), None);
            answer = testkit::outcome(code, &out, &err);
            if expected.is_none_or(|expected| expected == answer) {
                break;
            }
        }
        answer
    }

    /// Runs all rows with one side's kubectl.
    fn answers(&self, side: Side, rows: &str, recorded: Option<&Transcript>) -> Transcript {
        let mut answers = Transcript::default();
        for row in rows
            .lines()
            .filter(|row| !row.is_empty() && !row.starts_with('#'))
        {
            let (line, input) = row
                .split_once(" <<< ")
                .map_or((row, None), |(line, input)| (line, Some(input)));
            let input = input.map(|input| self.with_uid(input));
            let input = input.as_deref();
            if let Some(setup) = line.strip_prefix('+') {
                let (_, err, code) = self.run(Side::Ours, setup, input);
                assert_eq!(code, Some(0), "{row}: {err}");
                answers.add(row, "(setup)");
            } else if line.contains("TIMEOUT") {
                let expected = recorded.map(|recorded| recorded.answer(row));
                answers.add(row, self.expire(side, row, expected));
            } else {
                let (out, err, code) = self.run(side, line, input);
                answers.add(row, testkit::outcome(code, &out, &err));
            }
        }
        answers
    }
}

fn kubectl(side: Side) -> Command {
    match side {
        Side::Theirs => Command::new(reference("k1.37/kubectl")),
        _ => our_command("kubectl"),
    }
}

/// The directory of the tables, relative to the package, where Cargo runs tests.
const DATA: &str = "tests/it/kube/kubectl";

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(DATA).join(file)).expect(file)
}

/// Compares a table, for which each side gets a new server.
fn compare(name: &str, start: fn() -> Session) {
    let (fixture, rows) = (format!("kubectl/{name}"), read(&format!("{name}.rows")));
    let recorded = testkit::expected(&fixture);
    testkit::compare(&fixture, SIDES, |side| {
        start().answers(side, &rows, recorded.as_ref())
    });
}

/// Splits a line as a shell would, as far as single quotes go.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted, mut begun) = (Vec::new(), String::new(), false, false);
    for c in line.chars() {
        match c {
            '\'' => {
                quoted = !quoted;
                begun = true;
            }
            ' ' if !quoted => {
                if begun {
                    words.push(std::mem::take(&mut word));
                }
                begun = false;
            }
            other => {
                word.push(other);
                begun = true;
            }
        }
    }
    if begun {
        words.push(word);
    }
    words
}

const WEB: &str = include_str!("web.yaml");

fn server_with_files() -> Session {
    let server = Session::start();
    let dir = server.dir();
    let write = |name: &str, text: &str| fs::write(dir.join(name), text).expect("written");
    write("web.yaml", WEB);
    write(
        "web2.yaml",
        &WEB.replace("nginx:1", "nginx:2")
            .replace("replicas: 1", "replicas: 2"),
    );
    write(
        "bad.yaml",
        &WEB.replace("image: nginx:1", "imagee: x\n        image: nginx:1"),
    );
    write("widgets.yaml", &read("widgets.yaml"));
    write("pod.yaml", include_str!("pod.yaml"));
    write(
        "unknown.yaml",
        "apiVersion: foo/v1\nkind: Bar\nmetadata: {name: x}\n",
    );
    write("nokind.yaml", "a: 1\n");
    write("noyaml.yaml", "a: 1\nb: c: d\n");
    write("empty.yaml", "");
    write("columns.txt", "NAME KIND\n.metadata.name .kind\n");
    write("path.txt", "{.kind}");
    write("template.txt", "{{.kind}}");
    write("kubectl-version", "");
    std::os::unix::fs::symlink("/bin/sh", dir.join("kubectl-my_shell")).expect("a link");
    write(
        "elsewhere.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x, namespace: other}\n",
    );
    server
}

#[test]
fn objects_by_command_line() {
    compare("objects", server_with_files);
}

#[test]
fn objects_by_file() {
    compare("files", server_with_files);
}

#[test]
fn objects_by_kustomization() {
    compare("kustomize", || {
        let server = server_with_files();
        let text = "{resources: [web.yaml], namePrefix: a-, commonLabels: {env: test}}";
        fs::write(server.dir().join("kustomization.yaml"), text).expect("written");
        server
    });
}

#[test]
fn completions_match_the_reference() {
    compare("completion", Session::start);
}

#[test]
fn generators_need_no_server() {
    compare("generators", server_with_files);
}

#[test]
fn other_verbs_and_formats() {
    compare("verbs", server_with_files);
}

#[test]
fn mistakes_and_edge_cases() {
    compare("mistakes", server_with_files);
}

#[test]
fn custom_kinds() {
    compare("custom", server_with_files);
}
