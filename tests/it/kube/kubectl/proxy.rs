//! `kubectl proxy`: what it forwards and what it refuses.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::Stdio;
use std::time::Duration;

use testkit::Transcript;

use super::{SIDES, Server, kubectl};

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
    let mut server = Server::start();
    testkit::compare("kubectl/proxy", SIDES, |side| {
        let mut command = server.prepare(
            kubectl(side),
            "proxy -p 0 --api-prefix=/k --reject-methods=DELETE",
        );
        server.processes.push(
            command
                .stdout(Stdio::piped())
                .spawn()
                .expect("kubectl runs"),
        );
        let stdout = server
            .processes
            .last_mut()
            .and_then(|proxy| proxy.stdout.as_mut());
        let mut line = String::new();
        BufReader::new(stdout.expect("a pipe"))
            .read_line(&mut line)
            .expect("a line");
        let address = line
            .trim()
            .strip_prefix("Starting to serve on ")
            .expect(&line);
        let mut answers = Transcript::default();
        for (request, host, body) in REQUESTS {
            let mut stream = TcpStream::connect(address).expect("the proxy listens");
            stream
                .set_read_timeout(Some(Duration::from_secs(60)))
                .expect("a socket");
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
