//! Users, roles and permissions: our etcd against upstream's, live or recorded, through
//! `etcdctl` and the JSON gateway. Each must also enforce what the other has set up.
//!
//! To add a case, add a line to one of the tables.

mod member;
mod migration;
mod rows;
mod tokens;

use std::collections::BTreeMap;
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};
use testkit::{Transcript, eventually};

use crate::support::certificates::{authority, certificate};
use crate::support::etcdctl::{Context, context_for, run_table};
use crate::support::member::{FAST_BCRYPT, Member, NO_PERIODIC_COMMITS};
use crate::support::side::{SIDES, Side};
use crate::support::versions;
use rows::{CERTIFICATE_COMMANDS, COMMANDS, POSTS};

pub(crate) fn name(side: Side) -> &'static str {
    if side == Side::Ours { "ours" } else { "theirs" }
}

#[test]
fn etcdctl_responses_match_the_reference() {
    testkit::compare("etcd/auth-commands", SIDES, |side| {
        let member = Member::start_as(side, &[FAST_BCRYPT, NO_PERIODIC_COMMITS]);
        let context = Context {
            engines_differ: true,
            ..context_for(&member)
        };
        let endpoint = format!("127.0.0.1:{}", member.client);
        let before = ["--endpoints", &endpoint, "--command-timeout=3s"];
        run_table(COMMANDS, &context, Side::peer(), &before)
    });
}

#[test]
fn client_certificates_identify_users() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path();
    let ca = authority(path, "ca");
    certificate(path, &ca, "server", &["localhost", "127.0.0.1"], 2100);
    for user in ["root", "ann", "eve"] {
        certificate(path, &ca, user, &[user], 2100);
    }
    let file = |name: &str| path.join(name).display().to_string();
    let flags = [
        "--cert-file",
        &file("server.crt"),
        "--key-file",
        &file("server.key"),
        "--client-cert-auth",
        "--trusted-ca-file",
        &file("ca.crt"),
        FAST_BCRYPT,
        NO_PERIODIC_COMMITS,
    ];
    let table: String = CERTIFICATE_COMMANDS
        .lines()
        .map(|line| {
            let mut words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            if let Some(user) = words.get(1).and_then(|word| word.strip_prefix("CERT-")) {
                let flags = format!("--cert DIR/{user}.crt --key DIR/{user}.key");
                words[1] = flags;
            }
            words.join(" ") + "\n"
        })
        .collect();
    testkit::compare("etcd/auth-certificates", SIDES, |side| {
        let member = Member::start_as(side, &flags);
        let mut context = Context::new(path);
        context.name_port(":CLIENT", member.client);
        let endpoint = format!("https://127.0.0.1:{}", member.client);
        let before = ["--endpoints", &endpoint, "--cacert", &file("ca.crt")];
        run_table(&table, &context, Side::peer(), &before)
    });
}

/// Posts to the gateway, and returns the status and the first message.
pub(crate) fn post(port: u16, path: &str, token: &str, body: &str) -> io::Result<(u16, String)> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    let authorization = match token {
        "" => String::new(),
        token => format!("Authorization: {token}\r\n"),
    };
    let request = format!(
        "POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{authorization}Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes())?;
    let mut answer = Vec::new();
    let mut buffer = [0; 65536];
    // A watch goes on for ever: its first line is the answer.
    let streams = path == "/v3/watch";
    while let count @ 1.. = stream.read(&mut buffer)? {
        answer.extend_from_slice(&buffer[..count]);
        let text = String::from_utf8_lossy(&answer);
        if streams
            && text
                .split_once("\r\n\r\n")
                .is_some_and(|(_, body)| body.contains("}\n"))
        {
            break;
        }
    }
    let answer = String::from_utf8_lossy(&answer).into_owned();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
    let status = head.split(' ').nth(1).and_then(|word| word.parse().ok());
    let json = |line: &&str| line.starts_with('{');
    let body = match body.lines().find(json) {
        Some(line) if head.to_ascii_lowercase().contains("chunked") => line,
        _ => body,
    };
    let status = status.ok_or_else(|| io::Error::other(answer.clone()))?;
    Ok((status, body.to_owned()))
}

/// A token for a user; waits for the election that may be going on.
pub(crate) fn token(port: u16, user: &str, password: &str) -> String {
    let body = json!({ "name": user, "password": password }).to_string();
    let ask = || {
        let (_, answer) = post(port, "/v3/auth/authenticate", "", &body).ok()?;
        let answer: Value = serde_json::from_str(&answer).ok()?;
        answer["token"].as_str().map(str::to_owned)
    };
    eventually("a token", || {
        ask().ok_or_else(|| format!("none for {user}"))
    })
}

/// JSON without the parts that vary between runs.
pub(crate) fn masked(context: &Context, body: &str) -> String {
    let Ok(mut value) = serde_json::from_str::<Value>(body) else {
        return body.to_owned();
    };
    let mut inner = &mut value;
    if inner.get("result").is_some() {
        inner = &mut inner["result"];
    }
    if inner.get("token").is_some() {
        inner["token"] = "TOKEN".into();
    }
    // Seconds may have gone by.
    if inner.get("TTL").is_some() && inner.get("grantedTTL").is_some() {
        inner["TTL"] = "TTL".into();
    }
    // Go lists them in no order.
    if let Some(keys) = inner.get_mut("keys").and_then(Value::as_array_mut) {
        keys.sort_by_key(Value::to_string);
    }
    // The log of ours holds as many entries, but terms may differ on a busy machine.
    if let Some(header) = inner.get_mut("header").and_then(Value::as_object_mut) {
        header.remove("raft_term");
    }
    if inner.get("hash").is_some() {
        inner["hash"] = "HASH".into();
    }
    let mut text = value.to_string();
    for (from, to) in &context.masks {
        text = text.replace(from, to);
    }
    text
}

#[test]
fn gateway_responses_match_the_reference() {
    testkit::compare("etcd/auth-api", SIDES, gateway_answers);
}

#[test]
fn request_permissions_match_3_6_and_3_7() {
    versions::compare("auth-api", &gateway_answers);
}

#[test]
fn command_permissions_match_3_6_and_3_7() {
    versions::compare_with_server("auth-commands", COMMANDS);
}

fn gateway_answers(side: Side) -> Transcript {
    let member = Member::start_as(side, &[FAST_BCRYPT, NO_PERIODIC_COMMITS]);
    let context = context_for(&member);
    // A token is requested when it is first needed, and then kept.
    let mut tokens = BTreeMap::new();
    let mut seen = Transcript::default();
    for (user, path, body) in POSTS {
        let token = tokens.entry(user).or_insert_with(|| match *user {
            "root" | "ann" => token(member.client, user, user),
            literal => literal.to_owned(),
        });
        let (status, answer) = post(member.client, path, token, body)
            .unwrap_or_else(|error| panic!("{path} {body}: {error}"));
        let answer = format!("{status} {}", masked(&context, &answer));
        seen.add(format!("{user:?} {path} {body}"), answer);
    }
    seen
}
