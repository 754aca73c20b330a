//! On a machine that is too small or not set up for labs, kubedrill says at once what is wrong and
//! how to fix it.

use std::process::Command;

use crate::support::{Ended, Home, LAB, program, run};

/// The status of `kubedrill` where the host can't run labs.
const HOST: i32 = 4;

/// Runs `kubedrill` after the script `trouble` has broken the host, as root of a user and mount
/// namespace.
fn run_on_broken_host(trouble: &str, args: &[&str], input: &str) -> Ended {
    let home = Home::new();
    let line = format!("set -e; home=$KUBEDRILL_HOME\n{trouble}\nexec \"$0\" \"$@\"");
    let mut command = Command::new("unshare");
    command
        .args(["--map-root-user", "--mount", "sh", "-c", &line])
        .arg(program())
        .args(args);
    home.set_up(&mut command);
    run(&mut command, input)
}

#[test]
fn missing_requirements_are_reported_before_a_lab_starts() {
    for (trouble, named) in [
        (
            "mount -t tmpfs -o size=4m tmpfs $home",
            "MiB left, but the lab needs",
        ),
        (
            "mount -t tmpfs -o nr_inodes=50 tmpfs $home",
            "more files (inodes)",
        ),
        ("mount -t tmpfs -o noexec tmpfs $home", "mounted `noexec`"),
        (
            "mount -t tmpfs -o ro tmpfs $home",
            "not writable (read-only file system)",
        ),
        ("KUBEDRILL_HOME=/proc/1", "not writable"),
        (
            "echo 0 >/proc/sys/user/max_user_namespaces",
            "sysctl -w user.max_user_namespaces",
        ),
    ] {
        for args in [&["start", LAB][..], &["doctor"]] {
            let ended = run_on_broken_host(trouble, args, "").expect(HOST);
            let said = ended.stdout + &ended.stderr;
            assert!(said.contains(named), "{trouble}: {said}");
            assert!(!said.contains("Ready after"), "{trouble}: {said}");
        }
    }
}

/// WSL 2 mounts its drivers below `/usr/lib`, and `docker run --init` a file in `/usr/sbin`.
#[test]
fn nodes_install_packages_although_the_host_has_mounts_below_usr() {
    let mounts = r#"for path in $(find /usr/lib/* -prune -type d | tail -n 1) \
        $(find /usr/sbin/* -prune -type f | tail -n 1); do mount --bind $path $path; done"#;
    let args = ["verify", "prepare-a-machine", "--only", "across breaks"];
    run_on_broken_host(mounts, &args, "").expect(0);

    let home = Home::new();
    let lab = home.bare_lab("workers = 1").display().to_string();
    let script = "kubectl run web --image=nginx && kubectl wait --for=condition=Ready pod/web --timeout=100s &&
        { kubectl exec web -- touch /usr/lib/systemd/escaped; true; } &&
        ssh -n node01 test ! -e /usr/lib/systemd/escaped && touch /root/none";
    run_on_broken_host(mounts, &["start", "--discard", &lab], script).expect(0);
}

#[test]
fn a_reboot_follows_no_link_to_the_host_and_removes_the_installed_program() {
    let host = r#"echo kept >$home/certs
        sed "s|HOME|$home|" | "$0" "$@"; grep kept $home/certs; exit"#;
    let script = r#"ssh node01 bash <<'END'
        etc=$(sed -n 's|.*lowerdir=\(/proc/self/fd/[0-9]*\)/ssl/certs.*|\1|p' /proc/mounts)
        mv /etc/ssl /etc/ssl.old; ln -s "$etc/..HOME" /etc/ssl
        touch /run/old /usr/bin/kubedrill; reboot
END
        eventually 'ssh node01 test ! -e /run/old' &&
        ssh -n node01 test ! -e /usr/bin/kubedrill && touch /root/none"#;
    let home = Home::new();
    let lab = home.bare_lab("workers = 1").display().to_string();
    run_on_broken_host(host, &["start", "--discard", &lab], script).expect(0);
}

#[test]
fn the_settings_and_programs_of_the_hosts_owner_stay_out_of_nodes() {
    let settings =
        "umask 077; ulimit -Sn 256; ulimit -Ss 16384; ulimit -St 999; export TZ=Asia/Tokyo
        ! command -v setfacl || setfacl --default --set u::rwx,g::rwx,o::- $home
        mount -t tmpfs -o mode=755 tmpfs /usr/local/bin; ln -s /bin/false /usr/local/bin/stat
        printf 'ID=other\nexport LEAK=yes\n' >$home/text; chmod 644 $home/text
        for file in os-release profile; do mount --bind $home/text /etc/$file; done
        (cat /etc/passwd; echo etcd:x:123:123::/:) >$home/passwd; mount --bind $home/passwd /etc/passwd";
    let script = r#". /etc/os-release; . /etc/profile
        touch new && stat -c %a new | grep 644 && cmp /etc/os-release /usr/lib/os-release &&
        ! id 123 && [ /bin/systemctl -ef /usr/local/bin/systemctl ] &&
        echo "<$(umask) $(ssh -n localhost umask) $(stat -c %a /etc/passwd) $(($(ulimit -n) > 256)) $(date +%Z) $ID$LEAK $(ulimit -s) $(ulimit -t)>""#;
    let home = Home::new();
    let lab = home.bare_lab("workers = 0").display().to_string();
    let ended = run_on_broken_host(settings, &["start", "--discard", &lab], script);
    assert!(
        ended
            .stdout
            .contains("<0022 0022 644 1 UTC debian 8192 unlimited>"),
        "{ended:?}"
    );
}

/// A copy of the program asks the kernel for an expression by a name that no kernel has.
#[test]
fn services_spread_traffic_without_numgen_and_fib() {
    let renamed = r#"LC_ALL=C sed s/numgen/absent/g "$0" >$home/kubedrill; chmod +x $home/kubedrill
        exec $home/kubedrill "$@""#;
    let home = Home::new();
    let lab = home.bare_lab("network = 'ptp'").display().to_string();
    let script = include_str!("preflight/spread.sh");
    run_on_broken_host(renamed, &["start", "--discard", &lab], script).expect(0);
}

#[test]
fn doctor_reports_in_json() {
    let args = ["doctor", "--format", "json"];
    let ended = run_on_broken_host("KUBEDRILL_HOME=/proc/1", &args, "").expect(HOST);
    let report: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let checks = report["checks"].as_array().expect("a list").iter();
    let missing = checks.filter(|check| check["status"] == "missing");
    assert_eq!(
        Vec::from_iter(missing.map(|check| &check["name"])),
        ["space"]
    );
    assert_eq!(report["can_run_labs"], false);
}

#[test]
fn an_exam_names_a_read_only_home() {
    let trouble = "mount -t tmpfs -o ro tmpfs $home";
    let ended = run_on_broken_host(trouble, &["exam", "mixed"], "").expect(HOST);
    assert!(ended.stderr.contains("not writable"), "{ended:?}");
}

#[test]
fn unwritable_temporary_directories_are_reported() {
    let trouble = "mount -t tmpfs -o ro tmpfs $home; export TMPDIR=$home";
    let ended = run_on_broken_host(trouble, &["verify", "etcd-health"], "").expect(HOST);
    assert!(ended.stderr.contains("set TMPDIR"), "{ended:?}");
}

#[test]
fn a_full_disk_is_not_graded_as_a_wrong_answer() {
    let ended = run_on_broken_host(
        "mount -t tmpfs -o size=300m tmpfs $home",
        &["start", LAB, "--discard"],
        "cat /dev/zero >/root/filler 2>&1",
    );
    let ended = ended.expect(HOST);
    assert!(
        ended.stderr.contains("is full, so the nodes can't write"),
        "{ended:?}"
    );
    assert!(!ended.stdout.contains("points"), "{ended:?}");
}

#[test]
#[ignore = "needs python3"]
fn only_network_labs_need_nftables() {
    let call = nix::libc::SYS_socket;
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/system/lab/preflight/without_netfilter.py"
    );
    let trouble = format!(r#"exec python3 '{script}' {call} "$0" "$@""#);
    let doctor = run_on_broken_host(&trouble, &["doctor"], "")
        .expect(0)
        .stdout;
    assert!(
        doctor.contains("limited  kernel") && doctor.contains("CONFIG_NF_TABLES"),
        "{doctor}"
    );

    let home = Home::new();
    let start = |shape, script| {
        let lab = home.bare_lab(shape).display().to_string();
        run_on_broken_host(&trouble, &["start", "--discard", &lab], script)
    };
    let refused = start("network = 'ptp'", "").expect(HOST);
    assert!(refused.stderr.contains("CONFIG_NF_TABLES"), "{refused:?}");
    // This lab sets no `network`, but its checks connect to a Service.
    let refused = run_on_broken_host(&trouble, &["start", "first-cluster"], "").expect(HOST);
    assert!(refused.stderr.contains("CONFIG_NF_TABLES"), "{refused:?}");
    let script = "kubectl create deployment web --image=nginx && \
        kubectl rollout status deployment web --timeout=100s && touch /root/none";
    start("workers = 1", script).expect(0);
}
