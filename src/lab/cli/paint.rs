//! Optional colour. No output depends on it for its meaning.

use std::{env, io::IsTerminal};

use owo_colors::Style;

/// Whether and how to colour.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Paint {
    pub on: bool,
}

impl Paint {
    /// Colours if standard output is a terminal and NO_COLOR is unset or empty.
    pub(crate) fn for_stdout() -> Self {
        Self::on_terminal(std::io::stdout().is_terminal())
    }

    /// Like [`Self::for_stdout`], for standard error.
    pub(crate) fn for_stderr() -> Self {
        Self::on_terminal(std::io::stderr().is_terminal())
    }

    fn on_terminal(is_terminal: bool) -> Self {
        Self {
            on: is_terminal && env::var_os("NO_COLOR").is_none_or(|value| value.is_empty()),
        }
    }

    fn with(self, style: Style, text: &str) -> String {
        if self.on {
            style.style(text).to_string()
        } else {
            text.to_owned()
        }
    }

    pub(crate) fn bold(self, text: &str) -> String {
        self.with(Style::new().bold(), text)
    }

    pub(crate) fn dim(self, text: &str) -> String {
        self.with(Style::new().dimmed(), text)
    }

    pub(crate) fn green(self, text: &str) -> String {
        self.with(Style::new().green(), text)
    }

    pub(crate) fn red(self, text: &str) -> String {
        self.with(Style::new().red(), text)
    }

    pub(crate) fn yellow(self, text: &str) -> String {
        self.with(Style::new().yellow(), text)
    }
}
