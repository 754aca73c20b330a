//! Prints errors.

pub use engine::error::{Error, status};
use lab_format::LoadError;

use crate::{diagnostic, page::Page, paint::Paint};

/// Prints `error` to standard error, with source snippets for errors in a lab file.
pub fn show(error: &Error) {
    if let Error::Load(LoadError::Mistakes(mistakes)) = error {
        for mistake in mistakes {
            eprintln!("{}\n", diagnostic::render(mistake, Paint::for_stderr()));
        }
    }
    tell(&error.to_string());
}

/// Prints an error message to standard error. Only the first line is wrapped, because the rest is
/// another program's output.
pub fn tell(trouble: &str) {
    let text = format!("kubedrill: {trouble}");
    let (first, rest) = text.split_once('\n').unwrap_or((text.as_str(), ""));
    eprintln!("{}", Page::for_stderr().hang("", "", first));
    if !rest.is_empty() {
        eprintln!("{rest}");
    }
}
