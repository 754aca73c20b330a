//! Connection errors.

use std::{fmt, io};

/// The result of a network operation.
pub type Result<T> = std::result::Result<T, Error>;

/// The step at which a connection failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// Nothing listens at the address.
    Refused,
    /// Any other failure to resolve or reach the address.
    Dial,
    /// The TLS handshake failed.
    Handshake,
    /// The server did not send its first HTTP/2 frame.
    Preface,
    /// The connection broke, or a request could not be completed.
    Transfer,
    /// A body is longer than the caller allows.
    TooLarge,
}

/// What the peer did, in the cases that callers tell apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// It closed the connection too early.
    Eof,
    /// It sent a TLS alert, for example because it rejects the client's certificate.
    Alert,
    /// It answered a TLS handshake in another protocol.
    NotTls,
    /// It didn't accept the connection in time.
    DialTimeout,
}

/// A failure, displayed as Go's `net`, `crypto/tls` and `net/http` report it.
#[derive(Debug, Clone)]
pub struct Error {
    /// How far the connection got.
    pub kind: ErrorKind,
    /// Set for dialling, TLS handshakes and sending requests, if a [`Cause`] applies.
    pub cause: Option<Cause>,
    message: String,
}

impl Error {
    /// An error without a [`Cause`]. The message is displayed unchanged.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            cause: None,
            message: message.into(),
        }
    }

    pub(crate) fn io(kind: ErrorKind, error: &io::Error) -> Self {
        let cause = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(rustls::Error::AlertReceived(_)) => Some(Cause::Alert),
            Some(error) => crate::tls_error::is_not_tls(error).then_some(Cause::NotTls),
            None => (error.kind() == io::ErrorKind::UnexpectedEof).then_some(Cause::Eof),
        };
        Self {
            kind,
            cause,
            message: describe(error),
        }
    }

    /// The message as grpc-go wraps it: `connection error: desc = "transport: …"`.
    pub fn grpc(&self) -> String {
        let step = match self.kind {
            ErrorKind::Refused | ErrorKind::Dial => "transport: Error while dialing",
            ErrorKind::Handshake => "transport: authentication handshake failed",
            ErrorKind::Preface => "error reading server preface",
            ErrorKind::Transfer | ErrorKind::TooLarge => return self.to_string(),
        };
        format!(
            "connection error: desc = {}",
            go::quote(&format!("{step}: {self}"))
        )
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<hyper::Error> for Error {
    fn from(error: hyper::Error) -> Self {
        let mut cause: &(dyn std::error::Error + 'static) = &error;
        while let Some(inner) = cause.source().filter(|_| !cause.is::<io::Error>()) {
            cause = inner;
        }
        let kind = ErrorKind::Transfer;
        match cause.downcast_ref() {
            Some(error) => Self::io(kind, error),
            None if error.is_parse() => Self::new(
                kind,
                "net/http: HTTP/1.x transport connection broken: malformed HTTP response",
            ),
            None if error.is_incomplete_message() || error.is_canceled() || error.is_closed() => {
                Self::io(kind, &io::ErrorKind::UnexpectedEof.into())
            }
            None => Self::new(kind, cause.to_string()),
        }
    }
}

/// Go's message for an error of a stream, which may wrap a TLS error.
pub(crate) fn describe(error: &io::Error) -> String {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    match (inner, error.kind()) {
        (Some(error), _) => crate::tls_error::describe(error),
        (None, io::ErrorKind::UnexpectedEof) => "EOF".to_owned(),
        (None, io::ErrorKind::ConnectionReset) => format!("read: {}", go::errno(error)),
        (None, _) => go::errno(error),
    }
}

#[cfg(test)]
mod tests {
    use rustls::AlertDescription;

    use super::*;

    #[test]
    fn stream_errors_have_causes() {
        let alert = rustls::Error::AlertReceived(AlertDescription::BadCertificate);
        let plain = rustls::Error::from(rustls::InvalidMessage::InvalidContentType);
        for (error, cause) in [
            (io::ErrorKind::UnexpectedEof.into(), Some(Cause::Eof)),
            (io::Error::other(alert), Some(Cause::Alert)),
            (io::Error::other(plain), Some(Cause::NotTls)),
            (io::ErrorKind::ConnectionReset.into(), None),
        ] {
            assert_eq!(Error::io(ErrorKind::Handshake, &error).cause, cause);
        }
    }

    #[test]
    fn stream_errors_match_go() {
        let alert = |alert| io::Error::other(rustls::Error::AlertReceived(alert));
        for (error, text) in [
            (io::ErrorKind::UnexpectedEof.into(), "EOF"),
            (
                io::Error::from_raw_os_error(104),
                "read: connection reset by peer",
            ),
            (
                alert(AlertDescription::BadCertificate),
                "remote error: tls: bad certificate",
            ),
            (
                alert(AlertDescription::DecodeError),
                "remote error: tls: error decoding message",
            ),
            (
                alert(AlertDescription::Unknown(77)),
                "remote error: tls: alert(77)",
            ),
        ] {
            assert_eq!(describe(&error), text);
        }
    }
}
