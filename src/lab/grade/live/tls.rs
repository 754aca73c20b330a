//! TLS with the grader's own certificates.

use std::net::Ipv4Addr;

use net::tls::{self, ClientConfig, Roots, Trust};
use net::{Dialer, ErrorKind};

use super::TIMEOUT;
use crate::assignment::Certificates;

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
pub fn anonymous(certificates: &Certificates, prefix: &str) -> Result<ClientConfig, String> {
    Ok(tls::client(trust(certificates, prefix)?, None))
}

/// Like [`anonymous`], but sends `<prefix>-client.crt`.
pub fn config(certificates: &Certificates, prefix: &str) -> Result<ClientConfig, String> {
    let file = |extension| pem(certificates, &format!("{prefix}-client.{extension}"));
    let pair = tls::key_pair(file("crt")?, file("key")?).map_err(|error| error.to_string())?;
    Ok(tls::client(trust(certificates, prefix)?, Some(pair)))
}

pub fn dialer(config: &ClientConfig, address: Ipv4Addr, port: u16) -> Dialer {
    Dialer {
        timeout: TIMEOUT,
        ..Dialer::tcp(&format!("{address}:{port}"), Some(config.clone()))
    }
}

/// Explains a failed connection to a student.
pub fn explain(dialer: &Dialer, error: &net::Error) -> String {
    match error.kind {
        ErrorKind::Refused => format!("nothing listens on {} (connection refused)", dialer.address),
        _ => error.to_string(),
    }
}
