//! gRPC over `net`'s HTTP/2, without compression.

use std::convert::Infallible;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use http::header::{CONTENT_TYPE, TE};
use http::{HeaderMap, HeaderValue, Request, Response, Uri};
use http_body_util::BodyExt as _;
use net::http::{Body, Channel, Incoming, Keepalive};
use net::{Address, BoxFuture, Dialer};
use prost::Message;

use crate::method::Method;
use crate::{Code, Result, Status};

/// The default of containerd and the kubelet.
const MAX_MESSAGE_BYTES: usize = 16 << 20;

fn grpc() -> HeaderValue {
    HeaderValue::from_static("application/grpc")
}

fn frame(message: &[u8]) -> Vec<u8> {
    [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat()
}

/// Decodes a message, failing as grpc-go does.
pub fn decode<M: Message + Default>(bytes: &[u8]) -> Result<M> {
    M::decode(bytes)
        .map_err(|error| Status::internal(format!("grpc: error unmarshalling: {error}")))
}

/// A server's response: encoded messages, or an error.
pub fn respond(outcome: Result<BoxStream<'static, Vec<u8>>>) -> Response<Body> {
    let messages = match outcome {
        Ok(messages) => messages.map(|message| Ok::<_, Infallible>(frame(&message))),
        Err(status) => return status.into_http(),
    };
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from(0));
    let body = Body::from_stream(messages).with_trailers(std::future::ready(Some(Ok(trailers))));
    let mut response = Response::new(Body::new(body));
    response.headers_mut().insert(CONTENT_TYPE, grpc());
    response
}

fn check(headers: &HeaderMap) -> Result<()> {
    match Status::from_header_map(headers) {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(()),
    }
}

/// The encoded messages of a request or a response.
pub struct Messages {
    body: Incoming,
    buffer: BytesMut,
}

impl Messages {
    /// Reads length-prefixed gRPC messages from `body`.
    pub fn new(body: Incoming) -> Self {
        Self {
            body,
            buffer: BytesMut::new(),
        }
    }

    /// The next message. The end of the stream is an error. Cancel-safe.
    pub fn receive(&mut self) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async {
            loop {
                if let Some(message) = self.take()? {
                    return Ok(message);
                }
                let frame = self
                    .body
                    .frame()
                    .await
                    .ok_or_else(|| Status::internal("EOF"))?;
                let frame = frame.map_err(|error| Status::unavailable(error.to_string()))?;
                if let Some(data) = frame.data_ref() {
                    self.buffer.extend_from_slice(data);
                }
                frame.trailers_ref().map_or(Ok(()), check)?;
            }
        })
    }

    fn take(&mut self) -> Result<Option<Bytes>> {
        let Some(&[compressed, a, b, c, d]) = self.buffer.first_chunk() else {
            return Ok(None);
        };
        let length = u32::from_be_bytes([a, b, c, d]) as usize;
        if compressed != 0 {
            return Err(Status::unimplemented("grpc: Decompressor is not installed"));
        }
        if length > MAX_MESSAGE_BYTES {
            return Err(Status::resource_exhausted(format!(
                "grpc: received message larger than max ({length} vs. {MAX_MESSAGE_BYTES})"
            )));
        }
        Ok((self.buffer.len() >= 5 + length)
            .then(|| self.buffer.split_to(5 + length).freeze().slice(5..)))
    }
}

/// A client of a runtime. It connects on demand, and again after the runtime has restarted.
#[derive(Clone)]
pub struct Client(Channel);

impl Client {
    /// `socket` is a path, without `unix://`.
    pub fn new(socket: &str) -> Self {
        Self::with_dialer(Dialer {
            address: Address::Unix(socket.to_owned()),
            ..Dialer::tcp("", None)
        })
    }

    /// A client of any gRPC server, for use with [`Client::open`].
    pub fn with_dialer(dialer: Dialer) -> Self {
        let keepalive = Keepalive {
            interval: Duration::from_secs(600),
            timeout: Duration::from_secs(20),
        };
        Self(Channel::new(Box::new(move || dialer.clone()), keepalive))
    }

    /// Calls a method that has one response. There is no deadline.
    pub async fn call<Q: Message, R: Message + Default>(
        &self,
        method: Method<Q, R>,
        request: &Q,
    ) -> Result<R> {
        decode(
            &self
                .open(method.path, &request.encode_to_vec())
                .await?
                .receive()
                .await?,
        )
    }

    /// Sends an encoded request to a method's path, and returns the stream of responses.
    pub fn open(&self, path: &'static str, message: &[u8]) -> BoxFuture<'_, Result<Messages>> {
        let mut request = Request::new(Body::from(frame(message)));
        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = Uri::from_static(path);
        request.headers_mut().insert(CONTENT_TYPE, grpc());
        request
            .headers_mut()
            .insert(TE, HeaderValue::from_static("trailers"));
        Box::pin(async {
            let response = self.0.send(request).await.map_err(|error| {
                Status::unavailable(self.0.grpc_error().unwrap_or_else(|| error.to_string()))
            })?;
            check(response.headers())?;
            Ok(Messages::new(response.into_body()))
        })
    }
}
