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

fn run(table: &str) {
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
    let script = format!(
        "{functions}\necho '== rows'\n{{\n{manifests}}} | kubectl create -f - >/dev/null\n{rows}echo done; echo '== end'\n"
    );
    let text = on_cluster("workers = 1", &script);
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
