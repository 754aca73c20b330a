//! The flags of `etcd`, its environment variables and its configuration file.

mod advertise;
mod file;
mod gates;
mod help;
mod logging;
mod minors;
mod options;
mod parse;
mod table;
pub(crate) mod url;

#[cfg(test)]
mod tests;

pub(crate) use file::parse as parse_file;
pub(crate) use help::{USAGE, help};
pub(crate) use logging::logging;
pub(crate) use minors::translate;
pub(crate) use options::{Discovery, Options};

pub(crate) use parse::{Action, EnvNote, ParseError, Values, command_line, environment};

/// Why the settings were refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Invalid {
    /// etcd logs this mistake a second time.
    #[error("--advertise-client-urls is required when --listen-client-urls is set explicitly")]
    NoAdvertiseUrls,
    #[error("{0}")]
    Other(String),
}

impl From<String> for Invalid {
    fn from(message: String) -> Self {
        Self::Other(message)
    }
}
