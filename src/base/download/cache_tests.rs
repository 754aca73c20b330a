use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::{fs, thread};

use crate::cache::{Cache, Request};
use crate::{Client, Reach};

const OLD: &str = "200 OK\r\nETag: \"1\"\r\nContent-Length: 3\r\n\r\nold";
const NEW: &str = "200 OK\r\nContent-Length: 3\r\n\r\nnew";
const CUT: &str = "200 OK\r\nContent-Length: 9\r\n\r\ncut";

/// A cache, and a request to a server that gives these answers in turn. Each is for a request with
/// the text before it.
fn setup(
    path: &str,
    answers: &[(&'static str, &'static str)],
) -> (tempfile::TempDir, Cache, Request) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, answers) = (listener.local_addr().unwrap().to_string(), answers.to_vec());
    let request = Request {
        url: format!("http://{address}{path}"),
        ..Request::default()
    };
    thread::spawn(move || {
        for (mut stream, (wanted, answer)) in listener.incoming().flatten().zip(answers) {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            let answer = if head.contains(wanted) {
                answer
            } else {
                "400 No\r\n\r\n"
            };
            let _ = write!(stream, "HTTP/1.1 {}", answer.replace("HOST", &address));
        }
    });
    let dir = tempfile::tempdir().unwrap();
    let cache = Cache {
        dir: dir.path().into(),
        client: Client::new(Reach::Any),
    };
    (dir, cache, request)
}

/// The contents, or the status and the reason.
fn get(cache: &Cache, request: &Request) -> String {
    match cache.get(request) {
        Ok((_, file)) => io::read_to_string(file).unwrap(),
        Err(failure) => format!("{} {}", failure.0, failure.1),
    }
}

#[test]
fn the_last_complete_answer_stands_in_for_a_failing_server() {
    let answers = [
        ("", OLD),
        ("if-none-match: \"1\"", "304 Same\r\n\r\n"),
        ("", CUT),
        ("", NEW),
        ("", "404 No\r\n\r\n"),
        ("", "429 No\r\n\r\n"),
    ];
    let (dir, cache, request) = setup("/file", &answers);
    for expected in ["old", "old", "old", "new", "404", "new", "new"] {
        assert_eq!(&get(&cache, &request)[..3], expected);
    }
    let sha256 = cache.entries().next().unwrap().sha256;
    fs::write(dir.path().join(sha256 + ".data"), "bad").unwrap();
    assert_eq!(&get(&cache, &request)[..3], "502");
    fs::write(dir.path().join("mine"), "").unwrap();
    cache.clear().unwrap();
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
}

#[test]
fn doubtful_answers_are_neither_served_nor_kept() {
    for (path, answer, reason) in [
        ("/a", CUT, "disconnected"),
        (
            "/a",
            "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
            "disconnected",
        ),
        ("/a", "200 OK\r\n\r\nall?", "no length"),
        (
            "/a",
            "200 OK\r\nContent-Length: 5000000000\r\n\r\n",
            "larger than",
        ),
        ("/v2/web/blobs/sha256:00", NEW, "match its digest"),
    ] {
        let (dir, cache, request) = setup(path, &[("", answer)]);
        let found = get(&cache, &request);
        assert!(
            found.starts_with("502") && found.contains(reason),
            "{found}"
        );
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}

#[test]
fn a_full_cache_takes_no_more() {
    let (dir, cache, request) = setup("/a", &[("", NEW)]);
    let sparse = fs::File::create(dir.path().join("0.data")).unwrap();
    sparse.set_len(21 << 30).unwrap();
    assert!(get(&cache, &request).contains("the cache is full"));
}

#[test]
fn a_registry_gets_an_anonymous_token_and_a_pinned_tag_is_fetched_by_digest() {
    let answers = [
        (
            "",
            "401 No\r\nWWW-Authenticate: Bearer realm=\"http://HOST/t\"\r\n\r\n",
        ),
        (
            "/t?scope=repository%3Aa%2Fb%3Apull",
            "200 OK\r\n\r\n{\"token\": \"guest\"}",
        ),
        ("Bearer guest", OLD),
        ("/manifests/sha256:", OLD),
    ];
    let (_dir, cache, request) = setup("/v2/a/b/manifests/1", &answers);
    let pin = cache.get(&request).unwrap().0;
    cache.clear().unwrap();
    cache.fetch(&pin).unwrap();
    cache.open(pin).unwrap();
}

#[test]
fn a_pin_accepts_no_other_contents_and_names_no_path() {
    let (_dir, cache, request) = setup("/a", &[("", OLD), ("", NEW)]);
    let mut pin = cache.get(&request).unwrap().0;
    cache.clear().unwrap();
    assert!(
        cache
            .fetch(&pin)
            .unwrap_err()
            .to_string()
            .contains("has changed")
    );
    pin.sha256 = "../a".into();
    assert_eq!(cache.open(pin).unwrap_err().to_string(), "invalid checksum");
}
