//! Validation after reading: reports errors at the position of a table's keys.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use crate::diagnostic::{Diagnostics, LoadError};

/// The `run` of a setup step, or the `command` of a check.
#[derive(Debug, Clone)]
pub struct InlineScript {
    /// The line of `lab.toml` that has its first line, starting at 1.
    pub line: usize,
    /// The rendered script.
    pub text: String,
    /// Whether it is a `command`.
    pub is_check: bool,
}

/// Where the values of a file came from, and the errors found so far. Values are identified by
/// their path in the deserialized data, such as `/task/0/id`.
pub(crate) struct Source {
    pub diagnostics: RefCell<Diagnostics>,
    pub spans: BTreeMap<String, Range<usize>>,
    /// Values that were reported as missing or invalid, and hold a placeholder.
    pub invalid: BTreeSet<String>,
    /// The files that its values name and that have been read, relative to its directory.
    pub files: RefCell<BTreeSet<String>>,
    pub scripts: Vec<InlineScript>,
}

impl Source {
    /// The file's top-level table.
    pub(crate) fn root(&self) -> Table<'_> {
        Table {
            source: self,
            path: String::new(),
        }
    }

    /// Fails with all errors, if there were any.
    pub(crate) fn finish(self) -> Result<(), LoadError> {
        let found = self.diagnostics.into_inner().into_sorted();
        match found.is_empty() {
            true => Ok(()),
            false => Err(LoadError::Invalid(found)),
        }
    }
}

/// The TOML table that a value was read from.
pub struct Table<'a> {
    source: &'a Source,
    path: String,
}

impl Table<'_> {
    fn path_of(&self, key: &str) -> String {
        format!("{}/{key}", self.path)
    }

    /// The nested table `key`.
    pub fn child(&self, key: &str) -> Self {
        Self {
            source: self.source,
            path: self.path_of(key),
        }
    }

    /// The tables in the list `key`, to be zipped with the values read from them.
    pub fn children(&self, key: &str) -> impl Iterator<Item = Self> {
        (0..)
            .map(move |index| self.child(&format!("{key}/{index}")))
            .take_while(|child| self.source.spans.contains_key(&child.path))
    }

    /// The line on which the table begins, starting at 1.
    pub(crate) fn line(&self) -> usize {
        let start = self
            .source
            .spans
            .get(&self.path)
            .map_or(0, |span| span.start);
        let diagnostics = self.source.diagnostics.borrow();
        let before = diagnostics.text().get(..start).unwrap_or_default();
        before.matches('\n').count() + 1
    }

    /// Whether the author wrote `key`, as opposed to leaving it at its default.
    pub fn has(&self, key: &str) -> bool {
        self.source.spans.contains_key(&self.path_of(key))
    }

    /// False if `key` could not be read. It has been reported, and its value is a placeholder.
    pub fn is_valid(&self, key: &str) -> bool {
        let invalid = &self.source.invalid;
        !invalid.contains(&self.path) && !invalid.contains(&self.path_of(key))
    }

    /// Reports an error at the value of `key`, or at the table if `key` is empty or absent.
    /// `label` says what was expected. Errors about placeholders are dropped.
    pub fn error(&self, key: &str, code: &str, message: &str, label: &str) {
        if !self.is_valid(key) {
            return;
        }
        let spans = &self.source.spans;
        let span = spans.get(&self.path_of(key)).or(spans.get(&self.path));
        let mut diagnostics = self.source.diagnostics.borrow_mut();
        diagnostics.add(code, span.cloned().unwrap_or(0..0), message, label);
    }

    /// Notes that the lab needs `file`.
    pub(crate) fn add_file(&self, file: &str) {
        self.source.files.borrow_mut().insert(file.to_owned());
    }

    /// Reports the errors of a file that this table names.
    pub(crate) fn include(&self, errors: Diagnostics) {
        self.source.diagnostics.borrow_mut().append(errors);
    }

    /// Reports `path`, the value of `key`, unless it is absolute.
    pub fn require_absolute(&self, key: &str, path: &str) {
        if !path.starts_with('/') {
            let message = format!("`{path}` is not an absolute path");
            let label = "expected a path on the node, starting with /";
            self.error(key, "lab::path", &message, label);
        }
    }
}
