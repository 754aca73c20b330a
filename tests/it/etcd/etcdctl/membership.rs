//! Commands that change a cluster's leader, membership or alarms. Each side has its own cluster.

use std::process::Output;
use std::time::Duration;

use serde_json::Value;
use testkit::{Transcript, ensure, eventually, wait_until};

use super::{compare, compare_with_server};
use crate::support::etcd::{Cluster, Plan};
use crate::support::etcdctl::{Context, Outcome, varint, without_terms};
use crate::support::member::Member;
use crate::support::side::Side;

/// The output formats to try for every change.
const FORMATS: [&[&str]; 4] = [&[], &["-w", "json"], &["-w", "fields"], &["-w", "table"]];

/// Runs etcdctl on a cluster of two voters and a planned third member, and masks its output.
struct Session {
    cluster: Cluster,
    /// The ID of the third member, also after its removal.
    third: Option<u64>,
}

impl Session {
    fn start() -> Self {
        let plan = Plan {
            // Otherwise members must have been connected for five seconds.
            flags: &["--strict-reconfig-check=false"],
            ..Plan::default()
        };
        let mut cluster = Cluster::start(&[Side::peer(); 2], &plan);
        cluster.plan_member(Side::peer());
        Self {
            cluster,
            third: None,
        }
    }

    fn peer(&self, at: usize) -> String {
        self.cluster.peer_url(at)
    }

    fn endpoint(&self, at: usize) -> String {
        format!("127.0.0.1:{}", self.cluster.members[at].client)
    }

    /// etcdctl's JSON output for a member; null on failure.
    fn ask(&self, at: usize, words: &[&str]) -> Value {
        let output = Side::peer()
            .program("etcdctl")
            .args(["--endpoints", &self.endpoint(at), "-w", "json"])
            .args(words)
            .output()
            .expect("etcdctl runs");
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// The leader, if both voters agree on it.
    fn leader(&self) -> Option<usize> {
        let status = [0, 1].map(|at| self.ask(at, &["endpoint", "status"])[0]["Status"].clone());
        let leads = |at: usize| {
            let id = status[at]["header"]["member_id"]
                .as_u64()
                .filter(|id| *id > 0)?;
            let agreed = status
                .iter()
                .all(|said| said["leader"].as_u64() == Some(id));
            agreed.then_some(at)
        };
        leads(0).or_else(|| leads(1))
    }

    fn ids(&self) -> Vec<(String, u64)> {
        let answer = self.ask(0, &["member", "list"]);
        let members = answer["members"].as_array().cloned().unwrap_or_default();
        let mut ids: Vec<(String, u64)> = members
            .iter()
            .map(|member| {
                let at = (0..3).find(|at| member["peerURLs"][0] == self.peer(*at).as_str());
                let id = member["ID"].as_u64().expect("an ID");
                (format!("M{}", at.expect("a known URL")), id)
            })
            .collect();
        let cluster = answer["header"]["cluster_id"].as_u64();
        ids.push(("CLUSTER".into(), cluster.expect("an ID")));
        ids
    }

    fn id(&self, at: usize) -> String {
        let name = format!("M{at}");
        let ids = self.ids();
        let (_, id) = ids.iter().find(|(known, _)| *known == name).expect("an ID");
        format!("{id:x}")
    }

    /// Runs a command, and replaces members' names with their roles.
    fn run(&self, side: Side, at: usize, words: &[&str], leader: usize) -> Outcome {
        let output = self.output(side, at, words);
        self.seen(&output, leader)
    }

    fn output(&self, side: Side, at: usize, words: &[&str]) -> Output {
        side.program("etcdctl")
            .args(["--endpoints", &self.endpoint(at)])
            .args(words)
            .output()
            .expect("etcdctl runs")
    }

    fn seen(&self, output: &Output, leader: usize) -> Outcome {
        let mut context = Context::new(self.cluster.home.path());
        let role = |name: &str| match name {
            "CLUSTER" => "CLUSTER",
            "M2" => "THIRD",
            name if name == format!("M{leader}") => "LEADER",
            _ => "FOLLOWER",
        };
        let third = self.third.map(|id| ("M2".to_owned(), id));
        for (name, id) in self.ids().into_iter().chain(third) {
            let role = role(&name);
            context.masks.extend([
                (id.to_string(), role),
                (format!("{id:x}"), role),
                (varint(id), role),
            ]);
        }
        for (at, Member { client, peer, .. }) in self.cluster.members.iter().enumerate() {
            let (own, third) = (at == leader, at == 2);
            let [client_name, peer_name] = match (own, third) {
                (true, _) => [":LEADER-CLIENT", ":LEADER-PEER"],
                (_, true) => [":THIRD-CLIENT", ":THIRD-PEER"],
                _ => [":FOLLOWER-CLIENT", ":FOLLOWER-PEER"],
            };
            context.masks.push((format!(":{client}"), client_name));
            context.masks.push((format!(":{peer}"), peer_name));
        }
        // Names contain the member's index.
        context.masks.extend([
            (format!("m{leader}"), "LEADER"),
            (format!("m{}", 1 - leader), "FOLLOWER"),
        ]);
        let mut seen = context.seen(output);
        // Members are sorted by their random IDs.
        let text = without_terms(&seen.stdout);
        let pieces = text.split(['\n', '{', '}', ',', '"']);
        // Short IDs are filled up with spaces.
        let mut pieces: Vec<String> = pieces
            .map(|piece| piece.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        pieces.sort_unstable();
        seen.stdout = pieces.join("\n");
        seen
    }
}

/// Changes a cluster's leader and members with one side's etcdctl.
fn change_membership(side: Side) -> Transcript {
    let mut session = Session::start();
    let mut told = Transcript::default();
    for format in FORMATS {
        let mut tell = |what: &str, seen: Outcome| told.add(format!("{what} {format:?}"), seen);
        let with = |words: &[&'static str]| [words, format].concat();
        let leader = eventually("a leader", || {
            session.leader().ok_or_else(|| session.cluster.logs())
        });
        let follower = 1 - leader;
        let id = session.id(follower);

        let words = [&with(&["move-leader"])[..], &[&id]].concat();
        tell(
            "asked of a follower",
            session.run(side, follower, &words, leader),
        );
        tell("move-leader", session.run(side, leader, &words, leader));
        wait_until("the lead to move", || session.leader() == Some(follower));
        let (leader, follower) = (follower, leader);

        let peer = format!("--peer-urls={}", session.peer(follower));
        let id = session.id(follower);
        let words = [&with(&["member", "update"])[..], &[&id, &peer]].concat();
        tell("member update", session.run(side, leader, &words, leader));

        let peer = format!("--peer-urls={}", session.peer(2));
        let words = [&with(&["member", "add", "m2", "--learner"])[..], &[&peer]].concat();
        tell("member add", session.run(side, leader, &words, leader));
        let id = session.id(2);
        session.third = u64::from_str_radix(&id, 16).ok();
        // In another format the reference crashes when it has promoted.
        let words = ["member", "promote", &id];
        tell("too early", session.run(side, leader, &words, leader));
        session.cluster.join(leader, 2);
        let output = eventually("the learner to catch up", || {
            let output = session.output(side, leader, &words);
            ensure(output.status.success(), format!("{output:?}")).map(|()| output)
        });
        tell("member promote", session.seen(&output, leader));
        tell("twice", session.run(side, leader, &words, leader));

        let words = [&with(&["member", "remove"])[..], &[&id]].concat();
        tell("member remove", session.run(side, leader, &words, leader));
        session.cluster.kill(2);
        std::fs::remove_dir_all(session.cluster.dir(2)).expect("its data directory");
        // An ID derives from the URLs and the current second, and a removed ID can't be reused.
        std::thread::sleep(Duration::from_millis(1100));
    }
    told
}

#[test]
fn membership_and_leader_changes_match_the_reference() {
    compare("membership", change_membership).assert_contains("promoted in cluster");
}

/// A full database, in each format; `put` raises the alarm again.
#[test]
fn alarms_match_the_reference() {
    let mut table = String::from("etcdctl put a b\netcdctl put a b -w json\n");
    for words in [
        "alarm list",
        "alarm list -w json",
        "alarm list -w fields",
        "alarm list -w table",
        "endpoint health",
        "endpoint health -w json",
        "get a",
        "del a",
        "alarm disarm",
        "alarm list",
        "endpoint health",
        "put a b",
        "alarm disarm -w json",
        "put a b",
        "alarm disarm -w table",
        "alarm disarm",
    ] {
        table += &format!("etcdctl {words}\n");
    }
    compare_with_server("alarms", &table, &["--quota-backend-bytes=1"])
        .assert_contains("alarm:NOSPACE");
}
