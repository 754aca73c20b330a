//! Sends one query to one server.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::{TcpStream, UdpSocket};

use crate::message::{MAX_BYTES, Message};

pub(crate) struct Error {
    /// `None` if the socket never connected.
    pub local: Option<SocketAddr>,
    pub cause: io::Error,
}

/// Responses that are malformed or have another ID are ignored.
pub(crate) fn exchange(
    server: SocketAddr,
    query: &Message,
    is_tcp: bool,
    timeout: Duration,
) -> net::BoxFuture<'_, Result<Message, Error>> {
    Box::pin(async move {
        let mut local = None;
        let reply =
            tokio::time::timeout(timeout, send_query(server, query, is_tcp, &mut local)).await;
        reply
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(|cause| Error { local, cause })
    })
}

async fn send_query(
    server: SocketAddr,
    query: &Message,
    is_tcp: bool,
    local: &mut Option<SocketAddr>,
) -> io::Result<Message> {
    let parse = |bytes: &[u8]| Message::parse(bytes).filter(|reply| reply.id == query.id);
    if is_tcp {
        let mut stream = TcpStream::connect(server).await?;
        *local = stream.local_addr().ok();
        write_frame(&mut stream, &query.encode(MAX_BYTES)).await?;
        loop {
            if let Some(reply) = parse(&read_frame(&mut stream).await?) {
                return Ok(reply);
            }
        }
    }
    let any: IpAddr = if server.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    *local = socket.local_addr().ok();
    socket.send(&query.encode(MAX_BYTES)).await?;
    loop {
        // An ICMP error doesn't make the socket readable.
        socket.ready(Interest::READABLE | Interest::ERROR).await?;
        if let Some(error) = socket.take_error()? {
            return Err(error);
        }
        let mut buffer = Vec::with_capacity(MAX_BYTES);
        socket.recv_buf(&mut buffer).await?;
        if let Some(reply) = parse(&buffer) {
            return Ok(reply);
        }
    }
}

pub(crate) async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}

pub(crate) async fn write_frame(stream: &mut TcpStream, bytes: &[u8]) -> io::Result<()> {
    stream
        .write_all(&[&(bytes.len() as u16).to_be_bytes(), bytes].concat())
        .await
}
