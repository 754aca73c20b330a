//! A whole cluster in a lab, with scripts and tables of commands that run on its control plane.
//!
//! The lines of a table, whose functions are in `pods.sh`:
//!
//! - `+ COMMAND` prints manifests. All of a table's are created first, so that Pods run in parallel.
//! - `COMMAND → OUTPUT` is repeated until it prints that. Runs of white space count as one space,
//!   and `…` matches anything.
//! - `always COMMAND → OUTPUT` must print that at once, and keep doing so for two seconds. Use it for
//!   what must not happen, after a row which shows that the system has acted.
//! - Any other line runs once, and must succeed.
//! - A line that ends in `≠ REASON → OUTPUT` prints that on a real node. With only `≠ REASON`, it
//!   is left out there. `book/src/testing.md` lists the reasons.
//! - Comments name the [`scenarios`].

use std::io::{Read as _, Seek as _, Write as _};
use std::process::{Command, Stdio};

use sandbox::{Exec, Sandbox};

use crate::support::{Home, Running, SHELL_WAITS, run, scenarios};

/// More functions for the scripts, besides [`SHELL_WAITS`]. Each takes a container name: `newest` and
/// `state` are about its latest run that has started, `crash_log` about the latest that has exited.
const CONTAINER_FUNCTIONS: &str = r#"
newest() { crictl ps -a --no-trunc --name "^$1\$" | awk 'NR > 1 && !/ Created / && !n++ { print $1 }'; }
crash_log() { crictl logs "$(crictl ps -q --state exited --name "^$1\$" | head -n 1)" 2>&1; }
state() { crictl inspect -o go-template --template '{{.status.state}}' "$(newest "$1")"; }
cd /etc/kubernetes/manifests
until_ok '[ "$(kubectl -n kube-system get pods --no-headers | wc -l)" -ge 3 ]'
"#;

/// A running lab, which ends when it is dropped.
pub struct Lab {
    pub sandbox: Sandbox,
    _shell: Running,
    _home: Home,
}

impl Lab {
    /// `shape` is the contents of `[cluster]`.
    pub fn start(shape: &str) -> Self {
        let home = Home::new();
        let mut shell = Running::start(
            home.kubedrill(["start", "--discard"])
                .arg(home.bare_lab(shape)),
        );
        shell.await_text("Ready after");
        let sandbox = Sandbox::attach(&home.sessions().join("bare/sandbox")).expect("its state");
        Self {
            sandbox: sandbox.expect("it runs"),
            _shell: shell,
            _home: home,
        }
    }

    /// Runs a table.
    #[track_caller]
    pub fn rows(&self, table: &str) {
        let exec = Exec::bash([SHELL_WAITS, &script(table)].concat());
        let ended = run(
            &mut self.sandbox.command("controlplane", &exec).expect("a node"),
            "",
        );
        assert!(
            ended.stdout == "== rows\ndone\n== end\n",
            "{}{}",
            ended.stdout,
            ended.stderr
        );
    }

    /// Runs a program of the host on the router's network, and returns its output.
    #[track_caller]
    pub fn on_router(&self, command: &Command) -> String {
        run(
            &mut self.sandbox.enter_network(command).expect("a network"),
            "",
        )
        .expect(0)
        .stdout
    }
}

/// Runs `script` as root on the control plane of a new cluster, and returns its output. `shape` is
/// the contents of `[cluster]`. The script can use [`CONTAINER_FUNCTIONS`].
#[track_caller]
pub fn on_cluster(shape: &str, script: &str) -> String {
    let home = Home::new();
    let mut start = home.kubedrill(["start", "--discard"]);
    output_of(start.arg(home.bare_lab(shape)), script)
}

#[track_caller]
pub fn output_of(start: &mut Command, script: &str) -> String {
    let mut input = tempfile::tempfile().expect("a file");
    write!(input, "{SHELL_WAITS}\n{CONTAINER_FUNCTIONS}\n{script}").expect("the script is written");
    input.rewind().expect("the script is rewound");
    let mut output = tempfile::tempfile().expect("a file");
    let handle = || Stdio::from(output.try_clone().expect("a second handle"));
    // Its exit status is the grade, and nothing is graded here.
    let status = start
        .stdin(input)
        .stdout(handle())
        .stderr(handle())
        .status()
        .expect("kubedrill starts");
    output.rewind().expect("the output is rewound");
    let mut text = String::new();
    output
        .read_to_string(&mut text)
        .expect("the output is text");
    assert!(text.contains("Ready after"), "{status}\n{text}");
    assert!(!text.contains("NEVER: "), "{text}");
    text
}

/// What a script printed between `== name` and the next such line.
#[track_caller]
pub fn section<'a>(text: &'a str, name: &str) -> &'a str {
    let head = format!("== {name}\n");
    let rest = text
        .split_once(&head)
        .unwrap_or_else(|| panic!("no {name} in\n{text}"))
        .1;
    rest.split_once("== ").map_or(rest, |(section, _)| section)
}

fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A script that runs a table, and prints the rows that fail.
pub fn script(table: &str) -> String {
    let (mut manifests, mut rows) = (String::new(), String::new());
    let lines = scenarios::lines(table);
    let selected = scenarios::selected(&Vec::from_iter(lines.iter().map(|line| line.scenario)));
    let mut scenario = "";
    for (line, _) in lines
        .iter()
        .zip(selected)
        .filter(|(_, is_selected)| *is_selected)
    {
        if line.scenario != scenario {
            scenario = line.scenario;
            rows += &format!("scenario_name={}\n", quote(scenario));
        }
        let line = line.text;
        let line = line.split_once(" ≠ ").map_or(line, |(ours, _)| ours);
        if let Some(command) = line.strip_prefix("+ ") {
            manifests += &format!("{command}\n");
        } else if let Some((command, output)) = line.split_once(" → ") {
            let (function, command) = match command.strip_prefix("always ") {
                Some(command) => ("always", command),
                None => ("row", command),
            };
            rows += &format!(
                "{function} {} {}\n",
                quote(command),
                quote(&quote(output).replace('…', "'*'"))
            );
        } else {
            rows += &format!("step {}\n", quote(line));
        }
    }
    let functions = include_str!("pods.sh");
    if !manifests.is_empty() {
        manifests = format!("{{\n{manifests}}} | kubectl create -f - >/dev/null\n");
    }
    format!("{functions}\necho '== rows'\n{manifests}{rows}echo done; echo '== end'\n")
}

/// Runs a table on a new cluster; `shape` is the contents of its `[cluster]`.
pub fn run_on(shape: &str, table: &str) {
    let home = Home::new();
    let mut start = home.kubedrill(["start", "--discard"]);
    run_with(start.arg(home.bare_lab(shape)), table);
}

/// Runs a table in the lab that this command starts.
pub fn run_with(start: &mut Command, table: &str) {
    let text = output_of(start, &script(table));
    assert!(section(&text, "rows") == "done\n", "{text}");
}
