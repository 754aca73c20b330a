//! One request per connection.

use std::fmt;
use std::io::{self, BufReader};
use std::net::{SocketAddr, TcpStream};

use net::tls;

use super::message::read_line;
use super::server::Stream;
use super::{Headers, Response};

pub(crate) struct Url {
    pub is_tls: bool,
    /// The host, with the port if one was given.
    pub authority: String,
    /// The path and query; may be empty.
    pub target: String,
}

impl Url {
    /// `None` unless it starts with `http://` or `https://` and has a host.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let rest = text
            .strip_prefix("http://")
            .or(text.strip_prefix("https://"))?;
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        (!authority.is_empty()).then(|| Self {
            is_tls: text.starts_with("https"),
            authority: authority.into(),
            target: target.into(),
        })
    }

    pub(crate) fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    /// The port is 0 if it is invalid.
    pub(crate) fn host_and_port(&self) -> (&str, u16) {
        let address = self.authority.rsplit('@').next().unwrap_or_default();
        let (host, port) = match address.rsplit_once(':').filter(|_| !address.ends_with(']')) {
            Some((host, port)) => (host, port.parse().unwrap_or(0)),
            None => (address, if self.is_tls { 443 } else { 80 }),
        };
        (host.trim_matches(['[', ']']), port)
    }

    pub(crate) fn resolve(&self) -> Option<SocketAddr> {
        crate::process::resolve(&self.authority, if self.is_tls { 443 } else { 80 })
    }

    /// Sends a request whose first line is `line`. Like BusyBox, and like nginx by default, it
    /// doesn't verify certificates.
    pub(crate) fn send(
        &self,
        tcp: TcpStream,
        line: &str,
        headers: Headers,
        body: &[u8],
    ) -> io::Result<Response> {
        let stream: Box<dyn Stream> = if self.is_tls {
            let host = self.host_and_port().0.to_owned();
            let name = host.try_into().unwrap_or(tcp.peer_addr()?.ip().into());
            let session = rustls::ClientConnection::new(tls::client(tls::Trust::Any, None), name);
            Box::new(rustls::StreamOwned::new(
                session.map_err(io::Error::other)?,
                tcp,
            ))
        } else {
            Box::new(tcp)
        };
        exchange(stream, line, headers, body)
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", self.scheme(), self.authority, self.target)
    }
}

/// Sends a request whose first line is `line`, and reads the head of the response.
pub(crate) fn exchange(
    mut stream: Box<dyn Stream>,
    line: &str,
    mut headers: Headers,
    body: &[u8],
) -> io::Result<Response> {
    if headers.get("Content-Length").is_empty() && !body.is_empty() {
        headers.add("Content-Length", &body.len().to_string());
    }
    headers.write(line, &mut stream)?;
    stream.write_all(body)?;
    let mut stream = BufReader::new(stream);
    let (line, mut head) = (
        read_line(&mut stream)? + "\n",
        httparse::Response::new(&mut []),
    );
    let status = head.parse(line.as_bytes()).ok().and(head.code);
    let mut response = Response::empty(status.ok_or(io::ErrorKind::InvalidData)?);
    response.reason = head.reason.unwrap_or_default().into();
    response.headers = Headers::read(&mut stream)?;
    response.body = response.headers.body(Box::new(stream), u64::MAX)?;
    Ok(response)
}
