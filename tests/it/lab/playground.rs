//! `kubedrill playground`.

use std::fs;

use crate::support::{Ended, Home, LAB, Running, run};

/// The cheapest cluster.
const ONLY_ETCD: &str = "--control-planes=0 --etcd=1";

fn kubedrill(home: &Home, line: &str, script: &str) -> Ended {
    run(&mut home.kubedrill(line.split(' ')), script)
}

#[track_caller]
fn assert_refused(ended: Ended, status: i32, text: &str) {
    let ended = ended.expect(status);
    assert!(ended.stderr.contains(text), "{ended:?}");
}

fn sessions(home: &Home) -> usize {
    fs::read_dir(home.sessions()).map_or(0, Iterator::count)
}

#[test]
fn a_script_gets_a_throwaway_cluster_and_decides_the_status() {
    let home = Home::new();
    let script = "kubectl get nodes -o name\ncheck\nexit 42\n";
    let ended = kubedrill(&home, "playground --workers=2 --unjoined-workers=1", script);
    assert_eq!(ended.stdout, "node/controlplane\nnode/node01\n");
    assert_refused(ended, 42, "a playground has no tasks");

    let line = format!("playground {ONLY_ETCD} --time-limit=1");
    assert_refused(
        kubedrill(&home, &line, "sleep infinity\n"),
        5,
        "more than 1 s",
    );

    let mut interrupted = Running::start(home.kubedrill(["playground"]).args(ONLY_ETCD.split(' ')));
    interrupted.send("echo begun; sleep infinity\n");
    interrupted.await_text("begun");
    interrupted.signal("TERM");
    interrupted.wait().expect(143);
    assert_eq!(sessions(&home), 0);
    assert!(!home.path().join("progress").exists());
}

#[test]
fn a_named_playground_is_kept_until_it_is_replaced_or_stopped() {
    let home = Home::new();
    let create = format!("playground mine {ONLY_ETCD} --etcd-version=3.5");
    kubedrill(&home, &create, "etcd --version >note\n").expect(0);
    assert_refused(
        kubedrill(&home, "playground mine --workers=2", ""),
        2,
        "other options",
    );
    for line in [&create, "playground mine"] {
        kubedrill(&home, line, "grep 'etcd Version: 3.5' note\n").expect(0);
    }
    let again = kubedrill(&home, "start mine --again", "hostname; test -e note\n");
    assert_eq!(again.expect(1).stdout, "etcd1\n");
    kubedrill(&home, "stop mine", "").expect(0);
    assert_eq!(sessions(&home), 0);
}

#[test]
fn a_playground_in_a_terminal_is_reached_from_the_host_and_left_without_a_grade() {
    let home = Home::new();
    let mut shell = Running::on_a_small_terminal(&home, &["playground", "--workers=0"]);
    shell.await_text("root@controlplane");
    kubedrill(&home, "kubeconfig playground", "").expect(0);
    kubedrill(&home, "cp controlplane:/etc/hostname copy", "").expect(0);
    let copy = fs::read_to_string(home.path().join("copy")).unwrap();
    assert_eq!(copy, "controlplane\n");
    shell.send("exit\n");
    shell.await_text("The nodes are switched off");
    shell.wait().expect(0);
    assert!(!home.path().join("progress").exists());
}

#[test]
fn mistakes_name_their_flag() {
    let home = Home::new();
    for (arguments, text) in [
        ("--workers=9", "--workers: "),
        ("--kubernetes=1.20", "1.37"),
        ("--etcd-version=2", "--etcd-version: "),
        ("--addons=gateway,istio", "--addons: "),
        ("--unjoined-workers=2", "--unjoined-workers: too many"),
        ("../up", "not a valid name"),
        (LAB, "is the name of a lab"),
    ] {
        assert_refused(
            kubedrill(&home, &format!("playground {arguments}"), ""),
            2,
            text,
        );
    }
    assert_eq!(sessions(&home), 0);
}
