//! Finds the commands in a line that open or close a shell.

use std::ops::Range;

/// A shell that reads its commands from standard input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shell {
    /// Through `ssh`.
    Remote,
    /// Through `sudo` or `su`.
    OtherUser,
    Bash,
    /// `sh`, or any shell in a container, which may have no bash.
    Plain,
}

/// A simple command. Positions are byte offsets in its line.
#[derive(Default)]
pub(crate) struct Command {
    pub start: usize,
    /// Its `<<WORD`.
    pub document: Option<Range<usize>>,
    /// Without quotes and redirections.
    words: Vec<String>,
    /// From a pipe, a file or a here-string.
    has_input: bool,
    pub condition: Condition,
}

/// What decides whether a command runs.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    #[default]
    None,
    /// It follows `&&` and a command that is meant to succeed.
    Success,
    /// It follows `||` or a test, so it is like the body of an `if`.
    Test,
}

/// No command with more words opens a shell. This bounds the recursion.
const MAX_WORDS: usize = 200;

/// The commands of a complete line; `None` if it has a compound command.
pub(crate) fn split(line: &str) -> Option<Vec<Command>> {
    let (mut commands, mut tokens) = (vec![Command::default()], tokens(line).into_iter());
    while let Some(span) = tokens.next() {
        let command = commands.last_mut()?;
        match &line[span.clone()] {
            "{" => return None,
            "if" | "for" | "while" | "until" | "case" if command.words.is_empty() => return None,
            operator @ (";" | "&" | "&&" | "||" | "|" | "|&") => {
                let condition = match operator {
                    "&&" if !command.is_test() => Condition::Success,
                    "&&" | "||" => Condition::Test,
                    _ => Condition::None,
                };
                commands.push(Command {
                    start: span.end,
                    has_input: matches!(operator, "|" | "|&"),
                    condition,
                    ..Command::default()
                });
            }
            "<<" | "<<-" => command.document = Some(span.start..tokens.next()?.end),
            redirection if redirection.starts_with(is_operator) => {
                command.has_input |= redirection.starts_with('<');
                tokens.next();
            }
            "1" | "2" if line[span.end..].starts_with('>') => {}
            word => command.words.push(word.replace(['\'', '"'], "")),
        }
    }
    commands.retain(|command| !command.words.is_empty());
    Some(commands)
}

fn is_operator(letter: char) -> bool {
    ";&|<>".contains(letter)
}

/// The words and operators before any comment. Whatever is in parentheses is part of a word.
fn tokens(line: &str) -> Vec<Range<usize>> {
    let (mut tokens, mut at) = (Vec::new(), 0);
    loop {
        let rest = line[at..].trim_start();
        at = line.len() - rest.len();
        let length = match rest.chars().next() {
            None | Some('#') => return tokens,
            _ if rest.starts_with("\\\n") => {
                at += 2;
                continue;
            }
            _ if rest.starts_with("<<-") => 3,
            Some(first) if is_operator(first) => {
                rest.len() - rest.trim_start_matches(is_operator).len()
            }
            Some(_) => word_length(rest),
        };
        tokens.push(at..at + length);
        at += length;
    }
}

fn word_length(text: &str) -> usize {
    // What closes each open quote and parenthesis, the innermost last.
    let (mut letters, mut open) = (text.char_indices(), Vec::new());
    while let Some((at, letter)) = letters.next() {
        match (open.last(), letter) {
            (Some(end), _) if *end == letter => _ = open.pop(),
            (Some('\''), _) => {}
            (_, '\\') => _ = letters.next(),
            (Some('"'), '(') if text[..at].ends_with('$') => open.push(')'),
            (Some('"' | '`'), _) => {}
            (_, '\'' | '"' | '`') => open.push(letter),
            (_, '(') => open.push(')'),
            (None, _) if letter.is_whitespace() || is_operator(letter) => return at,
            _ => {}
        }
    }
    text.len()
}

impl Command {
    /// The shell that it opens, unless that has other input than a here-document.
    pub(crate) fn shell(&self) -> Option<Shell> {
        let words = Vec::from_iter(self.words.iter().map(String::as_str));
        let may_get_lines = self.condition != Condition::Test || self.document.is_some();
        (may_get_lines && !self.has_input && words.len() <= MAX_WORDS).then(|| shell(&words))?
    }

    pub(crate) fn exits(&self) -> bool {
        // `COMMAND && exit 1` handles an error.
        let is_planned = self.condition == Condition::None || self.words.len() == 1;
        is_planned && matches!(self.words[0].as_str(), "exit" | "logout")
    }

    fn is_test(&self) -> bool {
        let is_test = |word: &String| {
            word.starts_with(['[', '(']) || matches!(word.as_str(), "!" | "test" | "grep")
        };
        self.condition == Condition::Test || self.words.first().is_some_and(is_test)
    }

    pub(crate) fn shuts_down(&self) -> bool {
        let words = self.words.iter().map(String::as_str);
        let words = words.skip_while(|word| matches!(*word, "sudo" | "systemctl"));
        matches!(
            Vec::from_iter(words)[..],
            ["reboot" | "poweroff" | "halt", ..] | ["shutdown", .., "now"]
        )
    }
}

fn shell(words: &[&str]) -> Option<Shell> {
    let (first, rest) = words.split_first()?;
    let is_bare = || {
        let mut words = rest.iter();
        words.all(|word| matches!(*word, "-" | "-i" | "-l" | "-s" | "--login"))
    };
    match first.rsplit('/').next()? {
        _ if first.contains('=') => shell(rest),
        "exec" | "env" | "command" => shell(rest),
        "bash" | "$SHELL" => is_bare().then_some(Shell::Bash),
        "sh" | "ash" | "dash" => is_bare().then_some(Shell::Plain),
        "ssh" => ssh_shell(rest),
        "sudo" => match options(rest, "ugUDpCTrt") {
            (flags, []) => flags.contains(['i', 's']).then_some(Shell::OtherUser),
            (_, command) => match shell(command)? {
                Shell::Bash => Some(Shell::OtherUser),
                other => Some(other),
            },
        },
        "su" => {
            let (flags, command) = around_operand(rest, "s");
            (!flags.contains(['c', 'h']) && command.is_empty()).then_some(Shell::OtherUser)
        }
        "chroot" => match rest {
            [directory] => (!directory.starts_with('-')).then_some(Shell::Plain),
            _ => shell(rest.get(1..)?).and(Some(Shell::Plain)),
        },
        "k" | "kubectl" | "crictl" => enters_container(rest).then_some(Shell::Plain),
        _ => None,
    }
}

fn ssh_shell(words: &[&str]) -> Option<Shell> {
    const WITH_VALUE: &str = "ilopFEcmbBeISDJLRW";
    let (flags, command) = around_operand(words, WITH_VALUE);
    if flags.contains(['n', 'N']) || options(words, WITH_VALUE).1.is_empty() {
        return None;
    }
    if command.is_empty() {
        return Some(Shell::Remote);
    }
    // The other end splits the command again.
    let command = Vec::from_iter(command.iter().flat_map(|word| word.split_whitespace()));
    if command.len() > MAX_WORDS || command.iter().any(|word| word.contains(is_operator)) {
        return None;
    }
    match shell(&command)? {
        Shell::Plain => Some(Shell::Plain),
        _ => Some(Shell::Remote),
    }
}

/// Whether these arguments of `kubectl` or `crictl` open a shell in a container.
fn enters_container(words: &[&str]) -> bool {
    let dashes = words.iter().position(|word| *word == "--");
    let (own, command) = words.split_at(dashes.unwrap_or(words.len()));
    let has = |any: &[&str]| own.iter().any(|word| any.contains(word));
    let is_shell = match (own, command) {
        (_, [_, command @ ..]) => shell(command).is_some(),
        ([.., last], _) if shell(&[last]).is_some() => true,
        // The image's own command.
        ([.., before, last], _) => {
            has(&["run", "debug"]) && (last.starts_with('-') || matches!(*before, "--image" | "-n"))
        }
        _ => false,
    };
    is_shell
        && has(&[
            "-i",
            "-it",
            "-ti",
            "--stdin",
            "--stdin=true",
            "--interactive",
        ])
        && !own.iter().any(|word| word.starts_with("--dry-run"))
}

/// Like [`options`], for a program that takes options before and after its first operand.
fn around_operand<'a>(words: &'a [&'a str], with_value: &str) -> (String, &'a [&'a str]) {
    let (before, rest) = options(words, with_value);
    let (after, rest) = options(rest.get(1..).unwrap_or_default(), with_value);
    (before + &after, rest)
}

/// The letters of the leading options, and the words after them.
fn options<'a>(mut words: &'a [&'a str], with_value: &str) -> (String, &'a [&'a str]) {
    let mut flags = String::new();
    while let Some(option) = words.first().and_then(|word| word.strip_prefix('-')) {
        let letters = match option {
            "-login" => "i",
            "-shell" => "s",
            "-user" => "u",
            "-help" | "-version" => "h",
            _ if option.starts_with("-command") => "c",
            _ if option.starts_with('-') => "",
            _ => option,
        };
        let (plain, taken) = match letters.split_once(|letter| with_value.contains(letter)) {
            Some((plain, "")) => (plain, 2),
            Some((plain, _)) => (plain, 1),
            None => (letters, 1),
        };
        flags += plain;
        words = words.get(taken..).unwrap_or_default();
    }
    (flags, words)
}
