//! The URLs that the mirror serves.

use crate::{Asset, BINARY, Lookup, TEXT, addons, archive, charts, debian, labels, lacking};

/// Each minor release that is served, its latest patch, and its programs. `etcdutl` is new in 3.5.
const MINORS: [(u32, u32, &[&str]); 4] = [
    (4, 34, &["etcd", "etcdctl"]),
    (5, 16, &["etcd", "etcdctl", "etcdutl"]),
    (6, 17, &["etcd", "etcdctl", "etcdutl"]),
    (7, 4, &["etcd", "etcdctl", "etcdutl"]),
];

/// Where etcd publishes its releases (etcd-io/etcd, "Installation"). The first answers with a
/// redirect, which a client has to follow.
pub(crate) const BASE_URLS: [(&str, bool); 2] = [
    ("https://github.com/etcd-io/etcd/releases/download/", true),
    ("https://storage.googleapis.com/etcd/", false),
];

/// Looks up a URL. `machine` is the architecture as etcd names it: `amd64`, `arm64`.
pub(crate) fn look_up(url: &str, machine: &str) -> Lookup {
    // Without a scheme, clients use http and are redirected to https.
    let url = match url.split_once("://") {
        Some(("https", _)) => url.to_owned(),
        Some(("http", rest)) => format!("https://{rest}"),
        _ => format!("https://{url}"),
    };
    if let Some(manifest) = addons::find(url.trim_start_matches("https://")) {
        return Lookup::Found(Asset {
            bytes: manifest.text.into(),
            media_type: TEXT,
            redirected: url.starts_with("https://github.com/"),
            note: "this file is served by the lab, and is the same for every version".into(),
        });
    }
    if let Some((media_type, bytes)) = charts::find(url.trim_start_matches("https://")) {
        return Lookup::Found(Asset {
            bytes,
            media_type,
            redirected: false,
            note: "the lab's charts are small stand-ins for the real ones".into(),
        });
    }
    if let Some(found) = debian::find(url.trim_start_matches("https://")) {
        return found;
    }
    if let Some(found) = labels::look_up(url.trim_start_matches("https://")) {
        return found;
    }
    if let Some(reason) = lacking::reason(url.trim_start_matches("https://")) {
        return Lookup::Refused(reason.into());
    }
    let served = BASE_URLS
        .iter()
        .find_map(|(base, redirected)| Some((url.strip_prefix(base)?, *redirected)));
    let Some((rest, redirected)) = served else {
        return Lookup::NotMirrored;
    };
    let Some((tag, file)) = rest.split_once('/') else {
        return Lookup::NotFound;
    };
    let Some(programs) = programs(tag) else {
        return Lookup::NotFound;
    };
    let name = |machine: &str| format!("etcd-{tag}-linux-{machine}");
    let own = name(machine);
    let archive = || archive::release(&own, programs);
    if file == format!("{own}.tar.gz") {
        return Lookup::Found(Asset {
            bytes: archive(),
            media_type: BINARY,
            redirected,
            note: format!(
                "etcd {tag} is served by the lab; it contains the lab's own programs, whose \
                 version may differ"
            ),
        });
    }
    if file == "SHA256SUMS" {
        let sum = archive::sha256(&archive());
        return Lookup::Found(Asset {
            bytes: format!("{sum}  {own}.tar.gz\n").into_bytes(),
            media_type: BINARY,
            redirected,
            note: "these checksums are for the archives that the lab serves".into(),
        });
    }
    let others = ["amd64", "arm64", "ppc64le", "s390x"];
    if others
        .iter()
        .any(|other| file == format!("{}.tar.gz", name(other)))
    {
        return Lookup::Refused(format!("the lab only serves programs for {machine}"));
    }
    Lookup::NotFound
}

/// The programs in the release with this tag (`v3.5.16`); `None` if there is no such release.
fn programs(tag: &str) -> Option<&'static [&'static str]> {
    let mut numbers = tag.strip_prefix("v3.")?.split('.');
    let (minor, patch) = (numbers.next()?, numbers.next()?);
    let written = |number: u32, text: &str| number.to_string() == text;
    let known = MINORS.iter().find(|(known, ..)| written(*known, minor))?;
    let patch_exists = (0..=known.1).any(|known| written(known, patch));
    (numbers.next().is_none() && patch_exists).then_some(known.2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_published_files_are_found() {
        let github = "https://github.com/etcd-io/etcd/releases/download";
        let google = "https://storage.googleapis.com/etcd";
        for (url, found) in [
            (
                format!("{github}/v3.5.16/etcd-v3.5.16-linux-amd64.tar.gz"),
                "found",
            ),
            (
                format!("{github}/v3.5.12/etcd-v3.5.12-linux-amd64.tar.gz"),
                "found",
            ),
            (
                format!("{github}/v3.4.14/etcd-v3.4.14-linux-amd64.tar.gz"),
                "found",
            ),
            (
                format!("{google}/v3.5.16/etcd-v3.5.16-linux-amd64.tar.gz"),
                "found",
            ),
            (format!("{github}/v3.5.16/SHA256SUMS"), "found"),
            (
                "github.com/etcd-io/etcd/releases/download/v3.5.0/SHA256SUMS".into(),
                "found",
            ),
            (
                format!("{github}/v3.5.16/etcd-v3.5.12-linux-amd64.tar.gz"),
                "not found",
            ),
            (format!("{github}/v3.5.160/SHA256SUMS"), "not found"),
            (format!("{github}/v3.5.016/SHA256SUMS"), "not found"),
            (format!("{github}/v3.5/SHA256SUMS"), "not found"),
            (format!("{github}/v3.5.16.1/SHA256SUMS"), "not found"),
            (format!("{github}/v2.3.0/SHA256SUMS"), "not found"),
            (format!("{github}/3.5.16/SHA256SUMS"), "not found"),
            (format!("{github}/v3.5.16"), "not found"),
            (
                format!("{github}/v3.5.16/etcd-v3.5.16-linux-arm64.tar.gz"),
                "refused",
            ),
            ("https://github.com/etcd-io/etcd".into(), "foreign"),
            ("https://example.org/x".into(), "foreign"),
            ("".into(), "foreign"),
        ] {
            let answer = match look_up(&url, "amd64") {
                Lookup::Found(_) => "found",
                Lookup::NotFound => "not found",
                Lookup::Refused(_) => "refused",
                Lookup::NotMirrored => "foreign",
            };
            assert_eq!(answer, found, "{url}");
        }
    }

    #[test]
    fn checksums_match_the_archives() {
        let base = "https://storage.googleapis.com/etcd/v3.5.12";
        let bytes = |file: &str| match look_up(&format!("{base}/{file}"), "amd64") {
            Lookup::Found(asset) => asset.bytes,
            other => panic!("{file}: {other:?}"),
        };
        let sums = String::from_utf8(bytes("SHA256SUMS")).expect("text");
        let archive = "etcd-v3.5.12-linux-amd64.tar.gz";
        let sum = archive::sha256(&bytes(archive));
        assert_eq!(sums, format!("{sum}  {archive}\n"));
    }
}
