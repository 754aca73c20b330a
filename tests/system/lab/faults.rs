//! Faults that the built-in labs don't cover: on control plane nodes, and ones that can't be
//! injected.

use std::fs;
use std::path::PathBuf;

use crate::support::{Home, Running, run};

const TASK: &str = r#"
[[task]]
id = "mend"
node = "controlplane2"
text = "See whom the others hear, and mend it."
[[task.check]]
name = "the member of controlplane2 has a leader"
command = '''
pki=/etc/kubernetes/pki/etcd
# A member believes in its leader for an election time-out after the line was cut.
sleep 2
for attempt in $(seq 60); do
  status=$(etcdctl --endpoints=https://127.0.0.1:2379 --cacert=$pki/ca.crt --cert=$pki/server.crt \
    --key=$pki/server.key endpoint status 2>&1)
  case $status in *"no leader"* | *Failed*) sleep 0.25;; *) exit 0;; esac
  grep -q cut=yes /etc/peer-link.conf && break
done
echo "$status"
exit 1
'''
seconds = 40
[[task]]
id = "free"
node = "controlplane2"
text = "Free the port 6443."
[[task.check]]
health = "kube-apiserver"
"#;

fn lab(home: &Home, id: &str, text: &str) -> PathBuf {
    let dir = home.path().join("labs").join(id);
    fs::create_dir_all(&dir).expect("a folder");
    let head = format!("[lab]\nid = \"{id}\"\ntitle = \"Faults\"\netcd = \"3.5\"\n");
    fs::write(dir.join("lab.toml"), head + text).expect("written");
    dir
}

/// A static Pod's etcd member is partitioned, and recovers when the link is restored. An API server
/// loses its port to a relay, and recovers when the port is free.
#[test]
fn faults_break_static_pods() {
    let home = Home::new();
    let text = format!(
        r#"
[cluster]
control_planes = 3
workers = 0

[[fault]]
node = "controlplane"
line = 2380
file = "/etc/kubernetes/manifests/etcd.yaml"

[[fault]]
node = "controlplane3"
line = 2380
file = "/etc/kubernetes/manifests/etcd.yaml"
hold_ms = 20

[[fault]]
node = "controlplane2"
line = 2380
file = "/etc/kubernetes/manifests/etcd.yaml"
cut = true

[[fault]]
node = "controlplane2"
taken = "0.0.0.0:6443"
by = "old-api"
kills = "kube-apiserver"
ends = "kube-apiserver"
{TASK}
[[solution]]
script = "mend.sh"
[[wrong]]
script = "line.sh"
loses = ["free"]
says = "found"
"#
    );
    let dir = lab(&home, "lines", &text);
    let mend = "ssh -n controlplane2 sed -i s/^cut=yes/cut=no/ /etc/peer-link.conf\n";
    let free = "ssh -n controlplane2 systemctl disable --now old-api\n\
                ssh -n controlplane2 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/\n\
                while ssh -n controlplane2 crictl ps -q --name kube-apiserver | grep -q .; do sleep 0.1; done\n\
                ssh -n controlplane2 mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/\n\
                eventually 'ssh -n controlplane2 kubectl get --raw /readyz'\n";
    fs::write(dir.join("line.sh"), mend).expect("written");
    fs::write(dir.join("mend.sh"), format!("{mend}{free}")).expect("written");
    // All cases but the one across breaks, at the same time.
    let runs = ["--quick", "--only=line.sh"].map(|flag| {
        let mut verify = home.kubedrill(["verify", flag]);
        Running::start(verify.arg(&dir))
    });
    for verify in runs {
        let ended = verify.wait_while_printing().expect(0);
        assert!(ended.stdout.contains("1 passed, 0 failed"), "{ended:?}");
    }
}

/// A name, a fault's definition, and the error that it must cause.
const IMPOSSIBLE: &[(&str, &str, &str)] = &[
    (
        "a-port-that-nobody-has",
        "line = 2399\nfile = \"/etc/kubernetes/manifests/etcd.yaml\"",
        "does not listen on port 2399 at any address other than 127.0.0.1",
    ),
    (
        "no-directory",
        "lost = \"/var/lib/nothing\"",
        "/var/lib/nothing",
    ),
    (
        "no-database",
        "damaged = \"/etc/hostname\"",
        "/etc/hostname can't be damaged: ",
    ),
    (
        "no-process",
        "killed = \"nobody\"",
        "there is no process nobody to kill",
    ),
];

#[test]
fn a_fault_that_cannot_be_injected_is_reported() {
    let home = Home::new();
    for (id, fault, said) in IMPOSSIBLE {
        let task = "[[task]]\nid = \"a\"\ntext = \"a\"\ncheck = [{ file = \"/x\" }]\n";
        let text = format!("[cluster]\nworkers = 0\n[[fault]]\n{fault}\n{task}");
        let dir = lab(&home, id, &text);
        let ended = run(home.kubedrill(["start"]).arg(&dir), "").expect(5);
        assert!(
            ended
                .stderr
                .contains("could not inject fault 1 on controlplane: ")
                && ended.stderr.contains(said),
            "{ended:?}"
        );
    }
}

/// Mistakes in the file are found before anything is started.
#[test]
fn an_invalid_fault_is_reported_with_its_location() {
    let home = Home::new();
    let text = "[[fault]]\ntaken = \"localhost\"\nby = \"a b\"\n\
                [[fault]]\nline = 0\nfile = \"x\"\nhold_ms = \"soon\"\n\
                [[fault]]\nlost = \"/a\"\nkilled = \"b\"\n\
                [[task]]\nid = \"a\"\ntext = \"a\"\ncheck = [{ file = \"/x\" }]\n";
    let dir = lab(&home, "wrong", text);
    let ended = run(home.kubedrill(["start"]).arg(&dir), "").expect(2);
    for said in [
        "`localhost` is not a valid address",
        "`a b` is not a valid unit name",
        "`line` in [[fault]] is out of range",
        "`hold_ms` in [[fault]] is `soon`",
        "names more than one kind",
    ] {
        assert!(ended.stderr.contains(said), "{said}: {ended:?}");
    }
}
