//! The API client: requests, watches, informers, work queues, events and leader election.

#![forbid(unsafe_code)]

mod access;
mod client;
mod events;
mod informer;
pub mod leader;
mod objects;
mod queue;
mod watch;

use http::StatusCode;
use serde_json::Value;

pub use access::Access;
pub use client::{Client, Patch};
pub use events::Recorder;
pub use informer::Store;
pub use queue::{Queue, work};
pub use watch::{Event, Watch};

/// The result of a request.
pub type Result<T> = std::result::Result<T, Error>;

/// Why a request came to nothing.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The kubeconfig, or a file that it names, can't be used.
    #[error("{file}: {reason}")]
    Config { file: String, reason: String },
    /// There is no connection to the server, in Go's words (see the room `gowords`).
    #[error("{why}")]
    Unreachable {
        /// Host and port.
        address: String,
        /// `dial tcp 10.0.0.1:6443: connect: connection refused`
        why: String,
    },
    /// The connection broke, or what came over it makes no sense.
    #[error("{0}")]
    Connection(String),
    /// The server refused; with its Status object, if it sent one.
    #[error("{}", refusal(*code, status))]
    Status {
        code: StatusCode,
        status: Box<Value>,
    },
}

fn refusal(code: StatusCode, status: &Value) -> String {
    match status["message"].as_str() {
        Some(message) => message.to_owned(),
        None => format!("the server answered {code}"),
    }
}

impl Error {
    /// The HTTP status, if the server answered.
    pub fn code(&self) -> Option<StatusCode> {
        match self {
            Self::Status { code, .. } => Some(*code),
            _ => None,
        }
    }

    pub fn is_not_found(&self) -> bool {
        self.code() == Some(StatusCode::NOT_FOUND)
    }

    /// Whether the request was refused because the namespace is being deleted.
    pub fn is_terminating(&self) -> bool {
        self.code() == Some(StatusCode::FORBIDDEN) && self.to_string().contains("being terminated")
    }

    pub fn is_conflict(&self) -> bool {
        self.code() == Some(StatusCode::CONFLICT)
    }

    /// The watch's revision is no longer known; list again.
    pub fn is_gone(&self) -> bool {
        self.code() == Some(StatusCode::GONE)
    }
}
