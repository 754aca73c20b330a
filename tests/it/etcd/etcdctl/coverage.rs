//! Coverage of all commands: each exists with all its flags and reports common mistakes correctly.
//! Also counts the rows per command and output format.

use std::collections::{BTreeMap, BTreeSet};

use testkit::Transcript;

use super::rows::{BASIC_COMMANDS, FILES, MISTAKES, TLS, UNREACHABLE};
use super::users::{UNREACHABLE_LOGINS, USERS};
use super::{compare, compare_offline, completion};
use crate::support::certificates::{authority, certificate};
use crate::support::etcdctl::{Context, Outcome, Row, context_for, run, text, varint};
use crate::support::member::Member;
use crate::support::side::Side;

/// Commands that need more arguments than [`completion::ANSWERS`] gives them, or whose output is
/// compared elsewhere.
pub(crate) const MORE: &[&str] = &[
    "auth enable",
    "auth disable",
    "user add x:y",
    "user delete x",
    "user passwd x --interactive=false <<< pw",
    "user grant-role x r",
    "user revoke-role x r",
    "role add x",
    "role delete x",
    "role grant-permission x read a",
    "role revoke-permission x a",
    "member add x --peer-urls=http://127.0.0.1:1",
    "member update 77 --peer-urls=http://127.0.0.1:1",
    "member promote 77",
    "lease grant 10",
];

/// Commands and command groups that ignore `--command-timeout`, on both sides. They retry until a
/// server answers, so they never report an unreachable one.
const WITHOUT_TIMEOUT: &[&str] = &[
    "elect",
    "lease keep-alive",
    "lease list",
    "lease timetolive",
    "lock",
    "make-mirror",
    "role",
    "txn",
    "user",
    "watch",
];

/// Commands that run for long, or until they are ended: they have no formats.
const LONG: &[&str] = &[
    "check datascale",
    "check perf",
    "elect",
    "lock",
    "make-mirror",
    "watch",
];

/// Commands that talk to no server.
const OFFLINE: &[&str] = &[
    "completion bash",
    "completion fish",
    "completion powershell",
    "completion zsh",
    "help",
    "snapshot restore",
    "snapshot status",
    "version",
];

/// Whether a command can't be repeated for every format: a second member breaks the quorum, and a
/// lease has a random ID.
pub(crate) fn only_once(line: &str) -> bool {
    line.starts_with("member add") || line.starts_with("lease grant")
}

/// `put` of `put f 1`, `lease grant` of `lease grant 10`.
fn command(words: &[&str]) -> Option<String> {
    let known = |name: &str| completion::CTL.contains(&name) || completion::UTL.contains(&name);
    let two = words.get(..2).map(|two| two.join(" "));
    let one = words.first().map(|one| (*one).to_owned());
    two.filter(|two| known(two))
        .or(one.filter(|one| known(one) && !one.is_empty()))
}

/// The names under a heading of a help, indented as there.
fn listed(help: &str, heading: &str) -> Vec<String> {
    let lines = help.lines().skip_while(|line| line.trim() != heading);
    lines
        .skip(1)
        .take_while(|line| !line.trim().is_empty())
        .map(|line| {
            let line = line.trim();
            let end = line.find('\t').or_else(|| line.find("  "));
            line[..end.unwrap_or(line.len())].to_owned()
        })
        .collect()
}

/// The commands that the reference's help pages list.
fn reference_commands() -> Transcript {
    let help = |program, words: &[&str]| text(&run(Side::Theirs, program, words).stdout);
    let ctl = listed(&help("etcdctl", &["help"]), "COMMANDS:");
    let (mut groups, mut utl) = (vec![String::new()], Vec::new());
    while let Some(group) = groups.pop() {
        let words: Vec<&str> = group.split_whitespace().chain(["-h"]).collect();
        for name in listed(&help("etcdutl", &words), "Available Commands:") {
            utl.push(format!("{group}{name}"));
            groups.push(format!("{group}{name} "));
        }
    }
    assert!(ctl.len() > 40 && utl.len() > 10, "{ctl:?} {utl:?}");
    Transcript::from_iter([("etcdctl", ctl.join("\n")), ("etcdutl", utl.join("\n"))])
}

/// `help_has_the_same_structure` covers every command that the reference has.
#[test]
fn every_reference_command_is_covered() {
    let theirs = testkit::recorded("etcdctl/commands", reference_commands);
    for (program, known) in [("etcdctl", completion::CTL), ("etcdutl", completion::UTL)] {
        for name in theirs.answer(program).lines() {
            assert!(known.contains(&name), "{program} {name}");
        }
    }
}

/// Names and defaults of the flags that a help of API 2 lists.
fn flags_of(help: &str) -> Vec<(String, String)> {
    let lines = help.lines().filter(|line| line.starts_with("   --"));
    lines
        .map(|line| {
            let line = line.trim();
            let (names, about) = line.split_once("  ").unwrap_or((line, ""));
            let default = about.rsplit_once("(default: ").map_or("", |(_, rest)| rest);
            (names.to_owned(), default.to_owned())
        })
        .collect()
}

fn help2(side: Side, words: &[&str]) -> (Option<i32>, String) {
    let mut command = side.program("etcdctl");
    command.env("ETCDCTL_API", "2").args(words);
    let output = command.output().expect("etcdctl runs");
    (output.status.code(), text(&output.stdout))
}

#[test]
fn every_v2_command_and_flag_is_recognized() {
    compare("v2-flags", |side| {
        let mut seen = Transcript::default();
        let mut groups = vec![String::new()];
        let (mut commands, mut flags) = (0, 0);
        while let Some(group) = groups.pop() {
            let words: Vec<&str> = group.split_whitespace().chain(["--help"]).collect();
            let (status, help) = help2(side, &words);
            let mut lines = vec![testkit::outcome(status, "", "")];
            for (names, default) in flags_of(&help) {
                flags += 1;
                lines.push(
                    format!("{names} {default}")
                        .trim_end_matches([' ', ')'])
                        .to_owned(),
                );
            }
            for name in listed(&help, "COMMANDS:") {
                if !name.starts_with("help") {
                    commands += 1;
                    groups.push(format!("{group} {name}"));
                }
                lines.push(name);
            }
            seen.add_lines(words.join(" "), lines);
        }
        assert!(commands > 30 && flags > 50, "{commands} {flags}");
        seen
    });
}

/// Every command with its arguments, without the program's name.
fn lines() -> impl Iterator<Item = &'static str> {
    completion::ANSWERS.iter().chain(MORE).copied()
}

/// The first row of each command.
fn first_row_of_each() -> Vec<&'static str> {
    let mut seen = BTreeSet::new();
    lines()
        .filter(|line| {
            let words: Vec<&str> = line.split(' ').collect();
            let name = command(&words).unwrap_or_else(|| panic!("no command in {line}"));
            let begins = |with: &&str| name == *with || name.starts_with(&format!("{with} "));
            let asks = !OFFLINE.contains(&name.as_str()) && !WITHOUT_TIMEOUT.iter().any(begins);
            asks && seen.insert(name)
        })
        .collect()
}

/// A row for `line`, with `flags` before it and the standard input that it needs.
pub(crate) fn row(flags: &str, line: &str) -> String {
    let (line, input) = line.split_once(" <<< ").unwrap_or((line, ""));
    let input = match (line, input) {
        ("txn", _) => "\\n\\nget f\\n\\n\\n",
        (_, input) => input,
    };
    format!("etcdctl {flags} {line} <<< \"{input}\"\n")
}

#[test]
fn every_command_reports_unknown_flags_and_missing_arguments() {
    let groups = |name: &&&str| !matches!(**name, "" | "help");
    let with = |more: &str| -> String {
        let ctl = completion::CTL.iter().filter(groups);
        let rows = ctl.map(|name| format!("etcdctl {name} {more}\n"));
        rows.collect()
    };
    let mut table = with("--nonsense") + &with("--endpoints") + &with("-w");
    // Only run commands that require arguments without any; the others would start working.
    for name in completion::CTL.iter().filter(groups) {
        let begins = [
            "alarm disarm",
            "alarm list",
            "auth disable",
            "auth enable",
            "auth status",
            "check datascale",
            "check perf",
            "completion bash",
            "completion fish",
            "completion powershell",
            "completion zsh",
            "defrag",
            "endpoint hashkv",
            "endpoint health",
            "endpoint status",
            "lease list",
            "member list",
            "role list",
            "txn",
            "user list",
            "watch",
        ];
        if !begins.contains(name) {
            table += &format!("etcdctl {name}\n");
        }
    }
    for name in completion::UTL.iter().filter(groups) {
        table += &format!("etcdutl {name} --nonsense\netcdutl {name} -w\n");
    }
    compare_offline("every-command-mistakes", &table);
}

/// How many rows wait side by side.
const PARALLEL_ROWS: usize = 8;

/// Compares rows that change nothing and end with a timeout.
fn compare_timeouts(name: &str, table: &str, context: &Context) {
    let expected = testkit::expected(&format!("etcdctl/{name}"));
    let lines: Vec<&str> = table.lines().collect();
    compare(name, |side| {
        let mut answers = Vec::new();
        for batch in lines.chunks(PARALLEL_ROWS) {
            std::thread::scope(|scope| {
                let threads = Vec::from_iter(batch.iter().map(|line| {
                    let expected = expected.as_ref().map(|all| all.answer(line));
                    scope.spawn(move || settled_answer(context, side, line, expected))
                }));
                answers.extend(
                    threads
                        .into_iter()
                        .map(|row| row.join().expect("an answer")),
                );
            });
        }
        lines.iter().zip(answers).collect()
    });
}

/// How far a command gets before its timeout depends on the machine's load. So it has a few
/// tries to give the expected answer or, while recording, the same answer twice.
fn settled_answer(context: &Context, side: Side, line: &str, expected: Option<&str>) -> String {
    let mut last = String::new();
    for timeout_s in [1, 1, 2, 4, 8, 30] {
        let flag = format!("--command-timeout={timeout_s}s");
        let answer = context.run(side, &Row::parse(line), &[&flag]).to_string();
        if answer == expected.unwrap_or(&last) {
            return answer;
        }
        last = answer;
    }
    last
}

#[test]
fn every_command_reports_an_unreachable_endpoint() {
    let member = Member::start(&[]);
    let context = context_for(&member);
    let rows = first_row_of_each().into_iter();
    let table: String = rows
        .map(|line| row("--endpoints 127.0.0.1:CLOSED", line))
        .collect();
    compare_timeouts("every-command-unreachable", &table, &context);
}

#[test]
fn every_command_reports_a_wrong_certificate() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path();
    let (ca, other) = (authority(path, "ca"), authority(path, "other-ca"));
    certificate(path, &ca, "server", &["localhost", "127.0.0.1"], 2100);
    certificate(path, &other, "stranger", &["client"], 2100);
    let file = |name: &str| path.join(name).display().to_string();
    let member = Member::start(&[
        "--cert-file",
        &file("server.crt"),
        "--key-file",
        &file("server.key"),
        "--client-cert-auth",
        "--trusted-ca-file",
        &file("ca.crt"),
    ]);
    let mut context = Context::new(path);
    context.name_port(":GOOD", member.client);
    let at = "--endpoints https://127.0.0.1:GOOD --cacert";
    let ways = ["other-ca.crt", "ca.crt", "nope.crt"];
    let mut table = String::new();
    for way in ways {
        table.extend(
            first_row_of_each()
                .iter()
                .map(|line| row(&format!("{at} {way}"), line)),
        );
    }
    compare_timeouts("every-command-tls", &table, &context);
}

/// The numbers after `"ID":` in an answer.
fn ids(member: &Member, words: &str) -> BTreeSet<u64> {
    let words: Vec<&str> = words.split(' ').chain(["-w", "json"]).collect();
    // Leases have theirs in small letters.
    let text = member.etcdctl(&words).replace("\"id\":", "\"ID\":");
    let numbers = text.split("\"ID\":").skip(1).map(|rest| {
        let digits = rest.find(|c: char| !c.is_ascii_digit());
        rest[..digits.unwrap_or(rest.len())]
            .parse()
            .expect("a number")
    });
    numbers.collect()
}

/// The output of a command that creates something with a random ID; `None` if that ID would change
/// column widths or the order of a list. A member's ID derives from its URL and the current second,
/// so each gets its own port.
fn made(side: Side, member: &Member, line: &str, port: u16) -> Option<Outcome> {
    let command = &line.replace("PORT", &port.to_string());
    let adds = command.contains("member");
    let list = if adds { "member list" } else { "lease list" };
    let before = ids(member, list);
    let endpoint = format!("127.0.0.1:{}", member.client);
    let line = format!("--endpoints {endpoint} {command}");
    let output = run(side, "etcdctl", &line.split(' ').collect::<Vec<_>>());
    let after = ids(member, list);
    let new = *after.difference(&before).next().expect("a new ID");
    if adds {
        member.etcdctl(&["member", "remove", &format!("{new:x}")]);
        // Members are listed by their IDs, and leading zeros are not printed.
        if new < 1 << 63 || before.iter().any(|old| *old > new) {
            return None;
        }
    }
    let mut context = context_for(member);
    context.masks.push((format!(":{port}"), ":PORT"));
    context.masks.push((new.to_string(), "NEW"));
    context.masks.push((format!("{new:x}"), "NEWX"));
    context.masks.push((varint(new), "NEWV"));
    Some(context.seen(&output))
}

#[test]
fn write_commands_match_in_every_format() {
    let commands = [
        "member add x --learner --peer-urls=http://127.0.0.1:PORT",
        "lease grant 1000",
    ];
    let mut ports = 10_000..20_000;
    compare("new-ids", |side| {
        let member = Member::start_wide();
        let mut answers = Transcript::default();
        for command in commands {
            for format in completion::FORMATS {
                let line = format!("{format} {command}");
                let seen = (0..200).find_map(|_| made(side, &member, &line, ports.next()?));
                let seen = seen.expect("an ID that is big enough");
                // Some formats are refused after the work is done.
                assert!(matches!(seen.status, Some(0 | 4)), "{seen}");
                answers.add(line, seen);
            }
        }
        answers
    });
}

/// The format that a row asks for.
fn format_of(words: &[String]) -> &'static str {
    let asked = |format: &str| {
        let long = format!("--write-out={format}");
        words
            .iter()
            .any(|word| *word == long || *word == format!("-w={format}"))
            || words
                .windows(2)
                .any(|two| matches!(two[0].as_str(), "-w" | "--write-out") && two[1] == format)
    };
    let known = ["json", "fields", "table", "protobuf", "simple"];
    match known.iter().find(|format| asked(format)) {
        Some(format) => format,
        None if words.iter().any(|word| word == "--hex") => "hex",
        None => "plain",
    }
}

/// Rows by command and format, as a listing: `cargo test … rows_by_command -- --nocapture`.
#[test]
fn rows_by_command_and_format() {
    let mut counts: BTreeMap<String, BTreeMap<&str, usize>> = BTreeMap::new();
    let mut count = |line: &str| {
        let row = Row::parse(line);
        let words: Vec<&str> = row.words().iter().map(String::as_str).collect();
        let Some(program) = words.first() else { return };
        let name = (1..words.len()).find_map(|at| command(&words[at..]));
        let name = format!("{program} {}", name.unwrap_or_default());
        let formats = counts.entry(name.trim_end().to_owned()).or_default();
        *formats.entry(format_of(row.words())).or_default() += 1;
    };
    let tables = [
        MISTAKES,
        BASIC_COMMANDS,
        USERS,
        UNREACHABLE_LOGINS,
        UNREACHABLE,
        TLS,
        FILES,
        completion::COMPLETIONS,
    ];
    tables
        .iter()
        .flat_map(|table| table.lines())
        .for_each(&mut count);
    for format in completion::FORMATS {
        // `write_commands_match_in_every_format`
        for line in lines().filter(|line| only_once(line)) {
            count(&row(format, line));
        }
        let in_formats = lines().filter(|line| !only_once(line));
        in_formats
            .for_each(|line| count(&row("", line).replace(" <<<", &format!(" {format} <<<"))));
    }
    let formats = [
        "plain", "simple", "fields", "json", "table", "protobuf", "hex",
    ];
    let heads: String = formats.iter().map(|name| format!("{name:>9}")).collect();
    println!("{:<28}{heads}", "COMMAND");
    let mut missing = Vec::new();
    for (name, counted) in &counts {
        let of = |format: &&str| counted.get(*format).copied().unwrap_or_default();
        let cells: String = formats
            .iter()
            .map(|format| format!("{:>9}", of(format)))
            .collect();
        println!("{name:<28}{cells}");
        let Some(bare) = name.strip_prefix("etcdctl ") else {
            continue;
        };
        let group = completion::CTL
            .iter()
            .any(|other| other.starts_with(&format!("{bare} ")));
        if group || LONG.contains(&bare) || OFFLINE.contains(&bare) {
            continue;
        }
        for format in formats.iter().skip(1).filter(|format| of(format) == 0) {
            missing.push(format!("{name} -w {format}"));
        }
    }
    let compared = |name: &&&str| !name.is_empty() && !OFFLINE.contains(*name);
    for name in completion::CTL.iter().filter(compared) {
        if !counts.contains_key(&format!("etcdctl {name}")) {
            missing.push(format!("etcdctl {name}"));
        }
    }
    assert!(missing.is_empty(), "no row of {missing:#?}");
}
