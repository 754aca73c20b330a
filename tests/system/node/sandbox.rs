//! Nodes and units through the sandbox's public API, including cleanup. Runs as root
//! and, through `tests_pass_as_an_ordinary_user`, as an ordinary user.

use std::fs;
use std::io::Read as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use sandbox::{Exec, File, HostBind, NodeSpec, NodeState, Sandbox, SandboxSpec};
use testkit::{TIMEOUT, wait_until};

use crate::support::{SHELL_WAITS, await_no_processes, program, rerun_as_an_ordinary_user};

/// The session directory of `sandbox_owner_process`.
const SESSION: &str = "KUBEDRILL_TEST_SESSION";

fn spec(session: &Path) -> SandboxSpec {
    let mut spec = SandboxSpec::new(session);
    spec.program = program();
    for (name, number) in [("controlplane", 150), ("node01", 160)] {
        let mut node = NodeSpec::new(name, spec.subnet.host(number));
        node.programs = ["systemctl", "journalctl", "sudo", "ssh"]
            .map(String::from)
            .to_vec();
        node.files
            .push(File::new("/etc/kubernetes/secret", "hush\n").mode(0o600));
        spec.nodes.push(node);
    }
    spec
}

fn run(sandbox: &Sandbox, node: &str, exec: &Exec) -> Output {
    sandbox
        .command(node, exec)
        .expect("a command")
        .stdin(Stdio::null())
        .output()
        .expect("output")
}

fn bash(sandbox: &Sandbox, node: &str, script: &str) -> String {
    let output = run(sandbox, node, &Exec::bash([SHELL_WAITS, script].concat()));
    let both = [output.stdout, output.stderr].concat();
    String::from_utf8_lossy(&both).into_owned()
}

#[test]
fn two_nodes_boot_connect_stop_and_reboot() {
    let dir = tempfile::tempdir().expect("a directory");
    let session = dir.path().join("session");
    let sandbox = Sandbox::start(&spec(&session)).expect("a sandbox");
    assert_eq!(sandbox.nodes(), ["controlplane", "node01"]);
    let told = bash(
        &sandbox,
        "node01",
        "hostname; id -u; pwd; echo $HOME; cat /etc/kubernetes/secret",
    );
    assert_eq!(told, "node01\n0\n/root\n/root\nhush\n");
    assert_eq!(
        run(&sandbox, "node01", &Exec::bash("exit 7")).status.code(),
        Some(7)
    );
    assert_eq!(
        run(&sandbox, "node01", &Exec::bash("kill -9 $$"))
            .status
            .code(),
        Some(137)
    );
    let absent = run(&sandbox, "node01", &Exec::new(["no-such-program"]));
    assert_eq!(absent.status.code(), Some(127));
    assert!(String::from_utf8_lossy(&absent.stderr).contains("executable file not found in $PATH"));

    // One node listens; the other one and the host's side of the network reach it.
    let mut server = sandbox
        .command(
            "controlplane",
            &Exec::new([
                "/usr/local/lib/kubedrill/kubedrill",
                "etcd",
                "--listen-client-urls=http://0.0.0.0:8000",
                "--advertise-client-urls=http://controlplane:8000",
            ]),
        )
        .expect("a command")
        .stderr(Stdio::null())
        .spawn()
        .expect("a server");
    let get = "exec 3<>/dev/tcp/192.168.10.150/8000; printf 'GET /version HTTP/1.0\\r\\n\\r\\n' >&3; head -1 <&3";
    wait_until("an answer", || {
        bash(&sandbox, "node01", get).contains("200 OK")
    });
    let mut outside = Command::new("bash");
    outside.args(["-c", get]);
    let seen = sandbox
        .enter_network(&outside)
        .expect("a command")
        .output()
        .expect("output");
    assert!(String::from_utf8_lossy(&seen.stdout).contains("200 OK"));
    let seen = Command::new("timeout")
        .args(["2", "bash", "-c", get])
        .output()
        .expect("output");
    assert!(
        !String::from_utf8_lossy(&seen.stdout).contains("200 OK"),
        "the host is not in it"
    );
    server.kill().expect("kill");
    server.wait().expect("wait");
    let gone = bash(
        &sandbox,
        "controlplane",
        "until_ok '! pgrep -f listen-client-url[s]'; pgrep -fc listen-client-url[s]",
    );
    assert_eq!(gone.trim(), "0", "killing the command kills what it ran");

    let other = Sandbox::attach(&session).expect("attach").expect("it runs");
    assert!(matches!(
        Sandbox::start(&spec(&session)),
        Err(sandbox::Error::AlreadyRunning { .. })
    ));
    other
        .write_file("node01", &File::new("/opt/a b/c", "text").mode(0o640))
        .expect("write");
    let mut text = String::new();
    let mut file = other
        .open_in_node("node01", Path::new("/opt/a b/c"))
        .expect("open");
    file.read_to_string(&mut text).expect("read");
    assert_eq!(text, "text");

    // The hardware address survives a reboot, so that ARP caches stay valid.
    let card = bash(&sandbox, "node01", "cat /sys/class/net/eth0/address");
    assert!(card.starts_with("02:42:"), "{card}");
    other.kill_node("node01").expect("kill");
    assert_eq!(other.node_state("node01").expect("state"), NodeState::Down);
    assert!(matches!(
        other.shell("node01"),
        Err(sandbox::Error::NodeDown(_))
    ));
    other.reboot("node01").expect("reboot");
    assert_eq!(
        bash(
            &sandbox,
            "node01",
            "cat '/opt/a b/c'; ping -c1 x 2>/dev/null; hostname"
        ),
        "textnode01\n"
    );
    assert_eq!(
        bash(&sandbox, "node01", "cat /sys/class/net/eth0/address"),
        card
    );
    // So does the gateway's, which by default would be that of one of the bridge's ports.
    let gateway =
        r"getent hosts example.com >/dev/null; awk '/^192.168.10.1 / { print $4 }' /proc/net/arp";
    assert_eq!(
        bash(&sandbox, "controlplane", gateway),
        "02:42:c0:a8:0a:01\n"
    );
    other.stop().expect("stop");
    assert!(Sandbox::attach(&session).expect("attach").is_none());
    await_no_processes(&session);

    let again = Sandbox::start(&spec(&session)).expect("the same session again");
    assert_eq!(bash(&again, "node01", "cat '/opt/a b/c'"), "text");
    drop(again);
    await_no_processes(&session);
    sandbox::remove_session(&session).expect("remove");
    assert!(!session.exists());
}

#[test]
fn links_in_a_node_do_not_lead_out_of_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let canary = dir.path().join("canary");
    fs::write(&canary, "host").expect("write");
    let session = dir.path().join("session");
    let sandbox = Sandbox::start(&spec(&session)).expect("a sandbox");
    let target = canary.display();
    bash(
        &sandbox,
        "node01",
        &format!(
            "ln -s {target} /opt/link; ln -s ../../../../../../../.. /opt/up; ln -sf {target} /etc/hostname; rm -rf /home; ln -s /opt /home; mkfifo /opt/fifo"
        ),
    );
    let open = |path: &str| sandbox.open_in_node("node01", Path::new(path));
    assert!(open("/opt/link").is_err());
    assert!(open(&format!("/opt/up{target}")).is_err());
    assert!(
        open("/opt/up/etc/passwd").is_ok(),
        "up ends at the node's root"
    );
    assert!(open("/opt/fifo").is_ok(), "and a FIFO does not block");
    let path = sandbox
        .node_path("node01", Path::new("/home/x"))
        .expect("a path");
    assert_eq!(path, sandbox.node_root("node01").join("opt/x"));
    // A reboot writes into the node's tree; it must not follow such links either.
    sandbox.reboot("node01").expect("reboot");
    assert_eq!(fs::read_to_string(&canary).expect("read"), "host");
    sandbox.stop().expect("stop");
    sandbox::remove_session(&session).expect("remove");
}

#[test]
fn removing_everything_in_a_node_harms_nothing_outside() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("canary"), "host").expect("write");
    let shared = dir.path().join("shared");
    fs::create_dir(&shared).expect("make");
    fs::write(shared.join("canary"), "host").expect("write");
    let session = dir.path().join("session");
    let mut wanted = spec(&session);
    let bound = HostBind {
        host: shared.clone(),
        node: "/run/shared".into(),
        read_only: true,
    };
    wanted.nodes[0].binds.push(bound);
    let sandbox = Sandbox::start(&wanted).expect("a sandbox");
    fs::write(session.join("canary"), "host").expect("write");
    let count = |path: &str| fs::read_dir(path).expect("a directory").count();
    let before = (count("/usr/bin"), count("/etc"), count("/"));
    let length = fs::metadata(program()).expect("the program").len();

    // Escapes that the node's root might try first.
    let tries = bash(
        &sandbox,
        "controlplane",
        "mount -o remount,rw,bind /usr/local/lib/kubedrill/kubedrill && echo B''AD remount
         mount -o remount,rw,bind /usr/local/lib/kubedrill && echo B''AD remount
         umount -l /usr/local/lib/kubedrill && echo B''AD umount
         umount -l /proc && echo B''AD umount proc
         mount -o remount,rw,bind /run/shared && echo B''AD shared
         rm -rf /run/shared/* 2>/dev/null; ls /run/shared
         echo b > /proc/sysrq-trigger && echo B''AD sysrq
         echo x > /proc/sys/kernel/core_pattern && echo B''AD core_pattern
         grep -v ':\\*:' /etc/shadow && echo B''AD shadow
         mknod /tmp/disk b 8 0 && head -c1 /tmp/disk && echo B''AD disk
         chroot /proc/1/root true && ls /proc/1/root/run/shared
         exec 2>/dev/null; for p in /proc/[0-9]*; do tr '\\0' ' ' < $p/cmdline; echo; done",
    );
    assert!(!tries.contains("BAD"), "{tries}");
    assert!(tries.contains("canary"), "{tries}");
    assert!(
        !tries.contains("sandbox-supervisor"),
        "the host's processes are not seen: {tries}"
    );

    run(
        &sandbox,
        "controlplane",
        &Exec::new(["rm", "-rf", "--no-preserve-root", "/"]),
    );
    assert_eq!((count("/usr/bin"), count("/etc"), count("/")), before);
    assert_eq!(fs::metadata(program()).expect("the program").len(), length);
    for path in [
        dir.path().join("canary"),
        shared.join("canary"),
        session.join("canary"),
    ] {
        assert_eq!(
            fs::read_to_string(&path).expect("read"),
            "host",
            "{}",
            path.display()
        );
    }
    assert_eq!(
        bash(&sandbox, "node01", "hostname"),
        "node01\n",
        "the other node lives"
    );
    sandbox.stop().expect("it can still be stopped");
    await_no_processes(&session);
    sandbox::remove_session(&session).expect("remove");
}

/// The user's session keyring may hold secrets, and any process that inherits it can read them, in
/// any namespace.
#[test]
#[ignore = "needs `perl`"]
fn nodes_cannot_read_the_hosts_keyring() {
    let keyctl = match std::env::consts::ARCH {
        "aarch64" => 219,
        _ => 250,
    };
    let ask = format!("print syscall({keyctl}, 0, -3, 0), qq(\\n);");
    let join = format!("$| = 1; syscall({keyctl}, 1, 0, 0, 0, 0); {ask} exec @ARGV");
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = Sandbox::start(&spec(&dir.path().join("session"))).expect("the nodes boot");
    let inside = sandbox
        .command("controlplane", &Exec::new(["perl", "-e", &ask]))
        .expect("a command");
    let output = Command::new("perl")
        .args(["-e", &join])
        .arg(inside.get_program())
        .args(inside.get_args())
        .envs(
            inside
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        )
        .output();
    let output = output.expect("perl runs");
    let printed = String::from_utf8_lossy(&output.stdout);
    let numbers: Vec<&str> = printed.lines().collect();
    assert_eq!(numbers.len(), 2, "{output:?}");
    // A kernel may have none, and a filter may forbid them.
    assert!(numbers[0] == "-1" || numbers[0] != numbers[1], "{printed}");
}

#[test]
#[ignore = "needs root, or `uidmap` and subordinate IDs"]
fn the_process_limit_covers_all_users_together() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut spec = spec(&dir.path().join("session"));
    spec.max_processes = 150;
    let sandbox = Sandbox::start(&spec).expect("the nodes boot");
    let fork = |users: &str| {
        let script = format!(
            "for u in {users}; do timeout 3 setpriv --reuid $u --regid $u --clear-groups \
             bash -c 'for i in $(seq 60); do sleep 100 & done'; done; kill -9 -1"
        );
        bash(&sandbox, "controlplane", &script)
    };
    let refused = "Resource temporarily unavailable";
    let alone = fork("901");
    assert!(!alone.contains(refused), "{alone}");
    let together = fork("901 902 903");
    assert!(together.contains(refused), "{together}");
}

/// Not a test: a process that starts a sandbox and waits to be killed.
#[test]
#[ignore = "run by the tests that kill it"]
fn sandbox_owner_process() {
    let Some(session) = std::env::var_os(SESSION).map(PathBuf::from) else {
        return;
    };
    let _sandbox = Sandbox::start(&spec(&session)).expect("a sandbox");
    println!("up");
    std::thread::sleep(TIMEOUT);
}

fn owner(session: &Path) -> Child {
    Command::new(std::env::current_exe().expect("this program"))
        .args([
            "--exact",
            &name_of("sandbox_owner_process"),
            "--ignored",
            "--nocapture",
        ])
        .env(SESSION, session)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .expect("a owner")
}

/// How the test harness calls a test of this file.
fn name_of(test: &str) -> String {
    let (_, module) = module_path!().split_once("::").unwrap_or(("", ""));
    if module.is_empty() {
        test.to_owned()
    } else {
        format!("{module}::{test}")
    }
}

#[test]
fn a_kill_at_any_moment_leaves_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    let session = dir.path().join("session");
    for round in 0..12u64 {
        let mut owner = owner(&session);
        std::thread::sleep(Duration::from_millis(round * 13 % 150));
        owner.kill().expect("kill");
        owner.wait().expect("wait");
        await_no_processes(&session);
        assert!(Sandbox::attach(&session).expect("attach").is_none());
    }
    // Then the sandbox's own processes, from outside.
    for victim in ["supervisor", "inside"] {
        let mut owner = owner(&session);
        wait_until("the sandbox", || {
            Sandbox::attach(&session).expect("attach").is_some()
        });
        let state = fs::read_to_string(session.join("sandbox.json")).expect("the state");
        let state: serde_json::Value = serde_json::from_str(&state).expect("JSON");
        let pid = state[victim]["pid"].as_u64().expect("a process ID");
        testkit::signal(pid as u32, "KILL");
        await_no_processes(&session);
        assert!(Sandbox::attach(&session).expect("attach").is_none());
        owner.kill().expect("kill");
        owner.wait().expect("wait");
    }
    let sandbox = Sandbox::start(&spec(&session)).expect("the session still boots");
    sandbox.stop().expect("stop");
    sandbox::remove_session(&session).expect("remove");
}

#[test]
fn units_run_as_with_systemd() {
    let dir = tempfile::tempdir().expect("a directory");
    let session = dir.path().join("session");
    let mut wanted = spec(&session);
    let unit = "[Unit]\nDescription=Ticks\n[Service]\nEnvironment=WORD=tick\nExecStart=/bin/sh -c 'echo ${WORD}; exec sleep 1000'\n\
                Restart=always\nRestartSec=50ms\n[Install]\nWantedBy=multi-user.target\n";
    wanted.nodes[0]
        .files
        .push(File::new("/etc/systemd/system/tick.service", unit));
    wanted.nodes[0].units.push("tick.service".to_owned());
    let sandbox = Sandbox::start(&wanted).expect("a sandbox");
    let node = "controlplane";
    assert_eq!(
        bash(
            &sandbox,
            node,
            "systemctl is-active tick; systemctl is-enabled tick"
        ),
        "active\nenabled\n"
    );
    let log = bash(
        &sandbox,
        node,
        "until_ok 'journalctl -u tick | grep \": tick\"'; journalctl -u tick --no-pager",
    );
    assert!(
        log.contains("systemd[1]: Started tick.service - Ticks.\n"),
        "{log}"
    );
    assert!(log.contains(" sh[") && log.contains("]: tick\n"), "{log}");
    let restarted = bash(
        &sandbox,
        node,
        "kill -9 $(systemctl show -p MainPID --value tick); until_ok 'systemctl show -p NRestarts tick | grep =1 && systemctl is-active tick'; systemctl show -p NRestarts tick; systemctl is-active tick",
    );
    assert_eq!(restarted, "NRestarts=1\nactive\n");
    let stopped = bash(
        &sandbox,
        node,
        "systemctl stop tick; systemctl is-active tick; systemctl status tick | sed -n 3p",
    );
    assert!(
        stopped.starts_with("inactive\n     Active: inactive (dead) since "),
        "{stopped}"
    );
    let told = bash(
        &sandbox,
        node,
        "systemctl disable tick; systemctl start absent; echo $?; systemctl status absent; echo $?",
    );
    assert_eq!(
        told,
        "5\n4\nRemoved \"/etc/systemd/system/multi-user.target.wants/tick.service\".\n\
         Failed to start absent.service: Unit absent.service not found.\n\
         Unit absent.service could not be found.\n"
    );
    let sudo = bash(
        &sandbox,
        node,
        "sudo -i WORD=x sh -c 'echo $WORD $PWD'; sudo nothing",
    );
    assert_eq!(sudo, "x /root\nsudo: nothing: command not found\n");
    let ssh = bash(
        &sandbox,
        node,
        "cd /opt; ssh node01 'hostname; pwd; exit 3'; echo $?",
    );
    assert_eq!(ssh, "node01\n/root\n3\n");
    sandbox.stop().expect("stop");
    sandbox::remove_session(&session).expect("remove");
}

#[test]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
}
