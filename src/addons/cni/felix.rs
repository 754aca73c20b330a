//! The client of calico-node's socket. A request is one line of JSON, and the response is one line:
//! `ok` once the kernel has the rules, or an error. `book/src/network.md` lists the requests.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    os::unix::net::UnixStream,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

pub(crate) const SOCKET: &str = "/run/calico/felix.sock";
/// Written before the socket is created.
pub(crate) const POD_CIDR_FILE: &str = "/run/calico/pod-cidr";

/// The CNI configuration is installed before calico-node starts, so the first Pods have to wait.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn connect() -> Result<UnixStream, String> {
    let began = Instant::now();
    loop {
        match UnixStream::connect(SOCKET) {
            Ok(stream) => return Ok(stream),
            Err(_) if began.elapsed() < CONNECT_TIMEOUT => {
                std::thread::sleep(Duration::from_millis(20))
            }
            Err(error) => {
                return Err(format!(
                    "dial unix {SOCKET}: connect: {}: check that the calico/node container is running and has mounted /var/run/calico/",
                    go::errno(&error)
                ));
            }
        }
    }
}

pub(crate) fn pod_cidr() -> Result<String, String> {
    std::fs::read_to_string(POD_CIDR_FILE)
        .map_err(|error| format!("open {POD_CIDR_FILE}: {}", go::errno(&error)))
}

pub(crate) fn send_request(mut stream: UnixStream, request: &Value) -> Result<(), String> {
    let mut response = String::new();
    stream
        .set_read_timeout(Some(RESPONSE_TIMEOUT))
        .and_then(|()| stream.write_all(format!("{request}\n").as_bytes()))
        .and_then(|()| BufReader::new(stream).read_line(&mut response))
        .map_err(|error| format!("no response from calico-node: {}", go::errno(&error)))?;
    match response.trim_end() {
        "ok" => Ok(()),
        "" => Err("calico-node closed the connection".into()),
        error => Err(error.into()),
    }
}

/// Waits until this node enforces what the API has now.
pub(crate) fn sync() -> Result<(), String> {
    send_request(connect()?, &json!({}))
}
