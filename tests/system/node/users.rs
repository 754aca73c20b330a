//! `sudo`, `su` and `ssh` for a node's ordinary users. The messages are those of sudo 1.9.13.

use crate::support::nodes::{assert_outputs, bash, sandbox};

/// `as USER COMMAND`, and `rule LINE…` for the user `bob`.
const SETUP: &str = r#"
ln -s /usr/local/lib/kubedrill/kubedrill /usr/local/bin/su
printf '#!/bin/sh\ncd /tmp; su $1 -c "$2"; echo "=$?"\n' >/usr/local/bin/as
printf '#!/bin/sh\nprintf "%%s\\n" "$@" >/etc/sudoers.d/bob\n' >/usr/local/bin/rule
chmod +x /usr/local/bin/as /usr/local/bin/rule
for entry in ada:1001 bob:1002 eve:1003; do
  echo "${entry%:*}:x:${entry#*:}:${entry#*:}::/tmp:/bin/bash" >>/etc/passwd
done
sed -i '/^sudo:/s/$/ada/' /etc/group
"#;

#[track_caller]
fn with_users(rows: &[(&str, &str)]) {
    assert!(sandbox::maps_users(), "only one user can be mapped");
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    assert_eq!(bash(&sandbox, SETUP), "");
    assert_outputs(&sandbox, rows);
}

#[test]
#[ignore = "needs root, or a range in /etc/subuid"]
fn members_of_the_sudo_group_can_become_root() {
    with_users(&[
        ("as ada 'sudo id -un'", "root\n=0"),
        ("as ada 'sudo -u bob id -un'", "bob\n=0"),
        (
            "as ada 'echo in | sudo cat; sudo sh -c \"pwd; exit 7\"'",
            "in\n/tmp\n=7",
        ),
        (
            "as ada 'A=a sudo B=b printenv A B SUDO_USER SUDO_UID'",
            "b\nada\n1001\n=1",
        ),
        (
            "as ada 'A=a sudo -E printenv A; sudo -i pwd'",
            "a\n/root\n=0",
        ),
        (
            "as ada 'sudo su - -c whoami; sudo ssh etcd2 hostname'",
            "root\netcd2\n=0",
        ),
        (
            "as ada 'A=a B=b sudo --preserve-env=B printenv A B'",
            "b\n=1",
        ),
        (
            "as ada 'sudo nothing'",
            "sudo: nothing: command not found\n=1",
        ),
        (
            "as ada 'sudo -l'",
            "commands on etcd1:\n    (ALL : ALL) ALL\n=0",
        ),
        ("as ada 'sudo -u \\#-1 id'", "unknown user #-1"),
        (
            "as ada 'sudo -u \\#4294967295 id'",
            "unknown user #4294967295",
        ),
        ("as ada 'sudo -e /etc/hosts'", "does not support -e\n=1"),
        (
            "as ada 'mkfifo up; sudo sh -c \"echo >up; exec sleep 1000\" & cat up; kill $!; wait $!'",
            "=143",
        ),
        (
            "echo 'whoami >/dev/tty' >/tmp/who; as ada 'script -qec \"sudo sh who\" /dev/null'",
            "root\r\n",
        ),
        ("as eve 'sudo id'", "eve is not in the sudoers file.\n=1"),
        (
            "as eve 'sudo -v'",
            "Sorry, user eve may not run sudo on etcd1.\n=1",
        ),
        (
            "as 4444 'sudo id'",
            "you do not exist in the passwd database\n=1",
        ),
        (
            "as ada 'setpriv --no-new-privs sudo id'",
            "\"no new privileges\" flag is set",
        ),
        // Like a container that has the node's `/run` as a volume.
        (
            "unshare --mount as ada 'sudo id'",
            "does not support sudo in a container\n=1",
        ),
        (
            "as eve 'unshare --map-root-user sudo touch /etc/x'",
            "Permission denied",
        ),
        ("as eve 'systemctl is-system-running'", "running\n=0"),
        ("as eve 'systemctl reboot'", "Access denied\n=1"),
        ("as ada su", "su: Authentication failure\n"),
        (
            "as ada 'ssh etcd2 id'",
            "ada@etcd2: Permission denied (publickey,password).",
        ),
        (
            "as eve 'ssh root@localhost id </dev/zero'",
            "use `sudo ssh`\r\n=255",
        ),
        (
            r#"exec 3<>/dev/tcp/etcd2/22
               echo '{"user":"root","command":"id","tty":false,"term":"","columns":1,"rows":1}' >&3
               grep -a -m1 -o -E 'uid=0|Permission denied' <&3"#,
            "Permission denied",
        ),
    ]);
}

#[test]
#[ignore = "needs root, or a range in /etc/subuid"]
fn sudoers_grants_no_more_than_it_says() {
    with_users(&[
        (
            "rule 'bob ALL=(ALL) NOPASSWD:ALL # all'; as bob 'sudo whoami'",
            "root\n=0",
        ),
        (
            "chmod 666 /etc/sudoers.d/bob; as bob 'sudo id'",
            "writable\nbob is not in the sudoers",
        ),
        (
            "cd /etc/sudoers.d; chmod 440 bob; mv bob bob.old; as bob 'sudo id'",
            "bob is not in the",
        ),
        (
            "rule 'bob etcd2=ALL'; as bob 'sudo id'",
            "bob is not allowed to run sudo on etcd1.\n=1",
        ),
        (
            "rule 'ALL, !eve ALL=ALL'; as bob 'sudo whoami'; as eve 'sudo id'",
            "=0\neve is not in",
        ),
        (
            r"rule 'bob ALL = NOPASSWD: /usr/bin/id -u, /usr/bin/env, \' '(ada) /bin/echo a*, !/bin/echo ab'
              as bob 'sudo id -u; sudo -u ada echo a c'",
            "0\na c\n=0",
        ),
        (
            "as bob 'sudo id'",
            "Sorry, user bob is not allowed to execute '/usr/bin/id' as root on etcd1.\n=1",
        ),
        (
            "as bob 'sudo -u ada id -u'",
            "execute '/usr/bin/id -u' as ada",
        ),
        ("as bob 'sudo -u ada echo ab'", "is not allowed to execute"),
        ("as bob 'sudo -u 1001:0 echo a'", "unknown user 1001:0"),
        ("as bob 'sudo -i'", "execute '/bin/bash' as root"),
        (
            "as bob 'cp /bin/true id; sudo ./id -u'",
            "is not allowed to execute",
        ),
        (
            "as bob 'sudo -E env'",
            "not allowed to preserve the environment\n=1",
        ),
        (
            "as bob 'A=a sudo --preserve-env=A env'",
            "environment variables: A\n=1",
        ),
        (
            "as bob 'sudo LD_PRELOAD=x env'",
            "environment variables: LD_PRELOAD\n=1",
        ),
        ("as bob 'TERM=../x sudo env | grep -c ^TERM='", "0\n=1"),
        (
            "as bob 'sudo -D /root env'",
            "not permitted to use the -D option",
        ),
        ("as bob 'sudo -l id -u; sudo -l ls'", "/usr/bin/id -u\n=1"),
        (
            "rule '' '+ops ALL = ALL'; as ada 'sudo id'",
            "sudo: /etc/sudoers.d/bob:2: kubedrill does not support the name \"+ops\"\n=1",
        ),
        (
            "rule 'bob ALL=NOEXEC: ALL'; as bob 'sudo id'",
            "does not support the tag NOEXEC\n=1",
        ),
        (
            "rule 'Defaults rootpw'; as ada 'sudo id'",
            "does not support the setting rootpw\n=1",
        ),
        (
            "rm /etc/sudoers; as ada 'sudo id'",
            "unable to open /etc/sudoers: No such file",
        ),
    ]);
}
