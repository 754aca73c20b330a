//! Clusters of our etcd, upstream's, or both, over HTTP or HTTPS.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;
use testkit::eventually;

use crate::support::Home;
use crate::support::certificates::Certificates;
use crate::support::endpoint::Endpoint;
use crate::support::member::Member;
use crate::support::side::Side;

/// A cluster whose processes end with it.
pub struct Cluster {
    pub home: Home,
    pub members: Vec<Member>,
    /// Flags of every member.
    pub flags: Vec<String>,
    pub certificates: Option<Certificates>,
    /// The `--initial-cluster` flags of each member.
    bootstrap: Vec<Vec<String>>,
}

/// How a cluster is set up.
#[derive(Default)]
pub struct Plan<'a> {
    pub flags: &'a [&'a str],
    /// Certificates on both ports, of clients and of peers.
    pub secure: bool,
}

impl Cluster {
    /// Starts a cluster with one member for each of `sides`, and waits until it serves.
    pub fn start(sides: &[Side], plan: &Plan<'_>) -> Self {
        let cluster = Self::begin(sides, plan);
        cluster.settle();
        cluster
    }

    /// Like [`Self::start`], without waiting.
    pub fn begin(sides: &[Side], plan: &Plan<'_>) -> Self {
        let home = Home::new();
        let certificates = plan.secure.then(|| {
            let certificates = Certificates::new(&home.path().join("pki"));
            certificates.issue("member");
            certificates.issue("root");
            certificates
        });
        let mut cluster = Self {
            home,
            members: Vec::new(),
            flags: plan.flags.iter().map(|flag| (*flag).to_owned()).collect(),
            certificates,
            bootstrap: Vec::new(),
        };
        for side in sides {
            cluster.plan_member(*side);
        }
        let initial = cluster.initial();
        for at in 0..sides.len() {
            cluster.bootstrap[at] = vec![format!("--initial-cluster={initial}")];
            cluster.run(at);
        }
        cluster
    }

    /// Reserves a name and ports for another member, and returns its index.
    pub fn plan_member(&mut self, side: Side) -> usize {
        let at = self.members.len();
        let mut member = Member::new(side, &[]);
        member.name = format!("m{at}");
        member.data = self.home.path().join(&member.name);
        self.members.push(member);
        self.bootstrap.push(Vec::new());
        at
    }

    pub fn scheme(&self) -> &'static str {
        if self.certificates.is_some() {
            "https"
        } else {
            "http"
        }
    }

    pub fn peer_url(&self, at: usize) -> String {
        format!("{}://127.0.0.1:{}", self.scheme(), self.members[at].peer)
    }

    pub fn client_url(&self, at: usize) -> String {
        format!("{}://127.0.0.1:{}", self.scheme(), self.members[at].client)
    }

    fn initial(&self) -> String {
        let all: Vec<_> = (0..self.members.len())
            .map(|at| format!("{}={}", self.members[at].name, self.peer_url(at)))
            .collect();
        all.join(",")
    }

    pub fn dir(&self, at: usize) -> PathBuf {
        self.members[at].data.clone()
    }

    pub fn log_path(&self, at: usize) -> PathBuf {
        self.members[at].log_path()
    }

    pub fn log(&self, at: usize) -> String {
        self.members[at].log()
    }

    /// Starts a member's process.
    pub fn run(&mut self, at: usize) {
        let mut flags = self.bootstrap[at].clone();
        flags.push("--logger=zap".to_owned());
        if let Some(certificates) = &self.certificates {
            let file = |name: &str| certificates.path(name).display().to_string();
            for prefix in ["", "peer-"] {
                flags.extend([
                    format!("--{prefix}cert-file={}", file("member.crt")),
                    format!("--{prefix}key-file={}", file("member.key")),
                    format!("--{prefix}trusted-ca-file={}", file("ca.crt")),
                    format!("--{prefix}client-cert-auth"),
                ]);
            }
        }
        flags.extend_from_slice(&self.flags);
        self.members[at].spawn(&flags);
    }

    pub fn kill(&mut self, at: usize) {
        self.members[at].kill();
    }

    #[track_caller]
    pub fn stop(&mut self, at: usize) {
        self.members[at].stop();
    }

    /// Waits until a member exits by itself, and returns its exit status.
    #[track_caller]
    pub fn await_exit(&mut self, at: usize) -> Option<i32> {
        self.members[at].await_exit()
    }

    pub fn endpoint(&self, at: usize) -> Endpoint {
        Endpoint {
            port: self.members[at].client,
            tls: self
                .certificates
                .as_ref()
                .map(|certificates| certificates.client("root")),
        }
    }

    /// The indexes of the running members.
    pub fn running(&self) -> Vec<usize> {
        (0..self.members.len())
            .filter(|at| self.members[*at].runs())
            .collect()
    }

    /// Waits until every running member answers a linearizable read.
    #[track_caller]
    pub fn settle(&self) {
        for at in self.running() {
            self.settle_one(at);
        }
    }

    #[track_caller]
    pub fn settle_one(&self, at: usize) {
        eventually("a member that serves", || {
            self.endpoint(at)
                .get("serves?")
                .map_err(|error| format!("m{at}: {error}; {}", self.logs()))
        });
    }

    /// A member's ID.
    #[track_caller]
    pub fn id(&self, at: usize) -> String {
        eventually("a member's id", || {
            let status = self
                .endpoint(at)
                .post("/v3/maintenance/status", &json!({}))
                .map_err(|error| format!("m{at}: {error}; {}", self.logs()))?;
            let id = status["header"]["member_id"].as_str();
            id.map(str::to_owned)
                .ok_or_else(|| format!("no id in {status}"))
        })
    }

    /// The running member that reports itself as the leader.
    #[track_caller]
    pub fn leader(&self) -> usize {
        eventually("a leader", || {
            for at in self.running() {
                let status = self
                    .endpoint(at)
                    .post("/v3/maintenance/status", &json!({}))
                    .unwrap_or_default();
                if status["leader"].is_string() && status["leader"] == status["header"]["member_id"]
                {
                    return Ok(at);
                }
            }
            Err(self.logs())
        })
    }

    /// Makes a member the leader.
    #[track_caller]
    pub fn lead(&self, at: usize) {
        let target = self.id(at);
        eventually("a chosen leader", || {
            let now = self.leader();
            if now == at {
                return Ok(());
            }
            let path = "/v3/maintenance/transfer-leadership";
            let moved = self.endpoint(now).post(path, &json!({"targetID": target}));
            Err(format!("m{now} leads: {moved:?}; {}", self.logs()))
        });
    }

    /// Adds a member through `through` and starts it.
    #[track_caller]
    pub fn add(&mut self, through: usize, side: Side, is_learner: bool) -> usize {
        let at = self.plan_member(side);
        let add = json!({"peerURLs": [self.peer_url(at)], "isLearner": is_learner});
        eventually("a member to be added", || {
            // The reference refuses until connections have lasted for five seconds.
            self.endpoint(through)
                .post("/v3/cluster/member/add", &add)
                .map_err(|error| format!("{error}; {}", self.logs()))
        });
        self.join(through, at);
        at
    }

    /// Starts a member that has been added through `through`.
    #[track_caller]
    pub fn join(&mut self, through: usize, at: usize) {
        let listed = self.listed(through);
        let all: Vec<_> = self
            .members
            .iter()
            .enumerate()
            .filter(|(at, _)| listed.contains(&self.peer_url(*at)))
            .map(|(at, member)| format!("{}={}", member.name, self.peer_url(at)))
            .collect();
        self.bootstrap[at] = vec![
            format!("--initial-cluster={}", all.join(",")),
            "--initial-cluster-state=existing".to_owned(),
        ];
        self.run(at);
    }

    /// The peer URLs of all members, according to one of them.
    fn listed(&self, through: usize) -> Vec<String> {
        let list = eventually("the list of members", || {
            self.endpoint(through)
                .post("/v3/cluster/member/list", &json!({}))
                .map_err(|error| error.to_string())
        });
        let members = list["members"].as_array().cloned().unwrap_or_default();
        members
            .iter()
            .flat_map(|member| member["peerURLs"].as_array().cloned().unwrap_or_default())
            .filter_map(|url| url.as_str().map(str::to_owned))
            .collect()
    }

    /// Waits until all running members have the same hash of all revisions.
    #[track_caller]
    pub fn expect_equal(&self) {
        eventually("equal members", || {
            let mut found = Vec::new();
            for at in self.running() {
                let hash = self
                    .endpoint(at)
                    .post("/v3/maintenance/hash", &json!({}))
                    .map_err(|error| format!("m{at}: {error}; {}", self.logs()))?;
                let field = |name: &str| hash[name].clone();
                found.push((
                    field("hash"),
                    field("compact_revision"),
                    hash["header"]["revision"].clone(),
                ));
            }
            let same = found.iter().all(|one| one == &found[0]) && found[0].0.is_number();
            same.then_some(())
                .ok_or_else(|| format!("{found:?}\n{}; {}", self.differences(), self.logs()))
        });
    }

    /// The differences between the databases of the running members.
    fn differences(&self) -> String {
        let all: Vec<(usize, BTreeSet<String>)> = self
            .running()
            .into_iter()
            .map(|at| (at, contents(&self.dir(at).join("member/snap/db"))))
            .collect();
        let mut lines = Vec::new();
        for (at, rows) in &all {
            let elsewhere = |row: &&String| !all.iter().all(|(_, rows)| rows.contains(*row));
            let own = rows.iter().filter(elsewhere);
            lines.extend(own.map(|row| format!("m{at} {:?} {row}", self.members[*at].side)));
        }
        lines.join("\n")
    }

    /// The ends of the members' logs.
    pub fn logs(&self) -> String {
        let tails: Vec<_> = (0..self.members.len())
            .map(|at| format!("m{at} {}", tail(&self.log_path(at))))
            .collect();
        tails.join("\n")
    }
}

/// Each bucket, key and value in a copy of a database.
fn contents(path: &Path) -> BTreeSet<String> {
    let copy = tempfile::NamedTempFile::new().expect("a file");
    let read = || -> bolt::Result<BTreeSet<String>> {
        let mut rows = BTreeSet::new();
        let db = bolt::Db::open(copy.path(), bolt::Options::default())?;
        let tx = db.begin_read()?;
        for name in tx.root_buckets()? {
            let Some(bucket) = tx.bucket(&name)? else {
                continue;
            };
            let mut cursor = bucket.cursor();
            let mut pair = cursor.first()?;
            while let Some((key, value)) = pair {
                let text = |bytes: &[u8]| bytes.escape_ascii().to_string();
                let value = value.as_deref().map(text).unwrap_or_default();
                rows.insert(format!("{} {} {value}", text(&name), text(&key)));
                pair = cursor.next()?;
            }
        }
        Ok(rows)
    };
    match fs::copy(path, copy.path()) {
        Ok(_) => read().unwrap_or_else(|error| BTreeSet::from([error.to_string()])),
        Err(error) => BTreeSet::from([error.to_string()]),
    }
}

fn tail(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap_or_default();
    let panics = text.lines().filter(|line| line.contains("panicked at"));
    let lines: Vec<_> = panics.chain(text.lines().rev().take(8)).collect();
    lines.join("\n    ")
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.logs());
        }
        (0..self.members.len()).for_each(|at| self.kill(at));
    }
}
