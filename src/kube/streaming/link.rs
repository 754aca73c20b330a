//! An upgraded connection as a pair of bounded queues, and the streams multiplexed on it.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use net::BoxFuture;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::mpsc;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, frame::coding::CloseCode};

pub use tokio_tungstenite::tungstenite::protocol::Role;

pub(crate) const QUEUE_LENGTH: usize = 16;
const CHUNK_BYTES: usize = 32 << 10;
/// How long the peer has to close its side. Closing ours with unread input would reset the
/// connection, and the peer could lose the end of the output.
const LINGER: Duration = Duration::from_secs(30);

/// Incoming data. It ends when the peer closes the stream or the connection.
pub type Reader = mpsc::Receiver<Bytes>;

/// How data travels in the messages of a WebSocket.
#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    Binary,
    Text,
    Base64,
    /// The channel's number as a digit, and the rest in base64.
    Base64Channel,
}

impl Encoding {
    fn encode(self, data: Bytes) -> Message {
        match (self, &data[..]) {
            (Self::Binary, _) => Message::Binary(data),
            (Self::Text, text) => Message::text(String::from_utf8_lossy(text).into_owned()),
            (Self::Base64Channel, [channel, rest @ ..]) => {
                let digit = char::from(b'0'.saturating_add(*channel));
                Message::text(format!("{digit}{}", STANDARD.encode(rest)))
            }
            (_, data) => Message::text(STANDARD.encode(data)),
        }
    }

    /// `None` for control messages and those that aren't valid.
    fn decode(self, message: Message) -> Option<Bytes> {
        let data = (message.is_binary() || message.is_text()).then(|| message.into_data())?;
        let Self::Base64Channel = self else {
            return Some(data);
        };
        let (digit, rest) = data.split_first()?;
        Some(
            [vec![digit.checked_sub(b'0')?], STANDARD.decode(rest).ok()?]
                .concat()
                .into(),
        )
    }
}

/// A connection. It is closed once all senders are dropped and their data is written.
pub struct Link {
    /// Messages of a WebSocket; otherwise pieces of any size.
    pub incoming: Reader,
    /// It is closed when the peer has disconnected.
    pub outgoing: mpsc::Sender<Bytes>,
}

impl Link {
    fn new() -> (Link, mpsc::Sender<Bytes>, Reader) {
        let (received, incoming) = mpsc::channel(QUEUE_LENGTH);
        let (outgoing, to_send) = mpsc::channel(QUEUE_LENGTH);
        (Link { incoming, outgoing }, received, to_send)
    }

    /// A plain byte stream.
    pub fn raw(stream: net::Stream) -> Link {
        let (link, received, mut to_send) = Link::new();
        let (mut source, mut sink) = tokio::io::split(stream);
        let read = async move {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(length @ 1..) = source.read(&mut buffer).await {
                let _ = received
                    .send(Bytes::copy_from_slice(&buffer[..length]))
                    .await;
            }
        };
        drive(
            Box::pin(read),
            Box::pin(async move { copy_and_shut_down(&mut to_send, &mut sink).await }),
        );
        link
    }

    /// The binary messages of a WebSocket whose handshake is complete.
    pub fn websocket(stream: net::Stream, role: Role) -> BoxFuture<'static, Link> {
        Link::encoded(stream, role, Encoding::Binary)
    }

    /// The decoded messages of a WebSocket whose handshake is complete.
    pub(crate) fn encoded(
        stream: net::Stream,
        role: Role,
        encoding: Encoding,
    ) -> BoxFuture<'static, Link> {
        Box::pin(async move {
            let (link, received, mut to_send) = Link::new();
            let (mut sink, mut source) = WebSocketStream::from_raw_socket(stream, role, None)
                .await
                .split();
            let read = async move {
                while let Some(Ok(message)) = source.next().await {
                    if let Some(data) = encoding.decode(message) {
                        let _ = received.send(data).await;
                    }
                }
            };
            let write = async move {
                while let Some(data) = to_send.recv().await {
                    if sink.send(encoding.encode(data)).await.is_err() {
                        return;
                    }
                }
                // Without a normal close frame, clients report a broken connection.
                let frame = CloseFrame {
                    code: CloseCode::Normal,
                    reason: "".into(),
                };
                let _ = sink.send(Message::Close(Some(frame))).await;
            };
            drive(Box::pin(read), Box::pin(write));
            link
        })
    }
}

fn drive(mut read: BoxFuture<'static, ()>, write: BoxFuture<'static, ()>) {
    spawn(Box::pin(async move {
        tokio::select! {
            () = &mut read => {}
            () = write => drop(tokio::time::timeout(LINGER, read).await),
        }
    }));
}

/// Compiles tokio's task machinery once instead of once for each future.
pub(crate) fn spawn(task: BoxFuture<'static, ()>) {
    tokio::spawn(task);
}

/// Writes everything from `reader` to `sink`, then shuts `sink` down. If a write fails, closes
/// `reader`, so that its data doesn't hold up the connection's other streams.
pub fn copy_and_shut_down<'a>(
    reader: &'a mut Reader,
    sink: &'a mut (dyn AsyncWrite + Send + Unpin),
) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        while let Some(data) = reader.recv().await {
            if sink.write_all(&data).await.is_err() || sink.flush().await.is_err() {
                return reader.close();
            }
        }
        let _ = sink.shutdown().await;
    })
}

#[derive(Clone, Copy)]
pub(crate) enum Framing {
    /// WebSocket messages that start with this channel number.
    Channel(u8),
    /// SPDY data frames of this stream.
    Spdy(u32),
}

/// The sending half of a stream. All writers of a connection share one queue, so data arrives in
/// the order in which it was sent.
#[derive(Clone)]
pub struct Writer {
    pub(crate) outgoing: mpsc::Sender<Bytes>,
    pub(crate) framing: Framing,
}

impl Writer {
    /// Sends less than 16 MiB. Returns false if the peer has disconnected.
    pub fn send(&self, data: &[u8]) -> BoxFuture<'_, bool> {
        let frame = match self.framing {
            Framing::Channel(number) => [&[number], data].concat().into(),
            Framing::Spdy(id) => spdy_frame(id, 0, data),
        };
        Box::pin(async { self.outgoing.send(frame).await.is_ok() })
    }

    /// Sends everything from `source`, until it ends or fails, or a send fails.
    pub fn send_all<'a>(
        &'a self,
        source: &'a mut (dyn AsyncRead + Send + Unpin),
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(length @ 1..) = source.read(&mut buffer).await {
                if !self.send(&buffer[..length]).await {
                    return;
                }
            }
        })
    }

    /// Ends a SPDY stream in this direction. A server's WebSocket channels end with the connection.
    pub async fn close(&self) {
        if let Framing::Spdy(id) = self.framing {
            let _ = self.outgoing.send(spdy_frame(id, SPDY_FIN, &[])).await;
        }
    }

    /// Waits until the peer has disconnected.
    pub async fn disconnected(&self) {
        self.outgoing.closed().await;
    }
}

/// The flag on the last frame of a stream.
pub(crate) const SPDY_FIN: u8 = 1;

/// `kind` is the stream ID of a data frame, or the version and type of a control frame.
pub(crate) fn spdy_frame(kind: u32, flags: u8, payload: &[u8]) -> Bytes {
    let length = (payload.len() as u32).to_be_bytes();
    [&kind.to_be_bytes()[..], &[flags], &length[1..], payload]
        .concat()
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base64_channels_have_their_number_as_a_digit() {
        let (data, encoding) = (Bytes::from_static(b"\x01hi"), Encoding::Base64Channel);
        assert_eq!(encoding.encode(data.clone()), Message::text("1aGk="));
        assert_eq!(encoding.decode(Message::text("1aGk=")), Some(data));
        let tenth = Bytes::from_static(b"\x0ahi");
        assert_eq!(encoding.encode(tenth), Message::text(":aGk="));
        for invalid in ["", " aGk=", "1*"] {
            assert_eq!(encoding.decode(Message::text(invalid)), None);
        }
    }
}
