//! Test harness: a name server with SRV records, in a network namespace.

use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::process::Command;

use simple_dns::rdata::{A, RData, SRV};
use simple_dns::{CLASS, Name, Packet, QTYPE, RCODE, ResourceRecord, TYPE};

/// Set when a test runs in its own network namespace.
pub const INSIDE: &str = "KUBEDRILL_TEST_OWN_NETWORK";

/// Runs the named test again as root of a network namespace that has only loopback, so that port 53
/// is free and `/etc/resolv.conf` can be replaced.
pub fn rerun_in_a_network_namespace(name: &str) {
    let command = r#"ip link set lo up
cp "$0" "$1"; mount --bind "$1" /etc/resolv.conf
exec "$2" --exact --ignored --nocapture "$3""#;
    let dir = tempfile::tempdir().expect("a directory");
    let conf = dir.path().join("conf");
    fs::write(
        &conf,
        "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n",
    )
    .expect("a file");
    let output = Command::new("unshare")
        .args(["--user", "--map-root-user", "--net", "--mount"])
        .args(["sh", "-ec", command])
        .arg(&conf)
        .arg(dir.path().join("bound"))
        .arg(std::env::current_exe().expect("this program"))
        .arg(name)
        .env(INSIDE, "1")
        .output()
        .expect("unshare runs");
    let said = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
    assert!(said.contains("1 passed"), "{said}");
}

/// The target of the SRV records.
pub const HOST: &str = "member.lab.example";

/// Answers for the service `name`, which is at this port of [`HOST`].
pub fn serve_names(names: Vec<(String, u16)>) {
    let socket = UdpSocket::bind("127.0.0.1:53").expect("the port of name servers");
    std::thread::spawn(move || answer(&socket, &names));
}

fn answer(socket: &UdpSocket, names: &[(String, u16)]) {
    let mut bytes = [0; 512];
    while let Ok((length, from)) = socket.recv_from(&mut bytes) {
        let query = Packet::parse(&bytes[..length]).expect("a question");
        let mut answer = Packet::new_reply(query.id());
        answer.questions.clone_from(&query.questions);
        let asked = query.questions[0].qname.to_string();
        for (name, port) in names {
            if *name == asked {
                let record = SRV {
                    priority: 10,
                    weight: 1,
                    port: *port,
                    target: Name::new(HOST).expect("a name"),
                };
                let name = Name::new(name).expect("a name");
                let record = ResourceRecord::new(name, CLASS::IN, 60, RData::SRV(record));
                answer.answers.push(record);
            }
        }
        let v4 = QTYPE::TYPE(TYPE::A);
        if asked == HOST && query.questions[0].qtype == v4 {
            let address = RData::A(A {
                address: Ipv4Addr::LOCALHOST.into(),
            });
            let name = Name::new(HOST).expect("a name");
            answer
                .answers
                .push(ResourceRecord::new(name, CLASS::IN, 60, address));
        }
        if answer.answers.is_empty() && asked != HOST {
            *answer.rcode_mut() = RCODE::NameError;
        }
        let bytes = answer.build_bytes_vec().expect("an answer");
        socket.send_to(&bytes, from).expect("sent");
    }
}
