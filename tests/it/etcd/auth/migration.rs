//! Auth data shared between our etcd and upstream's, in data directories and in mixed clusters.

use std::path::Path;

use serde_json::{Value, json};
use testkit::wait_until;

use super::member::{AsUser as _, open, probe_access, set_up};
use super::{name, post, token};
use crate::support::etcd::{Cluster, Plan};
use crate::support::free_port;
use crate::support::member::{FAST_BCRYPT, Member, NO_PERIODIC_COMMITS};
use crate::support::side::{SIDES, Side};

/// Ours and the reference's, in turns, on one directory; ended in peace and not.
#[test]
#[ignore = "needs upstream programs to open our files"]
fn each_implementation_enforces_the_others_auth_data() {
    for first in SIDES {
        for graceful in [true, false] {
            let end = |mut member: Member| {
                if graceful {
                    member.stop()
                } else {
                    member.kill()
                }
            };
            let home = tempfile::tempdir().unwrap();
            let data = home.path().join("data");
            let ports = (free_port(), free_port());
            let second = if first == Side::Ours {
                Side::Theirs
            } else {
                Side::Ours
            };
            let member = open(first, &data, ports, &[]);
            set_up(&member);
            let expected = probe_access(&member);
            assert_eq!((expected[0].0, expected[1].0), (200, 403), "{expected:?}");
            end(member);
            for side in [second, first, second] {
                let member = open(side, &data, ports, &[]);
                assert_eq!(probe_access(&member), expected, "{} on it", name(side));
                end(member);
            }
            let member = open(second, &data, ports, &[]);
            member.done("root", "/v3/auth/user/delete", &json!({ "name": "ann" }));
            member.done("root", "/v3/auth/disable", &json!({}));
            end(member);
            let member = open(first, &data, ports, &[]);
            member.done("", "/v3/kv/put", &json!({ "key": "eg==", "value": "MQ==" }));
            let (_, users) = member.ask("", "/v3/auth/user/list", &json!({}));
            assert!(users.contains("\"users\":[\"root\"]"), "{users}");
        }
    }
}

/// Has etcd 3.4 create users, and kills it while they are only in its log.
fn write_log_of_3_4(dir: &Path) {
    let (data, ports) = (dir.join("data"), (free_port(), free_port()));
    // Nothing reaches the database before the kill.
    let member = open(Side::Old, &data, ports, &[NO_PERIODIC_COMMITS]);
    for (path, body) in [
        ("user/add", json!({ "name": "root", "password": "first" })),
        ("user/add", json!({ "name": "ann", "password": "ann" })),
        (
            "user/changepw",
            json!({ "name": "root", "password": "root" }),
        ),
        ("user/grant", json!({ "user": "root", "role": "root" })),
    ] {
        member.done("", &format!("/v3/auth/{path}"), &body);
    }
    drop(member);
}

/// etcd 3.4 logs passwords in plain text; the member that applies the entry hashes them.
#[test]
fn passwords_in_a_3_4_wal_are_accepted() {
    let dir = testkit::reference_directory("etcd-3.4-users", &write_log_of_3_4);
    let (data, ports) = (dir.path().join("data"), (free_port(), free_port()));
    let member = open(Side::Ours, &data, ports, &[]);
    member.done("", "/v3/auth/enable", &json!({}));
    member.done(
        "root",
        "/v3/kv/put",
        &json!({ "key": "YQ==", "value": "MQ==" }),
    );
    let (status, _) = member.ask("ann", "/v3/kv/range", &json!({ "key": "YQ==" }));
    assert_eq!(status, 403);
}

/// Changes and tokens from one member are valid on all three. In live mode, mixed clusters too.
#[test]
fn a_cluster_agrees_about_users_and_tokens() {
    use Side::{Ours, Theirs};
    let mut casts = vec![[Ours; 3]];
    if testkit::is_live() {
        casts.extend([[Ours, Theirs, Ours], [Theirs, Ours, Theirs]]);
    }
    for cast in casts {
        let plan = Plan {
            flags: &[FAST_BCRYPT],
            ..Plan::default()
        };
        let mut cluster = Cluster::start(&cast, &plan);
        let members = &cluster.members;
        set_up(&members[0]);
        members.iter().for_each(Member::settle);
        let range = |member: &Member, token: &str| {
            let (status, _) =
                post(member.client, "/v3/kv/range", token, r#"{"key":"YQ=="}"#).expect("an answer");
            status
        };
        // Each member's own token, on each member.
        let tokens: Vec<_> = members
            .iter()
            .map(|m| token(m.client, "ann", "ann"))
            .collect();
        for member in members {
            for token in &tokens {
                assert_eq!(range(member, token), 200, "{token}");
            }
        }
        // A revoked token is revoked on every member.
        let change = json!({ "name": "ann", "password": "ann" });
        members[1].done("root", "/v3/auth/user/changepw", &change);
        for member in members {
            wait_until("a token to be forgotten", || {
                range(member, &tokens[0]) == 401
            });
        }
        // A member that was down catches up.
        cluster.kill(2);
        cluster.leader();
        cluster.members[0].done(
            "root",
            "/v3/auth/user/add",
            &json!({ "name": "eve", "password": "eve" }),
        );
        cluster.run(2);
        let members = &cluster.members;
        members[2].await_ready();
        let listed = |member: &Member| member.ask("root", "/v3/auth/user/list", &json!({})).1;
        wait_until("the new user", || listed(&members[2]).contains("eve"));
        let (status, _) = members[2].ask("eve", "/v3/kv/range", &json!({ "key": "YQ==" }));
        assert_eq!(status, 403);
        let hash = |member: &Member| {
            let (_, answer) = member.ask("root", "/v3/maintenance/hash", &json!({}));
            let answer: Value = serde_json::from_str(&answer).expect("JSON");
            answer["hash"].to_string()
        };
        wait_until("equal databases", || {
            let hashes: Vec<_> = members.iter().map(hash).collect();
            hashes.iter().all(|hash| *hash == hashes[0])
        });
    }
}
