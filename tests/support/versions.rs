//! Comparisons with etcd 3.6 and 3.7.

use std::sync::LazyLock;

use etcd_version::Minor;
use regex_lite::Regex;
use testkit::Transcript;

use crate::support::etcdctl::{Context, Row, context_for, portable};
use crate::support::member::{FAST_BCRYPT, Member};
use crate::support::side::Side;

/// Compares a scenario in 3.6 and 3.7, recorded as `fixtures/etcd-MINOR/NAME.txt`.
#[track_caller]
pub fn compare(name: &str, run: &dyn Fn(Side) -> Transcript) {
    let minors = [Minor::V3_7, Minor::V3_6];
    let recording = |minor: Minor| format!("etcd-{}/{name}", minor.name());
    let theirs = minors
        .map(|minor| testkit::built::recorded(&recording(minor), || run(Side::TheirsAt(minor))));
    for (minor, theirs) in minors.into_iter().zip(theirs) {
        eprintln!("comparing with fixtures/{}.txt", recording(minor));
        run(Side::OursAt(minor)).assert_matches(&theirs);
    }
}

/// Patterns for what differs between runs or engines, and their replacements.
const MASKS: &[(&str, &str)] = &[
    // The Go library's own log.
    (r".*\tbbolt\t.*\n?", ""),
    // Our log lines name the source locations of 3.5.
    (r"[\w@./]+\.go:\d+", "CALLER"),
    (r"LocalAddr: [^,]+", "LocalAddr: A"),
    (r"\. took [\d.]+\S*s", ". took D"),
    (r" +[\d.]+ kB| +\d+%", " SIZE"),
    (r#"("DBSize(InUse)?" :|-bytes(-diff)?":) -?\d+"#, "$1 N"),
    (r#""[\d.]+ kB""#, "SIZE"),
];

/// Runs a table; `before` are flags for `etcdctl`.
pub fn run_table(table: &str, context: &Context, side: Side, before: &[&str]) -> Transcript {
    static PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
        MASKS
            .iter()
            .map(|(pattern, _)| Regex::new(pattern).expect("a valid pattern"))
            .collect()
    });
    let mut seen = Transcript::default();
    for row in table.lines().filter(|row| !row.is_empty()) {
        let mut text = portable(&context.run(side, &Row::parse(row), before).to_string());
        for drawn in "─│┌┬┐├┼┤└┴┘".chars().map(String::from) {
            text = text.replace(&drawn.as_bytes().escape_ascii().to_string(), &drawn);
        }
        for (pattern, (_, replacement)) in PATTERNS.iter().zip(MASKS) {
            text = pattern.replace_all(&text, *replacement).into_owned();
        }
        seen.add(row, text.trim_end());
    }
    seen
}

/// Compares a table, for which each side starts its own member.
pub fn compare_with_server(name: &str, table: &str) {
    compare(name, &|side| {
        let member = Member::start_as(side, &[FAST_BCRYPT, "--max-learners=2"]);
        member.await_log(&["updated storage version"]);
        let endpoint = format!("127.0.0.1:{}", member.client);
        run_table(
            table,
            &context_for(&member),
            side,
            &["--endpoints", &endpoint],
        )
    });
}
