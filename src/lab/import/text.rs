//! Small helpers for matching text.

use glob::{MatchOptions, Pattern};
use regex_lite::Regex;

/// Compiles a constant pattern.
pub(crate) fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// Whether `pattern` matches `path`. Only `**` matches slashes.
pub(crate) fn matches(pattern: &Pattern, path: &str) -> bool {
    let options = MatchOptions {
        require_literal_separator: true,
        ..MatchOptions::new()
    };
    pattern.matches_with(path, options)
}

/// Whether the lab format refuses this character.
pub(crate) fn is_unprintable(letter: char) -> bool {
    letter.is_control() && !matches!(letter, '\n' | '\r' | '\t')
}

/// The first word of each command in `line`.
pub(crate) fn programs(line: &str) -> impl Iterator<Item = &str> {
    let is_prefix = |word: &&str| {
        word.contains('=')
            || matches!(
                *word,
                "sudo" | "if" | "then" | "do" | "!" | "until" | "while"
            )
    };
    let commands = line.split(['|', ';', '&', '(']);
    commands.filter_map(move |command| command.split_whitespace().find(|word| !is_prefix(word)))
}
