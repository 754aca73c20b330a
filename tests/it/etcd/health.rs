//! Compares `grpc.health.v1.Health` with upstream etcd, for healthy and unhealthy members.

use std::future::Future;
use std::time::Duration;

use net::http::{Connection, Keepalive};
use serde_json::json;
use testkit::{TIMEOUT, Transcript, eventually};
use tonic::metadata::MetadataValue;
use tonic::{Request, Status, Streaming};
use wire::healthpb::health_check_response::ServingStatus;
use wire::healthpb::health_client::HealthClient;
use wire::healthpb::{HealthCheckRequest, HealthCheckResponse};

use crate::support::etcd::{Cluster, Plan};
use crate::support::side::SIDES;

/// The whole server, two gRPC services that exist, and one that doesn't.
const SERVICES: [&str; 4] = ["", "etcdserverpb.KV", "grpc.health.v1.Health", "nonsense"];

/// How long to listen to a stream that must stay silent.
const QUIET: Duration = Duration::from_secs(2);

fn block<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.expect("a runtime").block_on(future)
}

async fn client(cluster: &Cluster, at: usize) -> HealthClient<Connection> {
    let url = cluster.client_url(at);
    let dialer = net::Dialer::tcp(url.trim_start_matches("http://"), None);
    let channel = Connection::open(&dialer, Keepalive::default()).await;
    HealthClient::new(channel.expect("a member that listens"))
}

/// A question, which may be for members with a leader alone.
fn question(service: &str, needs_leader: bool) -> Request<HealthCheckRequest> {
    let mut request = Request::new(HealthCheckRequest {
        service: service.to_owned(),
    });
    if needs_leader {
        let yes = MetadataValue::from_static("true");
        request.metadata_mut().insert("hasleader", yes);
    }
    request
}

fn describe(answer: Result<HealthCheckResponse, Status>) -> String {
    match answer {
        Ok(answer) => ServingStatus::try_from(answer.status)
            .map_or(answer.status.to_string(), |status| {
                status.as_str_name().to_owned()
            }),
        Err(status) => format!("{:?}: {}", status.code(), status.message()),
    }
}

type Statuses = Streaming<HealthCheckResponse>;

/// The next message of a stream.
async fn next(stream: &mut Statuses) -> String {
    next_within(TIMEOUT, stream).await
}

async fn next_within(timeout: Duration, stream: &mut Statuses) -> String {
    match tokio::time::timeout(timeout, stream.message()).await {
        Ok(Ok(Some(answer))) => describe(Ok(answer)),
        Ok(Ok(None)) => "the end".to_owned(),
        Ok(Err(status)) => describe(Err(status)),
        Err(_) => "nothing".to_owned(),
    }
}

async fn watch(
    client: &mut HealthClient<Connection>,
    service: &str,
    needs_leader: bool,
) -> Result<Statuses, String> {
    let opened = client.watch(question(service, needs_leader)).await;
    opened
        .map(tonic::Response::into_inner)
        .map_err(|status| describe(Err(status)))
}

/// A member's responses to `Check` and `Watch` for each service.
fn answers(cluster: &Cluster, at: usize) -> String {
    block(async {
        let mut client = client(cluster, at).await;
        let mut found = Vec::new();
        for service in SERVICES {
            for needs_leader in [false, true] {
                let checked = client.check(question(service, needs_leader)).await;
                let checked = describe(checked.map(tonic::Response::into_inner));
                let watched = match watch(&mut client, service, needs_leader).await {
                    Ok(mut stream) => next(&mut stream).await,
                    Err(error) => error,
                };
                found.push(format!(
                    "{service:?}, needs a leader: {needs_leader}: {checked}; watched: {watched}"
                ));
            }
        }
        found.join("\n")
    })
}

/// The metrics of the health service.
fn counted(cluster: &Cluster, at: usize) -> Vec<String> {
    let metrics = cluster.endpoint(at).ask(TIMEOUT, "GET", "/metrics", "");
    let metrics = metrics.expect("metrics").body;
    let mut found: Vec<String> = metrics
        .lines()
        .filter(|line| line.contains("grpc_service=\"grpc.health.v1.Health\""))
        // The reference has a series for every possible status.
        .filter(|line| !line.ends_with(" 0"))
        .map(|line| {
            let (name, rest) = line.split_once('{').unwrap_or((line, ""));
            let (labels, value) = rest.rsplit_once("} ").unwrap_or((rest, ""));
            let mut labels: Vec<_> = labels.split(',').collect();
            labels.sort_unstable();
            format!("{name} {labels:?} {value}")
        })
        .collect();
    found.sort();
    found
}

#[test]
fn health_with_and_without_an_alarm() {
    let seen = testkit::compare("etcd/health-alarms", SIDES, |side| {
        let cluster = Cluster::start(&[side], &Plan::default());
        let mut seen = Transcript::of("healthy", answers(&cluster, 0));
        // A stream that its client ends is counted when the server sees it.
        let all = format!(" {}", 2 * SERVICES.len());
        let counted = eventually("the ends of the streams", || {
            let counted = counted(&cluster, 0);
            let ended = |line: &String| line.contains("handled") && line.contains("Watch");
            let done = counted
                .iter()
                .any(|line| ended(line) && line.ends_with(&all));
            let told = counted.join("\n");
            done.then_some(counted).ok_or(told)
        });
        seen.add_lines("metrics", counted);
        for alarm in ["NOSPACE", "CORRUPT"] {
            let id = cluster.id(0);
            let raise = json!({"action": "ACTIVATE", "memberID": id, "alarm": alarm});
            let raised = cluster.endpoint(0).post("/v3/maintenance/alarm", &raise);
            raised.expect("an alarm");
            seen.add(alarm, answers(&cluster, 0));
        }
        seen
    });
    assert!(
        seen.answer("healthy").contains("SERVING; watched: SERVING"),
        "{seen}"
    );
}

#[test]
fn health_without_a_leader() {
    let seen = testkit::compare("etcd/health-no-leader", SIDES, |side| {
        let mut cluster = Cluster::start(&[side; 3], &Plan::default());
        let (ended, goes_on) = block(async {
            let mut client = client(&cluster, 0).await;
            let mut with = watch(&mut client, "", true).await.expect("a stream");
            let mut without = watch(&mut client, "", false).await.expect("a stream");
            assert_eq!(next(&mut with).await, "SERVING");
            assert_eq!(next(&mut without).await, "SERVING");
            cluster.kill(1);
            cluster.kill(2);
            (
                next(&mut with).await,
                next_within(QUIET, &mut without).await,
            )
        });
        eventually("the loss of the leader", || {
            let status = cluster
                .endpoint(0)
                .post("/v3/maintenance/status", &json!({}));
            let status = status.map_err(|error| error.to_string())?;
            let leader = &status["leader"];
            leader.is_null().then_some(()).ok_or(leader.to_string())
        });
        Transcript::from_iter([
            ("open watch that needs a leader", ended),
            ("other open watch", goes_on),
            ("new calls", answers(&cluster, 0)),
        ])
    });
    assert!(seen.answer("new calls").contains("no leader"), "{seen}");
}

#[test]
fn health_of_a_learner() {
    let seen = testkit::compare("etcd/health-learner", SIDES, |side| {
        let mut cluster = Cluster::start(&[side], &Plan::default());
        let learner = cluster.add(0, side, true);
        eventually("a learner that has caught up", || {
            let status = cluster
                .endpoint(learner)
                .post("/v3/maintenance/status", &json!({}))
                .map_err(|error| error.to_string())?;
            let knows = status["isLearner"] == true && status["leader"].is_string();
            knows.then_some(()).ok_or(status.to_string())
        });
        Transcript::of("learner", answers(&cluster, learner))
    });
    seen.assert_contains("not supported for learner");
}

/// The log records about the health service. The reference has one service for each port, and logs
/// duplicates.
fn notes(cluster: &Cluster) -> Vec<String> {
    let log = cluster.log(0);
    let lines = log.lines().filter_map(|line| {
        let mut line: serde_json::Value = serde_json::from_str(line).ok()?;
        let about = line["msg"] == "grpc service status changed";
        line.as_object_mut()?.remove("ts");
        about.then(|| line.to_string())
    });
    let mut lines: Vec<_> = lines.collect();
    lines.dedup();
    lines
}

#[test]
fn health_during_defragmentation() {
    for flag in ["true", "false"] {
        let seen = testkit::compare(&format!("etcd/health-defrag-{flag}"), SIDES, |side| {
            let timeout = if flag == "true" { TIMEOUT } else { QUIET };
            let flag = format!("--experimental-stop-grpc-service-on-defrag={flag}");
            let flags: &[&str] = &[&flag];
            let cluster = Cluster::start(
                &[side],
                &Plan {
                    flags,
                    secure: false,
                },
            );
            let large = "x".repeat(1 << 20);
            for number in 0..8 {
                let key = number.to_string();
                cluster.endpoint(0).put(&key, &large).expect("a put");
            }
            let statuses = block(async {
                let mut client = client(&cluster, 0).await;
                let mut stream = watch(&mut client, "", false).await.expect("a stream");
                let first = next(&mut stream).await;
                let endpoint = cluster.endpoint(0);
                let defragmented = std::thread::spawn(move || {
                    let path = "/v3/maintenance/defragment";
                    endpoint.post_within(TIMEOUT, path, &json!({})).map(drop)
                });
                let statuses = [
                    first,
                    next_within(timeout, &mut stream).await,
                    next_within(timeout, &mut stream).await,
                ];
                let defragmented = defragmented.join().expect("a thread");
                defragmented.expect("a defragmentation");
                statuses
            });
            Transcript::from_iter([
                ("watch", statuses.join("\n")),
                ("log", notes(&cluster).join("\n")),
            ])
        });
        let paused = seen.answer("watch") == "SERVING\nNOT_SERVING\nSERVING";
        assert_eq!(flag == "true", paused, "{seen}");
    }
}
