//! Checks of a client's certificate beyond its chain: revocation, names, and whether the client's
//! address matches a SAN (`client/pkg/transport/listener_tls.go`).

use std::{
    collections::BTreeSet,
    fs,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
};

use net::tls::{LeafCheck, Names};
use rustls_pki_types::{CertificateDer, pem::PemObject};
use x509_parser::prelude::{CertificateRevocationList, FromDer, X509Certificate};

/// etcd's error for a certificate without an allowed name, whether a client's or a server's.
const NOT_ALLOWED: &str = "client certificate authentication failed";

/// Requirements on a certificate beyond a valid chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerCheck {
    /// Allowed common names; empty allows all.
    pub allowed_cns: Vec<String>,
    /// The certificate must be valid for one of these host names; empty allows all.
    pub allowed_hostnames: Vec<String>,
    /// A certificate revocation list, reloaded for every connection.
    pub crl_file: Option<PathBuf>,
    /// Whether the client's address must be in the certificate, if it has any.
    pub san: bool,
}

/// etcd applies the allowed names to both ends of a peer connection (`baseConfig` in
/// `client/pkg/transport/listener.go`, 3.5.16).
impl LeafCheck for PeerCheck {
    fn check_leaf(&self, leaf: &CertificateDer<'_>) -> Result<(), String> {
        self.allows(leaf)
            .then_some(())
            .ok_or_else(|| NOT_ALLOWED.into())
    }
}

impl PeerCheck {
    /// Whether there is nothing to check.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the certificate has an allowed name.
    #[must_use]
    pub fn allows(&self, leaf: &CertificateDer<'_>) -> bool {
        if self.allowed_cns.is_empty() && self.allowed_hostnames.is_empty() {
            return true;
        }
        let names = Names::from_der(leaf);
        if self.allowed_cns.is_empty() {
            let mut hosts = self.allowed_hostnames.iter();
            hosts.any(|host| names.covers(host))
        } else {
            self.allowed_cns.contains(&names.common)
        }
    }

    /// Checks the client's chain, if it presented one. `remote` is `None` on a Unix socket.
    ///
    /// # Errors
    /// etcd's reason for rejecting the client.
    pub async fn check(
        &self,
        chain: &[CertificateDer<'_>],
        remote: Option<SocketAddr>,
    ) -> Result<(), String> {
        let Some(leaf) = chain.first() else {
            return Ok(());
        };
        self.check_leaf(leaf)?;
        if let Some(remote) = remote.filter(|_| self.san) {
            check_san(&Names::from_der(leaf), remote.ip()).await?;
        }
        match &self.crl_file {
            Some(path) => check_crl(path, chain),
            None => Ok(()),
        }
    }
}

async fn check_san(names: &Names, remote: IpAddr) -> Result<(), String> {
    // A mapped IPv4 address is the IPv4 address, as in Go.
    let remote = remote.to_canonical();
    if names.ips.contains(&remote) || (names.ips.is_empty() && names.dns.is_empty()) {
        return Ok(());
    }
    if names.dns.is_empty() {
        let valid: Vec<String> = names.ips.iter().map(ToString::to_string).collect();
        return Err(format!(
            "x509: certificate is valid for {}, not {remote}",
            valid.join(", ")
        ));
    }
    if resolves_to(&names.dns, remote).await {
        return Ok(());
    }
    Err(format!(
        "tls: \"{remote}\" does not match any of DNSNames {}",
        quoted(&names.dns)
    ))
}

/// Whether any name matches the address, by reverse lookup in the hosts file (the only way to match
/// a wildcard) or by forward lookup.
async fn resolves_to(dns: &[String], remote: IpAddr) -> bool {
    let hosts = fs::read_to_string("/etc/hosts").unwrap_or_default();
    if names_of_address(&hosts, remote)
        .iter()
        .any(|host| dns.iter().any(|name| covers_suffix(name, host)))
    {
        return true;
    }
    for name in dns.iter().filter(|name| !name.starts_with("*.")) {
        if let Ok(addresses) = tokio::net::lookup_host((name.as_str(), 0)).await
            && addresses
                .map(|address| address.ip().to_canonical())
                .any(|ip| ip == remote)
        {
            return true;
        }
    }
    false
}

/// Unlike a host name check, the reference lets a wildcard stand for several labels here.
fn covers_suffix(name: &str, host: &str) -> bool {
    match name.strip_prefix('*') {
        Some(suffix) if suffix.starts_with('.') => host.ends_with(suffix),
        _ => name == host,
    }
}

fn names_of_address(hosts: &str, address: IpAddr) -> Vec<&str> {
    hosts
        .lines()
        .map(|line| {
            line.split('#')
                .next()
                .unwrap_or_default()
                .split_ascii_whitespace()
        })
        .filter_map(|mut words| (words.next()?.parse::<IpAddr>().ok()? == address).then_some(words))
        .flatten()
        .collect()
}

/// `["a" "b"]`, as Go's `%q` prints a list.
fn quoted(words: &[String]) -> String {
    format!(
        "[{}]",
        words
            .iter()
            .map(|word| format!("{word:?}"))
            .collect::<Vec<_>>()
            .join(" ")
    )
}

fn check_crl(path: &Path, chain: &[CertificateDer<'_>]) -> Result<(), String> {
    let bytes = fs::read(path)
        .map_err(|error| format!("open {}: {}", path.display(), go::errno(&error)))?;
    let der = match rustls_pki_types::CertificateRevocationListDer::from_pem_slice(&bytes) {
        Ok(pem) => pem.as_ref().to_vec(),
        Err(_) => bytes,
    };
    let (_, list) = CertificateRevocationList::from_der(&der)
        .map_err(|error| format!("x509: malformed crl: {error} ({})", path.display()))?;
    let revoked: BTreeSet<&[u8]> = list
        .iter_revoked_certificates()
        .map(|entry| entry.raw_serial())
        .collect();
    for der in chain {
        if let Ok((_, certificate)) = X509Certificate::from_der(der)
            && revoked.contains(certificate.raw_serial())
        {
            let serial: String = certificate
                .raw_serial()
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect();
            return Err(format!(
                "transport: certificate serial {} revoked",
                serial.trim_start_matches("00")
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_matches_several_labels_in_a_reverse_lookup() {
        assert!(covers_suffix("*.example.com", "a.b.example.com"));
    }

    #[test]
    fn the_hosts_file_serves_reverse_lookups() {
        let hosts = "127.0.0.1 localhost\n10.0.0.5 etcd1 etcd1.lab # ours\n# 10.0.0.5 no\n";
        assert_eq!(
            names_of_address(hosts, IpAddr::from([10, 0, 0, 5])),
            ["etcd1", "etcd1.lab"]
        );
    }

    #[tokio::test]
    async fn an_address_must_be_in_the_certificate() {
        let ips = Names {
            ips: vec![IpAddr::from([10, 0, 0, 1])],
            ..Names::default()
        };
        assert_eq!(check_san(&ips, IpAddr::from([10, 0, 0, 1])).await, Ok(()));
        assert_eq!(
            check_san(&ips, IpAddr::from([10, 0, 0, 2])).await,
            Err("x509: certificate is valid for 10.0.0.1, not 10.0.0.2".into())
        );
        assert_eq!(
            check_san(&Names::default(), IpAddr::from([10, 0, 0, 2])).await,
            Ok(())
        );
        let local = Names {
            dns: vec!["localhost".into()],
            ..Names::default()
        };
        assert_eq!(
            check_san(&local, IpAddr::from([127, 0, 0, 1])).await,
            Ok(())
        );
        assert_eq!(
            check_san(&local, IpAddr::from([10, 0, 0, 2])).await,
            Err("tls: \"10.0.0.2\" does not match any of DNSNames [\"localhost\"]".into())
        );
    }
}
