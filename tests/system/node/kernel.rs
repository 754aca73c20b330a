//! Each node's own swap, modules and kernel settings. `system.rs` compares their errors with the
//! real programs'.

use crate::support::nodes::{assert_outputs, sandbox};
use crate::support::{Home, run};

const STATE: &str = "echo $(tail -n +2 /proc/swaps) / $(lsmod | cut -d' ' -f1 | grep -e overlay -e br_) / \
    $(sysctl -en net.ipv4.ip_forward vm.swappiness net.bridge.bridge-nf-call-iptables) / \
    $(findmnt -no FSTYPE /mnt)";

const CHANGES: [(&str, &str); 14] = [
    (STATE, "/ / 0 60 /\n"),
    (
        "find /usr/lib/sysctl.d /usr/lib/systemd/system -type f -printf '%f\n' | sort | xargs echo =",
        "= systemd-modules-load.service systemd-sysctl.service\n",
    ),
    (
        "head -c 1M /dev/zero >/swap; chmod 600 /swap; mkswap /swap; swapon /swap; swapon --show",
        "NAME  TYPE  SIZE USED PRIO\n/swap file ",
    ),
    ("swapon /swap", "swapon failed: Device or resource busy"),
    (
        "[ $(free | awk '/Swap/ { print $2 }') = $(awk '/file/ { print $3 }' /proc/swaps) ]; echo $?",
        "0\n",
    ),
    (": >/proc/swaps", "Read-only file system"),
    (
        "sysctl net.bridge.bridge-nf-call-iptables=1",
        "cannot stat /proc/sys/net/bridge/bridge-nf-call-iptables",
    ),
    (
        "modprobe -a overlay br_netfilter; rmmod bridge",
        "Module bridge is in use by: br_netfilter",
    ),
    ("sysctl vm.swappiness=201", "Invalid argument"),
    (
        "sysctl -q vm.swappiness=10 net.ipv4.ip_forward=1; cat /proc/sys/vm/swappiness",
        "10\n",
    ),
    (STATE, " 0 -2 / br_netfilter overlay / 1 10 1 /\n"),
    (
        "ssh etcd2 'swapon -s; sysctl -n vm.swappiness net.ipv4.ip_forward' | xargs echo =",
        "= 60 0\n",
    ),
    ("unshare -Urpf --mount-proc readlink /proc/self", "1\n"),
    (
        "modprobe -r br_netfilter; lsmod | grep -c bridge; sysctl -a | grep -c bridge-nf",
        "0\n0\n",
    ),
];

const MAKE_PERMANENT: &str =
    "printf '/swap none swap pri=5\ntmpfs /mnt tmpfs size=1m\n' >/etc/fstab
    echo overlay >/etc/modules
    printf 'br_netfilter\nnonsense\n' >/etc/modules-load.d/k8s.conf
    echo vm.swappiness=1 >/usr/lib/sysctl.d/k8s.conf
    printf 'net.bridge.bridge-nf-call-iptables=0\nnet.ipv4.ip_forward=1\n' >/etc/sysctl.d/k8s.conf
    echo vm.swappiness=30 >/etc/sysctl.d/10-swap.conf";

#[test]
fn only_what_is_configured_survives_a_reboot() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    assert_outputs(&sandbox, &CHANGES);
    sandbox.reboot("etcd1").expect("it boots again");
    let fresh = format!("echo \"[$({STATE})]\"");
    assert_outputs(&sandbox, &[(&fresh, "[/ / 0 60 /]"), (MAKE_PERMANENT, "")]);
    sandbox.reboot("etcd1").expect("it boots again");
    assert_outputs(
        &sandbox,
        &[
            (STATE, " 0 5 / overlay br_netfilter / 1 30 0 / tmpfs\n"),
            (
                "journalctl -b -u systemd-modules-load",
                "Failed to find module 'nonsense'",
            ),
            (
                "sysctl -q vm.swappiness=9; systemctl restart systemd-sysctl; sysctl -n vm.swappiness",
                "30\n",
            ),
            ("swapoff -a; wc -l </proc/swaps", "1\n"),
            ("swapon -a; wc -l </proc/swaps", "2\n"),
            ("systemctl mask swap.target", "Created symlink"),
        ],
    );
    sandbox.reboot("etcd1").expect("it boots again");
    assert_outputs(&sandbox, &[("wc -l </proc/swaps", "1\n")]);
}

#[test]
fn the_host_is_left_alone() {
    let home = Home::new();
    // Only their help, so that a failure of this test does no harm.
    for name in ["apt-get", "dpkg", "modprobe", "swapoff", "sysctl", "visudo"] {
        let ended = run(&mut home.kubedrill([name, "--help"]), "").expect(2);
        let is_refused = ended.stderr.contains("works only on a node");
        assert!(is_refused, "{name}: {}", ended.stderr);
    }
}
