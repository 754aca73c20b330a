//! A minimal gRPC client for generating load. It shares the cores with the server and is compiled
//! without optimisation, so it does as little as it can: one call at a time per connection, all
//! connections on one thread, and no decoding of response headers.

use std::io::{ErrorKind, Read as _, Write as _};
use std::time::{Duration, Instant};

use mio::{Events, Interest, Poll, Token, net::TcpStream};

use crate::Result;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

const FRAME_HEADER_BYTES: usize = 9;
const MAX_FRAME_BYTES: usize = 16_384;
const RECEIVE_WINDOW_BYTES: u32 = 16 << 20;
/// A request must fit into the smallest initial window of a stream.
const MAX_REQUEST_BYTES: usize = 65_000;

/// The headers of etcd's Go client, besides the method, the scheme and the path.
const COMMON_HEADERS: [(&str, &str); 5] = [
    (":authority", "127.0.0.1"),
    ("content-type", "application/grpc"),
    ("user-agent", "grpc-go/1.59.0"),
    ("te", "trailers"),
    ("client-api-version", "3.5"),
];

/// The sending half of a connection.
pub(crate) struct Sender {
    /// The connection's position in its [`Client`].
    pub number: usize,
    output: Vec<u8>,
    /// A message that waits for the connection's window, with the flags of its last frame.
    blocked: Option<(Vec<u8>, u8)>,
    window_bytes: usize,
    stream: u32,
    streaming: bool,
    /// The paths in the server's HPACK table, oldest first.
    paths: Vec<&'static str>,
}

impl Sender {
    /// Starts a unary call.
    pub(crate) fn call(&mut self, path: &'static str, request: &[u8]) {
        self.open(path);
        self.streaming = false;
        self.message(request, END_STREAM);
    }

    /// Starts a streaming call.
    pub(crate) fn open(&mut self, path: &'static str) {
        let first = self.stream == 0;
        self.stream += if first { 1 } else { 2 };
        self.streaming = true;
        let mut block = Vec::with_capacity(16);
        // `:method: POST` and `:scheme: http` from the static table.
        block.extend_from_slice(&[0x83, 0x86]);
        // The dynamic table holds the first path, the common headers, and then the other paths.
        // Its newest entry has the index 62.
        let index = |newer: usize| 0x80 | (62 + newer) as u8;
        match self.paths.iter().position(|known| *known == path) {
            Some(0) => block.push(index(self.paths.len() - 1 + COMMON_HEADERS.len())),
            Some(at) => block.push(index(self.paths.len() - 1 - at)),
            None => {
                literal(&mut block, ":path", path);
                self.paths.push(path);
            }
        }
        if first {
            for (name, value) in COMMON_HEADERS {
                literal(&mut block, name, value);
            }
        } else {
            let last = index(self.paths.len() - 1);
            block.extend_from_slice(&[last + 4, last + 3, last + 2, last + 1, last]);
        }
        self.frame(HEADERS, END_HEADERS, self.stream, &block);
    }

    /// Sends a small message on the open stream.
    pub(crate) fn send(&mut self, request: &[u8]) {
        self.message(request, 0);
    }

    /// Sends the last message on the open stream.
    pub(crate) fn finish(&mut self, request: &[u8]) {
        self.message(request, END_STREAM);
    }

    fn message(&mut self, request: &[u8], flags: u8) {
        assert!(request.len() <= MAX_REQUEST_BYTES && self.blocked.is_none());
        let mut data = Vec::with_capacity(request.len() + 5);
        data.push(0);
        data.extend_from_slice(&(request.len() as u32).to_be_bytes());
        data.extend_from_slice(request);
        self.data(&data, flags);
    }

    fn data(&mut self, mut data: &[u8], flags: u8) {
        while self.window_bytes > 0 {
            let length = data.len().min(MAX_FRAME_BYTES).min(self.window_bytes);
            self.window_bytes -= length;
            if length == data.len() {
                return self.frame(DATA, flags, self.stream, data);
            }
            self.frame(DATA, 0, self.stream, &data[..length]);
            data = &data[length..];
        }
        self.blocked = Some((data.to_vec(), flags));
    }

    fn frame(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        let [_, l0, l1, l2] = (payload.len() as u32).to_be_bytes();
        let [s0, s1, s2, s3] = stream.to_be_bytes();
        self.output
            .extend_from_slice(&[l0, l1, l2, kind, flags, s0, s1, s2, s3]);
        self.output.extend_from_slice(payload);
    }
}

/// Encodes a header and adds it to the server's HPACK table.
fn literal(block: &mut Vec<u8>, name: &str, value: &str) {
    block.push(0x40);
    for text in [name, value] {
        block.push(text.len() as u8);
        block.extend_from_slice(text.as_bytes());
    }
}

fn u32_at(data: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([data[at], data[at + 1], data[at + 2], data[at + 3]])
}

/// Takes a response and may send another request. Returns whether it expects more responses on
/// this connection.
pub(crate) type OnResponse<'a> = &'a mut dyn FnMut(&mut Sender, &[u8]) -> bool;

struct Connection {
    socket: TcpStream,
    sender: Sender,
    /// The start of a frame whose rest hasn't arrived.
    partial: Vec<u8>,
    /// The part of the response body that hasn't been delivered.
    body: Vec<u8>,
    unacknowledged_bytes: u32,
    busy: bool,
}

impl Connection {
    fn flush(&mut self) -> Result<()> {
        let output = &mut self.sender.output;
        while !output.is_empty() {
            match self.socket.write(output) {
                Ok(length) if length == output.len() => output.clear(),
                Ok(length) => drop(output.drain(..length)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn receive(&mut self, buffer: &mut [u8], on_response: OnResponse<'_>) -> Result<()> {
        loop {
            let kept = self.partial.len();
            buffer[..kept].copy_from_slice(&self.partial);
            let end = match self.socket.read(&mut buffer[kept..]) {
                Ok(0) => return Err("the server closed the connection".into()),
                Ok(length) => kept + length,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return self.flush(),
                Err(error) => return Err(error.into()),
            };
            let mut at = 0;
            while end - at >= FRAME_HEADER_BYTES {
                let next = at + FRAME_HEADER_BYTES + (u32_at(buffer, at) >> 8) as usize;
                if next > end {
                    break;
                }
                self.frame(&buffer[at..next], on_response)?;
                at = next;
            }
            self.partial.clear();
            self.partial.extend_from_slice(&buffer[at..end]);
            self.flush()?;
            if end < buffer.len() {
                return Ok(());
            }
        }
    }

    fn frame(&mut self, frame: &[u8], on_response: OnResponse<'_>) -> Result<()> {
        let (flags, stream) = (frame[4], u32_at(frame, 5));
        let payload = &frame[FRAME_HEADER_BYTES..];
        let sender = &mut self.sender;
        let current = self.busy && stream == sender.stream;
        match frame[3] {
            DATA if current => self.data(payload, on_response),
            // A unary call that fails has no response message.
            HEADERS if current && flags & END_STREAM != 0 => {
                if sender.streaming || self.body.len() < 5 {
                    return Err(format!("a call to one of {:?} failed", sender.paths).into());
                }
                self.busy = on_response(sender, &self.body[5..]);
                self.body.clear();
            }
            RST_STREAM if current => return Err("the server reset a stream".into()),
            SETTINGS if flags & ACK == 0 => sender.frame(SETTINGS, ACK, 0, &[]),
            PING if flags & ACK == 0 => sender.frame(PING, ACK, 0, payload),
            WINDOW_UPDATE if stream == 0 => {
                sender.window_bytes += u32_at(payload, 0) as usize;
                if let Some((data, flags)) = sender.blocked.take() {
                    sender.data(&data, flags);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn data(&mut self, payload: &[u8], on_response: OnResponse<'_>) {
        let sender = &mut self.sender;
        self.unacknowledged_bytes += payload.len() as u32;
        if self.unacknowledged_bytes > RECEIVE_WINDOW_BYTES / 4 {
            let increment = std::mem::take(&mut self.unacknowledged_bytes).to_be_bytes();
            sender.frame(WINDOW_UPDATE, 0, 0, &increment);
            sender.frame(WINDOW_UPDATE, 0, sender.stream, &increment);
        }
        self.body.extend_from_slice(payload);
        let (body, mut at) = (&self.body[..], 0);
        while sender.streaming && self.busy && body.len() - at >= 5 {
            let next = at + 5 + u32_at(body, at + 1) as usize;
            if next > body.len() {
                break;
            }
            self.busy = on_response(sender, &body[at + 5..next]);
            at = next;
        }
        if at == body.len() {
            self.body.clear();
        } else if at > 0 {
            self.body.drain(..at);
        }
    }
}

/// Connections to one member.
pub(crate) struct Client {
    /// How long the server may be silent.
    pub timeout: Duration,
    poll: Poll,
    connections: Vec<Connection>,
    buffer: Vec<u8>,
}

impl Client {
    pub(crate) fn connect(port: u16, count: usize) -> Result<Self> {
        let (poll, mut connections) = (Poll::new()?, Vec::new());
        for number in 0..count {
            let socket = std::net::TcpStream::connect(("127.0.0.1", port))?;
            socket.set_nodelay(true)?;
            socket.set_nonblocking(true)?;
            let mut socket = TcpStream::from_std(socket);
            let interest = Interest::READABLE | Interest::WRITABLE;
            poll.registry()
                .register(&mut socket, Token(number), interest)?;
            let mut sender = Sender {
                number,
                output: b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
                blocked: None,
                window_bytes: 65_535,
                stream: 0,
                streaming: false,
                paths: Vec::new(),
            };
            let window = RECEIVE_WINDOW_BYTES.to_be_bytes();
            // Setting 4 is the initial window of a stream.
            sender.frame(SETTINGS, 0, 0, &[&[0, 4][..], &window].concat());
            sender.frame(WINDOW_UPDATE, 0, 0, &window);
            connections.push(Connection {
                socket,
                sender,
                partial: Vec::new(),
                body: Vec::new(),
                unacknowledged_bytes: 0,
                busy: false,
            });
        }
        Ok(Self {
            timeout: Duration::from_secs(120),
            poll,
            connections,
            buffer: vec![0; 256 << 10],
        })
    }

    /// Calls `on_response` for each connection, first with an empty response, until it returns
    /// false. A call that fails is an error.
    pub(crate) fn run(&mut self, on_response: OnResponse<'_>) -> Result<()> {
        let mut busy = 0;
        for connection in &mut self.connections {
            connection.busy = on_response(&mut connection.sender, &[]);
            connection.flush()?;
            busy += usize::from(connection.busy);
        }
        let mut events = Events::with_capacity(self.connections.len());
        while busy > 0 {
            self.poll.poll(&mut events, Some(self.timeout))?;
            if events.is_empty() {
                return Err("the server doesn't respond".into());
            }
            for event in &events {
                let connection = &mut self.connections[event.token().0];
                let was_busy = connection.busy;
                connection.receive(&mut self.buffer, on_response)?;
                busy -= usize::from(was_busy && !connection.busy);
            }
        }
        Ok(())
    }

    /// Makes one unary call.
    pub(crate) fn call(&mut self, path: &'static str, request: &[u8]) -> Result<Vec<u8>> {
        let mut result = Vec::new();
        self.run(&mut |sender, response| {
            result.extend_from_slice(response);
            let start = sender.number == 0 && response.is_empty();
            if start {
                sender.call(path, request);
            }
            start
        })?;
        Ok(result)
    }

    /// Keeps one request in flight on each connection while `more` returns true. `more` and `send`
    /// get the number of requests so far, and `send` also the connection's last response.
    pub(crate) fn load(
        &mut self,
        more: &dyn Fn(u64, Duration) -> bool,
        send: &mut dyn FnMut(&mut Sender, u64, &[u8]),
    ) -> Result<Timings> {
        let start = Instant::now();
        let mut sent_at = vec![Duration::ZERO; self.connections.len()];
        let (mut latencies, mut count) = (Vec::new(), 0);
        self.run(&mut |sender, response| {
            let now = start.elapsed();
            let sent = std::mem::replace(&mut sent_at[sender.number], now);
            if !response.is_empty() {
                latencies.push((now - sent).as_secs_f64());
            }
            let go_on = more(count, now);
            if go_on {
                send(sender, count, response);
                count += 1;
            }
            go_on
        })?;
        Ok(Timings {
            seconds: start.elapsed().as_secs_f64(),
            latencies,
        })
    }
}

/// The duration of a load and of each of its requests, in seconds.
pub(crate) struct Timings {
    pub seconds: f64,
    pub latencies: Vec<f64>,
}

impl Timings {
    /// Requests per second.
    pub(crate) fn rate(&self) -> f64 {
        self.latencies.len() as f64 / self.seconds
    }

    pub(crate) fn latency_ms(&mut self, quantile: f64) -> f64 {
        crate::quantile(&mut self.latencies, quantile) * 1e3
    }
}
