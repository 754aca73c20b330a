//! `verify --mutate` on a lab whose checks are too weak.

use std::fs;

use serde_json::Value;

use crate::support::{Home, run};

const LAB: &str = r#"
[lab]
id = "weak"
title = "Weak checks"

[cluster]
workers = 0
system_addons = false

[[task]]
id = "all"
text = "Create a CronJob with `busybox:1.37`, a role that only lists Pods, and `/root/done`."

[[task.check]]
object = "cronjob/report"
field = ".spec.schedule"
value = "0 0 29 2 *"

[[task.check]]
object = "role/reader"
field = ".rules[0].verbs[*]"
value = "list"

[[task.check]]
file = "/root/done"
lines = "yes"

[[solution]]
script = "solve.sh"

[[free]]
target = "cronjob/*"
facts = ["deadline", "suspend"]
reason = "The task doesn't mention them."
"#;

const SOLUTION: &str = "kubectl create cronjob report --image=busybox:1.37 --schedule='0 0 29 2 *'
kubectl create role reader --verb=list --resource=pods
echo yes >/root/done
";

#[test]
fn changes_that_no_check_notices_are_listed_unless_they_are_declared_free() {
    let home = Home::new();
    let dir = home.path().join("weak");
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("lab.toml"), LAB).unwrap();
    fs::write(dir.join("solve.sh"), SOLUTION).unwrap();
    let mut verify = home.kubedrill(["verify", "--mutate", "--format=json"]);
    let ended = run(verify.arg(&dir), "").expect(1);
    let cases: Value = ended.stdout.parse().unwrap();

    let reason = cases[0]["reason"].as_str().unwrap();
    let undeclared: Vec<_> = reason.lines().skip(1).map(str::trim).collect();
    let expected = [
        "cronjob/report runs busybox:0.1 instead of busybox:1.37 (image)",
        "role/reader also allows patching CronJobs (permissions)",
    ];
    assert_eq!(undeclared, expected, "{ended:?}");

    let mutants = cases[0]["mutants"].as_array().unwrap().iter();
    let caught = mutants.filter(|mutant| mutant["survived"] == false);
    let caught: Vec<_> = caught.map(|mutant| &mutant["fact"]).collect();
    assert_eq!(caught, ["schedule", "permissions", "contents"], "{ended:?}");
}

/// Its checks are too weak, except for one that refuses a link.
const ETCD_LAB: &str = r#"
lab = { id = "weak", title = "Weak checks" }
cluster = { control_planes = 0, etcd = 2 }
solution = [{ script = "solve.sh" }]

[[task]]
id = "all"
text = "Write a key and `/root/done`. Set the snapshot count to 500, also after a reboot."
check = [{ name = "done", command = "[ -s /root/done ] && [ ! -L /root/done ]" }]
"#;

const ETCD_SOLUTION: &str = "cd /etc/kubernetes/pki/etcd
etcdctl --endpoints https://etcd1:2379 --cacert ca.crt --cert server.crt --key server.key put /a 1
sed -i '/^ExecStart=/s/ / --snapshot-count=500 /' /etc/systemd/system/etcd.service
echo yes >/root/done
";

#[test]
fn keys_members_flags_units_and_spellings_are_mutated() {
    let home = Home::new();
    let dir = home.path().join("weak");
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("lab.toml"), ETCD_LAB).unwrap();
    fs::write(dir.join("solve.sh"), ETCD_SOLUTION).unwrap();
    let ended = run(home.kubedrill(["verify", "--mutate"]).arg(&dir), "").expect(1);
    for line in [
        "unit:etcd.service is disabled on etcd1 (unit)",
        "key:/a is overwritten on etcd1 (key)",
        "etcd.service lacks --snapshot-count=500 on etcd1 (flag)",
        "member:etcd2 is removed on etcd1 (member)",
        "/root/done is a link on etcd1 (spelling)",
    ] {
        assert!(ended.stderr.contains(line), "{line}: {ended:?}");
    }
    assert!(ended.stdout.contains("1 of 6 changes"), "{ended:?}");
}
