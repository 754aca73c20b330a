//! TLS with the grader's own certificates.

use std::net::Ipv4Addr;

use net::tls::{self, ClientConfig, Roots, Trust};
use net::{Cause, Dialer, ErrorKind};
use tokio::io::AsyncReadExt as _;

use super::TIMEOUT;
use crate::request::Certificates;

fn pem<'a>(certificates: &'a Certificates, name: &str) -> Result<&'a [u8], String> {
    let text = certificates
        .get(name)
        .ok_or_else(|| format!("the grader has no {name}"))?;
    Ok(text.as_bytes())
}

fn trust(certificates: &Certificates, prefix: &str) -> Result<Trust, String> {
    let name = format!("{prefix}-ca.crt");
    let roots = Roots::from_pem(pem(certificates, &name)?);
    if roots.is_empty() {
        return Err(format!("the grader's {name} contains no valid certificate"));
    }
    Ok(Trust::Roots(roots))
}

/// Trusts `<prefix>-ca.crt` and sends no certificate. Fails if the file is missing or damaged.
pub(crate) fn anonymous(certificates: &Certificates, prefix: &str) -> Result<ClientConfig, String> {
    Ok(tls::client(trust(certificates, prefix)?, None))
}

/// Like [`anonymous`], but sends `<prefix>-client.crt`.
pub(crate) fn config(certificates: &Certificates, prefix: &str) -> Result<ClientConfig, String> {
    let file = |extension| pem(certificates, &format!("{prefix}-client.{extension}"));
    let pair = tls::key_pair(file("crt")?, file("key")?).map_err(|error| error.to_string())?;
    Ok(tls::client(trust(certificates, prefix)?, Some(pair)))
}

pub(crate) fn dialer(config: &ClientConfig, address: Ipv4Addr, port: u16) -> Dialer {
    Dialer {
        timeout: TIMEOUT,
        ..Dialer::tcp(&format!("{address}:{port}"), Some(config.clone()))
    }
}

/// Whether the server answers the handshake with an alert. In TLS 1.3 that arrives after the client
/// has finished, so this only reads: a write could fail first, and hide the reason.
pub(crate) async fn is_rejected(dialer: &Dialer) -> bool {
    let mut stream = match dialer.dial().await {
        Ok(stream) => stream,
        Err(error) => return error.cause == Some(Cause::Alert),
    };
    let read = tokio::time::timeout(TIMEOUT, stream.read_u8()).await;
    let error = read.ok().and_then(Result::err);
    let cause = error
        .as_ref()
        .and_then(|error| error.get_ref()?.downcast_ref());
    matches!(cause, Some(rustls::Error::AlertReceived(_)))
}

/// Explains a failed connection to a learner.
pub(crate) fn explain(dialer: &Dialer, error: &net::Error) -> String {
    match error.kind {
        ErrorKind::Refused => format!("nothing listens on {} (connection refused)", dialer.address),
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_closed_or_refused_connection_is_not_a_rejection() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let config = tls::client(Trust::Roots(Roots::from_pem(b"")), None);
        let dialer = Dialer::tcp(&address, Some(config));
        let close = async move { drop(listener.accept().await) };
        assert!(!tokio::join!(is_rejected(&dialer), close).0);
        assert!(!is_rejected(&dialer).await);
    }
}
