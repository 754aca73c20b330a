//! Authentication, authorization, admission and auditing. The tables are in `access/`.

use std::fs;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube_api::object::{self, list, text};
use net::http::{Handler, ServerOptions};
use net::tls;
use regex_lite::Regex;
use serde_json::{Value, json};
use testkit::{Transcript, wait_until};

use super::{compare, rows};
use crate::support::apiserver::{Request, Server, Setup};
use crate::support::free_port;
use crate::support::member::Member;
use crate::support::side::Side;

fn tables(names: &str) -> String {
    names
        .split(' ')
        .map(|name| rows::read(&format!("access/{name}")))
        .collect()
}

/// The sections of `access/files.txt`, by name.
fn files(text: &str) -> Vec<(&str, &str)> {
    text.split("\n--- ")
        .skip(1)
        .filter_map(|section| section.split_once('\n'))
        .collect()
}

const FILES: &str = include_str!("access/files.txt");

#[test]
fn a_kubeadm_server_admits_what_the_reference_does() {
    let setup = Setup {
        flags: &[
            "--enable-bootstrap-token-auth=true",
            "--token-auth-file=tokens.csv",
        ],
        files: &files(FILES),
    };
    compare("access", &setup, &|server| {
        let policy = default_policy(server);
        let mut transcript = rows::run(
            server,
            &tables("common users nodes admission quota pod-security subresources"),
        );
        transcript.add_lines("default roles and bindings", policy);
        transcript
    });
}

fn default_policy(server: &Server) -> Vec<String> {
    let mut lines = Vec::new();
    for kind in [
        "clusterroles",
        "clusterrolebindings",
        "roles",
        "rolebindings",
    ] {
        let path = format!("/apis/rbac.authorization.k8s.io/v1/{kind}");
        for item in list(
            &server.send(&Request::new("GET", &path, "")).json(),
            "items",
        ) {
            let fields = [
                "metadata.labels",
                "metadata.annotations",
                "aggregationRule",
                "rules",
                "roleRef",
                "subjects",
            ];
            lines.push(format!(
                "{kind} {} {}",
                object::key(item),
                json!(fields.map(|path| object::at(item, path)))
            ));
        }
    }
    lines
}

#[test]
fn optional_plugins_and_webhooks_match_the_reference() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let (url, ca) = runtime.block_on(start_webhooks());
    let text = FILES.replace("${URL}", &url).replace("${CA}", &ca);
    let setup = Setup {
        flags: &[
            "--admission-control-config-file=admission.yaml",
            "--authentication-token-webhook-config-file=webhook.conf",
            "--authorization-mode=RBAC,ABAC,Webhook,AlwaysDeny",
            "--authorization-policy-file=abac.jsonl",
            "--authorization-webhook-config-file=webhook.conf",
            "--default-not-ready-toleration-seconds=7",
            "--disable-admission-plugins=ServiceAccount,Priority",
            "--enable-admission-plugins=AlwaysPullImages,DenyServiceExternalIPs,ExtendedResourceToleration",
            "--enable-admission-plugins=ImagePolicyWebhook,NamespaceAutoProvision,PodNodeSelector",
            "--requestheader-allowed-names=proxy",
            "--requestheader-client-ca-file=ca.crt",
            "--requestheader-extra-headers-prefix=X-More-",
            "--requestheader-group-headers=X-Team",
            "--requestheader-username-headers=X-Who",
        ],
        files: &files(&text),
    };
    let table = format!("LET URL {url}\nLET CA {ca}\n{}", tables("common optional"));
    compare("access-optional", &setup, &|server| {
        rows::run(server, &table)
    });
}

/// Serves [`review`]. Returns the URL and the base64 of the certificate.
pub(super) async fn start_webhooks() -> (String, String) {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let pair = tls::key_pair(
        made.cert.pem().as_bytes(),
        made.signing_key.serialize_pem().as_bytes(),
    );
    let config = tls::server(pair.expect("a key pair"), tls::ClientAuth::None);
    let address = format!("127.0.0.1:{}", free_port());
    let listener = tokio::net::TcpListener::bind(&address)
        .await
        .expect("a free port");
    let handler: Handler = Arc::new(|request| {
        Box::pin(async move {
            let path = request.uri().path().to_owned();
            let body = net::http::read(request.into_body(), 1 << 20)
                .await
                .expect("a body");
            let answer = review(&path, serde_json::from_slice(&body).expect("JSON"));
            http::Response::builder()
                .header("content-type", "application/json")
                .body(answer.to_string().into())
                .expect("a response")
        })
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (handshake, handler) = (
                tls::accept(config.clone(), Box::new(stream)),
                handler.clone(),
            );
            tokio::spawn(async move {
                if let Ok(client) = handshake.await {
                    let options = ServerOptions {
                        max_concurrent_streams: 100,
                        keepalive: None,
                    };
                    net::http::Server::new(options)
                        .serve(client.stream, handler)
                        .await;
                }
            });
        }
    });
    (
        format!("https://{address}"),
        STANDARD.encode(made.cert.pem()),
    )
}

/// Answers any kind of review. Refusals quote the question, so that it is compared too.
fn review(path: &str, mut review: Value) -> Value {
    if review["kind"] == "ConversionReview" {
        return super::cel::convert(review);
    }
    let mut spec = review["spec"].clone();
    object::remove(&mut spec, "extra");
    let mut request = object::remove(&mut review, "request").unwrap_or_default();
    let uid = request["uid"].clone();
    for field in [
        "userInfo.extra",
        "options.dryRun",
        "object.metadata",
        "oldObject.metadata",
    ] {
        object::remove(&mut request, field);
    }
    let patch = r#"[{"op": "add", "path": "/spec/containers/-", "value": {"name": "side", "image": "s:1"}}]"#;
    let answer = match (text(&review, "kind"), path) {
        ("TokenReview", _) => json!({"authenticated": spec["token"] == "remote",
            "user": {"username": "rita", "groups": ["far"], "extra": {"a": ["b"]}}}),
        ("SubjectAccessReview", _) => json!({"allowed": spec["user"] == "rita",
            "denied": spec["user"] == "mallory", "reason": spec.to_string()}),
        ("ImageReview", _) => {
            json!({"allowed": !spec.to_string().contains("evil"), "reason": spec.to_string()})
        }
        (_, "/inject") => json!({"uid": uid, "allowed": true, "warnings": ["injected"],
            "patchType": "JSONPatch", "patch": STANDARD.encode(patch)}),
        (_, "/deny") => {
            json!({"uid": uid, "status": {"code": 403, "message": request.to_string()}})
        }
        _ => json!({"uid": "wrong", "allowed": true}),
    };
    review[if uid.is_null() { "status" } else { "response" }] = answer;
    review
}

#[test]
fn the_audit_log_matches_the_reference() {
    let setup = Setup {
        flags: &[
            "--audit-policy-file=audit.yaml",
            "--audit-log-path=logs/audit.log",
            "--authorization-mode",
            "--authorization-config=authorizers.yaml",
        ],
        files: &files(FILES),
    };
    compare("audit", &setup, &|server| {
        let mut transcript = rows::run(server, &tables("common audit"));
        let log = || fs::read_to_string(server.file("logs/audit.log")).expect("the log");
        // A watch's last event is written after its response has ended.
        wait_until("both watch events in the log", || {
            log().matches("\"verb\":\"watch\"").count() == 2
        });
        let varying = Regex::new("X509SHA256=[0-9a-f]+").expect("a pattern");
        let mut lines: Vec<String> = log()
            .lines()
            .map(|line| {
                let mut event: Value = serde_json::from_str(line).expect("JSON");
                if let Some(annotations) = event["annotations"].as_object_mut() {
                    annotations.retain(|key, _| !key.starts_with("apiserver.latency"));
                }
                // The order of fields is compared as far as the objects.
                let head = ["\"requestObject", "\"responseObject", "\"requestReceived"]
                    .iter()
                    .find_map(|field| line.split_once(field))
                    .expect("a timestamp")
                    .0;
                let tail = json!(
                    [
                        "requestObject",
                        "responseObject",
                        "stageTimestamp",
                        "annotations"
                    ]
                    .map(|field| &event[field])
                );
                crate::support::apiserver::mask(
                    &varying.replace_all(&format!("{head} {tail}"), "X509"),
                )
            })
            .collect();
        lines.sort();
        transcript.add_lines("the log", lines);
        transcript
    });
}

#[test]
fn bad_access_settings_get_the_reference_errors() {
    let directory = tempfile::tempdir().expect("a directory");
    let write = |name, text: &str| fs::write(directory.path().join(name), text).expect("a file");
    let made = rcgen::generate_simple_self_signed([]).expect("a certificate");
    write("crt", &made.cert.pem());
    write("pub", &made.signing_key.public_key_pem());
    write("key", &made.signing_key.serialize_pem());
    // The reference connects to etcd before it sets up admission.
    let etcd = Member::start_once(Side::Ours, &[]);
    let url = crate::support::endpoint::url(etcd.client);
    let common = "--bind-address=127.0.0.1 --advertise-address=192.0.2.1 \
        --tls-cert-file=crt --tls-private-key-file=key --service-account-issuer=https://k \
        --service-account-key-file=pub --service-account-signing-key-file=key";
    testkit::built::compare(
        "apiserver/access-errors",
        [Side::Theirs, Side::Ours],
        |side| {
            let mut transcript = Transcript::default();
            for row in tables("errors").lines().filter(|row| !row.starts_with('#')) {
                let (flags, file) = row.split_once(" | ").unwrap_or((row, ""));
                write("f", file);
                let mut command = crate::support::apiserver::command(side);
                command
                    .current_dir(&directory)
                    .args(common.split(' ').chain(flags.split(' ')))
                    .arg(format!("--etcd-servers={url}"))
                    .arg(format!("--secure-port={}", free_port()));
                let output = command.output().expect("it runs");
                let log = String::from_utf8_lossy(&output.stderr);
                let error = log
                    .lines()
                    .find_map(|line| line.split_once("\"command failed\" "))
                    .map_or(&*log, |parts| parts.1);
                transcript.add(row, format!("{} {error}", output.status));
            }
            transcript
        },
    );
}

#[test]
fn concurrent_creates_do_not_overshoot_a_quota() {
    let first = Server::start(Side::Ours, &Setup::default());
    let second = first.another(&Setup::default());
    rows::run(
        &first,
        "POST /api/v1/namespaces/default/resourcequotas {metadata: {name: q}, spec: {hard: {secrets: '7'}}}\n\
        MERGE /api/v1/namespaces/default/resourcequotas/q/status {status: {hard: {secrets: '7'}, used: {secrets: '0'}}}",
    );
    let cached = Request::new("GET", "/api/v1/resourcequotas?resourceVersion=0", "");
    second.until(&cached, &|got| got.json()["items"][0].is_object());
    let create = &Request::new(
        "POST",
        "/api/v1/namespaces/default/secrets",
        r#"{"metadata": {"generateName": "s"}}"#,
    );
    let mut codes: Vec<u16> = std::thread::scope(|scope| {
        let servers = [&first, &second].repeat(12);
        let clients: Vec<_> = servers
            .into_iter()
            .map(|server| scope.spawn(move || server.send(create).status))
            .collect();
        clients
            .into_iter()
            .map(|client| client.join().expect("a response"))
            .collect()
    });
    codes.sort_unstable();
    assert_eq!(codes, [vec![201; 7], vec![403; 17]].concat());
}

#[test]
fn the_authorization_file_is_reloaded() {
    let setup = Setup {
        flags: &[
            "--authorization-mode",
            "--authorization-config=authorizers.yaml",
        ],
        files: &files(FILES),
    };
    let server = Server::start(Side::Ours, &setup);
    let request = Request {
        user: "jane".into(),
        ..Request::new("GET", "/api/v1/pods", "")
    };
    assert_eq!(server.send(&request).status, 403);
    let path = server.file("authorizers.yaml");
    let old = fs::read_to_string(&path).expect("the file");
    for (added, status) in [
        ("{type: Bogus}", 403),
        ("{type: AlwaysAllow, name: alwaysallow}", 200),
    ] {
        fs::write(&path, format!("{old}\n- {added}")).expect("the file");
        assert_eq!(server.send(&request).status, status, "{added}");
    }
}
