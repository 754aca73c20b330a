//! What labs get from outside: tools, downloads and images.

use std::cell::Cell;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, thread};

use sha2::{Digest as _, Sha256};

use crate::support::{Home, run};

const ONE_MACHINE: &str = "[cluster]\ncontrol_planes = 0\nworkers = 0\netcd = 1";

/// Writes a lab with one check. `tables` continues `[lab]`.
fn lab(home: &Home, id: &str, tables: &str, check: &str) -> PathBuf {
    let dir = home.path().join("labs").join(id);
    let text = format!(
        "[lab]\nid = {id:?}\ntitle = \"A lab\"\n{tables}\n[[task]]\nid = \"it\"\ntext = \"Do it.\"\n\
         [[task.check]]\nname = \"it is done\"\ncommand = {check:?}\n"
    );
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("lab.toml"), text).unwrap();
    dir
}

/// Serves a release of Helm whose program is bash. Returns its URL, and the checksum that it publishes
/// beside the archive.
fn serve_release(dir: &Path) -> (String, String) {
    let platform = format!("linux-{}", go::ARCH);
    fs::create_dir(dir.join(&platform)).unwrap();
    fs::copy("/bin/bash", dir.join(&platform).join("helm")).unwrap();
    let mut tar = Command::new("tar");
    let archive = tar.args(["cz", &platform]).current_dir(dir).output();
    let archive = archive.unwrap().stdout;
    let checksum = format!("{:x}", Sha256::digest(&archive));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let published = checksum.clone();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            let body = match head.contains(".tar.gz.sha256 ") {
                true => format!("{published}\n").into_bytes(),
                false => archive.clone(),
            };
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
            let _ = stream.write_all(&[head.as_bytes(), &body].concat());
        }
    });
    (url, checksum)
}

#[test]
fn tools_are_downloaded_only_on_request_and_with_the_right_checksum() {
    let home = Home::new();
    let (url, checksum) = serve_release(home.path());
    let search = env::var_os("PATH").unwrap_or_default();
    let search = env::split_paths(&search).filter(|dir| !dir.join("helm").exists());
    let search = env::join_paths(search).unwrap();
    let trusted = Cell::new("");
    let kubedrill = |args: &[&str], input: &str| {
        let mut command = home.kubedrill(args);
        command
            .current_dir(home.path())
            .env("PATH", &search)
            .env("XDG_CACHE_HOME", home.path().join("cache"))
            .env("KUBEDRILL_TOOLS_MIRROR", &url)
            .env("KUBEDRILL_TOOLS_SHA256", trusted.get());
        run(&mut command, input)
    };
    let tables = format!("tools = [\"helm\"]\n{ONE_MACHINE}");
    lab(&home, "needy", &tables, "helm -c 'test -e /root/done'");
    for id in ["one", "two"] {
        lab(&home, id, ONE_MACHINE, "false");
    }
    let pack = "item = [{ lab = \"needy\", weight = 50 }, { pool = [\"one\", \"two\"], weight = 50 }]\n\
                [pack]\nid = \"trial\"\ntitle = \"A trial\"\n";
    fs::create_dir(home.path().join("labs/packs")).unwrap();
    fs::write(home.path().join("labs/packs/trial.toml"), pack).unwrap();
    fs::write(home.path().join("ada.sh"), "helm -c ': >/root/done'\n").unwrap();
    let grade = ["grade", "labs/needy", "ada.sh"];

    for args in [&grade[..], &["start", "labs/needy"]] {
        let refused = kubedrill(args, "").expect(4);
        assert!(refused.stderr.contains("requires helm"), "{refused:?}");
    }
    let exam = kubedrill(&["exam", "labs/packs/trial.toml"], "").expect(1);
    assert!(
        exam.stdout.contains("took the place of `needy`"),
        "{exam:?}"
    );

    let no_spare = pack.replace("pool = [\"one\", \"two\"]", "lab = \"one\"");
    fs::write(home.path().join("labs/packs/trial.toml"), no_spare).unwrap();
    let exam = kubedrill(&["exam", "labs/packs/trial.toml"], "").expect(1);
    assert!(
        exam.stderr.contains("missing for 1 of the tasks"),
        "{exam:?}"
    );
    for text in ["`needy` was left out", "0 of 100 %, not started"] {
        assert!(exam.stdout.contains(text), "{exam:?}");
    }
    let assigned = kubedrill(&["exam", "labs/packs/trial.toml", "--assignment"], "").expect(4);
    assert!(assigned.stderr.contains("an assignment is"), "{assigned:?}");

    // The server's own checksum doesn't count.
    let damaged = kubedrill(&["tools", "fetch"], "").expect(5);
    assert!(damaged.stderr.contains(&checksum), "{damaged:?}");
    assert!(kubedrill(&["tools"], "").stdout.contains("helm  missing"));

    trusted.set(&checksum);
    let fetched = kubedrill(&["tools", "fetch", "helm"], "").expect(0);
    assert!(fetched.stdout.contains("/cache/kubedrill/"), "{fetched:?}");
    assert_eq!(kubedrill(&["tools", "fetch"], "").expect(0).stderr, "");
    kubedrill(&grade, "").expect(0);
}

#[test]
fn a_submission_gets_the_labs_downloads_and_images() {
    const TABLES: &str = r#"
[cluster]
workers = 0
system_addons = false
[vars]
word = "bread"
[[download]]
url = "https://example.com/menu.yaml"
file = "menu.yaml"
[[image]]
archive = "web.tar"
name = "example.com/web:2"
"#;
    const SUBMISSION: &str = "set -e
kubectl apply -f https://example.com/menu.yaml
curl -fsS http://example.com/menu.yaml | grep bread
curl -fsSL http://charts.bitnami.com/bitnami/index.yaml | grep stand-in
crictl pull example.com/web:2
touch /root/done
";
    let home = Home::new();
    let check = "test -e /root/done && kubectl get configmap bread";
    let dir = lab(&home, "shipping", TABLES, check);
    let menu = "{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ word }} } }\n";
    fs::write(dir.join("menu.yaml"), menu).unwrap();
    let archives =
        testkit::archived_directory("image-archives", &|_| panic!("the image crate records it"));
    let archive = format!("docker-{}", go::ARCH);
    fs::copy(archives.path().join(archive), dir.join("web.tar")).unwrap();
    let submission = home.path().join("ada.sh");
    fs::write(&submission, SUBMISSION).unwrap();
    run(home.kubedrill(["grade"]).arg(dir).arg(submission), "").expect(0);
}
