//! Runs a script as if it were typed in a lab's shell.
//!
//! Its commands have empty input, so none can swallow the lines below it. But a command that opens
//! a shell, such as `ssh node01`, should get those up to its `exit`: the [`Rewriter`] turns them into
//! a here-document. This is a convenience, and no security boundary.

mod commands;
#[cfg(test)]
mod tests;

use std::mem;

use sandbox::Exec;

use crate::script::{Scan, eventually};
use commands::{Command, Condition, Shell};

/// Deeper shells are not recognised.
const MAX_NESTED_SHELLS: usize = 16;

/// A shell that runs the output of a [`Rewriter`] from its standard input.
pub fn exec() -> Exec {
    Exec {
        env: vec![eventually::definition()],
        ..Exec::bash(concat!(include_str!("shell.sh"), "_script_start 0"))
    }
}

/// Hands each line of a script to the shell in which it would be typed.
#[derive(Default)]
pub struct Rewriter {
    scan: Scan,
    /// The shells that the script has opened, the innermost last.
    shells: Vec<OpenShell>,
    /// The lines so far of a command that a backslash continues.
    held: Vec<u8>,
    line_number: usize,
}

struct OpenShell {
    kind: Shell,
    /// The last line of its here-document.
    delimiter: String,
    /// Whether the script has that line. Otherwise it takes the place of `exit`.
    is_explicit: bool,
    /// `<<-`
    strips_tabs: bool,
}

impl Rewriter {
    /// What to send to the shell for the script's next line, which is given without its line break.
    pub fn line(&mut self, line: &[u8]) -> Vec<u8> {
        self.line_number += 1;
        let text = String::from_utf8_lossy(line);
        let line = [line, b"\n"].concat();
        if let Some(depth) = self.shells.iter().position(|shell| shell.ends_at(&text)) {
            let inner = self.close_from(depth + 1);
            self.shells.pop();
            return [inner, line].concat();
        }
        let is_inside_command = self.scan.is_open() && self.held.is_empty();
        self.scan.feed(&text);
        if is_inside_command {
            return line;
        }
        self.held.extend(line);
        if self.scan.is_continued() {
            return Vec::new();
        }
        let whole = mem::take(&mut self.held);
        let text = str::from_utf8(&whole).ok();
        text.and_then(|text| self.rewrite(text)).unwrap_or(whole)
    }

    /// What to send at the end of the script.
    pub fn finish(&mut self) -> Vec<u8> {
        self.close_from(0)
    }

    /// Whether the last line is for a shell that the script has opened. It runs once that is closed.
    pub fn is_nested(&self) -> bool {
        !self.shells.is_empty()
    }

    fn close_from(&mut self, depth: usize) -> Vec<u8> {
        self.scan = Scan::default();
        let mut text = mem::take(&mut self.held);
        for shell in self.shells.drain(depth..).rev() {
            text.extend((shell.delimiter + "\n").bytes());
        }
        text
    }

    /// `None` if the line neither opens nor closes a shell.
    fn rewrite(&mut self, line: &str) -> Option<Vec<u8>> {
        if self.scan.is_incomplete() {
            return None;
        }
        let commands = commands::split(line)?;
        match commands.iter().find_map(|one| Some((one, one.shell()?))) {
            Some((command, kind)) => self.open(line, command, kind).map(String::into_bytes),
            None if self.scan.is_open() => None,
            None => self.close(line, commands.last()?),
        }
    }

    fn open(&mut self, line: &str, command: &Command, mut kind: Shell) -> Option<String> {
        if self.shells.len() == MAX_NESTED_SHELLS {
            return None;
        }
        if self.shells.iter().any(|one| one.kind == Shell::Plain) {
            kind = Shell::Plain;
        }
        let (before, mut rest) = (&line[..command.start], line[command.start..].to_owned());
        let number = self.line_number;
        let (redirection, (delimiter, strips_tabs)) =
            match (&command.document, self.scan.documents()) {
                (None, []) => {
                    let delimiter = format!("END_OF_SHELL_{number}");
                    (format!("<<'{delimiter}'"), (delimiter, false))
                }
                (Some(span), [document]) if matches!(kind, Shell::Remote | Shell::OtherUser) => {
                    rest.replace_range(span.start - before.len()..span.end - before.len(), "");
                    (line[span.clone()].to_owned(), document.clone())
                }
                _ => return None,
            };
        self.scan = Scan::default();
        self.shells.push(OpenShell {
            kind,
            delimiter,
            is_explicit: command.document.is_some(),
            strips_tabs,
        });
        // No `$` or backslash: this may be within a here-document that is expanded.
        let forward = match kind {
            Shell::Plain => "{ echo '{ :'; cat; echo '} </dev/null'; }".to_owned(),
            _ => format!("_script_forward {number}"),
        };
        Some(format!("{before}{forward} {redirection} | {rest}"))
    }

    fn close(&mut self, line: &str, last: &Command) -> Option<Vec<u8>> {
        let depth = if last.exits() {
            self.shells.len().checked_sub(1)?
        } else if last.shuts_down() {
            let mut shells = self.shells.iter();
            shells.rposition(|shell| shell.kind == Shell::Remote)?
        } else {
            return None;
        };
        if self.shells[depth..].iter().any(|shell| shell.is_explicit) {
            return None;
        }
        match last.condition {
            Condition::None => {}
            // A plain shell lacks these functions.
            Condition::Success if self.shells.last()?.kind != Shell::Plain => {
                let inner = format!("{line}_script_note_failure\n");
                return Some(
                    [
                        inner.as_bytes(),
                        &self.close_from(depth),
                        b"_script_stop_if_noted\n",
                    ]
                    .concat(),
                );
            }
            Condition::Success | Condition::Test => return None,
        }
        // Replacing the line keeps the line numbers in bash's messages right.
        let is_bare = matches!(line.trim(), "exit" | "logout");
        let kept = if is_bare { "" } else { line };
        Some([kept.as_bytes(), &self.close_from(depth)].concat())
    }
}

impl OpenShell {
    fn ends_at(&self, line: &str) -> bool {
        line.trim_start_matches(|letter| self.strips_tabs && letter == '\t') == self.delimiter
    }
}
