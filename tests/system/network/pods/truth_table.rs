//! Sends packets between every pair of ten Pods under many policies, and compares what arrives with
//! [`super::specification`]. `KUBEDRILL_POLICY_CASES` sets the number of random cases.
//!
//! The test runs itself again on the lab's router, and from there opens sockets in the Pods' network
//! namespaces. No timeout decides that a packet was dropped: the thread is pinned to one CPU, whose
//! packet queue is first in, first out, so a probe that later traffic has overtaken is gone.

use std::env;
use std::fs::File;
use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::{Duration, Instant};

use kube_api::resources::{NAMESPACES, NETWORK_POLICIES, PODS};
use kube_client::Client;
use nix::sched::{CloneFlags, CpuSet, sched_getcpu, sched_setaffinity, setns};
use sandbox::{NodeProcess, Sandbox};
use serde_json::{Value, json};
use testkit::TIMEOUT;

use super::policies::Generator;
use super::specification::{Connection, Pod};
use crate::support::lab::Lab;

/// Set in the inner run, to the sandbox's directory.
const SANDBOX: &str = "KUBEDRILL_TEST_SANDBOX";
const NODES: [&str; 2] = ["controlplane", "node01"];
const TCP_PORTS: [u16; 3] = [80, 81, 256];
const UDP_PORT: u16 = 80;

/// Name, labels, and the port named `http`. The name starts with the namespace; the nodes alternate.
const LAYOUT: [(&str, &str, u16, &str); 10] = [
    ("red-web", "{app: web, tier: front}", 80, "TCP"),
    ("red-api", "{app: api, tier: front}", 81, "TCP"),
    ("red-db", "{app: db, tier: back}", 256, "TCP"),
    ("red-bare", "{}", 80, "UDP"),
    ("blue-web", "{app: web}", 81, "TCP"),
    ("blue-api", "{app: api, tier: back}", 80, "TCP"),
    ("blue-db", "{app: db}", 80, "UDP"),
    ("green-web", "{app: web, tier: front}", 80, "TCP"),
    ("green-api", "{app: api}", 256, "TCP"),
    ("green-db", "{app: db, tier: back}", 81, "TCP"),
];

#[test]
fn packets_arrive_as_the_specification_says() {
    if let Some(dir) = env::var_os(SANDBOX) {
        let sandbox = Sandbox::attach(dir.as_ref())
            .expect("its state")
            .expect("it runs");
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        return runtime.expect("a runtime").block_on(run_cases(&sandbox));
    }
    let lab = Lab::start("network = 'calico'");
    let mut inner = Command::new(env::current_exe().expect("this program"));
    inner.args(["packets_arrive_as_the_specification_says", "--nocapture"]);
    let output = lab.on_router(inner.env(SANDBOX, lab.sandbox.session_dir()));
    println!("{output}");
    assert!(output.contains(" probes dropped"));
}

async fn run_cases(sandbox: &Sandbox) {
    let kubeconfig = sandbox
        .node_root(NODES[0])
        .join("etc/kubernetes/admin.conf");
    let client = Client::from_kubeconfig(&kubeconfig, "truth-table").expect("a client");
    let pods = create_pods(&client).await;
    let mut wires = Wires::new(sandbox, &pods);
    // The first paragraph has no policies, which also fills the ARP caches.
    let mut cases: Vec<String> = include_str!("policies.txt")
        .split("\n\n")
        .map(String::from)
        .collect();
    let random =
        env::var("KUBEDRILL_POLICY_CASES").map_or(6, |count| count.parse().expect("a number"));
    let mut generator = Generator {
        seed: 17,
        pods: &pods,
    };
    cases.extend((0..random).map(|_| generator.case()));
    let mut cluster = Model {
        client,
        pods,
        policies: Vec::new(),
        created: 0,
    };
    let mut dropped = 0;
    for case in &cases {
        cluster.apply(case).await;
        dropped += wires.check(&cluster, case);
    }
    let probes = cases.len() * LAYOUT.len() * (LAYOUT.len() - 1) * (TCP_PORTS.len() + 1);
    println!(
        "{} policies, {dropped} of {probes} probes dropped",
        cluster.created
    );
    assert!(cluster.created >= 60 && dropped > probes / 4 && dropped < probes * 3 / 4);
}

fn yaml(text: &str) -> Value {
    go::yaml::parse_one(text).expect("YAML")
}

async fn pause(began: Instant, what: &dyn std::fmt::Display) {
    assert!(began.elapsed() < TIMEOUT, "timed out: {what}");
    tokio::time::sleep(Duration::from_millis(30)).await;
}

async fn create_pods(client: &Client) -> Vec<Pod> {
    let (mut pods, began) = (Vec::<Pod>::new(), Instant::now());
    for (index, (name, labels, port, protocol)) in LAYOUT.into_iter().enumerate() {
        let namespace = name.split_once('-').expect("a namespace").0;
        let env = if namespace == "green" { "test" } else { "prod" };
        if pods.iter().all(|pod| pod.namespace != namespace) {
            let object = json!({"metadata": {"name": namespace, "labels": {"env": env}}});
            client
                .create(&NAMESPACES, "", object)
                .await
                .expect("a namespace");
        }
        let pod = Pod {
            name,
            namespace,
            labels: yaml(labels),
            namespace_labels: json!({"env": env, "kubernetes.io/metadata.name": namespace}),
            ports: json!([{"name": "http", "containerPort": port, "protocol": protocol}]),
            address: Ipv4Addr::UNSPECIFIED,
        };
        let container = json!({"name": "c", "image": "registry.k8s.io/pause:3.10.2", "args": [name], "ports": pod.ports});
        let object = json!({
            "metadata": {"name": name, "labels": pod.labels},
            "spec": {"nodeName": NODES[index % 2], "automountServiceAccountToken": false, "containers": [container]},
        });
        // The namespace's service account may not exist yet.
        while let Err(error) = client.create(&PODS, namespace, object.clone()).await {
            pause(began, &error).await;
        }
        pods.push(pod);
    }
    for pod in &mut pods {
        pod.address = loop {
            let status = client
                .get(&PODS, pod.namespace, pod.name)
                .await
                .expect("a Pod")["status"]
                .take();
            match status["podIP"]
                .as_str()
                .filter(|_| status["phase"] == "Running")
            {
                Some(address) => break address.parse().expect("an address"),
                None => pause(began, &status).await,
            }
        };
    }
    pods
}

/// The API, and what has been written to it.
struct Model {
    client: Client,
    pods: Vec<Pod>,
    policies: Vec<Value>,
    created: usize,
}

impl Model {
    async fn apply(&mut self, case: &str) {
        while !case.starts_with("label ")
            && let Some(policy) = self.policies.pop()
        {
            let (namespace, name) = (
                kube_api::object::namespace(&policy),
                kube_api::object::name(&policy),
            );
            self.client
                .delete(&NETWORK_POLICIES, namespace, name, "", "")
                .await
                .expect("a deletion");
        }
        let case = self.pods.iter().fold(case.to_owned(), |case, pod| {
            case.replace(&format!("@{}", pod.name), &pod.address.to_string())
        });
        for line in case.lines().filter(|line| !line.starts_with('#')) {
            match line.split_once(' ').expect("two fields") {
                ("label", rest) => self.label(rest).await,
                (namespace, spec) => {
                    // Some names are as long as the API allows, and some are a prefix of others.
                    let name = "p".repeat([1, 253, 190, 2][self.policies.len()]);
                    let policy = json!({"metadata": {"namespace": namespace, "name": name}, "spec": yaml(spec)});
                    self.client
                        .create(&NETWORK_POLICIES, namespace, policy.clone())
                        .await
                        .expect(line);
                    self.policies.push(policy);
                    self.created += 1;
                }
            }
        }
    }

    async fn label(&mut self, arguments: &str) {
        let (name, changes) = arguments.split_once(' ').expect("a name and labels");
        for pod in &mut self.pods {
            let (path, labels) = match name {
                _ if name == pod.name => (PODS.path(pod.namespace, name), &mut pod.labels),
                _ if name == pod.namespace => {
                    (NAMESPACES.path("", name), &mut pod.namespace_labels)
                }
                _ => continue,
            };
            for (key, value) in yaml(changes).as_object().expect("labels") {
                labels[key] = value.clone();
            }
            self.client
                .patch_path(&path, &json!({"metadata": {"labels": labels}}))
                .await
                .expect("a patch");
        }
    }
}

/// Sockets in the Pods, in the order of [`LAYOUT`].
struct Wires {
    router: File,
    namespaces: Vec<File>,
    /// The paths of the calico-nodes' sockets.
    daemons: Vec<String>,
    inboxes: Vec<UdpSocket>,
    /// The ends of a connection between the nodes, which predates all policies and must survive them.
    fence: [TcpStream; 2],
}

fn enter(namespace: &File) {
    setns(namespace, CloneFlags::CLONE_NEWNET).expect("a network namespace");
}

impl Wires {
    fn new(sandbox: &Sandbox, pods: &[Pod]) -> Self {
        let mut cpus = CpuSet::new();
        cpus.set(sched_getcpu().expect("a CPU")).expect("a CPU");
        sched_setaffinity(nix::unistd::Pid::from_raw(0), &cpus).expect("an affinity");
        let processes = NODES.map(|node| sandbox.node_processes(node).expect("processes"));
        let find = |processes: &[NodeProcess], argv: &[&str]| {
            processes
                .iter()
                .find(|one| one.argv.iter().take(argv.len()).eq(argv))
                .expect("a process")
                .pid
        };
        let daemons = processes.iter().map(|all| {
            format!(
                "/proc/{}/root/run/calico/felix.sock",
                find(all, &["calico-node"])
            )
        });
        let router = File::open("/proc/self/ns/net").expect("a namespace");
        let (mut namespaces, mut inboxes) = (Vec::new(), Vec::new());
        for (index, pod) in pods.iter().enumerate() {
            let pid = find(&processes[index % 2], &["/pause", pod.name]);
            namespaces.push(File::open(format!("/proc/{pid}/ns/net")).expect("a namespace"));
            enter(&namespaces[index]);
            inboxes.push(UdpSocket::bind((pod.address, UDP_PORT)).expect("a port"));
            inboxes[index].set_nonblocking(true).expect("a socket");
        }
        enter(&namespaces[0]);
        let listener = TcpListener::bind((pods[0].address, 9)).expect("a port");
        enter(&namespaces[1]);
        let client = TcpStream::connect_timeout(&(pods[0].address, 9).into(), TIMEOUT)
            .expect("a connection");
        let fence = [client, listener.accept().expect("a connection").0];
        enter(&router);
        Self {
            router,
            namespaces,
            daemons: daemons.collect(),
            inboxes,
            fence,
        }
    }

    fn await_rules(&self) {
        for path in &self.daemons {
            let mut stream = UnixStream::connect(path).expect("calico-node");
            stream.write_all(b"{}\n").expect("a request");
            assert_eq!(std::io::read_to_string(stream).expect("a response"), "ok\n");
        }
    }

    /// Two round trips, which is twice as many hops as any probe and its reply take.
    fn await_packets(&mut self) {
        for (from, to) in [(0, 1), (1, 0), (0, 1), (1, 0)] {
            self.fence[from].write_all(b".").expect("a connection");
            self.fence[to]
                .set_read_timeout(Some(TIMEOUT))
                .expect("a socket");
            self.fence[to]
                .read_exact(&mut [0])
                .expect("an established connection survives");
        }
    }

    /// Returns the number of dropped probes.
    fn check(&mut self, cluster: &Model, case: &str) -> usize {
        self.await_rules();
        let mut dropped = 0;
        for (source, from) in cluster.pods.iter().enumerate() {
            enter(&self.namespaces[source]);
            let (outbox, mut probes) = (
                UdpSocket::bind((from.address, 0)).expect("a port"),
                Vec::new(),
            );
            for (target, to) in cluster
                .pods
                .iter()
                .enumerate()
                .filter(|(target, _)| *target != source)
            {
                outbox
                    .send_to(b".", (to.address, UDP_PORT))
                    .expect("a datagram");
                probes.push((
                    Connection {
                        from,
                        to,
                        protocol: "UDP",
                        port: UDP_PORT,
                    },
                    target,
                    None,
                ));
                for port in TCP_PORTS {
                    let stream =
                        mio::net::TcpStream::connect((to.address, port).into()).expect("a socket");
                    probes.push((
                        Connection {
                            from,
                            to,
                            protocol: "TCP",
                            port,
                        },
                        target,
                        Some(stream),
                    ));
                }
            }
            self.await_packets();
            for (connection, target, stream) in probes {
                let has_arrived = || match &stream {
                    // Nothing listens, so a refusal shows that both the SYN and the reply got through.
                    Some(stream) => stream
                        .take_error()
                        .expect("a socket")
                        .is_some_and(|error| error.kind() == ErrorKind::ConnectionRefused),
                    None => self.inboxes[target]
                        .recv_from(&mut [0])
                        .is_ok_and(|(_, sender)| sender.ip() == from.address),
                };
                let (is_allowed, began) =
                    (connection.is_allowed(&cluster.policies), Instant::now());
                let Connection {
                    to, protocol, port, ..
                } = connection;
                // An allowed packet may be waiting for ARP.
                while has_arrived() != is_allowed {
                    let can_wait = is_allowed && began.elapsed() < TIMEOUT;
                    assert!(
                        can_wait,
                        "{} to {} {port}/{protocol}: expected allowed = {is_allowed} under\n{case}",
                        from.name, to.name
                    );
                    std::thread::sleep(Duration::from_millis(1));
                }
                dropped += usize::from(!is_allowed);
            }
        }
        enter(&self.router);
        dropped
    }
}
