//! `[[download]]` and `[[image]]`: what a lab adds to the world outside its nodes.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{Lab, scripts, setup, standard, table::Table, template::Templates};

/// For all downloads together.
const MAX_DOWNLOADS_BYTES: usize = 8 << 20;
/// For all archives together.
const MAX_IMAGES_BYTES: u64 = 256 << 20;

/// A file that nodes and Pods can download. All files together can have 8 MiB.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Download {
    /// Its URL, without a port or a query. It is served with both `https` and `http`, and replaces
    /// what kubedrill serves there.
    pub url: String,
    /// The file, relative to the lab's directory. Its text is a template, but its path is not.
    file: String,
    /// Whether to take the file byte for byte, and not as a template. It may then be binary, and have
    /// up to 1 MiB.
    #[serde(default)]
    verbatim: bool,
    /// What is served.
    #[serde(skip)]
    pub contents: Vec<u8>,
}

/// An archive of container images that nodes can pull. They take precedence over the user's images and
/// the built-in ones. All archives together can have 256 MiB.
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

/// Reports a path that is a template, with which the lab's hash would depend on the seed.
fn is_fixed(table: &Table<'_>, key: &str, path: &str, written: &Value) -> bool {
    if table.is_valid(key) && written[key] != path {
        let message = format!("`{key}` can't be a template");
        table.error(key, "lab::file", &message, "expected a fixed path");
    }
    written[key] == path
}

/// Validates the URLs, reads the files and adds them to the lab's hash. `written` is `[[download]]`
/// before its templates were rendered.
pub(crate) fn load_downloads(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    let mut templates = Templates::new(&lab.dir.join("lab.toml"), &lab.vars);
    let (mut hashes, mut addresses, mut total_bytes) = (String::new(), BTreeSet::new(), 0);
    let tables = root.children("download");
    for (at, (download, table)) in lab.downloads.iter_mut().zip(tables).enumerate() {
        let error = |key, message, label| table.error(key, "lab::download", message, label);
        match download.address().map(|at| addresses.insert(at.to_owned())) {
            Some(true) => {}
            Some(false) => error("url", "two files have this URL", "expected each URL once"),
            None => error(
                "url",
                "invalid URL",
                "expected https://HOST.DOMAIN/PATH, with a lower-case host and no port or query",
            ),
        }
        if !is_fixed(&table, "file", &download.file, &written[at]) {
            continue;
        }
        let templates = (!download.verbatim).then_some(&mut templates);
        let (contents, hash) =
            setup::read_file(&table, "file", &lab.dir, &download.file, templates);
        total_bytes += contents.len();
        if total_bytes > MAX_DOWNLOADS_BYTES {
            error(
                "file",
                "the files are too large",
                "expected at most 8 MiB in all",
            );
            break;
        }
        download.contents = contents;
        hashes += &hash;
    }
    setup::add_hashes(lab, &hashes);
}

/// Adds the archives to the lab's hash. `written` is `[[image]]` before its templates were rendered.
pub(crate) fn load_images(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    let (mut hashes, mut left_bytes) = (String::new(), MAX_IMAGES_BYTES);
    for (at, (image, table)) in lab.images.iter().zip(root.children("image")).enumerate() {
        lab.cluster.require_kubernetes(&table, "archive");
        if !is_fixed(&table, "archive", &image.archive, &written[at]) {
            continue;
        }
        let bytes = scripts::read_with(&table, "archive", "file", &image.archive, || {
            standard::read_bytes(&lab.dir, &lab.dir.join(&image.archive), left_bytes)
                .map_err(|error| error.to_string())
        });
        left_bytes = left_bytes.saturating_sub(bytes.len() as u64);
        hashes += &standard::sha256(&bytes);
    }
    setup::add_hashes(lab, &hashes);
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
