//! Pods as the API describes them, and the runtime under them, as tables of commands.
//!
//! - `+ COMMAND` prints manifests. All of a table's are created first, so that Pods run in parallel.
//! - `COMMAND → OUTPUT` is repeated until it prints that. Runs of white space count as one space,
//!   and `…` matches anything.
//! - Any other line runs once, and must succeed.
//!
//! The expected texts come from the source of the kubelet 1.37, not from a recording. `pods.sh` has
//! the functions that the rows use.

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
