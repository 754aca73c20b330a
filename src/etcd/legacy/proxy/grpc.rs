//! gRPC's framing on HTTP bodies. Most calls pass through undecoded, so the proxy needs none of
//! the generated clients and servers.

use std::{convert::Infallible, sync::Arc};

use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use http::{HeaderMap, HeaderValue, Response, header};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use net::http::Body;
use prost::Message;
use tokio::sync::{Semaphore, mpsc};
use tonic::{Code, Status};

pub(crate) type Result<T> = std::result::Result<T, Status>;
/// Encoded messages; an error ends the call.
pub(crate) type Replies = BoxStream<'static, Result<Bytes>>;

pub(crate) const CONTENT_TYPE: HeaderValue = HeaderValue::from_static("application/grpc");
/// How far a client may fall behind on one stream.
const OUTBOX_BYTES: usize = 32 << 20;

pub(crate) fn decode<M: Message + Default>(bytes: Bytes) -> Result<M> {
    M::decode(bytes)
        .map_err(|error| Status::internal(format!("grpc: error unmarshalling request: {error}")))
}

pub(crate) fn encode(message: &impl Message) -> Bytes {
    message.encode_to_vec().into()
}

/// Adds the length prefix.
pub(crate) fn frame(message: &[u8]) -> Bytes {
    [&[0][..], &(message.len() as u32).to_be_bytes(), message]
        .concat()
        .into()
}

/// Fails if headers or trailers carry an error.
pub(crate) fn check(headers: &HeaderMap) -> Result<()> {
    match Status::from_header_map(headers) {
        Some(status) if status.code() != Code::Ok => {
            Err(Status::new(status.code(), status.message()))
        }
        _ => Ok(()),
    }
}

/// Reads the messages of a request or response.
pub(crate) struct Messages {
    body: Body,
    buffer: BytesMut,
    limit_bytes: usize,
}

impl Messages {
    pub(crate) fn new(body: Body, limit_bytes: usize) -> Self {
        Self {
            body,
            buffer: BytesMut::new(),
            limit_bytes,
        }
    }

    /// The next message; `None` at a successful end. Cancel-safe.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>> {
        loop {
            if let Some(mut prefix) = self.buffer.get(..5) {
                if prefix.get_u8() != 0 {
                    return Err(Status::unimplemented("grpc: Decompressor is not installed"));
                }
                let (length, limit) = (prefix.get_u32() as usize, self.limit_bytes);
                if length > limit {
                    return Err(Status::resource_exhausted(format!(
                        "grpc: received message larger than max ({length} vs. {limit})"
                    )));
                }
                if self.buffer.len() >= 5 + length {
                    return Ok(Some(self.buffer.split_to(5 + length).freeze().slice(5..)));
                }
            }
            let frame = match self.body.frame().await {
                Some(frame) => frame.map_err(|error| Status::unavailable(error.to_string()))?,
                None if self.buffer.is_empty() => return Ok(None),
                None => return Err(Status::internal("unexpected EOF")),
            };
            if let Some(data) = frame.data_ref() {
                self.buffer.extend_from_slice(data);
            }
            frame.trailers_ref().map_or(Ok(()), check)?;
        }
    }

    /// The message of a unary call.
    pub(crate) async fn single(mut self) -> Result<Bytes> {
        match (self.next().await?, self.next().await?) {
            (Some(message), None) => Ok(message),
            _ => Err(Status::internal("grpc: expected exactly one message")),
        }
    }

    pub(crate) fn into_replies(self) -> Replies {
        stream::unfold(self, |mut messages| async {
            Some((messages.next().await.transpose()?, messages))
        })
        .boxed()
    }
}

/// A response of these messages and the final status.
pub(crate) fn respond(replies: Replies) -> Response<Body> {
    let frames = stream::unfold(Some(replies), |replies| async {
        let mut replies = replies?;
        Some(match replies.next().await.unwrap_or(Err(Status::ok(""))) {
            Ok(message) => (Frame::data(frame(&message)), Some(replies)),
            Err(status) => {
                let mut trailers = HeaderMap::new();
                // The message is percent-encoded, so it is always a valid header.
                let _ = status.add_header(&mut trailers);
                (Frame::trailers(trailers), None)
            }
        })
    });
    let mut response = Response::new(Body::new(StreamBody::new(frames.map(Ok::<_, Infallible>))));
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, CONTENT_TYPE);
    response
}

/// The queue of a client's stream. Sending never waits, because the connections to the members
/// are shared; a client that falls too far behind gets an error on which it reconnects.
#[derive(Clone)]
pub(crate) struct Outbox {
    queue: mpsc::UnboundedSender<Result<Bytes>>,
    room: Arc<Semaphore>,
}

/// A message that is larger than the whole queue still gets through.
fn cost(message: &Bytes) -> usize {
    (message.len() + 128).min(OUTBOX_BYTES / 2)
}

impl Outbox {
    pub(crate) fn new() -> (Self, Replies) {
        let (queue, mut receiver) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(OUTBOX_BYTES));
        let outbox = Self {
            queue,
            room: Arc::clone(&room),
        };
        let replies = stream::poll_fn(move |context| receiver.poll_recv(context))
            .inspect(move |reply| room.add_permits(reply.as_ref().map_or(0, cost)));
        (outbox, replies.boxed())
    }

    pub(crate) fn send(&self, message: Bytes) {
        match self.room.try_acquire_many(cost(&message) as u32) {
            Ok(permit) => {
                permit.forget();
                let _ = self.queue.send(Ok(message));
            }
            Err(_) => self.fail(Status::unavailable(
                "grpcproxy: the client reads too slowly",
            )),
        }
    }

    /// Ends the stream after the queued messages.
    pub(crate) fn fail(&self, status: Status) {
        if !self.room.is_closed() {
            self.room.close();
            let _ = self.queue.send(Err(status));
        }
    }

    /// Runs `work` until the client is gone, and passes its error on.
    pub(crate) async fn fill(&self, work: impl Future<Output = Result<()>>) {
        tokio::select! {
            () = self.queue.closed() => {}
            result = work => result.unwrap_or_else(|status| self.fail(status)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_client_gets_an_error_instead_of_a_gap() {
        let (outbox, mut replies) = Outbox::new();
        let large = Bytes::from(vec![0; 1 << 20]);
        (0..100).for_each(|_| outbox.send(large.clone()));
        assert!(replies.next().await.unwrap().is_ok());
        outbox.send(large);
        drop(outbox);
        let rest: Vec<_> = replies.map(|reply| reply.is_ok()).collect().await;
        assert_eq!(rest, [&[true; 30][..], &[false]].concat());
    }
}
