//! Replacements for `print!` and friends. They don't panic on a broken pipe (`kubedrill list |
//! head`) or a closed terminal, and they escape control characters: file names, saved state and the
//! output of nodes all end up in messages.

use std::{fmt::Write as _, io::Write};

use crate::paint::Paint;

macro_rules! print {
    ($($words:tt)*) => {
        $crate::print::write(::std::io::stdout(), $crate::paint::Paint::for_stdout, &format!($($words)*))
    };
}

macro_rules! println {
    () => { print!("\n") };
    ($($words:tt)*) => { print!("{}\n", format_args!($($words)*)) };
}

macro_rules! eprint {
    ($($words:tt)*) => {
        $crate::print::write(::std::io::stderr(), $crate::paint::Paint::for_stderr, &format!($($words)*))
    };
}

macro_rules! eprintln {
    () => { eprint!("\n") };
    ($($words:tt)*) => { eprint!("{}\n", format_args!($($words)*)) };
}

pub(crate) fn write(mut stream: impl Write, paint: fn() -> Paint, text: &str) {
    let _ = stream.write_all(printable(text, paint()).as_bytes());
}

/// Prints commands for GitHub Actions, whose parts must have been escaped.
pub(crate) fn workflow_commands(commands: &str) {
    for command in commands.lines().filter_map(|line| line.strip_prefix("::")) {
        let command = printable(command, Paint { on: false });
        let _ = writeln!(std::io::stdout(), "::{command}");
    }
}

/// Escapes all control characters but tabs, line breaks and, with `paint`, colours, and whatever a
/// CI runner would take for a command. The escapes are those of JSON, so JSON stays valid.
pub(crate) fn printable(text: &str, paint: Paint) -> String {
    let mut shown = String::with_capacity(text.len());
    for (at, one) in text.char_indices() {
        let rest = &text[at..];
        let is_allowed = !one.is_control()
            || matches!(one, '\n' | '\t')
            || rest.starts_with("\r\n")
            || paint.on && starts_with_colour(rest);
        match is_allowed && !starts_workflow_command(&text[..at], rest) {
            true => shown.push(one),
            false => drop(write!(shown, "\\u{:04x}", one as u32)),
        }
    }
    shown
}

/// Whether `rest`, which follows `before`, begins `::error` at the start of a line, or `##[`.
fn starts_workflow_command(before: &str, rest: &str) -> bool {
    let is_command = rest
        .strip_prefix("::")
        .is_some_and(|name| name.starts_with(char::is_alphabetic));
    let is_line_start = || {
        let before = before.trim_end_matches(|one: char| one.is_whitespace() && one != '\n');
        before.is_empty() || before.ends_with('\n')
    };
    is_command && is_line_start() || rest.starts_with("##[")
}

/// Whether `text` starts by selecting bold, dim, a visible text colour or the default.
fn starts_with_colour(text: &str) -> bool {
    matches!(
        text.as_bytes(),
        [0x1b, b'[', b'0'..=b'2', b'm', ..] | [0x1b, b'[', b'3' | b'9', b'1'..=b'6', b'm', ..]
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_colours_reach_the_terminal() {
        let (colour, plain) = (Paint { on: true }, Paint { on: false });
        let ours = colour.red("a") + &colour.bold("b") + &colour.dim("c\td\r\n");
        assert_eq!(printable(&ours, colour), ours);
        let forged = printable("a::b\n  ::error::c ##[group]\n::1", plain);
        assert_eq!(forged, "a::b\n  \\u003a:error::c \\u0023#[group]\n::1");
        assert!(!printable(&ours, plain).contains('\x1b'));
        assert_eq!(
            printable("\x1b]52;c;\x07\x1b[8m\x1b[2J\r\u{9b}\x7f", colour),
            r"\u001b]52;c;\u0007\u001b[8m\u001b[2J\u000d\u009b\u007f"
        );
    }
}
