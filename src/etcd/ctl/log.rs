//! Logging in the two formats of etcd's tools: zap's JSON for online commands, and zap's console
//! format for offline ones.

use std::fmt::Write as _;
use std::io::Write as _;

/// Log severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// Progress.
    Info,
    /// Something that may need attention.
    Warn,
    /// A failure.
    Error,
    /// A failure that ends the program.
    Fatal,
}

impl Level {
    fn name(self) -> &'static str {
        match self {
            Level::Info => "info",
            Level::Warn => "warn",
            Level::Error => "error",
            Level::Fatal => "fatal",
        }
    }
}

/// A named value on a log line, already written as JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field {
    name: &'static str,
    json: String,
}

impl Field {
    /// A string field.
    pub fn text(name: &'static str, value: &str) -> Self {
        let mut json = String::new();
        push_zap_string(&mut json, value);
        Self { name, json }
    }

    /// A boolean.
    pub(crate) fn boolean(name: &'static str, value: bool) -> Self {
        Self {
            name,
            json: value.to_string(),
        }
    }

    /// A number.
    pub(crate) fn number(name: &'static str, value: impl Into<i128>) -> Self {
        Self {
            name,
            json: value.into().to_string(),
        }
    }

    /// A list of texts; the separator of zap's JSON is a bare comma.
    pub(crate) fn texts(name: &'static str, values: &[String]) -> Self {
        let mut json = String::from("[");
        for (index, value) in values.iter().enumerate() {
            if index > 0 {
                json.push(',');
            }
            push_zap_string(&mut json, value);
        }
        json.push(']');
        Self { name, json }
    }
}

/// zap escapes only what JSON demands, and bytes that aren't UTF-8.
fn push_zap_string(out: &mut String, value: &str) {
    out.push('"');
    for c in value.chars() {
        match c {
            '"' | '\\' | '\n' | '\r' | '\t' => out.extend(c.escape_default()),
            ..' ' => out.push_str(&format!("\\u{:04x}", u32::from(c))),
            c => out.push(c),
        }
    }
    out.push('"');
}

/// Lines such as `{"level":"warn","ts":"…","logger":"client","caller":"…","msg":"…",…}`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Json {
    logger: &'static str,
}

impl Json {
    /// A logger of that name; an empty name is left out.
    pub(crate) const fn new(logger: &'static str) -> Self {
        Self { logger }
    }

    /// Writes a line to standard error. `caller` is the source location of the same message in
    /// etcd.
    pub(crate) fn write(self, level: Level, caller: &str, message: &str, fields: &[Field]) {
        let mut line = format!(
            "{{\"level\":\"{}\",\"ts\":\"{}\"",
            level.name(),
            now("%Y-%m-%dT%H:%M:%S%.6f")
        );
        if !self.logger.is_empty() {
            let _ = write!(line, ",\"logger\":\"{}\"", self.logger);
        }
        let _ = write!(line, ",\"caller\":\"{caller}\",\"msg\":");
        push_zap_string(&mut line, message);
        for field in fields {
            let _ = write!(line, ",\"{}\":{}", field.name, field.json);
        }
        line.push_str("}\n");
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
}

/// Writes a tab-separated line with the fields as JSON at its end, as `etcdutl` does.
pub fn console(level: Level, caller: &str, message: &str, fields: &[Field]) {
    let mut line = format!(
        "{}\t{}\t{caller}\t{message}",
        now("%Y-%m-%dT%H:%M:%S"),
        level.name()
    );
    if !fields.is_empty() {
        line.push_str("\t{");
        for (index, field) in fields.iter().enumerate() {
            let separator = if index > 0 { ", " } else { "" };
            // zap's console encoder puts a space after each comma and colon.
            let _ = write!(
                line,
                "{separator}\"{}\": {}",
                field.name,
                field.json.replace("\",\"", "\", \"")
            );
        }
        line.push('}');
    }
    line.push('\n');
    let _ = std::io::stderr().write_all(line.as_bytes());
}

fn now(format: &str) -> String {
    let zone = go::local_zone();
    let now = jiff::Timestamp::now().to_zoned(zone.clone());
    let mut text = now.strftime(format).to_string();
    let offset = now.offset().seconds();
    if offset == 0 {
        text.push('Z');
    } else if format.ends_with('f') {
        text.push_str(&now.strftime("%z").to_string());
    } else {
        text.push_str(&now.strftime("%:z").to_string());
    }
    text
}
