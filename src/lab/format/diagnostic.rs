//! Errors in lab files, each with its position and what was expected.

use std::{fmt, io, ops::Range, path::PathBuf, sync::Arc};

/// Why a lab, a pack or `order.toml` could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file doesn't exist, or can't be read.
    #[error("could not read {}: {source}", path.display())]
    Missing {
        /// The file that was to be loaded.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// All errors in the file, in order. Never empty.
    #[error("{} {} in {}", .0.len(), if .0.len() == 1 { "error" } else { "errors" }, .0.first().map_or("", |first| first.file()))]
    Invalid(Vec<Diagnostic>),
}

/// One error in a file.
#[derive(Debug, Clone)]
pub struct Diagnostic {
    /// The stable name of the rule, such as `lab::unknown-key`.
    pub code: String,
    /// What is wrong, in one sentence.
    pub message: String,
    /// Byte range in the source; an empty range points between two characters.
    pub span: Range<usize>,
    /// Shown under the span: what was found or expected there.
    pub label: String,
    /// Further advice, if any.
    pub help: Option<String>,
    source: Arc<Source>,
}

/// A file's name, as given, and its contents.
#[derive(Debug)]
struct Source {
    file: String,
    text: String,
}

impl Diagnostic {
    /// The line number, starting at 1.
    pub fn line(&self) -> usize {
        let text = self.text();
        let end = self.span.start.min(text.len());
        text.as_bytes()[..end]
            .iter()
            .filter(|b| **b == b'\n')
            .count()
            + 1
    }

    /// Name of the file as it was given.
    pub fn file(&self) -> &str {
        &self.source.file
    }

    /// The text that the span points into.
    pub fn text(&self) -> &str {
        &self.source.text
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Diagnostic {}

/// Collects the errors of one file, so that all can be shown at once.
#[derive(Debug)]
pub struct Diagnostics {
    source: Arc<Source>,
    found: Vec<Diagnostic>,
}

impl Diagnostics {
    /// Starts an empty list for `text`. Messages refer to it as `file`.
    pub fn new(file: &str, text: &str) -> Self {
        let source = Source {
            file: file.to_owned(),
            text: text.to_owned(),
        };
        Self {
            source: Arc::new(source),
            found: Vec::new(),
        }
    }

    /// Adds an error at `span`.
    pub fn add(
        &mut self,
        code: &str,
        span: Range<usize>,
        message: impl Into<String>,
        label: impl Into<String>,
    ) -> &mut Diagnostic {
        self.found.push(Diagnostic {
            code: code.to_owned(),
            message: message.into(),
            span,
            label: label.into(),
            help: None,
            source: Arc::clone(&self.source),
        });
        self.found.last_mut().expect("one was pushed just now")
    }

    /// Adds the errors of another file.
    pub fn append(&mut self, other: Self) {
        self.found.extend(other.into_sorted());
    }

    /// The text that the spans point into.
    pub fn text(&self) -> &str {
        &self.source.text
    }

    /// The file's name, as given.
    pub fn file(&self) -> &str {
        &self.source.file
    }

    /// The first hundred errors, sorted by position. Those of other files come last.
    pub fn into_sorted(mut self) -> Vec<Diagnostic> {
        let own = &self.source.file;
        self.found.sort_by_cached_key(|d| {
            let other = (d.file() != own).then(|| d.file().to_owned());
            (other, d.span.start, d.span.end)
        });
        self.found.truncate(100);
        self.found
    }
}

/// The entry of `known` closest to `word`, if `word` could be a typo for it.
pub fn nearest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    known
        .iter()
        .filter(|candidate| word.len() <= 4 * (candidate.len() + 1))
        .map(|candidate| (strsim::levenshtein(word, candidate), *candidate))
        .filter(|(steps, candidate)| *steps <= 1 + candidate.len() / 4)
        .min()
        .map(|(_, candidate)| candidate)
}

/// Suggests the closest of `known` for a misspelt word, or returns `otherwise` if none is close.
pub fn did_you_mean(word: &str, known: &[&str], otherwise: &str) -> String {
    match nearest(word, known) {
        Some(near) => format!("did you mean `{near}`?"),
        None => otherwise.to_owned(),
    }
}

/// Joins words with commas, each in backticks.
pub(crate) fn list(words: &[&str]) -> String {
    let quoted: Vec<String> = words.iter().map(|word| format!("`{word}`")).collect();
    quoted.join(", ")
}
