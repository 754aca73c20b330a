//! Static files and directories.

use std::fs::{self, File, Metadata};
use std::io::{self, Read as _, Seek as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::{Headers, Response, http_date};

/// nginx's and BusyBox's entity tag.
pub(crate) fn etag(file: &Metadata) -> String {
    format!("\"{:x}-{:x}\"", file.mtime(), file.len())
}

/// Serves a file, honouring the conditions and a single range in the request's headers.
pub(crate) fn serve(
    path: &Path,
    request: &Headers,
    content_type: &str,
    etag: fn(&Metadata) -> String,
) -> io::Result<Response> {
    let found = path.metadata()?;
    if !found.is_file() {
        return Err(if found.is_dir() {
            nix::Error::EISDIR
        } else {
            nix::Error::ENOENT
        }
        .into());
    }
    let (mut file, etag, modified) = (File::open(path)?, etag(&found), http_date(found.mtime()));
    let mut response = Response::empty(200)
        .with("Last-Modified", &modified)
        .with("ETag", &etag);
    let is_cached = match request.get("If-None-Match") {
        "" => request.get("If-Modified-Since") == modified,
        tags => tags.contains(&etag),
    };
    if is_cached {
        response.set_status(304);
        return Ok(response);
    }
    let mut size = found.len();
    if let Some((first, last)) = range(request.get("Range"), size) {
        response.set_status(206);
        response
            .headers
            .add("Content-Range", &format!("bytes {first}-{last}/{size}"));
        file.seek(io::SeekFrom::Start(first))?;
        size = last - first + 1;
    }
    response.body = Box::new(file.take(size));
    Ok(response
        .with("Content-Type", content_type)
        .with("Content-Length", &size.to_string()))
}

fn range(header: &str, size: u64) -> Option<(u64, u64)> {
    let end = size.checked_sub(1)?;
    let (first, last) = match header.strip_prefix("bytes=")?.split_once('-')? {
        ("", count) => (size.saturating_sub(count.parse().ok()?), end),
        (first, "") => (first.parse().ok()?, end),
        (first, last) => (first.parse().ok()?, end.min(last.parse().ok()?)),
    };
    (first <= last).then_some((first, last))
}

/// In lower case; empty if there is none.
pub(crate) fn extension(path: &str) -> String {
    Path::new(path)
        .extension()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase()
}

/// A directory's sorted entries, without hidden ones. Names of directories end in `/`.
pub(crate) fn list(dir: &Path) -> io::Result<Vec<(String, Metadata)>> {
    let mut entries = std::collections::BTreeMap::new();
    for entry in fs::read_dir(dir)?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if let (false, Ok(found)) = (name.starts_with('.'), entry.path().metadata()) {
            entries.insert(if found.is_dir() { name + "/" } else { name }, found);
        }
    }
    Ok(entries.into_iter().collect())
}

/// Expands wildcards in the file name. A path without any is returned even if it doesn't exist.
pub(crate) fn glob(pattern: &Path) -> Vec<PathBuf> {
    let name = pattern.file_name().unwrap_or_default().to_string_lossy();
    let Some(dir) = pattern.parent().filter(|_| name.contains(['*', '?'])) else {
        return vec![pattern.into()];
    };
    let entries = list(dir).unwrap_or_default().into_iter();
    entries
        .filter(|(entry, _)| posix::glob::matches(&name, entry))
        .map(|(name, _)| dir.join(name))
        .collect()
}

pub(crate) fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
