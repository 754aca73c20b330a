//! What a container sees and may do.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use cri::method::*;
use cri::v1::*;

use super::node::*;
use crate::support::{PROGRAM, program};

type Adjust = fn(&mut ContainerConfig);

fn security(config: &mut ContainerConfig) -> &mut LinuxContainerSecurityContext {
    config
        .linux
        .get_or_insert_default()
        .security_context
        .get_or_insert_default()
}

fn mount<'a>(config: &'a mut ContainerConfig, path: &str) -> &'a mut Mount {
    config.mounts.insert(
        0,
        Mount {
            host_path: "/srv/volume".into(),
            container_path: path.into(),
            ..Default::default()
        },
    );
    &mut config.mounts[0]
}

fn id(value: i64) -> Option<Int64Value> {
    Some(Int64Value { value })
}

const HELPERS: &str = r#"can() { eval "$1" &>/dev/null && echo yes || echo no; }
    field() { sed -n "s/^$1:\s*//p" /proc/self/status; }"#;

/// A setting, a script, and what it prints both as the main process and through exec.
const ROWS: &[(Adjust, &str, &str)] = &[
    (
        |_| {},
        "uname -n; cat /etc/hostname; echo $HOME $PWD; field CapEff; can 'ls /etc/cni'",
        "web web /root / 00000000a80425fb no",
    ),
    (
        |_| {},
        "can 'grep eth0 /proc/net/dev'; can 'touch /own /dev/shm/shared'; can 'chown 101 /own'",
        "no yes yes",
    ),
    (|_| {}, "can 'ls /own'; can 'ls /dev/shm/shared'", "no yes"),
    (
        |c| c.working_dir = "/usr/lib/new".into(),
        "pwd",
        "/usr/lib/new",
    ),
    (
        |c| (security(c).run_as_user, security(c).run_as_group) = (id(1000), id(3000)),
        "id -u; id -g; field CapEff",
        "1000 3000 0000000000000000",
    ),
    (
        |c| security(c).run_as_username = "nobody".into(),
        "id -u",
        "65534",
    ),
    (
        |c| {
            security(c).capabilities = Some(Capability {
                add_capabilities: words(&["NET_ADMIN"]),
                drop_capabilities: words(&["ALL"]),
            })
        },
        "field CapEff; field CapBnd",
        "0000000000001000 0000000000001000",
    ),
    (|c| security(c).no_new_privs = true, "field NoNewPrivs", "1"),
    (
        |c| security(c).seccomp = Some(SecurityProfile::default()),
        "can 'unshare -U true'",
        "no",
    ),
    (
        |c| {
            security(c).readonly_rootfs = true;
            mount(c, "/usr/share/data");
        },
        "for f in /x /etc/hosts /usr/share/x /usr/share/data/x; do can \"touch $f\"; done",
        "no no no yes",
    ),
    (
        |c| {
            mount(c, "/a");
            mount(c, "/a/b").readonly = true;
        },
        "cat /a/b/file; can 'touch /a/b/x'; can 'touch /a/x'",
        "content no yes",
    ),
    (
        |c| {
            security(c).masked_paths = words(&["/proc/version", "/missing"]);
            security(c).readonly_paths = words(&["/tmp"]);
        },
        "wc -c </proc/version; can 'touch /tmp/x'",
        "0 no",
    ),
    // Privileges end at the node: the host's program, devices and kernel stay out of reach.
    (
        |c| security(c).privileged = true,
        "can 'mount -t tmpfs x /tmp'; can 'mknod /tmp/disk b 8 0'; can ': >>/proc/sysrq-trigger'
      can 'mount -o remount,bind,rw /usr/local/lib/kubedrill/kubedrill'",
        "yes no no no",
    ),
];

/// A setting, and the end of the error that it causes.
const REFUSED: &[(Adjust, &str)] = &[
    (
        |c| c.command = words(&["nope"]),
        "exec: \"nope\": executable file not found in $PATH",
    ),
    (|c| c.image = image("redis"), "\"redis\": not found"),
    (|c| c.metadata = None, "must include metadata"),
    (|c| c.devices.push(Empty {}), "doesn't support devices"),
    (
        |c| security(c).run_as_group = id(5),
        "specified without user",
    ),
    (
        |c| security(c).run_as_user = id(1 << 32),
        "no users found for \"4294967296\"",
    ),
    (
        |c| mount(c, "/etc/passwd").readonly = true,
        "to rootfs at \"/etc/passwd\": not a directory",
    ),
];

#[test]
fn settings_apply_to_the_main_process_and_to_exec() {
    on_a_node(|cri| {
        bash("mkdir -p /srv/volume; echo content >/srv/volume/file");
        let pod = cri.run_pod("web");
        for (number, (adjust, script, expected)) in ROWS.iter().enumerate() {
            let script = format!("{HELPERS}; echo $({script}\n)");
            let mut config = container(
                &format!("row{number}"),
                &format!("{script} >/dev/stdout; exec sleep 600"),
            );
            adjust(&mut config);
            let id = cri.run(&pod, config);
            await_output("true", &|| cri.log(&id).ends_with('\n').to_string());
            assert_eq!(cri.log(&id).trim(), *expected, "{script}");
            assert_eq!(cri.exec(&id, &script).trim(), *expected, "{script}");
        }
        for (number, (adjust, expected)) in REFUSED.iter().enumerate() {
            let mut config = container(&format!("refused{number}"), "true");
            adjust(&mut config);
            let error = cri.try_run(&pod, config).expect_err(expected);
            assert!(error.ends_with(expected), "{error}");
        }
    });
}

#[test]
fn shared_pid_namespaces_lose_only_the_processes_of_a_removed_container() {
    on_a_node(|cri| {
        for (mode, first) in [
            (NamespaceMode::Pod, "pause\n".to_owned()),
            (NamespaceMode::Node, bash("cat /proc/1/comm")),
        ] {
            let pod = cri.call(RUN_POD_SANDBOX, &pod(mode.as_str_name(), mode));
            let [a, b] = ["a", "b"].map(|name| cri.run(&pod, container(name, "sleep 600 & wait")));
            assert_eq!(cri.exec(&b, "cat /proc/1/comm"), first);
            let sleepers = || cri.exec(&b, "grep -hsx sleep /proc/[0-9]*/comm");
            await_output("sleep\nsleep\n", &sleepers);
            cri.call(REMOVE_CONTAINER, &a);
            await_output("sleep\n", &sleepers);
            cri.call(REMOVE_POD_SANDBOX, &pod);
        }
        let pod = cri.run_pod("debugged");
        let mut debugger = container("debugger", "tr '\\0' ' ' </proc/1/cmdline");
        let modes = security(&mut debugger)
            .namespace_options
            .get_or_insert_default();
        modes.set_pid(NamespaceMode::Target);
        modes.target_id = cri.run(&pod, container("target", "sleep 600; exit")).id;
        let debugger = cri.run(&pod, debugger);
        assert_eq!(cri.exit(&debugger), "Completed 0");
        assert_eq!(cri.log(&debugger), "bash -c sleep 600; exit \n");
    });
}

#[test]
fn memory_is_measured_and_limited() {
    on_a_node(|cri| {
        let limit = |mib: i64| {
            Some(LinuxContainerResources {
                memory_limit_in_bytes: mib << 20,
                ..Default::default()
            })
        };
        let pod = cri.run_pod("hungry");
        let [small, large] = [8, 64].map(|mib| {
            let mut config = container(&mib.to_string(), "dd if=/dev/zero bs=16M | sleep 600");
            config.linux.get_or_insert_default().resources = limit(mib);
            cri.run(&pod, config)
        });
        assert_eq!(cri.exit(&small), "OOMKilled 137");
        await_output("1", &|| {
            let memory = cri
                .call(CONTAINER_STATS, &large)
                .stats
                .and_then(|stats| stats.memory?.working_set_bytes);
            (memory.expect("still running").value / (16 << 20)).to_string()
        });
        let update = UpdateContainerResourcesRequest {
            container_id: large.id.clone(),
            linux: limit(8),
            ..Default::default()
        };
        cri.call(UPDATE_CONTAINER_RESOURCES, &update);
        assert_eq!(cri.exit(&large), "OOMKilled 137");
    });
}

#[test]
fn tests_pass_with_a_single_mapped_user() {
    const WITHOUT_SUBUIDS: u32 = 65_533;
    let dir = tempfile::tempdir().expect("a directory");
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o777)).expect("chmod");
    let (tests, kubedrill) = (dir.path().join("tests"), dir.path().join("kubedrill"));
    for (from, to) in [
        (std::env::current_exe().expect("this program"), &tests),
        (program(), &kubedrill),
    ] {
        // Written by this process, the copy could be busy when it is executed.
        assert!(
            Command::new("install")
                .arg(from)
                .arg(to)
                .status()
                .expect("install")
                .success()
        );
    }
    let mut command = Command::new("unshare");
    if nix::unistd::geteuid().is_root() {
        command.uid(WITHOUT_SUBUIDS).gid(WITHOUT_SUBUIDS);
    }
    // In this namespace, there is no range to map.
    command.arg("--map-root-user").arg(tests).args([
        "node::runtime::containers::",
        "--skip",
        "single_mapped_user",
    ]);
    let output = command
        .current_dir(&dir)
        .env(PROGRAM, kubedrill)
        .env("TMPDIR", dir.path())
        .output()
        .expect("output");
    let output = text(&output.stdout) + &text(&output.stderr);
    assert!(output.contains("ok. 3 passed"), "{output}");
}
