//! Explains common TOML syntax errors in plain words.

use std::ops::Range;

/// Returns the message and label for the parser's error `message` at `span`.
pub(crate) fn explain(text: &str, span: &Range<usize>, message: &str) -> (String, String) {
    let plain = |what: &str, expected: String| (what.to_owned(), expected);
    let at = span.start.min(text.len());
    let before = text.get(..at).unwrap_or_default();
    let begin = before.rfind('\n').map_or(0, |at| at + 1);
    let line = text.get(begin..).unwrap_or_default();
    let line = line.lines().next().unwrap_or_default().trim();
    // The `toml` crate's errors have a message and a span, but no kind.
    if message == "duplicate key" {
        return plain(
            "duplicate key in this table",
            "expected each key once; every task, check or hint needs its own table".into(),
        );
    }
    if let Some((open, close)) = brackets(line) {
        let name = line.trim_matches(['[', ']', ' ']);
        let pairs = open.max(close);
        let expected = format!("expected {}{name}{}", "[".repeat(pairs), "]".repeat(pairs));
        return plain("a bracket is missing", expected);
    }
    if let Some((key, value)) = line.split_once('=') {
        let (key, value) = (key.trim(), value.trim());
        if is_bare_text(value) {
            return plain(
                "a string needs quotes",
                format!("expected {key} = \"{value}\""),
            );
        }
        if is_unterminated(value) {
            return plain("a quote is missing", format!("expected {key} = {value}\""));
        }
    } else if let Some((key, value)) = line.split_once(':') {
        let value = value.trim();
        let value = if is_bare_text(value) {
            format!("\"{value}\"")
        } else {
            value.to_owned()
        };
        return plain(
            "a key must be followed by `=`, not by a colon",
            format!("expected {} = {value}", key.trim()),
        );
    }
    plain("invalid TOML", message.to_owned())
}

/// The numbers of opening and closing brackets in a table header, if they differ.
fn brackets(line: &str) -> Option<(usize, usize)> {
    let is_name = line.starts_with('[') && !line.contains(['=', '"', ',']);
    let open = line.chars().take_while(|letter| *letter == '[').count();
    let close = line
        .chars()
        .rev()
        .take_while(|letter| *letter == ']')
        .count();
    (is_name && open != close).then_some((open, close))
}

/// Whether a value looks like a string without quotes.
fn is_bare_text(value: &str) -> bool {
    let first = value.chars().next();
    let is_word = matches!(value, "true" | "false" | "inf" | "nan");
    !is_word
        && !value.contains('"')
        && first
            .is_some_and(|first| first.is_alphabetic() || matches!(first, '/' | '.' | '$' | '`'))
}

/// Whether a single-line string lacks its closing quote.
fn is_unterminated(value: &str) -> bool {
    value.starts_with('"') && !value.starts_with("\"\"\"") && value.matches('"').count() == 1
}
