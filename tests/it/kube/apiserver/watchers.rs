//! Several API servers on one etcd, and many watchers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use kube_api::object::{name, resource_version, text};
use net::http::{Body, Channel};
use serde_json::{Value, json};
use testkit::Transcript;

use super::rows;
use crate::support::apiserver::{ADMIN, Request, Server, Setup};
use crate::support::side::Side;

const MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn ok(server: &Server, method: &str, path: &str, body: &Value) -> Value {
    let response = server.send(&Request::new(
        method,
        &format!("{MAPS}{path}"),
        body.to_string(),
    ));
    assert!(response.status < 300, "{}", response.json());
    response.json()
}

fn create(server: &Server, name: &str) -> Value {
    ok(server, "POST", "", &json!({"metadata": {"name": name}}))
}

#[test]
fn a_second_server_continues_lists_until_it_compacts() {
    super::compare("second-server", &Setup::default(), &|first| {
        let [a, ..] = ["a", "b", "c", "d"].map(|name| create(first, name));
        let page = ok(first, "GET", "?limit=2", &Value::Null);
        let names = format!(
            "LET CM {MAPS}\nLET OLD {}\nLET NEXT {}\n",
            resource_version(&a),
            text(&page, "metadata.continue")
        );
        let mut transcript = Transcript::default();
        for (table, interval) in [("second-server", "0"), ("compacted", "500ms")] {
            let flag = format!("--etcd-compaction-interval={interval}");
            let second = first.another(&Setup {
                flags: &[&flag],
                files: &[],
            });
            create(first, table);
            transcript.add(
                flag,
                rows::run(&second, &(names.clone() + &rows::read(table))),
            );
        }
        transcript
    });
}

#[test]
fn concurrent_patches_through_two_servers_are_all_kept() {
    let first = Server::start(Side::Ours, &Setup::default());
    let second = first.another(&Setup::default());
    create(&first, "a");
    std::thread::scope(|scope| {
        for (number, server) in [&first, &second].repeat(16).into_iter().enumerate() {
            scope.spawn(move || {
                ok(
                    server,
                    "MERGE",
                    "/a",
                    &json!({"data": {number.to_string(): ""}}),
                )
            });
        }
    });
    let map = ok(&second, "GET", "/a", &Value::Null);
    assert_eq!(map["data"].as_object().expect("data").len(), 32);
}

/// Each watcher hangs up after a few events, or is timed out, and resumes on the other server,
/// while both servers take writes.
#[test]
fn a_thousand_watchers_resume_without_losing_an_event() {
    let first = Server::start(Side::Ours, &Setup::default());
    let second = first.another(&Setup::default());
    let servers = [&first, &second];
    let [_, list] = servers.map(|server| ok(server, "GET", "", &Value::Null));
    let counts = Arc::new(Counts::default());
    let mut watchers = Vec::new();
    for _ in 0..20 {
        let channels = servers.map(|server| server.connect(ADMIN));
        for number in 0..50 {
            let version = resource_version(&list).to_owned();
            watchers.push(first.runtime.spawn(follow(
                channels.clone(),
                number,
                version,
                counts.clone(),
            )));
        }
    }
    let reach = |count: &AtomicUsize| {
        first.wait("watchers", async {
            while count.load(Ordering::Relaxed) < watchers.len() {
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
            Ok(())
        })
    };
    reach(&counts.opened);
    let mut expected = Vec::new();
    for (round, name) in ["a", "b", "c", "last"].into_iter().enumerate() {
        let (path, patch) = (format!("/{name}"), json!({"data": {"k": "v"}}));
        create(servers[round % 2], name);
        ok(servers[1 - round % 2], "MERGE", &path, &patch);
        ok(servers[round % 2], "DELETE", &path, &json!({}));
        expected.extend(["ADDED", "MODIFIED", "DELETED"].map(|kind| format!("{kind} {name}")));
        if round == 1 {
            reach(&counts.timed_out);
        }
    }
    for watcher in watchers {
        let seen = first.wait("a watcher", async { watcher.await.expect("no panic") });
        assert_eq!(seen, expected);
    }
}

#[derive(Default)]
struct Counts {
    opened: AtomicUsize,
    timed_out: AtomicUsize,
}

async fn follow(
    channels: [Channel; 2],
    number: usize,
    mut version: String,
    counts: Arc<Counts>,
) -> net::Result<Vec<String>> {
    let mut seen = Vec::new();
    'resume: for channel in channels.iter().cycle().skip(number) {
        let path = format!(
            "{MAPS}?watch=1&allowWatchBookmarks=1&timeoutSeconds=3&resourceVersion={version}"
        );
        let request = http::Request::get(path)
            .body(Body::empty())
            .expect("a request");
        let (mut body, mut buffer) = (channel.send(request).await?.into_body(), Vec::new());
        counts.opened.fetch_add(1, Ordering::Relaxed);
        while let Some(chunk) = net::http::chunk(&mut body).await? {
            buffer.extend_from_slice(&chunk);
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let event: Value =
                    serde_json::from_slice(buffer.drain(..=end).as_slice()).expect("an event");
                let (kind, name) = (text(&event, "type"), name(&event["object"]));
                resource_version(&event["object"]).clone_into(&mut version);
                assert!(!version.is_empty(), "{event}");
                if kind == "BOOKMARK" {
                    continue;
                }
                seen.push(format!("{kind} {name}"));
                if (kind, name) == ("DELETED", "last") {
                    break 'resume;
                } else if seen.len() % 7 == number % 7 {
                    continue 'resume;
                }
            }
        }
        counts.timed_out.fetch_add(1, Ordering::Relaxed);
    }
    Ok(seen)
}
