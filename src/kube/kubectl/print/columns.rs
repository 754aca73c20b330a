//! `-o custom-columns`.

use crate::error::{Outcome, fail};
use kube_api::jsonpath::{JsonPath, expand_relaxed};
use serde_json::Value;

/// Headers and the expressions below them.
#[derive(Debug)]
pub(crate) struct Columns {
    columns: Vec<(String, JsonPath)>,
}

impl Columns {
    /// `NAME:.metadata.name,NODE:.spec.nodeName`
    ///
    /// # Errors
    /// The specification is empty, lacks a colon, or has an invalid expression.
    pub(crate) fn parse(text: &str) -> Outcome<Self> {
        if text.is_empty() {
            return fail("custom-columns format specified but no custom columns given");
        }
        let mut columns = Vec::new();
        for part in text.split(',') {
            let Some((header, path)) = part.split_once(':') else {
                return fail(format!(
                    "unexpected custom-columns spec: {part}, expected <header>:<json-path-expr>"
                ));
            };
            columns.push((
                header.to_owned(),
                JsonPath::parse(&expand_relaxed(path)?)?.allow_missing_keys(true),
            ));
        }
        Ok(Self { columns })
    }

    /// A line of headers above a line of expressions, both separated by spaces.
    ///
    /// # Errors
    /// The lines are missing or do not match.
    pub(crate) fn parse_file(text: &str) -> Outcome<Self> {
        let mut lines = text.lines();
        let (Some(headers), Some(paths)) = (lines.next(), lines.next()) else {
            return fail("custom-columns format specified but no custom columns given");
        };
        let headers: Vec<&str> = headers.split_whitespace().collect();
        let paths: Vec<&str> = paths.split_whitespace().collect();
        if headers.len() != paths.len() {
            return fail(format!(
                "number of headers ({}) and field specifications ({}) don't match",
                headers.len(),
                paths.len()
            ));
        }
        let mut columns = Vec::new();
        for (header, path) in headers.into_iter().zip(paths) {
            columns.push((
                header.to_owned(),
                JsonPath::parse(&expand_relaxed(path)?)?.allow_missing_keys(true),
            ));
        }
        Ok(Self { columns })
    }

    /// Adds the line of headers.
    pub(crate) fn header(&self, hidden: bool, out: &mut String) {
        if !hidden {
            let headers: Vec<&str> = self.columns.iter().map(|(h, _)| h.as_str()).collect();
            out.push_str(&headers.join("\t"));
            out.push('\n');
        }
    }

    /// Adds an object's line.
    ///
    /// # Errors
    /// An expression cannot be evaluated.
    pub(crate) fn row(&self, object: &Value, out: &mut String) -> Outcome {
        for (i, (_, path)) in self.columns.iter().enumerate() {
            if i > 0 {
                out.push('\t');
            }
            let values: Vec<String> = path
                .find(object)?
                .iter()
                .flatten()
                .map(go::fmt::verb_v)
                .collect();
            out.push_str(if values.is_empty() { "<none>" } else { "" });
            out.push_str(&values.join(","));
        }
        out.push('\n');
        Ok(())
    }
}
