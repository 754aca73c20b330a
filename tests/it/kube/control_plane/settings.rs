//! Disruption budgets, volume binding, and other behaviour that cluster operators rely on.

use std::process::{Command, Stdio};

use testkit::{Transcript, wait_until};

use crate::support::control_plane::ControlPlane;
use crate::support::our_command;

const VERSION: &str = "k1.37";

/// Our kubectl, as the administrator.
fn ours(cluster: &ControlPlane, args: &[&str]) -> Command {
    let mut command = our_command("kubectl");
    command
        .args(args)
        .env("KUBECONFIG", cluster.file("admin.conf"))
        .env("HOME", cluster.server.dir());
    command
}

fn deploy(cluster: &ControlPlane, name: &str, replicas: &str) {
    let replicas = format!("--replicas={replicas}");
    cluster.ok(
        VERSION,
        &["create", "deploy", name, "--image=nginx", &replicas],
    );
    let deployment = format!("deploy/{name}");
    cluster.ok(
        VERSION,
        &["rollout", "status", &deployment, "--timeout=120s"],
    );
}

fn allowed(cluster: &ControlPlane, budget: &str) -> String {
    let path = "jsonpath={.status.disruptionsAllowed} {.status.currentHealthy} {.status.desiredHealthy} {.status.expectedPods}";
    cluster.ok(VERSION, &["get", "pdb", budget, "-o", path])
}

/// Lines without the Pods' random suffixes, sorted because evictions run in parallel.
fn masked_lines(text: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(text);
    let masked = text.lines().map(|line| {
        let mut out = Vec::new();
        for word in line.split(' ') {
            let parts: Vec<&str> = word.split('-').collect();
            let pod = parts.len() == 3 && ["free", "kept"].iter().any(|n| parts[0].ends_with(n));
            out.push(if pod {
                format!("{}-POD", parts[0])
            } else {
                word.to_owned()
            });
        }
        out.join(" ")
    });
    let mut lines: Vec<String> = masked.collect();
    lines.sort();
    lines.dedup();
    lines
}

#[test]
fn disruption_budgets_limit_evictions() {
    let theirs: Kubectl = |cluster, args| cluster.command(VERSION, "admin", args);
    testkit::compare("kubectl/drain", [theirs, ours], |kubectl| {
        // On a busy machine, the timeout can expire before the possible evictions have finished.
        let mut timeouts = ["7s", "27s", "87s"].into_iter();
        timeouts
            .find_map(|timeout| drain_with_a_budget(kubectl, timeout))
            .expect("evictions")
    });
}

type Kubectl = fn(&ControlPlane, &[&str]) -> Command;

/// `None` if the timeout was too short for the evictions that the budget allows.
fn drain_with_a_budget(kubectl: Kubectl, timeout: &str) -> Option<Transcript> {
    let cluster = ControlPlane::start();
    deploy(&cluster, "kept", "3");
    let budget = [
        "create",
        "pdb",
        "kept",
        "--selector=app=kept",
        "--min-available=2",
    ];
    cluster.ok(VERSION, &budget);
    wait_until("the budget is counted", || {
        allowed(&cluster, "kept") == "1 3 2 3"
    });
    // The node is full of those that may not go, and has two that may.
    deploy(&cluster, "free", "2");
    // Without a grace period, the kubelet doesn't race with the timeout.
    let flag = format!("--timeout={timeout}");
    let drain = ["drain", "node01", "--grace-period=0", &flag];
    let on_node = |app: &str| {
        let selector = format!("app={app}");
        let path = "jsonpath={.items[*].spec.nodeName}";
        cluster.ok(VERSION, &["get", "pods", "-l", &selector, "-o", path])
    };
    let output = kubectl(&cluster, &drain).output().expect("kubectl runs");
    assert!(!output.status.success());
    if String::from_utf8_lossy(&output.stdout)
        .matches(" evicted\n")
        .count()
        < 3
    {
        return None;
    }
    wait_until("the budget is used up", || {
        allowed(&cluster, "kept") == "0 2 2 3"
    });
    assert_eq!([on_node("free"), on_node("kept")], ["", "node01 node01"]);
    let [out, err] =
        [&output.stdout, &output.stderr].map(|text| masked_lines(text).join("\n") + "\n");

    // A budget that allows everything.
    cluster.ok(
        VERSION,
        &[
            "patch",
            "pdb",
            "kept",
            "-p",
            "{\"spec\":{\"minAvailable\":0}}",
        ],
    );
    wait_until("the budget is recounted", || {
        allowed(&cluster, "kept") == "2 2 0 3"
    });
    cluster.ok(VERSION, &["drain", "node01", "--timeout=120s"]);
    assert_eq!(on_node("kept"), "");
    let answer = testkit::outcome(output.status.code(), &out, &err);
    let [question, answer] = [drain.join(" "), answer].map(|text| text.replace(timeout, "7s"));
    Some(Transcript::of(question, answer))
}

#[test]
fn two_budgets_for_one_pod_are_an_error() {
    let cluster = ControlPlane::start();
    deploy(&cluster, "kept", "2");
    for name in ["one", "two"] {
        cluster.ok(
            VERSION,
            &[
                "create",
                "pdb",
                name,
                "--selector=app=kept",
                "--max-unavailable=1",
            ],
        );
    }
    wait_until("the budgets are counted", || {
        allowed(&cluster, "one") == "1 2 1 2" && allowed(&cluster, "two") == "1 2 1 2"
    });
    let error = cluster.err(VERSION, &["drain", "node01", "--timeout=120s"]);
    assert!(
        error.contains("This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."),
        "{error}"
    );
}

#[test]
fn an_interrupted_run_removes_its_pod() {
    let cluster = ControlPlane::start();
    cluster.ok(VERSION, &["cordon", "node01"]);
    let args = [
        "run",
        "tmp",
        "--image=etcd:3.5.16-0",
        "--rm",
        "-i",
        "--",
        "etcd",
        "--version",
    ];
    let waiting = ours(&cluster, &args)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("kubectl starts");
    wait_until("the Pod is there", || {
        cluster
            .kubectl(VERSION, &["get", "pod", "tmp"])
            .status
            .success()
    });
    wait_until("kubectl handles SIGINT", || {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", waiting.id())).expect("it runs");
        let caught = status
            .lines()
            .find_map(|line| line.strip_prefix("SigCgt:\t"));
        u64::from_str_radix(caught.expect("a mask"), 16).expect("a number") & 0b10 != 0
    });
    let id = i32::try_from(waiting.id()).expect("a process");
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(id), nix::sys::signal::SIGINT)
        .expect("it runs");
    let done = waiting.wait_with_output().expect("kubectl ends");
    assert_eq!(done.status.code(), Some(130));
    assert_eq!(
        String::from_utf8_lossy(&done.stdout),
        "pod \"tmp\" deleted from default namespace\n"
    );
    wait_until("the Pod is gone", || {
        !cluster
            .kubectl(VERSION, &["get", "pod", "tmp"])
            .status
            .success()
    });
}

#[test]
fn minor_behaviours_match_a_real_cluster() {
    let cluster = ControlPlane::start();
    // Anonymous users may read the version, and nothing else.
    let version = cluster.ok(
        VERSION,
        &["get", "--raw", "/version", "--as=system:anonymous"],
    );
    assert!(version.contains("\"gitVersion\""), "{version}");
    cluster.err(
        VERSION,
        &["get", "--raw", "/metrics", "--as=system:anonymous"],
    );
    // Every name that is shown has a value.
    let metrics = cluster.ok(VERSION, &["get", "--raw", "/metrics"]);
    assert!(
        metrics.contains("apiserver_storage_objects{resource=\"nodes\"} 1\n"),
        "{metrics}"
    );
    assert!(
        metrics.contains("\nprocess_start_time_seconds "),
        "{metrics}"
    );
    for name in metrics
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE "))
    {
        let name = name.split(' ').next().unwrap_or_default();
        let has = |line: &str| {
            line.strip_prefix(name)
                .is_some_and(|r| r.starts_with(['{', ' ']))
        };
        assert!(metrics.lines().any(has), "{name}");
    }
    // A Pod's events are listed in order.
    cluster.ok(VERSION, &["run", "web", "--image=nginx"]);
    cluster.ok(
        VERSION,
        &["wait", "--for=condition=Ready", "pod/web", "--timeout=120s"],
    );
    let event = "{\"apiVersion\":\"v1\",\"kind\":\"Event\",\"metadata\":{\"name\":\"a.1\"},\"involvedObject\":{\"kind\":\"Pod\",\"name\":\"web\",\"namespace\":\"default\",\"uid\":\"UID\"},\"reason\":\"Pulled\",\"type\":\"Normal\",\"firstTimestamp\":\"2020-01-01T00:00:00Z\",\"lastTimestamp\":\"2020-01-01T00:00:00Z\",\"count\":1}";
    let uid = cluster.ok(
        VERSION,
        &["get", "pod", "web", "-o", "jsonpath={.metadata.uid}"],
    );
    let file = cluster.write("event.json", &event.replace("UID", &uid));
    cluster.ok(VERSION, &["create", "-f", &file]);
    wait_until("the scheduler has sent its event", || {
        cluster
            .ok(VERSION, &["get", "events"])
            .contains("Successfully assigned")
    });
    for kubectl in [
        cluster.command(VERSION, "admin", &["describe", "pod", "web"]),
        ours(&cluster, &["describe", "pod", "web"]),
    ] {
        let mut kubectl = kubectl;
        let described = kubectl.output().expect("kubectl runs").stdout;
        let described = String::from_utf8_lossy(&described).into_owned();
        let scheduled = described.find("default-scheduler  Successfully assigned");
        assert!(
            scheduled.is_some_and(|at| described.find("Pulled").is_some_and(|p| at < p)),
            "{described}"
        );
    }
    // Requests default to the limits.
    let limits = cluster.write(
        "limits.yaml",
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: small}\nspec: {limits: [{type: Container, default: {cpu: 200m}}]}\n",
    );
    cluster.ok(VERSION, &["create", "-f", &limits]);
    let path = "jsonpath={.spec.limits[0].defaultRequest.cpu}";
    assert_eq!(
        cluster.ok(VERSION, &["get", "limitrange", "small", "-o", path]),
        "200m"
    );
}

#[test]
fn claims_are_bound_to_matching_volumes() {
    let cluster = ControlPlane::start();
    let volume = |name: &str, size: &str, class: &str| {
        format!(
            "apiVersion: v1\nkind: PersistentVolume\nmetadata: {{name: {name}}}\nspec: {{capacity: {{storage: {size}}}, accessModes: [ReadWriteOnce], storageClassName: '{class}', hostPath: {{path: /srv}}}}\n---\n"
        )
    };
    let claim = |name: &str, size: &str, class: &str| {
        format!(
            "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: {name}}}\nspec: {{accessModes: [ReadWriteOnce], storageClassName: '{class}', resources: {{requests: {{storage: {size}}}}}}}\n---\n"
        )
    };
    let class = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: local}\nprovisioner: kubernetes.io/no-provisioner\nvolumeBindingMode: WaitForFirstConsumer\n---\n";
    let volumes = [
        class.to_owned(),
        volume("large", "5Gi", ""),
        volume("small", "1Gi", ""),
        volume("later", "1Gi", "local"),
    ];
    let file = cluster.write("volumes.yaml", &volumes.concat());
    cluster.ok(VERSION, &["apply", "-f", &file]);
    // The controller picks the best of the volumes that it has seen.
    let available = "--for=jsonpath={.status.phase}=Available";
    cluster.ok(
        VERSION,
        &["wait", "pv", "--all", available, "--timeout=120s"],
    );
    let claims = [
        claim("data", "1Gi", ""),
        claim("huge", "50Gi", ""),
        claim("lazy", "1Gi", "local"),
    ];
    let file = cluster.write("claims.yaml", &claims.concat());
    cluster.ok(VERSION, &["apply", "-f", &file]);
    let rows = |what: &str, columns: &[usize]| {
        let text = cluster.ok(VERSION, &["get", what, "--no-headers"]);
        let shown = text.lines().map(|line| {
            let cells: Vec<&str> = line.split_whitespace().collect();
            let cells = columns.iter().filter_map(|at| cells.get(*at).copied());
            cells.collect::<Vec<_>>().join(" ")
        });
        shown.collect::<Vec<_>>()
    };
    let state = || rows("pvc", &[0, 1, 2]);
    wait_until("the claim is bound", || state()[0] == "data Bound small");
    assert!(state()[1].starts_with("huge Pending"));
    assert!(state()[2].starts_with("lazy Pending"));
    wait_until("the volumes have their states", || {
        rows("pv", &[0, 4]) == ["large Available", "later Available", "small Bound"]
    });
    for (claim, why) in [
        (
            "huge",
            "no persistent volumes available for this claim and no storage class is set",
        ),
        (
            "lazy",
            "waiting for first consumer to be created before binding",
        ),
    ] {
        wait_until("it is told why it waits", || {
            cluster
                .ok(VERSION, &["describe", "pvc", claim])
                .contains(why)
        });
    }
    // The first Pod that uses it, placed on a node.
    let pod = cluster.write(
        "pod.yaml",
        "apiVersion: v1\nkind: Pod\nmetadata: {name: user}\nspec: {containers: [{name: a, image: nginx}], volumes: [{name: v, persistentVolumeClaim: {claimName: lazy}}]}\n",
    );
    cluster.ok(VERSION, &["apply", "-f", &pod]);
    wait_until("the other claim is bound", || {
        state()[2] == "lazy Bound later"
    });
    cluster.ok(VERSION, &["delete", "pod", "user"]);
    cluster.ok(VERSION, &["delete", "pvc", "data"]);
    wait_until("the volume is free of its claim", || {
        rows("pv", &[0, 4])[2] == "small Released"
    });
}
