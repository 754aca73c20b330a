//! Runs the scripts in `image_programs/` with the programs of the built-in images, and with
//! Debian's builds of the real ones (`.ci/image-references`).

use std::net::UdpSocket;
use std::os::unix::fs::symlink;
use std::process::Command;
use std::{env, fs, thread};

use regex_lite::Regex;
use simple_dns::rdata::{self, RData};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use testkit::Transcript;

use crate::support::{Home, free_port, program, run};

const REFERENCES: [&str; 6] = [
    "busybox",
    "httpd",
    "nginx",
    "redis-cli",
    "redis-server",
    "stress",
];

/// Times, process IDs, client ports, and details of the build.
const MASKS: &str = r"Date: .*|\d+/\d+/\d+ [\d:]+|\d+#\d+: (\*\d+)?|\d+/\w+/\d+:[\d:]+|\(SSL: .*|Apache/.*|\[\w+ \w+ \d+ [\d:. ]+\]|\[(pid |client )[^\]]*\]|\[\d+\]";

fn transcript(script: &str, is_ours: bool) -> Transcript {
    let home = Home::new();
    let (dir, mut bash) = (home.path(), Command::new("bash"));
    fs::create_dir(dir.join("bin")).unwrap();
    for name in REFERENCES {
        let target = if is_ours {
            program()
        } else {
            testkit::built::reference(&format!("debian/{name}"))
        };
        symlink(target, dir.join("bin").join(name)).unwrap();
    }
    if is_ours {
        bash.env("CLIENTS", program());
    } else {
        bash.env(
            "MODULES",
            testkit::built::reference("debian/root/usr/lib/apache2/modules"),
        );
    }
    for name in ["a", "b"] {
        let pair = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        fs::write(dir.join(format!("{name}.crt")), pair.cert.pem()).unwrap();
        fs::write(
            dir.join(format!("{name}.key")),
            pair.signing_key.serialize_pem(),
        )
        .unwrap();
    }
    let ports = [
        ("PORT1", free_port()),
        ("PORT2", free_port()),
        ("PORT3", free_port()),
        ("DNS", name_server()),
    ];
    bash.args([
        "-c",
        &format!("{}{script}", include_str!("image_programs/prelude.sh")),
    ])
    .env(
        "PATH",
        format!("{}/bin:{}", dir.display(), env::var("PATH").unwrap()),
    )
    .envs(ports.map(|(name, port)| (name, port.to_string())))
    .current_dir(dir);
    let mut output = run(&mut bash, "")
        .expect(0)
        .stdout
        .replace('\r', "")
        .replace(dir.to_str().unwrap(), "DIR");
    output = Regex::new(MASKS).unwrap().replace_all(&output, "…").into();
    for (name, port) in ports {
        output = output.replace(&format!(":{port}"), &format!(":{name}"));
    }
    let mut transcript = Transcript::default();
    for entry in output.split('\u{1}').skip(1) {
        let (question, answer) = entry.split_once('\n').unwrap();
        transcript.add(question, answer.trim_end());
    }
    transcript
}

/// Answers up to 50 queries. Names that start with `no` don't exist.
fn name_server() -> u16 {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = socket.local_addr().unwrap().port();
    thread::spawn(move || {
        for _ in 0..50 {
            let mut buffer = [0; 512];
            let (size, client) = socket.recv_from(&mut buffer).unwrap();
            let mut reply = Packet::parse(&buffer[..size]).unwrap().into_reply();
            let (name, target) = (
                reply.questions[0].qname.clone(),
                Name::new_unchecked("pod.test"),
            );
            let data = match reply.questions[0].qtype {
                _ if name.to_string().starts_with("no") => {
                    *reply.rcode_mut() = RCODE::NameError;
                    None
                }
                QTYPE::TYPE(TYPE::A) => Some(RData::A(rdata::A {
                    address: 0x0a60_0001,
                })),
                QTYPE::TYPE(TYPE::PTR) => Some(RData::PTR(target.into())),
                QTYPE::TYPE(TYPE::SRV) => Some(RData::SRV(rdata::SRV {
                    priority: 0,
                    weight: 100,
                    port: 80,
                    target,
                })),
                _ => None,
            };
            if name.to_string().ends_with("test") {
                reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);
            }
            reply
                .answers
                .extend(data.map(|data| ResourceRecord::new(name, CLASS::IN, 30, data)));
            socket
                .send_to(&reply.build_bytes_vec().unwrap(), client)
                .unwrap();
        }
    });
    port
}

#[track_caller]
fn compare(name: &str, script: &str) {
    testkit::built::compare(&format!("images/{name}"), [false, true], |is_ours| {
        transcript(script, is_ours)
    });
}

#[test]
fn nginx_answers_like_the_real_one() {
    compare("nginx", include_str!("image_programs/nginx.sh"));
}

#[test]
fn nginx_rejects_the_same_configurations() {
    compare(
        "nginx-config",
        include_str!("image_programs/nginx-config.sh"),
    );
}

#[test]
fn httpd_answers_like_the_real_one() {
    compare("httpd", include_str!("image_programs/httpd.sh"));
}

#[test]
fn redis_answers_like_the_real_one() {
    compare("redis", include_str!("image_programs/redis.sh"));
}

#[test]
fn tools_answer_like_the_real_ones() {
    compare("tools", include_str!("image_programs/tools.sh"));
}

#[test]
fn curl_and_wget_answer_like_the_real_ones() {
    compare("download", include_str!("image_programs/download.sh"));
}

#[test]
fn missing_features_are_refused_by_name() {
    for (command, message) in [
        (
            "nginx_conf 'map $a $b {}'; ngx -t",
            "\"map\" directive is not supported by kubedrill's built-in nginx",
        ),
        ("nginx_conf 'gzip on;'; ngx -t", "nginx ignores \"gzip\""),
        (
            "nginx_conf 'log_format a $ssl_cipher;'; ngx -t",
            "$ssl_cipher is not supported",
        ),
        (
            "echo 'include nginx.conf;' >nginx.conf; ngx -t",
            "nested too deeply",
        ),
        (
            "echo 'Require ip 10.1' >conf; httpd -d . -f conf -t",
            "'require ip 10.1' is not supported",
        ),
        (
            "redis-server --replicaof a 1",
            "'replicaof a 1'\nBad directive, or one that is not supported",
        ),
        ("stress --hdd 1", "--hdd is not supported"),
        ("busybox nc -o a 1", "-o is not supported"),
    ] {
        transcript(&format!("ask <<'END'\n{command}\nEND"), true).assert_contains(message);
    }
}
