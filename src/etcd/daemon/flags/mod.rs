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
pub mod url;

#[cfg(test)]
mod tests;

pub(crate) use file::parse as parse_file;
pub use help::{USAGE, help};
pub(crate) use logging::logging;
pub use minors::translate;
pub use options::{Discovery, Options};

pub use parse::{Action, EnvNote, ParseError, Values, command_line, environment};
