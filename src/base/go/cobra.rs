//! What `github.com/spf13/cobra` 1.8 adds to [`crate::pflag`]: finding a subcommand among flags,
//! suggestions, required flags. Its shell completion is in [`crate::completion`].

use crate::pflag::{Flag, FlagSet};
use crate::quote;

/// The index of the first word that may name a subcommand of the command with these flags.
///
/// An unknown flag is assumed to take the next word as its value. So is `--help`, which cobra
/// only defines after it has found the command.
pub fn first_argument(flags: &FlagSet, words: &[impl AsRef<[u8]>]) -> Option<usize> {
    let mut words = words.iter().map(AsRef::as_ref).enumerate();
    while let Some((at, word)) = words.next() {
        let flag = match word {
            b"--" => break,
            [b'-', ..] if word.contains(&b'=') => continue,
            [b'-', b'-', name @ ..] => flags.by_name(&String::from_utf8_lossy(name)),
            [b'-', letter] => flags.by_shorthand(char::from(*letter)),
            [] | [b'-', ..] => continue,
            _ => return Some(at),
        };
        if flag.is_none_or(|flag| flag.implied.is_none() || flag.name == "help") {
            words.next();
        }
    }
    None
}

/// The error message for an unknown command. It suggests those of `commands` that are at most
/// two edits away from the word, or start with it.
pub fn unknown_command(word: &[u8], program: &str, commands: &[&str]) -> String {
    let message = format!("unknown command {} for {}", quote(word), quote(program));
    let word = String::from_utf8_lossy(word).to_lowercase();
    let similar: String = commands
        .iter()
        .filter(|name| strsim::levenshtein(&word, name) <= 2 || name.starts_with(&word))
        .map(|name| format!("\t{name}\n"))
        .collect();
    if similar.is_empty() {
        message
    } else {
        format!("{message}\n\nDid you mean this?\n{similar}")
    }
}

/// Fails if a required flag is not set.
pub fn check_required(flags: &FlagSet) -> Result<(), String> {
    let names: Vec<String> = missing(flags).iter().map(|flag| quote(flag.name)).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(format!("required flag(s) {} not set", names.join(", ")))
}

/// The required flags that are not set, sorted by name.
pub(crate) fn missing(flags: &FlagSet) -> Vec<&Flag> {
    let mut missing: Vec<_> = flags
        .flags()
        .filter(|flag| flag.required && !flags.changed(flag.name))
        .collect();
    missing.sort_by_key(|flag| flag.name);
    missing
}
