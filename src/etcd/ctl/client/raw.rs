//! A gRPC codec for raw bytes. It lets the HTTP/2 and gRPC code be compiled once instead of per
//! message type, which halved this crate's machine code.

use std::marker::PhantomData;

use bytes::{Buf, BufMut, Bytes};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder, Streaming};

/// Passes encoded messages through unchanged.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct BytesCodec;

impl Codec for BytesCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(item);
        Ok(())
    }
}

impl Decoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

/// Decodes a response. Errors have tonic's text and the status code that clientv3 would report.
pub(crate) fn decode<R: prost::Message + Default>(message: Bytes) -> Result<R, Status> {
    R::decode(message).map_err(|error| Status::internal(error.to_string()))
}

/// A stream of responses.
#[derive(Debug)]
pub struct Messages<R> {
    inner: Streaming<Bytes>,
    kind: PhantomData<fn() -> R>,
}

impl<R: prost::Message + Default> Messages<R> {
    /// `inner` carries messages of the kind `R`.
    pub fn new(inner: Streaming<Bytes>) -> Self {
        Self {
            inner,
            kind: PhantomData,
        }
    }

    /// The next one; `None` at the stream's end.
    pub async fn message(&mut self) -> Result<Option<R>, Status> {
        self.inner.message().await?.map(decode).transpose()
    }
}
