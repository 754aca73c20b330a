//! JSON as Go's `encoding/json` writes it: fields in the order of the struct,
//! zero values left out where the struct says `omitempty`, bytes in base64,
//! `<`, `>` and `&` escaped.

use base64::{Engine as _, engine::general_purpose::STANDARD};
pub(crate) use go::json::string;

/// An object under construction. Methods that end in `_omit` leave zero values out.
#[derive(Debug)]
pub(crate) struct Object {
    out: String,
}

impl Default for Object {
    fn default() -> Self {
        Self { out: "{".into() }
    }
}

impl Object {
    /// A field whose value is already JSON.
    pub(crate) fn raw(mut self, name: &str, json: &str) -> Self {
        if self.out.len() > 1 {
            self.out.push(',');
        }
        self.out.push_str(&string(name));
        self.out.push(':');
        self.out.push_str(json);
        self
    }

    /// Adds a number or boolean.
    pub(crate) fn plain(self, name: &str, value: impl std::fmt::Display) -> Self {
        self.raw(name, &value.to_string())
    }

    /// Adds a number or boolean, unless it is zero.
    pub(crate) fn plain_omit<T: std::fmt::Display + Default + PartialEq>(
        self,
        name: &str,
        value: T,
    ) -> Self {
        if value == T::default() {
            self
        } else {
            self.plain(name, value)
        }
    }

    /// Adds a string.
    pub(crate) fn text(self, name: &str, value: &str) -> Self {
        self.raw(name, &string(value))
    }

    /// Adds a string, unless it is empty.
    pub(crate) fn text_omit(self, name: &str, value: &str) -> Self {
        if value.is_empty() {
            self
        } else {
            self.text(name, value)
        }
    }

    /// Adds base64 bytes, unless they are empty.
    pub(crate) fn bytes_omit(self, name: &str, value: &[u8]) -> Self {
        if value.is_empty() {
            self
        } else {
            self.raw(name, &bytes(value))
        }
    }

    /// A list, unless it is empty.
    pub(crate) fn list_omit<T>(
        self,
        name: &str,
        values: &[T],
        each: impl Fn(&T) -> String,
    ) -> Self {
        if values.is_empty() {
            self
        } else {
            self.raw(name, &list(values, each))
        }
    }

    /// A value that may be absent.
    pub(crate) fn option<T>(
        self,
        name: &str,
        value: Option<&T>,
        each: impl Fn(&T) -> String,
    ) -> Self {
        match value {
            Some(value) => self.raw(name, &each(value)),
            None => self,
        }
    }

    /// The finished object.
    pub(crate) fn end(mut self) -> String {
        self.out.push('}');
        self.out
    }
}

/// A list of values.
pub(crate) fn list<T>(values: &[T], each: impl Fn(&T) -> String) -> String {
    format!(
        "[{}]",
        values.iter().map(each).collect::<Vec<_>>().join(",")
    )
}

/// Bytes in base64.
pub(crate) fn bytes(value: &[u8]) -> String {
    format!("\"{}\"", STANDARD.encode(value))
}
