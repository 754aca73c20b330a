//! Either API server on an etcd of its own, without controllers, and a client for it.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};

use net::http::{Body, Channel, Incoming, Keepalive};
use net::tls::{self, Trust};
use regex_lite::Regex;
use serde_json::Value;
use testkit::{TIMEOUT, ensure, eventually};

use crate::support::certificates::Certificates;
use crate::support::endpoint::url;
use crate::support::member::Member;
use crate::support::side::Side;
use crate::support::{Running, free_port, our_command};

/// The default user of a [`Request`].
pub const ADMIN: &str = "admin system:masters";

const FLAGS: &[&str] = &[
    "--advertise-address=192.0.2.1",
    "--allow-privileged=true",
    "--authorization-mode=Node,RBAC",
    "--bind-address=127.0.0.1",
    "--client-ca-file=ca.crt",
    "--enable-admission-plugins=NodeRestriction",
    "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
    "--service-account-key-file=sa.pub",
    "--service-account-signing-key-file=sa.key",
    "--service-cluster-ip-range=10.96.0.0/12",
    "--tls-cert-file=apiserver.crt",
    "--tls-private-key-file=apiserver.key",
];

/// How a server differs from kubeadm's.
#[derive(Default)]
pub struct Setup<'a> {
    /// Each `--name=value` replaces the default flag of that name, and `--name` removes it.
    pub flags: &'a [&'a str],
    /// Names and contents of files in the server's working directory.
    pub files: &'a [(&'a str, &'a str)],
}

#[derive(Clone)]
pub struct Request {
    pub method: String,
    pub path: String,
    /// `NAME` or `NAME GROUP` for the client certificate; empty sends none.
    pub user: String,
    /// Later headers replace the defaults of `Content-Type` and `User-Agent`.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Request {
    /// A request of [`ADMIN`]. The methods `MERGE`, `STRATEGIC`, `JSONPATCH` and `APPLY` stand for
    /// `PATCH` with that media type; other bodies are sent as JSON.
    pub fn new(method: &str, path: &str, body: impl Into<Vec<u8>>) -> Self {
        let (method, media_type) = match method {
            "MERGE" => ("PATCH", "merge-patch+json"),
            "STRATEGIC" => ("PATCH", "strategic-merge-patch+json"),
            "JSONPATCH" => ("PATCH", "json-patch+json"),
            "APPLY" => ("PATCH", "apply-patch+yaml"),
            method => (method, "json"),
        };
        Self {
            method: method.into(),
            path: path.into(),
            user: ADMIN.into(),
            headers: vec![
                ("content-type".into(), format!("application/{media_type}")),
                ("user-agent".into(), "test/1".into()),
            ],
            body: body.into(),
        }
    }

    pub fn to_http(&self) -> http::Request<Body> {
        let request = http::Request::builder().method(self.method.as_str());
        let request = request.uri(&self.path).body(self.body.clone().into());
        let mut request = request.unwrap_or_else(|error| panic!("{}: {error}", self.path));
        for (name, value) in &self.headers {
            let name: http::HeaderName = name.parse().expect("a header name");
            if name == "content-type" || name == "user-agent" {
                request.headers_mut().remove(&name);
            }
            let value = value.parse().expect("a header value");
            request.headers_mut().append(name, value);
        }
        request
    }
}

pub struct Response {
    pub status: u16,
    pub headers: http::HeaderMap,
    pub body: Vec<u8>,
}

impl Response {
    /// The body; null if it isn't JSON.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }
}

/// A running API server. It is killed when dropped.
pub struct Server {
    pub process: Running,
    pub port: u16,
    pub runtime: tokio::runtime::Runtime,
    channels: Mutex<HashMap<String, Arc<Channel>>>,
    side: Side,
    command: Command,
    shared: Arc<Shared>,
}

/// What the API servers of one cluster share.
struct Shared {
    etcd: Mutex<Member>,
    certificates: Certificates,
    directory: tempfile::TempDir,
}

impl Server {
    /// Starts our etcd and an API server, and waits until that is ready.
    pub fn start(side: Side, setup: &Setup<'_>) -> Self {
        Self::start_on(Side::Ours, side, setup)
    }

    /// Like [`Self::start`], with a choice of etcd.
    pub fn start_on(etcd: Side, side: Side, setup: &Setup<'_>) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let shared = Shared {
            etcd: Mutex::new(Member::start_once(etcd, &["--unsafe-no-fsync"])),
            certificates: Certificates::for_kubernetes(directory.path()),
            directory,
        };
        Self::join(Arc::new(shared), side, command(side), setup)
    }

    /// Starts another API server on the same etcd.
    pub fn another(&self, setup: &Setup<'_>) -> Self {
        self.beside(command(self.side), setup)
    }

    /// Like [`Self::another`], with a choice of program.
    pub fn beside(&self, program: Command, setup: &Setup<'_>) -> Self {
        Self::join(Arc::clone(&self.shared), self.side, program, setup)
    }

    fn join(shared: Arc<Shared>, side: Side, mut command: Command, setup: &Setup<'_>) -> Self {
        for (name, text) in setup.files {
            fs::write(shared.directory.path().join(name), text).expect("a file");
        }
        let replaced = |default: &str| {
            let name = default.split('=').next();
            setup
                .flags
                .iter()
                .any(|flag| flag.split('=').next() == name)
        };
        let is_default = |name: &str| {
            FLAGS
                .iter()
                .any(|flag| flag.split('=').next() == Some(name))
        };
        let port = free_port();
        command
            .current_dir(&shared.directory)
            .arg(format!(
                "--etcd-servers={}",
                url(shared.etcd.lock().expect("no panic while held").client)
            ))
            .arg(format!("--secure-port={port}"))
            .args(FLAGS.iter().filter(|flag| !replaced(flag)))
            .args(
                setup
                    .flags
                    .iter()
                    .filter(|flag| flag.contains('=') || !is_default(flag)),
            );
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build();
        let mut server = Self {
            process: Running::start(&mut command),
            port,
            runtime: runtime.expect("a runtime"),
            channels: Mutex::default(),
            side,
            command,
            shared,
        };
        server.await_ready();
        server
    }

    fn await_ready(&mut self) {
        self.process.await_text("Serving securely on");
        for path in ["/readyz", "/api/v1/namespaces/default/services/kubernetes"] {
            self.until(&Request::new("GET", path, ""), &|got| got.status == 200);
        }
    }

    /// Kills the API server, and starts it again on the same port.
    pub fn restart(&mut self) {
        self.process.kill();
        self.channels = Mutex::default();
        self.process = Running::start(&mut self.command);
        self.await_ready();
    }

    pub fn certificates(&self) -> &Certificates {
        &self.shared.certificates
    }

    pub fn etcd(&self) -> MutexGuard<'_, Member> {
        self.shared.etcd.lock().expect("no panic while held")
    }

    /// The keys in etcd that start with `prefix`, as etcdctl prints them.
    pub fn keys(&self, prefix: &str) -> String {
        self.etcd()
            .etcdctl(&["get", prefix, "--prefix", "--keys-only"])
    }

    /// The server's working directory, with the files of [`Certificates::for_kubernetes`].
    pub fn dir(&self) -> &Path {
        self.shared.directory.path()
    }

    /// A file in the server's working directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.shared.directory.path().join(name)
    }

    /// Writes a kubeconfig for a [`Request::user`], and returns its path.
    pub fn kubeconfig(&self, user: &str) -> PathBuf {
        let name = user.replace([' ', ':'], "-");
        let [pem, path] = ["pem", "conf"].map(|ending| self.file(&format!("{name}.{ending}")));
        fs::write(&pem, self.shared.certificates.sign(user).concat()).expect("a file");
        let url = format!("https://127.0.0.1:{}", self.port);
        let config = serde_json::json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": {"server": url, "certificate-authority": self.file("ca.crt")}}],
            "users": [{"name": "c", "user": {"client-certificate": pem, "client-key": pem}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
        });
        fs::write(&path, config.to_string()).expect("a file");
        path
    }

    /// A new HTTP/2 connection for a [`Request::user`].
    pub fn connect(&self, user: &str) -> Channel {
        let identity = (!user.is_empty()).then(|| {
            let [certificate, key] = self.shared.certificates.sign(user);
            tls::key_pair(certificate.as_bytes(), key.as_bytes()).expect("a key pair")
        });
        let tls = tls::client(Trust::Any, identity);
        let dialer = net::Dialer::tcp(&format!("127.0.0.1:{}", self.port), Some(tls));
        let keepalive = Keepalive {
            interval: TIMEOUT,
            timeout: TIMEOUT,
        };
        Channel::new(Box::new(move || dialer.clone()), keepalive)
    }

    /// Runs a network operation; a failure or a timeout fails the test and shows the log.
    #[track_caller]
    pub fn wait<T>(&self, what: &str, work: impl Future<Output = net::Result<T>>) -> T {
        let limited = async { tokio::time::timeout(TIMEOUT, work).await };
        match self.runtime.block_on(limited) {
            Ok(Ok(value)) => value,
            Ok(Err(error)) => panic!("{what}: {error}\n{}", self.process.output()),
            Err(_) => panic!("{what}: timed out\n{}", self.process.output()),
        }
    }

    /// Sends a request and returns before the body has arrived.
    pub fn open(&self, request: &Request) -> http::Response<Incoming> {
        let connect = || Arc::new(self.connect(&request.user));
        // The reference closes the connections of unauthenticated clients.
        let channel = if request.user.is_empty() {
            connect()
        } else {
            let mut channels = self.channels.lock().expect("no panic while held");
            Arc::clone(channels.entry(request.user.clone()).or_insert_with(connect))
        };
        self.wait(&request.path, channel.send(request.to_http()))
    }

    pub fn send(&self, request: &Request) -> Response {
        self.send_for_lines(request, usize::MAX)
    }

    /// Like [`Server::send`], but stops reading after that many lines.
    pub fn send_for_lines(&self, request: &Request, mut lines: usize) -> Response {
        let (head, mut stream) = self.open(request).into_parts();
        let mut body = Vec::new();
        while lines > 0
            && let Some(chunk) = self.wait(&request.path, net::http::chunk(&mut stream))
        {
            for line in chunk.split_inclusive(|byte| *byte == b'\n').take(lines) {
                body.extend_from_slice(line);
                lines -= usize::from(line.ends_with(b"\n"));
            }
        }
        Response {
            status: head.status.as_u16(),
            headers: head.headers,
            body,
        }
    }

    /// Repeats a request until its response is the expected one.
    #[track_caller]
    pub fn until(&self, request: &Request, expected: &dyn Fn(&Response) -> bool) -> Response {
        eventually(&request.path, || {
            let response = self.send(request);
            ensure(expected(&response), String::from_utf8_lossy(&response.body)).map(|()| response)
        })
    }
}

/// `kube-apiserver`, without arguments.
pub fn command(side: Side) -> Command {
    match side {
        Side::Theirs => Command::new(testkit::built::reference("k1.37/kube-apiserver")),
        _ => our_command("kube-apiserver"),
    }
}

/// Replaces what varies between runs. Times before 2021 are kept, so that rows can use them.
pub fn mask(text: &str) -> String {
    static MASKS: LazyLock<[(&str, Regex, &str); 4]> = LazyLock::new(|| {
        [
            ("-4", r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
            ("Z", r"20(2[1-9]|[3-9]\d)-\d\d-\d\dT[\d:.]+Z", "TIME"),
            ("resourceV", r#"(resourceVersion\\*"?: ?\\*")\d+"#, "${1}RV"),
            ("continue", r#"(continue"?: ?"?)ey[\w-]+"#, "${1}TOKEN"),
        ]
        .map(|(hint, pattern, word)| (hint, Regex::new(pattern).expect("a pattern"), word))
    });
    let mut text = text.to_owned();
    for (hint, pattern, word) in MASKS.iter() {
        // Searching for the hint is much faster than matching.
        if text.contains(hint) {
            text = pattern.replace_all(&text, *word).into();
        }
    }
    text
}
