//! `kubeadm certs check-expiration`: shows when kubeadm's certificates expire (kubeadm 1.32
//! `cmd/certs.go`).

use std::path::PathBuf;

use kube_api::object;
use kube_api::object::set_nonempty;
use pki::cluster::{AUTHORITIES, CERTIFICATES, ManagedCertificate};
use serde_json::{Value, json};

use super::{cluster, command_line::CommandLine, format_structured};

/// The directory of kubeadm's certificates and kubeconfigs.
pub const DIR: &str = "/etc/kubernetes";

/// When a certificate expires, in seconds since 1970; `None` if its file is missing.
fn expiry(file: &str) -> Result<Option<i64>, String> {
    let path = PathBuf::from(DIR).join(file);
    let wrong = |why: String| format!("failed to load certificate {}: {why}", path.display());
    let mut text = match std::fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(wrong(error.to_string())),
    };
    if file.ends_with(".conf") {
        let config = String::from_utf8_lossy(&text).into_owned();
        let config =
            kube_api::kubeconfig::parse(file, &config).map_err(|error| wrong(error.to_string()))?;
        let user = object::list(&config, "users").first();
        let data = user.map_or("", |user| {
            object::text(user, "user.client-certificate-data")
        });
        text = decode(data).ok_or_else(|| wrong("it contains no client certificate".into()))?;
    }
    pki::certificate::expiry(&text).map(Some).map_err(wrong)
}

pub fn decode(data: &str) -> Option<Vec<u8>> {
    go::base64::decode(data)
        .ok()
        .filter(|data| !data.is_empty())
}

/// One unit only (apimachinery 1.32 `util/duration` ShortHumanDuration).
fn residual_time(seconds: i64) -> String {
    match seconds {
        ..-1 => "<invalid>".into(),
        -1 => "0s".into(),
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{}m", seconds / 60),
        3600..86400 => format!("{}h", seconds / 3600),
        86400..31_536_000 => format!("{}d", seconds / 86400),
        _ => format!("{}y", seconds / 31_536_000),
    }
}

/// As Go's layout `Jan 02, 2006 15:04 MST` prints it.
fn date(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).map_or_else(
        |_| String::new(),
        |time| time.strftime("%b %d, %Y %H:%M UTC").to_string(),
    )
}

/// Columns at least 10 characters wide, three spaces apart.
fn align_columns(rows: &[Vec<String>]) -> String {
    go::tabwriter::Layout::spaces(10, 3).table(rows)
}

/// The expiry time of each certificate in `kinds`.
fn expiries(
    kinds: &[ManagedCertificate],
) -> Result<Vec<(ManagedCertificate, Option<i64>)>, String> {
    kinds
        .iter()
        .map(|known| Ok((*known, expiry(known.1)?)))
        .collect()
}

fn table(heads: &[&str], found: &[(ManagedCertificate, Option<i64>)], now: i64) -> String {
    let mut rows = vec![
        heads
            .iter()
            .map(|head| (*head).to_owned())
            .collect::<Vec<_>>(),
    ];
    for ((name, _, authority), end) in found {
        let mut row = match end {
            Some(end) => vec![(*name).to_owned(), date(*end), residual_time(end - now)],
            None => vec![format!("!MISSING! {name}"), String::new(), String::new()],
        };
        if !authority.is_empty() {
            row.push(if end.is_some() {
                (*authority).to_owned()
            } else {
                String::new()
            });
        }
        row.push(if end.is_some() {
            "no      ".to_owned()
        } else {
            String::new()
        });
        rows.push(row);
    }
    align_columns(&rows)
}

/// `kubeadm certs check-expiration`.
pub fn check(line: &CommandLine) -> Result<String, String> {
    // Round up, so that only whole remaining seconds count.
    let now = jiff::Timestamp::now().as_second() + 1;
    let (certificates, authorities) = (expiries(&CERTIFICATES)?, expiries(&AUTHORITIES)?);
    let output = line.output.as_str();
    if output.is_empty() || output == "text" {
        let head = cluster::preamble("check-expiration", line);
        let first = table(
            &[
                "CERTIFICATE",
                "EXPIRES",
                "RESIDUAL TIME",
                "CERTIFICATE AUTHORITY",
                "EXTERNALLY MANAGED",
            ],
            &certificates,
            now,
        );
        let second = table(
            &[
                "CERTIFICATE AUTHORITY",
                "EXPIRES",
                "RESIDUAL TIME",
                "EXTERNALLY MANAGED",
            ],
            &authorities,
            now,
        );
        return Ok(format!("{head}{first}\n{second}"));
    }
    let items = |found: &[(ManagedCertificate, Option<i64>)]| -> Vec<Value> {
        found
            .iter()
            .map(|((name, _, authority), end)| {
                let mut item = json!({
                    "expirationDate": end.map(kube_api::time::rfc3339),
                    "externallyManaged": false,
                    "name": name,
                    "residualTime": end.map_or(0, |end| end - now),
                });
                set_nonempty(&mut item, "caName", json!(authority));
                if end.is_none() {
                    item["missing"] = json!(true);
                }
                item
            })
            .collect()
    };
    let info = json!({
        "apiVersion": "output.kubeadm.k8s.io/v1alpha3",
        "certificateAuthorities": items(&authorities),
        "certificates": items(&certificates),
        "kind": "CertificateExpirationInfo",
    });
    format_structured(output, &info)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn residual_time_is_shown_in_one_unit() {
        for (seconds, text) in [
            (-5, "<invalid>"),
            (59, "59s"),
            (86400 * 364, "364d"),
            (31_536_000 * 9 + 1, "9y"),
        ] {
            assert_eq!(residual_time(seconds), text);
        }
        assert_eq!(date(0), "Jan 01, 1970 00:00 UTC");
    }

    #[test]
    fn missing_certificates_are_listed() {
        let text = table(
            &[
                "CERTIFICATE AUTHORITY",
                "EXPIRES",
                "RESIDUAL TIME",
                "EXTERNALLY MANAGED",
            ],
            &[(AUTHORITIES[0], Some(86400)), (AUTHORITIES[1], None)],
            0,
        );
        assert_eq!(
            text,
            "CERTIFICATE AUTHORITY   EXPIRES                  RESIDUAL TIME   EXTERNALLY MANAGED\n\
             ca                      Jan 02, 1970 00:00 UTC   1d              no      \n\
             !MISSING! etcd-ca                                                \n"
        );
    }
}
