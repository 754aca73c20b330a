//! gRPC's length-prefixed messages in HTTP bodies, with grpc-go's error messages.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use axum_core::body::Body;
use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::{Stream, StreamExt as _, stream::BoxStream};
use http::{HeaderMap, HeaderValue};
use http_body_util::BodyExt as _;
use hyper::body::Frame;
use prost::Message;
use tonic::{Code, Status};

use super::counts::{Call, Series};

/// A compression flag and a length.
const PREFIX_BYTES: usize = 5;
const MAX_SEND_BYTES: usize = i32::MAX as usize;

/// The request messages of a call.
pub struct Requests {
    body: Body,
    limit_bytes: usize,
    series: &'static Series,
    /// What is left of the last chunk of the body.
    chunk: Bytes,
    /// The start of a message that spans chunks.
    partial: BytesMut,
}

impl Requests {
    pub(super) fn new(body: Body, limit_bytes: usize, series: &'static Series) -> Self {
        Self {
            body,
            limit_bytes,
            series,
            chunk: Bytes::new(),
            partial: BytesMut::new(),
        }
    }

    /// The next message; `None` once the client has closed its side. Cancel-safe.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if let Some(mut message) = self.buffered()? {
                self.series.received(message.len());
                message.advance(PREFIX_BYTES);
                return Ok(Some(message));
            }
            match self.body.frame().await {
                Some(Ok(frame)) => self.chunk = frame.into_data().unwrap_or_default(),
                Some(Err(_)) => return Err(Status::cancelled("context canceled")),
                None if self.partial.is_empty() => return Ok(None),
                None => return Err(Status::internal("unexpected EOF")),
            }
        }
    }

    /// The request of a method that takes only one. Like grpc-go, it ignores any others.
    pub(super) async fn only(&mut self) -> Result<Bytes, Status> {
        let message = self.next().await?.ok_or_else(|| Status::unknown("EOF"))?;
        // Dropping an unfinished body would reset the stream.
        while !hyper::body::Body::is_end_stream(&self.body) && self.next().await?.is_some() {}
        Ok(message)
    }

    /// Returns a whole message with its prefix, or else uses up the chunk.
    fn buffered(&mut self) -> Result<Option<Bytes>, Status> {
        if !self.partial.is_empty() {
            self.partial
                .extend_from_slice(&std::mem::take(&mut self.chunk));
            if self.whole_length(&self.partial)?.is_none() {
                return Ok(None);
            }
            self.chunk = std::mem::take(&mut self.partial).freeze();
        }
        if let Some(length) = self.whole_length(&self.chunk)? {
            return Ok(Some(self.chunk.split_to(length)));
        }
        self.partial
            .extend_from_slice(&std::mem::take(&mut self.chunk));
        Ok(None)
    }

    /// The length of the first message with its prefix, if `data` holds all of it.
    fn whole_length(&self, data: &[u8]) -> Result<Option<usize>, Status> {
        let Some(([format, length @ ..], rest)) = data.split_first_chunk::<PREFIX_BYTES>() else {
            return Ok(None);
        };
        let (length, limit) = (u32::from_be_bytes(*length) as usize, self.limit_bytes);
        match format {
            _ if length > limit => Err(Status::resource_exhausted(format!(
                "grpc: received message larger than max ({length} vs. {limit})"
            ))),
            0 => Ok((length <= rest.len()).then_some(PREFIX_BYTES + length)),
            1 => Err(Status::internal(
                "grpc: compressed flag set with identity or empty encoding",
            )),
            _ => Err(Status::internal(format!(
                "grpc: received unexpected payload format {format}"
            ))),
        }
    }
}

/// Decodes a request without its length prefix. The error is grpc-go's.
pub fn decode<T: Message + Default>(message: Bytes) -> Result<T, Status> {
    T::decode(message).map_err(malformed)
}

fn malformed(error: prost::DecodeError) -> Status {
    Status::internal(format!("grpc: error unmarshalling request: {error}"))
}

/// Encoded response messages that are sent together.
#[derive(Default)]
pub struct Chunk {
    data: Vec<u8>,
    messages: u64,
    /// Its share of the connection's backlog, held until it is written.
    pub(super) reservation: Option<tokio::sync::OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

impl Chunk {
    pub(super) fn encode(message: &impl Message) -> Result<Self, Status> {
        let mut chunk = Self::default();
        chunk.push(message, &[])?;
        Ok(chunk)
    }

    /// Appends a message, followed by more of its fields that are already encoded.
    pub(super) fn push(&mut self, message: &impl Message, fields: &[u8]) -> Result<(), Status> {
        self.prefix(message.encoded_len() + fields.len())?;
        message.encode_raw(&mut self.data);
        self.data.extend_from_slice(fields);
        Ok(())
    }

    fn prefix(&mut self, length: usize) -> Result<(), Status> {
        if length > MAX_SEND_BYTES {
            return Err(Status::resource_exhausted(format!(
                "grpc: trying to send message larger than max ({length} vs. {MAX_SEND_BYTES})"
            )));
        }
        self.data.reserve(PREFIX_BYTES + length);
        self.data.push(0);
        self.data.extend_from_slice(&(length as u32).to_be_bytes());
        self.messages += 1;
        Ok(())
    }

    pub(super) fn size_bytes(&self) -> usize {
        self.data.len()
    }
}

pub(super) type Reply = Result<Responses, Status>;

/// The response messages of a call.
pub enum Responses {
    /// `None` once it has been sent.
    One(Option<Chunk>),
    /// Polled only while the client has room for more. An error ends the call.
    Many(BoxStream<'static, Result<Chunk, Status>>),
}

impl Responses {
    /// Encodes the only response. Fails if it has 2 GiB or more.
    pub fn from_message(message: impl Message) -> Reply {
        Ok(Self::One(Some(Chunk::encode(&message)?)))
    }

    /// Encodes each response when the client has room for it.
    pub fn from_stream<T: Message>(
        messages: impl Stream<Item = Result<T, Status>> + Send + 'static,
    ) -> Reply {
        let chunks = messages.map(|message| Chunk::encode(&message?));
        Ok(Self::Many(Box::pin(chunks)))
    }
}

/// The messages of a response, and then its status.
pub(super) struct ResponseBody {
    pub(super) responses: Responses,
    pub(super) call: Call,
}

impl hyper::body::Body for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.call.has_ended() {
            return Poll::Ready(None);
        }
        let next = match &mut self.responses {
            Responses::One(chunk) => chunk.take().map(Ok),
            Responses::Many(chunks) => ready!(chunks.as_mut().poll_next(context)),
        };
        let mut trailers = HeaderMap::new();
        match next {
            Some(Ok(chunk)) => {
                self.call.series.sent(chunk.messages, chunk.data.len());
                let data = match chunk.reservation {
                    Some(_) => Bytes::from_owner(chunk),
                    None => chunk.data.into(),
                };
                return Poll::Ready(Some(Ok(Frame::data(data))));
            }
            Some(Err(status)) => {
                self.call.end(status.code());
                status.add_header(&mut trailers)?;
            }
            None => {
                self.call.end(Code::Ok);
                trailers.insert(Status::GRPC_STATUS, HeaderValue::from_static("0"));
            }
        }
        Poll::Ready(Some(Ok(Frame::trailers(trailers))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(method: &'static str) -> &'static Series {
        Box::leak(Box::new(Series::new("test", method, "unary")))
    }

    /// The lengths of the messages in a body that arrives in pieces, or the error.
    async fn read(data: &[u8], piece_bytes: usize) -> Result<Vec<usize>, String> {
        let pieces = data.chunks(piece_bytes).map(|piece| Ok(piece.to_vec()));
        let pieces: Vec<Result<_, Status>> = pieces.collect();
        let body = Body::from_stream(futures_util::stream::iter(pieces));
        let (mut requests, mut lengths) = (Requests::new(body, 9, series("Read")), Vec::new());
        while let Some(message) = requests
            .next()
            .await
            .map_err(|error| error.message().to_owned())?
        {
            assert!(message.iter().all(|byte| *byte == 7));
            lengths.push(message.len());
        }
        Ok(lengths)
    }

    #[tokio::test]
    async fn messages_are_read_however_they_are_split() {
        let message = |length: u8| [&[0, 0, 0, 0, length][..], &vec![7; length.into()]].concat();
        let valid = [message(3), message(0), message(9)].concat();
        for piece_bytes in 1..=valid.len() + 5 {
            assert_eq!(read(&valid, piece_bytes).await, Ok(vec![3, 0, 9]));
            for (tail, error) in [
                (&[0, 0][..], "unexpected EOF"),
                (&[0, 0, 0, 0, 2, 7], "unexpected EOF"),
                (
                    &[0, 0, 0, 0, 10],
                    "grpc: received message larger than max (10 vs. 9)",
                ),
                (
                    &[2, 0, 0, 0, 0],
                    "grpc: received unexpected payload format 2",
                ),
            ] {
                let data = [&valid, tail].concat();
                assert_eq!(read(&data, piece_bytes).await, Err(error.to_owned()));
            }
        }
    }

    #[tokio::test]
    async fn a_call_is_counted_with_its_final_status() {
        let counted = |code: &str| {
            metrics::render().contains(&format!(
                "grpc_server_handled_total{{grpc_code=\"{code}\",grpc_method=\"End\",grpc_service=\"test\",grpc_type=\"unary\"}} 1\n"
            ))
        };
        let body = || {
            let chunks = [
                Chunk::encode(&()),
                Err(Status::not_found("")),
                Chunk::encode(&()),
            ];
            ResponseBody {
                responses: Responses::Many(Box::pin(futures_util::stream::iter(chunks))),
                call: Call::start(series("End")),
            }
        };
        let sent = body().collect().await.unwrap();
        assert_eq!(sent.trailers().unwrap()["grpc-status"], "5");
        assert_eq!(sent.to_bytes().len(), PREFIX_BYTES);
        assert!(counted("NotFound") && !counted("Canceled"));
        drop(body());
        assert!(counted("Canceled"));
    }
}
