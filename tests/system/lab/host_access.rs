//! Reaching a lab from the host: `kubeconfig`, `forward`, `cp`, and what the desk shows of it.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::{fs, process};

use serde_json::{Value, json};
use testkit::{ensure, eventually, wait_until};

use crate::support::{Ended, Home, Running, SHELL_WAITS, peer, run};

/// The lab `bare`, which runs until its script's input ends.
struct Lab {
    script: Running,
    home: Home,
}

impl Lab {
    fn start(shape: &str, adjust: fn(&mut Command)) -> Self {
        let home = Home::new();
        let mut start = home.kubedrill(["start", "--discard"]);
        adjust(start.arg(home.bare_lab(shape)));
        let mut script = Running::start(&mut start);
        script.send("echo script' runs'\n");
        script.await_text("script runs");
        Self { script, home }
    }

    #[track_caller]
    fn kubedrill(&self, line: &str) -> Ended {
        let mut command = self.home.kubedrill(line.split(' '));
        run(command.current_dir(self.home.path()), "")
    }

    #[track_caller]
    fn on_node(&self, script: &str) -> String {
        let script = format!("{SHELL_WAITS}\nset -e\n{script}");
        let ended = run(&mut self.home.kubedrill(["shell"]), &script);
        ended.expect(0).stdout
    }

    /// Sends one of the desk's requests.
    fn ask(&self, request: &Value) -> Value {
        let socket = self.home.sessions().join("bare/grader/host.sock");
        let mut stream = UnixStream::connect(socket).expect("it listens");
        writeln!(stream, "{request}").expect("it reads");
        let mut line = String::new();
        BufReader::new(stream).read_line(&mut line).expect("a line");
        serde_json::from_str(&line).expect("JSON")
    }

    /// Repeats a request until its answer fits: on a busy machine, the lab gives up early.
    #[track_caller]
    fn await_answer(&self, request: Value, fits: impl Fn(&Value) -> bool) -> Value {
        eventually(&request.to_string(), || {
            let answer = self.ask(&request);
            ensure(!answer["Ok"].is_null() && fits(&answer["Ok"]), &answer)?;
            Ok(answer["Ok"].clone())
        })
    }

    #[track_caller]
    fn answer(&self, request: Value) -> Value {
        self.await_answer(request, |_| true)
    }
}

/// One field of each item, joined by spaces.
fn column(items: &Value, field: &str) -> String {
    let items = items.as_array().expect("a list").iter();
    let cells = items.map(|item| item[field].to_string().replace('"', ""));
    Vec::from_iter(cells).join(" ")
}

const ETCDCTL: &str = "cd /etc/kubernetes/pki/etcd
    e() { etcdctl --command-timeout 1h --cacert ca.crt --cert server.crt --key server.key \"$@\"; }";

#[test]
fn the_host_reaches_a_running_lab() {
    let lab = Lab::start("", |_| ());
    lab.on_node(
        "until_ok 'kubectl get serviceaccount default'
         kubectl run web --image nginx
         until_ok 'kubectl exec web -- true'",
    );
    let api_port = kubectl_works_on_the_host(&lab);
    let (forward, port) = a_port_is_forwarded(&lab);
    files_are_copied(&lab);
    a_failed_copy_leaves_nothing(&lab);
    keys_and_their_history_are_shown(&lab);
    the_picture_follows_failures(&lab);

    let Lab { script, home } = lab;
    run(&mut home.kubedrill(["stop"]), "").expect(0);
    script.wait();
    assert!(forward.wait().expect(0).stderr.contains("has stopped"));
    for port in [api_port, port] {
        assert!(TcpStream::connect(("127.0.0.1", port)).is_err());
    }
}

fn kubectl_works_on_the_host(lab: &Lab) -> u16 {
    let port = testkit::free_port();
    let config = lab.kubedrill(&format!("kubeconfig bare --port {port}"));
    let config = config.expect(0).stdout;
    assert_eq!(lab.kubedrill("kubeconfig").expect(0).stdout, config);
    assert!(config.contains(&format!("https://127.0.0.1:{port}\n")));
    assert!(!config.contains("insecure"), "{config}");
    assert!(TcpStream::connect(("127.0.0.2", port)).is_err());
    let file = lab.home.path().join("kubeconfig");
    fs::write(&file, config).expect("a file");
    let kubectl = |line: &str| {
        let mut command = peer("k1.37/kubectl");
        command
            .env("KUBECONFIG", &file)
            .env("HOME", lab.home.path());
        command.args(line.split(' '));
        command
    };
    let echoed = run(&mut kubectl("exec -i web -- cat"), "through");
    assert_eq!(echoed.expect(0).stdout, "through");
    let mut watch = Running::start(&mut kubectl("get namespaces --watch"));
    watch.await_text("kube-system");
    run(&mut kubectl("create namespace watched"), "").expect(0);
    watch.await_text("watched");
    port
}

fn a_port_is_forwarded(lab: &Lab) -> (Running, u16) {
    let port = testkit::free_port();
    let args = ["forward", "node01:8080", "--port", &port.to_string()];
    let mut forward = Running::start(&mut lab.home.kubedrill(args));
    forward.await_text(&format!("127.0.0.1:{port} to node01:8080"));
    let get = || {
        let mut stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.write_all(b"GET / HTTP/1.0\r\n\r\n")?;
        std::io::read_to_string(stream)
    };
    assert_eq!(get().unwrap_or_default(), "");
    forward.await_text("Connection refused");
    lab.on_node(
        r#"kubectl run open --image busybox --overrides '{"spec": {"hostNetwork": true}}' \
             -- sh -c 'mkdir /www; echo served >/www/index.html; httpd -f -p 8080 -h /www'"#,
    );
    wait_until("the page", || {
        get().is_ok_and(|page| page.contains("served"))
    });
    for (line, status, message) in [
        ("forward bare nowhere:80", 2, "choose from controlplane"),
        ("forward bare controlplane:0", 2, "from 1 to 65535"),
        (
            &format!("forward controlplane:80 --port {port}"),
            5,
            "listen",
        ),
    ] {
        let stderr = lab.kubedrill(line).expect(status).stderr;
        assert!(stderr.contains(message), "{line}: {stderr}");
    }
    (forward, port)
}

fn files_are_copied(lab: &Lab) {
    let path = |name: &str| lab.home.path().join(name);
    let bytes = Vec::from_iter((0..=u8::MAX).cycle().take(300_000));
    fs::create_dir_all(path("tree/empty")).expect("a directory");
    fs::write(path("tree/a b"), &bytes).expect("a file");
    fs::set_permissions(path("tree/a b"), fs::Permissions::from_mode(0o755)).expect("a mode");
    symlink("/etc/hostname", path("tree/link")).expect("a link");
    for _ in 0..2 {
        lab.kubedrill("cp tree controlplane:").expect(0);
    }
    let found = lab.on_node("ls -A tree; stat -c '%U %a %s' 'tree/a b'; ls -a | grep -c cp || :");
    assert_eq!(found, "a b\nempty\nlink\nroot 755 300000\n0\n");

    let copied = lab.kubedrill("cp controlplane:/root/tree back").expect(0);
    assert!(copied.stderr.contains("tree/link is a link"), "{copied:?}");
    assert!(fs::read(path("back/a b")).expect("a copy") == bytes);
    assert!(path("back/empty").is_dir() && !path("back/link").is_symlink());
    // A link that is named is followed, inside the node.
    lab.kubedrill("cp controlplane:tree/link back").expect(0);
    let name = fs::read_to_string(path("back/link")).expect("a copy");
    assert_eq!(name, "controlplane\n");
}

fn a_failed_copy_leaves_nothing(lab: &Lab) {
    let dir = lab.home.path().join("target");
    fs::create_dir(&dir).expect("a directory");
    let is_empty = || fs::read_dir(&dir).expect("a directory").next().is_none();
    for (line, status, message) in [
        ("cp controlplane:missing target", 5, "missing"),
        ("cp controlplane:/dev/null target", 5, "neither"),
        ("cp controlplane:/root/.. target", 2, "name"),
        ("cp tree controlplane:/no/where", 5, "directory"),
        ("cp tree controlplane:/etc/passwd", 5, "non-directory"),
        ("cp missing controlplane:", 5, "missing"),
        ("cp tree target", 2, "exactly one"),
    ] {
        let stderr = lab.kubedrill(line).expect(status).stderr;
        assert!(stderr.contains(message) && is_empty(), "{line}: {stderr}");
    }
    // This node's tar stalls after the start of an archive, or after all that is read of it.
    for stall in [
        "| head -c 20000; sleep 1d",
        "; head -c 70000 /dev/zero; touch /tmp/sent; sleep 1d",
    ] {
        lab.on_node(&format!(
            "printf '#!/bin/sh\\n/bin/tar \"$@\" {stall}\\n' >/usr/local/bin/tar
             chmod +x /usr/local/bin/tar"
        ));
        let copy = Running::start(lab.home.kubedrill(["cp", "controlplane:tree"]).arg(&dir));
        wait_until("the start of the copy", || !is_empty());
        if stall.contains("/tmp/sent") {
            lab.on_node("until_ok 'test -e /tmp/sent'");
        }
        copy.signal("TERM");
        assert!(copy.wait().expect(5).stderr.contains("interrupted") && is_empty());
    }
}

fn keys_and_their_history_are_shown(lab: &Lab) {
    lab.on_node(&format!(
        "{ETCDCTL}; e put /t/k one; e put /t/k two; e del /t/k; e put /t/k three
         for batch in $(seq 11); do
           {{ echo; seq -f \"put /t/many/$batch-%g v\" 100; echo; echo; }} | e txn
         done
         e put /t/z last"
    ));
    let top = lab.answer(json!({"Keys": {"prefix": "/t/", "directories": true}}));
    assert_eq!(column(&top["entries"], "key"), "/t/k null /t/z");
    assert_eq!(column(&top["entries"], "count"), "null 1100 null");
    assert_eq!((&top["count"], &top["next"]), (&json!(1102), &Value::Null));
    let (mut keys, mut from) = (Vec::new(), json!(""));
    while !from.is_null() {
        let page = lab.answer(json!({"Keys": {"prefix": "/t/", "from": from}}));
        keys.extend(column(&page["entries"], "key").split(' ').map(String::from));
        from = page["next"].clone();
    }
    assert!(keys.len() == 1102 && keys.is_sorted_by(|a, b| a < b));

    let history =
        |revision: &Value| lab.answer(json!({"History": {"key": "/t/k", "revision": revision}}));
    let now = history(&Value::Null);
    assert_eq!(
        column(&now["changes"], "kind"),
        "created deleted updated created"
    );
    assert_eq!(now["value"]["text"], "three");
    assert_eq!(
        history(&now["changes"][1]["revision"])["value"],
        Value::Null
    );
    assert_eq!(
        history(&now["changes"][2]["revision"])["value"]["text"],
        "two"
    );
    let revision = &now["source"]["revision"];
    lab.on_node(&format!("{ETCDCTL}; e compact --physical {revision}"));
    let later = history(&now["changes"][0]["revision"]);
    assert_eq!(column(&later["changes"], "kind"), "created");
    assert_eq!(
        (&later["compacted"], &later["value"]),
        (revision, &now["value"])
    );

    let pod = &lab.answer(json!({"History": {"key": "/registry/pods/default/web"}}))["value"];
    assert_eq!(pod["encoding"], "protobuf");
    assert!(
        pod["text"]
            .as_str()
            .expect("text")
            .contains("image: nginx\n")
    );
}

fn the_picture_follows_failures(lab: &Lab) {
    let has_web = |cluster: &Value| {
        let web = json!({
            "namespace": "default", "name": "web", "node": "node01", "status": "Running",
            "ready": "1/1", "restarts": 0, "key": "/registry/pods/default/web",
        });
        cluster["pods"]
            .as_array()
            .is_some_and(|pods| pods.contains(&web))
    };
    let healthy = lab.await_answer(json!("Cluster"), |cluster| {
        has_web(cluster) && cluster["nodes"][0]["is_api_ready"] == true
    });
    assert_eq!(column(&healthy["nodes"], "status"), "Ready Ready");
    assert_eq!(column(&healthy["members"], "health"), "healthy");
    assert_eq!(healthy["members"][0]["status"]["is_leader"], true);

    lab.on_node("mv /etc/kubernetes/manifests/kube-apiserver.yaml /root");
    lab.await_answer(json!("Cluster"), |cluster| {
        has_web(cluster) && cluster["nodes"][0]["is_api_ready"].is_null()
    });
    lab.on_node("mv /etc/kubernetes/manifests/etcd.yaml /root");
    let down = lab.await_answer(json!("Cluster"), |cluster| {
        column(&cluster["members"], "health") == "down"
    });
    let error = down["objects_error"].as_str().expect("an error");
    assert!(error.starts_with("no etcd member answers"), "{error}");
    assert!(lab.ask(&json!({"Keys": {}}))["Err"].is_object());
}

#[test]
fn a_lab_that_is_being_graded_refuses() {
    // As `grade` and `verify` start their runs.
    let lab = Lab::start("control_planes = 0\netcd = 1", |start| {
        start.env("KUBEDRILL_PARENT", process::id().to_string());
    });
    for line in ["kubeconfig", "forward etcd1:2379", "cp etcd1:/etc/passwd ."] {
        let stderr = lab.kubedrill(line).expect(2).stderr;
        assert!(stderr.contains("being graded"), "{line}: {stderr}");
    }
    for request in [json!("Cluster"), json!({"Keys": {}})] {
        assert!(lab.ask(&request)["Err"]["Refused"].is_string());
    }
    assert!(!lab.home.path().join("passwd").exists());
}

#[test]
fn bash_completes_commands_options_and_names() {
    let home = Home::new();
    let script = run(&mut home.kubedrill(["completion", "bash"]), "").expect(0);
    for (words, expected) in [
        ("kubec", "kubeconfig"),
        ("start etcd-backup-r", "etcd-backup-restore"),
        ("shell --lab etcd-backup-r", "etcd-backup-restore"),
        ("check --format j", "json"),
    ] {
        let complete = format!(
            "{}\nCOMP_WORDS=(kubedrill {words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
             _kubedrill kubedrill ${{COMP_WORDS[-1]}} ${{COMP_WORDS[-2]}}; echo -n ${{COMPREPLY[@]}}",
            script.stdout
        );
        assert_eq!(
            run(&mut Command::new("bash"), &complete).expect(0).stdout,
            expected
        );
    }
}
