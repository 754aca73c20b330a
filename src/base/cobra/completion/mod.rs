//! Shell completion, compatible with cobra's.
//!
//! A program prints a script (`completion bash|zsh|fish|powershell`), which calls the hidden
//! `__complete` command to get candidates. The output follows cobra 1.8 (`completions.go`): one
//! candidate per line, a description after a tab, and a final numeric directive for the shell. So
//! cobra's scripts work with our programs, and ours with cobra's.

use std::io::Write;

use go::pflag::{Flag, FlagSet, Kind};

use crate::{Command, listed};

/// The placeholder for the program's name in a script.
const NAME: &str = "PROGRAM";

/// The hidden command.
const ASK: &str = "__complete";

/// The variant of the hidden command that omits descriptions.
const ASK_BRIEFLY: &str = "__completeNoDesc";

/// What the shell may do beside offering the candidates (`ShellCompDirective`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Directive {
    /// It may offer files where there is no candidate.
    Default = 0,
    /// It must not add a space, and may offer files.
    NoSpace = 2,
    /// It must not offer files.
    NoFiles = 4,
    /// Neither a space nor files.
    NoSpaceNoFiles = 6,
    /// The candidates are file extensions to filter by.
    FileEndings = 8,
}

impl Directive {
    fn name(self) -> &'static str {
        match self {
            Self::Default => "ShellCompDirectiveDefault",
            Self::NoSpace => "ShellCompDirectiveNoSpace",
            Self::NoFiles => "ShellCompDirectiveNoFileComp",
            Self::NoSpaceNoFiles => "ShellCompDirectiveNoSpace, ShellCompDirectiveNoFileComp",
            Self::FileEndings => "ShellCompDirectiveFilterFileExt",
        }
    }
}

/// A completion and its description, which may be empty.
pub type Candidate = (String, &'static str);

/// The result of a completion request.
#[derive(Debug)]
pub struct Answer {
    /// In the order in which they are offered.
    pub candidates: Vec<Candidate>,
    /// What else the shell may do.
    pub directive: Directive,
    /// Why there are none; only a script's author needs to see it.
    pub error: Option<String>,
}

impl Answer {
    /// A successful result.
    pub fn new(candidates: Vec<Candidate>, directive: Directive) -> Self {
        Self {
            candidates,
            directive,
            error: None,
        }
    }

    /// A result without descriptions.
    pub fn words(words: impl IntoIterator<Item = String>, directive: Directive) -> Self {
        let candidates = words.into_iter().map(|word| (word, "")).collect();
        Self::new(candidates, directive)
    }

    /// No candidates, and why.
    pub fn failed(error: String) -> Self {
        Self {
            error: Some(error),
            ..Self::new(Vec::new(), Directive::Default)
        }
    }

    /// Writes the candidates to `out` and diagnostics to `talk`.
    ///
    /// Write errors are ignored, since the shell may be gone.
    pub fn write(&self, described: bool, out: &mut dyn Write, talk: &mut dyn Write) {
        let mut told = String::new();
        if let Some(error) = &self.error {
            told = format!("[Debug] [Error] {error}\n");
        }
        told += &format!(
            "Completion ended with directive: {}\n",
            self.directive.name()
        );
        let mut text = String::new();
        for (word, about) in &self.candidates {
            text.push_str(word);
            if described && !about.is_empty() {
                text.push('\t');
                text.push_str(about);
            }
            text.push('\n');
        }
        text.push_str(&format!(":{}\n", self.directive as u8));
        let _ = out.write_all(text.as_bytes());
        let _ = talk.write_all(told.as_bytes());
    }
}

/// Whether a program's first word asks for candidates, and if so, whether with
/// descriptions.
pub fn wants_descriptions(word: &[u8]) -> Option<bool> {
    match word {
        _ if word == ASK.as_bytes() => Some(true),
        _ if word == ASK_BRIEFLY.as_bytes() => Some(false),
        _ => None,
    }
}

/// The script of a shell for a program; `None` for another shell.
pub fn script(shell: &str, program: &str, described: bool) -> Option<String> {
    let script = match shell {
        "bash" => include_str!("bash.txt"),
        "fish" => include_str!("fish.txt"),
        "powershell" => include_str!("powershell.txt"),
        "zsh" => include_str!("zsh.txt"),
        _ => return None,
    };
    let script = script.replace(NAME, program);
    Some(match described {
        true => script,
        false => script.replace(ASK, ASK_BRIEFLY),
    })
}

/// What is being completed.
#[derive(Debug, PartialEq, Eq)]
enum Target<'a> {
    /// A word of its own: a command, an argument, a flag.
    Word,
    /// The value of a flag.
    Value {
        /// The flag's long name.
        flag: &'static str,
        /// The part of the value typed so far.
        typed: &'a str,
        /// Whether the flag is the word before, and not part of this one.
        apart: bool,
    },
    /// The value of an unknown flag, with the name as typed. Errors in earlier words take
    /// precedence.
    UnknownFlag(String),
}

/// What remains for the program to complete after [`request`].
pub enum Request<'a> {
    /// Nothing: the cursor is on a flag's name, or the line has an error.
    Answered(Answer),
    /// The value of a flag.
    Value {
        /// The flag's long name.
        flag: &'static str,
        /// The part of the value that has been typed.
        typed: &'a str,
    },
    /// A subcommand or an argument.
    Word,
}

/// Parses the words `before` the cursor into the `flags` of `command`, and completes the `last`
/// word if the flags alone determine the answer.
pub fn request<'a>(
    command: &str,
    flags: &mut FlagSet,
    mut before: &[impl AsRef<[u8]>],
    last: &'a str,
) -> Request<'a> {
    let target = completion_target(flags, before, last);
    if let Target::Value { apart: true, .. } = target {
        before = &before[..before.len() - 1];
    }
    Request::Answered(match (flags.parse(before), target) {
        (Err(error), _) => Answer::failed(format!(
            "Error while parsing flags from args {}: {error}",
            format_slice(before)
        )),
        (_, Target::UnknownFlag(name)) => Answer::failed(format!(
            "Subcommand '{command}' does not support flag '{name}'"
        )),
        _ if flags.boolean("help") => Answer::new(Vec::new(), Directive::NoFiles),
        (_, Target::Value { flag, typed, .. }) => return Request::Value { flag, typed },
        _ if last.starts_with('-') && flags.dash.is_none() => {
            Answer::new(flag_names(flags, last), Directive::NoFiles)
        }
        _ => return Request::Word,
    })
}

/// The answer if `words` don't name a command.
pub fn unknown_command(words: &[impl AsRef<[u8]>]) -> Answer {
    Answer::failed(format!(
        "unable to find a command for arguments: {}",
        format_slice(words)
    ))
}

/// Whether a subcommand may still follow: the line has neither an argument nor a local flag.
pub fn expects_subcommand(command: &impl Command, flags: &FlagSet) -> bool {
    let has_local_flag = command
        .local_flags()
        .iter()
        .any(|flag| flags.changed(flag.name));
    !listed(command).is_empty() && flags.args.is_empty() && !has_local_flag
}

/// The listed subcommands that begin with `start`, sorted by name.
pub fn subcommands(command: &impl Command, start: &str) -> Vec<Candidate> {
    listed(command)
        .iter()
        .filter(|child| child.name().starts_with(start))
        .map(|child| (child.name().to_owned(), child.summary()))
        .collect()
}

/// The required flags that are not set yet and begin with `start`.
pub fn required_flags(flags: &FlagSet, start: &str) -> Vec<Candidate> {
    candidates(&crate::missing(flags), start)
}

/// The missing required flags, or else all that can still be added, inherited ones first.
fn flag_names(flags: &FlagSet, start: &str) -> Vec<Candidate> {
    let required = required_flags(flags, start);
    if !required.is_empty() {
        return required;
    }
    let mut offered: Vec<_> = flags
        .flags()
        .filter(|flag| matches!(flag.kind, Kind::List | Kind::Array) || !flags.changed(flag.name))
        .filter(|flag| flag.deprecated.is_none())
        .collect();
    offered.sort_by_key(|flag| (flags.is_own(flag.name), flag.name));
    candidates(&offered, start)
}

fn candidates(flags: &[&Flag], start: &str) -> Vec<Candidate> {
    let mut candidates = Vec::new();
    for flag in flags {
        candidates.push((format!("--{}", flag.name), flag.help));
        candidates.extend(flag.short.map(|letter| (format!("-{letter}"), flag.help)));
    }
    candidates.retain(|(name, _)| name.starts_with(start));
    candidates
}

/// `[a b]`, as Go prints a slice.
fn format_slice(words: &[impl AsRef<[u8]>]) -> String {
    let words: Vec<_> = words
        .iter()
        .map(|word| String::from_utf8_lossy(word.as_ref()))
        .collect();
    format!("[{}]", words.join(" "))
}

/// Classifies the `last` word, given the words `before` it.
fn completion_target<'a>(
    flags: &FlagSet,
    before: &[impl AsRef<[u8]>],
    last: &'a str,
) -> Target<'a> {
    let short = |letter| flags.by_shorthand(letter);
    if before.iter().any(|word| word.as_ref() == b"--") {
        return Target::Word;
    }
    if let Some((flag, typed)) = last.split_once('=')
        && flag.starts_with('-')
    {
        let known = match flag.strip_prefix("--") {
            Some(name) => flags.by_name(name),
            None => flag.chars().last().and_then(short),
        };
        return match known {
            Some(known) => Target::Value {
                flag: known.name,
                typed,
                apart: false,
            },
            None => Target::UnknownFlag(flag.trim_start_matches('-').to_owned()),
        };
    }
    if last.starts_with('-') {
        return Target::Word;
    }
    let word = before
        .last()
        .map(|word| String::from_utf8_lossy(word.as_ref()));
    let is_flag = |word: &str| word.len() > 1 && word.starts_with('-') && !word.contains('=');
    let Some(word) = word.filter(|word| is_flag(word)) else {
        return Target::Word;
    };
    let letter = word.chars().last();
    let (known, name) = match word.strip_prefix("--") {
        Some(name) => (flags.by_name(name), name.to_owned()),
        None => (letter.and_then(short), letter.into_iter().collect()),
    };
    match known {
        Some(known) if known.implied.is_none() => Target::Value {
            flag: known.name,
            typed: last,
            apart: true,
        },
        Some(_) => Target::Word,
        None => Target::UnknownFlag(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(before: &[&str], last: &str) -> String {
        let flags = [
            Flag::new("output", Kind::Text, "", "").short('o'),
            Flag::new("watch", Kind::Bool, "", "").short('w'),
        ];
        format!(
            "{:?}",
            completion_target(&FlagSet::new(&flags, &[]), before, last)
        )
    }

    #[test]
    fn finds_the_flag_under_the_cursor() {
        let value = |typed: &str, apart: bool| {
            format!("Value {{ flag: \"output\", typed: {typed:?}, apart: {apart} }}")
        };
        for (before, last, want) in [
            (&["get"][..], "p", "Word".to_owned()),
            (&["get", "-o"], "j", value("j", true)),
            (&["get", "-wo"], "", value("", true)),
            (&["get", "--output"], "j", value("j", true)),
            (&["get", "--output=json"], "j", "Word".to_owned()),
            (&["get"], "--output=j", value("j", false)),
            (&["get"], "-o=j", value("j", false)),
            (&["get"], "--nosuch=j", "UnknownFlag(\"nosuch\")".to_owned()),
            (&["get", "-w"], "j", "Word".to_owned()),
            (
                &["get", "--nosuch"],
                "j",
                "UnknownFlag(\"nosuch\")".to_owned(),
            ),
            (&["get", "-ojson"], "j", "UnknownFlag(\"n\")".to_owned()),
            (&["get", "--", "-o"], "j", "Word".to_owned()),
            (&["get", "-o"], "-", "Word".to_owned()),
        ] {
            assert_eq!(at(before, last), want, "{before:?} {last:?}");
        }
    }

    #[test]
    fn every_shell_has_a_script_that_names_the_program() {
        for shell in ["bash", "fish", "powershell", "zsh"] {
            let script = script(shell, "kubectl", false).expect("a script");
            assert!(
                script.contains("kubectl") && !script.contains(NAME),
                "{shell}"
            );
            assert!(script.contains("__completeNoDesc "), "{shell}");
        }
        assert_eq!(script("ksh", "kubectl", true), None);
    }

    #[test]
    fn output_matches_cobra() {
        let candidates = vec![("get".to_owned(), "Show"), ("run".to_owned(), "")];
        let answer = Answer::new(candidates, Directive::NoFiles);
        for (described, shown) in [(true, "get\tShow\nrun\n:4\n"), (false, "get\nrun\n:4\n")] {
            let (mut out, mut talk) = (Vec::new(), Vec::new());
            answer.write(described, &mut out, &mut talk);
            assert_eq!(String::from_utf8_lossy(&out), shown);
            assert_eq!(
                String::from_utf8_lossy(&talk),
                "Completion ended with directive: ShellCompDirectiveNoFileComp\n"
            );
        }
    }
}
