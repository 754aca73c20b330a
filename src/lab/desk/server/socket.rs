//! A WebSocket that does nothing until it has been given the token.

use std::time::Duration;

use futures_util::StreamExt as _;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Message,
        protocol::{CloseFrame, Role, WebSocketConfig},
    },
};

use crate::{
    access::Access,
    protocol::{Hello, close},
};

/// How long a client may take to send its token, or to answer a close frame.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(30);
/// A client without the token can fill this much memory. The page sends a long paste in pieces.
const MAX_MESSAGE_BYTES: usize = 64 << 10;

/// A connection that has been admitted.
pub(crate) type Stream = WebSocketStream<net::Stream>;

/// A connection that has not.
pub(crate) struct Socket(Stream);

impl Socket {
    pub(crate) async fn accept(stream: net::Stream) -> Self {
        let config = WebSocketConfig::default()
            // tungstenite clears this much memory for every read.
            .read_buffer_size(4096)
            .max_message_size(Some(MAX_MESSAGE_BYTES))
            .max_frame_size(Some(MAX_MESSAGE_BYTES));
        Self(WebSocketStream::from_raw_socket(stream, Role::Server, Some(config)).await)
    }

    /// The connection and its first message, if that is a `T` with the right token.
    pub(crate) async fn admit<T: DeserializeOwned>(self, access: &Access) -> Option<(Stream, T)> {
        let Self(mut stream) = self;
        let first = timeout(CLIENT_TIMEOUT, stream.next()).await;
        if let Ok(Some(Ok(Message::Text(first)))) = first
            && serde_json::from_str(&first).is_ok_and(|hello: Hello| access.accepts(&hello.token))
            && let Ok(first) = serde_json::from_str(&first)
        {
            return Some((stream, first));
        }
        hang_up(stream, close::REFUSED).await;
        None
    }
}

/// Closes with `code`, and waits for the client's answer: unread input would reset the connection
/// before the client has seen the code.
pub(crate) async fn hang_up(mut stream: Stream, code: u16) {
    let frame = CloseFrame {
        code: code.into(),
        reason: "".into(),
    };
    let closed = async {
        let _ = stream.close(Some(frame)).await;
        while let Some(Ok(_)) = stream.next().await {}
    };
    let _ = timeout(CLIENT_TIMEOUT, closed).await;
}
