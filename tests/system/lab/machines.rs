//! Clusters whose machines change: some join late, some are lost, and a new cluster replaces the old.

use std::fs;

use serde_json::Value;

use crate::support::{Home, SHELL_WAITS, run};

/// A lab with these tables, and a task for each check. The student works on `node`.
fn lab(home: &Home, tables: &str, node: &str, checks: &[(&str, &str)]) {
    let dir = home.path().join("labs/machines");
    fs::create_dir_all(&dir).expect("a directory");
    let mut text = format!("[lab]\nid = 'machines'\ntitle = 'Machines'\n{tables}\n");
    for (id, check) in checks {
        text += &format!(
            "[[task]]\nid = '{id}'\nnode = '{node}'\ntext = 'Do it.'\n[[task.check]]\n{check}\n"
        );
    }
    fs::write(dir.join("lab.toml"), text).expect("the lab is written");
}

/// Runs a script in the lab, and expects each task to be solved or to say the given text.
#[track_caller]
fn expect(home: &Home, args: &[&str], script: &str, expected: &[Result<(), &str>]) {
    let mut start = home.kubedrill(["start", "--format", "json"]);
    start.arg(home.path().join("labs/machines")).args(args);
    let ended = run(&mut start, &format!("{SHELL_WAITS}{script}"));
    assert!(!ended.stderr.contains("NEVER: "), "{ended:?}");
    let report: Value = serde_json::from_str(&ended.stdout).unwrap_or_default();
    let tasks = report["tasks"].as_array().cloned().unwrap_or_default();
    assert_eq!(tasks.len(), expected.len(), "{ended:?}");
    for (task, expected) in tasks.iter().zip(expected) {
        let is_solved = task["earned_hundredths"] == 100;
        let holds = match expected {
            Ok(()) => is_solved,
            Err(text) => !is_solved && task.to_string().contains(text),
        };
        assert!(holds, "{expected:?}: {task:#}\n{}", ended.stderr);
    }
}

fn is_ready(node: &str) -> String {
    let field = r#".status.conditions[?(@.type=="Ready")].status"#;
    format!("object = 'node/{node}'\nfield = '{field}'\nvalue = 'True'")
}

#[test]
fn a_cluster_outlives_its_first_control_plane_and_a_break() {
    let home = Home::new();
    let tables = "[cluster]\ncontrol_planes = 4\nunjoined_control_planes = 1\nworkers = 2\n\
        unjoined_workers = 1\ncontrol_plane_endpoint = true\n[[fault]]\ngone = true";
    let checks = [
        ("pod", "pods = 'pod/late'\nready = '1/1'"),
        ("joined", &is_ready("node02")),
        ("unjoined", &is_ready("controlplane4")),
        ("gone", "health = 'etcd'\nnode = 'controlplane'"),
    ];
    lab(&home, tables, "controlplane2", &checks);
    let script = r#"
        until_ok 'kubectl create configmap written'
        until_ok 'grep "BEGIN RSA" /etc/kubernetes/pki/ca.key && [ -L /var/lib/kubelet/pki/kubelet-client-current.pem ]'
        ssh -n node02 "$(kubeadm token create --print-join-command)"
        kubectl run late --image=nginx --overrides='{"spec": {"nodeName": "node02"}}'
        until_ok 'kubectl get pod late | grep 1/1'
        until_ok 'curl -fsm 2 $(kubectl get pod late -o jsonpath={.status.podIP})'
    "#;
    let expected = [Ok(()), Ok(()), Err("does not exist"), Err("192.168.10.150")];
    expect(&home, &[], script, &expected);
    expect(&home, &["--resume"], "", &expected);
}

#[test]
fn a_new_cluster_counts_only_where_the_lab_allows_it() {
    let checks = [
        ("api", "object = 'configmap/new'"),
        ("etcd", "health = 'etcd'"),
        ("command", "name = 'it'\ncommand = 'kubectl get cm new'"),
        ("forged", "object = 'deploy/web'\nready = '1/1'"),
    ];
    // The Deployment's revision is lower than the one at which the old cluster opened.
    let setup = r#"[[setup]]
        run = "printf -- '---\\n{apiVersion: v1, kind: ConfigMap, metadata: {name: n%s} }\\n' $(seq 300) | kubectl create -f -""#;
    let script = r#"
        kubeadm reset -f; kubeadm init --skip-phases=addon
        export KUBECONFIG=/etc/kubernetes/admin.conf
        mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root
        until_ok '! pgrep -f "^[^ ]*kube-controller-manager"'
        kubectl create configmap new; kubectl create deployment web --image=nginx
        kubectl patch deployment web --subresource=status -p 'status: {replicas: 1, readyReplicas: 1}'
    "#;
    let untrusted = Err("failed to verify certificate");
    for (key, expected) in [
        ("", [untrusted; 4]),
        ("new_ca = true", [Ok(()), Ok(()), Ok(()), Err("really run")]),
    ] {
        let home = Home::new();
        let tables = format!("[cluster]\nworkers = 0\nsystem_addons = false\n{key}\n{setup}");
        lab(&home, &tables, "controlplane", &checks);
        expect(&home, &["--discard"], script, &expected);
    }
}

#[test]
fn a_lab_can_start_without_a_cluster() {
    let home = Home::new();
    let tables = "[cluster]\nunjoined_control_planes = 1\nworkers = 0\nnetwork = 'ptp'";
    let checks = [
        ("ready", &*is_ready("controlplane")),
        ("etcd", "members = 1"),
    ];
    lab(&home, tables, "controlplane", &checks);
    expect(&home, &[], "", &[Err("nothing listens"); 2]);
    let script = "kubeadm init; export KUBECONFIG=/etc/kubernetes/admin.conf
        until_ok 'kubectl wait --for=condition=Ready node/controlplane'";
    expect(&home, &["--resume"], script, &[Ok(()); 2]);
}

#[test]
fn the_order_of_changes_and_the_status_of_nodes_are_checked() {
    let home = Home::new();
    let moment = |label: &str, rest: &str| {
        format!("moment = 'node/node01'\nfield = '.metadata.labels.{label}'\nvalue = 'x'\n{rest}")
    };
    let then = "then = [{ object = 'configmap/flag', field = '.data.a', value = '1' }]";
    let version = "object = 'node/node01'\nfield = '.status.nodeInfo.kubeletVersion'\nset = true";
    let checks = [
        ("open", &*moment("open", "drained = true")),
        ("cordoned", &moment("cordoned", "drained = true")),
        ("drained", &moment("drained", "drained = true")),
        ("early", &moment("open", then)),
        ("late", &moment("drained", then)),
        ("never", &moment("never", then)),
        ("stopped", &is_ready("controlplane")),
        ("version", version),
    ];
    let tables = "[cluster]\nkeep_history = true\nsystem_addons = false";
    lab(&home, tables, "controlplane", &checks);
    let script = r#"
        kubectl run web --image=nginx; until_ok 'kubectl get pod web | grep 1/1'
        kubectl label node node01 open=x
        kubectl cordon node01; kubectl label node node01 cordoned=x
        kubectl create configmap flag --from-literal=a=1
        kubectl drain node01 --force; kubectl label node node01 drained=x
        kubectl uncordon node01; kubectl delete configmap flag
        systemctl stop kubelet
        ssh -n node01 pkill -STOP -x kubelet
        kubectl patch node node01 --subresource=status -p 'status: {nodeInfo: {kubeletVersion: v2}}'
    "#;
    let expected = [
        Err("it was not cordoned"),
        Err("the Pod default/web was still on it"),
        Ok(()),
        Err("it did not exist"),
        Ok(()),
        Err("never"),
        Err("kubelet doesn't run"),
        Err("says v2, but the kubelet is v1."),
    ];
    expect(&home, &["--discard"], script, &expected);
}

#[test]
fn the_kernel_probe_predicts_a_reboot() {
    let home = Home::new();
    let checks = [
        "modules = ['overlay']",
        "modules = ['br_netfilter']",
        "sysctl = ['vm.swappiness = 7']",
        "sysctl = ['net.ipv4.ip_forward=1']",
        "sysctl = ['net.bridge.bridge-nf-call-iptables=1']",
        "swap = false",
    ]
    .map(|keys| format!("kernel = 'permanent'\n{keys}"));
    let ids = ["a", "b", "c", "d", "e", "f"].into_iter();
    let checks = Vec::from_iter(ids.zip(checks.iter().map(String::as_str)));
    let tables = "[cluster]\nunjoined_control_planes = 1\nworkers = 0\nunjoined_kind = 'bare'";
    lab(&home, tables, "controlplane", &checks);
    let script = r"
        modprobe -a overlay br_netfilter; echo overlay >/etc/modules-load.d/a.conf
        mkdir -p /run/modules-load.d; echo br_netfilter >/run/modules-load.d/b.conf
        printf '%s\n' vm.swappiness=7 net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1 >/etc/sysctl.d/a.conf
        sysctl --system; echo net.ipv4.ip_forward=0 >/etc/sysctl.d/b.conf
        fallocate -l 1M /swap; chmod 600 /swap; mkswap /swap; echo '/swap none swap sw 0 0' >>/etc/fstab
    ";
    let found = [
        None,
        Some("the module br_netfilter is not loaded"),
        None,
        Some("net.ipv4.ip_forward is 0"),
        Some("net.bridge.bridge-nf-call-iptables is not set"),
        Some("/swap is swap"),
    ];
    // The quote makes sure that the message starts there.
    for (flag, script, start) in [
        ("--again", script, "after a reboot, "),
        ("--resume", "reboot", "\""),
    ] {
        let texts = found.map(|text| text.map(|text| format!("{start}{text}")));
        let expected = texts
            .each_ref()
            .map(|text| text.as_deref().map_or(Ok(()), Err));
        expect(&home, &[flag], script, &expected);
    }
}
