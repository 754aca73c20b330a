//! `--auth-token`: JSON Web Tokens and invalid options.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use testkit::Transcript;

use super::member::{AsUser as _, open, set_up};
use super::{name, post, token};
use crate::support::free_port;
use crate::support::side::{SIDES, Side};

/// Signing methods, and options of `--auth-token=jwt` with keys from [`keys`].
const METHODS: &[(&str, &str)] = &[
    ("HS256", "priv-key=DIR/secret"),
    ("HS512", "priv-key=DIR/secret,ttl=10m"),
    ("RS256", "priv-key=DIR/rsa.pem,pub-key=DIR/rsa.pub"),
    ("PS384", "priv-key=DIR/rsa.pem"),
    ("ES256", "priv-key=DIR/ec256.pem"),
    ("ES384", "priv-key=DIR/ec384.pkcs8,pub-key=DIR/ec384.pub"),
    ("ES512", "priv-key=DIR/ec521.pem,pub-key=DIR/ec521.pub"),
    ("ES512", "priv-key=DIR/ec521.pkcs8"),
];

/// Key files of every kind, as OpenSSL writes them.
fn keys() -> tempfile::TempDir {
    testkit::reference_directory("token-keys", &|dir| {
        fs::write(dir.join("secret"), "a secret of some length").unwrap();
        for line in [
            "genrsa -out rsa.pem 2048",
            "rsa -in rsa.pem -pubout -out rsa.pub",
            "ecparam -name prime256v1 -genkey -noout -out ec256.pem",
            "ecparam -name secp384r1 -genkey -noout -out ec384.pem",
            "ecparam -name secp521r1 -genkey -noout -out ec521.pem",
            "pkcs8 -topk8 -nocrypt -in ec384.pem -out ec384.pkcs8",
            "pkcs8 -topk8 -nocrypt -in ec521.pem -out ec521.pkcs8",
            "ec -in ec384.pem -pubout -out ec384.pub",
            "ec -in ec521.pem -pubout -out ec521.pub",
        ] {
            assert_cmd::Command::new("openssl")
                .args(line.split(' '))
                .current_dir(dir)
                .assert()
                .success();
        }
    })
}

/// A token that one has signed is good for the other, as long as the auth revision is.
#[test]
fn jwts_work_across_implementations() {
    let (keys, sides) = (keys(), [Side::peer(), Side::Ours]);
    for (method, options) in METHODS {
        let options = options.replace("DIR", &keys.path().display().to_string());
        let flag = format!("--auth-token=jwt,sign-method={method},{options}");
        let home = tempfile::tempdir().unwrap();
        let members = [0, 1].map(|at| {
            let data = home.path().join(format!("m{at}"));
            let member = open(sides[at], &data, (free_port(), free_port()), &[&flag]);
            set_up(&member);
            member
        });
        let tokens = members
            .each_ref()
            .map(|member| token(member.client, "ann", "ann"));
        for (at, member) in members.iter().enumerate() {
            let range = |token: &str| {
                let body = r#"{"key":"YQ=="}"#;
                post(member.client, "/v3/kv/range", token, body)
                    .expect("an answer")
                    .0
            };
            let seen = tokens.each_ref().map(|token| range(token));
            assert_eq!(seen, [200, 200], "{method} on {}", name(sides[at]));
            assert_eq!(range(&tokens[1 - at][1..]), 401, "{method}");
            // One revision later both are old.
            member.done("root", "/v3/auth/role/add", &json!({ "name": "later" }));
            let seen = tokens.each_ref().map(|token| range(token));
            assert_eq!(seen, [400, 400], "{method} on {}", name(sides[at]));
        }
    }
}

/// A member with only the public key checks tokens and signs none.
#[test]
fn a_public_key_verifies_but_cannot_sign() {
    let keys = keys();
    testkit::compare("etcd/token-public-key", SIDES, |side| {
        let ask = |(method, files)| (method, signing_error(side, keys.path(), method, files));
        Transcript::from_iter([("RS256", "rsa"), ("ES512", "ec521")].map(ask))
    });
}

fn signing_error(side: Side, keys: &Path, method: &str, files: &str) -> Value {
    let home = tempfile::tempdir().unwrap();
    let key = |kind: &str, end: &str| {
        let path = keys.join(format!("{files}.{end}"));
        format!(
            "--auth-token=jwt,sign-method={method},{kind}={}",
            path.display()
        )
    };
    let (data, ports) = (home.path().join(name(side)), (free_port(), free_port()));
    let member = open(side, &data, ports, &[&key("priv-key", "pem")]);
    set_up(&member);
    let token = token(member.client, "ann", "ann");
    drop(member);
    let member = open(side, &data, ports, &[&key("pub-key", "pub")]);
    let ask = |path, token, body: &str| post(member.client, path, token, body).unwrap();
    let (status, _) = ask("/v3/kv/range", &token, r#"{"key":"YQ=="}"#);
    assert_eq!(status, 200, "{}", name(side));
    let (status, body) = ask(
        "/v3/auth/authenticate",
        "",
        r#"{"name":"ann","password":"ann"}"#,
    );
    assert_eq!(status, 500, "{body}");
    serde_json::from_str::<Value>(&body).unwrap()["message"].take()
}

/// A key of another curve than the method's is taken, and no token can be had with it.
#[test]
fn keys_of_another_curve_sign_nothing() {
    let keys = keys();
    testkit::compare("etcd/token-wrong-curve", SIDES, |side| {
        let mut seen = Transcript::default();
        for (method, curve) in [
            ("ES256", "ec521.pem"),
            ("ES384", "ec256.pem"),
            ("ES512", "ec384.pem"),
        ] {
            let key = keys.path().join(curve).display().to_string();
            let flag = format!("--auth-token=jwt,sign-method={method},priv-key={key}");
            let home = tempfile::tempdir().unwrap();
            let data = home.path().join("data");
            let member = open(side, &data, (free_port(), free_port()), &[&flag]);
            set_up(&member);
            let (path, body) = (
                "/v3/auth/authenticate",
                r#"{"name":"ann","password":"ann"}"#,
            );
            let (status, answer) = post(member.client, path, "", body).expect("an answer");
            drop(member);
            assert_eq!(status, 500, "{answer}");
            seen.add(format!("{method} with {curve}"), answer);
        }
        seen
    });
}

/// Invalid values of `--auth-token`, and their errors.
#[test]
fn invalid_token_options_get_the_reference_errors() {
    let keys = keys();
    let rows = [
        "foo",
        "simple,foo",
        "jwt",
        "jwt,sign-method=none",
        "jwt,sign-method=HS256",
        "jwt,sign-method=RS256,pub-key=/nonexistent",
        "jwt,sign-method=EdDSA",
        "jwt,sign-method=HS256,ttl=x",
        "jwt,a=b,a=c",
        "jwt,sign-method=ES512",
        "jwt,sign-method=ES512,priv-key=KEYS/rsa.pem",
        "jwt,sign-method=ES512,pub-key=KEYS/rsa.pub",
        "jwt,sign-method=RS256,pub-key=KEYS/ec521.pub",
    ];
    testkit::compare("etcd/token-options", SIDES, |side| {
        let mut seen = Transcript::default();
        for row in rows {
            let options = row.replace("KEYS", &keys.path().display().to_string());
            let home = tempfile::tempdir().unwrap();
            let url = |port| format!("http://127.0.0.1:{port}");
            let (client, peer) = (url(free_port()), url(free_port()));
            let output = side
                .program("etcd")
                .arg("--data-dir")
                .arg(home.path().join("data"))
                .args([
                    format!("--listen-client-urls={client}"),
                    format!("--advertise-client-urls={client}"),
                    format!("--listen-peer-urls={peer}"),
                    format!("--initial-advertise-peer-urls={peer}"),
                    format!("--initial-cluster=default={peer}"),
                    format!("--auth-token={options}"),
                ])
                .output()
                .expect("etcd runs");
            let log = String::from_utf8_lossy(&output.stderr).into_owned();
            let lines = log.lines().filter_map(|line| {
                let line: Value = serde_json::from_str(line).ok()?;
                let level = line["level"].as_str()?.to_owned();
                let about = line["msg"].as_str()?.contains("oken") || level != "warn";
                (about && level != "info").then(|| {
                    let text = |key: &str| line[key].to_string();
                    [level, text("caller"), text("msg"), text("error")].join(" ")
                })
            });
            assert_eq!(output.status.code(), Some(1), "{row}");
            seen.add_lines(row, lines);
        }
        seen
    });
}
