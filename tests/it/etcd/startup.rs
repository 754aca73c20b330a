//! Compares startup with upstream etcd: systemd notification,  advertised URLs, and
//! generating and reloading certificates.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::process::Command;
use std::sync::Arc;

use Side::{Ours, Theirs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use serde_json::{Value, json};
use testkit::{TIMEOUT, eventually};

use crate::support::certificates::Certificates;
use crate::support::etcd::{Cluster, Plan};
use crate::support::member::Member;
use crate::support::process::Process;
use crate::support::side::Side;

#[test]
fn systemd_is_notified_when_a_member_is_ready() {
    for side in [Ours, Side::peer()] {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");

        let mut member = Member::new(side, &[]);
        let mut command = member.command(&[]);
        command.env("NOTIFY_SOCKET", &path);
        member.spawn_command(command);
        let mut buffer = [0; 100];
        let count = socket.recv(&mut buffer).expect("a datagram");
        assert_eq!(&buffer[..count], b"READY=1", "{side:?}");
        TcpStream::connect(("127.0.0.1", member.client)).expect("a member that listens");
    }
}

/// With the certificate that the member has made for itself, and with the other side's,
/// which it finds when it starts again.
#[test]
fn auto_tls_generates_certificates() {
    let dir = tempfile::tempdir().expect("a directory");
    for (first, second) in [(Ours, Side::peer()), (Side::peer(), Ours)] {
        let data = dir.path().join(format!("{first:?}"));
        for side in [first, second] {
            let member = Member::open(side, &data, &["--auto-tls", "--peer-auto-tls"]);
            let url = format!("https://127.0.0.1:{}", member.client);
            for reads in [Ours, Side::peer()] {
                let mut etcdctl = reads.program("etcdctl");
                etcdctl.args(["--endpoints", &url, "--cacert"]);
                etcdctl.arg(data.join("fixtures/client/cert.pem"));
                etcdctl.args(["put", "a", "b"]);
                eventually("a put", || {
                    let done = etcdctl.output().expect("etcdctl runs");
                    let said = String::from_utf8_lossy(&done.stderr).into_owned();
                    let what = format!("{reads:?} at {side:?} in {first:?}'s: {said}");
                    done.status.success().then_some(()).ok_or(what)
                });
            }
        }
    }
}

/// The certificate that the server presents.
fn served_certificate(
    port: u16,
    certificates: &Certificates,
) -> Result<CertificateDer<'static>, String> {
    let name = ServerName::try_from("localhost").expect("a name");
    let config = Arc::clone(&certificates.client("root"));
    let session = rustls::ClientConnection::new(config, name).map_err(|error| error.to_string())?;
    let stream = TcpStream::connect(("127.0.0.1", port)).map_err(|error| error.to_string())?;
    stream
        .set_read_timeout(Some(TIMEOUT))
        .map_err(|error| error.to_string())?;
    let mut stream = rustls::StreamOwned::new(session, stream);
    let asked = stream
        .write_all(b"GET /version HTTP/1.0\r\n\r\n")
        .and_then(|()| stream.read(&mut [0; 16]));
    asked.map_err(|error| error.to_string())?;
    let chain = stream.conn.peer_certificates().unwrap_or_default();
    let leaf = chain.first().ok_or("no certificate")?;
    Ok(leaf.clone().into_owned())
}

/// New connections on both ports get a certificate that was renewed on disk, and the members can
/// still reach each other.
#[test]
fn renewed_certificates_are_served_without_a_restart() {
    let plan = Plan {
        secure: true,
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&[Ours, Side::peer(), Ours], &plan);
    let certificates = cluster.certificates.as_ref().expect("a secure cluster");
    let on_disk =
        || CertificateDer::from_pem_file(certificates.path("member.crt")).expect("a certificate");
    let before = on_disk();
    certificates.issue("member");
    let renewed = on_disk();
    assert_ne!(before, renewed);
    for member in &cluster.members {
        for port in [member.client, member.peer] {
            eventually("the renewed certificate", || {
                let found = served_certificate(port, certificates)?;
                (found == renewed)
                    .then_some(())
                    .ok_or_else(|| format!("{}: another one", member.name))
            });
        }
    }
    // While the certificate and the key don't match, all connections are refused.
    fs::write(certificates.path("member.key"), "no key\n").expect("a writable directory");
    for member in &cluster.members {
        let found = served_certificate(member.client, certificates);
        assert!(found.is_err(), "{}: {found:?}", member.name);
    }
    certificates.issue("member");
    // Restart a member to force new peer connections.
    cluster.lead(0);
    cluster.kill(2);
    cluster.endpoint(0).put("a", "1").expect("a put");
    cluster.run(2);
    cluster.settle();
    cluster.expect_equal();
}

/// The addresses that a member logs in a network namespace, which the script `route` sets up.
fn logged_addresses(side: Side, route: &str, flags: &[&str]) -> Vec<Value> {
    let dir = tempfile::tempdir().expect("a directory");
    let etcd = side.etcd();
    let mut command = Command::new("unshare");
    command
        .args(["--net", "--map-root-user", "sh", "-ec"])
        .arg(format!("ip link set lo up; {route}; exec \"$@\""))
        .arg("sh")
        .arg(etcd.get_program())
        .args(etcd.get_args())
        .arg("--data-dir")
        .arg(dir.path().join("data"))
        .args(flags);
    let mut process = Process::start(&mut command);
    let lines = eventually("a start or an end", || {
        let ended = process.has_exited();
        let text = process.log();
        let done = ended || text.contains("serving client traffic insecurely");
        done.then_some(text).ok_or_else(|| process.log())
    });
    let wanted = [
        "detected default host for advertise",
        "failed to detect default host",
        "starting an etcd server",
        "discovery failed",
    ];
    let lines = lines.lines().filter_map(|line| {
        let json: Value = serde_json::from_str(line).ok()?;
        let message = json["msg"].as_str()?;
        let is_wanted = wanted.contains(&message);
        is_wanted.then(|| {
            let mut kept = json!({"msg": message, "caller": json["caller"]});
            for field in [
                "host",
                "error",
                "initial-advertise-peer-urls",
                "advertise-client-urls",
                "initial-cluster",
            ] {
                kept[field] = json[field].clone();
            }
            if message != "detected default host for advertise" {
                // Where in a file depends on the compiler there.
                kept["caller"] = Value::Null;
            }
            kept
        })
    });
    lines.collect()
}

#[test]
#[ignore = "needs `ip` and upstream etcd"]
fn the_default_host_is_advertised_like_the_reference() {
    let link = "ip link add d0 type veth peer name d1; ip link set d0 up; ip link set d1 up";
    let route = format!(
        "{link}; ip address add 10.9.8.7/24 dev d0; ip address add 10.9.8.9/24 dev d0; \
         ip route add default via 10.9.8.1 dev d0"
    );
    let source = format!("{route} src 10.9.8.9");
    let everywhere = [
        "--listen-peer-urls=http://0.0.0.0:3380",
        "--listen-client-urls=http://0.0.0.0:3379",
        "--advertise-client-urls=http://localhost:2379",
    ];
    let named = [&["--name=m"][..], &everywhere].concat();
    let own = [
        &named[..],
        &["--initial-advertise-peer-urls=http://127.0.0.1:3380"],
    ]
    .concat();
    // Names are looked up before URLs differ, but not this one.
    let other = [&own[..], &["--initial-cluster=m=http://localhost:3380"]].concat();
    let more = "--initial-cluster=m=http://127.0.0.1:3380,m=http://127.0.0.1:3381";
    let more = [&own[..], &[more]].concat();
    let cases: [(&str, &[&str], &str); 8] = [
        (&route, &named, "m=http://10.9.8.7:3380"),
        (&source, &named, "m=http://10.9.8.9:3380"),
        // Its cluster is the default one, in which it is not.
        (&route, &everywhere, "missing from"),
        (&route, &own, "http://10.9.8.7:3379"),
        (&route, &[], "http://localhost:2379"),
        ("true", &named, "could not find default route"),
        ("true", &other, "resolved urls"),
        ("true", &more, "missing from"),
    ];
    for (at, (route, flags, expected)) in cases.into_iter().enumerate() {
        let [ours, theirs] = [Ours, Theirs].map(|side| logged_addresses(side, route, flags));
        assert_eq!(ours, theirs, "case {at}: {route} {flags:?}");
        let text = format!("{ours:?}");
        assert!(text.contains(expected), "case {at}: {text}");
    }
}

#[test]
fn allowed_names_are_checked_on_unix_sockets() {
    for (allowed, is_served) in [("localhost", true), ("elsewhere", false)] {
        let dir = tempfile::tempdir().expect("a directory");
        let certificates = Certificates::new(dir.path());
        certificates.issue("a");
        let _process = Process::start(
            Ours.etcd()
                .current_dir(dir.path())
                .args([
                    "--listen-client-urls=unixs://localhost:1",
                    "--advertise-client-urls=unixs://localhost:1",
                    "--listen-peer-urls=unix://localhost:2",
                    "--cert-file=a.crt",
                    "--key-file=a.key",
                    "--trusted-ca-file=ca.crt",
                    "--client-cert-auth",
                ])
                .arg(format!("--client-cert-allowed-hostname={allowed}")),
        );
        let socket = eventually("a socket", || {
            UnixStream::connect(dir.path().join("localhost:1")).map_err(|error| error.to_string())
        });
        socket.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
        let name = ServerName::try_from("localhost").expect("a name");
        let session = rustls::ClientConnection::new(certificates.client("a"), name);
        let mut stream = rustls::StreamOwned::new(session.expect("a session"), socket);
        let sent = stream.write_all(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
        let answer = sent.and_then(|()| stream.read_exact(&mut [0; 8]));
        assert_eq!(answer.is_ok(), is_served, "{allowed}: {answer:?}");
    }
}
