//! kubectl's view of a parsed command line, and the flags that commands share.

#[rustfmt::skip]
mod shared;

use crate::error::{Error, Outcome, fail};
use go::pflag::FlagSet;
use std::time::Duration;

pub(crate) use shared::*;

/// A parsed command line. A flag that the command doesn't have reads as empty, zero or false.
pub(crate) struct Flags {
    set: FlagSet,
    /// The positional arguments.
    pub args: Vec<String>,
    /// The number of arguments before `--`, if it was used.
    pub dash: Option<usize>,
}

impl Flags {
    /// Wraps a flag set that has parsed its command line.
    pub(crate) fn new(set: FlagSet) -> Self {
        Self {
            args: set.text_args(),
            dash: set.dash,
            set,
        }
    }

    /// Whether the flag is on the command line.
    pub(crate) fn is_given(&self, name: &str) -> bool {
        self.set.changed(name)
    }

    /// Whether `-f` names any file, or `-k` a directory. `-f ""` names none.
    pub(crate) fn has_files(&self) -> bool {
        self.has("filename") && !self.list("filename").is_empty()
            || self.has("kustomize") && !self.text("kustomize").is_empty()
    }

    /// Whether the flag is the command's own rather than a global one.
    pub(crate) fn is_own(&self, name: &str) -> bool {
        self.set.is_own(name)
    }

    /// The text of a global flag. Empty if the command's own flag of that name hides it:
    /// `create rolebinding --user` doesn't select credentials.
    pub(crate) fn global(&self, name: &str) -> &str {
        if self.is_own(name) {
            ""
        } else {
            self.text(name)
        }
    }

    /// The arguments, then the flags with their values, as `--record` stores them.
    pub(crate) fn to_command_line(&self) -> String {
        let flags = self
            .set
            .uses()
            .iter()
            .map(|(name, value)| format!("--{name}={value}"));
        let words: Vec<String> = self.args.iter().cloned().chain(flags).collect();
        words.join(" ")
    }

    /// Whether the command has the flag.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.set.by_name(name).is_some()
    }

    /// The text of a flag of any kind.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.set.text(name)
    }

    /// The value of a boolean flag.
    pub(crate) fn bool(&self, name: &str) -> bool {
        self.set.boolean(name)
    }

    /// The value of an integer flag.
    pub(crate) fn int(&self, name: &str) -> i64 {
        self.set.int(name)
    }

    /// The value of a duration flag; `None` if it is negative.
    pub(crate) fn duration(&self, name: &str) -> Option<Duration> {
        u64::try_from(self.set.duration(name))
            .ok()
            .map(Duration::from_nanos)
    }

    /// The value of `--raw`.
    ///
    /// # Errors
    /// It isn't a path or URL, or `--output` is set too.
    pub(crate) fn raw_path(&self) -> Outcome<&str> {
        match self.text("raw") {
            _ if !self.text("output").is_empty() => {
                fail("--raw and --output are mutually exclusive")
            }
            path if path.starts_with('/') || path.contains("://") => Ok(path),
            path => fail(format!(
                "--raw must be a valid URL path: parse {path:?}: invalid URI for request"
            )),
        }
    }

    /// The values of a list flag.
    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.set.list(name).iter().map(String::as_str).collect()
    }
}

/// Fails with a usage error that points to the command's help.
pub(crate) fn usage_error<T>(command: &str, message: impl std::fmt::Display) -> Outcome<T> {
    Err(Error::Message(format!(
        "{message}\nSee 'kubectl {command} -h' for help and examples"
    )))
}
