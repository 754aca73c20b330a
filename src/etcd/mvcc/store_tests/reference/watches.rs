//! Compares watches from past revisions with etcd's.

use std::time::Duration;

use tonic::Streaming;
use wire::mvccpb::Event;

use super::*;
use crate::{Wake, WatchStream};

struct NoWake;

impl Wake for NoWake {
    fn wake(&self) {}
}

/// The events of a watch up to a revision, or at which revision it was cut off.
type KeyRevision = std::result::Result<Vec<Event>, i64>;

fn mine(bench: &Fixture, request: &pb::WatchCreateRequest) -> KeyRevision {
    let stream: WatchStream = bench.store.watch_stream(Arc::new(NoWake));
    stream.create(request).unwrap();
    let mut events = Vec::new();
    loop {
        let taken = stream.take(10).unwrap();
        if taken.is_empty() {
            return Ok(events);
        }
        for response in taken {
            if response.compact_revision != 0 {
                return Err(response.compact_revision);
            }
            events.extend(response.events);
        }
    }
}

/// The reference tells nobody that a watch has caught up unless asked; a watch without
/// history is waited for until it answers a request for progress.
async fn theirs(clients: &mut Clients, request: pb::WatchCreateRequest) -> KeyRevision {
    use pb::watch_request::RequestUnion;
    let (sender, requests) = tokio::sync::mpsc::unbounded_channel();
    let send = |union| {
        let request = pb::WatchRequest {
            request_union: Some(union),
        };
        sender.send(request).unwrap();
    };
    send(RequestUnion::CreateRequest(request));
    let requests = tokio_stream::wrappers::UnboundedReceiverStream::new(requests);
    let answer = clients.watch.watch(requests).await.unwrap();
    let mut answers: Streaming<pb::WatchResponse> = answer.into_inner();
    let mut events = Vec::new();
    loop {
        let wait = Duration::from_millis(30);
        let answer = match tokio::time::timeout(wait, answers.message()).await {
            Ok(answer) => answer.unwrap().unwrap(),
            Err(_) => {
                send(RequestUnion::ProgressRequest(pb::WatchProgressRequest {}));
                continue;
            }
        };
        if answer.compact_revision != 0 {
            assert!(answer.canceled);
            return Err(answer.compact_revision);
        }
        if answer.watch_id == -1 {
            return Ok(events);
        }
        events.extend(answer.events);
    }
}

#[test]
fn watches_of_the_past_show_the_same_events() {
    runtime().block_on(async {
        let (_reference, mut clients) = start_if_live().await;
        let mut answers = Transcript::default();
        let bench = Fixture::new();
        let mut rng = Rng(31);
        for _ in 0..600 {
            random_step(&mut rng, &bench, clients.as_mut()).await;
        }
        let newest = bench.store.revision();
        for n in 0..60 {
            let start = newest - rng.roll(50) as i64;
            let request = pb::WatchCreateRequest {
                key: rng.key().into(),
                range_end: ["", "k99", "\0"][rng.roll(3) as usize].into(),
                start_revision: start.max(1),
                filters: match rng.roll(4) {
                    0 => vec![0],
                    1 => vec![1],
                    _ => vec![],
                },
                prev_kv: rng.roll(2) == 0,
                ..Default::default()
            };
            let seen = mine(&bench, &request);
            if let Some(clients) = &mut clients {
                assert_eq!(
                    seen,
                    theirs(clients, request.clone()).await,
                    "watch {n}: {request:?}"
                );
            }
            let answer = match seen {
                Ok(events) => {
                    let bytes =
                        Vec::from_iter(events.iter().flat_map(prost::Message::encode_to_vec));
                    format!("{} events: {}", events.len(), testkit::digest(&bytes))
                }
                Err(revision) => format!("compacted at {revision}"),
            };
            answers.add(
                format!("watch {n}: {:?} from revision {start}", request.key),
                answer,
            );
        }
        check_recording("etcd/random-watches", &answers);
    });
}
