//! `[[download]]` and `[[image]]`: what a lab adds to the world outside its nodes.

use schemars::JsonSchema;
use serde::Deserialize;

/// A file that nodes and Pods can download. All files together can have 8 MiB.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Download {
    /// Its URL, without a port or a query. It is served with both `https` and `http`, and replaces
    /// what kubedrill serves there.
    pub url: String,
    /// The file, relative to the lab's directory. Its text is a template, but its path is not.
    pub(crate) file: String,
    /// Whether to take the file byte for byte, and not as a template. It may then be binary, and have
    /// up to 1 MiB.
    #[serde(default)]
    pub(crate) verbatim: bool,
    /// What is served.
    #[serde(skip)]
    pub contents: Vec<u8>,
}

/// An archive of container images that nodes can pull. They take precedence over the user's images and
/// the built-in ones. All archives together can have 256 MiB, and unpack to 2 GiB.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct ImageArchive {
    /// A file from `docker save`, `podman save` or skopeo, optionally gzipped, relative to the lab's
    /// directory. The path is not a template.
    pub archive: String,
    /// The name of the archive's only image. Defaults to the names in the archive.
    pub name: Option<String>,
}

impl Download {
    /// The URL without its scheme; `None` if it is invalid.
    pub fn address(&self) -> Option<&str> {
        let (scheme, address) = self.url.split_once("://")?;
        let (host, path) = address.split_once('/')?;
        let is_label = |label: &str| {
            let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-');
            (1..=63).contains(&label.len())
                && label.trim_matches('-') == label
                && label.chars().all(is_allowed)
        };
        let (_, top) = host.rsplit_once('.')?;
        let is_valid = matches!(scheme, "http" | "https")
            && host.len() <= 253
            && host.split('.').all(is_label)
            && top.starts_with(char::is_alphabetic)
            && path
                .chars()
                .all(|c| c.is_ascii_graphic() && !"?#".contains(c));
        is_valid.then_some(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_needs_a_public_name_and_a_path() {
        for (url, address) in [
            (
                "https://k8s.io/examples/a.yaml",
                Some("k8s.io/examples/a.yaml"),
            ),
            ("http://a-1.example.com/", Some("a-1.example.com/")),
            ("https://example.com", None),
            ("ftp://example.com/a", None),
            ("https://node01/a", None),
            ("https://10.0.0.1/a", None),
            ("https://Example.com/a", None),
            ("https://example.com:8443/a", None),
            ("https://a..com/a", None),
            ("https://example.com/a?b", None),
            ("https://example.com/a b", None),
        ] {
            let download = serde_json::json!({"url": url, "file": ""});
            let download: Download = serde_json::from_value(download).unwrap();
            assert_eq!(download.address(), address, "{url}");
        }
    }
}
