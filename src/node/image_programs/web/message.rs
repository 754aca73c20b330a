//! Requests, responses and their framing.

use std::io::{self, BufRead, Cursor, Read, Write};
use std::net::SocketAddr;
use std::time::Instant;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

const MAX_HEAD_BYTES: u64 = 32 << 10;
/// Request bodies are kept in memory.
const MAX_BODY_BYTES: u64 = 64 << 20;

/// Header lines in their original order and spelling.
#[derive(Clone, Default)]
pub(crate) struct Headers(pub Vec<(String, String)>);

impl Headers {
    /// Empty if it is missing.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.0
            .iter()
            .find(|(key, _)| key.eq_ignore_ascii_case(name))
            .map_or("", |(_, value)| value)
    }

    /// Appends a header, unless its value is empty.
    pub(crate) fn add(&mut self, name: &str, value: &str) {
        if !value.is_empty() {
            self.0.push((name.into(), value.replace(['\r', '\n'], " ")));
        }
    }

    /// Removes the headers in a space-separated list.
    pub(crate) fn remove(&mut self, names: &str) {
        self.0
            .retain(|(key, _)| !names.split(' ').any(|name| name.eq_ignore_ascii_case(key)));
    }

    /// Without those that concern only one connection.
    pub(crate) fn end_to_end(mut self) -> Self {
        self.remove("Connection Keep-Alive Transfer-Encoding TE Upgrade Expect");
        self
    }

    /// Moves the headers in a space-separated list to the front.
    pub(crate) fn sort(&mut self, order: &str) {
        self.0.sort_by_key(|(key, _)| {
            order
                .split(' ')
                .position(|name| name == key)
                .unwrap_or(usize::MAX)
        });
    }

    pub(super) fn write(&self, first_line: &str, to: &mut dyn Write) -> io::Result<()> {
        let lines: String = self
            .0
            .iter()
            .map(|(name, value)| format!("{name}: {value}\r\n"))
            .collect();
        to.write_all(format!("{first_line}\r\n{lines}\r\n").as_bytes())
    }

    pub(super) fn read(from: &mut dyn BufRead) -> io::Result<Self> {
        let (mut headers, mut from) = (Self::default(), from.take(MAX_HEAD_BYTES));
        loop {
            let line = read_line(&mut from)?;
            if line.is_empty() {
                return Ok(headers);
            }
            // Line by line, so that a bad one is refused at once.
            let (line, mut parsed) = (line + "\n\n", [httparse::EMPTY_HEADER]);
            httparse::parse_headers(line.as_bytes(), &mut parsed)
                .or(Err(io::ErrorKind::InvalidData))?;
            let value = String::from_utf8_lossy(parsed[0].value);
            headers.0.push((parsed[0].name.into(), value.into()));
        }
    }

    /// The body that follows these headers. If they don't frame it, it has `default_bytes`.
    pub(super) fn body<'a>(
        &self,
        from: Box<dyn BufRead + 'a>,
        default_bytes: u64,
    ) -> io::Result<Box<dyn Read + 'a>> {
        Ok(
            match (self.get("Transfer-Encoding"), self.get("Content-Length")) {
                ("chunked", "") => Box::new(Framed {
                    from,
                    left_bytes: 0,
                    has_more_chunks: true,
                }),
                ("", "") => Box::new(from.take(default_bytes)),
                ("", length) => Box::new(Framed {
                    from,
                    left_bytes: length.parse().map_err(io::Error::other)?,
                    has_more_chunks: false,
                }),
                _ => return Err(io::ErrorKind::InvalidData.into()),
            },
        )
    }
}

pub(super) fn read_line(from: &mut dyn BufRead) -> io::Result<String> {
    let mut line = Vec::new();
    from.take(MAX_HEAD_BYTES).read_until(b'\n', &mut line)?;
    match line.pop() {
        Some(b'\n') => Ok(String::from_utf8_lossy(&line).trim_end_matches('\r').into()),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// A body with a known length, or in chunks.
struct Framed<'a> {
    from: Box<dyn BufRead + 'a>,
    left_bytes: u64,
    has_more_chunks: bool,
}

impl Read for Framed<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left_bytes == 0 && self.has_more_chunks {
            let line = read_line(&mut self.from)? + "\r\n";
            // httparse takes a missing size for 0.
            let has_size = line.starts_with(|first: char| first.is_ascii_hexdigit());
            self.left_bytes = match httparse::parse_chunk_size(line.as_bytes()) {
                Ok(httparse::Status::Complete((_, size))) if has_size => size,
                _ => return Err(io::Error::other("invalid chunk size")),
            };
            if self.left_bytes == 0 {
                self.has_more_chunks = false;
                Headers::read(&mut self.from)?;
            }
        }
        let count = (&mut self.from).take(self.left_bytes).read(buffer)?;
        if count == 0 && self.left_bytes > 0 && !buffer.is_empty() {
            return Err(io::Error::other("connection closed prematurely"));
        }
        self.left_bytes -= count as u64;
        if self.left_bytes == 0 && self.has_more_chunks {
            read_line(&mut self.from)?;
        }
        Ok(count)
    }
}

pub(crate) struct Request {
    /// The first line, and then its three parts.
    pub line: String,
    pub method: String,
    pub target: String,
    pub version: String,
    /// Decoded and normalized.
    pub path: String,
    pub headers: Headers,
    pub body: Vec<u8>,
    /// The status to answer with if the request is unacceptable.
    pub fault: Option<u16>,
    pub peer: SocketAddr,
    pub local: SocketAddr,
    /// Such as `TLSv1.3`; empty without TLS.
    pub tls_version: &'static str,
    pub started: Instant,
}

impl Request {
    /// Reads everything but the body. Fails only if there is no first line.
    pub(super) fn read(
        from: &mut dyn BufRead,
        [peer, local]: [SocketAddr; 2],
        tls_version: &'static str,
    ) -> io::Result<Self> {
        let line = read_line(from)?;
        let mut words = line.splitn(3, ' ');
        let [method, target, version] =
            [(); 3].map(|()| words.next().unwrap_or_default().to_owned());
        let is_http = matches!(version.as_str(), "HTTP/1.0" | "HTTP/1.1");
        let headers = is_http.then(|| Headers::read(from).ok()).flatten();
        let headers =
            headers.filter(|headers| version == "HTTP/1.0" || !headers.get("Host").is_empty());
        let headers = headers.filter(|headers| {
            !headers.get("Host").contains('/') && !headers.get("Host").contains("..")
        });
        let path =
            decode(target.split('?').next().unwrap_or_default()).and_then(|path| normalize(&path));
        Ok(Self {
            fault: (headers.is_none() || path.is_none()).then_some(400),
            headers: headers.unwrap_or_default(),
            path: path.unwrap_or_default(),
            body: Vec::new(),
            started: Instant::now(),
            line,
            method,
            target,
            version,
            peer,
            local,
            tls_version,
        })
    }

    pub(super) fn read_body(&mut self, from: &mut dyn BufRead) {
        let body = self.headers.body(Box::new(from), 0);
        match body.and_then(|body| body.take(MAX_BODY_BYTES + 1).read_to_end(&mut self.body)) {
            Ok(size) if size as u64 > MAX_BODY_BYTES => self.fault = Some(413),
            Ok(_) => {}
            Err(_) => self.fault = Some(400),
        }
    }

    /// Without the `?`.
    pub(crate) fn query(&self) -> &str {
        self.target.split_once('?').unwrap_or_default().1
    }

    /// In lower case and without the port.
    pub(crate) fn host(&self) -> String {
        let host = self.headers.get("Host");
        host.rsplit_once(':')
            .filter(|_| !host.ends_with(']'))
            .map_or(host, |(name, _)| name)
            .to_lowercase()
    }

    pub(crate) fn scheme(&self) -> &'static str {
        if self.tls_version.is_empty() {
            "http"
        } else {
            "https"
        }
    }

    pub(crate) fn keeps_alive(&self) -> bool {
        self.fault.is_none()
            && self.version == "HTTP/1.1"
            && !self.headers.get("Connection").eq_ignore_ascii_case("close")
    }
}

pub(crate) struct Response {
    pub status: u16,
    pub reason: String,
    /// If there are none, the connection is closed without a response.
    pub headers: Headers,
    pub body: Box<dyn Read>,
    /// Called with the size of the body once it is sent.
    pub on_sent: Box<dyn FnOnce(u64)>,
}

impl Response {
    pub(crate) fn empty(status: u16) -> Self {
        Self {
            status,
            reason: reason(status).into(),
            headers: Headers::default(),
            body: Box::new(io::empty()),
            on_sent: Box::new(drop),
        }
    }

    pub(crate) fn text(status: u16, content_type: &str, text: String) -> Self {
        let response = Self::empty(status)
            .with("Content-Type", content_type)
            .with("Content-Length", &text.len().to_string());
        Self {
            body: Box::new(Cursor::new(text)),
            ..response
        }
    }

    pub(crate) fn with(mut self, name: &str, value: &str) -> Self {
        self.headers.add(name, value);
        self
    }

    pub(crate) fn dated(self) -> Self {
        self.with("Date", &http_date(jiff::Timestamp::now().as_second()))
    }

    pub(crate) fn set_status(&mut self, status: u16) {
        (self.status, self.reason) = (status, reason(status).into());
    }
}

pub(crate) fn reason(status: u16) -> &'static str {
    http::StatusCode::from_u16(status)
        .ok()
        .and_then(|status| status.canonical_reason())
        .unwrap_or_default()
}

pub(crate) fn http_date(unix_seconds: i64) -> String {
    jiff::Timestamp::from_second(unix_seconds)
        .unwrap_or_default()
        .strftime("%a, %d %b %Y %T GMT")
        .to_string()
}

/// `None` if there is an invalid escape or a zero byte.
fn decode(text: &str) -> Option<String> {
    let bytes = go::url::path_unescape(text.as_bytes()).ok()?;
    (!bytes.contains(&0)).then(|| String::from_utf8_lossy(&bytes).into())
}

/// Resolves `.`, `..` and `//`; `None` if the path is relative or leaves the root.
pub(crate) fn normalize(path: &str) -> Option<String> {
    let mut names = Vec::new();
    for name in path.strip_prefix('/')?.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop()?,
            _ => names.push(name),
        }
    }
    if matches!(path.rsplit('/').next(), Some("" | "." | "..")) {
        names.push("");
    }
    Some(format!("/{}", names.join("/")))
}

pub(crate) fn escape_path(path: &str) -> String {
    #[rustfmt::skip]
    const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'#').add(b'%').add(b'<').add(b'>').add(b'?');
    utf8_percent_encode(path, ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Request {
        let (mut from, address) = (text.as_bytes(), SocketAddr::from(([127, 0, 0, 1], 80)));
        let mut request = Request::read(&mut from, [address; 2], "").unwrap();
        request.read_body(&mut from);
        request
    }

    #[test]
    fn a_chunked_request_is_decoded() {
        let request = read(
            "PUT /a%20b/../%C3%A4 HTTP/1.1\r\nhost:  web \r\nX-Empty:\nTransfer-Encoding: chunked\r\n\r\n\
             2;name=value\r\nab\r\nA\r\n0123456789\r\n0\r\n\r\n",
        );
        assert_eq!((request.fault, request.path.as_str()), (None, "/ä"));
        assert_eq!(request.headers.0[0], ("host".into(), "web".into()));
        assert_eq!(request.body, b"ab0123456789");
        assert_eq!(escape_path("/ä b?&"), "/%C3%A4%20b%3F&");
    }

    #[test]
    fn malformed_requests_get_400() {
        for text in [
            "GET /%zz HTTP/1.0\n\n",
            "GET /%4 HTTP/1.0\n\n",
            "GET /%00 HTTP/1.0\n\n",
            "GET / HTTP/1.0\nno colon\n\n",
            "GET / HTTP/1.0\nHost : web\n\n",
            "PUT / HTTP/1.0\nTransfer-Encoding: chunked\n\nx\n\n",
            "PUT / HTTP/1.0\nTransfer-Encoding: chunked\n\n\n\n",
        ] {
            assert_eq!(read(text).fault, Some(400), "{text:?}");
        }
    }
}
