//! Errors, log lines and output formats.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};

use jiff::Timestamp;
use owo_colors::{AnsiColors, OwoColorize as _};
use serde_json::{Value, json};

use crate::args::Args;

pub(crate) const CLEAR_SCREEN: &str = "\x1b[2J\x1b[H";

pub(crate) enum Error {
    /// Logged, with exit status 1.
    Failed(String),
    /// An exit status, and a message that is printed as is.
    Exit(u8, String),
    /// Arguments are missing. crictl prints the command's help and succeeds.
    Help,
}

pub(crate) type Result<T = ()> = std::result::Result<T, Error>;

impl<S: Into<String>> From<S> for Error {
    fn from(message: S) -> Self {
        Self::Failed(message.into())
    }
}

pub(crate) trait Context<T> {
    /// Prefixes an error's message, like error wrapping in Go.
    fn context(self, prefix: &str) -> Result<T>;
}

impl<T, E: Into<Error>> Context<T> for std::result::Result<T, E> {
    fn context(self, prefix: &str) -> Result<T> {
        self.map_err(|error| match error.into() {
            Error::Failed(message) => format!("{prefix}: {message}").into(),
            other => other,
        })
    }
}

/// Runs `action` for every ID, and then reports all failures.
pub(crate) fn for_each(ids: &[String], action: &dyn Fn(&str) -> Result) -> Result {
    let mut failures = Vec::new();
    for id in ids {
        match action(id) {
            Err(Error::Failed(message)) => failures.push(message),
            other => other?,
        }
    }
    if failures.is_empty() {
        Ok(())
    } else {
        Err(failures.join("\n").into())
    }
}

/// Like [`for_each`], for `rm`, `rmp` and `rmi`.
pub(crate) fn remove_each(
    args: &Args,
    plural: &str,
    ids: &[String],
    remove: &dyn Fn(&str) -> Result,
) -> Result {
    match ids {
        [] if args.has("all") || args.has("prune") => {
            log("info", &format!("No {plural} to remove"))
        }
        [] => return Err(Error::Help),
        _ => {}
    }
    for_each(ids, remove)
}

/// Logs like logrus, whose format depends on whether standard error is a terminal.
pub(crate) fn log(level: &str, message: &str) {
    if !io::stderr().is_terminal() {
        return eprintln!(
            "time=\"{:.0}\" level={level} msg={}",
            Timestamp::now(),
            go::quote(message)
        );
    }
    let colour = match level {
        "info" => AnsiColors::Cyan,
        "warning" => AnsiColors::Yellow,
        _ => AnsiColors::Red,
    };
    eprintln!(
        "{}[0000] {message}",
        level[..4].to_uppercase().color(colour)
    );
}

pub(crate) fn print(text: &str) -> Result {
    write(&mut io::stdout(), text.as_bytes())
}

/// Exits if the pipe is closed, as SIGPIPE would.
pub(crate) fn write(stream: &mut dyn io::Write, data: &[u8]) -> Result {
    match stream.write_all(data).and_then(|()| stream.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => std::process::exit(141),
        outcome => outcome.map_err(|error| go::errno(&error)).context("write"),
    }
}

/// A CRI timestamp in RFC 3339; 0 is Go's zero time.
pub(crate) fn time(unix_nanos: i64) -> String {
    match Timestamp::from_nanosecond(unix_nanos.into()) {
        Ok(time) if unix_nanos != 0 => time.to_string(),
        _ => "0001-01-01T00:00:00Z".to_owned(),
    }
}

/// The sections `Labels:` and `Annotations:`, each omitted if empty.
pub(crate) fn metadata(
    labels: &BTreeMap<String, String>,
    annotations: &BTreeMap<String, String>,
) -> String {
    let mut text = String::new();
    for (heading, map) in [("Labels:\n", labels), ("Annotations:\n", annotations)] {
        if !map.is_empty() {
            text += heading;
            text.extend(
                map.iter()
                    .map(|(key, value)| format!("\t{key} -> {value}\n")),
            );
        }
    }
    text
}

/// Prints a list as JSON or YAML; `None` if `-o` asks for a table.
pub(crate) fn structured(args: &Args, json: &dyn Fn() -> String) -> Option<Result> {
    Some(match args.text("output") {
        "" | "table" => return None,
        "json" => print(&(json() + "\n")),
        "yaml" => print(&(go::yaml::to_string(&json().parse().unwrap_or_default()) + "\n")),
        other => Err(format!("unsupported output format {other:?}").into()),
    })
}

/// What an `inspect` command shows of one object.
#[derive(Default)]
pub(crate) struct Details {
    pub status: Value,
    /// The runtime's verbose information, usually JSON.
    pub info: BTreeMap<String, String>,
    /// The text for `-o table`.
    pub table: String,
}

impl Details {
    pub(crate) fn to_json(&self) -> Value {
        let mut object = json!({ "status": self.status });
        for (key, text) in &self.info {
            let parsed = text.parse().ok().filter(Value::is_object);
            object[key] = parsed.unwrap_or_else(|| text.trim_matches('"').into());
        }
        object
    }
}

pub(crate) fn inspect(
    args: &Args,
    ids: &[String],
    fetch: &dyn Fn(&str) -> Result<Details>,
) -> Result {
    if ids.is_empty() {
        log("error", "No IDs provided or nothing found per filter");
        return Err(Error::Help);
    }
    let mut objects = Vec::new();
    for id in ids {
        let details = fetch(id)?;
        match args.text("output") {
            "table" if args.has("quiet") => print(&details.table)?,
            "table" => print(&format!(
                "{}Info: {}\n",
                details.table,
                go::fmt::verb_v(&json!(details.info))
            ))?,
            _ => objects.push(details.to_json()),
        }
    }
    match &objects[..] {
        [] => Ok(()),
        [only] => document(args, only),
        _ => document(args, &objects.into()),
    }
}

/// Prints a status as JSON or YAML, or through a template.
pub(crate) fn document(args: &Args, value: &Value) -> Result {
    let text = match args.text("output") {
        "" | "json" => go::json::indented(value, "  ").trim_end().to_owned(),
        "yaml" => go::yaml::to_string(value),
        "go-template" => render(args.text("template"), value).context("execute template")?,
        other => return Err(format!("unsupported format: {other:?}").into()),
    };
    print(&(text + "\n"))
}

fn render(template: &str, value: &Value) -> Result<String> {
    let template = go::template::Template::parse(template)
        .map_err(|error| format!("failed to generate go-template: {error}"))?;
    let mut text = String::new();
    template
        .render(value, false, &mut text)
        .map_err(|error| format!("failed to template data: {error}"))?;
    Ok(text)
}
