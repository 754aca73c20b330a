//! The names that a certificate is valid for.

use std::net::IpAddr;

use rustls::pki_types::CertificateDer;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

/// The names in a certificate.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Names {
    /// The subject's common name.
    pub common: String,
    /// DNS names.
    pub dns: Vec<String>,
    /// Addresses.
    pub ips: Vec<IpAddr>,
}

impl Names {
    /// Reads them; a certificate that can't be parsed has none.
    #[must_use]
    pub fn from_der(der: &CertificateDer<'_>) -> Self {
        let Ok((_, certificate)) = X509Certificate::from_der(der) else {
            return Self::default();
        };
        let mut names = Self {
            common: certificate
                .subject()
                .iter_common_name()
                .next()
                .and_then(|name| name.as_str().ok())
                .unwrap_or_default()
                .to_owned(),
            ..Self::default()
        };
        if let Ok(Some(san)) = certificate.subject_alternative_name() {
            for name in &san.value.general_names {
                match name {
                    GeneralName::DNSName(dns) => names.dns.push((*dns).to_owned()),
                    GeneralName::IPAddress(bytes) => {
                        let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
                        let v6 = <[u8; 16]>::try_from(*bytes).map(IpAddr::from);
                        names.ips.extend(v4.or(v6));
                    }
                    _ => {}
                }
            }
        }
        names
    }

    /// Whether the certificate is for this host name or address.
    pub fn covers(&self, host: &str) -> bool {
        match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(ip) => self.ips.contains(&ip),
            Err(_) => self.dns.iter().any(|name| covers_dns(name, host)),
        }
    }
}

/// Matches a certificate name against a host. A leading `*` matches one label.
fn covers_dns(name: &str, host: &str) -> bool {
    let (name, host) = (
        name.to_ascii_lowercase(),
        host.trim_end_matches('.').to_ascii_lowercase(),
    );
    match name.strip_prefix("*.") {
        Some(suffix) => host
            .split_once('.')
            .is_some_and(|(label, rest)| !label.is_empty() && rest == suffix),
        None => name == host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_matches_one_label() {
        assert!(covers_dns("*.example.com", "a.example.com"));
        assert!(!covers_dns("*.example.com", "a.b.example.com"));
        assert!(!covers_dns("*.example.com", "example.com"));
        assert!(covers_dns("Node01", "node01"));
    }
}
