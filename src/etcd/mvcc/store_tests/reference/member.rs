//! Runs upstream etcd for comparison.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use net::http::{Connection, Keepalive};
use wire::etcdserverpb::kv_client::KvClient;
use wire::etcdserverpb::lease_client::LeaseClient;
use wire::etcdserverpb::maintenance_client::MaintenanceClient;
use wire::etcdserverpb::watch_client::WatchClient;

use super::super::*;

/// A program of etcd 3.5.
pub(crate) fn binary(name: &str) -> PathBuf {
    testkit::reference(&format!("3.5/{name}"))
}

/// An upstream member, killed when it is dropped.
pub(crate) struct Reference {
    dir: tempfile::TempDir,
    child: Child,
    pub client: String,
    pub peer: String,
}

/// A URL whose port was free a moment ago.
pub(crate) fn free_url() -> String {
    format!("http://127.0.0.1:{}", testkit::free_port())
}

impl Reference {
    pub(crate) fn start() -> Reference {
        Reference::start_on(tempfile::tempdir().unwrap(), &free_url())
    }

    /// Starts on a data directory, which may hold a member with that peer URL.
    pub(crate) fn start_on(dir: tempfile::TempDir, peer: &str) -> Reference {
        let client = free_url();
        let peer = peer.to_owned();
        let child = Command::new(binary("etcd"))
            .args(["--unsafe-no-fsync", "--log-level", "error"])
            .arg("--data-dir")
            .arg(dir.path())
            .args(["--listen-client-urls", &client])
            .args(["--advertise-client-urls", &client])
            .args(["--listen-peer-urls", &peer])
            .args(["--initial-advertise-peer-urls", &peer])
            .args(["--initial-cluster", &format!("default={peer}")])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Reference {
            dir,
            child,
            client,
            peer,
        }
    }

    pub(crate) async fn connect(&mut self) -> Clients {
        let deadline = Instant::now() + testkit::TIMEOUT;
        loop {
            let dialer = net::Dialer::tcp(self.client.trim_start_matches("http://"), None);
            if let Ok(channel) = Connection::open(&dialer, Keepalive::default()).await {
                let mut clients = Clients {
                    kv: KvClient::new(channel.clone()),
                    lease: LeaseClient::new(channel.clone()),
                    watch: WatchClient::new(channel.clone()),
                    maintenance: MaintenanceClient::new(channel),
                };
                if clients.kv.range(range("a", "")).await.is_ok() {
                    return clients;
                }
            }
            let state = self.child.try_wait().unwrap();
            assert!(state.is_none(), "the reference ended: {state:?}");
            assert!(Instant::now() < deadline, "the reference does not answer");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Stops it and returns its database file.
    pub(crate) fn stop(&mut self) -> PathBuf {
        testkit::signal(self.child.id(), "TERM");
        self.child.wait().unwrap();
        self.dir.path().join("member/snap/db")
    }
}

impl Drop for Reference {
    fn drop(&mut self) {
        // It may have ended by itself, which is just as well.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) struct Clients {
    pub kv: KvClient<Connection>,
    pub lease: LeaseClient<Connection>,
    pub maintenance: MaintenanceClient<Connection>,
    pub watch: WatchClient<Connection>,
}

impl Clients {
    pub(crate) async fn hash_kv(&mut self, revision: i64) -> (u32, i64) {
        let request = pb::HashKvRequest { revision };
        let answer = self.maintenance.hash_kv(request).await.unwrap();
        let answer = answer.into_inner();
        (answer.hash, answer.compact_revision)
    }
}
