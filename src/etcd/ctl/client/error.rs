//! RPC errors, worded like clientv3's.

use tonic::Code;

/// A call that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RpcError {
    /// gRPC's status.
    pub code: Code,
    /// The server's message, or ours when no server answered.
    pub message: String,
    /// The caller's own deadline has passed.
    pub expired: bool,
}

/// The prefix of all messages in `api/v3rpc/rpctypes/error.go`, which are shown without gRPC's
/// wrapping.
const PREFIX: &str = "etcdserver: ";

/// The prefix of an already wrapped message, such as a watch's cancel reason.
const WRAPPED: &str = "rpc error: ";

/// The errors of a server that a client reacts to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// The cluster takes no logins.
    AuthNotEnabled,
    /// The token has expired or was never valid.
    InvalidToken,
    /// The call requires a leader, and the member knows none.
    NoLeader,
    /// Authentication can't be enabled until the user `root` has the role `root`.
    NoRootRole,
    /// The call had no credentials.
    NoUser,
    /// Only a voting member serves this call.
    NotForLearner,
    /// Users or roles have changed since the caller was identified.
    OldAuthRevision,
    /// The user's roles don't allow the call.
    PermissionDenied,
}

impl Reason {
    /// Recognises an error by its message, since etcd's protocol has nothing else that identifies it.
    pub fn from_message(message: &str) -> Option<Self> {
        Some(match message.strip_prefix(PREFIX)? {
            "authentication is not enabled" => Self::AuthNotEnabled,
            "invalid auth token" => Self::InvalidToken,
            "no leader" => Self::NoLeader,
            "root user does not have root role" => Self::NoRootRole,
            "user name is empty" => Self::NoUser,
            "rpc not supported for learner" => Self::NotForLearner,
            "revision of auth store is old" => Self::OldAuthRevision,
            "permission denied" => Self::PermissionDenied,
            _ => return None,
        })
    }
}

impl RpcError {
    /// `None` for an error that no client treats specially.
    pub fn reason(&self) -> Option<Reason> {
        Reason::from_message(&self.message)
    }

    /// The caller's deadline passed; `reason` is the underlying cause.
    pub fn deadline(reason: impl Into<String>) -> Self {
        Self {
            code: Code::DeadlineExceeded,
            message: reason.into(),
            expired: true,
        }
    }

    /// A connection broke during the call.
    pub fn unavailable(reason: impl Into<String>) -> Self {
        Self {
            code: Code::Unavailable,
            message: reason.into(),
            expired: false,
        }
    }

    /// Whether this is one of etcd's own errors.
    pub fn is_etcd(&self) -> bool {
        self.message.starts_with(PREFIX)
    }

    /// Whether a deadline or a cancellation ended the call.
    pub fn is_context(&self) -> bool {
        matches!(self.code, Code::DeadlineExceeded | Code::Cancelled)
    }

    /// Whether the error is transient, so a retry on another connection may succeed.
    pub fn is_transient(&self) -> bool {
        !self.expired && matches!(self.code, Code::Unavailable | Code::Internal)
    }

    /// With gRPC's wrapping, as log lines show it.
    pub fn wrapped(&self) -> String {
        format!(
            "rpc error: code = {} desc = {}",
            code_name(self.code),
            self.message
        )
    }

    /// Converts a tonic status.
    pub fn from_status(status: &tonic::Status) -> Self {
        use std::error::Error as _;
        if status.source().is_some() {
            return Self::unavailable("error reading from server: EOF");
        }
        Self {
            code: status.code(),
            message: status.message().to_owned(),
            expired: false,
        }
    }
}

/// Shows the server's message, or `context deadline exceeded`, or gRPC's wrapping of anything else.
impl std::fmt::Display for RpcError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.is_etcd() || self.message.starts_with(WRAPPED) {
            f.write_str(&self.message)
        } else if self.expired && self.is_context() {
            f.write_str("context deadline exceeded")
        } else {
            f.write_str(&self.wrapped())
        }
    }
}

impl std::error::Error for RpcError {}

/// Go's names of the codes.
fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "Canceled",
        Code::Unknown => "Unknown",
        Code::InvalidArgument => "InvalidArgument",
        Code::DeadlineExceeded => "DeadlineExceeded",
        Code::NotFound => "NotFound",
        Code::AlreadyExists => "AlreadyExists",
        Code::PermissionDenied => "PermissionDenied",
        Code::ResourceExhausted => "ResourceExhausted",
        Code::FailedPrecondition => "FailedPrecondition",
        Code::Aborted => "Aborted",
        Code::OutOfRange => "OutOfRange",
        Code::Unimplemented => "Unimplemented",
        Code::Internal => "Internal",
        Code::Unavailable => "Unavailable",
        Code::DataLoss => "DataLoss",
        Code::Unauthenticated => "Unauthenticated",
    }
}
