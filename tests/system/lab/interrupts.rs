//! Whenever a lab is interrupted, it leaves nothing running, `list` stays accurate, and the student
//! can resume or start over. Nothing done inside a lab harms the host.

use std::os::unix::net::UnixListener;
use std::process::Command;
use std::time::Duration;
use std::{fs, thread};

use testkit::{ensure, eventually, wait_until};

use crate::support::{Home, Host, LAB, Running, program, rerun_as_an_ordinary_user, run};

/// Expects a host without a trace of the lab's processes, mounts and links.
#[track_caller]
fn expect_clean(home: &Home, before: &Host) {
    home.await_no_processes();
    assert_eq!(*before, Host::now());
}

/// Asserts that `list` is accurate, that an interrupted lab can be resumed if it ever was ready,
/// and that `stop` removes every file.
#[track_caller]
fn expect_consistent_state(home: &Home, must_resume: bool) {
    let session = home.sessions().join(LAB);
    match home.state().as_str() {
        "" => {
            assert!(!must_resume, "the lab was ready, and is gone");
            assert!(
                !session.exists(),
                "not listed, but {} stays",
                session.display()
            );
        }
        "interrupted" => {
            let mut resume = home.kubedrill(["start", LAB, "--resume"]);
            let ended = run(&mut resume, "hostname");
            let refused = ended.stderr.contains("never finished starting");
            if must_resume || !refused {
                assert!(ended.stdout.starts_with("controlplane\n"), "{ended:?}");
                ended.expect(1);
            } else {
                ended.expect(2);
            }
            run(&mut home.kubedrill(["stop", LAB]), "").expect(0);
            assert!(!session.exists(), "stop leaves {}", session.display());
            assert_eq!(home.state(), "");
        }
        other => panic!("nothing runs, but list says {other:?}"),
    }
    let left: Vec<_> = fs::read_dir(home.sessions())
        .into_iter()
        .flatten()
        .flatten()
        .collect();
    assert!(left.is_empty(), "{left:?}");
    home.await_no_processes();
}

#[test]
fn interrupted_during_setup() {
    let moments = [10, 60, 150, 300, 500, 800, 1200, 1700];
    let signals = ["INT", "KILL", "TERM", "KILL", "HUP"];
    for (at, millis) in moments.into_iter().enumerate() {
        // Each moment meets two of the signals.
        for signal in [signals[at % 5], signals[(at + 1) % 5]] {
            let before = Host::now();
            let home = Home::new();
            let start = Running::start(&mut home.kubedrill(["start", LAB]));
            thread::sleep(Duration::from_millis(millis));
            start.signal(signal);
            let ended = start.wait();
            assert!(ended.status > 128, "{signal} after {millis} ms: {ended:?}");
            expect_clean(&home, &before);
            if signal != "KILL" && !ended.stderr.contains("resumes the lab") {
                assert_eq!(home.state(), "", "{signal} after {millis} ms: {ended:?}");
            }
            expect_consistent_state(&home, false);
        }
    }
}

#[test]
fn killed_before_the_directory_was_marked() {
    let home = Home::new();
    fs::create_dir_all(home.sessions().join(LAB)).expect("an empty session");
    expect_consistent_state(&home, false);
}

#[test]
fn interrupted_while_the_learner_works() {
    for signal in ["INT", "HUP", "TERM", "KILL"] {
        let before = Host::now();
        let home = Home::new();
        let mut start = Running::start(&mut home.kubedrill(["start", LAB]));
        start.send("kubectl create configmap kept --from-literal=by=etcd; echo made; sleep 1000\n");
        start.await_text("made");
        assert_eq!(home.state(), "running");
        let second = run(&mut home.kubedrill(["start", LAB]), "").expect(2);
        let way_back = format!("is already running; `kubedrill shell --lab {LAB}` opens");
        assert!(second.stderr.contains(&way_back), "{second:?}");
        start.signal(signal);
        let ended = start.wait();
        assert!(ended.status > 128, "{signal}: {ended:?}");
        expect_clean(&home, &before);
        assert_eq!(home.state(), "interrupted", "{signal}");
        let check = run(&mut home.kubedrill(["check", LAB]), "").expect(2);
        assert!(check.stderr.contains("is not running"), "{check:?}");

        let mut resume = home.kubedrill(["start", LAB, "--resume"]);
        let ask = "kubectl get configmap kept --output=jsonpath={.data.by}; echo";
        let ended = run(&mut resume, ask).expect(1);
        assert!(ended.stdout.starts_with("etcd\n"), "{signal}: {ended:?}");
        expect_clean(&home, &before);
        expect_consistent_state(&home, true);
    }
}

#[test]
fn a_run_can_be_restarted() {
    let home = Home::new();
    let ended = run(
        &mut home.kubedrill(["start", LAB]),
        "touch /opt/mine; exit 3",
    )
    .expect(1);
    assert!(ended.stderr.contains("exit status: 3"), "{ended:?}");
    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    let row = listed.stdout.lines().find(|line| line.starts_with(LAB));
    assert!(
        row.is_some_and(|row| row.contains("  interrupted  ")),
        "{listed:?}"
    );
    // Without a terminal to confirm on, nothing is discarded.
    let refused = run(&mut home.kubedrill(["start", LAB]), "echo never").expect(2);
    for flag in ["--resume", "--again", "--discard"] {
        assert!(refused.stderr.contains(flag), "{refused:?}");
    }
    assert_eq!(refused.stdout, "");
    let mut resume = home.kubedrill(["start", LAB, "--resume"]);
    let ended = run(&mut resume, "ls /opt/mine").expect(1);
    assert!(ended.stdout.starts_with("/opt/mine\n"), "{ended:?}");
    let mut again = home.kubedrill(["start", LAB, "--again"]);
    let ended = run(&mut again, "test -e /opt/mine && echo still there").expect(1);
    assert!(!ended.stdout.contains("still there"), "{ended:?}");
    expect_consistent_state(&home, true);
}

#[test]
fn a_closed_terminal_ends_the_lab() {
    let before = Host::now();
    let home = Home::new();
    let mut terminal = Running::on_a_terminal(&home, &["start", LAB]);
    terminal.await_text("Ready after");
    terminal.send("sleep 1000\n");
    terminal.signal("KILL");
    terminal.wait_for_exit_only();
    expect_clean(&home, &before);
    assert_eq!(home.state(), "interrupted");
    expect_consistent_state(&home, true);
}

#[test]
fn control_c_ends_the_preparation_but_not_the_lab() {
    let before = Host::now();
    let home = Home::new();
    let mut terminal = Running::on_a_terminal(&home, &["start", LAB]);
    // Wait for the preparation to begin.
    wait_until("the preparation", || home.sessions().join(LAB).exists());
    terminal.send("\u{3}");
    let ended = terminal.wait();
    assert_eq!(ended.status, 130, "{ended:?}");
    expect_clean(&home, &before);
    expect_consistent_state(&home, false);

    let mut terminal = Running::on_a_terminal(&home, &["start", LAB]);
    terminal.await_text("Ready after");
    // The job is in the foreground by the time that it prints.
    terminal.send("(echo wait''ing; exec sleep 1000); echo woken\n");
    terminal.await_text("waiting");
    terminal.send("\u{3}");
    terminal.send("echo still $((40 + 2))\n");
    terminal.await_text("still 42");
    terminal.send("exit\n");
    let ended = terminal.wait();
    assert!(ended.stdout.contains("of 10 points"), "{ended:?}");
    expect_consistent_state(&home, true);
}

#[test]
fn grading_shows_progress_and_the_next_step() {
    let home = Home::new();
    let lab = "single-node-etcd";
    let values = ["name=solo", "port=2379", "key=greeting", "value=hello"];
    let mut args = vec!["start", lab];
    args.extend(values.iter().flat_map(|value| ["--set", value]));
    let mut terminal = Running::on_a_terminal(&home, &args);
    terminal.await_text("root@");
    // Nobody is at a file, or behind a pipe.
    terminal.send("check >/root/grade 2>&1; grep -c checking: /root/grade\n");
    terminal.await_text("\r\n0\r\n");
    assert!(!terminal.output().contains("checking: etcd"));
    terminal.send("check\n");
    terminal.await_text("checking: etcd answers at http://192.168.10.171:2379 … 1 s");
    terminal.await_text("Not yet: 0 of 6 points");
    terminal.send(
        "url=http://192.168.10.171:2379; etcd --name solo --data-dir /var/lib/etcd \
         --listen-client-urls $url --advertise-client-urls $url >/root/log 2>&1 &\n\
         until etcdctl --endpoints=$url put greeting hello; do sleep 0.2; done; check\n",
    );
    terminal.await_text("Solved: 6 of 6 points");
    terminal.await_text("`next` starts the lab `apiserver-wont-start`");
    terminal.send("exit\n");
    terminal.await_text("No change since your last `check`.");
    assert_eq!(terminal.wait().status, 0);
    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    let row = listed.stdout.lines().find(|line| line.starts_with(lab));
    assert!(
        row.is_some_and(|row| row.contains("  solved  ")),
        "{listed:?}"
    );
}

#[test]
fn stop_ends_a_lab_that_runs_elsewhere() {
    let before = Host::now();
    let home = Home::new();
    let mut terminal = Running::on_a_terminal(&home, &["start", LAB]);
    terminal.await_text("Ready after");
    run(&mut home.kubedrill(["stop", LAB]), "").expect(0);
    terminal.wait_for_exit_only();
    expect_clean(&home, &before);
    assert!(!home.sessions().join(LAB).exists());
    assert_eq!(home.state(), "");
}

#[test]
fn commands_handle_a_lab_that_is_shutting_down() {
    for (command, status, message) in [
        ("stop", 0, "was deleted"),
        ("check", 2, "stopped before it answered"),
    ] {
        let home = Home::new();
        let session = home.sessions().join(LAB);
        fs::create_dir_all(session.join("lab")).expect("a session");
        fs::write(session.join(".kubedrill-session"), "").expect("marked");
        let lock = fs::File::create(session.join("lock")).expect("a lock");
        lock.lock().expect("locked");
        let socket = UnixListener::bind(session.join("lab/lab.sock")).expect("a socket");
        let running = Running::start(&mut home.kubedrill([command]));
        socket.set_nonblocking(true).expect("not blocking");
        wait_until("a request", || socket.accept().is_ok());
        drop(socket);
        lock.unlock().expect("unlocked");
        let ended = running.wait().expect(status);
        assert!(ended.stderr.contains(message), "{ended:?}");
    }
}

#[test]
fn stop_ends_a_lab_that_runs_a_script() {
    let before = Host::now();
    let home = Home::new();
    let mut start = Running::start(&mut home.kubedrill(["start", LAB]));
    start.send("echo begun; sleep 1000\n");
    start.await_text("begun");
    let reset = run(&mut home.kubedrill(["reset", LAB]), "").expect(2);
    assert!(reset.stderr.contains("can't start over"), "{reset:?}");
    run(&mut home.kubedrill(["stop", LAB]), "").expect(0);
    let ended = start.wait().expect(2);
    assert!(ended.stderr.contains("nothing was graded"), "{ended:?}");
    expect_clean(&home, &before);
    assert_eq!(home.state(), "");
}

#[test]
fn an_interrupted_verify_leaves_nothing() {
    for signal in ["TERM", "KILL"] {
        for millis in [700, 3000] {
            let before = Host::now();
            let home = Home::new();
            let mut verify = home.kubedrill(["verify", LAB]);
            let verify = Running::start(verify.env("TMPDIR", home.path()));
            thread::sleep(Duration::from_millis(millis));
            verify.signal(signal);
            verify.wait_for_exit_only();

            let left = || {
                // A kill between two runs may leave an empty directory.
                let mut find = Command::new("find");
                find.arg(home.path()).args(["-mindepth", "3"]);
                run(&mut find, "").stdout
            };
            // Its runs exit shortly after it.
            eventually(&format!("cleanup after {signal} at {millis} ms"), || {
                let left = left();
                ensure(left.is_empty(), left)
            });
            expect_clean(&home, &before);
        }
    }
}

#[test]
fn removing_everything_inside_harms_nothing_outside() {
    let before = Host::now();
    let home = Home::new();
    let outside = tempfile::tempdir().expect("a directory");
    let canaries = [home.path().join("canary"), outside.path().join("canary")];
    for canary in &canaries {
        fs::write(canary, "alive").expect("write");
    }
    let count = |path: &str| fs::read_dir(path).expect("a directory").count();
    let counts = || {
        [
            "/", "/bin", "/etc", "/usr/bin", "/usr/lib", "/home", "/opt", "/srv",
        ]
        .map(count)
    };
    let known = counts();
    let length = fs::metadata(program()).expect("the program").len();

    let mut start = home.kubedrill(["start", LAB]);
    let everything = "echo begun; rm -rf --no-preserve-root / 2>/dev/null; echo done; ls /opt";
    let ended = run(&mut start, everything);
    assert!(ended.stdout.contains("begun\ndone\n"), "{ended:?}");
    // The grade is one of an emptied node; that some of it can't be seen is honest too.
    assert!([1, 3].contains(&ended.status), "{ended:?}");

    for canary in &canaries {
        assert_eq!(fs::read_to_string(canary).expect("it lives"), "alive");
    }
    assert_eq!(counts(), known);
    assert_eq!(fs::metadata(program()).expect("the program").len(), length);
    expect_clean(&home, &before);
    run(&mut home.kubedrill(["stop", LAB]), "").expect(0);
    assert!(!home.sessions().join(LAB).exists());
    // The lab starts again from scratch.
    let mut again = home.kubedrill(["start", LAB, "--discard"]);
    run(&mut again, "kubectl get nodes").expect(1);
}

#[test]
fn missing_user_namespaces_are_reported() {
    let before = Host::now();
    let home = Home::new();
    let mut start = Command::new("unshare");
    let switch_off = "echo 0 >/proc/sys/user/max_user_namespaces; exec \"$0\" start \"$1\"";
    start.args(["--user", "--map-root-user", "sh", "-c", switch_off]);
    start.arg(program()).arg(LAB);
    home.set_up(&mut start);
    let ended = run(&mut start, "echo never").expect(4);
    assert_eq!(ended.stdout, "");
    assert_eq!(ended.stderr.trim().lines().count(), 1, "{ended:?}");
    assert!(
        ended.stderr.contains("user.max_user_namespaces"),
        "{ended:?}"
    );
    let left: Vec<_> = fs::read_dir(home.path()).expect("home").flatten().collect();
    assert!(left.is_empty(), "{left:?}");
    expect_clean(&home, &before);
}

#[test]
#[ignore = "repeats this module; `.ci/full user` runs it"]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
}
