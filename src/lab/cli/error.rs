//! Prints errors.

pub(crate) use engine::error::{Error, status};
use lab_format::LoadError;

use crate::{diagnostic, page::Page, paint::Paint};

/// Prints `error` to standard error, with source snippets for errors in a lab file.
pub(crate) fn show(error: &Error) {
    if let Error::Load(LoadError::Invalid(mistakes)) = error {
        for mistake in mistakes {
            eprintln!("{}\n", diagnostic::render(mistake, Paint::for_stderr()));
        }
    }
    print_message(&error.to_string());
}

/// Prints an error message to standard error. Only the first line is wrapped, because the rest is
/// another program's output.
pub(crate) fn print_message(message: &str) {
    let text = format!("kubedrill: {message}");
    let (first, rest) = text.split_once('\n').unwrap_or((text.as_str(), ""));
    eprintln!("{}", Page::for_stderr().wrap_hanging("", "", first));
    if !rest.is_empty() {
        eprintln!("{rest}");
    }
}
