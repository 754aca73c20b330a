//! The API server's background work, connections and timeouts.

use net::tls::{self, Trust};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;

const SERVICE: &str = "/api/v1/namespaces/default/services/kubernetes";
const ENDPOINTS: &str = "/api/v1/namespaces/default/endpoints/kubernetes";
const NAMESPACE: &str = "/api/v1/namespaces/kube-node-lease";

#[test]
fn the_kubernetes_service_and_system_namespaces_are_restored() {
    let first = Server::start(Side::Ours, &Setup::default());
    let ok = |method, path: &str, body: &str| {
        let response = first.send(&Request::new(method, path, body));
        assert_eq!(response.status, 200, "{}", response.json());
    };
    ok("MERGE", ENDPOINTS, r#"{"subsets": null}"#);
    let _second = first.another(&Setup {
        flags: &["--advertise-address=192.0.2.2"],
        files: &[],
    });
    ok(
        "MERGE",
        ENDPOINTS,
        r#"{"subsets": [{"addresses": [{"ip": "192.0.2.9"}]}]}"#,
    );
    ok("DELETE", SERVICE, "");
    ok("DELETE", NAMESPACE, "");
    ok(
        "PUT",
        &format!("{NAMESPACE}/finalize"),
        r#"{"metadata": {"name": "kube-node-lease"}}"#,
    );
    let both = json!([{"ip": "192.0.2.1"}, {"ip": "192.0.2.2"}]);
    for (path, pointer, expected) in [
        (SERVICE, "/spec/clusterIP", json!("10.96.0.1")),
        (ENDPOINTS, "/subsets/0/addresses", both),
        (NAMESPACE, "/status/phase", json!("Active")),
    ] {
        first.until(&Request::new("GET", path, ""), &|got| {
            got.json().pointer(pointer) == Some(&expected)
        });
    }
}

#[test]
fn an_http1_connection_survives_a_refused_request() {
    let server = Server::start(Side::Ours, &Setup::default());
    let dialer = net::Dialer::tcp(
        &format!("127.0.0.1:{}", server.port),
        Some(tls::client(Trust::Any, None)),
    );
    let mut stream = server.wait("a connection", dialer.dial());
    let body = " ".repeat(200_000);
    let requests = format!(
        "PUT {SERVICE} HTTP/1.1\r\nHost: a\r\nContent-Length: {}\r\n\r\n{body}\
         GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
        body.len()
    );
    let mut answers = String::new();
    server.wait("two answers", async {
        stream
            .write_all(requests.as_bytes())
            .await
            .expect("an open connection");
        stream.flush().await.expect("an open connection");
        stream
            .read_to_string(&mut answers)
            .await
            .expect("a clean end");
        Ok(())
    });
    assert!(
        answers.starts_with("HTTP/1.1 403") && answers.contains("HTTP/1.1 200"),
        "{answers}"
    );
}

#[test]
fn the_request_timeout_flag_limits_what_clients_ask_for() {
    let server = Server::start(
        Side::Ours,
        &Setup {
            flags: &["--request-timeout=200ms"],
            files: &[],
        },
    );
    // Waiting for this version would end after three seconds, with another message.
    let path = format!("{SERVICE}?resourceVersion=999999&timeout=1h");
    server.until(&Request::new("GET", &path, ""), &|got| {
        got.json()["message"] == "Timeout: request did not complete within the allotted timeout"
    });
}
