//! kubectl and crictl on running containers, compared with upstream's, live or recorded.
//!
//! Each side gets its own lab. A row of `streams/*.rows` is a line of bash in which `k` is the
//! program under test; `kubectl` and `crictl` are always ours. `streams/setup.sh` creates the Pods
//! and defines the other functions.

use std::path::PathBuf;

use regex_lite::Regex;
use testkit::{Transcript, reference};

use crate::support::{Home, SHELL_WAITS};

const KUBECTL: &str = include_str!("streams/kubectl.rows");
/// Ends a row that older versions of kubectl must answer in the same way.
const PORTABLE: &str = "# all versions";
/// More rows for the older versions, which word their notices differently. `debug` of 1.20 can't add
/// an ephemeral container, because that API changed in 1.22.
const WITHOUT_NOTICES: &str = r#"
terminal 'k debug node/controlplane -it --image=busybox -- sh -c "$ASK"' 'node\r' | grep typed: || echo NEVER: typed
terminal 'k debug box --copy-to=copy -c sh -it --image=busybox -- sh -c "$ASK"' 'copy\r' | grep typed: || echo NEVER: typed
kubectl run cat --image=busybox --restart=Never -i --attach=false -- cat; until_ok 'kubectl exec cat -- true'; echo hello | k attach cat -i &>/dev/null; until_ok 'kubectl logs cat | grep hello'
"#;

#[rustfmt::skip]
const MASKS: &[(&str, &str)] = &[
    (r"E\d{4} [\d:.]+ +\d+ \S+\]", "KLOG"),
    // The real crictl logs a failed call twice, and names its logger.
    (r#"KLOG ".* service failed".*\n| logger="UnhandledError""#, ""),
    // Sizes change with the recipes.
    (r#"([Ss]ize"?: +"?)[\d.]+"#, "${1}N"),
    (r"[\d.]+kB +", "SIZE "),
    (r"\d{4}-\d\d-\d\d[T ][\d:.]+", "TIME"),
    (r"\b[0-9a-f]{64}\b", "LONG_ID"),
    (r"\b[0-9a-f]{13}\b", "SHORT_ID_____"),
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r"(Less than a|About a|\d+) (second|minute)s? ago *", "AGE "),
    (r"CREATED +", "CREATED "),
    (r"\b\d{19}\b", "NANOS"),
    (r"(debugger|debugger-controlplane|kube-api-access)-\w{5}\b", "$1-RANDOM"),
    // protojson adds a space in some builds, and the host may lack IPv6.
    (r#"":  "#, "\": "),
    (r"Forwarding from \[::1\].*\n", ""),
];

/// Runs rows with upstream's `program`, or with ours if there is no `upstream`.
fn answers(program: &str, upstream: Option<PathBuf>, rows: &str) -> Transcript {
    let rows = Vec::from_iter(
        rows.lines()
            .filter(|row| !row.is_empty() && !row.starts_with('#')),
    );
    let home = Home::new();
    let mut start = home.command(["start", "--discard"]);
    start.arg(home.bare_lab("control_planes = 1\nworkers = 0"));
    let mut installed_as = program;
    if let Some(upstream) = upstream {
        // This brings it onto the node without replacing the kubectl that sets things up.
        start.arg("--etcdutl").arg(upstream);
        installed_as = "etcdutl";
    }
    let mut script = format!(
        "k() (exec -a {program} {installed_as} \"$@\")\n{SHELL_WAITS}{}",
        include_str!("streams/setup.sh")
    );
    for row in &rows {
        script += &format!("row '{}'\n", row.replace('\'', r"'\''"));
    }
    let output = start.write_stdin(script).output().expect("kubedrill runs");
    let mut text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    for (pattern, replacement) in MASKS {
        text = Regex::new(pattern)
            .expect(pattern)
            .replace_all(&text, *replacement)
            .into_owned();
    }
    let fields = Vec::from_iter(text.split('\x1f').skip(1));
    assert!(
        fields.len() == 4 * rows.len() && !text.contains("NEVER: "),
        "{text}"
    );
    let mut transcript = Transcript::default();
    for (row, fields) in rows.iter().zip(fields.chunks(4)) {
        transcript.add(
            row,
            testkit::outcome(fields[0].parse().ok(), fields[1], fields[2]),
        );
    }
    transcript
}

#[test]
fn kubectl_reaches_containers() {
    let recorded = testkit::compare("streams/kubectl", [true, false], |theirs| {
        answers(
            "kubectl",
            theirs.then(|| reference("k1.37/kubectl")),
            KUBECTL,
        )
    });
    // Both sides would agree on a broken server too.
    for proof in [
        "typed: hello",
        "Welcome to nginx!",
        "first run",
        "trees are equal",
        "kube-apiserver.yaml",
    ] {
        recorded.assert_contains(proof);
    }
}

#[test]
#[ignore = "needs upstream kubectl 1.20, which speaks SPDY, and 1.32"]
fn older_kubectl_reaches_containers() {
    let rows = Vec::from_iter(KUBECTL.lines().filter(|row| row.ends_with(PORTABLE))).join("\n")
        + WITHOUT_NOTICES;
    let ours = answers("kubectl", None, &rows);
    for upstream in ["k1.20/kubectl", "k1.32/kubectl"] {
        ours.assert_matches(&answers("kubectl", Some(reference(upstream)), &rows));
    }
}

#[test]
fn crictl_matches_the_real_one() {
    testkit::built::compare("streams/crictl", [true, false], |theirs| {
        let upstream = theirs.then(|| testkit::built::reference("k1.37/crictl"));
        answers("crictl", upstream, include_str!("streams/crictl.rows"))
    });
}
