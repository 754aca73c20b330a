//! A builder for `describe` output: lines of tab-separated columns.

use crate::print::tabwriter::DESCRIBE;
use component::now;
use kube_api::object::text;
use kube_api::quantity;
pub(crate) use kube_api::table::{format_labels as all_pairs, label_pairs as pairs};
use serde_json::Value;
use std::fmt::{Display, Write as _};

/// Annotations longer than this go on lines of their own.
const MAX_INLINE_ANNOTATION: usize = 140;

/// Titles are given with their indentation: `page.field("    Image", …)`.
#[derive(Debug, Default)]
pub(crate) struct Page {
    text: String,
    /// Text that is already aligned: later lines do not widen its columns.
    done: String,
}

impl Page {
    /// Adds a line, escaping terminal control characters.
    pub(crate) fn line(&mut self, line: impl Display) {
        let line = line.to_string();
        let shown = line.replace('\u{1b}', "^[").replace('\r', "\\r");
        // Writing to a String cannot fail.
        let _ = writeln!(self.text, "{shown}");
    }

    /// `Title:  value`
    pub(crate) fn field(&mut self, title: &str, value: impl Display) {
        self.line(format_args!("{title}:\t{value}"));
    }

    /// Adds a field unless the value is missing.
    pub(crate) fn optional_field(&mut self, title: &str, value: &Value) {
        if !value.is_null() && value != "" {
            self.field(title, go::fmt::verb_v(value));
        }
    }

    /// A table's header: the titles, and dashes below them.
    pub(crate) fn table_header(&mut self, titles: &str) {
        self.line(titles);
        let indentation = titles.len() - titles.trim_start_matches(' ').len();
        let below = titles[indentation..].replace(|c: char| c != '\t', "-");
        self.line(format_args!("{}{below}", &titles[..indentation]));
    }

    /// A titled list, one entry a line, the first beside the title.
    pub(crate) fn rows(&mut self, title: &str, rows: &[String]) {
        match rows {
            [] => self.field(title, "<none>"),
            [first, rest @ ..] => {
                self.field(title, first);
                for row in rest {
                    self.line(format_args!("\t{row}"));
                }
            }
        }
    }

    /// Labels (or another map of texts), one per line.
    pub(crate) fn labels(&mut self, title: &str, labels: &Value) {
        self.rows(title, &pairs(labels));
    }

    /// Annotations, without the one in which `apply` keeps its configuration.
    pub(crate) fn annotations(&mut self, title: &str, annotations: &Value) {
        self.rows(title, &annotation_rows(annotations));
    }

    /// Name and namespace.
    pub(crate) fn name(&mut self, object: &Value) {
        self.field("Name", kube_api::object::name(object));
        self.field("Namespace", kube_api::object::namespace(object));
    }

    /// Labels and annotations of an object.
    pub(crate) fn meta(&mut self, object: &Value) {
        self.labels("Labels", &object["metadata"]["labels"]);
        self.annotations("Annotations", &object["metadata"]["annotations"]);
    }

    /// Adds the creation timestamp.
    pub(crate) fn created(&mut self, object: &Value) {
        self.field(
            "CreationTimestamp",
            date(text(object, "metadata.creationTimestamp")),
        );
    }

    /// Lays out what was added so far.
    pub(crate) fn flush(&mut self) {
        self.done.push_str(&DESCRIBE.format(&self.text));
        self.text.clear();
    }

    /// The text with tabs between its columns.
    pub(crate) fn unaligned(self) -> String {
        self.done + &self.text
    }

    /// The laid out text.
    pub(crate) fn finish(mut self) -> String {
        self.flush();
        self.done
    }
}

/// The value as Go prints it, or the text for a missing one.
pub(crate) fn value_or(value: &Value, missing: &str) -> String {
    if value.is_null() {
        missing.to_owned()
    } else {
        go::fmt::verb_v(value)
    }
}

/// A count; a missing one is 0.
pub(crate) fn count(object: &Value, path: &str) -> i64 {
    kube_api::object::int(object, path).unwrap_or(0)
}

/// A quantity in its canonical form; a missing one is 0.
pub(crate) fn amount(value: &Value) -> String {
    let written = value_or(value, "0");
    quantity::canonical(&written).unwrap_or(written)
}

/// Annotations one per line; long ones and those of several lines begin below their key.
pub(crate) fn annotation_rows(annotations: &Value) -> Vec<String> {
    let mut rows = Vec::new();
    for (key, value) in annotations.as_object().into_iter().flatten() {
        if key == crate::verbs::LAST_APPLIED {
            continue;
        }
        let value = value.as_str().unwrap_or_default();
        let value = value.strip_suffix('\n').unwrap_or(value);
        if value.len() + key.len() + 2 > MAX_INLINE_ANNOTATION || value.contains('\n') {
            rows.push(format!("{key}:"));
            let lines = value.split('\n');
            rows.extend(
                lines.map(|line| format!("  {}", shorten(line, MAX_INLINE_ANNOTATION - 2))),
            );
        } else {
            rows.push(format!("{key}: {value}"));
        }
    }
    rows
}

/// The texts of a list, joined; `<none>` for an empty one.
pub(crate) fn joined(texts: &[Value], between: &str) -> String {
    let texts: Vec<&str> = texts.iter().filter_map(Value::as_str).collect();
    or_none(texts.join(between))
}

/// Replaces an empty string with `<none>`.
pub(crate) fn or_none(text: String) -> String {
    if text.is_empty() {
        "<none>".to_owned()
    } else {
        text
    }
}

/// The time since then in one or two units.
pub(crate) fn since(time: &str) -> String {
    kube_api::time::age(time, now())
}

/// `Mon, 02 Jan 2006 15:04:05 -0700` in the local zone; Go's zero time when
/// there is none.
pub(crate) fn date(time: &str) -> String {
    local_time(time, "%a, %d %b %Y %H:%M:%S %z")
        .unwrap_or_else(|| "Mon, 01 Jan 0001 00:00:00 +0000".to_owned())
}

/// A time of the API in the local zone; `None` if it can't be read.
pub(crate) fn local_time(time: &str, format: &str) -> Option<String> {
    let at = time.parse::<jiff::Timestamp>().ok()?;
    let zoned = at.to_zoned(jiff::tz::TimeZone::system());
    Some(zoned.strftime(format).to_string())
}

/// The first bytes of a long text.
pub(crate) fn shorten(text: &str, most: usize) -> String {
    if text.len() <= most {
        return text.to_owned();
    }
    let end = (0..=most).rev().find(|&at| text.is_char_boundary(at));
    format!("{}...", &text[..end.unwrap_or(0)])
}

/// `True` or `False`.
pub(crate) fn capitalized_bool(value: bool) -> &'static str {
    if value { "True" } else { "False" }
}
