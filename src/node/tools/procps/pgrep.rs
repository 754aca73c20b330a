//! `pgrep` and `pkill`: processes by name, command line, user or parent.

use std::{io::Write as _, process::ExitCode};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use posix::getopt::Parser;
use regex_lite::{Regex, RegexBuilder};

use super::{Process, processes, user_id};

/// The statuses of pgrep(1).
const NONE_MATCHED: u8 = 1;
const USAGE: u8 = 2;
const FATAL: u8 = 3;

/// Each long option, its short form, and whether it takes a value. `S` is internal only: on the
/// command line, a signal is written as `-KILL`.
const OPTIONS: [(&str, char, bool); 17] = [
    ("delimiter", 'd', true),
    ("list-name", 'l', false),
    ("list-full", 'a', false),
    ("inverse", 'v', false),
    ("count", 'c', false),
    ("full", 'f', false),
    ("pgroup", 'g', true),
    ("ignore-case", 'i', false),
    ("newest", 'n', false),
    ("oldest", 'o', false),
    ("parent", 'P', true),
    ("session", 's', true),
    ("euid", 'u', true),
    ("uid", 'U', true),
    ("exact", 'x', false),
    ("echo", 'e', false),
    ("signal", 'S', true),
];

#[derive(Debug, Default)]
struct Options {
    /// The letters that were given, without those that take a value.
    flags: String,
    values: Vec<(char, String)>,
    patterns: Vec<String>,
}

impl Options {
    fn has(&self, letter: char) -> bool {
        self.flags.contains(letter)
    }

    fn value(&self, letter: char) -> Option<&str> {
        let mut values = self.values.iter().rev();
        let (_, value) = values.find(|(given, _)| *given == letter)?;
        Some(value)
    }

    /// Parses a list such as `-P 1,2`; `None` if the option wasn't given.
    fn numbers(&self, letter: char, what: &str) -> Result<Option<Vec<i32>>, String> {
        let Some(list) = self.value(letter) else {
            return Ok(None);
        };
        let number = |word: &str| match letter {
            'u' | 'U' => user_id(word).and_then(|id| i32::try_from(id).ok()),
            _ => word.parse().ok(),
        };
        list.split(',')
            .map(|word| number(word).ok_or_else(|| format!("invalid {what}: {word}")))
            .collect::<Result<_, _>>()
            .map(Some)
    }
}

/// Runs `pgrep` or `pkill`, whichever is `name`.
pub fn run(name: &str, words: &[String]) -> ExitCode {
    let kills = name == "pkill";
    let outcome = parse(words, kills)
        .and_then(|wanted| Ok((signal(&wanted)?, matcher(&wanted)?, wanted)))
        .map_err(|text| (USAGE, text))
        .and_then(|(signal, pattern, wanted)| {
            let all = processes().map_err(|error| (FATAL, format!("/proc: {error}")))?;
            let found = select(all, &wanted, pattern.as_ref()).map_err(|text| (USAGE, text))?;
            Ok(match kills {
                true => signal_matches(&found, signal, &wanted),
                false => print_matches(&found, &wanted),
            })
        });
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(NONE_MATCHED),
        Err((status, text)) => {
            eprintln!("{name}: {text}");
            ExitCode::from(status)
        }
    }
}

fn parse(words: &[String], kills: bool) -> Result<Options, String> {
    let (mut wanted, mut parser) = (Options::default(), Parser::new(words));
    while let Some(option) = parser.next_option() {
        let signal = &parser.word()[1..];
        if kills && parse_signal(signal).is_some() {
            wanted.values.push(('S', signal.to_owned()));
            parser.attached();
            continue;
        }
        let known = OPTIONS.iter().find(|(name, letter, _)| {
            option == format!("--{name}") || option == format!("-{letter}") && *letter != 'S'
        });
        let (is_long, short) = (option.starts_with("--"), &option[1..]);
        match known {
            None if is_long => return Err(format!("unrecognized option '{option}'")),
            None => return Err(format!("invalid option -- '{short}'")),
            Some((_, letter, false)) => wanted.flags.push(*letter),
            Some((_, letter, true)) => match parser.value() {
                Some(value) => wanted.values.push((*letter, value.to_owned())),
                None if is_long => return Err(format!("option '{option}' requires an argument")),
                None => return Err(format!("option requires an argument -- '{short}'")),
            },
        }
    }
    wanted.patterns = parser.operands;
    Ok(wanted)
}

/// `9`, `KILL` and `SIGKILL` are the same.
fn parse_signal(word: &str) -> Option<Signal> {
    if let Ok(number) = word.parse::<i32>() {
        return Signal::try_from(number).ok();
    }
    let upper = word.to_uppercase();
    let name = upper.strip_prefix("SIG").unwrap_or(&upper);
    format!("SIG{name}").parse().ok()
}

fn signal(wanted: &Options) -> Result<Signal, String> {
    wanted.value('S').map_or(Ok(Signal::SIGTERM), |word| {
        parse_signal(word).ok_or_else(|| format!("Unknown signal \"{word}\"."))
    })
}

fn matcher(wanted: &Options) -> Result<Option<Regex>, String> {
    const HELP: &str = "\nTry `pgrep --help' for more information.";
    let pattern = match wanted.patterns.as_slice() {
        [] if wanted
            .values
            .iter()
            .all(|(letter, _)| "dS".contains(*letter)) =>
        {
            return Err(format!("no matching criteria specified{HELP}"));
        }
        [] => return Ok(None),
        [one] => one,
        _ => return Err(format!("only one pattern can be provided{HELP}")),
    };
    if pattern.len() > 15 && !wanted.has('f') {
        eprintln!(
            "pgrep: pattern that searches for process name longer than 15 characters will result \
             in zero matches\nTry `pgrep -f' option to match against the complete command line."
        );
    }
    let whole = match wanted.has('x') {
        true => format!("^({pattern})$"),
        false => pattern.clone(),
    };
    RegexBuilder::new(&whole)
        .case_insensitive(wanted.has('i'))
        .build()
        .map(Some)
        .map_err(|_| "regex error: Invalid regular expression".into())
}

fn select(
    all: Vec<Process>,
    wanted: &Options,
    pattern: Option<&Regex>,
) -> Result<Vec<Process>, String> {
    let own = super::own_pid();
    let lists = [
        (wanted.numbers('P', "not a number")?, field(|p| p.parent)),
        (wanted.numbers('g', "not a number")?, field(|p| p.group)),
        (wanted.numbers('s', "not a number")?, field(|p| p.session)),
        (wanted.numbers('u', "user name")?, field(|p| p.uid as i32)),
        (wanted.numbers('U', "user name")?, field(|p| p.uid as i32)),
    ];
    let fits = |process: &Process| {
        let listed = lists.iter().all(|(list, field)| {
            let list = list.as_ref();
            list.is_none_or(|list| list.contains(&field(process)))
        });
        let text = match wanted.has('f') && !process.arguments.is_empty() {
            true => process.arguments.join(" "),
            false => process.name.clone(),
        };
        listed && pattern.is_none_or(|pattern| pattern.is_match(&text))
    };
    let mut found = all;
    found.retain(|process| process.pid != own && fits(process) != wanted.has('v'));
    let age = |process: &Process| (process.started, process.pid);
    let one = match (wanted.has('n'), wanted.has('o')) {
        (true, _) => found.iter().max_by_key(|process| age(process)),
        (_, true) => found.iter().min_by_key(|process| age(process)),
        _ => return Ok(found),
    };
    Ok(one.cloned().into_iter().collect())
}

fn field(get: fn(&Process) -> i32) -> fn(&Process) -> i32 {
    get
}

/// Prints the matches and returns whether there were any.
fn print_matches(found: &[Process], wanted: &Options) -> bool {
    let line = |process: &Process| match (wanted.has('a'), wanted.has('l')) {
        (true, _) => format!("{} {}", process.pid, process.command()),
        (_, true) => format!("{} {}", process.pid, process.name),
        _ => process.pid.to_string(),
    };
    let text = match wanted.has('c') {
        true => found.len().to_string(),
        false => {
            let lines: Vec<String> = found.iter().map(line).collect();
            lines.join(wanted.value('d').unwrap_or("\n"))
        }
    };
    if !text.is_empty() {
        // Ignore a closed pipe.
        let _ = writeln!(std::io::stdout(), "{text}");
    }
    !found.is_empty()
}

/// Signals the matches and returns whether any signal was sent.
fn signal_matches(found: &[Process], signal: Signal, wanted: &Options) -> bool {
    let mut sent = false;
    for process in found {
        match kill(Pid::from_raw(process.pid), signal) {
            Ok(()) => {
                sent = true;
                if wanted.has('e') {
                    println!("{} killed (pid {})", process.name, process.pid);
                }
            }
            // It has already exited.
            Err(nix::errno::Errno::ESRCH) => {}
            Err(error) => {
                let reason = error.desc();
                eprintln!("pkill: killing pid {} failed: {reason}", process.pid);
            }
        }
    }
    if wanted.has('c') {
        println!("{}", found.len());
    }
    sent
}

#[cfg(test)]
mod tests {
    use super::*;

    fn process(pid: i32, parent: i32, started: u64, uid: u32, line: &str) -> Process {
        let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        Process {
            pid,
            parent,
            started,
            uid,
            name: arguments[0].chars().take(15).collect(),
            arguments,
            ..Process::default()
        }
    }

    #[test]
    fn finds_what_procps_finds() {
        let all = [
            process(1, 0, 1, 0, "init"),
            process(10, 1, 5, 0, "etcd --name=a"),
            process(11, 1, 7, 950, "etcd --name=b"),
            process(12, 10, 7, 0, "etcdctl watch"),
            process(13, 1, 9, 0, "kube-controller-manager --v=2"),
        ];
        for (line, expected) in [
            ("etcd", "10 11 12"),
            ("-x etcd", "10 11"),
            ("-xn etcd", "11"),
            ("-o -x etcd", "10"),
            ("-f name=b", "11"),
            ("-fx etcd.*b", "11"),
            ("--full --exact etcd", ""),
            ("-P 10", "12"),
            ("--parent=1 -u 950", "11"),
            ("-u root -x etcd", "10"),
            ("-v etcd", "1 13"),
            ("-i -x ETCD", "10 11"),
            ("-x kube-controller", "13"),
            ("-f ^(init|etcdctl)", "1 12"),
        ] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let wanted = parse(&words, false).expect(line);
            let pattern = matcher(&wanted).expect(line);
            let found = select(all.to_vec(), &wanted, pattern.as_ref()).expect(line);
            let found: Vec<String> = found.iter().map(|found| found.pid.to_string()).collect();
            assert_eq!(found.join(" "), expected, "{line}");
        }
    }

    #[test]
    fn signals_are_distinguished_from_options() {
        for (line, expected) in [
            ("-9 -x etcd", Ok(Signal::SIGKILL)),
            ("-KILL -x etcd", Ok(Signal::SIGKILL)),
            ("-x etcd", Ok(Signal::SIGTERM)),
            ("--signal SIGHUP etcd", Ok(Signal::SIGHUP)),
            ("--signal=hup etcd", Ok(Signal::SIGHUP)),
            ("--signal no etcd", Err("Unknown signal \"no\".".to_owned())),
        ] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let wanted = parse(&words, true).expect(line);
            assert_eq!(signal(&wanted), expected, "{line}");
            assert_eq!(wanted.patterns, ["etcd"], "{line}");
        }
    }

    #[test]
    fn unknown_options_are_rejected() {
        for line in ["-d ,", "a b", "[", "-z a", "--nothing a", "a -P"] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let outcome = parse(&words, false).and_then(|wanted| matcher(&wanted).map(drop));
            assert!(outcome.is_err(), "{line}");
        }
    }
}
