//! `etcdserverpb.Watch` (`v3rpc/watch.go`).

use std::{
    collections::{HashMap, HashSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use futures_util::stream;
use mvcc::{SharedEvents, Wake, WatchEvents, WatchStream};
use net::BoxFuture;
use prost::Message;
use tokio::sync::Notify;
use tonic::{Request, Status};
use wire::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchRequest, WatchResponse,
    watch_request::RequestUnion,
};

use super::framing::{Chunk, Requests, Responses, decode};
use super::{Context, caller, status};
use crate::{
    member_metrics::member_metrics,
    rt,
    server::{Caller, EtcdError},
};

/// The watch ID that means "none" or "all of the stream's watches".
const NO_WATCH: i64 = -1;
/// Responses are sent together until they reach this size.
const CHUNK_BYTES: usize = 32 * 1024;
/// Responses taken at once from the hub.
const TAKE: usize = 64;

/// Wakes the task of a stream.
#[derive(Default)]
pub struct Waker(Notify);

impl Waker {
    /// Completes when responses are ready.
    pub async fn notified(&self) {
        self.0.notified().await;
    }
}

impl Wake for Waker {
    fn wake(&self) {
        self.0.notify_one();
    }
}

pub(super) fn open(
    context: &Context,
    request: &Request<()>,
    requests: Requests,
) -> Result<Responses, Status> {
    let needs_leader = context.admit_stream(request.metadata(), false)?;
    let period = with_jitter(context.watch_progress);
    let waker = Arc::new(Waker::default());
    let session = Box::new(Session {
        watches: context.server.watch_stream(waker.clone()),
        context: context.clone(),
        caller: caller(request),
        waker,
        requests,
        half_closed: false,
        interrupted: context.interrupted(needs_leader),
        progress_due: Box::pin(rt::sleep(period)),
        period,
        taken: VecDeque::new(),
        output: Chunk::default(),
        progress: HashMap::new(),
        fragment: HashSet::new(),
    });
    let responses = stream::unfold(session, |mut session| async move {
        Some((session.next().await, session))
    });
    Ok(Responses::Many(Box::pin(responses)))
}

/// One client stream with its watches.
struct Session {
    context: Context,
    caller: Caller,
    watches: WatchStream,
    waker: Arc<Waker>,
    requests: Requests,
    /// Whether the client has closed its sending side. It still receives events.
    half_closed: bool,
    interrupted: BoxFuture<'static, Status>,
    progress_due: BoxFuture<'static, ()>,
    period: Duration,
    /// Responses from the hub that haven't been encoded yet.
    taken: VecDeque<WatchEvents<SharedEvents>>,
    output: Chunk,
    /// Watches that want progress notifications; false if events were sent since the last.
    progress: HashMap<i64, bool>,
    /// Watches that want large responses fragmented.
    fragment: HashSet<i64>,
}

impl Session {
    /// Waits for the next responses.
    async fn next(&mut self) -> Result<Chunk, Status> {
        // These go first, so that no event follows its watch's cancellation.
        self.deliver()?;
        while self.output.size_bytes() == 0 {
            tokio::select! {
                biased;
                error = &mut self.interrupted => return Err(error),
                () = &mut self.progress_due, if !self.progress.is_empty() => self.note_progress(),
                request = self.requests.next(), if !self.half_closed => match request? {
                    Some(request) => self.answer(decode(request)?).await?,
                    None => self.half_closed = true,
                },
                () = self.waker.notified() => self.take()?,
            }
        }
        Ok(std::mem::take(&mut self.output))
    }

    fn send(&mut self, response: WatchResponse) -> Result<(), Status> {
        self.output.push(&response, &[])
    }

    async fn answer(&mut self, request: WatchRequest) -> Result<(), Status> {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => {
                self.create(create).await?;
                self.context.server.note_new_watch();
                Ok(())
            }
            Some(RequestUnion::CancelRequest(cancel)) => self.cancel(cancel),
            Some(RequestUnion::ProgressRequest(_)) => {
                // As in the reference, there is no answer while a watch still catches up.
                self.watches.progress_all();
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// etcd's reason for rejecting a watch, if any.
    async fn refusal(&mut self, request: &WatchCreateRequest) -> Option<String> {
        use mvcc::Error as State;
        let key: &[u8] = match &request.key[..] {
            [] => &[0],
            key => key,
        };
        if request.start_revision < 0 && etcd_version::since_3_6() {
            return Some(State::Compacted.to_string());
        }
        // By this point etcd 3.5.16 has replaced an unbounded end with an empty one, so it only
        // checks the first key.
        let range_end: &[u8] = match &request.range_end[..] {
            [0] if !etcd_version::since_3_6() => &[],
            end => end,
        };
        let permitted = self
            .context
            .server
            .permit_range(&self.caller, key, range_end)
            .await;
        let told = match permitted {
            Ok(()) => return None,
            Err(EtcdError::State(
                told @ (State::InvalidAuthToken | State::AuthOldRevision | State::UserEmpty),
            )) => told,
            Err(_) => State::PermissionDenied,
        };
        let code = match told {
            State::InvalidAuthToken => "Unauthenticated",
            State::PermissionDenied => "PermissionDenied",
            _ => "InvalidArgument",
        };
        Some(format!("rpc error: code = {code} desc = {told}"))
    }

    async fn create(&mut self, request: WatchCreateRequest) -> Result<(), Status> {
        if let Some(cancel_reason) = self.refusal(&request).await {
            let server = &self.context.server;
            return self.send(WatchResponse {
                header: Some(server.header_at(server.store().revision())),
                watch_id: NO_WATCH,
                created: true,
                canceled: true,
                cancel_reason,
                ..WatchResponse::default()
            });
        }
        let (id, revision, failure) = match self.watches.create(&request) {
            Ok((id, revision)) => {
                if request.progress_notify {
                    self.progress.insert(id, true);
                }
                if request.fragment {
                    self.fragment.insert(id);
                }
                (id, revision, None)
            }
            Err(error) => (
                NO_WATCH,
                self.context.server.store().revision(),
                Some(error.to_string()),
            ),
        };
        self.send(WatchResponse {
            header: Some(self.context.server.header_at(revision)),
            watch_id: id,
            created: true,
            canceled: failure.is_some(),
            cancel_reason: failure.unwrap_or_default(),
            ..WatchResponse::default()
        })
    }

    fn cancel(&mut self, request: WatchCancelRequest) -> Result<(), Status> {
        let id = request.watch_id;
        if !self.watches.cancel(id) {
            return Ok(());
        }
        self.progress.remove(&id);
        self.fragment.remove(&id);
        self.send(WatchResponse {
            header: Some(
                self.context
                    .server
                    .header_at(self.context.server.store().revision()),
            ),
            watch_id: id,
            canceled: true,
            ..WatchResponse::default()
        })
    }

    fn take(&mut self) -> Result<(), Status> {
        let taken = self.watches.take_shared(TAKE);
        self.taken = taken.map_err(|error| status(&error.into()))?.into();
        #[cfg(test)]
        if crate::testing::Bug::ReorderEvents.is_planted() {
            self.taken.make_contiguous().reverse();
        }
        member_metrics().events_pending.add(self.pending_events());
        if !self.taken.is_empty() {
            // There may be more.
            self.waker.wake();
        }
        self.deliver()
    }

    fn pending_events(&self) -> u64 {
        self.taken
            .iter()
            .map(|ready| ready.events.len() as u64)
            .sum()
    }

    /// Encodes up to a chunk of the responses that were taken.
    fn deliver(&mut self) -> Result<(), Status> {
        while self.output.size_bytes() < CHUNK_BYTES
            && let Some(ready) = self.taken.pop_front()
        {
            let (id, count) = (ready.watch_id, ready.events.len() as u64);
            member_metrics().events_pending.sub(count);
            let mut response = WatchResponse {
                header: Some(self.context.server.header_at(ready.revision)),
                watch_id: id,
                canceled: ready.compact_revision != 0,
                compact_revision: ready.compact_revision,
                ..WatchResponse::default()
            };
            if self.fragment.contains(&id) {
                response.events = ready.events.to_vec();
                for part in fragments(response, self.context.request_limit) {
                    self.send(part)?;
                }
            } else {
                self.output.push(&response, ready.events.encoded())?;
            }
            member_metrics().events.add(count);
            if count > 0
                && let Some(due) = self.progress.get_mut(&id)
            {
                // The events make a progress notification unnecessary.
                *due = false;
            }
        }
        Ok(())
    }

    fn note_progress(&mut self) {
        self.progress_due = Box::pin(rt::sleep(self.period));
        for (id, due) in &mut self.progress {
            if *due {
                self.watches.progress(*id);
            }
            *due = true;
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        member_metrics().events_pending.sub(self.pending_events());
    }
}

/// Adds up to 10%, so that streams created together don't all fire at once.
fn with_jitter(period: Duration) -> Duration {
    period + period / 1000 * rt::random(0..100) as u32
}

/// Splits a response so that each part is smaller than `limit` bytes or holds one event.
fn fragments(mut response: WatchResponse, limit: usize) -> Vec<WatchResponse> {
    if response.encoded_len() < limit || response.events.len() < 2 {
        return vec![response];
    }
    let events = std::mem::take(&mut response.events);
    response.fragment = true;
    let empty = response.encoded_len();
    let mut parts = Vec::new();
    let (mut part, mut size) = (response.clone(), empty);
    for event in events {
        let length = event.encoded_len();
        // The event's bytes, their length, and the field's tag.
        let cost = length + prost::length_delimiter_len(length) + 1;
        if !part.events.is_empty() && size + cost >= limit {
            parts.push(std::mem::replace(&mut part, response.clone()));
            size = empty;
        }
        part.events.push(event);
        size += cost;
    }
    part.fragment = false;
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use wire::mvccpb::{Event, KeyValue};

    use super::*;

    fn response(sizes: &[usize]) -> WatchResponse {
        let events = sizes
            .iter()
            .map(|&size| Event {
                kv: Some(KeyValue {
                    value: Bytes::from(vec![0; size]),
                    ..KeyValue::default()
                }),
                ..Event::default()
            })
            .collect();
        WatchResponse {
            watch_id: 1,
            events,
            ..WatchResponse::default()
        }
    }

    fn shape(parts: &[WatchResponse]) -> Vec<(usize, bool)> {
        parts
            .iter()
            .map(|part| (part.events.len(), part.fragment))
            .collect()
    }

    #[test]
    fn large_responses_are_split_between_events() {
        assert_eq!(shape(&fragments(response(&[10, 10]), 1000)), [(2, false)]);
        let parts = fragments(response(&[400, 400, 400, 2000, 10]), 1000);
        assert_eq!(shape(&parts), [(2, true), (1, true), (1, true), (1, false)]);
        assert!(
            parts
                .iter()
                .all(|part| part.encoded_len() < 1000 || part.events.len() == 1)
        );
        assert_eq!(shape(&fragments(response(&[5000]), 1000)), [(1, false)]);
    }
}
