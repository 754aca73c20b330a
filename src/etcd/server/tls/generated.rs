//! `--auto-tls` and `--peer-auto-tls`: a self-signed certificate, generated on first start
//! (`SelfCert` in `client/pkg/transport/listener.go`, 3.5.16).

use std::{
    fs::{DirBuilder, File, OpenOptions},
    io::{self, Write as _},
    net::IpAddr,
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P384_SHA384, SanType, SerialNumber,
};
use time::{Duration, OffsetDateTime};

use super::{TlsError, TlsInfo};

/// Returns the certificate in `dir`, generating it for `hosts` if it is missing. It is valid for
/// `years` times 365 days; 0 is an error.
///
/// # Errors
/// See [`TlsError`].
pub fn self_signed(dir: &Path, hosts: &[String], years: u64) -> Result<TlsInfo, TlsError> {
    if years == 0 {
        crate::warn!("transport/listener.go:221", "cannot generate cert",
            "error" => TlsError::NoValidity.to_string());
        return Err(TlsError::NoValidity);
    }
    let failed = |path: &Path, error: &io::Error| TlsError::File {
        path: path.display().to_string(),
        reason: go::errno(error),
    };
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(|error| failed(dir, &error))?;
    // etcd logs absolute paths.
    let dir = std::path::absolute(dir).map_err(|error| failed(dir, &error))?;
    let (cert, key) = (dir.join("cert.pem"), dir.join("key.pem"));
    if !cert.exists() || !key.exists() {
        let until = OffsetDateTime::now_utc()
            .checked_add(Duration::days(
                i64::try_from(years).unwrap_or(i64::MAX / 365) * 365,
            ))
            .ok_or_else(|| {
                TlsError::Generate(format!("a validity of {years} years is out of range"))
            })?;
        crate::warn!("transport/listener.go:282", "automatically generate certificates",
            "certificate-validity-bound-not-after" => shown(until));
        let (cert_pem, key_pem) = issue(hosts, until)?;
        for (path, mode, pem, what) in [
            (&cert, 0o666, cert_pem, "created cert file"),
            (&key, 0o600, key_pem, "created key file"),
        ] {
            write(path, mode, &pem).map_err(|error| failed(path, &error))?;
            crate::info!("transport/listener.go:330", what, "path" => path.display().to_string());
        }
    }
    let path = |path: &PathBuf| Some(path.clone());
    Ok(TlsInfo {
        cert_file: path(&cert),
        key_file: path(&key),
        client_cert_file: path(&cert),
        client_key_file: path(&key),
        self_signed: true,
        ..TlsInfo::default()
    })
}

fn write(path: &Path, mode: u32, pem: &str) -> io::Result<()> {
    let mut options = OpenOptions::new();
    let options = options.write(true).create(true).truncate(true).mode(mode);
    let mut file: File = options.open(path)?;
    file.write_all(pem.as_bytes())
}

/// As the log shows a date.
fn shown(date: OffsetDateTime) -> String {
    jiff::Timestamp::from_second(date.unix_timestamp())
        .unwrap_or_default()
        .strftime("%Y-%m-%dT%H:%M:%S.000000Z")
        .to_string()
}

/// A certificate and its key as PEM. The reference's key is on the curve P-521, which rcgen doesn't
/// support with ring.
fn issue(hosts: &[String], until: OffsetDateTime) -> Result<(String, String), TlsError> {
    let failed = |error: rcgen::Error| TlsError::Generate(error.to_string());
    let mut serial = [0; 16];
    getrandom::fill(&mut serial).map_err(|error| TlsError::Generate(error.to_string()))?;
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "etcd");
    let mut params = CertificateParams::default();
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params.distinguished_name = name;
    params.not_before = OffsetDateTime::now_utc();
    params.not_after = until;
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![
        KeyUsagePurpose::DigitalSignature,
        KeyUsagePurpose::KeyEncipherment,
    ];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    for host in hosts {
        params.subject_alt_names.push(match host.parse::<IpAddr>() {
            Ok(address) => SanType::IpAddress(address),
            Err(_) => SanType::DnsName(host.as_str().try_into().map_err(failed)?),
        });
    }
    let key = KeyPair::generate_for(&PKCS_ECDSA_P384_SHA384).map_err(failed)?;
    let cert = params.self_signed(&key).map_err(failed)?;
    Ok((cert.pem(), key.serialize_pem()))
}
