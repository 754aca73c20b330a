//! Clients that watch, moving from member to member, and the check of what they get.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    time::Duration,
};

use axum_core::body::Body;
use bytes::Buf as _;
use http_body_util::BodyExt as _;
use prost::Message as _;
use wire::{
    etcdserverpb as pb,
    mvccpb::{Event, KeyValue, event::EventType},
};

use super::{
    clients::range_end,
    cluster::{any_member, world},
    history::History,
};
use crate::testing::executor::{self, MS, chance, random, reached, sleep};
use crate::{rpc::Context, rt};

pub(super) struct Watcher {
    prefix: &'static str,
    /// Whether it sometimes reads slowly or goes back to an old revision.
    erratic: bool,
    /// The revision to resume at.
    pub(super) next: Cell<i64>,
    /// Each response, and the revisions that it must cover.
    responses: RefCell<Vec<(std::ops::Range<i64>, Vec<Event>)>>,
}

fn kv(event: &Event) -> &KeyValue {
    event.kv.as_ref().unwrap()
}

/// Opens a gRPC watch stream.
async fn open(rpc: &Context, create: pb::WatchCreateRequest) -> Body {
    use pb::watch_request::RequestUnion::{CreateRequest, ProgressRequest};
    let mut frames = Vec::new();
    for request in [CreateRequest(create), ProgressRequest(Default::default())] {
        let message = pb::WatchRequest {
            request_union: Some(request),
        }
        .encode_to_vec();
        frames.push(0);
        frames.extend((message.len() as u32).to_be_bytes());
        frames.extend(message);
    }
    let request = http::Request::post("/etcdserverpb.Watch/Watch").body(Body::from(frames));
    rpc.call(request.unwrap()).await.into_body()
}

impl Watcher {
    pub(super) fn start(prefix: &'static str, erratic: bool) -> Rc<Self> {
        let watcher = Rc::new(Self {
            prefix,
            erratic,
            next: Cell::new(2),
            responses: RefCell::default(),
        });
        executor::spawn(executor::OUTSIDE, watcher.clone().roam());
        watcher
    }

    async fn roam(self: Rc<Self>) {
        loop {
            let member = any_member().await;
            if self.erratic && chance(30) {
                self.next
                    .set((self.next.get() - random(0..30) as i64).max(2));
            }
            let stay = Duration::from_millis(random(100..2500));
            let _ = executor::call(
                member.pid,
                rt::timeout(stay, self.clone().follow(member.rpc)),
            )
            .await;
            sleep(10 * MS).await;
            reached("watch resumed");
        }
    }

    async fn follow(self: Rc<Self>, rpc: Context) {
        let create = pb::WatchCreateRequest {
            key: self.prefix.into(),
            range_end: range_end(self.prefix.as_bytes()),
            start_revision: self.next.get(),
            prev_kv: true,
            progress_notify: true,
            ..Default::default()
        };
        let mut stream = open(&rpc, create).await;
        while let Some(Ok(frame)) = stream.frame().await
            && let Ok(mut data) = frame.into_data()
        {
            while !data.is_empty() {
                let length = data.get_uint(5) as usize;
                let response = pb::WatchResponse::decode(data.split_to(length)).unwrap();
                if response.compact_revision != 0 {
                    return self.skip_to(response.compact_revision);
                }
                if !response.created {
                    self.receive(response.header.unwrap().revision, response.events);
                }
            }
            if self.erratic && chance(5) {
                sleep(random(0..500 * MS)).await;
            }
        }
    }

    fn skip_to(&self, compacted: i64) {
        reached("watch compacted");
        let next = self.next.replace(compacted);
        let justified = next < compacted && compacted <= world(|world| world.history.compacted);
        assert!(
            justified,
            "watch: cancelled at revision {next} for a compaction at {compacted}"
        );
    }

    fn receive(&self, header_revision: i64, events: Vec<Event>) {
        reached(if events.is_empty() {
            "watch progress"
        } else {
            "watch response"
        });
        let last = events
            .last()
            .map_or(header_revision, |event| kv(event).mod_revision);
        let first = self.next.replace(last + 1);
        assert!(
            first <= last + 1,
            "watch: went back from revision {first} to {last}"
        );
        world(|world| world.history.seen = world.history.seen.max(last));
        if self.prefix == "/" {
            events
                .chunk_by(|a, b| kv(a).mod_revision == kv(b).mod_revision)
                .for_each(record);
        }
        self.responses.borrow_mut().push((first..last + 1, events));
    }

    /// Each response must hold exactly the changes since the previous one, in whole revisions. That
    /// makes the watch ordered, unique, complete, atomic and resumable.
    pub(super) fn check(&self, history: &History) {
        for (revisions, events) in self.responses.take() {
            let changes =
                &history.changes[revisions.start as usize - 2..revisions.end as usize - 2];
            let expected = changes
                .iter()
                .flatten()
                .filter(|kv| kv.key.starts_with(self.prefix.as_bytes()));
            assert!(
                events.iter().map(kv).eq(expected),
                "watch: wrong events for revisions {revisions:?}"
            );
            for event in &events {
                let KeyValue {
                    key,
                    mod_revision,
                    version,
                    ..
                } = kv(event);
                let compacted = event.prev_kv.is_none() && *mod_revision <= history.compacted;
                assert!(
                    compacted || event.prev_kv.as_ref() == history.before(key, *mod_revision),
                    "watch: wrong previous value at revision {mod_revision}"
                );
                assert!(
                    (event.r#type() == EventType::Delete) == (*version == 0),
                    "watch: wrong type at revision {mod_revision}"
                );
            }
        }
    }
}

/// Adds one revision's events to the history, if they are new.
fn record(events: &[Event]) {
    let first = kv(&events[0]);
    world(|world| {
        let next = world.history.watched() + 1;
        assert!(
            first.mod_revision <= next,
            "watch: revision {} came before {next}",
            first.mod_revision
        );
        if first.mod_revision < next {
            return;
        }
        let lease = world
            .history
            .before(&first.key, next)
            .map_or(0, |old| old.lease);
        if first.version == 0 && lease != 0 {
            world.leases.gone(lease);
        }
        world
            .history
            .changes
            .push(events.iter().map(kv).cloned().collect());
    });
}
