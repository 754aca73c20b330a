//! kubeadm: command lines that need no cluster, compared with the real program, and commands that
//! are interrupted.

use std::path::PathBuf;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use regex_lite::{Captures, Regex};
use testkit::Transcript;
use x509_parser::prelude::*;

use crate::support::{Home, SHELL_WAITS, run};

/// Runs a script on the first of these machines, none of which has joined. `kubeadm` replaces ours.
fn on_machines(shape: &str, kubeadm: Option<PathBuf>, script: &str) -> String {
    let home = Home::new();
    let mut start = home.kubedrill(["start", "--discard"]);
    start.arg(home.bare_lab(&format!("network = 'none'\n{shape}")));
    if let Some(path) = kubeadm {
        start.arg("--kubeadm").arg(path);
    }
    let ended = run(&mut start, &format!("{SHELL_WAITS}{script}"));
    assert!(!ended.stderr.contains("NEVER: "), "{ended:?}");
    ended.stdout
}

/// What a certificate says, apart from its key, its serial number and the day it was made.
fn describe_certificate(der: &[u8]) -> String {
    let (_, cert) = X509Certificate::from_der(der).expect("a certificate");
    let period = cert.validity().not_after.timestamp() - cert.validity().not_before.timestamp();
    let extension = |extension: &X509Extension<'_>| {
        let value = match extension.parsed_extension() {
            ParsedExtension::AuthorityKeyIdentifier(_)
            | ParsedExtension::SubjectKeyIdentifier(_) => {
                format!("{} bytes", extension.value.len())
            }
            ParsedExtension::SubjectAlternativeName(names) => {
                Vec::from_iter(names.general_names.iter().map(GeneralName::to_string)).join(" ")
            }
            _ => STANDARD.encode(extension.value),
        };
        format!(
            "\n  {} critical={} {value}",
            extension.oid, extension.critical
        )
    };
    format!(
        "{} by {}, for {} hours, key of {} bytes, signed with {}{}",
        cert.subject(),
        cert.issuer(),
        period / 3600,
        cert.public_key().raw.len(),
        cert.signature_algorithm.algorithm,
        String::from_iter(cert.extensions().iter().map(extension)),
    )
}

fn describe_pem(found: &Captures<'_>) -> String {
    let der = STANDARD.decode(found[2].replace('\n', "")).expect("base64");
    let details = match &found[1] {
        "CERTIFICATE" => describe_certificate(&der),
        "CERTIFICATE REQUEST" => {
            let (_, request) = X509CertificationRequest::from_der(&der).expect("a request");
            request.verify_signature().expect("its signature is valid");
            let info = &request.certification_request_info;
            let attributes = info
                .attributes()
                .iter()
                .map(|attribute| STANDARD.encode(attribute.value));
            format!("{} {}", info.subject, String::from_iter(attributes))
        }
        _ => format!("about {} bytes", der.len().next_multiple_of(50)),
    };
    format!("{}: {details}", &found[1])
}

fn mask(text: &str) -> String {
    let regex = |pattern| Regex::new(pattern).expect("a valid pattern");
    let decode = |found: &Captures<'_>| {
        let pem = STANDARD.decode(&found[1]).expect("base64");
        format!("-data: {}", String::from_utf8_lossy(&pem).trim_end())
    };
    let text = regex(r"-data: (\S+)").replace_all(text, decode);
    let mut text = regex(r"-----BEGIN ([A-Z ]+)-----([^-]+)-----END [A-Z ]+-----")
        .replace_all(&text, describe_pem)
        .into_owned();
    for (pattern, replacement) in [
        // Whether these directories exist depends on the host.
        (r"    - mountPath: /(usr/|etc/pki/|etc/ca-).*\n.*\n.*\n", ""),
        (
            r"  - hostPath:\n      path: /(usr/|etc/pki/|etc/ca-).*\n.*\n.*\n",
            "",
        ),
        (r"\b([IW])\d{4} [\d:.]+ +\d+ ", "$1 "),
        (r"\b[a-z0-9]{6}\.[a-z0-9]{16}\b", "TOKEN"),
        (r"\b[0-9a-f]{64}\b", "KEY"),
        (r"\w{3} \d\d, \d{4} \d\d:\d\d UTC", "DATE"),
        (r"\d{4}-\d\d-\d\dT[\d:]+Z", "DATE"),
        (r#"("residualTime": \d+)\d{3}"#, "${1}xxx"),
    ] {
        text = regex(pattern).replace_all(&text, replacement).into_owned();
    }
    text
}

#[test]
fn commands_without_a_cluster_match_kubeadm() {
    let rows = include_str!("kubeadm/commands.rows").lines();
    let rows = Vec::from_iter(rows.filter(|row| !row.is_empty() && !row.starts_with('#')));
    let mut script = include_str!("kubeadm/commands.sh").to_owned();
    for row in &rows {
        script += &format!(
            "{{ {row}; }} </dev/null >/root/out 2>/root/err; echo \"=== exit status $?\"\n"
        );
        script += "cat /root/out; sed 's/^/stderr: /' /root/err\n";
    }
    script += "echo '=== end'\n";
    testkit::built::compare("kubeadm/commands", [true, false], |is_real| {
        let kubeadm = is_real.then(|| testkit::built::reference("k1.37/kubeadm"));
        let text = on_machines("workers = 0\nunjoined_control_planes = 1", kubeadm, &script);
        let answers = Vec::from_iter(text.split("=== ").skip(1));
        assert_eq!(answers.len(), rows.len() + 1, "{text}");
        let mut transcript = Transcript::default();
        for (row, answer) in rows.iter().zip(answers) {
            transcript.add(row, mask(answer.trim_end_matches('\n')));
        }
        transcript
    });
}

#[test]
fn kubeadm_leaves_the_host_alone() {
    let home = Home::new();
    // Dry runs, so that a failure of this test does no harm.
    for (line, status) in [
        ("kubeadm reset --dry-run", 2),
        ("kubeadm --v=1 reset --dry-run", 2),
        ("kubeadm version", 0),
    ] {
        let ended = run(&mut home.kubedrill(line.split(' ')), "").expect(status);
        let is_refused = ended.stderr.contains("works only on a node");
        assert_eq!(is_refused, status == 2, "{line}: {ended:?}");
    }
}

#[test]
fn an_interrupted_init_or_join_can_be_repaired() {
    let shape = "control_planes = 2\nunjoined_control_planes = 2\nworkers = 1";
    let text = on_machines(shape, None, include_str!("kubeadm/interrupted.sh"));
    let steps = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("== ")));
    let expected = [
        "init is refused: FileAvailable--etc-kubernetes-manifests-etcd.yaml",
        "init: 0",
        "worker is refused: FileAvailable--etc-kubernetes-pki-ca.crt",
        "worker: 0",
        "members: 1 learners of 2",
        "control plane: 0",
        "members: 0 learners of 2",
        "nodes: controlplane controlplane2 node01",
        "members: 0 learners of 1",
    ];
    assert_eq!(steps, expected, "{text}");
}
