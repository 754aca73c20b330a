//! Building the paths and queries of API requests.

use percent_encoding::percent_decode_str;

/// Percent-encodes text for a query value or a path segment: everything except
/// letters, digits and `-_.~`, as Go's `url.QueryEscape` (with `%20` for a
/// blank).
#[must_use]
pub fn escape(text: &str) -> String {
    go::url::query_escape(text).replace('+', "%20")
}

/// Undoes percent-encoding. Invalid escapes stay as they are, and `+` is no space.
pub fn unescape(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// A builder for a path and query string.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    path: String,
    query: String,
}

impl Target {
    /// A path without a query.
    #[must_use]
    pub fn new(path: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            query: String::new(),
        }
    }

    /// Adds one more query parameter; the value is escaped.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> Self {
        if !self.query.is_empty() {
            self.query.push('&');
        }
        self.query.push_str(name);
        self.query.push('=');
        self.query.push_str(&escape(value));
        self
    }

    /// Adds a parameter unless the value is empty.
    #[must_use]
    pub fn with_non_empty(self, name: &str, value: &str) -> Self {
        if value.is_empty() {
            self
        } else {
            self.with(name, value)
        }
    }

    /// Path and query, as they appear in the request line.
    #[must_use]
    pub fn finish(self) -> String {
        if self.query.is_empty() {
            self.path
        } else {
            format!("{}?{}", self.path, self.query)
        }
    }
}
