//! Errors, with client-go's messages.

use http::StatusCode;
use serde_json::{Value, json};

/// The result of a request.
pub type Result<T> = std::result::Result<T, Error>;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The configuration, or a file that it names, cannot be used.
    #[error("{0}")]
    Config(String),
    /// There was no response. `request` reads `Get "https://…"`.
    #[error("{request}: {cause}")]
    NoResponse {
        /// The method and the URL.
        request: String,
        /// Why the connection failed.
        cause: net::Error,
    },
    /// The connection broke during the response.
    #[error(transparent)]
    Interrupted(#[from] net::Error),
    /// The timeout expired during the response.
    #[error(
        "context deadline exceeded (Client.Timeout or context cancellation while reading body)"
    )]
    TimedOut,
    /// The request cannot be encoded, or the response cannot be decoded.
    #[error("{0}")]
    Malformed(String),
    /// The server reported a failure. `status` is a `Status` object.
    #[error("{}", status["message"].as_str().unwrap_or(code.as_str()))]
    Status {
        /// The HTTP status.
        code: StatusCode,
        /// The server's reason, message and details.
        status: Value,
    },
}

impl Error {
    /// The HTTP status, if the server answered.
    pub fn code(&self) -> Option<StatusCode> {
        match self {
            Self::Status { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Whether the server answered with status 404.
    pub fn is_not_found(&self) -> bool {
        self.code() == Some(StatusCode::NOT_FOUND)
    }

    /// Whether the request was refused because the namespace is being deleted.
    pub fn is_terminating(&self) -> bool {
        let Self::Status { status, .. } = self else {
            return false;
        };
        let mut causes = kube_api::object::list(status, "details.causes").iter();
        causes.any(|cause| cause["reason"] == "NamespaceTerminating")
    }

    /// Whether the server answered with status 409: the object has changed, or already exists.
    pub fn is_conflict(&self) -> bool {
        self.code() == Some(StatusCode::CONFLICT)
    }

    /// Whether the object has changed or disappeared since it was read.
    pub fn is_stale(&self) -> bool {
        self.is_not_found() || self.is_conflict()
    }

    /// Whether the server didn't answer, or failed through no fault of the request.
    pub fn is_temporary(&self) -> bool {
        self.code().is_none_or(|code| code.is_server_error())
    }
}

/// A failed response as an error: the server's `Status`, or one made from the HTTP status as
/// client-go does (`apimachinery/pkg/api/errors`).
pub(crate) fn failure(status: StatusCode, body: &[u8]) -> Error {
    if let Ok(value) = serde_json::from_slice::<Value>(body)
        && value["kind"] == "Status"
    {
        return Error::Status {
            code: status,
            status: value,
        };
    }
    let text = String::from_utf8_lossy(body).trim().to_owned();
    let (reason, message) = match status.as_u16() {
        401 => ("Unauthorized", "the server has asked for the client to provide credentials".to_owned()),
        403 => ("Forbidden", text.clone()),
        404 => ("NotFound", "the server could not find the requested resource".to_owned()),
        405 => ("MethodNotAllowed", "the server does not allow this method on the requested resource".to_owned()),
        406 => ("NotAcceptable", text.clone()),
        409 => ("Conflict", "the server reported a conflict".to_owned()),
        415 => ("UnsupportedMediaType", text.clone()),
        429 => ("TooManyRequests", "the server has received too many requests and has asked us to try again later".to_owned()),
        503 => ("ServiceUnavailable", "the server is currently unable to handle the request".to_owned()),
        504 => ("Timeout", "the server was unable to return a response in the time allotted, but may still be processing the request".to_owned()),
        500.. => ("InternalError", format!("an error on the server ({}) has prevented the request from succeeding", go::quote(&text))),
        _ => ("", format!("the server responded with the status code {} but did not return more information", status.as_u16())),
    };
    Error::Status {
        code: status,
        status: json!({"kind": "Status", "status": "Failure", "reason": reason, "message": message, "code": status.as_u16()}),
    }
}
