//! Unit file syntax: quoting, variables and time spans.

use std::time::Duration;

/// Splits text into words, with systemd's rules for quotes and backslashes.
pub(super) fn split_words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        match (quote, c) {
            (Some(end), c) if c == end => quote = None,
            (None, '"' | '\'') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (_, '\\') => {
                let escaped = match rest.next() {
                    Some('n') => '\n',
                    Some('t') => '\t',
                    Some('s') => ' ',
                    Some(other) => other,
                    None => '\\',
                };
                word.get_or_insert_default().push(escaped);
            }
            (None, c) if c.is_whitespace() => words.extend(word.take()),
            (_, c) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

/// Expands `${NAME}`, and a standalone `$NAME`, whose value is split into words.
pub(super) fn replace_variables(words: &[String], env: &[(String, String)]) -> Vec<String> {
    let value = |name: &str| {
        env.iter()
            .rev()
            .find(|(known, _)| known == name)
            .map_or("", |(_, value)| value)
    };
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let mut out = Vec::new();
    for word in words {
        if let Some(name) = word.strip_prefix('$').filter(|name| is_name(name)) {
            out.extend(value(name).split_whitespace().map(str::to_owned));
            continue;
        }
        let mut text = String::new();
        let mut rest = word.as_str();
        while let Some(start) = rest.find('$') {
            text.push_str(&rest[..start]);
            rest = &rest[start..];
            let braced = rest
                .strip_prefix("${")
                .and_then(|tail| tail.split_once('}'));
            if let Some((name, tail)) = braced.filter(|(name, _)| is_name(name)) {
                text.push_str(value(name));
                rest = tail;
            } else if let Some(tail) = rest.strip_prefix("$$") {
                text.push('$');
                rest = tail;
            } else {
                text.push('$');
                rest = &rest[1..];
            }
        }
        text.push_str(rest);
        out.push(text);
    }
    out
}

/// The lines of an EnvironmentFile.
pub(super) fn parse_environment_file(text: &str) -> Vec<(String, String)> {
    text.lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['#', ';']))
        .filter_map(|line| line.split_once('='))
        .map(|(name, value)| {
            let value = value.trim();
            let plain = value
                .strip_prefix('"')
                .and_then(|rest| rest.strip_suffix('"'))
                .or_else(|| {
                    value
                        .strip_prefix('\'')
                        .and_then(|rest| rest.strip_suffix('\''))
                });
            (name.trim().to_owned(), plain.unwrap_or(value).to_owned())
        })
        .collect()
}

/// About 3,000 years. A longer span could overflow when it is added to a time.
const MAX_SPAN_SECONDS: f64 = 1e11;

/// Parses a timeout; `infinity` and 0 mean none.
pub(super) fn parse_timeout(value: &str) -> Option<Duration> {
    duration(value).filter(|limit| !limit.is_zero())
}

/// A time span such as `10`, `1min 30s`, `500ms`; `None` for `infinity`.
pub(super) fn parse_span(value: &str) -> Option<Duration> {
    duration(value).filter(|_| value.chars().any(|c| c.is_ascii_digit()))
}

pub(super) fn duration(value: &str) -> Option<Duration> {
    if value == "infinity" {
        return None;
    }
    let mut total = 0.0;
    let mut rest = value.trim();
    while !rest.is_empty() {
        let end = rest
            .find(|c: char| !c.is_ascii_digit() && c != '.')
            .unwrap_or(rest.len());
        let number: f64 = rest[..end].parse().ok()?;
        rest = rest[end..].trim_start();
        let end = rest
            .find(|c: char| !c.is_ascii_alphabetic())
            .unwrap_or(rest.len());
        total += number
            * match &rest[..end] {
                "us" | "usec" => 1e-6,
                "ms" | "msec" => 1e-3,
                "" | "s" | "sec" | "second" | "seconds" => 1.0,
                "m" | "min" | "minute" | "minutes" => 60.0,
                "h" | "hr" | "hour" | "hours" => 3600.0,
                "d" | "day" | "days" => 86400.0,
                "w" | "week" | "weeks" => 604_800.0,
                "M" | "month" | "months" => 2_629_800.0,
                "y" | "year" | "years" => 31_557_600.0,
                _ => return None,
            };
        rest = rest[end..].trim_start();
    }
    Duration::try_from_secs_f64(total.min(MAX_SPAN_SECONDS)).ok()
}
