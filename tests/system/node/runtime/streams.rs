//! Exec, attach and port-forward. Go's clients do the same in `built_references`.

use cri::method::*;
use cri::v1::*;
use net::http::{Body, Pool};
use streaming::spdy::{Session, Stream};
use streaming::{Link, Role};

use super::node::*;

/// The error is the HTTP status.
fn upgrade(cri: &Cri, url: &Url, transport: &str, protocol: &str) -> Result<Link, u16> {
    let request = http::Request::get(&url.url)
        .header("connection", "Upgrade")
        .header("upgrade", transport)
        .header("sec-websocket-key", "a2V5");
    let request = match protocol {
        "" => request,
        _ => request
            .header("sec-websocket-protocol", protocol)
            .header("x-stream-protocol-version", protocol),
    };
    let request = request.body(Body::empty()).expect("a request");
    let pool = Pool::new(net::Dialer::tcp(
        request.uri().authority().expect("a host").as_str(),
        None,
    ));
    cri.wait(async {
        let mut response = pool.send(request).await.expect("a response");
        match net::http::upgrade(response.extensions_mut()).await {
            Ok(stream) if transport == "websocket" => {
                Ok(Link::websocket(stream, Role::Client).await)
            }
            Ok(stream) => Ok(Link::raw(stream)),
            Err(_) => Err(response.status().as_u16()),
        }
    })
}

fn open(cri: &Cri, url: &Url, kinds: [&str; 4]) -> [Stream; 4] {
    let link = upgrade(cri, url, "SPDY/3.1", "v4.channel.k8s.io").expect("an upgrade");
    let mut session = cri.wait(async { Session::new(link) });
    kinds.map(|kind| cri.wait(session.open(&[("streamtype", kind)])).expect(kind))
}

fn read_all(cri: &Cri, mut stream: Stream) -> String {
    let mut bytes = Vec::new();
    cri.wait(streaming::copy_and_shut_down(
        &mut stream.reader,
        &mut bytes,
    ));
    text(&bytes)
}

fn exec_url(cri: &Cri, id: &Id, script: &str, tty: bool) -> Url {
    cri.call(
        EXEC,
        &ExecRequest {
            container_id: id.id.clone(),
            cmd: words(&["bash", "-c", script]),
            tty,
            stdin: true,
            stdout: true,
            stderr: !tty,
        },
    )
}

/// The URLs that run a script through exec, and as a container to attach to.
fn both_urls(cri: &Cri, pod: &Id, script: &str, tty: bool) -> [Url; 2] {
    let id = cri.run(
        pod,
        ContainerConfig {
            stdin: true,
            stdin_once: true,
            tty,
            ..container(&tty.to_string(), script)
        },
    );
    let attach = AttachRequest {
        container_id: id.id.clone(),
        tty,
        stdin: true,
        stdout: true,
        stderr: !tty,
    };
    [exec_url(cri, &id, script, tty), cri.call(ATTACH, &attach)]
}

#[test]
fn exec_and_attach_work_over_spdy() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        let urls = both_urls(cri, &pod, "wc -c; echo oops >&2; exit 4", false);
        for (url, outcome) in urls.iter().zip(["exit status 4", "Success"]) {
            let [status, stdin, stdout, stderr] =
                open(cri, url, ["error", "stdin", "stdout", "stderr"]);
            cri.wait(stdin.writer.send_all(&mut &vec![0; 2_000_000][..]));
            cri.wait(stdin.writer.close());
            assert_eq!(
                [read_all(cri, stdout), read_all(cri, stderr)],
                ["2000000\n", "oops\n"]
            );
            assert!(read_all(cri, status).contains(outcome));
            assert_eq!(
                upgrade(cri, url, "SPDY/3.1", "v4.channel.k8s.io").err(),
                Some(404)
            );
        }
        let script = "read x; until [[ $(stty size) = '37 91' ]]; do sleep 0.01; done; echo $x$x";
        for url in both_urls(cri, &pod, script, true) {
            let [_, stdin, stdout, resize] =
                open(cri, &url, ["error", "stdin", "stdout", "resize"]);
            cri.wait(
                resize
                    .writer
                    .send(br#"{"Width":1,"Height":1} {"Width":91,"#),
            );
            cri.wait(resize.writer.send(br#""Height":37}"#));
            cri.wait(stdin.writer.send(b"ha\r"));
            assert_eq!(read_all(cri, stdout), "ha\r\nhaha\r\n");
        }
    });
}

#[test]
fn exec_and_port_forward_work_over_websocket() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        cri.pull("nginx");
        let id = cri.run(
            &pod,
            ContainerConfig {
                image: image("nginx"),
                command: Vec::new(),
                ..container("nginx", "")
            },
        );
        let exec = |script, protocol| {
            upgrade(
                cri,
                &exec_url(cri, &id, script, false),
                "websocket",
                protocol,
            )
        };
        assert_eq!(exec("true", "v9.channel.k8s.io").err(), Some(403));
        let mut link = exec("wc -c", "v5.channel.k8s.io").expect("an upgrade");
        for message in [&b"\0abc"[..], b"\xff\0"] {
            cri.wait(link.outgoing.send(message.into())).expect("send");
        }
        for expected in [
            "\x01",
            "\x013\n",
            "\x03{\"metadata\":{},\"status\":\"Success\"}",
        ] {
            assert_eq!(cri.wait(link.incoming.recv()).expect("a message"), expected);
        }

        let link = exec("sleep 600", "v4.channel.k8s.io");
        let sleepers = || cri.exec(&id, "grep -hsx sleep /proc/[0-9]*/comm");
        await_output("sleep\n", &sleepers);
        drop(link);
        await_output("", &sleepers);

        let forward_url = |ports: &[i32]| {
            let request = PortForwardRequest {
                pod_sandbox_id: pod.id.clone(),
                port: ports.to_vec(),
            };
            cri.call(PORT_FORWARD, &request)
        };
        let get = |port| {
            let link = upgrade(
                cri,
                &forward_url(&[]),
                "websocket",
                "SPDY/3.1+portforward.k8s.io",
            );
            let mut session = cri.wait(async { Session::new(link.expect("an upgrade")) });
            let [errors, data] = ["error", "data"].map(|kind| {
                cri.wait(session.open(&[("streamtype", kind), ("port", port), ("requestid", "0")]))
                    .expect(kind)
            });
            cri.wait(data.writer.send(b"GET / HTTP/1.0\r\n\r\n"));
            read_all(cri, data) + &read_all(cri, errors)
        };
        await_output("true", &|| {
            get("80").contains("Welcome to nginx!").to_string()
        });
        assert!(get("81").ends_with("connect: connection refused"));

        for (protocol, encoding) in [
            ("v4.channel.k8s.io", BINARY),
            ("", BINARY),
            ("v4.base64.channel.k8s.io", BASE64),
        ] {
            let link = upgrade(cri, &forward_url(&[80, 81]), "websocket", protocol);
            let [page, no_error, no_data, error] =
                get_over_channels(cri, link.expect(protocol), encoding);
            // Ports 80 and 81 are `P` and `Q`.
            assert!(
                page.starts_with("P\0HTTP/1.") && page.contains("Welcome to nginx!"),
                "{page}"
            );
            assert_eq!([no_error, no_data], ["P\0", "Q\0"]);
            assert!(error.starts_with("Q\0error forwarding port 81"), "{error}");
        }
    });
}

/// A request for `/` on channel 0, the byte that stands for that channel, and how to decode data.
type Encoding = (&'static [u8], u8, fn(&[u8]) -> Vec<u8>);

const BINARY: Encoding = (b"\0GET / HTTP/1.0\r\n\r\n", 0, <[u8]>::to_vec);
const BASE64: Encoding = (b"0R0VUIC8gSFRUUC8xLjANCg0K", b'0', |data| {
    go::base64::decode(text(data)).expect("base64")
});

/// What arrives on each channel until the server closes the connection.
fn get_over_channels(cri: &Cri, mut link: Link, (request, zero, decode): Encoding) -> [String; 4] {
    cri.wait(link.outgoing.send(request.into())).expect("send");
    let mut channels = [const { Vec::new() }; 4];
    while let Some(message) = cri.wait(link.incoming.recv()) {
        channels[usize::from(message[0] - zero)].extend(decode(&message[1..]));
    }
    channels.map(|bytes| text(&bytes))
}
