//! What an import could not carry over.

use std::fmt;

use grade::verdict::escape_controls;
use serde::Serialize;

/// What a [`Note`] is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A file that was not copied.
    File,
    /// A machine that differs from Killercoda's.
    Backend,
    /// A step without a verifier.
    Ungraded,
    /// A program or a feature that nodes lack.
    Program,
    /// An address that nodes can't reach.
    Url,
    /// A container image that isn't built in.
    Image,
    /// A script that runs at another time or in another shell.
    Setup,
    /// How verifiers run.
    Grading,
    /// A solution that is missing or untested.
    Solution,
    /// Markdown that a terminal can't show.
    Text,
    /// A field of `index.json` without a counterpart.
    Field,
}

/// One thing that is missing from the lab, or works differently there.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Note {
    /// The category of the difference.
    pub kind: Kind,
    /// The scenario's file that it is about.
    pub file: String,
    /// One line without control characters.
    pub message: String,
}

impl Note {
    pub(crate) fn new(kind: Kind, file: &str, message: &str) -> Self {
        Self {
            kind,
            file: escape_controls(format!("{file:.200}")),
            message: escape_controls(format!("{message:.500}")),
        }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}: {}", self.file, self.message)
    }
}
