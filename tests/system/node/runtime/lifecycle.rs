//! Starts, stops, crashes, networks and the configuration.

use std::fs;

use cri::method::*;
use cri::v1::*;

use super::node::*;

#[test]
fn a_container_is_logged_stopped_and_announced() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        let mut events = cri
            .wait(cri.client.open(GET_CONTAINER_EVENTS.path, &[]))
            .expect("events");
        let config = container(
            "app",
            "trap 'echo bye; exit 3' TERM; echo hi; sleep 600 & wait",
        );
        let id = cri.run(&pod, config.clone());
        assert!(
            cri.try_run(&pod, config)
                .expect_err("taken")
                .contains("is reserved for")
        );
        await_output("hi\n", &|| cri.log(&id));

        // The image's files stay as long as a container needs them.
        cri.call(
            REMOVE_IMAGE,
            &RemoveImageRequest {
                image: image("debian"),
            },
        );
        assert_eq!(cri.exec(&id, "head -c5 /etc/group"), "root:");
        for (argv, timeout, expected) in [
            (["nope", "1"], 0, "file not found in $PATH"),
            (["sleep", "600"], 1, "timeout 1s exceeded"),
        ] {
            let error = cri.try_exec(&id, &argv, timeout).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
        await_output("sleep\n", &|| {
            cri.exec(&id, "grep -hsx sleep /proc/[0-9]*/comm")
        });

        bash("mv /var/log/pods/web/app{,.1}");
        cri.call(REOPEN_CONTAINER_LOG, &id);
        cri.call(
            STOP_CONTAINER,
            &StopContainerRequest {
                container_id: id.id[..13].into(),
                timeout: 50,
            },
        );
        assert_eq!([cri.exit(&id), cri.log(&id)], ["Error 3", "bye\n"]);
        cri.call(REMOVE_CONTAINER, &id);
        cri.call(REMOVE_CONTAINER, &id);
        assert_eq!(bash("ls /var/lib/containerd/images/trees"), "");
        for kind in ["CREATED", "STARTED", "STOPPED", "DELETED"] {
            let event: ContainerEventResponse =
                cri::decode(&cri.wait(events.receive()).expect(kind)).expect(kind);
            assert_eq!(
                event.container_event_type().as_str_name(),
                format!("CONTAINER_{kind}_EVENT")
            );
            assert_eq!(event.container_id, id.id);
        }
    });
}

#[test]
fn containers_outlive_the_daemon() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        let stays = cri.run(
            &pod,
            container("stays", "echo kept >/file; echo; sleep 600"),
        );
        let exits = cri.run(
            &pod,
            container("exits", "mkfifo /dev/shm/go; echo; cat /dev/shm/go; exit 7"),
        );
        await_output("\n\n", &|| cri.log(&stays) + &cri.log(&exits));
        bash("kill -9 $(systemctl show -p MainPID --value containerd)");
        await_output("failed\n", &|| {
            bash("systemctl is-active containerd || true")
        });
        bash("echo unattended >/run/containerd/*/sandboxes/*/shm/go");
        for _ in 0..2 {
            bash("systemctl restart containerd");
            let cri = Cri::connect();
            assert_eq!(
                [cri.exit(&exits), cri.log(&exits)],
                ["Error 7", "\nunattended\n"]
            );
            assert_eq!(cri.exec(&stays, "cat /file"), "kept\n");
        }

        let cri = Cri::connect();
        assert_eq!(
            cri.exit(&cri.run(&pod, container("next", "true"))),
            "Completed 0"
        );

        // Without its shim a container dies, and new ones start without the launcher.
        let shims = "grep -lsx containerd-shim /proc/[0-9]*/comm | cut -d/ -f3";
        bash(&format!("kill -9 $({shims})"));
        assert_eq!(cri.exit(&stays), "Error 137");
        await_output("", &|| {
            bash("grep -hs '(containerd-shim) [^Z]' /proc/[0-9]*/stat || true")
        });
        assert_eq!(
            cri.exit(&cri.run(&pod, container("new", "true"))),
            "Completed 0"
        );
    });
}

#[test]
fn a_reboot_ends_containers_and_keeps_their_records() {
    if !is_on_node() {
        let node = Node::boot(&|_| {});
        node.run_this_test();
        node.sandbox.reboot("node").expect("reboot");
        return node.run_this_test();
    }
    let cri = Cri::start();
    let Ok(id) = fs::read_to_string("/root/before") else {
        let id = cri
            .run(&cri.run_pod("web"), container("app", "sleep 600"))
            .id;
        // Otherwise the daemon might see the shutdown kill the container.
        bash(&format!(
            "printf {id} >/root/before; systemctl stop containerd"
        ));
        return;
    };
    assert_eq!(cri.exit(&Id { id }), "Unknown 255");
    let pods = cri.call(LIST_POD_SANDBOX, &Default::default()).items;
    assert_eq!(pods[0].state(), PodSandboxState::SandboxNotready);
    Cri::clean_up();
    assert!(bash("cat /run/cni-calls").starts_with("DEL eth0  {"));
}

#[test]
fn networks_come_from_cni_plugins() {
    on_a_node(|cri| {
        let web = cri.run_pod("web");
        let status = cri.call(
            POD_SANDBOX_STATUS,
            &InspectRequest {
                id: web.id.clone(),
                verbose: false,
            },
        );
        assert_eq!(
            status
                .status
                .and_then(|status| status.network)
                .expect("a network")
                .ip,
            "10.244.0.7"
        );
        cri.call(STOP_POD_SANDBOX, &web);
        cri.call(REMOVE_POD_SANDBOX, &web);
        // The number is the type of nsfs.
        assert_eq!(
            bash("cut -d' ' -f1-3 /run/cni-calls"),
            "ADD eth0 6e736673\nDEL eth0 6e736673\n"
        );
        bash(
            "grep 'ADD.*\"name\":\"test\"' /run/cni-calls; grep DEL.*prevResult.*10.244 /run/cni-calls",
        );
        for (damage, expected) in [
            ("true", "plugin type=\"note\" failed (add): no addresses"),
            (
                "rm /opt/cni/bin/note",
                "failed to find plugin \"note\" in path [/opt/cni/bin]",
            ),
            (
                "echo 1 >/etc/cni/net.d/10.conf",
                "cni plugin not initialized",
            ),
            ("rm -r /etc/cni", "cni plugin not initialized"),
        ] {
            bash(damage);
            let error = cri
                .try_call(RUN_POD_SANDBOX, &pod("full", NamespaceMode::Container))
                .expect_err(damage);
            assert!(error.ends_with(expected), "{error}");
        }
        assert_eq!(cri.call(LIST_POD_SANDBOX, &Default::default()).items, []);
        let status = cri
            .call(STATUS, &Default::default())
            .status
            .expect("a status");
        assert_eq!(status.conditions[1].reason, "NetworkPluginNotReady");
    });
}

#[test]
fn the_configuration_is_checked_and_applied() {
    on_a_node(|_| {
        bash("mkdir -p /etc/containerd");
        let write = |config: &str| fs::write("/etc/containerd/config.toml", config).expect("write");
        for (config, expected) in [
            ("", "another containerd is using it"),
            ("root = '/a'\nstate = '/b'", "address already in use"),
            ("\n[plugins", "at row 2 column 9"),
            ("plugins = 1", "cannot decode TOML integer into plugins"),
            ("version = 4", "got `4`"),
        ] {
            write(config);
            let error = bash("! containerd 2>&1");
            assert!(error.contains(expected), "{error}");
        }
        let default = bash("containerd config default");
        let old = "version = 2\n[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]\n\
                   options.SystemdCgroup = true";
        for (config, expected) in [
            (
                "disabled_plugins = ['cri']",
                "unknown service runtime.v1.RuntimeService",
            ),
            (&default, "CGROUPFS"),
            (
                &default.replace("Cgroup = false", "Cgroup = true"),
                "SYSTEMD",
            ),
            (old, "SYSTEMD"),
        ] {
            write(config);
            bash("systemctl reset-failed containerd; systemctl restart containerd");
            match Cri::connect().try_call(RUNTIME_CONFIG, &Empty {}) {
                Ok(config) => assert_eq!(
                    config.linux.expect("Linux").cgroup_driver().as_str_name(),
                    expected
                ),
                Err(error) => assert_eq!(error, expected),
            }
        }
    });
}

/// Prints what Pods cost. `KUBEDRILL_TEST_PODS` sets how many there are.
#[test]
fn pods_start_in_parallel() {
    if !is_on_node() {
        let count = std::env::var("KUBEDRILL_TEST_PODS").unwrap_or("4".into());
        return Node::boot(&|node| {
            node.files
                .push(sandbox::File::new("/root/count", count.clone()))
        })
        .run_this_test();
    }
    let count: usize = bash("cat /root/count").parse().expect("a number");
    let (cri, start) = (Cri::start(), std::time::Instant::now());
    let start_half = |first: usize| {
        for number in (first..count).step_by(2) {
            let mut config = container("app", "exec sleep 600");
            config
                .linux
                .get_or_insert_default()
                .resources
                .get_or_insert_default()
                .memory_limit_in_bytes = 64 << 20;
            cri.run(&cri.run_pod(&format!("pod{number}")), config);
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(|| start_half(0));
        start_half(1);
    });
    println!("{count} Pods in {:?}", start.elapsed());
    let costs = r#"for name in containerd containerd-shim; do
        for dir in $(grep -lsx $name /proc/[0-9]*/comm | xargs dirname); do
            grep Pss_Anon $dir/smaps_rollup
        done | awk -v name=$name '{ kib += $2 } END { print name, kib, "KiB" }'
    done"#;
    println!("{}", bash(costs));
    await_output(&"sleep\n".repeat(count), &|| {
        bash("grep -hsx sleep /proc/[0-9]*/comm || true")
    });
    Cri::clean_up();
}
