//! Logging in etcd 3.5's format (zap's JSON encoder, `client/pkg/logutil/zap.go`).
//!
//! Each line is a JSON object: `level`, `ts`, optionally `logger`, `caller`, `msg`, then the fields
//! in the order in which they were given. `caller` is the source location of the same message in
//! etcd 3.5.16, because that is what an operator looks up.
//!
//! The sink is global, since a process runs one member and every task needs to log. Until
//! [`install`] is called, `warn` and above go to standard error.

mod console;
mod journal;
mod raft;
mod request;

use std::{
    fmt,
    fs::{File, OpenOptions},
    io::{self, Write},
    path::PathBuf,
    sync::{
        OnceLock,
        atomic::{AtomicU8, Ordering},
    },
};

use parking_lot::Mutex;
use serde::Serialize;
use serde_json::Value;

pub use console::use_console_format;
pub use logfile::Rotation;
pub use raft::{leader_changed, raft_logger};
pub(crate) use request::{applied, read_range, read_txn};

/// Log severity, in zap's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Level {
    /// Detail for developers.
    Debug,
    /// Normal operation.
    Info,
    /// Something an operator should look at.
    Warn,
    /// Something failed.
    Error,
    /// A condition on which etcd panics.
    Panic,
    /// Written just before the process exits.
    Fatal,
}

impl Level {
    /// The level's name in log lines and in `--log-level`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
            Self::Panic => "panic",
            Self::Fatal => "fatal",
        }
    }

    /// Parses a `--log-level` value; `None` if zap wouldn't accept it.
    #[must_use]
    pub fn parse(word: &str) -> Option<Self> {
        Some(match word {
            "debug" | "DEBUG" => Self::Debug,
            "info" | "INFO" | "" => Self::Info,
            "warn" | "WARN" => Self::Warn,
            "error" | "ERROR" => Self::Error,
            "panic" | "PANIC" | "dpanic" | "DPANIC" => Self::Panic,
            "fatal" | "FATAL" => Self::Fatal,
            _ => return None,
        })
    }
}

/// Where lines go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Standard error (`default`, `stderr`).
    Stderr,
    /// Standard output (`stdout`).
    Stdout,
    /// Appended to a file, which is created if necessary.
    File(PathBuf),
    /// The same, with `--enable-log-rotation`.
    Rotated(PathBuf, Rotation),
    /// systemd's journal, or standard error if that can't be reached (`systemd/journal`).
    Journal,
    /// Thrown away (`/dev/null`).
    Nowhere,
}

enum Sink {
    Stderr,
    Stdout,
    File(File),
    Rotated(logfile::RotatingFile),
    Journal,
}

struct Installed {
    sinks: Vec<Sink>,
}

static LEVEL: AtomicU8 = AtomicU8::new(Level::Warn as u8);
static SINKS: OnceLock<Mutex<Installed>> = OnceLock::new();

fn sinks() -> &'static Mutex<Installed> {
    SINKS.get_or_init(|| {
        Mutex::new(Installed {
            sinks: vec![Sink::Stderr],
        })
    })
}

/// Sends all further lines of at least `level` to every one of `outputs`.
///
/// # Errors
/// The error of the operating system, with the path, when a log file cannot be
/// opened for appending.
pub fn install(level: Level, outputs: &[Output]) -> io::Result<()> {
    let mut opened = Vec::new();
    for output in outputs {
        match output {
            Output::Stderr => opened.push(Sink::Stderr),
            Output::Stdout => opened.push(Sink::Stdout),
            Output::Nowhere => {}
            Output::Journal => opened.push(Sink::Journal),
            Output::Rotated(path, rotation) => {
                opened.push(Sink::Rotated(logfile::RotatingFile::open(path, *rotation)?));
            }
            Output::File(path) => {
                let file = OpenOptions::new()
                    .create(true)
                    .append(true)
                    .open(path)
                    .map_err(|error| {
                        // zap's message for this error.
                        io::Error::new(
                            error.kind(),
                            format!(
                                "open sink {:?}: open {}: {}",
                                path.display().to_string(),
                                path.display(),
                                go::errno(&error)
                            ),
                        )
                    })?;
                opened.push(Sink::File(file));
            }
        }
    }
    sinks().lock().sinks = opened;
    LEVEL.store(level as u8, Ordering::Relaxed);
    Ok(())
}

/// Whether a line of this level would be written; saves building it.
#[must_use]
pub fn enabled(level: Level) -> bool {
    #[cfg(test)]
    if crate::testing::executor::active() {
        return crate::testing::executor::tracing() && level as u8 >= Level::Info as u8;
    }
    level as u8 >= LEVEL.load(Ordering::Relaxed)
}

/// Converts a field to JSON. If serialisation fails, the error text is used instead, so logging
/// never fails.
pub fn field(value: impl Serialize) -> Value {
    serde_json::to_value(value).unwrap_or_else(|error| Value::String(error.to_string()))
}

/// A field's value in the logging macros. They pass trait objects, so that the conversion is
/// compiled once for each type, and not for each message.
pub trait FieldValue {
    /// Converts the value as [`field`] does.
    fn to_json(&self) -> Value;
}

impl<T: Serialize> FieldValue for T {
    fn to_json(&self) -> Value {
        field(self)
    }
}

/// Writes one line for the logging macros.
pub fn write_fields(level: Level, caller: &str, message: &str, fields: &[(&str, &dyn FieldValue)]) {
    let fields = Vec::from_iter(fields.iter().map(|(key, value)| (*key, value.to_json())));
    write(level, None, caller, message, &fields);
}

/// Writes one line. Prefer the macros [`crate::debug!`], [`crate::info!`],
/// [`crate::warn!`] and [`crate::error!`].
///
/// Write errors are ignored, since there is nowhere to report them.
pub fn write(
    level: Level,
    logger: Option<&str>,
    caller: &str,
    message: &str,
    fields: &[(&str, Value)],
) {
    if !enabled(level) {
        return;
    }
    let render = if console::is_enabled() {
        console::render
    } else {
        render
    };
    #[cfg(test)]
    if crate::testing::executor::active() {
        return crate::testing::executor::trace(format_args!("{message} {fields:?}"));
    }
    let line = render(&now(), level, logger, caller, message, fields);
    let mut installed = sinks().lock();
    for sink in &mut installed.sinks {
        let _ = match sink {
            Sink::Stderr => io::stderr().lock().write_all(line.as_bytes()),
            Sink::Stdout => {
                let mut out = io::stdout().lock();
                out.write_all(line.as_bytes()).and_then(|()| out.flush())
            }
            Sink::Rotated(file) => file.write(line.as_bytes()),
            Sink::Journal => journal::send(level, caller, &line)
                .or_else(|_| io::stderr().write_all(line.as_bytes())),
            Sink::File(file) => file.write_all(line.as_bytes()),
        };
    }
}

/// Formats one line, including the newline. Pure, so that the format can be tested.
#[must_use]
pub fn render(
    ts: &str,
    level: Level,
    logger: Option<&str>,
    caller: &str,
    message: &str,
    fields: &[(&str, Value)],
) -> String {
    use fmt::Write as _;
    let quoted = |text: &str| Value::String(text.to_owned()).to_string();
    let mut line = String::with_capacity(160);
    // Writing to a string does not fail.
    let _ = write!(
        line,
        "{{\"level\":\"{}\",\"ts\":{}",
        level.name(),
        quoted(ts)
    );
    if let Some(logger) = logger {
        let _ = write!(line, ",\"logger\":{}", quoted(logger));
    }
    let _ = write!(
        line,
        ",\"caller\":{},\"msg\":{}",
        quoted(caller),
        quoted(message)
    );
    for (key, value) in fields {
        let _ = write!(line, ",{}:{}", quoted(key), value);
    }
    line.push_str("}\n");
    line
}

/// The current time in Go's layout `2006-01-02T15:04:05.000000Z0700`.
fn now() -> String {
    let zoned = jiff::Zoned::now();
    let offset = if zoned.offset().is_zero() { "Z" } else { "%z" };
    zoned
        .strftime(&format!("%Y-%m-%dT%H:%M:%S%.6f{offset}"))
        .to_string()
}

/// Writes a line at a level: `caller`, message, then `"key" => value` pairs.
#[macro_export]
macro_rules! log_line {
    ($level:expr, $caller:expr, $message:expr $(, $key:literal => $value:expr)* $(,)?) => {
        if $crate::log::enabled($level) {
            $crate::log::write_fields($level, $caller, ::core::convert::AsRef::<str>::as_ref(&$message), &[$(($key, &&$value)),*]);
        }
    };
}
/// Logs at debug level.
#[macro_export]
macro_rules! debug { ($($rest:tt)*) => { $crate::log_line!($crate::log::Level::Debug, $($rest)*) }; }
/// Logs at info level.
#[macro_export]
macro_rules! info { ($($rest:tt)*) => { $crate::log_line!($crate::log::Level::Info, $($rest)*) }; }
/// Logs at warn level.
#[macro_export]
macro_rules! warn { ($($rest:tt)*) => { $crate::log_line!($crate::log::Level::Warn, $($rest)*) }; }
/// Logs at error level.
#[macro_export]
macro_rules! error { ($($rest:tt)*) => { $crate::log_line!($crate::log::Level::Error, $($rest)*) }; }

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_zaps_format() {
        let fields = [
            ("args", field(["etcd", "--name"])),
            ("n", field(3_u64)),
            ("took", field("647.14µs")),
        ];
        assert_eq!(
            render(
                "2026-01-15T01:08:36.065703-0500",
                Level::Info,
                None,
                "etcdmain/etcd.go:73",
                "Running: ",
                &fields
            ),
            "{\"level\":\"info\",\"ts\":\"2026-01-15T01:08:36.065703-0500\",\"caller\":\"etcdmain/etcd.go:73\",\"msg\":\"Running: \",\"args\":[\"etcd\",\"--name\"],\"n\":3,\"took\":\"647.14µs\"}\n"
        );
        let line = render("t", Level::Warn, Some("raft"), "c", "a \"b\"\n", &[]);
        assert_eq!(
            line,
            "{\"level\":\"warn\",\"ts\":\"t\",\"logger\":\"raft\",\"caller\":\"c\",\"msg\":\"a \\\"b\\\"\\n\"}\n"
        );
    }

    #[test]
    fn the_time_has_six_digits_and_a_zone() {
        let text = now();
        let (_, fraction) = text.split_once('.').expect("a fraction of a second");
        assert!(fraction.ends_with('Z') || fraction.len() == 11, "{text}");
    }

    #[test]
    fn levels_are_read_back_from_their_names() {
        for level in [
            Level::Debug,
            Level::Info,
            Level::Warn,
            Level::Error,
            Level::Panic,
            Level::Fatal,
        ] {
            assert_eq!(Level::parse(level.name()), Some(level));
        }
        assert_eq!(Level::parse("loud"), None);
    }
}
