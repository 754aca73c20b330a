//! Pods as the API describes them, and the runtime under them, as tables of commands.
//!
//! - `+ COMMAND` prints manifests. All of a table's are created first, so that Pods run in parallel.
//! - `COMMAND → OUTPUT` is repeated until it prints that. Runs of white space count as one space,
//!   and `…` matches anything.
//! - Any other line runs once, and must succeed.
//! - A line that ends in `≠ REASON → OUTPUT` prints that on a real node. With only `≠ REASON`, it
//!   is left out there. `book/src/testing.md` lists the reasons.
//!
//! `pods.sh` has the functions that the rows use. `built_references` runs the tables on a real node.

use super::{on_cluster, section};

fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A script that runs a table, and prints the rows that fail.
pub fn script(table: &str) -> String {
    let (mut manifests, mut rows) = (String::new(), String::new());
    for line in table
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let line = line.split_once(" ≠ ").map_or(line, |(ours, _)| ours);
        if let Some(command) = line.strip_prefix("+ ") {
            manifests += &format!("{command}\n");
        } else if let Some((command, output)) = line.split_once(" → ") {
            rows += &format!(
                "row {} {}\n",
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

fn run(table: &str) {
    run_on("workers = 1", table);
}

/// Runs a table on a new cluster; `shape` is the contents of its `[cluster]`.
pub fn run_on(shape: &str, table: &str) {
    let text = on_cluster(shape, &script(table));
    assert!(section(&text, "rows") == "done\n", "{text}");
}

#[test]
fn containers_start_restart_and_stop() {
    run(include_str!("lifecycle.rows"));
}

#[test]
fn containers_get_their_environment_volumes_and_network() {
    run(include_str!("configuration.rows"));
}

#[test]
fn a_broken_runtime_makes_the_node_not_ready() {
    run(include_str!("runtime.rows"));
}

#[test]
fn a_workers_kubelet_serves_only_authorized_clients() {
    run(include_str!("server.rows"));
}

#[test]
fn unusual_and_mistaken_pods_behave_as_in_kubernetes() {
    run(include_str!("edges.rows"));
}

#[test]
fn get_describe_and_events_follow_a_pods_life() {
    run(include_str!("states.rows"));
}

#[test]
fn pods_are_admitted_limited_and_confined() {
    run(include_str!("resources.rows"));
}

mod built_references {
    use std::process::Command;

    use crate::support::{UNTIL_OK, program};

    /// A line as it holds on a real node, if it applies there.
    fn real(line: &str) -> Option<String> {
        let Some((ours, difference)) = line.split_once(" ≠ ") else {
            return Some(format!("{line}\n"));
        };
        let (command, output) = (ours.split_once(" → ")?.0, difference.split_once(" → ")?.1);
        Some(format!("{command} → {output}\n"))
    }

    fn run(table: &str) {
        let script = super::script(&table.lines().filter_map(real).collect::<String>());
        let mut command = Command::new("bash");
        command
            .args(["-c", include_str!("real.sh"), "real.sh"])
            .arg(testkit::built::reference("debian/skopeo").with_file_name(".."))
            .arg(program());
        let ended = assert_cmd::Command::from_std(command)
            .write_stdin(format!(
                "patience=240 later_patience=60 pause=1\n{UNTIL_OK}{script}"
            ))
            .output()
            .expect("bash starts");
        let [text, errors] = [&ended.stdout, &ended.stderr].map(|out| String::from_utf8_lossy(out));
        assert!(text.contains("== rows\ndone\n"), "{text}{errors}");
    }

    macro_rules! tables {
        ($($name:ident)*) => {$(
            #[test]
            #[ignore = "needs root, cgroup v1 and `.ci/node-references`"]
            fn $name() {
                run(include_str!(concat!(stringify!($name), ".rows")));
            }
        )*};
    }
    tables!(configuration edges lifecycle resources runtime server states);
}
