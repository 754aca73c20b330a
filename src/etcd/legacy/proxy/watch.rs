//! Watch coalescing: all watchers of a range share one watch on a member, called a feed.
//!
//! A watcher joins a feed that hasn't passed its start revision, or else starts a new one. Feeds
//! merge when they reach the same revision.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use etcd_ctl::client::Reason;
use http::HeaderMap;
use metrics::Cell;
use net::http::Body;
use parking_lot::Mutex;
use tokio::task::AbortHandle;
use tonic::Code;
use wire::etcdserverpb::{
    self as pb, WatchCreateRequest, WatchResponse, watch_request::RequestUnion,
};

use super::{
    grpc::{self, Messages, Outbox, Replies, Result, decode, encode},
    kv::Kv,
    upstream::RETRY_DELAY,
};

/// What watchers must have in common to share a feed. The keys include the namespace.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Topic {
    key: Bytes,
    end: Bytes,
    needs_leader: bool,
}

/// The ID of a client's stream, and that of a watch within it.
type WatcherId = (u64, i64);

struct Watcher {
    request: WatchCreateRequest,
    outbox: Outbox,
    /// The header of the last response.
    header: Option<pb::ResponseHeader>,
    next_revision: i64,
}

struct Feed {
    id: u64,
    next_revision: i64,
    /// Of the latest watcher, whose token is the least likely to have expired.
    metadata: HeaderMap,
    watchers: BTreeMap<WatcherId, Watcher>,
    task: AbortHandle,
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.task.abort();
    }
}

pub(crate) struct Watches {
    kv: Arc<Kv>,
    feeds: Mutex<HashMap<Topic, Vec<Feed>>>,
    next_id: AtomicU64,
    coalesced_events: Cell,
}

impl Watcher {
    /// Passes on what concerns this watcher; false if that ends the watch.
    fn deliver(&mut self, watch_id: i64, from: &WatchResponse) -> bool {
        if (1..=self.next_revision).contains(&from.compact_revision) {
            return true;
        }
        let mut response = WatchResponse {
            watch_id,
            created: false,
            ..from.clone()
        };
        // A filter has the number of the event type that it excludes.
        response.events.retain(|event| {
            event
                .kv
                .as_ref()
                .is_some_and(|kv| kv.mod_revision >= self.next_revision)
                && !self.request.filters.contains(&event.r#type)
        });
        if !self.request.prev_kv {
            response
                .events
                .iter_mut()
                .for_each(|event| event.prev_kv = None);
        }
        let reached = next_revision(from);
        let is_progress = from.events.is_empty() && reached >= self.next_revision;
        if from.canceled
            || !response.events.is_empty()
            || (is_progress && self.request.progress_notify)
        {
            self.header = from.header;
            self.outbox.send(encode(&response));
        }
        self.next_revision = self.next_revision.max(reached);
        !from.canceled
    }
}

/// Where a watch resumes after a response; 0 if the response doesn't tell.
fn next_revision(response: &WatchResponse) -> i64 {
    match response.events.last().and_then(|event| event.kv.as_ref()) {
        Some(last) => last.mod_revision + 1,
        None if response.created || response.canceled => response.compact_revision,
        None => response.header.unwrap_or_default().revision + 1,
    }
}

impl Watches {
    pub(crate) fn new(kv: Arc<Kv>) -> Arc<Self> {
        Arc::new(Self {
            kv,
            feeds: Mutex::default(),
            next_id: 0.into(),
            coalesced_events: metrics::counter(
                "etcd_grpc_proxy_events_coalescing_total",
                "Watch responses that members didn't have to send.",
                &[],
            ),
        })
    }

    /// How many watches the members are spared.
    pub(crate) fn coalesced(&self) -> usize {
        self.feeds
            .lock()
            .values()
            .flatten()
            .map(|feed| feed.watchers.len() - 1)
            .sum()
    }

    /// Serves a client's stream.
    pub(crate) fn serve(self: Arc<Self>, metadata: HeaderMap, requests: Messages) -> Replies {
        let (outbox, replies) = Outbox::new();
        let mut session = Session {
            id: self.next_id.fetch_add(1, Ordering::Relaxed),
            watches: self,
            metadata,
            outbox: outbox.clone(),
            topics: HashMap::new(),
            next_watch_id: 0,
        };
        tokio::spawn(async move { outbox.fill(session.run(requests)).await });
        replies
    }

    /// Changes a topic's feeds, and then stops those without watchers.
    fn edit<T>(&self, topic: &Topic, change: impl FnOnce(&mut Vec<Feed>) -> T) -> T {
        let mut all = self.feeds.lock();
        let feeds = all.entry(topic.clone()).or_default();
        let result = change(feeds);
        feeds.retain(|feed| !feed.watchers.is_empty());
        if feeds.is_empty() {
            all.remove(topic);
        }
        result
    }

    fn add(self: &Arc<Self>, topic: &Topic, id: WatcherId, watcher: Watcher, metadata: HeaderMap) {
        self.edit(topic, |feeds| {
            let usable = feeds
                .iter_mut()
                .filter(|feed| feed.next_revision <= watcher.next_revision);
            if let Some(feed) = usable.max_by_key(|feed| feed.next_revision) {
                feed.watchers.insert(id, watcher);
                feed.metadata = metadata;
                return;
            }
            let feed_id = self.next_id.fetch_add(1, Ordering::Relaxed);
            feeds.push(Feed {
                id: feed_id,
                next_revision: watcher.next_revision,
                metadata,
                watchers: [(id, watcher)].into(),
                task: tokio::spawn(Arc::clone(self).feed(topic.clone(), feed_id)).abort_handle(),
            });
        });
    }

    fn remove(&self, topic: &Topic, id: WatcherId) -> Option<Watcher> {
        self.edit(topic, |feeds| {
            feeds.iter_mut().find_map(|feed| feed.watchers.remove(&id))
        })
    }

    /// Runs a feed until it is dropped, resuming on another member when one fails.
    async fn feed(self: Arc<Self>, topic: Topic, id: u64) {
        loop {
            if let Err(status) = self.follow(&topic, id).await
                && (!matches!(
                    status.code(),
                    Code::Unavailable | Code::Internal | Code::Cancelled
                ) || Reason::from_message(status.message()) == Some(Reason::NoLeader))
            {
                self.edit(&topic, |feeds| {
                    for feed in feeds.extract_if(.., |feed| feed.id == id) {
                        for watcher in feed.watchers.values() {
                            watcher.outbox.fail(status.clone());
                        }
                    }
                });
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn follow(&self, topic: &Topic, id: u64) -> Result<()> {
        let position = self.edit(topic, |feeds| {
            let feed = feeds.iter().find(|feed| feed.id == id)?;
            Some((feed.next_revision, feed.metadata.clone()))
        });
        let Some((start_revision, metadata)) = position else {
            return Ok(());
        };
        let create = WatchCreateRequest {
            key: topic.key.clone(),
            range_end: topic.end.clone(),
            start_revision,
            progress_notify: true,
            prev_kv: true,
            ..Default::default()
        };
        let request = encode(&pb::WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(create)),
        });
        let body = Body::from(grpc::frame(&request));
        let mut responses = self
            .kv
            .upstream
            .stream("/etcdserverpb.Watch/Watch", &metadata, body)
            .await?;
        while let Some(response) = responses.next().await? {
            let mut response: WatchResponse = decode(response)?;
            for event in &mut response.events {
                self.kv.namespace.strip_pairs(event.kv.as_mut_slice());
                self.kv.namespace.strip_pairs(event.prev_kv.as_mut_slice());
            }
            self.edit(topic, |feeds| self.broadcast(feeds, id, &response));
            if response.canceled {
                break;
            }
        }
        Ok(())
    }

    fn broadcast(&self, feeds: &mut Vec<Feed>, id: u64, response: &WatchResponse) {
        let Some(at) = feeds.iter().position(|feed| feed.id == id) else {
            return;
        };
        let mut feed = feeds.swap_remove(at);
        if !response.created {
            self.coalesced_events.add(feed.watchers.len() as u64 - 1);
        }
        feed.watchers
            .retain(|(_, id), watcher| watcher.deliver(*id, response));
        feed.next_revision = feed.next_revision.max(next_revision(response));
        match feeds
            .iter_mut()
            .find(|other| other.next_revision == feed.next_revision)
        {
            Some(other) => other.watchers.append(&mut feed.watchers),
            None => feeds.push(feed),
        }
    }
}

/// A client's stream.
struct Session {
    id: u64,
    watches: Arc<Watches>,
    metadata: HeaderMap,
    outbox: Outbox,
    topics: HashMap<i64, Topic>,
    next_watch_id: i64,
}

impl Drop for Session {
    fn drop(&mut self) {
        for (watch_id, topic) in &self.topics {
            self.watches.remove(topic, (self.id, *watch_id));
        }
    }
}

impl Session {
    async fn run(&mut self, mut requests: Messages) -> Result<()> {
        while let Some(request) = requests.next().await? {
            match decode::<pb::WatchRequest>(request)?.request_union {
                Some(RequestUnion::CreateRequest(request)) => self.create(request).await?,
                Some(RequestUnion::CancelRequest(request)) => self.cancel(request.watch_id),
                _ => etcd_server::error!(
                    "grpcproxy/watch.go:275",
                    "not supported request type by gRPC proxy"
                ),
            }
        }
        // The client has stopped sending, but still listens.
        std::future::pending().await
    }

    async fn create(&mut self, request: WatchCreateRequest) -> Result<()> {
        let kv = &self.watches.kv;
        let (mut key, mut end) = (request.key.clone(), request.range_end.clone());
        kv.namespace.prefix_range(&mut key, &mut end);
        if key.is_empty() {
            key = Bytes::from_static(&[0]);
        }
        if !matches!(end[..], [] | [0]) && end <= key {
            self.refuse("");
            return Ok(());
        }
        // A feed runs with one client's token, so each watcher must prove its own permission.
        let probe = pb::RangeRequest {
            key: key.clone(),
            range_end: end.clone(),
            serializable: true,
            count_only: true,
            ..Default::default()
        };
        let header = match kv.upstream.call("KV/Range", &self.metadata, &probe).await {
            Ok(pb::RangeResponse { header, .. }) => header,
            Err(status) if status.code() == Code::Unavailable => return Err(status),
            Err(status) => {
                self.refuse(status.message());
                return Ok(());
            }
        };
        let watch_id = self.next_watch_id;
        self.next_watch_id += 1;
        self.outbox.send(encode(&WatchResponse {
            header,
            watch_id,
            created: true,
            ..Default::default()
        }));
        let next_revision = match request.start_revision {
            0 => header.unwrap_or_default().revision + 1,
            revision => revision.max(1),
        };
        let watcher = Watcher {
            request,
            outbox: self.outbox.clone(),
            header,
            next_revision,
        };
        let topic = Topic {
            key,
            end,
            needs_leader: self.metadata.contains_key("hasleader"),
        };
        self.watches
            .add(&topic, (self.id, watch_id), watcher, self.metadata.clone());
        self.topics.insert(watch_id, topic);
        Ok(())
    }

    fn refuse(&self, reason: &str) {
        self.outbox.send(encode(&WatchResponse {
            header: Some(pb::ResponseHeader::default()),
            watch_id: -1,
            created: true,
            canceled: true,
            cancel_reason: reason.into(),
            ..Default::default()
        }));
    }

    fn cancel(&mut self, watch_id: i64) {
        if let Some(topic) = self.topics.remove(&watch_id)
            && let Some(watcher) = self.watches.remove(&topic, (self.id, watch_id))
        {
            self.outbox.send(encode(&WatchResponse {
                header: watcher.header,
                watch_id,
                canceled: true,
                ..Default::default()
            }));
        }
    }
}
