//! A client for etcd's JSON gateway, health and metrics endpoints.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::ServerName;
use serde_json::{Value, json};
use testkit::TIMEOUT;

/// Well above etcd's own request timeout. A member that is still starting accepts connections
/// without answering, and callers that poll must get to try another one.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

/// An HTTP answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub status: u16,
    /// In lower case, as `name: value`.
    pub headers: Vec<String>,
    pub body: String,
}

impl Answer {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or(Value::Null)
    }
}

trait Wire: Read + Write + Send {}

impl<T: Read + Write + Send> Wire for T {}

/// Where a member serves its clients.
#[derive(Clone)]
pub struct Endpoint {
    pub port: u16,
    pub tls: Option<Arc<rustls::ClientConfig>>,
}

impl Endpoint {
    fn connect(&self, limit: Duration) -> io::Result<Box<dyn Wire>> {
        let at = ([127, 0, 0, 1], self.port).into();
        let stream = TcpStream::connect_timeout(&at, limit)?;
        // A handshake is several small writes, and none may wait for an answer.
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(limit))?;
        stream.set_write_timeout(Some(limit))?;
        let Some(config) = &self.tls else {
            return Ok(Box::new(stream));
        };
        let name = ServerName::try_from("localhost").expect("a name");
        let session =
            rustls::ClientConnection::new(Arc::clone(config), name).map_err(io::Error::other)?;
        Ok(Box::new(rustls::StreamOwned::new(session, stream)))
    }

    /// A request and its answer; one that streams is read until it ends, or until the
    /// limit has passed without a byte.
    pub fn ask(&self, limit: Duration, method: &str, path: &str, body: &str) -> io::Result<Answer> {
        self.ask_until(limit, method, path, body, &|_| false)
    }

    /// Like [`Self::ask`], but stops reading once `enough` accepts the text.
    pub fn ask_until(
        &self,
        limit: Duration,
        method: &str,
        path: &str,
        body: &str,
        enough: &dyn Fn(&str) -> bool,
    ) -> io::Result<Answer> {
        let mut stream = self.connect(limit)?;
        let request = format!(
            "{method} {path} HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes())?;
        stream.flush()?;
        let (mut bytes, mut buffer) = (Vec::new(), [0; 16 * 1024]);
        loop {
            match stream.read(&mut buffer) {
                Ok(0) => break,
                Ok(count) => bytes.extend_from_slice(&buffer[..count]),
                // The server closed TLS without a close_notify.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
                // With a read timeout, any signal interrupts the call.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) if bytes.is_empty() => return Err(error),
                Err(_) => break,
            }
            if enough(&String::from_utf8_lossy(&bytes)) {
                break;
            }
        }
        let text = String::from_utf8_lossy(&bytes);
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
        let mut lines = head.split("\r\n");
        let status = lines
            .next()
            .and_then(|line| line.split(' ').nth(1)?.parse().ok())
            .ok_or_else(|| io::Error::other(format!("no HTTP: {text}")))?;
        let headers = lines.map(|line| match line.split_once(": ") {
            Some((name, value)) => format!("{}: {value}", name.to_lowercase()),
            None => line.to_owned(),
        });
        Ok(Answer {
            status,
            headers: headers.collect(),
            body: body.to_owned(),
        })
    }

    /// A request to the JSON gateway; any status but 200 is an error.
    pub fn post(&self, path: &str, body: &Value) -> io::Result<Value> {
        self.post_within(RETRY_TIMEOUT, path, body)
    }

    pub fn post_within(&self, limit: Duration, path: &str, body: &Value) -> io::Result<Value> {
        let answer = self.ask(limit, "POST", path, &body.to_string())?;
        if answer.status != 200 {
            return Err(io::Error::other(format!(
                "{}: {}",
                answer.status, answer.body
            )));
        }
        serde_json::from_str(&answer.body).map_err(io::Error::other)
    }

    pub fn put(&self, key: &str, value: &str) -> io::Result<Value> {
        let put = json!({"key": base64(key), "value": base64(value)});
        self.post("/v3/kv/put", &put)
    }

    /// A linearizable read.
    pub fn get(&self, key: &str) -> io::Result<Option<String>> {
        let range = self.post("/v3/kv/range", &json!({"key": base64(key)}))?;
        let value = range["kvs"][0]["value"].as_str();
        Ok(value.and_then(|value| {
            STANDARD
                .decode(value)
                .ok()
                .and_then(|bytes| String::from_utf8(bytes).ok())
        }))
    }
}

pub fn base64(text: &str) -> String {
    STANDARD.encode(text)
}

pub fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

pub fn plain(port: u16) -> Endpoint {
    Endpoint { port, tls: None }
}

#[track_caller]
pub fn get(endpoint: &Endpoint, path: &str) -> Answer {
    endpoint.ask(TIMEOUT, "GET", path, "").expect(path)
}

/// The value of a series without labels.
#[track_caller]
pub fn metric(endpoint: &Endpoint, path: &str, name: &str) -> String {
    let text = get(endpoint, path).body;
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.expect(name).to_owned()
}
