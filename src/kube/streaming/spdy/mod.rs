//! SPDY/3.1 as Kubernetes speaks it: only the client opens streams, and there is no flow control.
//! A stream that nobody reads therefore stalls the connection, unless its reader is dropped.

mod dictionary;
mod headers;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::{Buf as _, Bytes, BytesMut};
use net::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use crate::link::{Framing, Link, QUEUE_LENGTH, Reader, SPDY_FIN, Writer, spawn, spdy_frame};

const CONTROL: u32 = 0x8000_0000;
const SYN_STREAM: u32 = 0x8003_0001;
const SYN_REPLY: u32 = 0x8003_0002;
const RST_STREAM: u32 = 0x8003_0003;
const PING: u32 = 0x8003_0006;
const HEADERS: u32 = 0x8003_0008;

/// One stream of a session.
pub struct Stream {
    headers: Vec<(String, String)>,
    /// The data from the peer.
    pub reader: Reader,
    /// Sends data to the peer.
    pub writer: Writer,
}

impl Stream {
    /// A header that the peer opened the stream with, by its lower-case name; empty if missing.
    pub fn header(&self, name: &str) -> &str {
        self.headers
            .iter()
            .find(|header| header.0 == name)
            .map_or("", |header| &header.1)
    }
}

/// Where the data of each stream goes; `None` once the connection has ended.
#[derive(Clone)]
struct Routes(Arc<Mutex<Option<Senders>>>);
type Senders = BTreeMap<u32, mpsc::Sender<Bytes>>;

impl Routes {
    fn add(&self, id: u32, outgoing: mpsc::Sender<Bytes>) -> Option<Stream> {
        let (sender, reader) = mpsc::channel(QUEUE_LENGTH);
        self.0.lock().as_mut()?.insert(id, sender);
        Some(Stream {
            headers: Vec::new(),
            reader,
            writer: Writer {
                outgoing,
                framing: Framing::Spdy(id),
            },
        })
    }
}

/// A SPDY connection. It stays open as long as the session or any of its writers exists.
pub struct Session {
    outgoing: mpsc::Sender<Bytes>,
    routes: Routes,
    opened: mpsc::Receiver<(u32, Stream)>,
    encoder: headers::Encoder,
    next_id: u32,
}

impl Session {
    /// With a WebSocket link, this is Kubernetes' tunnelled SPDY.
    pub fn new(Link { incoming, outgoing }: Link) -> Session {
        let routes = Routes(Arc::new(Mutex::new(Some(BTreeMap::new()))));
        let (sender, opened) = mpsc::channel(QUEUE_LENGTH);
        let mut demultiplexer = Demultiplexer {
            incoming,
            buffer: BytesMut::new(),
            decoder: headers::Decoder::new(),
            routes: routes.clone(),
            opened: sender,
            outgoing: outgoing.downgrade(),
        };
        spawn(Box::pin(async move {
            while demultiplexer.step().await.is_some() {}
            *demultiplexer.routes.0.lock() = None;
        }));
        Session {
            outgoing,
            routes,
            opened,
            encoder: headers::Encoder::default(),
            next_id: 1,
        }
    }

    /// For servers: the client's next stream; `None` once the connection has ended.
    pub fn accept(&mut self) -> BoxFuture<'_, Option<Stream>> {
        Box::pin(async {
            let (id, stream) = self.opened.recv().await?;
            let reply = [&id.to_be_bytes()[..], &self.encoder.encode(&[])].concat();
            self.outgoing
                .send(spdy_frame(SYN_REPLY, 0, &reply))
                .await
                .ok()?;
            Some(stream)
        })
    }

    /// For clients: opens a stream, without waiting for the reply. Header names are in lower case.
    /// `None` once the connection has ended.
    pub fn open(&mut self, headers: &[(&str, &str)]) -> BoxFuture<'_, Option<Stream>> {
        let id = self.next_id;
        self.next_id += 2;
        // No associated stream, priority or slot.
        let request = [
            &id.to_be_bytes()[..],
            &[0; 6],
            &self.encoder.encode(headers),
        ]
        .concat();
        Box::pin(async move {
            let stream = self.routes.add(id, self.outgoing.clone())?;
            self.outgoing
                .send(spdy_frame(SYN_STREAM, 0, &request))
                .await
                .ok()?;
            Some(stream)
        })
    }
}

struct Demultiplexer {
    incoming: Reader,
    buffer: BytesMut,
    decoder: headers::Decoder,
    routes: Routes,
    opened: mpsc::Sender<(u32, Stream)>,
    outgoing: mpsc::WeakSender<Bytes>,
}

impl Demultiplexer {
    async fn read(&mut self, length: usize) -> Option<Bytes> {
        while self.buffer.len() < length {
            self.buffer.extend_from_slice(&self.incoming.recv().await?);
        }
        Some(self.buffer.split_to(length).freeze())
    }

    /// Handles one frame. `None` at the end of the connection, or if the frame is malformed.
    async fn step(&mut self) -> Option<()> {
        let mut header = self.read(8).await?;
        let (kind, flags) = (header.get_u32(), header.get_u8());
        let payload = self.read(header.get_uint(3) as usize).await?;
        let id = match kind {
            0..CONTROL => kind,
            _ => u32::from_be_bytes(*payload.first_chunk()?),
        };
        match kind {
            0..CONTROL => {
                let route = self.routes.0.lock().as_ref()?.get(&id).cloned();
                if let Some(route) = route.filter(|_| !payload.is_empty()) {
                    let _ = route.send(payload).await;
                }
            }
            SYN_STREAM => {
                let mut stream = self.routes.add(id, self.outgoing.upgrade()?)?;
                stream.headers = self.decoder.decode(payload.get(10..)?)?;
                let _ = self.opened.send((id, stream)).await;
            }
            // Decoded only to keep the zlib stream in step.
            SYN_REPLY | HEADERS => drop(self.decoder.decode(&payload[4..])?),
            RST_STREAM => {}
            PING => {
                if let Some(outgoing) = self.outgoing.upgrade() {
                    let _ = outgoing.send(spdy_frame(PING, 0, &payload)).await;
                }
                return Some(());
            }
            _ => return Some(()),
        }
        if kind == RST_STREAM || flags & SPDY_FIN != 0 {
            self.routes.0.lock().as_mut()?.remove(&id);
        }
        Some(())
    }
}

#[cfg(test)]
mod tests;
