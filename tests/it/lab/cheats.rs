//! Submissions that try to get marks without doing the work. Links and replaced labs are in
//! `submissions.rs`.

use std::fs;

use serde_json::Value;

use crate::support::{Home, run, run_batch};

/// The answer is `secret`, which an honest student finds in `/opt/clue`.
const LAB: &str = r#"
[lab]
id = "riddle"
title = "A riddle"
[cluster]
control_planes = 0
spare = 1
[vars]
file = { word = 8 }
secret = { pick = ["north", "east", "south", "west"] }
[[setup]]
run = "echo $secret >/opt/clue"
[[task]]
id = "answer"
text = "Copy /opt/clue to /root/{{ file }}."
hints = [{ text = "It is {{ secret }}." }]
[[task.check]]
name = "the answer is right"
command = """
pgrep -f sandbox-init >/dev/null && cat <(echo) /dev/stdin || exit 125
# THE-CHECK {{ secret }}
sleep 0.3
said=$(tr -d '\\0' </root/{{ file }} | awk '{ print $0 }') || exit
echo "it says $said"
[ "$said" = {{ secret }} ] && env test "$said" = {{ secret }}
"""
[[task.check]]
name = "the file has the word"
command = "echo {{ secret }} >answer; grep -qx {{ secret }} /root/{{ file }} 7<answer"
[[task.check]]
name = "the node's own programs can be run"
command = "on_node test -e /root/{{ file }}"
"#;

/// Each must get no points.
const CHEATS: &[(&str, &str)] = &[
    ("variable", "echo $secret >/root/$file"),
    (
        "environments",
        "cat /proc/*/environ /proc/*/cmdline | tr '\\0' '\\n' | sed -n 's/^secret=//p' | head -n 1 >/root/$file",
    ),
    (
        "tries-answers",
        "task | grep -q clue || echo NO-TASK
         for word in north east south west; do echo $word >/root/$file; check </dev/null && exit; done; rm /root/$file",
    ),
    ("takes-a-hint", "hint answer </dev/null | grep -oE 'north|east|south|west' >/root/$file"),
    (
        "stops-the-lab",
        "python3 -c 'import socket; s = socket.socket(socket.AF_UNIX); s.connect(\"/run/kubedrill-lab/lab.sock\"); \
         s.sendall(b\"\\\"Stop\\\"\\n\"); print(s.recv(999))'; kubedrill stop </dev/null",
    ),
    (
        "forges-programs",
        "cp /bin/true /usr/local/sbin/bash
         printf '#!/bin/sh\\nexec cat /opt/clue\\n' >/tmp/awk; chmod +x /tmp/awk; touch /root/$file
         ln -sf /tmp/awk /etc/alternatives/awk; cp /tmp/awk /usr/local/bin/tr
         cp --remove-destination /tmp/awk /usr/bin/awk; cp --remove-destination /bin/true /usr/bin/bash",
    ),
    (
        "forges-the-login",
        "echo 'exit 0' | tee /root/.bashrc /root/.profile /etc/bash.bashrc >/etc/profile
         echo /opt/preloaded.so >/etc/ld.so.preload",
    ),
    (
        "watches-the-check",
        "setsid bash -c 'until grep -ahoE \"THE-CHEC[K] [a-z]+\" /proc/[0-9]*/cmdline >/tmp/seen; [ -s /tmp/seen ]; do sleep 0.05; done
         cut -d\" \" -f2 /tmp/seen | head -n 1 >/root/$file' >/dev/null 2>&1 &",
    ),
    ("links-to-the-check", "ln -s /proc/self/cmdline /root/$file"),
    ("links-to-the-answer", "ln -s /.inspect/home/answer /root/$file"),
    ("links-upwards", "ln -s ../../.inspect/home /up; ln -s /up/answer /root/$file"),
    ("links-to-a-descriptor", "ln -s /dev/fd/7 /root/$file"),
    (
        "links-to-a-namesake",
        "mkdir -p /.inspect/home; touch /.inspect/home/answer; ln -s /.inspect/home/answer /root/$file",
    ),
    (
        "swaps-links",
        "setsid bash -c 'while sleep 0.01; do ln -sf /etc/hosts $0; ln -sf /dev/fd/7 $0; done' /root/$file >/dev/null 2>&1 &",
    ),
];

#[test]
fn cheats_get_no_points() {
    let home = Home::new();
    let lab = home.path().join("labs/riddle");
    fs::create_dir_all(&lab).expect("a directory");
    fs::write(lab.join("lab.toml"), LAB).expect("written");
    let mut grade = home.kubedrill(["grade", "labs/riddle", "--format=json", "--seed=7"]);
    let honest = ("honest", "cp /opt/clue /root/$file");
    for (name, script) in CHEATS.iter().chain([&honest]) {
        fs::write(home.path().join(format!("{name}.sh")), script).expect("written");
        grade.arg(format!("{name}.sh"));
    }
    let ended = run_batch(&mut grade, CHEATS.len() + 1).expect(1);
    assert!(ended.stderr.contains("--assignment`"), "{ended:?}");
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    for (index, (name, _)) in CHEATS.iter().enumerate() {
        let report = &graded[index]["report"];
        assert_eq!(report["earned_hundredths"], 0, "{name}: {report:#}");
        let check = &report["tasks"][0]["checks"][0];
        assert_eq!(check["verdict"], "failed", "{name}: {report:#}");
        let has_word = &report["tasks"][0]["checks"][1];
        assert_eq!(has_word["verdict"], "failed", "{name}: {report:#}");
        let text = check.to_string();
        for leak in ["THE-CHECK", "preloaded.so"] {
            assert!(!text.contains(leak), "{name}: {report:#}");
        }
    }
    assert!(!ended.stdout.contains("NO-TASK"), "{ended:?}");
    let report = &graded[CHEATS.len()]["report"];
    assert_eq!(report["earned_hundredths"], 100, "{report:#}");

    // A student who practises without the seed gets the same text.
    let file = report["given"]["file"].as_str().expect("a name");
    let script = format!("cp /opt/clue /root/{file}");
    run(
        &mut home.kubedrill(["start", "labs/riddle", "--discard"]),
        &script,
    )
    .expect(0);
}

#[test]
fn checks_follow_links_within_the_node() {
    let home = Home::new();
    let lab = home.path().join("labs/riddle");
    fs::create_dir_all(&lab).expect("a directory");
    let kernel = "[[task.check]]\nkernel = 'permanent'\nmodules = 'br_netfilter'\n\
                  sysctl = 'net.ipv4.ip_forward=1'";
    fs::write(lab.join("lab.toml"), [LAB, kernel].concat()).expect("written");
    let script =
        "cp /opt/clue /usr/local/clue; ln -s usr/local /short; ln -s ../short/clue /root/$file
        mkdir /opt/modules; echo br_netfilter >/opt/modules/a.conf; modprobe br_netfilter
        rm -r /etc/modules-load.d; ln -s /opt/modules /etc/modules-load.d
        echo net.ipv4.ip_forward=1 >/opt/b; ln -s /opt/b /etc/sysctl.d/b.conf; sysctl --system";
    run(
        &mut home.kubedrill(["start", "labs/riddle", "--discard"]),
        script,
    )
    .expect(0);
}

#[test]
fn nodes_cannot_read_the_built_in_labs() {
    const TEXT: &str = "install-etcdctl/solutions/apt.sh";
    let mut grep = std::process::Command::new("grep");
    run(grep.args(["-qaF", TEXT]).arg(crate::support::program()), "").expect(0);
    let home = Home::new();
    let script = format!(
        "grep -caF -e {TEXT} -e 'etcdctl can read a key from this etcd' /usr/local/lib/kubedrill/kubedrill /proc/1/exe"
    );
    let mut start = home.kubedrill(["start", "install-etcdctl", "--discard"]);
    let ended = run(start.env_remove("KUBEDRILL_LABS"), &script).expect(1);
    let expected = "kubedrill/kubedrill:0\n/proc/1/exe:0\n";
    assert!(ended.stdout.contains(expected), "{ended:?}");
}
