//! Trees of commands that behave like those of `github.com/spf13/cobra` 1.8: finding a subcommand
//! among flags, suggestions, required flags, the usage text and shell completion.
//!
//! A program implements [`Command`] for its own type, and runs the command that [`find`] returns.

#![forbid(unsafe_code)]

pub mod completion;
mod usage;

use go::pflag::{Flag, FlagSet};
use go::quote;

pub use usage::{Usage, flag_usages, listed_flags, section};

/// A node in a program's tree of commands.
pub trait Command {
    /// Whether a prefix selects a subcommand if no other subcommand starts with it.
    const MATCHES_PREFIXES: bool = false;
    /// Whether `--dry_run` means `--dry-run`.
    const ALLOWS_UNDERSCORES: bool = false;

    /// The word that selects this command. The root has the program's name.
    fn name(&self) -> &'static str;

    /// One line for lists of commands.
    fn summary(&self) -> &'static str;

    /// The flags that subcommands don't inherit, without `--help`.
    fn local_flags(&self) -> Vec<Flag>;

    /// The flags that this command shares with all commands below it.
    fn persistent_flags(&self) -> Vec<Flag>;

    /// The commands directly below, hidden ones included, in the order of suggestions.
    fn subcommands(&self) -> Vec<&Self>;

    /// Other words that select this command.
    fn alias_names(&self) -> &[&str] {
        &[]
    }

    /// Whether help and completion leave this command out.
    fn is_hidden(&self) -> bool {
        false
    }
}

/// The command that a command line names.
pub struct Found<'a, C> {
    /// The commands from the root to this one; never empty.
    pub path: Vec<&'a C>,
    /// Its own and its inherited flags, not yet parsed.
    pub flags: FlagSet,
    /// The command line without the names of the commands.
    pub rest: Vec<Vec<u8>>,
}

impl<'a, C: Command> Found<'a, C> {
    /// The end of the path.
    pub fn command(&self) -> &'a C {
        self.path[self.path.len() - 1]
    }

    /// The word that should have named a subcommand of the root. Below the root, such a word is an
    /// argument.
    pub fn unknown_word(&self) -> Option<&[u8]> {
        let at = first_argument(&self.flags, &self.rest).filter(|_| self.path.len() == 1)?;
        Some(&self.rest[at])
    }

    /// The error message for [`Self::unknown_word`], with suggestions.
    pub fn unknown_command(&self) -> Option<String> {
        let (word, root) = (self.unknown_word()?, self.path[0]);
        let children = root.subcommands().into_iter();
        let similar = children.filter(|child| !child.is_hidden() && is_similar(word, child.name()));
        Some(unknown_command(word, root.name(), similar.map(C::name)))
    }
}

/// Follows `words` to the deepest command that they name. Only the flags of the command reached so
/// far are known, so a subcommand's flag before its name is assumed to take a value.
pub fn find<'a, C: Command>(root: &'a C, words: &[impl AsRef<[u8]>]) -> Found<'a, C> {
    let mut found = Found {
        path: vec![root],
        flags: flag_set(&[root]),
        rest: words.iter().map(|word| word.as_ref().to_vec()).collect(),
    };
    while let Some(at) = first_argument(&found.flags, &found.rest)
        && let Some(child) = subcommand(found.command(), &found.rest[at])
    {
        found.rest.remove(at);
        found.path.push(child);
        found.flags = flag_set(&found.path);
    }
    found
}

fn subcommand<'a, C: Command>(parent: &'a C, word: &[u8]) -> Option<&'a C> {
    let word = str::from_utf8(word).ok()?;
    let mut children = parent.subcommands();
    let is_named = |child: &&C| child.name() == word || child.alias_names().contains(&word);
    children.iter().copied().find(is_named).or_else(|| {
        children.retain(|child| child.name().starts_with(word));
        (C::MATCHES_PREFIXES && children.len() == 1).then(|| children[0])
    })
}

/// The flags of the last command in `path`, with those that it inherits from the others.
pub fn flag_set<C: Command>(path: &[&C]) -> FlagSet {
    let Some((command, parents)) = path.split_last() else {
        return FlagSet::default();
    };
    let own = [command.local_flags(), command.persistent_flags()].concat();
    let inherited = Vec::from_iter(parents.iter().flat_map(|parent| parent.persistent_flags()));
    let flags = FlagSet::new(&own, &inherited);
    if C::ALLOWS_UNDERSCORES {
        flags.allow_underscores()
    } else {
        flags
    }
}

/// The names in `path`, such as `etcdctl endpoint health`.
pub fn command_path(path: &[&impl Command]) -> String {
    Vec::from_iter(path.iter().map(|command| command.name())).join(" ")
}

/// The subcommands that aren't hidden, sorted by name.
pub fn listed<C: Command>(command: &C) -> Vec<&C> {
    let mut children = command.subcommands();
    children.retain(|child| !child.is_hidden());
    children.sort_by_key(|child| child.name());
    children
}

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

/// Whether to suggest a command for a word: it is at most two edits away, or starts with the word.
pub fn is_similar(word: &[u8], command: &str) -> bool {
    let word = String::from_utf8_lossy(word).to_lowercase();
    strsim::levenshtein(&word, command) <= 2 || command.starts_with(&word)
}

/// The error message for an unknown command, which suggests the `similar` ones.
pub fn unknown_command<'a>(
    word: &[u8],
    program: &str,
    similar: impl Iterator<Item = &'a str>,
) -> String {
    let message = format!("unknown command {} for {}", quote(word), quote(program));
    let similar: String = similar.map(|name| format!("\t{name}\n")).collect();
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
fn missing(flags: &FlagSet) -> Vec<&Flag> {
    let mut missing: Vec<_> = flags
        .flags()
        .filter(|flag| flag.required && !flags.changed(flag.name))
        .collect();
    missing.sort_by_key(|flag| flag.name);
    missing
}
