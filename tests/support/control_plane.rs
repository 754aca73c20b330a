//! An API server with our controllers and scheduler, driven by kubectl. In live mode, kubectl and
//! etcd are upstream's.
//!
//! A task stands in for the kubelet of `node01`: it reports every scheduled Pod as running, and
//! finishes deletions.

use std::process::{Command, Output};
use std::time::Duration;

use kube_api::object::{self, list, text};
use net::http::Channel;
use serde_json::{Value, json};

use crate::support::apiserver::{ADMIN, Request, Server, Setup};
use crate::support::process::Process;
use crate::support::side::Side;
use crate::support::{our_command, peer};

/// Has the kubeconfigs `admin.conf` and `jane.conf`; jane is in the group `dev`.
pub struct ControlPlane {
    components: [Process; 2],
    pub server: Server,
}

impl Drop for ControlPlane {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.server.process.output());
            self.components
                .iter()
                .for_each(|component| eprintln!("{}", component.log()));
        }
    }
}

impl ControlPlane {
    pub fn start() -> Self {
        let setup = Setup {
            flags: &[
                "--advertise-address=127.0.0.1",
                "--allow-privileged",
                "--enable-admission-plugins",
            ],
            ..Setup::default()
        };
        let server = Server::start_on(Side::peer(), Side::Ours, &setup);
        let start = |name: &str, flags: &str| {
            let kubeconfig = server.kubeconfig(&format!("system:{name}"));
            // Tests share the host's ports, so there is no health endpoint.
            let line = format!(
                "--kubeconfig={} --secure-port=0 {flags}",
                kubeconfig.display()
            );
            Process::spawn(our_command(name), server.dir(), &line)
        };
        // The stand-in for the kubelet sends no heartbeats.
        let manager_flags = "--node-monitor-grace-period=1h --root-ca-file=ca.crt \
            --use-service-account-credentials --service-account-private-key-file=sa.key \
            --cluster-signing-cert-file=ca.crt --cluster-signing-key-file=ca.key";
        let components = [
            start("kube-controller-manager", manager_flags),
            start("kube-scheduler", ""),
        ];
        server.certificates().issue_as("jane", "jane dev");
        let plane = Self { components, server };
        plane.kubeconfig("admin");
        plane.kubeconfig("jane");
        plane.add_node();
        // Pods are refused until their service account exists.
        let account = Request::new(
            "GET",
            "/api/v1/namespaces/default/serviceaccounts/default",
            "",
        );
        plane.server.until(&account, &|got| got.status == 200);
        plane
    }

    fn add_node(&self) {
        let node = json!({"metadata": {"name": "node01"}});
        let status = json!({"status": {
            "allocatable": {"cpu": "2", "memory": "4Gi", "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady"}],
        }});
        for (method, path, body) in [("POST", "", node), ("MERGE", "/node01/status", status)] {
            let request = Request::new(method, &format!("/api/v1/nodes{path}"), body.to_string());
            let response = self.server.send(&request);
            assert!(response.status < 300, "{}", response.json());
        }
        let channel = self.server.connect(ADMIN);
        self.server.runtime.spawn(async move {
            loop {
                // This fails while the API server restarts.
                let _ = sync_pods(&channel).await;
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        });
    }

    pub fn file(&self, name: &str) -> String {
        self.server.file(name).display().to_string()
    }

    /// Writes `USER.conf`, which refers to `USER.crt` and `USER.key`.
    pub fn kubeconfig(&self, user: &str) {
        let [certificate, key] = ["crt", "key"].map(|end| self.file(&format!("{user}.{end}")));
        let url = format!("https://127.0.0.1:{}", self.server.port);
        let config = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "k", "cluster": {"server": url, "certificate-authority": self.file("ca.crt")}}],
            "users": [{"name": "u", "user": {"client-certificate": certificate, "client-key": key}}],
            "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
        });
        self.write(&format!("{user}.conf"), &config.to_string());
    }

    pub fn command(&self, version: &str, user: &str, args: &[&str]) -> Command {
        let mut command = peer(&format!("{version}/kubectl"));
        command
            .args(args)
            .env("KUBECONFIG", self.file(&format!("{user}.conf")))
            .env("HOME", self.server.dir());
        command
    }

    pub fn kubectl(&self, version: &str, args: &[&str]) -> Output {
        self.command(version, "admin", args)
            .output()
            .expect("kubectl runs")
    }

    /// Runs kubectl; it must succeed.
    pub fn ok(&self, version: &str, args: &[&str]) -> String {
        let output = self.kubectl(version, args);
        assert!(
            output.status.success(),
            "kubectl {args:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_string()
    }

    /// Runs kubectl; it must fail. Returns its standard error.
    pub fn err(&self, version: &str, args: &[&str]) -> String {
        let output = self.kubectl(version, args);
        assert!(!output.status.success(), "kubectl {args:?} succeeded");
        String::from_utf8_lossy(&output.stderr)
            .trim_end()
            .to_string()
    }

    pub fn write(&self, name: &str, text: &str) -> String {
        let path = self.file(name);
        std::fs::write(&path, text).expect("writes");
        path
    }
}

async fn sync_pods(channel: &Channel) -> net::Result<()> {
    let list_all = Request::new("GET", "/api/v1/pods", "");
    let mut stream = channel.send(list_all.to_http()).await?.into_body();
    let mut body = Vec::new();
    while let Some(chunk) = net::http::chunk(&mut stream).await? {
        body.extend_from_slice(&chunk);
    }
    let pods: Value = serde_json::from_slice(&body).unwrap_or_default();
    for request in list(&pods, "items").iter().filter_map(next_step) {
        channel.send(request.to_http()).await?;
    }
    Ok(())
}

/// The request with which a kubelet would move a Pod on.
fn next_step(pod: &Value) -> Option<Request> {
    const SINCE: &str = "2026-01-01T00:00:00Z";
    let path = format!(
        "/api/v1/namespaces/{}/pods/{}",
        object::namespace(pod),
        object::name(pod)
    );
    if text(pod, "spec.nodeName").is_empty() {
        return None;
    }
    if object::is_deleting(pod) {
        return Some(Request::new("DELETE", &path, r#"{"gracePeriodSeconds":0}"#));
    }
    let statuses = Vec::from_iter(list(pod, "spec.containers").iter().map(|container| {
        json!({"name": container["name"], "image": container["image"], "imageID": "", "ready": true,
            "started": true, "restartCount": 0, "state": {"running": {"startedAt": SINCE}}})
    }));
    let conditions = ["Initialized", "Ready", "ContainersReady", "PodScheduled"]
        .map(|kind| json!({"type": kind, "status": "True", "lastTransitionTime": SINCE}));
    let patch = json!({"status": {"phase": "Running", "podIP": "10.244.0.2",
        "podIPs": [{"ip": "10.244.0.2"}], "containerStatuses": statuses, "conditions": conditions}});
    (text(pod, "status.phase") == "Pending")
        .then(|| Request::new("MERGE", &format!("{path}/status"), patch.to_string()))
}
