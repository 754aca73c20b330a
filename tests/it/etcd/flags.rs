//! Passes every flag, environment variable and configuration key of upstream's `etcd` to both
//! implementations, with a value that is invalid for most of them.

use std::collections::BTreeSet;
use std::fs;
use std::process::Output;

use serde_json::Value;
use testkit::Transcript;

use crate::support::side::Side;
use crate::support::versions;

/// The reference's hidden flags.
const HIDDEN_FLAGS: &[&str] = &["experimental-snapshot-catchup-entries"];

/// Keys of the file that are called otherwise than their flags.
const KEYS: &[&str] = &[
    "client-transport-security",
    "peer-transport-security",
    "socket-options",
    "experimental-snapshot-catch-up-entries",
];

/// Keys within the sections of the file.
const SECTIONS: &[(&str, &[&str])] = &[
    ("client-transport-security", SECURITY),
    ("peer-transport-security", SECURITY),
    (
        "socket-options",
        &["reuse-port", "reuse-address", "nonsense"],
    ),
];

const SECURITY: &[&str] = &[
    "cert-file",
    "key-file",
    "client-cert-file",
    "client-key-file",
    "client-cert-auth",
    "trusted-ca-file",
    "auto-tls",
    "allowed-cn",
    "allowed-hostname",
    "crl-file",
    "nonsense",
];

/// An unknown name, which shows that the comparison can fail.
const NONSENSE: &str = "nonsense";

/// No number, no duration, no URL; a text like any other.
const WRONG: &str = "!";

/// Stops a server that has read its flags and begins to check them.
const STOPPER: &str = "auto-compaction-mode";

/// Every value is read as text first, so this is wrong for all of them but sections.
const NESTED: &str = "{a: {b: c}}";

fn etcd(side: Side, words: &[String], variable: Option<(&str, &str)>) -> Output {
    let mut command = side.program("etcd");
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("ETCD_") {
            command.env_remove(name);
        }
    }
    let dir = tempfile::tempdir().expect("a directory");
    command.args(words).envs(variable).current_dir(dir.path());
    command.output().expect("etcd runs")
}

/// The flags of upstream etcd.
fn names() -> BTreeSet<String> {
    let help = etcd(Side::Theirs, &["--help".into()], None);
    let text = String::from_utf8_lossy(&help.stdout).into_owned();
    let told = text.lines().filter_map(|line| {
        let rest = line.trim_start().strip_prefix("--")?;
        let end = |c: char| c != '-' && !c.is_ascii_alphanumeric();
        Some(rest.split(end).next().unwrap_or_default().to_owned())
    });
    let names: BTreeSet<String> = told
        .chain(HIDDEN_FLAGS.iter().map(|name| (*name).to_owned()))
        .filter(|name| !matches!(name.as_str(), "" | "help" | "version"))
        .collect();
    assert!(names.len() > 100, "only {} flags in the help", names.len());
    names
}

/// The parts of a log record that both sides share.
type Note = (String, Option<String>, Option<String>);

fn notes(output: &Output) -> Vec<Note> {
    let text = String::from_utf8_lossy(&output.stderr);
    let lines = text.lines().filter_map(|line| {
        let line: Value = serde_json::from_str(line).ok()?;
        let field = |name: &str| Some(line.get(name)?.as_str()?.to_owned());
        let about_variables = line
            .get("environment-variable")
            .or(line.get("variable-name"));
        let error = field("error");
        (error.is_some() || about_variables.is_some()).then(|| {
            let about = field("variable-name").or_else(|| field("environment-variable"));
            (field("msg").unwrap_or_default(), about, error)
        })
    });
    lines.collect()
}

fn first_line(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stderr);
    text.lines().next().unwrap_or_default().to_owned()
}

/// Asks both sides the questions that `questions` derives from the names of all flags.
/// `excused` sees each question that they answer differently, then their answer and ours.
/// Returns the reference's answers.
fn compare(
    name: &str,
    questions: fn(Vec<&str>) -> Vec<String>,
    ask: fn(Side, &str) -> String,
    excused: fn(&str, &str, &str) -> bool,
) -> Transcript {
    let questions = |flags: &str| questions(flags.lines().chain([NONSENSE]).collect());
    let theirs = testkit::recorded(name, || {
        let flags = Vec::from_iter(names()).join("\n");
        let mut answers = Transcript::of("all flags", &flags);
        for question in questions(&flags) {
            answers.add(&question, ask(Side::Theirs, &question));
        }
        answers
    });
    let mut differences = Vec::new();
    for question in questions(theirs.answer("all flags")) {
        let (theirs, ours) = (theirs.answer(&question), ask(Side::Ours, &question));
        if theirs != ours && !excused(&question, theirs, &ours) {
            differences.push(format!("{question}\n-- theirs: {theirs}\n-- ours: {ours}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    theirs
}

fn status(output: &Output) -> String {
    testkit::outcome(output.status.code(), "", "")
}

/// Flags are parsed before the version is printed.
#[test]
fn every_flag_is_parsed_like_the_reference() {
    let theirs = compare(
        "etcd/flags",
        |names| {
            names
                .iter()
                .map(|name| format!("--{name}={WRONG}"))
                .collect()
        },
        |side, flag| {
            let output = etcd(side, &[flag.into(), "--version".into()], None);
            format!("{}\n{}", status(&output), first_line(&output))
        },
        |_, _, _| false,
    );
    assert!(theirs.count("invalid") > 20, "{theirs}");
}

fn variable(flag: &str) -> String {
    format!("ETCD_{}", flag.to_uppercase().replace('-', "_"))
}

/// Ours may refuse a flag that it doesn't support, if it names the flag and gives a reason.
fn refused_by_name(variable: &str, ours: &str) -> bool {
    let name = variable["ETCD_".len()..].to_lowercase().replace('_', "-");
    let start = format!("; --{name}=\"{WRONG}\" is not supported by this server: ");
    let refusal = ours.lines().last().and_then(|line| line.split_once(&start));
    refusal.is_some_and(|(_, reason)| !reason.is_empty())
}

#[test]
fn every_environment_variable_is_parsed_like_the_reference() {
    compare(
        "etcd/variables",
        |names| names.into_iter().map(variable).collect(),
        |side, name| {
            let stopper = (name != variable(STOPPER)).then(|| format!("--{STOPPER}={WRONG}"));
            let output = etcd(side, stopper.as_slice(), Some((name, WRONG)));
            let mut answer = status(&output);
            for (message, about, error) in notes(&output) {
                let [about, error] = [about, error].map(|field| field.unwrap_or("-".into()));
                answer += &format!("\n{message}; {about}; {error}");
            }
            answer
        },
        |name, theirs, ours| {
            // The reference can't create a logger without a level, and panics.
            let panics = name == "ETCD_LOG_LEVEL" && theirs.starts_with("exit status 2");
            ours.lines().next() == Some("exit status 1") && (panics || refused_by_name(name, ours))
        },
    );
}

/// Whether a file with this text is refused for a value of the wrong type, which a key
/// that is not known never has.
fn knows(side: Side, text: &str) -> String {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("conf.yaml");
    let with_stopper = match text.starts_with(STOPPER) {
        true => text.to_owned(),
        false => format!("{text}{STOPPER}: {WRONG:?}\n"),
    };
    fs::write(&file, with_stopper).expect("a file");
    let words = ["--config-file".to_owned(), file.display().to_string()];
    let output = etcd(side, &words, None);
    let notes = notes(&output);
    let error = notes.iter().find_map(|(_, _, error)| error.clone());
    match (output.status.code(), error) {
        (Some(1), Some(error)) if error.contains("cannot unmarshal") => "known".into(),
        (Some(1), Some(error)) if error.contains(STOPPER) => "ignored".into(),
        other => panic!("{text}: {other:?}: {}", first_line(&output)),
    }
}

/// A configuration file for each key.
fn files(flags: Vec<&str>) -> Vec<String> {
    let sections = KEYS.iter().take(3).map(|key| (*key, "text"));
    let mut texts: Vec<String> = flags
        .into_iter()
        .chain(KEYS.iter().copied().skip(3))
        .map(|key| (key, NESTED))
        .chain(sections)
        .map(|(key, value)| format!("{key}: {value}\n"))
        .collect();
    for (section, keys) in SECTIONS {
        texts.extend(
            keys.iter()
                .map(|key| format!("{section}:\n  {key}: {NESTED}\n")),
        );
    }
    texts
}

#[test]
fn every_configuration_key_is_recognized() {
    let theirs = compare("etcd/config-keys", files, knows, |_, _, _| false);
    assert!(theirs.count("known") > 80, "{theirs}");
}

/// The headings, flags, defaults and feature gates in the help.
fn outline(side: Side) -> Vec<String> {
    let help = etcd(side, &["--help".into()], None);
    let text = String::from_utf8_lossy(&help.stdout);
    let is_heading = |line: &str| line.ends_with(':') && !line.starts_with(' ');
    let kept = text.lines().filter(|line| {
        line.starts_with("  --") || line.contains("=true|false") || is_heading(line)
    });
    // The help of 3.7 still lists two flags that it has removed.
    let is_stale = |line: &str| {
        side == Side::TheirsAt(etcd_version::Minor::V3_7)
            && matches!(line.trim(), "--discovery ''" | "--discovery-proxy ''")
    };
    kept.filter(|line| !is_stale(line))
        .map(|line| line.trim_end().to_owned())
        .collect()
}

#[test]
fn the_help_has_the_same_outline() {
    testkit::compare("etcd/help", [Side::Theirs, Side::Ours], |side| {
        Transcript::of("--help", outline(side).join("\n"))
    });
}

/// Flags that 3.6 or 3.7 added, changed or removed.
const CHANGED: &str = "--enable-v2
--proxy=on
--experimental-enable-v2v3=x
--experimental-initial-corrupt-check=true
--experimental-watch-progress-notify-interval=5s
--experimental-corrupt-check-time=1s --corrupt-check-time=1s
--experimental-initial-corrupt-check --feature-gates=InitialCorruptCheck=false
--initial-corrupt-check
--watch-progress-notify-interval=5
--snapshot-catchup-entries=-1
--max-learners=x
--discovery=
--discovery-proxy=
--discovery-dial-timeout=x
--discovery-fallback=proxy
--v2-deprecation=not-yet
--v2-deprecation=write-only-skip-check
--log-format=xml
--auto-compaction-mode=
--compact-hash-check-time=0s
--feature-gates=InitialCorruptCheck
--feature-gates=InitialCorruptCheck=maybe
--feature-gates=Nonsense=true
--feature-gates=PriorityRequest=true
--feature-gates=LeaseCheckpointPersist=true
--feature-gates=LeaseCheckpoint=true --feature-gates=LeaseCheckpointPersist=true
--feature-gates=AllAlpha=true,LeaseCheckpoint=false
stray";

#[test]
fn flags_match_3_6_and_3_7() {
    versions::compare("flags", &|side| {
        let mut seen = Transcript::of("--help", outline(side).join("\n"));
        for row in CHANGED.lines() {
            // This is checked last, and stops a server that has accepted the rest.
            let words = ["--tls-min-version=!"].into_iter().chain(row.split(' '));
            let output = etcd(side, &words.map(String::from).collect::<Vec<_>>(), None);
            let error = notes(&output).into_iter().find_map(|(_, _, error)| error);
            let error = error.unwrap_or_else(|| first_line(&output));
            seen.add(row, format!("{}\n{error}", status(&output)));
        }
        let keys = "enable-v2 feature-gates log-format max-learners snapshot-catchup-entries \
            corrupt-check-time experimental-corrupt-check-time discovery-token \
            peer-skip-client-san-verification experimental-peer-skip-client-san-verification";
        for key in keys.split(' ') {
            seen.add(key, knows(side, &format!("{key}: {NESTED}\n")));
        }
        seen
    });
}
