//! `kubedrill bench`. No time is asserted.

use serde_json::Value;

use crate::support::{Home, run};

#[test]
fn a_control_plane_is_measured_with_simulated_nodes() {
    let home = Home::new();
    let bench = |args: &[&str]| {
        let mut command = home.kubedrill(["bench", "--control-plane", "--runs=1", "--nodes=3"]);
        run(command.args(args), "")
    };
    let ended = bench(&["--pods=20", "--format=json"]).expect(0);
    let result: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!([&result["nodes"], &result["pods"]], [3, 20]);
    assert_eq!(result["upstream"], serde_json::json!([]));
    for path in [
        "/pods_per_second",
        "/list_protobuf_ms",
        "/watch_p99_ms",
        "/peak_memory_mib/scheduler",
    ] {
        let figure = result["kubedrill"][0].pointer(path).and_then(Value::as_f64);
        assert!(figure > Some(0.0), "{path} in {result}");
    }

    for (argument, message) in [
        ("--pods=330", "expected 10 to 329 Pods"),
        ("--upstream=/", "kube-apiserver"),
    ] {
        let ended = bench(&[argument]).expect(2);
        assert!(ended.stderr.contains(message), "{ended:?}");
    }
}

#[test]
fn a_cluster_is_installed_on_bare_machines_and_upgraded() {
    let home = Home::new();
    let mut command = home.kubedrill(["bench", "--life-cycle", "--runs=1"]);
    let table = run(&mut command, "").expect(0).stdout;
    for row in ["bare machines to a Ready cluster", "minor upgrade"] {
        assert!(table.contains(row), "{table}");
    }
}

#[test]
fn a_terminal_of_the_desk_prints_50_mb_without_growing_the_server() {
    let home = Home::new();
    let mut command = home.kubedrill(["bench", "--desk"]);
    let table = run(command.arg(home.bare_lab("workers = 0")), "")
        .expect(0)
        .stdout;
    assert!(table.contains("a keystroke's echo"), "{table}");
    let memory = table.lines().last().unwrap_or_default().split(' ');
    let mib: Vec<f64> = memory.filter_map(|word| word.parse().ok()).collect();
    assert!(
        matches!(mib[..], [before, peak] if peak - before < 20.0),
        "{table}"
    );
}
