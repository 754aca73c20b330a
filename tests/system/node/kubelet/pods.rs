//! Pods as the API describes them, and the runtime under them, as tables of commands in the format of
//! [`crate::support::lab`]. `built_references` runs the tables on a real node.

use crate::support::lab::run_on;

fn run(table: &str) {
    run_on("workers = 1", table);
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

    use crate::support::{SHELL_WAITS, program};

    /// A line as it holds on a real node, if it applies there.
    fn real(line: &str) -> Option<String> {
        let Some((ours, difference)) = line.split_once(" ≠ ") else {
            return Some(format!("{line}\n"));
        };
        let (command, output) = (ours.split_once(" → ")?.0, difference.split_once(" → ")?.1);
        Some(format!("{command} → {output}\n"))
    }

    fn run(table: &str) {
        let script =
            crate::support::lab::script(&table.lines().filter_map(real).collect::<String>());
        let mut command = Command::new("bash");
        command
            .args(["-c", include_str!("real.sh"), "real.sh"])
            .arg(testkit::built::reference("debian/skopeo").with_file_name(".."))
            .arg(program());
        let ended = assert_cmd::Command::from_std(command)
            .write_stdin(format!(
                "timeout_s=240 later_timeout_s=60 pause=1\n{SHELL_WAITS}{script}"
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
