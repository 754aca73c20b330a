//! Errors, and how kubectl prints them.
//!
//! Reference: `kubectl/pkg/cmd/util/helpers.go` (`checkErr`) of Kubernetes 1.37.

use go::quote;
use kube_api::object::{list, text};
use serde_json::Value;
use thiserror::Error;

/// A command's failure.
#[derive(Debug, Error)]
pub(crate) enum Error {
    /// The API server answered with a `Status`.
    #[error("{}", text(.0, "message"))]
    Status(Value),
    /// Nothing listens at the server's address (`host:port`).
    #[error("dial tcp {}: connect: connection refused", .0.replace("localhost:", "127.0.0.1:"))]
    Refused(String),
    /// The server could not be reached, or not be trusted.
    #[error("{0}")]
    Connect(String),
    /// A connection error, prefixed with the request: `Get "https://…"`.
    #[error("{0}: {1}")]
    Unreached(String, Box<Error>),
    /// A wait ran out of time.
    #[error("timed out waiting for the condition")]
    TimedOut,
    /// Anything else: printed after `error: `.
    #[error("{0}")]
    Message(String),
    /// Printed as it is, without `error: `.
    #[error("{0}")]
    Verbatim(String),
    /// Several failures, one per line.
    #[error("[{}]", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))]
    Many(Vec<Error>),
    /// Exit silently with this status.
    #[error("exit")]
    Exit(u8),
    /// A command in a container ended with this status.
    #[error("command terminated with exit code {0}")]
    Command(u8),
    /// Standard output or a file could not be written or read.
    #[error("{0}")]
    Io(#[from] std::io::Error),
}

/// The outcome of a command or a part of one.
pub(crate) type Outcome<T = ()> = Result<T, Error>;

/// A failure with a message of its own.
pub(crate) fn fail<T>(message: impl Into<String>) -> Outcome<T> {
    Err(Error::Message(message.into()))
}

impl From<go::strconv::ParseError> for Error {
    fn from(e: go::strconv::ParseError) -> Self {
        Self::Message(e.to_string())
    }
}

impl From<go::yaml::YamlError> for Error {
    fn from(e: go::yaml::YamlError) -> Self {
        Self::Message(e.to_string())
    }
}

impl From<kube_api::jsonpath::JsonPathError> for Error {
    fn from(e: kube_api::jsonpath::JsonPathError) -> Self {
        Self::Message(e.to_string())
    }
}

impl From<kube_api::kubeconfig::KubeconfigError> for Error {
    fn from(e: kube_api::kubeconfig::KubeconfigError) -> Self {
        match e {
            kube_api::kubeconfig::KubeconfigError::NoContext(name) => Self::Verbatim(format!(
                "Error in configuration: context was not found for specified context: {name}"
            )),
            other => Self::Message(other.to_string()),
        }
    }
}

impl From<kube_client::Error> for Error {
    fn from(e: kube_client::Error) -> Self {
        match e {
            kube_client::Error::Status { status, .. } => Self::Status(status),
            kube_client::Error::NoResponse { request, cause } => {
                Self::Unreached(request, Box::new(Self::Connect(cause.to_string())))
            }
            kube_client::Error::Interrupted(cause) => Self::Connect(cause.to_string()),
            other => Self::Message(other.to_string()),
        }
    }
}

impl Error {
    /// Combines errors: none is success, and a single one is returned as is.
    pub(crate) fn collect(mut errors: Vec<Error>) -> Outcome {
        match errors.len() {
            0 => Ok(()),
            1 => Err(errors.remove(0)),
            _ => Err(Self::Many(errors)),
        }
    }

    /// The `reason` of a `Status`, otherwise empty.
    pub(crate) fn reason(&self) -> &str {
        match self {
            Self::Status(status) => text(status, "reason"),
            _ => "",
        }
    }

    /// Whether the server says that the object does not exist.
    pub(crate) fn is_not_found(&self) -> bool {
        self.reason() == "NotFound"
    }

    /// Whether the server reported a conflict.
    pub(crate) fn is_conflict(&self) -> bool {
        self.reason() == "Conflict"
    }

    /// The same error, printed without `error: `.
    #[must_use]
    pub(crate) fn unprefixed(self) -> Self {
        match self {
            Self::Message(text) => Self::Verbatim(text),
            other => other,
        }
    }

    /// Prefixes the message, like error wrapping in Go.
    #[must_use]
    pub(crate) fn context(self, prefix: &str) -> Self {
        Self::Message(format!("{prefix} {self}"))
    }

    /// `error when creating "FILE": …`; nothing changes without a source.
    #[must_use]
    pub(crate) fn with_source(self, doing: &str, source: &str) -> Self {
        if source.is_empty() {
            return self;
        }
        match self {
            Self::Status(mut status) => {
                let message = text(&status, "message").to_owned();
                let quoted = quote(source);
                status["message"] = Value::from(format!("error when {doing} {quoted}: {message}"));
                Self::Status(status)
            }
            other => Self::Message(format!("error when {doing} {}: {other}", quote(source))),
        }
    }

    /// What stderr gets, and the exit status.
    pub(crate) fn report(&self) -> (String, u8) {
        match self {
            Self::Exit(code) => (String::new(), *code),
            Self::Command(code) => (self.to_string(), *code),
            Self::Status(status) if text(status, "reason") == "Invalid" => (invalid(status), 1),
            Self::Many(errors) => {
                let lines: Vec<String> = errors
                    .iter()
                    .map(|e| match e {
                        Self::Many(_) => e.report().0,
                        _ => e.standard_message().unwrap_or_else(|| e.to_string()),
                    })
                    .collect();
                (lines.join("\n"), 1)
            }
            Self::Verbatim(text) => (text.clone(), 1),
            other => {
                let message = other.standard_message();
                (message.unwrap_or_else(|| format!("error: {other}")), 1)
            }
        }
    }

    /// kubectl's standard message for an API or connection error.
    fn standard_message(&self) -> Option<String> {
        match self {
            Self::Status(status) => {
                let message = text(status, "message");
                Some(match text(status, "reason") {
                    "Unauthorized" => {
                        format!("error: You must be logged in to the server ({message})")
                    }
                    "" => format!("Error from server: {message}"),
                    reason => format!("Error from server ({reason}): {message}"),
                })
            }
            Self::Refused(host) => Some(format!(
                "The connection to the server {host} was refused - did you specify the right host or port?"
            )),
            Self::Connect(why) => Some(format!("Unable to connect to the server: {why}")),
            Self::Unreached(_, why) => why.standard_message(),
            _ => None,
        }
    }
}

fn invalid(status: &Value) -> String {
    let message = text(status, "message");
    let details = &status["details"];
    if details.is_null() {
        return if message.is_empty() {
            "The request is invalid".to_owned()
        } else {
            format!("The request is invalid: {message}")
        };
    }
    let (kind, name) = (text(details, "kind"), text(details, "name"));
    let mut causes: Vec<String> = Vec::new();
    for cause in list(details, "causes") {
        let line = format!("{}: {}", text(cause, "field"), text(cause, "message"));
        if !causes.contains(&line) {
            causes.push(line);
        }
    }
    let subject = if !kind.is_empty() || !name.is_empty() {
        format!("The {kind} {} is invalid", quote(name))
    } else if !message.is_empty() && causes.is_empty() {
        format!("The request is invalid: {message}")
    } else {
        "The request is invalid".to_owned()
    };
    match causes.as_slice() {
        [] => subject,
        [one] => format!("{subject}: {one}\n"),
        many => {
            let lines: String = many.iter().map(|cause| format!("* {cause}\n")).collect();
            format!("{subject}: \n{lines}")
        }
    }
}
