//! `kubectl proxy`: what it forwards and what it refuses.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use testkit::{TIMEOUT, Transcript};

use super::{Session, kubectl};
use crate::support::Running;
use crate::support::side::SIDES;

/// The request line, the host and the body.
const REQUESTS: [(&str, &str, &str); 8] = [
    ("GET /k/livez", "localhost:1", ""),
    ("GET /k/livez", "example.com", ""),
    ("GET /livez", "localhost", ""),
    ("GET /k/api/v1/nodes/missing", "127.0.0.1", ""),
    ("DELETE /k/api/v1/nodes/missing", "localhost", ""),
    ("GET /k/api/v1/namespaces/a/pods/b/exec", "localhost", ""),
    ("GET /k/api/v1/namespaces/a/pods/b/%65xec", "localhost", ""),
    (
        "POST /k/api/v1/namespaces",
        "localhost",
        r#"{"metadata":{"name":"default"}}"#,
    ),
];

#[test]
fn requests_are_filtered_and_forwarded() {
    let server = Session::start();
    testkit::compare("kubectl/proxy", SIDES, |side| {
        let mut command = server.prepare(
            kubectl(side),
            "proxy -p 0 --api-prefix=/k --reject-methods=DELETE",
        );
        let mut proxy = Running::start(&mut command);
        proxy.await_text("\n");
        let line = proxy.stdout();
        let address = line
            .trim()
            .strip_prefix("Starting to serve on ")
            .expect(&line);
        let mut answers = Transcript::default();
        for (request, host, body) in REQUESTS {
            let mut stream = TcpStream::connect(address).expect("the proxy listens");
            stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
            let length = body.len();
            let text = format!(
                "{request} HTTP/1.0\r\nHost: {host}\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
            );
            stream.write_all(text.as_bytes()).expect("sent");
            let mut response = String::new();
            stream.read_to_string(&mut response).expect("a response");
            let (head, body) = response.split_once("\r\n\r\n").expect("a body");
            let status: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
            let message = status["message"].as_str().unwrap_or(body);
            answers.add(
                format!("{request} at {host}"),
                format!("{} {message}", &head[9..12]),
            );
        }
        answers
    });
}
