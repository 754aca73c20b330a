//! Our `kubectl` against Google's 1.32, live or recorded: the same command lines must give
//! the same standard output, standard error and exit status.
//!
//! Each side gets its own instance of our API server, so rows may change objects. Ages, UIDs,
//! versions and addresses are masked. A row is a line in `kubectl_side_by_side/*.rows`: the
//! command line and, after `<<<`, its standard input, with `\n` for line breaks. `NS` is the
//! name of a namespace or node. A row that starts with `+` is setup, always run by our kubectl.

mod describe;

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use base64::Engine as _;
use testkit::{Transcript, reference};

use crate::etcdctl_side_by_side::side::{SIDES, Side};
use crate::support::{free_port, peer};

/// What `NS` in a row stands for.
const NAME: &str = "ns-sample";

/// Our API server and its etcd.
struct Server {
    dir: tempfile::TempDir,
    port: u16,
    processes: Vec<Child>,
}

impl Drop for Server {
    fn drop(&mut self) {
        for process in self.processes.iter_mut().rev() {
            // They may be gone already.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn certificates(dir: &Path) {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
    let named = |name: &str, organization: Option<&str>| {
        let mut params =
            CertificateParams::new(vec!["localhost".to_owned(), "127.0.0.1".to_owned()])
                .expect("names");
        params.distinguished_name.push(DnType::CommonName, name);
        if let Some(organization) = organization {
            params
                .distinguished_name
                .push(DnType::OrganizationName, organization);
        }
        params
    };
    let mut ca = named("kubernetes", None);
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca_key = KeyPair::generate().expect("a key");
    let certificate = ca.self_signed(&ca_key).expect("a certificate");
    fs::write(dir.join("ca.crt"), certificate.pem()).expect("written");
    let issuer = Issuer::new(ca, ca_key);
    for (file, params) in [
        ("apiserver", named("kube-apiserver", None)),
        ("admin", named("kubernetes-admin", Some("system:masters"))),
    ] {
        let key = KeyPair::generate().expect("a key");
        let certificate = params.signed_by(&key, &issuer).expect("a certificate");
        fs::write(dir.join(format!("{file}.crt")), certificate.pem()).expect("written");
        fs::write(dir.join(format!("{file}.key")), key.serialize_pem()).expect("written");
    }
    let tokens = KeyPair::generate().expect("a key");
    fs::write(dir.join("sa.key"), tokens.serialize_pem()).expect("written");
    fs::write(dir.join("sa.pub"), tokens.public_key_pem()).expect("written");
}

impl Server {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        certificates(dir.path());
        let mut etcd = peer("3.5/etcd");
        let (client, peer, secure) = (free_port(), free_port(), free_port());
        let quiet = |command: &mut Command| {
            command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .expect("it starts")
        };
        let etcd = quiet(etcd.args([
            format!("--data-dir={}", dir.path().join("data").display()),
            format!("--listen-client-urls=http://127.0.0.1:{client}"),
            format!("--advertise-client-urls=http://127.0.0.1:{client}"),
            format!("--listen-peer-urls=http://127.0.0.1:{peer}"),
            format!("--initial-advertise-peer-urls=http://127.0.0.1:{peer}"),
            format!("--initial-cluster=default=http://127.0.0.1:{peer}"),
        ]));
        let file = |name: &str| dir.path().join(name).display().to_string();
        let api = quiet(Command::new(env!("CARGO_BIN_EXE_kubedrill")).args([
            "kube-apiserver".to_owned(),
            format!("--etcd-servers=http://127.0.0.1:{client}"),
            format!("--secure-port={secure}"),
            "--bind-address=127.0.0.1".to_owned(),
            "--advertise-address=127.0.0.1".to_owned(),
            "--service-cluster-ip-range=10.96.0.0/12".to_owned(),
            "--authorization-mode=Node,RBAC".to_owned(),
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local".to_owned(),
            format!("--client-ca-file={}", file("ca.crt")),
            format!("--tls-cert-file={}", file("apiserver.crt")),
            format!("--tls-private-key-file={}", file("apiserver.key")),
            format!("--service-account-key-file={}", file("sa.pub")),
            format!("--service-account-signing-key-file={}", file("sa.key")),
        ]));
        let kubeconfig = format!(
            "apiVersion: v1\nkind: Config\ncurrent-context: kubernetes-admin@kubernetes\n\
             clusters: [{{name: kubernetes, cluster: {{server: \"https://127.0.0.1:{secure}\", certificate-authority: {}}}}}]\n\
             users: [{{name: kubernetes-admin, user: {{client-certificate: {}, client-key: {}}}}}]\n\
             contexts: [{{name: kubernetes-admin@kubernetes, context: {{cluster: kubernetes, user: kubernetes-admin}}}}]\n",
            file("ca.crt"),
            file("admin.crt"),
            file("admin.key")
        );
        fs::write(dir.path().join("config"), kubeconfig).expect("written");
        let server = Self {
            dir,
            port: secure,
            processes: vec![etcd, api],
        };
        let deadline = Instant::now() + Duration::from_secs(30);
        while server.run(Side::Ours, "get ns default", None).2 != Some(0) {
            assert!(
                Instant::now() < deadline,
                "the API server did not come up within 30 s"
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        server
    }

    /// What a command says, without what may differ between two runs.
    fn run(&self, side: Side, line: &str, input: Option<&str>) -> (String, String, Option<i32>) {
        let (out, err, code) = self.raw(side, line, input);
        (mask(&self.anonymous(out)), mask(&self.anonymous(err)), code)
    }

    /// Masks this server's directory, port and credentials.
    fn anonymous(&self, mut text: String) -> String {
        for file in ["ca.crt", "admin.crt", "admin.key"] {
            let pem = fs::read(self.dir.path().join(file)).expect("a file");
            let encoded = base64::engine::general_purpose::STANDARD.encode(pem);
            text = text.replace(&encoded, &format!("BASE64({file})"));
        }
        text.replace(&*self.dir.path().to_string_lossy(), "DIR")
            .replace(&format!(":{}", self.port), ":SECURE")
    }

    fn raw(&self, side: Side, line: &str, input: Option<&str>) -> (String, String, Option<i32>) {
        let words = words(line);
        let command = match side {
            Side::Theirs => Command::new(reference("k1.32/kubectl")),
            Side::Ours => {
                let mut command = Command::new(env!("CARGO_BIN_EXE_kubedrill"));
                command.arg("kubectl");
                command
            }
        };
        let input = input.unwrap_or_default().replace("\\n", "\n");
        let output = assert_cmd::Command::from_std(command)
            .args(words.iter().map(|word| word.replace("NS", NAME)))
            .env("KUBECONFIG", self.dir.path().join("config"))
            .env("HOME", self.dir.path())
            .env("KUBE_EDITOR", "sed -i s/nginx:./nginx:9/")
            .current_dir(self.dir.path())
            .env("TZ", "UTC")
            .write_stdin(input.replace("NS", NAME))
            .output()
            .expect("kubectl runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (
            text(&output.stdout),
            text(&output.stderr),
            output.status.code(),
        )
    }

    /// Runs all rows with one side's kubectl.
    fn answers(&self, side: Side, rows: &str) -> Transcript {
        let mut answers = Transcript::default();
        for row in rows
            .lines()
            .filter(|row| !row.is_empty() && !row.starts_with('#'))
        {
            let (line, input) = row
                .split_once(" <<< ")
                .map_or((row, None), |(line, input)| (line, Some(input)));
            if let Some(setup) = line.strip_prefix('+') {
                let (_, err, code) = self.run(Side::Ours, setup, input);
                assert_eq!(code, Some(0), "{row}: {err}");
                answers.add(row, "(setup)");
            } else {
                let (out, err, code) = self.run(side, line, input);
                answers.add(row, testkit::outcome(code, &out, &err));
            }
        }
        answers
    }
}

/// Compares a table, for which each side gets a new server.
fn compare(name: &str, start: fn() -> Server, rows: &str) {
    testkit::compare(&format!("kubectl/{name}"), SIDES, |side| {
        start().answers(side, rows)
    });
}

/// Splits a line as a shell would, as far as single quotes go.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted, mut begun) = (Vec::new(), String::new(), false, false);
    for c in line.chars() {
        match c {
            '\'' => {
                quoted = !quoted;
                begun = true;
            }
            ' ' if !quoted => {
                if begun {
                    words.push(std::mem::take(&mut word));
                }
                begun = false;
            }
            other => {
                word.push(other);
                begun = true;
            }
        }
    }
    if begun {
        words.push(word);
    }
    words
}

/// `5s`, `2m10s`, `3d4h`
fn is_age(word: &str) -> bool {
    let mut digits = 0;
    let mut units = 0;
    for c in word.chars() {
        match c {
            '0'..='9' => digits += 1,
            's' | 'm' | 'h' | 'd' | 'y' if digits > 0 => {
                digits = 0;
                units += 1;
            }
            _ => return false,
        }
    }
    units > 0 && digits == 0
}

fn is_uid(word: &str) -> bool {
    word.len() == 36
        && word.chars().enumerate().all(|(i, c)| {
            if matches!(i, 8 | 13 | 18 | 23) {
                c == '-'
            } else {
                c.is_ascii_hexdigit()
            }
        })
}

fn is_time(word: &str) -> bool {
    word.len() >= 20
        && word.ends_with('Z')
        && word.as_bytes()[4] == b'-'
        && word.as_bytes()[10] == b'T'
}

fn mask_word(word: &str) -> Option<String> {
    if is_age(word) {
        // An age that grows by a digit between the two is no difference.
        return Some("#".to_owned());
    }
    if is_uid(word) {
        return Some("UID".to_owned());
    }
    if is_time(word) || is_clock(word) {
        return Some("TIME".to_owned());
    }
    // 10.96.0.0/12, the range of services.
    let octets: Vec<u8> = word
        .split('.')
        .filter_map(|part| part.parse().ok())
        .collect();
    if matches!(octets[..], [10, 96..=111, _, _]) {
        return Some("IP".to_owned());
    }
    if word.starts_with("kube-api-access-") {
        return Some("kube-api-access-#".to_owned());
    }
    let port = word
        .parse::<u32>()
        .is_ok_and(|n| (30000..32768).contains(&n));
    port.then(|| "PORT".to_owned())
}

/// `23:59:59`, as `describe` has it after the date.
fn is_clock(word: &str) -> bool {
    let two_digits = |part: &str| part.len() == 2 && part.bytes().all(|b| b.is_ascii_digit());
    word.split(':').count() == 3 && word.split(':').all(two_digits)
}

/// A log line without its time and process: `W1218 17:30:00.000000    123 `.
fn unstamped(line: &str) -> &str {
    let day = line.get(1..5).unwrap_or_default();
    let is_log = line.starts_with(['I', 'W', 'E', 'F'])
        && day.len() == 4
        && day.bytes().all(|b| b.is_ascii_digit())
        && line.get(5..6) == Some(" ");
    match line.split_once("] ") {
        Some((head, _)) if is_log => &line[head.rfind(' ').unwrap_or(0)..],
        _ => line,
    }
}

/// Replaces what may differ between two runs.
fn mask(text: &str) -> String {
    let text = mask_dates(&text.replace(NAME, "NS")).replace("linux/arm64", "linux/amd64");
    let mut out = String::new();
    for line in text.split_inclusive('\n') {
        let line = unstamped(line);
        let mut masked = String::new();
        let mut rest = line;
        while !rest.is_empty() {
            let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '+');
            let end = rest.find(|c| !inside(c)).unwrap_or(rest.len());
            if end == 0 {
                let c = rest.chars().next().unwrap_or_default();
                masked.push(c);
                rest = &rest[c.len_utf8()..];
                continue;
            }
            let word = &rest[..end];
            match mask_word(word) {
                // In a table, an age keeps its width, so that the padding after it doesn't vary.
                Some(mask) if is_age(word) && rest[end..].starts_with("  ") => {
                    masked += &format!("{mask:end$}")
                }
                Some(mask) => masked.push_str(&mask),
                None => masked.push_str(word),
            }
            rest = &rest[end..];
        }
        // Versions grow.
        if masked.contains("resourceVersion") {
            masked = digits_gone(&masked);
        }
        out.push_str(&masked);
    }
    // Addresses are longer or shorter, and so is what pads them.
    if out.contains("IP ") || out.contains("PORT") {
        let lines = out
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        return lines.collect::<Vec<_>>().join("\n");
    }
    out
}

/// Masks times such as `Fri, 25 Dec 2026 10:00:00 +0000`, except the fixed ones in the test
/// data, which are all before 2025.
fn mask_dates(text: &str) -> String {
    const LENGTH: usize = "Fri, 25 Dec 2026 10:00:00 +0000".len();
    let parts = text.split_inclusive(" +0000").map(|part| {
        match part.split_at_checked(part.len().wrapping_sub(LENGTH)) {
            Some((before, date))
                if date.ends_with(" +0000")
                    && date.get(3..5) == Some(", ")
                    && date.get(12..16) >= Some("2025") =>
            {
                format!("{before}DATE")
            }
            _ => part.to_owned(),
        }
    });
    parts.collect()
}

fn digits_gone(line: &str) -> String {
    let mut out = String::new();
    for c in line.chars() {
        if c.is_ascii_digit() {
            if !out.ends_with('#') {
                out.push('#');
            }
        } else {
            out.push(c);
        }
    }
    out
}

const WEB: &str = include_str!("kubectl_side_by_side/web.yaml");

fn server_with_files() -> Server {
    let server = Server::start();
    let dir = server.dir.path();
    let write = |name: &str, text: &str| fs::write(dir.join(name), text).expect("written");
    write("web.yaml", WEB);
    write(
        "web2.yaml",
        &WEB.replace("nginx:1", "nginx:2")
            .replace("replicas: 1", "replicas: 2"),
    );
    write(
        "bad.yaml",
        &WEB.replace("image: nginx:1", "imagee: x\n        image: nginx:1"),
    );
    write("pod.yaml", include_str!("kubectl_side_by_side/pod.yaml"));
    write(
        "unknown.yaml",
        "apiVersion: foo/v1\nkind: Bar\nmetadata: {name: x}\n",
    );
    write("nokind.yaml", "a: 1\n");
    write("noyaml.yaml", "a: 1\nb: c: d\n");
    write("empty.yaml", "");
    write(
        "elsewhere.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x, namespace: other}\n",
    );
    server
}

#[test]
fn objects_by_command_line() {
    compare(
        "objects",
        server_with_files,
        include_str!("kubectl_side_by_side/objects.rows"),
    );
}

#[test]
fn objects_by_file() {
    compare(
        "files",
        server_with_files,
        include_str!("kubectl_side_by_side/files.rows"),
    );
}

#[test]
fn words_are_completed() {
    compare(
        "completion",
        Server::start,
        include_str!("kubectl_side_by_side/completion.rows"),
    );
}

#[test]
fn generators_need_no_server() {
    compare(
        "generators",
        server_with_files,
        include_str!("kubectl_side_by_side/generators.rows"),
    );
}
