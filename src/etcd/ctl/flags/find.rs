//! Finds the command on a command line, like cobra's `Find`. Only the flags of the command reached
//! so far are known, so a subcommand's flag before its name is assumed to take a value.

use super::{Command, flag_set};
use go::cobra;

/// The path to a command, and the words that are left for it.
pub type Found = (Vec<&'static Command>, Vec<Vec<u8>>);

/// Follows the words from `root` down; the error names an unknown command.
pub fn find(root: &'static Command, args: &[Vec<u8>]) -> Result<Found, String> {
    let mut path = vec![root];
    let mut rest = args.to_vec();
    loop {
        let command = path[path.len() - 1];

        let Some(first) = cobra::first_argument(&flag_set(&path), &rest) else {
            return Ok((path, rest));
        };
        let Some(child) = child(command, &rest[first]) else {
            if path.len() == 1 && !command.children.is_empty() {
                return Err(unknown(command, &rest[first]));
            }
            return Ok((path, rest));
        };
        rest.remove(first);
        path.push(child);
    }
}

/// The command that the words of `help …` mean.
pub fn topic(root: &'static Command, words: &[Vec<u8>]) -> Option<Vec<&'static Command>> {
    let mut path = vec![root];
    for word in words {
        match child(path[path.len() - 1], word) {
            Some(next) => path.push(next),
            None if path.len() == 1 => return None,
            None => break,
        }
    }
    Some(path)
}

/// A child by name, or by a prefix that only one child has.
fn child(command: &'static Command, word: &[u8]) -> Option<&'static Command> {
    if let Some(exact) = command.children.iter().find(|c| c.name.as_bytes() == word) {
        return Some(exact);
    }
    let mut matches = command
        .children
        .iter()
        .filter(|c| c.name.as_bytes().starts_with(word));
    match (matches.next(), matches.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

fn unknown(root: &'static Command, word: &[u8]) -> String {
    let names: Vec<&str> = root
        .children
        .iter()
        .filter(|c| !c.hidden)
        .map(|c| c.name)
        .collect();
    cobra::unknown_command(word, root.name, &names)
}
