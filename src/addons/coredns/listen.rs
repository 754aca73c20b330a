//! CoreDNS's sockets. All use `SO_REUSEPORT`, so that a new configuration starts before the old
//! one stops.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{SocketAddr, SocketAddrV4, ToSocketAddrs as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::sync::Arc;
use std::time::Duration;

use net::BoxFuture;
use net::http::Handler;
use nix::libc::in_pktinfo;
use nix::sys::socket::{
    self, AddressFamily, ControlMessage, ControlMessageOwned, MsgFlags, SockFlag, SockType,
    SockaddrIn, sockopt,
};
use simple_dns::{OPCODE, Packet, PacketFlag, RCODE, header_buffer};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{sleep, timeout};

use crate::chain::{Request, Server};
use crate::exchange::{read_frame, write_frame};
use crate::message::Message;

const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// Work that lasts as long as its configuration.
pub(crate) type Task = BoxFuture<'static, ()>;

/// Resolves `[HOST]:PORT`.
pub(crate) fn resolve(address: &str) -> io::Result<SocketAddrV4> {
    let host = if address.starts_with(':') {
        "0.0.0.0"
    } else {
        ""
    };
    let found = format!("{host}{address}")
        .to_socket_addrs()?
        .find_map(|one| match one {
            SocketAddr::V4(one) => Some(one),
            SocketAddr::V6(_) => None,
        });
    found.ok_or(nix::Error::EAFNOSUPPORT.into())
}

fn bind(address: &str, kind: SockType) -> io::Result<OwnedFd> {
    let fd = socket::socket(AddressFamily::Inet, kind, SockFlag::SOCK_NONBLOCK, None)?;
    socket::setsockopt(&fd, sockopt::ReusePort, &true)?;
    match kind {
        SockType::Stream => socket::setsockopt(&fd, sockopt::ReuseAddr, &true)?,
        _ => socket::setsockopt(&fd, sockopt::Ipv4PacketInfo, &true)?,
    }
    socket::bind(fd.as_raw_fd(), &SockaddrIn::from(resolve(address)?))?;
    Ok(fd)
}

fn bind_tcp(address: &str) -> Result<TcpListener, String> {
    let listener = bind(address, SockType::Stream).and_then(|fd| {
        socket::listen(&fd, socket::Backlog::MAXCONN)?;
        TcpListener::from_std(fd.into())
    });
    listener.map_err(|error| format!("listen tcp {address}: bind: {}", go::errno(&error)))
}

/// Produces the status and the text of a page.
pub(crate) type PageHandler =
    Box<dyn Fn() -> BoxFuture<'static, (http::StatusCode, String)> + Send + Sync>;

/// Serves one page over HTTP.
pub(crate) fn serve_http(
    address: &str,
    path: &'static str,
    page: PageHandler,
) -> Result<Task, String> {
    let handler: Handler = Arc::new(move |request| {
        let page = (request.uri().path() == path).then(&page);
        Box::pin(async move {
            let (status, text) = match page {
                Some(page) => page.await,
                None => (http::StatusCode::NOT_FOUND, "404 page not found\n".into()),
            };
            let mut response = http::Response::new(text.into());
            *response.status_mut() = status;
            let plain = http::HeaderValue::from_static("text/plain; charset=utf-8");
            response
                .headers_mut()
                .insert(http::header::CONTENT_TYPE, plain);
            response
        })
    });
    Ok(net::http::Server::default().listen(bind_tcp(address)?, None, handler))
}

/// Serves DNS over TCP and UDP.
pub(crate) fn serve_dns(server: Server) -> Result<[Task; 2], String> {
    let address = &server.address;
    let listener = bind_tcp(address).map_err(|error| format!("Listen: {error}"))?;
    let socket = bind(address, SockType::Datagram).and_then(|fd| UdpSocket::from_std(fd.into()));
    let socket = socket.map_err(|error| {
        format!(
            "ListenPacket: listen udp {address}: bind: {}",
            go::errno(&error)
        )
    })?;
    let server = Arc::new(server);
    Ok([
        Box::pin(serve_tcp(listener, server.clone())),
        Box::pin(serve_udp(Arc::new(socket), server)),
    ])
}

fn spawn(task: Task) {
    tokio::spawn(task);
}

async fn serve_tcp(listener: TcpListener, server: Arc<Server>) {
    loop {
        match listener.accept().await {
            Ok((stream, client)) => {
                spawn(Box::pin(serve_connection(stream, client, server.clone())))
            }
            // Probably out of file descriptors.
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}

async fn serve_connection(mut stream: TcpStream, client: SocketAddr, server: Arc<Server>) {
    while let Ok(Ok(query)) = timeout(IDLE_TIMEOUT, read_frame(&mut stream)).await
        && let Some(reply) = respond(&server, &query, client, true).await
        && write_frame(&mut stream, &reply).await.is_ok()
    {}
}

async fn serve_udp(socket: Arc<UdpSocket>, server: Arc<Server>) {
    loop {
        let Ok((query, client, destination)) = socket
            .async_io(Interest::READABLE, || receive(&socket))
            .await
        else {
            continue;
        };
        let (socket, server) = (socket.clone(), server.clone());
        spawn(Box::pin(async move {
            if let Some(reply) =
                respond(&server, &query, SocketAddr::V4(client.into()), false).await
            {
                // Clients only accept a response from the address that they asked.
                let source = in_pktinfo {
                    ipi_ifindex: 0,
                    ..destination
                };
                let control = [ControlMessage::Ipv4PacketInfo(&source)];
                let _ = socket::sendmsg(
                    socket.as_raw_fd(),
                    &[IoSlice::new(&reply)],
                    &control,
                    MsgFlags::empty(),
                    Some(&client),
                );
            }
        }));
    }
}

fn receive(socket: &UdpSocket) -> io::Result<(Vec<u8>, SockaddrIn, in_pktinfo)> {
    let (mut buffer, mut control) = ([0; 4096], nix::cmsg_space!(in_pktinfo));
    let mut parts = [IoSliceMut::new(&mut buffer)];
    let received = socket::recvmsg(
        socket.as_raw_fd(),
        &mut parts,
        Some(&mut control),
        MsgFlags::empty(),
    )?;
    let found = (received.bytes, received.address, received.cmsgs()?.next());
    match found {
        (size, Some(client), Some(ControlMessageOwned::Ipv4PacketInfo(info))) => {
            Ok((buffer[..size].to_vec(), client, info))
        }
        _ => Err(io::ErrorKind::InvalidData.into()),
    }
}

/// `None` if the message isn't a request.
async fn respond(
    server: &Server,
    bytes: &[u8],
    client: SocketAddr,
    is_tcp: bool,
) -> Option<Vec<u8>> {
    let header = bytes.get(..12)?;
    if header_buffer::has_flags(header, PacketFlag::RESPONSE).ok()? {
        return None;
    }
    let rcode = match (header_buffer::opcode(header).ok()?, Message::parse(bytes)) {
        (OPCODE::StandardQuery, Some(query)) => {
            let request = Request {
                query,
                client,
                is_tcp,
                depth: 0,
            };
            return Some(server.answer(&request).await.encode(request.limit_bytes()));
        }
        (OPCODE::StandardQuery, None) => RCODE::FormatError,
        _ => RCODE::NotImplemented,
    };
    let mut reply = Packet::new_reply(header_buffer::id(header).ok()?);
    *reply.rcode_mut() = rcode;
    reply.build_bytes_vec().ok()
}
