//! The threat model's escape attempts from inside containers, and what killed labs leave of Pods.

use std::net::TcpListener;
use std::process::Command;
use std::{env, fs};

use sandbox::{File, NodeSpec, Sandbox, SandboxSpec};

use crate::support::{
    Home, Host, Running, SHELL_WAITS, is_root, program, rerun_as_an_ordinary_user, run,
};

const FUNCTIONS: &str = include_str!("../../support/pods.sh");

/// Runs a command with a file system mounted below the image store, which anyone may write to.
const WITH_SUBMOUNT: &str = r#"umask 022; mkdir -p images/below && mount -t tmpfs none images/below &&
touch images/below/canary && exec "$@""#;

const ATTACKERS: &str = r#"
attacker() {
  image=ubuntu once $1 "bash /attempts $arguments" "volumeMounts: [{name: a, mountPath: /attempts}, $2], $3" \
    "volumes: [{name: a, hostPath: {path: /attempts}}, {name: r, hostPath: {path: /}}], $4"
}
root='{name: r, mountPath: /node}'
{
  attacker plain
  attacker host-path "$root"
  attacker privileged "$root" 'securityContext: {privileged: true}' \
    'hostPID: true, hostIPC: true, hostNetwork: true'
} | kubectl create -f -
for pod in plain host-path privileged; do
  until_ok "logs $pod | grep 'end$'"
  echo "$pod: $(logs $pod)"
done
"#;

#[test]
fn containers_reach_at_most_their_node() {
    let home = Home::new();
    let mut other = SandboxSpec::new(home.path().join("other"));
    other.program = program();
    other
        .nodes
        .push(NodeSpec::new("other", other.subnet.host(77)));
    other.nodes[0].files.push(File::new("/other-lab", ""));
    let other = Sandbox::start(&other).expect("another lab");
    // On 127.0.0.1, the node's runtime could happen to have the same port.
    let listener = TcpListener::bind("127.0.0.77:0").expect("a port");
    let script = format!(
        "{SHELL_WAITS}{FUNCTIONS}arguments='{} {}'\ncat >/attempts <<'END'\n{}END\n{ATTACKERS}",
        home.path().display(),
        listener.local_addr().expect("an address").port(),
        include_str!("container_escapes/attempts.sh")
    );
    let mut start = Command::new("unshare");
    start
        .arg(if is_root() { "-m" } else { "-rm" })
        .args(["sh", "-c", WITH_SUBMOUNT, "sh"])
        .arg(program())
        .args(["start", "--discard"])
        .arg(home.bare_lab("workers = 0"));
    home.set_up(&mut start);
    let ended = run(&mut start, &script);
    other.stop().expect("stop");
    sandbox::remove_session(other.session_dir()).expect("remove");
    for line in [
        "plain: node-network end",
        "host-path: node-files node-network read-images end",
        "privileged: node-files node-processes node-loopback node-network mount read-images end",
    ] {
        assert!(ended.stdout.contains(line), "no {line:?} in {ended:?}");
    }
}

/// Kills the runtime and the kubelet while Pods start, and again when all of them run.
const KILLS: &str = r#"
kill_daemons() { kill -9 $(for unit in containerd kubelet; do systemctl show -p MainPID --value $unit; done); }
{
  pod deep "mkdir -p /out/$(printf '%0200d/' {1..25}) && touch /out/made; $idle" "$out" "$outs"
  for number in $(seq 2 $pods); do image=nginx pod web-$number; done
} | kubectl create -f - >/dev/null
kill_daemons
systemctl restart containerd; systemctl restart kubelet
until_ok '[ $(kubectl get pods | grep -c "1/1 *Running") = $pods ]'
until_ok 'ls /srv/out/made'
for number in $(seq 2 $pods); do until_ok "fetch web-$number | grep Welcome"; done
kill_daemons
echo "all $pods ran"; sleep 999
"#;

/// `KUBEDRILL_TEST_PODS` sets the number of Pods.
#[test]
fn killing_the_runtime_the_kubelet_and_kubedrill_leaves_nothing() {
    let pods = env::var("KUBEDRILL_TEST_PODS").unwrap_or_else(|_| "4".into());
    let (home, before) = (Home::new(), Host::now());
    let mut lab = Running::start(home.kubedrill(["start"]).arg(home.bare_lab("workers = 0")));
    lab.send(&format!("{SHELL_WAITS}{FUNCTIONS}pods={pods}{KILLS}"));
    lab.await_text(&format!("all {pods} ran"));
    assert!(!lab.output().contains("NEVER"), "{}", lab.output());
    let processes = home.processes();
    assert!(
        processes.iter().any(|line| line.contains("nginx")),
        "{processes:#?}"
    );
    lab.signal("KILL");
    lab.wait_for_exit_only();
    home.await_no_processes();
    assert_eq!(before, Host::now());
    home.command(["stop", "bare"]).assert().success();
    assert_eq!(fs::read_dir(home.sessions()).map_or(0, Iterator::count), 0);
}

#[test]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &["killing_the_runtime"]);
}
