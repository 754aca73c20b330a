//! The commands with which newcomers explore a node: packages, man pages, network interfaces and
//! system status. Also OpenSSH's rules for the position of options.

use crate::support::lab::{on_cluster, section};
use crate::support::nodes::{assert_outputs, bash, sandbox};

#[test]
fn options_of_ssh_and_scp_follow_the_host_too() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    for (typed, expected) in [
        ("ssh etcd2 -p 22 hostname; echo $?", "etcd2\n0\n"),
        ("ssh etcd2 -v hostname", "etcd2\n"),
        (
            "ssh etcd2 -o StrictHostKeyChecking=no -qn -l root 'echo $USER@$(hostname)'",
            "root@etcd2\n",
        ),
        // Everything after the command's first word belongs to the command.
        ("ssh etcd2 -q echo -p 22 -v", "-p 22 -v\n"),
        ("ssh etcd2 -- hostname", "etcd2\n"),
        (
            "ssh etcd2 -p 2222 hostname; echo $?",
            "ssh: connect to host etcd2 port 2222: Connection refused\n255\n",
        ),
        ("ssh etcd2 -Z hostname; echo $?", "unknown option -- Z\n"),
        (
            "ssh etcd2 -L 2379:localhost:2379; echo $?",
            "nothing is forwarded\n255\n",
        ),
        (
            "echo a > /tmp/a; scp -P 22 /tmp/a -q etcd2:/tmp/b; ssh etcd2 cat /tmp/b",
            "a\n",
        ),
        // At a terminal each file has a line, by which people see that something happened.
        (
            "script -qec 'stty cols 60; scp /tmp/a etcd2:/tmp/c' /dev/null",
            "a                        100%    2 ",
        ),
        (
            "script -qec 'stty cols 60; scp etcd2:/tmp/c /tmp/d' /dev/null",
            "c                        100%    2 ",
        ),
        (
            "script -qec 'scp -q /tmp/a etcd2:/tmp/c; echo done' /dev/null",
            "done\r\n",
        ),
        ("scp /tmp/a etcd2:/tmp/c; echo done", "done\n"),
    ] {
        let printed = bash(&sandbox, typed);
        assert!(printed.contains(expected), "{typed}\n{printed:?}");
        let wants_meter = expected.contains("100%");
        assert_eq!(
            printed.contains("100%"),
            wants_meter,
            "{typed}\n{printed:?}"
        );
    }
}

/// A client that closes its input late loses none of the command's output.
#[test]
fn ssh_delivers_all_output_when_input_ends_late() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    let printed = bash(
        &sandbox,
        "exec 3<>/dev/tcp/etcd2/22; echo '{\"user\":\"root\",\"command\":\"head -c 150000 /dev/zero\",\
         \"key\":\"'$(cat /run/kubedrill/ssh.key)'\",\
         \"tty\":false,\"term\":\"\",\"columns\":80,\"rows\":24}' >&3; sleep 1; printf 'e\\0\\0\\0\\0' >&3; \
         sleep 0.3; cat <&3 | tr -cd '\\0' | wc -c",
    );
    let count: usize = printed.trim().parse().unwrap_or_default();
    assert!(count >= 150_000, "{printed}");
}

#[test]
fn system_information_commands_describe_the_node() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    assert_outputs(
        &sandbox,
        &[
            ("hostnamectl", "Static hostname: etcd1\n"),
            ("hostnamectl hostname", "etcd1\n"),
            ("hostnamectl set-hostname other; hostname", "etcd1\n"),
            ("timedatectl", "Universal time: "),
            ("timedatectl set-ntp on; echo $?", "is the host's"),
        ],
    );

    // It lists the node's links, not the lab's. The node's root can neither write there nor see
    // more than any user of the host.
    let links = bash(&sandbox, "ls /sys/class/net");
    assert_eq!(links, "eth0\nlo\n");
    let remounted = bash(
        &sandbox,
        "mount -o remount,rw /sys; echo 1 > /sys/kernel/profiling; echo $?",
    );
    assert!(remounted.ends_with("1\n"), "{remounted}");
}

#[test]
#[ignore = "needs `man` and tzdata"]
fn a_node_has_the_hosts_manual_and_time_zones() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    let zone = "timedatectl set-timezone Asia/Kolkata; date +%z; timedatectl";
    assert_outputs(&sandbox, &[(zone, "+0530\n")]);
    assert_outputs(
        &sandbox,
        &[(
            "man nothing-of-that-name",
            "No manual entry for nothing-of-that-name\n",
        )],
    );
}

#[test]
fn status_and_journal_adapt_to_their_reader() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    let long = "0123456789".repeat(12);
    let unit = format!(
        "[Service]\\nExecStart=/bin/bash -c \"echo begin {long} end; exec -a {long} sleep 1000\"\\n"
    );
    bash(
        &sandbox,
        &format!(
            "printf '{unit}' > /etc/systemd/system/wordy.service; systemctl daemon-reload; \
             systemctl start wordy; until_ok 'journalctl -u wordy | grep end'"
        ),
    );
    let whole = format!("begin {long} end");
    let tree = "   CGroup: /\n           ├─init.scope\n           │ └─1 ";
    let terminal = |typed: &str| {
        bash(
            &sandbox,
            &format!("script -qec 'stty cols 80; {typed}' /dev/null | tr -d '\\r'"),
        )
    };
    assert_outputs(
        &sandbox,
        &[
            ("systemctl status wordy", &whole),
            ("systemctl status", tree),
            ("systemctl status", "    State: running\n"),
            (
                "systemctl is-active multi-user.target; echo $?",
                "active\n0\n",
            ),
            (
                "systemctl is-active no-such.target; echo $?",
                "inactive\n3\n",
            ),
            ("systemctl status timers.target", "Active: active since "),
            ("journalctl -k; echo $?", "-- No entries --\n0\n"),
            ("journalctl --dmesg -q; echo $?", "0\n"),
            ("journalctl --list-boots | head -1", "IDX BOOT ID "),
            ("journalctl --list-boots | wc -l", "2\n"),
            (
                "journalctl --disk-usage",
                "Archived and active journals take up ",
            ),
            (
                "journalctl --vacuum-time=1s; echo $?",
                "freed 0B of archived journals",
            ),
            ("journalctl -F _SYSTEMD_UNIT", "wordy.service\n"),
            ("journalctl --flush --no-pager; echo $?", "0\n"),
            (
                // Archived journal files are removed, and active ones stay.
                "cp /var/log/journal/node.journal /var/log/journal/node.journal.1; \
                 journalctl --vacuum-files=1; ls /var/log/journal; journalctl -u wordy -o cat",
                "\nnode.journal\n",
            ),
        ],
    );
    let printed = terminal("systemctl status wordy");
    assert!(printed.contains("…9 end\n"), "{printed}");
    assert!(
        printed.ends_with("Hint: Some lines were ellipsized, use -l to show in full.\n"),
        "{printed}"
    );
    // The process tree is truncated at the terminal's width.
    assert!(
        printed.contains(" 0123456789") && printed.contains("…\n"),
        "{printed}"
    );
    for line in printed.lines().filter(|line| !line.contains('\u{1b}')) {
        let length = line.chars().count();
        assert!(length <= 80 || line.contains("Loaded:"), "{length} {line}");
    }
    let printed = terminal("systemctl status -l wordy");
    assert!(
        printed.contains(&whole) && !printed.contains("Hint:"),
        "{printed}"
    );
}

#[test]
fn a_worker_runs_static_pods_from_its_manifest_directory() {
    let text = on_cluster(
        "control_planes = 1\nworkers = 1",
        "echo '== folder'; ssh -n node01 'stat -c %a /etc/kubernetes/manifests; ls -A /etc/kubernetes/manifests'\n\
         echo '== pod'; ssh node01 'cat > /etc/kubernetes/manifests/web.yaml' <<'END'\n\
         apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\nspec:\n  containers:\n  - name: web\n    image: nginx\nEND\n\
         until_ok 'kubectl get pod web-node01 | grep Running'\n\
         kubectl get pod web-node01 -o wide --no-headers\n\
         echo '== help'; kubelet --help; kubeadm certs renew --help; kubeadm config images list\n",
    );
    assert_eq!(section(&text, "folder"), "755\n.kubelet-keep\n");
    let pod = section(&text, "pod");
    assert!(pod.contains("Running") && pod.contains("node01"), "{pod}");
    let help = section(&text, "help");
    for expected in [
        "Usage:\n  kubelet [flags]\n",
        "kubeadm certs renew [command]",
        "registry.k8s.io/etcd:3.7.0-0\n",
    ] {
        assert!(help.contains(expected), "{help}");
    }
}
