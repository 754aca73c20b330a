//! curl's errors, verbose output and progress meter.

use std::io::ErrorKind;
use std::time::Duration;

use x509_parser::{parse_x509_certificate, time::ASN1Time};

use super::client::{Failure, Request, Step};
use super::tls;
use crate::process::{is_timeout, strerror};
use crate::web::{Headers, client::Url};

/// The exit status (curl(1), "EXIT CODES") and the message.
pub(crate) type Error = (u8, String);

pub(crate) const METER_HEADING: &str = concat!(
    "  % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current\n",
    "                                 Dload  Upload   Total   Spent    Left  Speed",
);

pub(crate) fn meter(size_bytes: usize, elapsed: Duration) -> String {
    let short = |bytes: usize| match bytes {
        ..100_000 => format!("{bytes:5}"),
        100_000..10_240_000 => format!("{:4}k", bytes >> 10),
        _ => format!("{:4}M", bytes >> 20),
    };
    let done = format!("{:3} {}", size_bytes.min(1) * 100, short(size_bytes));
    let speed = short((size_bytes as f64 / elapsed.as_secs_f64()) as usize);
    format!("{done}  {done}    0     0  {speed}      0 --:--:-- --:--:-- --:--:-- {speed}")
}

pub(crate) fn explain(
    failure: Failure,
    url: &Url,
    elapsed: Duration,
    received_bytes: usize,
) -> Error {
    let ((host, port), ms) = (url.host_and_port(), elapsed.as_millis());
    let timed_out = |what| format!("{what} timed out after {ms} milliseconds");
    match failure {
        Failure::UnknownHost => (6, format!("Could not resolve host: {host}")),
        Failure::ResolveTimeout => (28, timed_out("Resolving")),
        Failure::Connect(error) | Failure::Tls(tls::Failure::Handshake(error))
            if is_timeout(&error) =>
        {
            (28, timed_out("Connection"))
        }
        Failure::Connect(_) => {
            let reason = "Couldn't connect to server";
            (
                7,
                format!("Failed to connect to {host} port {port} after {ms} ms: {reason}"),
            )
        }
        Failure::Tls(failure) => explain_tls(failure, host),
        Failure::Transfer(error) => match (tls::describe(&error), error.kind()) {
            _ if is_timeout(&error) => (
                28,
                format!(
                    "{} with {received_bytes} bytes received",
                    timed_out("Operation")
                ),
            ),
            (Some(text), _) => (56, format!("OpenSSL SSL_read: {text}, errno 0")),
            (_, ErrorKind::UnexpectedEof) if received_bytes == 0 => {
                (52, "Empty reply from server".into())
            }
            (_, ErrorKind::InvalidData) => (1, "Received HTTP/0.9 when not allowed".into()),
            (_, ErrorKind::UnexpectedEof | ErrorKind::Other) => (
                18,
                "transfer closed with outstanding read data remaining".into(),
            ),
            _ => (56, format!("Recv failure: {}", strerror(&error))),
        },
    }
}

fn explain_tls(failure: tls::Failure, host: &str) -> Error {
    let mismatch = |what: &str| (60, format!("SSL: {what} target host name '{host}'"));
    let handshake = |reason: &str| (35, format!("TLS connect error: {reason}"));
    match failure {
        tls::Failure::CaFile(path) => (77, format!("error setting certificate file: {path}")),
        tls::Failure::Identity(reason) => (
            58,
            format!("could not load PEM client certificate: {reason}"),
        ),
        tls::Failure::NoVersion => handshake("error:0A0000BF:SSL routines::no protocols available"),
        tls::Failure::Handshake(error) => {
            handshake(&tls::describe(&error).unwrap_or_else(|| strerror(&error)))
        }
        tls::Failure::Untrusted(reason) => (60, format!("SSL certificate problem: {reason}")),
        tls::Failure::WrongName(None) => {
            mismatch("no alternative certificate subject name matches")
        }
        tls::Failure::WrongName(Some(name)) => {
            mismatch(&format!("certificate subject name '{name}' does not match"))
        }
    }
}

/// A message's first line and headers, with `prefix` before each line.
pub(crate) fn head(prefix: &str, first_line: &str, headers: &Headers) -> String {
    let lines = headers
        .0
        .iter()
        .map(|(name, value)| format!("{prefix}{name}: {value}\r\n"));
    format!(
        "{prefix}{first_line}\r\n{}{prefix}\r\n",
        lines.collect::<String>()
    )
}

/// Prints a step as `-v` does.
pub(crate) fn trace(step: &Step<'_>, request: &Request) {
    let (host, port) = request.url.host_and_port();
    match step {
        Step::Connecting(address) => eprintln!("*   Trying {address}..."),
        Step::NotConnected(address, error) => eprintln!(
            "* connect to {} port {port} failed: {}",
            address.ip(),
            strerror(error)
        ),
        Step::Connected(address) => {
            eprintln!("* Connected to {host} ({}) port {port}", address.ip())
        }
        Step::Secured(session) => eprint!("{}", describe_session(session).unwrap_or_default()),
        Step::Sending => eprint!("{}", head("> ", &request.line(), &request.headers)),
        Step::Resolved(_) => {}
    }
}

fn describe_session(session: &rustls::ClientConnection) -> Option<String> {
    let version = session.protocol_version()?.as_str()?.replace('_', ".");
    let suite = session
        .negotiated_cipher_suite()?
        .suite()
        .as_str()?
        .replace("TLS13", "TLS");
    let (_, leaf) = parse_x509_certificate(session.peer_certificates()?.first()?).ok()?;
    let date = |time: ASN1Time| {
        let time = jiff::Timestamp::from_second(time.timestamp()).unwrap_or_default();
        time.strftime("%b %e %T %Y GMT").to_string()
    };
    let [start, end] = [leaf.validity().not_before, leaf.validity().not_after].map(date);
    let [subject, issuer] =
        [leaf.subject(), leaf.issuer()].map(|name| name.to_string().replace(", ", "; "));
    Some(format!(
        "* SSL connection using {version} / {suite}\n* Server certificate:\n*  subject: {subject}\n\
         *  start date: {start}\n*  expire date: {end}\n*  issuer: {issuer}\n"
    ))
}
