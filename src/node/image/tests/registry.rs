use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

use super::*;
use crate::Sources;

/// The status with any header lines, and the body.
type Reply = (String, Vec<u8>);

/// Serves up to 200 requests. `answer` gets the path and the `Authorization` header.
fn serve(answer: impl Fn(&str, &str) -> Reply + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for stream in listener.incoming().take(200).flatten() {
            let mut reader = BufReader::new(&stream);
            if !reader.fill_buf().unwrap()[0].is_ascii_uppercase() {
                // A TLS handshake.
                continue;
            }
            let lines: Vec<_> = reader
                .lines()
                .map_while(|line| line.ok().filter(|line| !line.is_empty()))
                .collect();
            let authorization = lines
                .iter()
                .find_map(|line| line.strip_prefix("authorization: "));
            let (head, body) = answer(
                lines[0].split(' ').nth(1).unwrap(),
                authorization.unwrap_or(""),
            );
            let body = if lines[0].starts_with("HEAD") {
                Vec::new()
            } else {
                body
            };
            let _ = (&stream)
                .write_all(&[format!("HTTP/1.1 {head}\r\n\r\n").into_bytes(), body].concat());
        }
    });
    address
}

fn status(head: &str) -> Reply {
    (head.into(), Vec::new())
}

/// A registry with separate hosts for tokens and content. A repository's name selects a fault.
fn hub(sample: Sample) -> String {
    let tokens = serve(|path, authorization| match authorization {
        _ if !path.ends_with("%3Apull&service=a%2C%20b") => status("400 No"),
        "" => ("200 OK".into(), br#"{"token": "guest"}"#.into()),
        "Basic dTpw" => ("200 OK".into(), br#"{"access_token": "user"}"#.into()),
        _ => status("401 No"),
    });
    let content = serve(move |path, authorization| {
        assert_eq!(authorization, "", "credentials followed a redirect");
        let found = sample
            .0
            .iter()
            .find(|(blob, _)| path.ends_with(blob.digest.hex()));
        let (blob, mut bytes) = found.or(sample.0.last()).unwrap().clone();
        match (path.split('/').nth(2).unwrap(), blob.media_type.as_str()) {
            ("corrupt", oci::LAYER) => bytes[0] ^= 1,
            ("long", oci::LAYER) => bytes.extend([0; 99]),
            ("cut", oci::LAYER) => return status("200 OK\r\nContent-Length: 9"),
            ("phish", _) => {
                return status("401 No\r\nWWW-Authenticate: Bearer realm=\"http://127.0.0.1:1\"");
            }
            _ => {}
        }
        (
            format!("200 OK\r\nContent-Type: {}", blob.media_type),
            bytes,
        )
    });
    let challenge =
        format!("401 No\r\nWWW-Authenticate: Bearer realm=\"http://{tokens}/t\",service=\"a, b\"");
    serve(
        move |path, authorization| match (path.split('/').nth(2).unwrap(), authorization) {
            ("basic", "") => status("401 No\r\nWWW-Authenticate: Basic realm=\"x\""),
            ("plain", _) => status("401 No\r\nWWW-Authenticate: Bearer realm=\"http://a.invalid\""),
            (_, "") => status(&challenge),
            ("private", "Bearer guest") => {
                status(&format!("{challenge},error=\"insufficient_scope\""))
            }
            ("missing", _) => status("404 No"),
            ("busy", _) => status("429 No"),
            ("loop", _) => status(&format!("307 Go\r\nLocation: {path}")),
            _ => status(&format!("307 Go\r\nLocation: http://{content}{path}")),
        },
    )
}

fn pull(store: &Store, name: &str, password: Option<&str>) -> Result<Image> {
    let credentials = password.map(|password| ("u".into(), password.into()));
    store.pull(
        name,
        &Sources {
            registries: true,
            credentials,
            ..Sources::default()
        },
    )
}

#[test]
fn pulls_follow_tokens_indexes_and_redirects() {
    let sample = Sample::new("a | b").with_index(go::ARCH);
    let host = hub(sample.clone());
    for (name, password) in [("web", None), ("private", Some("p")), ("basic", Some("p"))] {
        let (_dir, store) = new_store();
        let image = pull(&store, &format!("{host}/{name}"), password).unwrap();
        assert_eq!(
            image.repo_digests,
            [format!("{host}/{name}@{}", sample.top().digest)]
        );
        assert_eq!(listing(&store.unpack(&image).unwrap()), "a b");
    }
}

#[test]
fn failed_pulls_leave_nothing_behind() {
    let (host, (_dir, store)) = (hub(Sample::new("a")), new_store());
    let pinned = format!("web@sha256:{}", "0".repeat(64));
    for (name, password, error) in [
        ("missing", None, "/missing:latest: not found"),
        (
            "private",
            None,
            "server message: insufficient_scope: authorization failed",
        ),
        (
            "private",
            Some("wrong"),
            "failed to fetch oauth token: unexpected status from GET",
        ),
        ("basic", None, "no basic auth credentials"),
        ("plain", Some("p"), "refusing to send a password"),
        (
            "phish",
            Some("p"),
            "/v2/phish/manifests/latest: 401 Unauthorized",
        ),
        ("busy", None, "429 Too Many Requests"),
        ("loop", None, "stopped after 10 redirects"),
        ("corrupt", None, "unexpected commit digest"),
        ("long", None, "unexpected commit size 1537, expected 1536"),
        ("cut", None, "failed to copy"),
        (&pinned, None, "unexpected commit digest"),
    ] {
        assert_fails(pull(&store, &format!("{host}/{name}"), password), error);
        assert_eq!(counts(&store), [0, 0, 0], "{name}");
    }
    assert_fails(
        pull(&store, "127.0.0.1:1/web", None),
        "connect: connection refused",
    );
}

mod built_references {
    use std::process::{Child, Command};
    use std::time::Duration;

    use super::*;
    use crate::tests::archives::skopeo;

    struct Server(Child);

    impl Drop for Server {
        fn drop(&mut self) {
            let _ = self.0.kill().and_then(|()| self.0.wait());
        }
    }

    #[test]
    #[ignore = "needs docker-registry and skopeo from .ci/image-references"]
    fn images_round_trip_through_a_real_registry() {
        let (dir, store) = new_store();
        let (dir, host) = (dir.path(), format!("127.0.0.1:{}", testkit::free_port()));
        let config = format!(
            "version: 0.1\nlog: {{level: error}}\nstorage: inmemory\nhttp:\n  addr: {host}\n"
        );
        fs::write(dir.join("config"), config).unwrap();
        fs::write(
            dir.join("source"),
            Sample::new("a b | .wh.a").with_index(go::ARCH).archive(),
        )
        .unwrap();
        let mut command = Command::new(testkit::built::reference("debian/docker-registry"));
        let _server = Server(
            command
                .args(["serve", "config"])
                .current_dir(dir)
                .spawn()
                .unwrap(),
        );
        assert!((0..600).any(|_| {
            std::thread::sleep(Duration::from_millis(50));
            TcpStream::connect(&host).is_ok()
        }));
        for format in ["oci", "v2s2"] {
            let name = format!("{host}/web:{format}");
            skopeo(
                dir,
                &format!(
                    "--all -f {format} --dest-tls-verify=false --digestfile=digest oci-archive:source docker://{name}"
                ),
            );
            let image = pull(&store, &name, None).unwrap();
            let pinned = format!(
                "{host}/web@{}",
                fs::read_to_string(dir.join("digest")).unwrap()
            );
            assert!(image.repo_digests.contains(&pinned));
            assert_eq!(pull(&store, &pinned, None).unwrap().id, image.id);
            assert_eq!(listing(&store.unpack(&image).unwrap()), "b");
        }
        skopeo(dir, &format!("oci:store:{host}/web:oci dir:copy"));
        assert_fails(
            pull(&store, &format!("{host}/web"), None),
            "/web:latest: not found",
        );
    }
}
