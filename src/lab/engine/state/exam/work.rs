//! What the candidate did on the hosts, and how long it took.

use std::{io::Read, path::Path};

use grade::verdict::escape_controls;
use jiff::Timestamp;
use node_tools::gateway::Login;
use sandbox::Sandbox;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Where a node's shells record each command, as `SECONDS USER NUMBER COMMAND` and a zero byte.
pub(crate) const LOG: &str = "/var/log/exam-commands";

/// The candidate can write anything there, and the report has to stay readable.
const MAX_LOG_BYTES: u64 = 128 << 10;
const MAX_COMMAND_CHARS: usize = 4000;

/// A command that the candidate entered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TypedCommand {
    /// Since the start of the exam.
    pub after_ms: u64,
    /// The node on which the command was entered.
    pub node: String,
    /// The user whose shell ran the command.
    pub user: String,
    /// Without control characters, except line breaks.
    pub text: String,
}

/// One `ssh` from `base`. Times count from the start of the exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Visit {
    from_ms: u64,
    pub until_ms: u64,
    user: String,
    /// `None` for an interactive shell, which records its own commands.
    command: Option<String>,
}

impl Visit {
    pub(crate) fn new(now_ms: u64, user: &str, login: &Login) -> Self {
        let script = || "# a script on standard input".to_owned();
        let command = login.command.as_deref().map(printable);
        Self {
            from_ms: now_ms,
            until_ms: now_ms,
            user: user.to_owned(),
            command: command.or_else(|| login.term.is_none().then(script)),
        }
    }

    /// What was given to `ssh` itself, which logs in on `node`.
    pub(crate) fn command(&self, node: &str) -> Option<TypedCommand> {
        Some(TypedCommand {
            after_ms: self.from_ms,
            node: node.to_owned(),
            user: self.user.clone(),
            text: self.command.clone()?,
        })
    }
}

fn printable(command: &str) -> String {
    let command: String = command.chars().take(MAX_COMMAND_CHARS).collect();
    let lines = command
        .lines()
        .map(|line| escape_controls(line.replace('\t', "    ")));
    lines.collect::<Vec<_>>().join("\n")
}

/// The commands that the shells on all nodes have recorded.
pub(crate) fn recorded(sandbox: &Sandbox, begun: Timestamp) -> Vec<TypedCommand> {
    let mut commands = Vec::new();
    for node in sandbox.nodes() {
        let mut bytes = Vec::new();
        // The candidate may have deleted it.
        if let Ok(file) = sandbox.open_in_node(&node, Path::new(LOG)) {
            let _ = file.take(MAX_LOG_BYTES).read_to_end(&mut bytes);
        }
        let log = String::from_utf8_lossy(&bytes);
        commands.extend(
            log.split('\0')
                .filter_map(|entry| parse(entry, &node, begun)),
        );
    }
    commands
}

fn parse(entry: &str, node: &str, begun: Timestamp) -> Option<TypedCommand> {
    let (seconds, rest) = entry.split_once(' ')?;
    let (user, rest) = rest.split_once(' ')?;
    let (_number, text) = rest.trim_start().split_once(' ')?;
    // Bash writes the locale's decimal point.
    let seconds: f64 = seconds.replace(',', ".").parse().ok()?;
    Some(TypedCommand {
        after_ms: (seconds * 1000.0 - begun.as_millisecond() as f64) as u64,
        node: node.to_owned(),
        user: escape_controls(user),
        text: printable(text.trim()),
    })
}

/// The seconds spent on each task, given its visits and commands. Time counts for the host of the
/// latest login or command, as long as the candidate is logged in there. So a terminal that is
/// left open adds nothing, and no moment counts twice.
pub(crate) fn spent_seconds(tasks: &[(&[Visit], &[TypedCommand])]) -> Vec<u64> {
    let mut marks = Vec::new();
    for (index, (visits, commands)) in tasks.iter().enumerate() {
        marks.extend(visits.iter().map(|visit| (visit.from_ms, index)));
        marks.extend(commands.iter().map(|command| (command.after_ms, index)));
    }
    marks.sort_unstable();
    let mut spent_ms = vec![0; tasks.len()];
    for (at, &(from_ms, index)) in marks.iter().enumerate() {
        let begun = tasks[index].0.iter().filter(|one| one.from_ms <= from_ms);
        let logout_ms = begun.map(|visit| visit.until_ms).max().unwrap_or(0);
        let next_ms = marks.get(at + 1).map_or(u64::MAX, |next| next.0);
        spent_ms[index] += logout_ms.min(next_ms).saturating_sub(from_ms);
    }
    spent_ms.into_iter().map(|ms: u64| ms / 1000).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_counts_for_the_host_that_was_used_last() {
        type Task = (&'static [(u64, u64)], &'static [u64]);
        let cases: [([Task; 2], [u64; 2]); 4] = [
            // One after the other, with a pause and a return.
            ([(&[(0, 10), (50, 55)], &[2]), (&[(20, 40)], &[])], [15, 20]),
            // The first terminal stays open, and is used again at 70.
            ([(&[(0, 100)], &[5, 70]), (&[(10, 60)], &[30])], [40, 50]),
            // Two terminals on one host.
            ([(&[(0, 30), (10, 20)], &[]), (&[], &[])], [30, 0]),
            // A command without a login, as in a forged log.
            ([(&[(10, 20)], &[5, 90]), (&[], &[40])], [10, 0]),
        ];
        for (tasks, seconds) in cases {
            let visit = |&(from, until): &(u64, u64)| Visit {
                from_ms: from * 1000,
                until_ms: until * 1000,
                user: String::new(),
                command: None,
            };
            let command = |at| parse(&format!("{at} root 1 ls"), "", Timestamp::UNIX_EPOCH);
            let tasks = tasks.map(|(visits, commands)| -> (Vec<_>, Vec<_>) {
                let commands = commands.iter().filter_map(command);
                (visits.iter().map(visit).collect(), commands.collect())
            });
            let tasks = tasks.each_ref().map(|(one, other)| (&one[..], &other[..]));
            assert_eq!(spent_seconds(&tasks), seconds);
        }
    }

    #[test]
    fn entries_of_the_log_are_parsed() {
        let begun = Timestamp::from_second(100).unwrap();
        for (entry, found) in [
            ("101.5 root    12  ls -l", Some((1500, "ls -l"))),
            (
                "101,5 root 1  cat <<E\n\ta\nE\n",
                Some((1500, "cat <<E\n    a\nE")),
            ),
            ("7 root 1  echo \x1b[2J", Some((0, "echo \\u{1b}[2J"))),
            ("soon root 1 ls", None),
            ("101 root ", None),
            ("", None),
        ] {
            let command = parse(entry, "node01", begun);
            let command = command.as_ref().map(|one| (one.after_ms, &one.text[..]));
            assert_eq!(command, found, "{entry:?}");
        }
    }
}
