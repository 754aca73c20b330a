//! A node with the runtime as a unit, and a blocking client for it.

use std::fs;
use std::process::{Command, Stdio};

use cri::method::*;
use cri::v1::*;
use prost::Message;
use sandbox::{Exec, File, NodeSpec, Sandbox, SandboxSpec};
use testkit::{TIMEOUT, ensure};

use crate::support::program;

pub(crate) const SOCKET: &str = "/run/containerd/containerd.sock";

const UNIT: &str =
    "[Service]\nType=notify\nExecStart=/usr/local/bin/containerd\nKillMode=process\n";
const NETWORK: &str = r#"{"cniVersion":"1.0.0","name":"test","plugins":[{"type":"note"}]}"#;
/// A CNI plugin that only records its calls.
const PLUGIN: &str = r#"#!/bin/sh
echo "$CNI_COMMAND $CNI_IFNAME $(stat -fc %t "$CNI_NETNS") $(cat)" >>/run/cni-calls
case $CNI_ARGS in *K8S_POD_NAME=full*) echo '{"code":11,"msg":"no addresses"}'; exit 1; esac
echo '{"ips":[{"address":"10.244.0.7/24"}]}'
"#;

/// A node, seen from the host.
pub(crate) struct Node {
    pub sandbox: Sandbox,
    _dir: tempfile::TempDir,
}

impl Node {
    pub(crate) fn boot(adjust: &dyn Fn(&mut NodeSpec)) -> Node {
        let dir = tempfile::tempdir().expect("a directory");
        let mut spec = SandboxSpec::new(dir.path().join("session"));
        spec.program = program();
        let mut node = NodeSpec::new("node", spec.subnet.host(150));
        node.programs = words(&["containerd", "systemctl", "journalctl"]);
        node.binaries.push((
            "tests".into(),
            std::env::current_exe().expect("this program"),
        ));
        node.files = vec![
            File::new("/etc/systemd/system/containerd.service", UNIT),
            File::new("/etc/cni/net.d/50-test.conflist", NETWORK),
            File::new("/opt/cni/bin/note", PLUGIN).mode(0o755),
        ];
        adjust(&mut node);
        spec.nodes.push(node);
        Node {
            sandbox: Sandbox::start(&spec).expect("a sandbox"),
            _dir: dir,
        }
    }

    /// The output of a script, which is also printed.
    pub(crate) fn bash(&self, script: &str) -> String {
        let mut command = self
            .sandbox
            .command("node", &Exec::bash(format!("exec 2>&1; {script}")))
            .expect("a command");
        let output = text(
            &command
                .stdin(Stdio::null())
                .output()
                .expect("output")
                .stdout,
        );
        println!("{output}");
        output
    }

    /// Runs the current test on the node.
    pub(crate) fn run_this_test(&self) {
        let name = std::thread::current()
            .name()
            .expect("a test's thread")
            .to_owned();
        let output = self.bash(&format!(
            "/usr/local/lib/kubedrill/bin/tests --exact {name} --include-ignored --nocapture || \
             journalctl -u containerd -n 10"
        ));
        assert!(output.contains("ok. 1 passed"));
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.sandbox.stop();
        let _ = sandbox::remove_session(self.sandbox.session_dir());
    }
}

pub(crate) fn is_on_node() -> bool {
    sandbox::container::node_program().is_some()
}

/// Runs a scenario on a new node, and checks that removing its Pods leaves nothing behind.
pub(crate) fn on_a_node(scenario: fn(&Cri)) {
    if !is_on_node() {
        return Node::boot(&|_| {}).run_this_test();
    }
    let cri = Cri::start();
    scenario(&cri);
    Cri::clean_up();
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

#[track_caller]
pub(crate) fn bash(script: &str) -> String {
    let output = Command::new("bash")
        .args(["-ec", script])
        .output()
        .expect("bash");
    assert!(output.status.success(), "{script}: {output:?}");
    text(&output.stdout)
}

/// Waits until `probe` returns `expected`.
#[track_caller]
pub(crate) fn await_output(expected: &str, probe: &dyn Fn() -> String) {
    testkit::eventually(&format!("{expected:?}"), || {
        let found = probe();
        ensure(found == expected, format!("{found:?}"))
    });
}

pub(crate) fn image(name: &str) -> Option<ImageSpec> {
    Some(ImageSpec {
        image: name.into(),
        ..Default::default()
    })
}

pub(crate) fn pod(name: &str, pid: NamespaceMode) -> RunPodSandboxRequest {
    let mut request = RunPodSandboxRequest::default();
    let config = request.config.get_or_insert_default();
    config.metadata.get_or_insert_default().name = name.into();
    config.hostname = name.into();
    config.log_directory = format!("/var/log/pods/{name}");
    let security = config
        .linux
        .get_or_insert_default()
        .security_context
        .get_or_insert_default();
    security.privileged = true;
    security
        .namespace_options
        .get_or_insert_default()
        .set_pid(pid);
    request
}

pub(crate) fn container(name: &str, script: &str) -> ContainerConfig {
    ContainerConfig {
        metadata: Some(ContainerMetadata {
            name: name.into(),
            attempt: 0,
        }),
        image: image("debian"),
        command: words(&["bash", "-c", script]),
        log_path: name.into(),
        ..Default::default()
    }
}

pub(crate) struct Cri {
    executor: tokio::runtime::Runtime,
    pub client: cri::Client,
}

impl Cri {
    pub(crate) fn start() -> Cri {
        bash("systemctl start containerd");
        let cri = Cri::connect();
        cri.pull("debian");
        cri
    }

    pub(crate) fn connect() -> Cri {
        let executor = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build();
        Cri {
            executor: executor.expect("tokio"),
            client: cri::Client::new(SOCKET),
        }
    }

    #[track_caller]
    pub(crate) fn wait<T>(&self, future: impl Future<Output = T>) -> T {
        // Boxed, so that tokio's generic code is compiled once.
        let mut output = None;
        let future: std::pin::Pin<Box<dyn Future<Output = ()>>> =
            Box::pin(async { output = Some(future.await) });
        let _context = self.executor.enter();
        self.executor
            .block_on(tokio::time::timeout(TIMEOUT, future))
            .expect("in time");
        output.expect("finished")
    }

    pub(crate) fn try_call<Q: Message, R: Message + Default>(
        &self,
        method: Method<Q, R>,
        request: &Q,
    ) -> Result<R, String> {
        self.wait(self.client.call(method, request))
            .map_err(|error| error.message().to_owned())
    }

    #[track_caller]
    pub(crate) fn call<Q: Message, R: Message + Default>(
        &self,
        method: Method<Q, R>,
        request: &Q,
    ) -> R {
        self.try_call(method, request).expect("a response")
    }

    pub(crate) fn pull(&self, name: &str) {
        self.call(
            PULL_IMAGE,
            &PullImageRequest {
                image: image(name),
                auth: None,
            },
        );
    }

    pub(crate) fn run_pod(&self, name: &str) -> Id {
        self.call(RUN_POD_SANDBOX, &pod(name, NamespaceMode::Container))
    }

    pub(crate) fn try_run(&self, pod: &Id, config: ContainerConfig) -> Result<Id, String> {
        let id = self.try_call(
            CREATE_CONTAINER,
            &CreateContainerRequest {
                pod_sandbox_id: pod.id.clone(),
                config: Some(config),
                sandbox_config: self::pod("any", NamespaceMode::Container).config,
            },
        )?;
        self.try_call(START_CONTAINER, &id).map(|_| id)
    }

    #[track_caller]
    pub(crate) fn run(&self, pod: &Id, config: ContainerConfig) -> Id {
        self.try_run(pod, config).expect("a container")
    }

    pub(crate) fn status(&self, id: &Id) -> ContainerStatus {
        let request = InspectRequest {
            id: id.id.clone(),
            verbose: false,
        };
        self.call(CONTAINER_STATUS, &request)
            .status
            .expect("a status")
    }

    /// Waits for the exit, and returns its reason and code.
    #[track_caller]
    pub(crate) fn exit(&self, id: &Id) -> String {
        await_output("CONTAINER_EXITED", &|| {
            self.status(id).state().as_str_name().into()
        });
        let status = self.status(id);
        format!("{} {}", status.reason, status.exit_code)
    }

    /// The log's lines, without their prefixes.
    pub(crate) fn log(&self, id: &Id) -> String {
        let log = fs::read_to_string(self.status(id).log_path).expect("a log");
        log.split_inclusive('\n')
            .filter_map(|line| line.splitn(4, ' ').nth(3))
            .collect()
    }

    pub(crate) fn try_exec(&self, id: &Id, argv: &[&str], timeout: i64) -> Result<String, String> {
        let response = self.try_call(
            EXEC_SYNC,
            &ExecSyncRequest {
                container_id: id.id.clone(),
                cmd: words(argv),
                timeout,
            },
        )?;
        Ok(text(&response.stdout) + &text(&response.stderr))
    }

    #[track_caller]
    pub(crate) fn exec(&self, id: &Id, script: &str) -> String {
        self.try_exec(id, &["bash", "-c", script], 0).expect("exec")
    }

    pub(crate) fn clean_up() {
        let cri = Cri::connect();
        for pod in cri.call(LIST_POD_SANDBOX, &Default::default()).items {
            cri.call(REMOVE_POD_SANDBOX, &Id { id: pod.id });
        }
        bash("systemctl stop containerd");
        let leftovers = "grep -E 'containerd|netns' /proc/mounts || true
            find /run /var/lib/containerd/io.* | grep -E '[0-9a-f]{32}' || true
            grep -hsxE 'containerd.*|sleep|pause|nginx' /proc/[0-9]*/comm || true";
        await_output("", &|| bash(leftovers));
    }
}
